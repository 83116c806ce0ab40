// Package clearing nets the closed days of past months over all pairs of regions, and tracks the transfers.
//
// Regions cannot each work the transfers out alone: they see different days closed, and different regions away. So any
// one of them organizes a round, from the lines that both regions of a pair offer alike. Each party checks its own
// lines in its log and pledges itself to one round at a time; the organizer's log decides. A round in force carries all
// signatures, so a region that has lost it takes it from any other party.
package clearing

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/leader"
	"gongji/gateway/internal/ledger"
	"gongji/gateway/internal/money"
	"gongji/gateway/internal/policy"
	"gongji/gateway/internal/record"
	"gongji/gateway/internal/state"
)

// monthsMax is how far back rounds and their marks are passed on.
const monthsMax = 24

// Clearer works for one node. Safe for concurrent use.
type Clearer struct {
	Self   federation.Region
	Log    consensus.Log
	Ledger *ledger.Ledger
	Sealer federation.Sealer
	// Ask brings a query to the peer's Answer. The answer of an older version is empty.
	Ask    func(ctx context.Context, peer federation.Region, ask []byte) ([]byte, error)
	Now    func() time.Time
	Audit  func(event string, attrs ...slog.Attr)
	Logger *slog.Logger
}

// FindLastMonth returns the last month that is over.
func (c *Clearer) FindLastMonth() policy.Date {
	return ledger.FindMonth(ledger.FindMonth(policy.Day(c.Now())) - 1)
}

func (c *Clearer) listPeers() []federation.Region {
	var peers []federation.Region
	if dir := c.Ledger.InForce().Directory; dir != nil {
		for _, lane := range dir.Lanes(c.Self) {
			if lane.From == c.Self {
				peers = append(peers, lane.To)
			}
		}
	}
	return peers
}

func readState[T any](ctx context.Context, c *Clearer, read func(ledger.View) (T, error)) (T, error) {
	return leader.ReadState(ctx, c.Log, c.Ledger, func(v ledger.View) (T, error) {
		if done, err := v.IsUpgraded(); err != nil || !done {
			var none T
			return none, errors.Join(err, ErrVersion)
		}
		return read(v)
	})
}

func (c *Clearer) propose(ctx context.Context, command state.Command) error {
	out, err := leader.Propose(ctx, c.Log, command)
	if err == nil && out.Code != "" {
		return ErrBusy
	}
	return err
}

// askRegion asks a peer, or this region itself.
func (c *Clearer) askRegion(
	ctx context.Context, to federation.Region, ask *ledger.ClearingAsk,
) (*ledger.ClearingTell, error) {
	if to == c.Self {
		return c.answerQuery(ctx, to, ask)
	}
	data, err := c.Ask(ctx, to, record.Encode(ask))
	tell := new(ledger.ClearingTell)
	switch {
	case err != nil:
		return nil, errors.Join(ErrSilent, err)
	case len(data) == 0:
		return nil, ErrVersion
	case record.Decode(data, tell) != nil:
	case tell.Refusal == "":
		return tell, nil
	case errorWords[Error(tell.Refusal)][0] != "":
		return nil, Error(tell.Refusal)
	}
	return nil, ErrForm
}

// Answer answers a peer's query.
func (c *Clearer) Answer(ctx context.Context, peer federation.Region, query []byte) ([]byte, error) {
	ask := new(ledger.ClearingAsk)
	var tell *ledger.ClearingTell
	var err error = ErrForm
	if record.Decode(query, ask) == nil {
		tell, err = c.answerQuery(ctx, peer, ask)
	}
	if refusal, ok := errors.AsType[Error](err); ok {
		tell = &ledger.ClearingTell{Refusal: string(refusal)}
	} else if err != nil {
		return nil, err
	}
	return record.Encode(tell), nil
}

func (c *Clearer) answerQuery(
	ctx context.Context, from federation.Region, ask *ledger.ClearingAsk,
) (*ledger.ClearingTell, error) {
	// The pledge is read before the heads: a round that is in neither was dropped, not decided in between.
	pledge, err := readState(ctx, c, ledger.View.Pledge)
	tell := &ledger.ClearingTell{Pledged: pledge.ID}
	switch {
	case err != nil:
	case ask.Offer != 0 && pledge.ID != "":
		err = ErrBusy
	case ask.Offer != 0:
		tell.Lines, err = c.listDue(ctx, ask.Offer)
	case ask.Sign != nil:
		tell.Signature, err = c.signRound(ctx, from, ask.Sign)
	case ask.Drop != "":
		if ask.Drop == pledge.ID {
			err = c.propose(ctx, &ledger.DropRound{ID: ask.Drop, Organizer: from})
		}
	case ask.Keep != nil:
		err = c.keepRound(ctx, ask.Keep, false)
	case ask.Fetch != "":
		tell.Round, _, err = c.readRound(ctx, from, ask.Fetch)
	case ask.Marks != nil:
		tell.Marks, err = c.mergeMarks(ctx, from, ask.Marks)
	default:
		tell.Heads, err = c.listHeads(ctx, from)
	}
	return tell, err
}

func (c *Clearer) listDue(ctx context.Context, month policy.Date) ([]ledger.ClearingLine, error) {
	if !isMonthUpTo(month, c.FindLastMonth()) {
		return nil, ErrForm
	}
	return readState(ctx, c, func(v ledger.View) ([]ledger.ClearingLine, error) {
		var all []ledger.ClearingLine
		for _, peer := range c.listPeers() {
			due, err := v.ListDue(c.Self, peer, 1, month)
			if err != nil {
				return nil, err
			}
			all = append(all, due...)
		}
		return all[:min(len(all), linesMax)], nil
	})
}

// visitRounds visits the rounds of the last monthsMax months, the newest month first.
func (c *Clearer) visitRounds(v ledger.View, visit func(*ledger.Round, []ledger.TransferMark)) error {
	var err, unread error
	for i, month := 0, c.FindLastMonth(); i < monthsMax && err == nil; i, month = i+1, ledger.FindMonth(month-1) {
		err = v.Rounds(formatMonth(month), func(r *ledger.Round) bool {
			marks, failed := v.TransferMarks(r.ID)
			unread = errors.Join(unread, failed)
			visit(r, marks)
			return true
		})
	}
	return errors.Join(err, unread)
}

func (c *Clearer) listHeads(ctx context.Context, peer federation.Region) ([]ledger.RoundHead, error) {
	return readState(ctx, c, func(v ledger.View) ([]ledger.RoundHead, error) {
		var heads []ledger.RoundHead
		err := c.visitRounds(v, func(r *ledger.Round, marks []ledger.TransferMark) {
			seen := map[bool]uint64{}
			for _, m := range marks {
				seen[m.Received] |= 1 << m.Transfer
			}
			if len(heads) < headsMax && slices.Contains(r.ListParties(), peer) {
				heads = append(heads, ledger.RoundHead{ID: r.ID, Paid: seen[false], Received: seen[true]})
			}
		})
		return heads, err
	})
}

// readRound reads a round for one of its parties. For others there is none.
func (c *Clearer) readRound(
	ctx context.Context, party federation.Region, id string,
) (*ledger.Round, []ledger.TransferMark, error) {
	var marks []ledger.TransferMark
	r, err := readState(ctx, c, func(v ledger.View) (*ledger.Round, error) {
		found, failed := v.Round(id)
		if failed != nil {
			return nil, failed
		}
		if found == nil || !slices.Contains(found.ListParties(), party) {
			return nil, ErrTransfer
		}
		marks, failed = v.TransferMarks(id)
		return found, failed
	})
	return r, marks, err
}

func (c *Clearer) signRound(ctx context.Context, from federation.Region, r *ledger.Round) (ledger.DaySignature, error) {
	if r.Organizer != from || !c.isSound(r) {
		return ledger.DaySignature{}, ErrForm
	}
	if err := c.propose(ctx, &ledger.PledgeRound{Round: *r}); err != nil {
		return ledger.DaySignature{}, err
	}
	id, value, err := c.Sealer.Sign([]byte(formatRound(r)))
	return ledger.DaySignature{KeyID: id, At: c.Now(), Value: value}, err
}

func (c *Clearer) keepRound(ctx context.Context, r *ledger.Round, decides bool) error {
	if err := c.verifyRound(r); err != nil {
		return err
	}
	out, err := leader.Propose(ctx, c.Log, &ledger.KeepRound{Round: *r, Decides: decides})
	if err != nil || out.Replay {
		return err
	}
	if out.Code != "" {
		return ErrBusy
	}
	c.Audit("round_cleared", slog.String("round", r.ID), slog.String("net", sumPositions(r.Lines)[c.Self].String()))
	return nil
}

// mergeMarks stores the marks that are new and genuine, and returns those that were here before.
func (c *Clearer) mergeMarks(
	ctx context.Context, from federation.Region, theirs *ledger.MarkTransfers,
) ([]ledger.TransferMark, error) {
	r, ours, err := c.readRound(ctx, from, theirs.ID)
	if err != nil {
		return nil, err
	}
	fresh := &ledger.MarkTransfers{ID: r.ID}
	for _, m := range theirs.Marks[:min(len(theirs.Marks), 2*len(r.Transfers))] {
		if ledger.FindMark(ours, m.Transfer, m.Received) == nil && c.isGenuine(r, &m) {
			fresh.Marks = append(fresh.Marks, m)
		}
	}
	if len(fresh.Marks) > 0 {
		err = c.propose(ctx, fresh)
	}
	return ours, err
}

// PlanConfirmation returns the command by which this region says that it has paid a transfer, or received it.
func (c *Clearer) PlanConfirmation(
	ctx context.Context, id string, peer federation.Region, amount money.Amount, reference string,
) (*ledger.MarkTransfers, error) {
	r, marks, err := c.readRound(ctx, c.Self, id)
	if err != nil {
		return nil, err
	}
	out := slices.Index(r.Transfers, ledger.Transfer{From: c.Self, To: peer, Amount: amount})
	in := slices.Index(r.Transfers, ledger.Transfer{From: peer, To: c.Self, Amount: amount})
	m := ledger.TransferMark{Transfer: max(in, out), Received: in >= 0, Reference: reference}
	switch {
	case m.Transfer < 0:
		return nil, ErrTransfer
	case !isReference(reference):
		return nil, ErrReference
	case ledger.FindMark(marks, m.Transfer, m.Received) != nil:
		return nil, ErrMarked
	}
	m.By.At = c.Now()
	_, text := formatMark(r, &m)
	m.By.KeyID, m.By.Value, err = c.Sealer.Sign([]byte(text))
	return &ledger.MarkTransfers{ID: id, Marks: []ledger.TransferMark{m}}, err
}
