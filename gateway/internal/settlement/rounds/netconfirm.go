package rounds

// This file gives, collects and passes on the confirmations of net rounds. A party confirms only what the organizer has
// confirmed. From then on any party can collect the rest, so an organizer cannot hold a round up.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// stallAfter is how long a round may lack confirmations before it raises an alarm and operators may reject it.
	stallAfter = 2 * time.Hour
	// fewMissing is how many confirmations a party collects without waiting for its turn.
	fewMissing = 8
)

// addOwnLines gives a net round this region's due lines, if they are those behind its position. A later attempt
// takes them from the pledge, so that a peer cannot make it fail by closing another day.
func (c *Clearer) addOwnLines(ctx context.Context, r *ledger.Round) error {
	if !c.followsDirectory(r) {
		return ErrForm
	}
	pledge, err := ReadState(ctx, c, ledger.View.Pledge)
	due := pledge.Lines
	if err == nil && !r.Narrows(&pledge) {
		due, err = c.listOffer(ctx, r.Month, true)
	}
	if err != nil {
		return err
	}
	if r.Lines = c.selectLines(r, due); !c.matchesPosition(r, r.Lines) {
		return ErrDiffers
	}
	return nil
}

func (c *Clearer) signText(text string) (ledger.DaySignature, error) {
	id, value, err := c.Sealer.Sign([]byte(text))
	return ledger.DaySignature{KeyID: id, At: c.Now(), Value: value}, err
}

// confirmRound confirms a net round, and signs it with the current key however often it is asked. The round carries
// one signature, which is the organizer's confirmation.
func (c *Clearer) confirmRound(
	ctx context.Context, from federation.Region, r *ledger.Round,
) (ledger.DaySignature, error) {
	stored, err := c.readRound(ctx, from, r.ID)
	if errors.Is(err, ErrTransfer) || err == nil && stored.verdict.Why == ledger.RoundUnverified {
		if err = c.bindRound(ctx, from, r); err == nil {
			stored, err = c.readRound(ctx, from, r.ID)
		}
	}
	switch {
	case err != nil:
		return ledger.DaySignature{}, err
	case stored.Net == nil || !stored.verdict.Clears():
		return ledger.DaySignature{}, ErrDoNotPay
	}
	return c.signText(c.FormatConfirmation(stored.Round))
}

// bindRound stores a net round that is new to this region as unconfirmed.
func (c *Clearer) bindRound(ctx context.Context, from federation.Region, r *ledger.Round) error {
	if len(r.Signatures) != 1 || !c.isNetSound(from, r) {
		return ErrForm
	}
	pledge, err := ReadState(ctx, c, func(v ledger.View) (ledger.Round, error) {
		if current, unread := v.Pledge(); unread != nil || current.ID == r.ID {
			return current, unread
		}
		return v.LapsedPledge(r.Organizer)
	})
	switch issued := c.Ledger.InForce().Directory.Issued(); {
	case err != nil:
	case pledge.ID == r.ID && FormatRound(&pledge) == FormatRound(r):
		r.Lines = pledge.Lines
	case r.At.Before(issued) || r.At.Sub(c.Now()) > signWithin: // its date must not hide that a key was revoked
		err = ErrForm
	default:
		err = c.addOwnLines(ctx, r)
	}
	if err != nil {
		return err
	}
	at, decision := slices.Index(r.ListParties(), r.Organizer), r.Signatures[0]
	r.Signatures = make([]ledger.DaySignature, len(r.Net.Positions))
	trusted, err := c.listTrusted(ctx, r, at, []ledger.DaySignature{decision})
	if err != nil || trusted == nil {
		return cmp.Or(err, error(ErrSignature))
	}
	r.Signatures[at] = decision
	return c.Propose(ctx, &ledger.ConfirmRound{Round: *r})
}

// listTrusted returns signatures, which belong to the parties from first on, with only those that the round lacks and
// that verify. It returns nil if there are none.
func (c *Clearer) listTrusted(
	ctx context.Context, r *ledger.Round, first int, signatures []ledger.DaySignature,
) ([]ledger.DaySignature, error) {
	if first < 0 || first > len(r.Signatures)-len(signatures) {
		return nil, ErrForm
	}
	text := []byte(c.FormatConfirmation(r))
	return ReadState(ctx, c, func(v ledger.View) ([]ledger.DaySignature, error) {
		kept, found := make([]ledger.DaySignature, len(signatures)), false
		for i, by := range signatures {
			if len(by.Value) == 0 || len(r.Signatures[first+i].Value) > 0 {
				continue
			}
			k, err := c.Ledger.FindKey(v, r.Net.Positions[first+i].Region, by.KeyID)
			if err != nil {
				return nil, err
			}
			if isTrusted(&k, r, by) && c.Sealer.Verify(k.Key.Public, text, by.Value) == nil {
				kept[i], found = by, true
			}
		}
		if !found {
			kept = nil
		}
		return kept, nil
	})
}

// addConfirmations stores the confirmations that are new and genuine. It returns the round's head if this region will
// not pay it.
func (c *Clearer) addConfirmations(
	ctx context.Context, from federation.Region, page *ledger.AddConfirmations,
) ([]ledger.RoundHead, error) {
	r, err := c.readRound(ctx, from, page.ID)
	if err != nil || r.Net == nil {
		return nil, cmp.Or(err, error(ErrForm))
	}
	fresh, err := c.listTrusted(ctx, r.Round, page.First, page.Signatures)
	if err == nil && fresh != nil {
		out, failed := leader.Propose(ctx, c.Log, &ledger.AddConfirmations{ID: r.ID, First: page.First, Signatures: fresh})
		if err = failed; out.ID != "" {
			c.auditCleared(r.Round)
		}
	}
	if err != nil || !r.isOpposed() {
		return nil, err
	}
	return []ledger.RoundHead{{ID: r.ID}}, nil
}

func (c *Clearer) auditCleared(r *ledger.Round) {
	c.Audit("round_cleared", slog.String("round", r.ID), slog.String("net", sumPositions(r.Lines)[c.Self].String()))
}

// askConfirmation asks a party to confirm a round that its organizer has confirmed.
func (c *Clearer) askConfirmation(
	ctx context.Context, party federation.Region, r *ledger.Round,
) (ledger.DaySignature, error) {
	shared := shareNetRound(r)
	shared.Signatures = []ledger.DaySignature{r.Signatures[slices.Index(r.ListParties(), r.Organizer)]}
	tell, err := c.Ask(ctx, party, &ledger.ClearingAsk{Confirm: shared})
	if err != nil {
		return ledger.DaySignature{}, err
	}
	return tell.Signature, nil
}

// finishRound collects the confirmations that a round lacks. If it gets any, it passes them all on, even if some are
// still missing, so that each party can see whose they are.
func (c *Clearer) finishRound(ctx context.Context, id string, absent Absent) error {
	r, err := c.readRound(ctx, c.Self, id)
	if err != nil || r.verdict.Why != ledger.RoundUnconfirmed {
		return err
	}
	parties, text, before := r.ListParties(), c.FormatConfirmation(r.Round), len(r.ListMissing())
	if r.Signatures[slices.Index(parties, c.Self)], err = c.signText(text); err != nil {
		return err
	}
	absent.visitRegions(ctx, r.ListMissing(), func(ctx context.Context, party federation.Region) error {
		by, failed := c.askConfirmation(ctx, party, r.Round)
		if failed != nil || !c.isSignedBy(party, text, by) {
			return cmp.Or(failed, error(ErrSignature))
		}
		r.Signatures[slices.Index(parties, party)] = by
		return nil
	})
	if len(r.ListMissing()) == before {
		return c.suspectOrganizer(ctx, r.Round, absent)
	}
	if _, err = c.addConfirmations(ctx, c.Self, &ledger.AddConfirmations{ID: id, Signatures: r.Signatures}); err != nil {
		return err
	}
	// A party that is not reached fetches them later.
	Absent{c.Self: ErrBusy}.visitRegions(ctx, parties, func(ctx context.Context, party federation.Region) error {
		return c.passConfirmations(ctx, party, r)
	})
	return nil
}

// suspectOrganizer names the organizer of a stalled round in an alarm of its own if a missing party refuses the round.
// The organizer may have listed a false position for that party, or have bound it to another round.
func (c *Clearer) suspectOrganizer(ctx context.Context, r *ledger.Round, absent Absent) error {
	refused := slices.ContainsFunc(r.ListMissing(), func(party federation.Region) bool {
		why, _ := errors.AsType[Error](absent[party])
		return why == ErrDiffers || why == ErrForm || why == ErrBusy || why == ErrSignature
	})
	if !refused || r.Organizer == c.Self || c.Now().Sub(r.At) < stallAfter {
		return nil
	}
	alarm := &ledger.RaiseAlarm{
		What: ledger.AlarmRoundStalled, ID: r.ID + "/" + string(r.Organizer), Peer: r.Organizer,
		Amount: r.SumTransfers(c.Self),
	}
	stored, err := ReadState(ctx, c, func(v ledger.View) (*ledger.AlarmRecord, error) {
		return v.Alarm(alarm.What, alarm.ID)
	})
	if err != nil || stored != nil {
		return err
	}
	return c.Propose(ctx, alarm)
}

// passConfirmations gives a round's confirmations to another party, which may respond that it will not pay it.
// A warning goes first, so that the last confirmation does not make the round payable there.
func (c *Clearer) passConfirmations(ctx context.Context, to federation.Region, r *storedRound) error {
	object := func() error {
		if !r.isOpposed() {
			return nil
		}
		_, err := c.Ask(ctx, to, &ledger.ClearingAsk{Stop: &ledger.RoundHead{ID: r.ID}})
		return err
	}
	if err := object(); err != nil {
		return err
	}
	stopped := false
	for first := 0; first < len(r.Signatures); first += signaturePage {
		page := &ledger.AddConfirmations{ID: r.ID, First: first, Signatures: cutPage(r.Signatures[first:], 1, signaturePage)}
		tell, err := c.Ask(ctx, to, &ledger.ClearingAsk{Confirmations: page})
		if err != nil {
			return err
		}
		stopped = len(tell.Stopped) > 0
	}
	if stopped {
		return c.disputeRound(ctx, to, r.ID)
	}
	return object() // A peer that still runs release 0.3.0 would otherwise pay it.
}

// cutPage returns one page of a list. Pages count from 1, and any other page is empty.
func cutPage[T any](all []T, page, size int) []T {
	if page < 1 || page > 1+len(all)/size {
		return nil
	}
	return all[(page-1)*size : min(page*size, len(all))]
}

// finishRounds works on the unconfirmed rounds: on all of them, or on those for which it is this region's turn.
func (c *Clearer) finishRounds(ctx context.Context, absent Absent, all bool) error {
	rounds, err := ReadState(ctx, c, c.listRounds)
	for _, r := range rounds {
		if r.verdict.Why == ledger.RoundUnconfirmed && (all || r.Organizer == c.Self || len(r.ListMissing()) <= fewMissing ||
			c.Now().Sub(r.At) > turnLength+findTurn(c.findRank())) {
			err = errors.Join(err, c.finishRound(ctx, r.ID, absent))
		}
	}
	return err
}
