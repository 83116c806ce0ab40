// Package rounds clears the days of pairs that do not use the clearing center. Rounds exist only for
// compatibility, so add nothing to them. Only package clearing uses this package, and it carries the queries.
//
// Regions cannot compute the transfers independently, because they may see different closed days and different
// unavailable regions. Therefore, any one region organizes a round. The round uses the lines on which both regions of
// a pair agree. Each participant checks its own lines in its log, and commits to only one round at a time. The
// organizer's log decides whether the round takes effect. A round in effect carries all signatures, so a region that
// has lost it can fetch it from any other participant.
//
// Signatures alone do not make a round payable, because an organizer still has the signatures of a round that it has
// dropped. Each participant therefore also checks its own history, and warns the others about a round that it will
// not pay.
//
// That describes a line round, in which each party sees all lines. Only earlier releases organize those. This one
// organizes net rounds, which list only a position for each party. Each party first signs its position, which it
// can take back, and then confirms the complete round, which it cannot. The files whose names begin with "net"
// implement them.
package rounds

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// monthsMax is how far back rounds and their marks are passed on.
const monthsMax = 24

// The large queries of a net round use at most half of the region's quota at the broker, so that payments keep flowing.
const (
	pacedFrom = 8 << 10   // bytes of a query
	sendRate  = 512 << 10 // bytes a second
)

// Clearer takes part in rounds for one node. Safe for concurrent use.
type Clearer struct {
	Self   federation.Region
	Log    consensus.Log
	Ledger *ledger.Ledger
	Sealer federation.Sealer
	// Ask brings a query to the Answer of a peer, or of this region itself.
	Ask   func(ctx context.Context, to federation.Region, ask *ledger.ClearingAsk) (*ledger.ClearingTell, error)
	Now   func() time.Time
	Audit func(event string, attrs ...slog.Attr)
	// ListSettled lists by peer the irregular items that travel with the query for that peer's rounds.
	ListSettled func(ctx context.Context) (map[federation.Region][]ledger.Irregular, error)
	// CompareSettled receives the irregular items of a peer's query.
	CompareSettled func(ctx context.Context, peer federation.Region, theirs []ledger.Irregular) error
}

// FindLastMonth returns the last month that is over.
func (c *Clearer) FindLastMonth() date.Date {
	return ledger.FindMonth(ledger.FindMonth(date.Of(c.Now())) - 1)
}

func (c *Clearer) listPeers() []federation.Region { return c.Ledger.InForce().Peers() }

// ReadState reads the current state. It returns ErrVersion until the stored data is upgraded.
func ReadState[T any](ctx context.Context, c *Clearer, read func(ledger.View) (T, error)) (T, error) {
	return leader.ReadState(ctx, c.Log, c.Ledger, func(v ledger.View) (T, error) {
		if done, err := v.IsUpgraded(); err != nil || !done {
			var none T
			return none, errors.Join(err, ErrVersion)
		}
		return read(v)
	})
}

// Propose commits a command. It returns ErrBusy if the ledger rejects it.
func (c *Clearer) Propose(ctx context.Context, command state.Command) error {
	out, err := leader.Propose(ctx, c.Log, command)
	if err == nil && out.Code != "" {
		return ErrBusy
	}
	return err
}

// Pace waits after a large query to a peer with an inbox, so that this region stays within sendRate.
func (c *Clearer) Pace(ctx context.Context, to federation.Region, query []byte) {
	if len(query) > pacedFrom && c.isNetPeer(to) {
		leader.Pause(ctx, time.Duration(len(query))*askMax*time.Second/sendRate)
	}
}

// Answer responds to a query about rounds. An Error means that the query is rejected.
func (c *Clearer) Answer(
	ctx context.Context, from federation.Region, ask *ledger.ClearingAsk,
) (*ledger.ClearingTell, error) {
	// The pledge is read before the heads: a round that is in neither was dropped, not decided in between.
	pledge, err := ReadState(ctx, c, ledger.View.Pledge)
	tell := &ledger.ClearingTell{Pledged: pledge.ID}
	switch {
	case err != nil:
	case ask.Offer != 0 && pledge.ID != "":
		err = ErrBusy
	case ask.Offer != 0:
		tell.Lines, err = c.listOffer(ctx, ask.Offer, ask.Page != 0)
		tell.Lines = cutPage(tell.Lines, cmp.Or(ask.Page, 1), linesMax)
	case ask.Sign != nil:
		tell.Signature, err = c.signRound(ctx, from, ask.Sign)
	case ask.Drop != "":
		if ask.Drop == pledge.ID {
			err = c.releasePledge(ctx, ask.Drop, from)
		}
	case ask.Keep != nil:
		tell.Stopped, err = c.keepRound(ctx, from, ask.Keep)
	case ask.Fetch != "":
		err = c.shareRound(ctx, from, ask, tell)
	case ask.Marks != nil:
		err = c.answerMarks(ctx, from, ask, tell)
	case ask.Confirm != nil:
		tell.Signature, err = c.confirmRound(ctx, from, ask.Confirm)
	case ask.Confirmations != nil:
		tell.Stopped, err = c.addConfirmations(ctx, from, ask.Confirmations)
	case ask.LinesOf != nil:
		tell.Lines, err = c.shareLines(ctx, from, ask.LinesOf.ID)
	case ask.Stop != nil:
		err = c.disputeRound(ctx, from, ask.Stop.ID)
	default:
		var rounds []*storedRound
		if rounds, err = ReadState(ctx, c, c.listRounds); err == nil {
			tell = c.listHeads(rounds, from)
			tell.Pledged, err = pledge.ID, c.CompareSettled(ctx, from, ask.Settled)
		}
	}
	return tell, err
}

func (c *Clearer) listDue(ctx context.Context, month date.Date) ([]ledger.ClearingLine, error) {
	if !ledger.IsMonthUpTo(month, c.FindLastMonth()) {
		return nil, ErrForm
	}
	return ReadState(ctx, c, func(v ledger.View) ([]ledger.ClearingLine, error) {
		var all []ledger.ClearingLine
		for _, peer := range v.ListPastPeers(c.Self) {
			due, err := v.ListDue(c.Self, peer, 1, month)
			if err != nil {
				return nil, err
			}
			all = append(all, due...)
		}
		return all, nil
	})
}

// listOffer lists the due lines that this region offers for a net round, or for a line round.
func (c *Clearer) listOffer(ctx context.Context, month date.Date, net bool) ([]ledger.ClearingLine, error) {
	due, err := c.listDue(ctx, month)
	lost, unread := ReadState(ctx, c, c.listLostMonths)
	due = slices.DeleteFunc(due, func(l ledger.ClearingLine) bool {
		return c.isNetPeer(l.FindPeer(c.Self)) != net || l.Month <= lost[l.FindPeer(c.Self)]
	})
	return due[:min(len(due), offerPages*linesMax)], cmp.Or(err, unread)
}

// storedRound is a round with what this region has recorded about it.
type storedRound struct {
	*ledger.Round

	verdict ledger.RoundVerdict
	marks   []ledger.TransferMark
}

// isShared reports whether the round is passed on to its other parties as payable.
func (r *storedRound) isShared() bool {
	return r.verdict.IsPayable() && r.verdict.Why != ledger.RoundAlone
}

func (r *storedRound) makeHead() ledger.RoundHead {
	seen := map[bool]uint64{}
	for _, m := range r.marks {
		seen[m.Received] |= 1 << m.Transfer
	}
	return ledger.RoundHead{ID: r.ID, Paid: seen[false], Received: seen[true]}
}

// isStopped reports whether the other parties are warned of the round. That this region cannot verify a round, or lacks
// confirmations, says nothing against it.
func (r *storedRound) isStopped() bool {
	return !r.verdict.IsPayable() && r.verdict.Why != ledger.RoundUnverified && r.verdict.Why != ledger.RoundUnconfirmed
}

func (r *storedRound) hasParty(region federation.Region) bool {
	return r.FindPosition(region) != nil || r.Net == nil && slices.Contains(r.ListParties(), region)
}

// visitMonth visits the rounds whose ids begin with prefix.
func visitMonth(v ledger.View, prefix string, visit func(*storedRound)) error {
	return v.JudgedRounds(prefix, func(r *ledger.Round, verdict ledger.RoundVerdict) error {
		marks, err := v.TransferMarks(r.ID)
		visit(&storedRound{r, verdict, marks})
		return err
	})
}

// visitRounds visits the rounds of the last monthsMax months, the newest month first.
func (c *Clearer) visitRounds(v ledger.View, visit func(*storedRound)) error {
	var err error
	for i, month := 0, c.FindLastMonth(); i < monthsMax && err == nil; i, month = i+1, ledger.FindMonth(month-1) {
		err = visitMonth(v, ledger.FormatMonth(month), visit)
	}
	return err
}

func (c *Clearer) listRounds(v ledger.View) ([]*storedRound, error) {
	var rounds []*storedRound
	err := c.visitRounds(v, func(r *storedRound) { rounds = append(rounds, r) })
	return rounds, err
}

// readRound reads a round for one of its parties. For others there is none.
func (c *Clearer) readRound(ctx context.Context, party federation.Region, id string) (*storedRound, error) {
	return ReadState(ctx, c, func(v ledger.View) (*storedRound, error) {
		r, err := v.Round(id)
		if err != nil {
			return nil, err
		}
		if r == nil || !slices.Contains(r.ListParties(), party) {
			return nil, ErrTransfer
		}
		verdict, err := v.RoundVerdict(id)
		marks, unread := v.TransferMarks(id)
		return &storedRound{r, verdict, marks}, errors.Join(err, unread)
	})
}

// shareRound responds with a round, or with one page of a net round's confirmations.
func (c *Clearer) shareRound(
	ctx context.Context, party federation.Region, ask *ledger.ClearingAsk, tell *ledger.ClearingTell,
) error {
	r, err := c.readRound(ctx, party, ask.Fetch)
	switch {
	case err != nil:
	case !r.verdict.Clears() || r.verdict.Why == ledger.RoundAlone:
		err = ErrTransfer
	case r.Net == nil:
		tell.Round = r.Round
	case ask.Page == 0:
		tell.Round = shareNetRound(r.Round)
	default:
		tell.Confirmations = cutPage(r.Signatures, ask.Page, signaturePage)
	}
	return err
}

func (c *Clearer) signRound(ctx context.Context, from federation.Region, r *ledger.Round) (ledger.DaySignature, error) {
	if r.Organizer != from || !c.isSound(r) && !c.isNetSound(from, r) || !c.isFresh(r) {
		return ledger.DaySignature{}, ErrForm
	}
	if r.Net != nil {
		r = shareNetRound(r) // a copy, because the organizer still uses its own
		if err := c.addOwnLines(ctx, r); err != nil {
			return ledger.DaySignature{}, err
		}
	}
	if err := c.Propose(ctx, &ledger.PledgeRound{Round: *r}); err != nil {
		return ledger.DaySignature{}, err
	}
	return c.signText(formatPledge(r, c.Self))
}

// keepRound stores a round that a party hands in. It returns the round's head if this region will not pay it.
func (c *Clearer) keepRound(ctx context.Context, from federation.Region, r *ledger.Round) ([]ledger.RoundHead, error) {
	if !c.isSound(r) || len(r.Signatures) != len(r.ListParties()) || !slices.Contains(r.ListParties(), from) {
		return nil, ErrForm
	}
	stored, err := c.readRound(ctx, c.Self, r.ID)
	stopped, unverified := err == nil && stored.isStopped(), err == nil && stored.verdict.Why == ledger.RoundUnverified
	if unverified || errors.Is(err, ErrTransfer) {
		stopped, err = c.admitRound(ctx, from, r, unverified)
	}
	if err != nil || !stopped {
		return nil, err
	}
	return []ledger.RoundHead{{ID: r.ID}}, nil
}

// admitRound verifies a round that is new, or known as unverified, and stores the result. It reports whether this
// region objects to the round.
func (c *Clearer) admitRound(ctx context.Context, from federation.Region, r *ledger.Round, known bool) (bool, error) {
	trusted, err := ReadState(ctx, c, func(v ledger.View) (bool, error) { return c.verifyRound(v, r) })
	switch {
	case err != nil || known && !trusted:
		return false, err
	case trusted:
		return c.storeRound(ctx, &ledger.KeepRound{Round: *r})
	case r.Month < c.FindLastMonth().AddDays(-31*monthsMax):
		return false, ErrSignature
	}
	verdict := ledger.RoundVerdict{Why: ledger.RoundUnverified, By: from}
	return false, c.Propose(ctx, &ledger.JudgeRound{Round: *r, Verdict: verdict})
}

// storeRound reports whether the ledger objects to the round.
func (c *Clearer) storeRound(ctx context.Context, keep *ledger.KeepRound) (bool, error) {
	out, err := leader.Propose(ctx, c.Log, keep)
	switch r := &keep.Round; {
	case err != nil || out.Replay:
		return false, err
	case out.Code != "":
		return false, ErrBusy
	case out.Detail == "":
		c.auditCleared(r)
	}
	return out.Detail != "", nil
}
