// Package reconcile compares a region's business days with the records of its peer regions and its core system
// . It repairs the differences that need no operator. When both regions agree on a day, both sign it.
//
// Any node can run a comparison, and its queries go through the leader. Every step is safe to repeat, and both
// regions can run it at the same time. A day is closed only if it still has the sum that was signed. A closed day
// takes precedence over an open day.
package reconcile

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Reconciler works for one node. Safe for concurrent use.
type Reconciler struct {
	Self   federation.Region
	Log    consensus.Log
	Ledger *ledger.Ledger
	Sealer federation.Sealer
	Core   adapters.Core // nil with a Book
	// Ask brings a query to the peer's Answer, and returns the answer with its proof.
	Ask    func(ctx context.Context, peer federation.Region, ask []byte) ([]byte, []byte, error)
	Now    func() time.Time
	Audit  func(event string, attrs ...slog.Attr)
	Logger *slog.Logger
	Chains *Chains // shared by all Reconcilers of a node
	// FindGap returns what the core system lacks of a hold. It is needed only with Core.
	FindGap func(ctx context.Context, holdID string) (ledger.CoreGap, error)
	// ListLostPremiums returns the premiums of a day whose registration the core system lacks.
	ListLostPremiums func(ctx context.Context, job *leader.Job, day date.Date) ([]ledger.CoreGap, error)
}

const (
	// CoreRunMax bounds the comparison of a day with a core system, which reads every movement.
	CoreRunMax = 2 * time.Hour
	runMax     = 15 * time.Minute // and that with a peer
	keptMax    = 1000             // differences that are stored: they go into one command
	healRounds = 2                // a repeated message may bring a movement on another day, which the second round moves
	healWait   = time.Second      // for repeated messages and their answers
	stateMax   = 32               // bytes of a state's word
)

func (r *Reconciler) readState(ctx context.Context, read func(ledger.View) error) error {
	return r.Log.Read(ctx, func(s consensus.Reader) error {
		if done, err := r.Ledger.View(s).IsUpgraded(); err != nil || !done {
			return errors.Join(err, ErrUpgrading)
		}
		return r.Ledger.ReadWithArchives(s, read) // a peer or an operator can ask about an archived day
	})
}

func (r *Reconciler) propose(ctx context.Context, c state.Command) error {
	out, err := leader.Propose(ctx, r.Log, c)
	if err == nil && out.Code != "" {
		return ErrChanged
	}
	return err
}

// pair is the work with one peer.
type pair struct {
	*Reconciler

	peer  federation.Region
	proof []byte // of its last answer
}

func (p *pair) beginJob() *leader.Job {
	return leader.BeginJob(p.Log, "reconciliation with "+string(p.peer), "与 "+string(p.peer)+" 对账")
}

func (p *pair) askHere(ctx context.Context, ask *ledger.DayAsk) (*ledger.DayTell, error) {
	var tell *ledger.DayTell
	job := p.beginJob()
	defer job.End()
	err := p.readState(ctx, func(v ledger.View) error {
		var failed error
		tell, failed = Describe(v, p.Sealer.Hash, p.peer, ask)
		return failed
	})
	return tell, cmp.Or(err, job.Yield(ctx, 0))
}

func (p *pair) askThere(ctx context.Context, ask *ledger.DayAsk) (*ledger.DayTell, error) {
	if !p.Ledger.InForce().IsPeer(p.peer) {
		return nil, ErrRemoved
	}
	data, proof, err := p.Ask(ctx, p.peer, record.Encode(ask))
	tell := new(ledger.DayTell)
	switch p.proof = proof; {
	case err != nil:
		return nil, errors.Join(ErrSilent, err)
	case len(data) == 0, record.Decode(data, tell) != nil || slices.ContainsFunc(tell.Sides, p.isMalformed) ||
		slices.ContainsFunc(tell.Movements, func(m ledger.PairMovement) bool { return !m.IsValid(p.Self, p.peer) }):
		return nil, ErrForm
	case tell.Refusal != "":
		return nil, readRefusal(tell.Refusal)
	}
	return tell, nil
}

func (p *pair) isMalformed(s ledger.MovementSide) bool {
	return len(s.State) > stateMax || !s.Movement.IsValid(p.Self, p.peer)
}

// Answer answers a peer's query.
func (r *Reconciler) Answer(ctx context.Context, peer federation.Region, query []byte) ([]byte, error) {
	tell, err := (&pair{Reconciler: r, peer: peer}).answerQuery(ctx, query)
	if refusal, ok := errors.AsType[Error](err); ok {
		tell = &ledger.DayTell{Refusal: string(refusal)}
	} else if err != nil {
		return nil, err
	}
	return record.Encode(tell), nil
}

func (p *pair) answerQuery(ctx context.Context, query []byte) (*ledger.DayTell, error) {
	ask, tell := new(ledger.DayAsk), new(ledger.DayTell)
	if record.Decode(query, ask) != nil || slices.ContainsFunc(ask.Sides, p.isMalformed) {
		return nil, ErrForm
	}
	switch {
	case ask.Close != nil:
		return p.answerClose(ctx, ask.Day, ask.Close)
	case ask.Chain:
		return p.answerChain(ctx, ask)
	case ask.Days:
		return p.answerDays(ctx)
	case ask.Differs:
		return tell, p.answerDiffers(ctx, ask.Day)
	}
	err := p.readState(ctx, func(v ledger.View) error {
		var failed error
		tell, failed = Describe(v, p.Sealer.Hash, p.peer, ask)
		return failed
	})
	if err == nil && ask.Heal {
		err = p.healHere(ctx, tell.Sides, ask.Sides)
	}
	return tell, err
}

// CompareDay compares a day with a peer, heals what it can, stores the differences that are left and returns them.
func (r *Reconciler) CompareDay(
	ctx context.Context, peer federation.Region, day date.Date,
) ([]ledger.DayDifference, error) {
	ctx, cancel := context.WithTimeout(ctx, runMax)
	defer cancel()
	p := &pair{Reconciler: r, peer: peer}
	for round := 0; ; round++ {
		found, err := Compare(ctx, day, p.askHere, p.askThere)
		again := false
		if err == nil && round < healRounds {
			again, err = p.healBoth(ctx, found)
		}
		if err != nil {
			return nil, err
		}
		if !again {
			return found, r.keepReport(ctx, peer, day, found)
		}
		leader.Pause(ctx, healWait)
	}
}

// keepReport spares the log a list of differences that it has already.
func (r *Reconciler) keepReport(
	ctx context.Context, peer federation.Region, day date.Date, found []ledger.DayDifference,
) error {
	next := &ledger.ReportDay{Peer: peer, Day: day, Found: len(found), Differences: found[:min(len(found), keptMax)]}
	if peer == r.Self || next.Found == 0 { // the time says whether the whole day was compared
		return r.propose(ctx, next)
	}
	last, err := leader.ReadState(ctx, r.Log, r.Ledger, func(v ledger.View) (ledger.ReportDay, error) {
		return v.DayReport(peer, day)
	})
	if err != nil || last.Found == next.Found && slices.Equal(last.Differences, next.Differences) {
		return err
	}
	return r.propose(ctx, next)
}

// ExplainMovements returns what both regions know now of at most SidesMax movements, and the proof of the peer's word.
func (r *Reconciler) ExplainMovements(
	ctx context.Context, peer federation.Region, ids ...string,
) ([]ledger.DayDifference, []byte, error) {
	if len(ids) == 0 || len(ids) > SidesMax ||
		slices.ContainsFunc(ids, func(id string) bool { return !(&ledger.PairMovement{ID: id}).IsValid(r.Self, peer) }) {
		return nil, nil, ErrIDs
	}
	p := &pair{Reconciler: r, peer: peer}
	named, err := nameMovements(ctx, ids, p.askHere, p.askThere)
	return named, p.proof, err
}

// PlanAcceptance returns the command by which the peer's version of movements counts here too.
func (r *Reconciler) PlanAcceptance(
	ctx context.Context, peer federation.Region, ids ...string,
) (*ledger.AmendDays, error) {
	named, _, err := r.ExplainMovements(ctx, peer, slices.Compact(slices.Sorted(slices.Values(ids)))...)
	c := &ledger.AmendDays{Peer: peer}
	for _, d := range named {
		if d.Kind == "" {
			return nil, ErrIDs
		}
		// The ledger amends no movement whose hold or payment is archived, because it could not see a duplicate.
		if m := &d.There.Movement; r.Ledger.InForce().MayBeArchived(m.HoldID()) {
			if _, failed := leader.Recall(ctx, r.Log, r.Ledger, m.RecordKey(peer)); failed != nil {
				return nil, failed
			}
		}
		c.Amendments = append(c.Amendments, ledger.Amendment{Old: d.Here.Movement, New: d.There.Movement})
	}
	return c, err
}
