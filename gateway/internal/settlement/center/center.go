// Package center clears the federation's signed days through one clearing center. ADR 30 explains
// the design.
//
// Both regions deposit each signed day, and the center gives it a settlement at once. After a month's cut-off, the
// center signs a head with each region's position and the digest of its lines. Each member compares its lines, its
// extract, with its own days and votes for the head. The votes of a majority make the settlement final.
//
// Every gateway runs both roles. Member.Follow is the work of each member, and Member.Lead that of the one which the
// directory names as the center. Every step can be repeated, and can run on two nodes at the same time.
package center

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

const (
	workEvery   = 10 * time.Minute
	retryFirst  = 5 * time.Second // doubles up to workEvery
	askMax      = 16              // regions at once
	peerTimeout = 2 * time.Minute // for one step with one region
)

// The kinds of queries, with the fields of ledger.CenterAsk that they use. All but the last four need Epoch.
const (
	askStatus   = "status"    // Number, which is the asker's last final one; to the center
	askDeposit  = "deposit"   // Deposits; to the center
	askLines    = "lines"     // Month, Party, Page; to the center
	askReport   = "report"    // Token; from the center
	askVote     = "vote"      // Token, Signed; from the center
	askCollect  = "collect"   // Page; from the center
	askOwnLines = "own-lines" // Number, Page; from the center
	askHead     = "head"      // Number
	askDays     = "days"      // Line
	askMarks    = "marks"     // Marks, Page
	askAgent    = "agent"     // only shows that the peer knows settlements
)

// Member works for one node. Safe for concurrent use.
type Member struct {
	Self   federation.Region
	Log    consensus.Log
	Ledger *ledger.Ledger
	Sealer federation.Sealer
	// Ask brings a query to the peer's Answer.
	Ask    func(ctx context.Context, peer federation.Region, ask *ledger.CenterAsk) (*ledger.CenterTell, error)
	Now    func() time.Time
	Audit  func(event string, attrs ...slog.Attr)
	Logger *slog.Logger
	Memory *Memory // may be nil
}

// Memory spares a node the queries that it has already made. The zero value is ready, and safe for concurrent use.
type Memory struct{ done sync.Map }

func (m *Memory) isDone(work, version string) bool {
	if m == nil {
		return false
	}
	last, _ := m.done.Load(work)
	return last == version
}

func (m *Memory) setDone(work, version string) {
	if m != nil {
		m.done.Store(work, version)
	}
}

// read reads no archive, because the clearing of current months must not depend on one.
func read[T any](ctx context.Context, m *Member, find func(ledger.View) (T, error)) (T, error) {
	return leader.ReadState(ctx, m.Log, m.Ledger, func(v ledger.View) (T, error) { return find(v.Live()) })
}

func (m *Member) propose(ctx context.Context, c state.Command) error {
	out, err := leader.Propose(ctx, m.Log, c)
	if err == nil && out.Code != "" {
		return ErrChanged
	}
	return err
}

// ask asks a peer, or this region itself.
func (m *Member) ask(ctx context.Context, to federation.Region, ask *ledger.CenterAsk) (*ledger.CenterTell, error) {
	respond := m.Ask
	if to == m.Self {
		respond = m.Answer
	}
	_, ask.Epoch = m.Ledger.InForce().Center()
	switch tell, err := respond(ctx, to, ask); {
	case err != nil:
		return nil, err
	case tell == nil:
		return nil, ErrForm
	case tell.Refusal != "":
		return nil, readRefusal(tell.Refusal)
	default:
		return tell, nil
	}
}

// Answer responds to a query.
func (m *Member) Answer(
	ctx context.Context, from federation.Region, ask *ledger.CenterAsk,
) (*ledger.CenterTell, error) {
	tell := new(ledger.CenterTell)
	var err error
	switch center, epoch := m.Ledger.InForce().Center(); {
	case ask.Kind == askAgent:
	case ask.Kind == askMarks:
		tell.Marks, err = m.answerMarks(ctx, from, ask)
	case epoch == 0 || !m.Ledger.InForce().Directory.HasInbox(from):
		err = ErrEpoch
	case ask.Kind == askHead:
		err = m.answerHead(ctx, ask.Number, tell)
	case ask.Kind == askDays:
		tell.Deposits, err = m.answerDays(ctx, from, ask.Line)
	case ask.Epoch != epoch:
		err = ErrEpoch
	case ask.Kind == askStatus || ask.Kind == askDeposit || ask.Kind == askLines:
		err = m.answerMember(ctx, from, ask, tell)
	case from != center:
		err = ErrEpoch
	default:
		err = m.answerCenter(ctx, from, ask, tell)
	}
	if refusal, ok := errors.AsType[Error](err); ok {
		return &ledger.CenterTell{Refusal: string(refusal)}, nil
	}
	return tell, err
}

// answerMember responds as the center.
func (m *Member) answerMember(
	ctx context.Context, from federation.Region, ask *ledger.CenterAsk, tell *ledger.CenterTell,
) error {
	book, err := read(ctx, m, ledger.View.CenterBook)
	switch {
	case err != nil:
	case book.Epoch == ask.Epoch && !book.IsCurrent(m.Ledger.InForce()):
		err = ErrHalted
	case book.Epoch != ask.Epoch || !book.Began:
		err = ErrMajority
	case ask.Kind == askStatus:
		err = m.answerStatus(ctx, &book, ask.Number, tell)
	case ask.Kind == askDeposit:
		tell.Results, err = m.answerDeposits(ctx, from, &book, ask.Deposits)
	case !m.actsFor(from, ask.Party):
		err = ErrForm
	default:
		tell.Lines, err = read(ctx, m, func(v ledger.View) ([]ledger.ClearingLine, error) {
			return v.CenterLines(ask.Month, ask.Party)
		})
		tell.Lines = cutPage(tell.Lines, ask.Page, linesPage)
	}
	return err
}

// answerCenter responds to the center.
func (m *Member) answerCenter(
	ctx context.Context, center federation.Region, ask *ledger.CenterAsk, tell *ledger.CenterTell,
) error {
	var err error
	switch ask.Kind {
	case askReport:
		err = m.answerReport(ctx, ask, tell)
	case askVote:
		tell.Vote, err = m.vote(ctx, center, ask)
	case askCollect:
		tell.Deposits, err = m.answerCollect(ctx, ask)
	case askOwnLines:
		var s *ledger.Settlement
		if s, err = m.readSettlement(ctx, ask.Number); err == nil {
			tell.Lines = cutPage(s.Lines, ask.Page, linesPage)
		}
	default:
		err = ErrForm
	}
	return err
}

// Work does this region's work once. With all, it also repeats the queries that Memory would spare.
func (m *Member) Work(ctx context.Context, all bool) error {
	if all {
		forgetful := *m
		forgetful.Memory = nil
		m = &forgetful
	}
	var err error
	if len(m.listPredecessors()) > 0 {
		err = m.ExchangeMarks(ctx) // a successor need not verify the transfers that are already paid
	}
	return errors.Join(err, m.Lead(ctx), m.Follow(ctx), m.ExchangeMarks(ctx))
}

// Run repeats Work until ctx ends. Only the leader calls it.
func (m *Member) Run(ctx context.Context) {
	for retry := retryFirst; ctx.Err() == nil; {
		pause := workEvery
		if m.Ledger.InForce().Directory == nil {
			pause, retry = retry, min(2*retry, workEvery) // a node that has just started may be about to get one
		} else if err := m.Work(ctx, false); err == nil {
			retry = retryFirst
		} else if pause, retry = retry, min(2*retry, workEvery); ctx.Err() == nil {
			m.Logger.InfoContext(ctx, "failed to synchronize with the clearing center; retrying later",
				slog.String("error", err.Error()))
		}
		leader.Pause(ctx, pause)
	}
}

// visitRegions works with some regions at a time, and returns the errors of those that have failed.
func visitRegions(
	ctx context.Context, regions []federation.Region, work func(context.Context, federation.Region) error,
) map[federation.Region]error {
	var group errgroup.Group
	var mu sync.Mutex
	group.SetLimit(askMax)
	failed := map[federation.Region]error{}
	for _, region := range regions {
		group.Go(func() error {
			bounded, cancel := context.WithTimeout(ctx, peerTimeout)
			defer cancel()
			if err := work(bounded, region); err != nil {
				mu.Lock()
				defer mu.Unlock()
				failed[region] = err
			}
			return nil
		})
	}
	_ = group.Wait() // the errors are in failed
	return failed
}

// listVoters lists the members of which a majority must store a settlement. The center is one of them.
func (m *Member) listVoters() []federation.Region {
	var voters []federation.Region
	for _, member := range m.Ledger.InForce().Directory.Members() {
		if member.HasInbox() && member.State != federation.MemberClosed {
			voters = append(voters, member.Code)
		}
	}
	return voters
}

func countMajority(voters []federation.Region) int { return len(voters)/2 + 1 }

func (m *Member) sign(text string) (ledger.DaySignature, error) {
	id, value, err := m.Sealer.Sign([]byte(text))
	return ledger.DaySignature{KeyID: id, At: m.Now().Truncate(time.Microsecond), Value: value}, err
}

// trust says whether a signature with a revoked key counts if it is dated before the revocation. Whoever has stolen the
// key can choose that date, so it counts only if a second party vouches for the signature.
type trust bool

const (
	current trust = false
	vouched trust = true
)

// isSigned verifies a signature with the present or a former key of a region.
func (m *Member) isSigned(v ledger.View, s ledger.SignedText, t trust) bool {
	k, err := m.Ledger.FindKey(v, s.Region, s.By.KeyID)
	return err == nil && k.Directory != nil && k.Key.ValidAt(s.By.At) &&
		(k.Revoked.IsZero() || t == vouched && s.By.At.Before(k.Revoked)) &&
		m.Sealer.Verify(k.Key.Public, []byte(s.Text), s.By.Value) == nil
}

// verify returns ErrSignature unless a check of signatures passes.
func (m *Member) verify(ctx context.Context, check func(ledger.View) bool) error {
	good, err := read(ctx, m, func(v ledger.View) (bool, error) { return check(v), nil })
	if err == nil && !good {
		return ErrSignature
	}
	return err
}

// cutPage returns one page of a list. Pages count from 0.
func cutPage[T any](all []T, page, size int) []T {
	if page < 0 || page > len(all)/size {
		return nil
	}
	return slices.Clone(all[page*size : min((page+1)*size, len(all))])
}
