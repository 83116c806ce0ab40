package center

// This file copies the chain of settlements from another region, votes for its head, and notices a second history.

import (
	"cmp"
	"context"
	"errors"
	"math"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	settlementsMax = 1200 // a hundred years
	positionsMax   = 2 * federation.MembersMax
	// positionMax is more than all days that one region can deposit, so colluding members cannot make a head invalid. The
	// sum of all positions may overflow, which does not change whether it is zero.
	positionMax money.Amount = math.MaxInt64 / 2
)

func (m *Member) digestHead(h *ledger.SettlementHead) [federation.HashSize]byte {
	return m.Sealer.Hash([]byte(h.Text()))
}

func (m *Member) readSettlement(ctx context.Context, number int) (*ledger.Settlement, error) {
	s, err := read(ctx, m, func(v ledger.View) (*ledger.Settlement, error) { return v.Settlement(number) })
	if s == nil {
		return nil, cmp.Or(err, error(ErrUnknown))
	}
	return s, nil
}

func (m *Member) answerHead(ctx context.Context, number int, tell *ledger.CenterTell) error {
	_, err := read(ctx, m, func(v ledger.View) (bool, error) {
		s, err := v.Settlement(number)
		if s == nil {
			return false, cmp.Or(err, error(ErrUnknown))
		}
		tell.Head = &s.Head
		tell.Signed, err = v.SignedHead(number)
		return true, err
	})
	return err
}

// areRoutesSound checks that each route ends at the center after at most a successor and an agent.
func areRoutesSound(h *ledger.SettlementHead) bool {
	for i, r := range h.Routes {
		if i > 0 && h.Routes[i-1].Region >= r.Region {
			return false
		}
	}
	return !slices.ContainsFunc(h.Routes, func(r ledger.SettlementRoute) bool {
		next := h.FindRoute(r.Via)
		return r.Region == h.Center || r.Region == r.Via || h.FindPosition(r.Region) == nil || h.FindPosition(r.Via) == nil ||
			next.Left || !r.Left && (r.Via == h.Center || next.Via != h.Center)
	})
}

// isHeadSound reports whether a head is well formed, is closed after its cut-off, and has positions that sum to zero.
func (m *Member) isHeadSound(h *ledger.SettlementHead) bool {
	var sum money.Amount
	for i, p := range h.Positions {
		if !p.Region.Valid() || i > 0 && h.Positions[i-1].Region >= p.Region ||
			min(p.Payable, p.Receivable) < -positionMax || max(p.Payable, p.Receivable) > positionMax {
			return false
		}
		sum += p.Receivable - p.Payable
	}
	return sum == 0 && len(h.Positions) <= positionsMax && h.FindPosition(h.Center) != nil && areRoutesSound(h) &&
		ledger.IsMonthUpTo(h.Month, h.Month) && !h.CutOff.Before(ledger.FindCutOff(h.Month)) &&
		h.CutOff.Sub(m.Now()) <= federation.ClockSkewMax && m.wasCenter(h.Center, h.Epoch)
}

// wasCenter reports whether the directory has named a region for an epoch. A center that was removed from the directory
// has taken that record with it.
func (m *Member) wasCenter(region federation.Region, epoch int) bool {
	dir := m.Ledger.InForce().Directory
	_, newest := dir.Center()
	_, listed := dir.Member(region)
	return epoch > 0 && epoch <= newest && (dir.CenterOf(epoch) == region || !listed && dir.CenterOf(epoch) == "")
}

// DescribeHead returns the center's signature of a settlement with its text.
func DescribeHead(h *ledger.SignedHead) ledger.SignedText {
	return ledger.SignedText{Text: h.Text(), Region: h.Center, By: h.By}
}

func (m *Member) isHeadSigned(v ledger.View, h *ledger.SignedHead) bool {
	return m.mayBeSigned(h) && m.isSigned(v, DescribeHead(h), vouched)
}

func (m *Member) mayBeSigned(h *ledger.SignedHead) bool {
	return h.Number > 0 && h.Number <= settlementsMax && m.wasCenter(h.Center, h.Epoch)
}

// isCertified reports whether a certificate has the votes of a majority of today's members. The center collects them
// again when the members or their keys have changed.
func (m *Member) isCertified(v ledger.View, c *ledger.Certificate) bool {
	voters, text, votes := m.listVoters(), c.Text(), 0
	for i, vote := range c.Votes {
		if i > 0 && c.Votes[i-1].Region >= vote.Region {
			return false
		}
		if _, votesToday := slices.BinarySearch(voters, vote.Region); votesToday &&
			m.isSigned(v, ledger.SignedText{Text: text, Region: vote.Region, By: vote.By}, current) {
			votes++
		}
	}
	return c.Number > 0 && votes >= countMajority(voters)
}

// branch is the part of another region's chain that this region lacks.
type branch struct {
	heads    []*ledger.KeepHead  // in their order
	replaced []ledger.SignedHead // the stored settlements that have the same numbers
}

// fetchBranch goes back from a signed head until it meets a stored settlement. Each digest proves the head before it.
func (m *Member) fetchBranch(
	ctx context.Context, source federation.Region, last *ledger.SignedHead, stored []ledger.SignedHead,
) (*branch, error) {
	b, want, number, before := new(branch), last.Digest, last.Number, last.Month+1
	for ; number > 0 && (number > len(stored) || stored[number-1].Digest != want); number-- {
		tell, err := m.ask(ctx, source, &ledger.CenterAsk{Kind: askHead, Number: number})
		if err != nil {
			return nil, err
		}
		h, signed := tell.Head, tell.Signed
		if number == last.Number {
			signed = *last
		}
		if h == nil || !m.isHeadSound(h) || h.Number != number || h.Month >= before || h.Epoch > last.Epoch ||
			m.digestHead(h) != want || number == last.Number && h.Month != last.Month {
			return nil, ErrForm
		}
		if signed.Number != number || signed.Month != h.Month || signed.Digest != want || signed.Epoch > last.Epoch ||
			m.verify(ctx, func(v ledger.View) bool { return m.isHeadSigned(v, &signed) }) != nil {
			signed = ledger.SignedHead{Number: number, Month: h.Month, Digest: want, Center: h.Center, Epoch: h.Epoch}
		}
		b.heads = append(b.heads, &ledger.KeepHead{Head: *h, Signed: signed, Epoch: last.Epoch, Last: number == last.Number})
		if want, before = h.Previous, h.Month; number <= len(stored) {
			b.replaced = append(b.replaced, stored[number-1])
		}
	}
	if number > 0 && stored[number-1].Month >= before {
		return nil, ErrForm
	}
	slices.Reverse(b.heads)
	slices.Reverse(b.replaced)
	return b, nil
}

// followChain stores the chain that ends in from.Signed, and from.Certificate if that is valid. With forced, the caller
// has the members' word for the chain. It then replaces settlements that are not final even if their epoch is newer,
// and needs no signature of the center, whose key this region may not know.
func (m *Member) followChain(
	ctx context.Context, source federation.Region, from *ledger.CenterTell, forced bool,
) error {
	last, certificate := &from.Signed, &from.Certificate
	if last.Number == 0 {
		return nil
	}
	var membership ledger.Membership
	var certified, signed bool
	stored, err := read(ctx, m, func(v ledger.View) ([]ledger.SignedHead, error) {
		var failed error
		membership, failed = v.Membership()
		signed, certified = m.isHeadSigned(v, last), certificate.Number <= last.Number && m.isCertified(v, certificate)
		heads, unread := v.ListSignedHeads()
		return heads, cmp.Or(failed, unread)
	})
	if err != nil || !signed && (!forced || !m.mayBeSigned(last)) {
		return cmp.Or(err, error(ErrSignature))
	}
	b, err := m.fetchBranch(ctx, source, last, stored)
	if err != nil {
		return err
	}
	forced = forced || certified && slices.ContainsFunc(b.heads, func(c *ledger.KeepHead) bool {
		return c.Signed.Digest == certificate.Digest
	})
	if signed {
		err = m.judgeBranch(ctx, b, last, membership.Certified, forced)
	} else if len(b.replaced) > 0 && b.replaced[0].Number <= membership.Certified {
		err = ErrForked
	}
	if err == nil {
		err = m.keepBranch(ctx, b, last, stored, forced)
	}
	if err == nil && certified && certificate.Number > membership.Certified {
		err = m.propose(ctx, &ledger.Certify{Certificate: *certificate})
	}
	return err
}

func (m *Member) keepBranch(
	ctx context.Context, b *branch, last *ledger.SignedHead, stored []ledger.SignedHead, forced bool,
) error {
	if len(b.heads) == 0 && last.Epoch > stored[last.Number-1].Epoch { // a new center has signed it again
		s, unread := m.readSettlement(ctx, last.Number)
		if unread != nil || last.Month != s.Head.Month {
			return cmp.Or(unread, error(ErrForm))
		}
		b.heads = append(b.heads, &ledger.KeepHead{Head: s.Head, Signed: *last, Epoch: last.Epoch, Last: true})
	}
	for _, c := range b.heads {
		c.Forced = forced
		if err := m.propose(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// judgeBranch keeps the proof if a branch contradicts a final settlement, or one of its own epoch. It returns ErrForked
// unless this region may change to the branch.
func (m *Member) judgeBranch(ctx context.Context, b *branch, last *ledger.SignedHead, final int, forced bool) error {
	if len(b.replaced) == 0 {
		return nil
	}
	old, next := &b.replaced[0], &b.heads[0].Signed
	if old.Number > final && old.Epoch != last.Epoch {
		return nil
	}
	proofs := []ledger.SignedText{DescribeHead(old), DescribeHead(next)}
	if next.Number != last.Number {
		proofs = append(proofs, DescribeHead(last))
	}
	err := m.keepFork(ctx, old, last.Center, proofs)
	if old.Number <= final || !forced {
		return errors.Join(ErrForked, err)
	}
	return err
}

func (m *Member) keepFork(
	ctx context.Context, own *ledger.SignedHead, center federation.Region, proofs []ledger.SignedText,
) error {
	id := own.ID() + "/" + ledger.FaultForked
	known, err := read(ctx, m, ledger.View.ListDisputes)
	if err != nil || slices.ContainsFunc(known, func(d ledger.Dispute) bool { return d.ID == id }) {
		return err
	}
	return m.propose(ctx, &ledger.KeepDispute{Dispute: ledger.Dispute{
		ID: id, Month: own.Month, Fault: ledger.FaultForked, Center: center, Proofs: proofs,
	}})
}

// reportLoss keeps the proof that the center's chain ends before a final settlement.
func (m *Member) reportLoss(ctx context.Context, center federation.Region, final int, last *ledger.SignedHead) error {
	own, err := read(ctx, m, func(v ledger.View) (ledger.SignedHead, error) { return v.SignedHead(final) })
	proofs := []ledger.SignedText{DescribeHead(&own)}
	if m.verify(ctx, func(v ledger.View) bool { return m.isHeadSigned(v, last) }) == nil {
		proofs = append(proofs, DescribeHead(last))
	}
	if err == nil {
		err = m.keepFork(ctx, &own, center, proofs)
	}
	return errors.Join(ErrForked, err)
}

// CompareHead compares a peer's settlement, which may be nil, with this region's of the same number. It returns that
// one, or this region's last one if it has no such settlement, or nil. Peers do this whenever they close a day.
func (m *Member) CompareHead(ctx context.Context, theirs *ledger.SignedHead) (*ledger.SignedHead, error) {
	if _, epoch := m.Ledger.InForce().Center(); epoch == 0 {
		return nil, nil //nolint:nilnil // there is nothing to compare
	}
	forked := false
	own, err := read(ctx, m, func(v ledger.View) (ledger.SignedHead, error) {
		membership, err := v.Membership()
		number := membership.Last
		if theirs != nil && theirs.Number > 0 {
			number = min(number, theirs.Number)
		}
		h, unread := v.SignedHead(number)
		forked = theirs != nil && h.Number == theirs.Number && h.Digest != theirs.Digest && m.isHeadSigned(v, theirs) &&
			(theirs.Epoch == h.Epoch || theirs.Epoch > h.Epoch && number <= membership.Certified)
		return h, cmp.Or(err, unread)
	})
	if err == nil && forked {
		err = m.keepFork(ctx, &own, theirs.Center, []ledger.SignedText{DescribeHead(&own), DescribeHead(theirs)})
	}
	if own.Number == 0 {
		return nil, err
	}
	return &own, err
}

// isPassed reports whether this region stands behind a settlement. It votes only for one whose extract is right, so
// that a settlement that is wrong for a majority never becomes final, and another center can close its month again.
func isPassed(s *ledger.Settlement, final int) bool {
	return s != nil && (s.Head.Number <= final || s.Checked && !s.IsWrong())
}

// vote stores the center's last settlement, checks it, and signs that it has it.
func (m *Member) vote(
	ctx context.Context, center federation.Region, ask *ledger.CenterAsk,
) (ledger.DaySignature, error) {
	var none ledger.DaySignature
	if ask.Signed.Epoch != ask.Epoch || ask.Signed.Number == 0 {
		return none, ErrForm
	}
	if err := m.followChain(ctx, center, &ledger.CenterTell{Signed: ask.Signed}, false); err != nil {
		return none, err
	}
	unchecked := m.checkSettlements(ctx)
	// The promise comes after the check. If this region has reported to a newer center since, it fails. If it reports
	// later, the report has this settlement.
	passed, err := read(ctx, m, func(v ledger.View) (bool, error) {
		membership, err := v.Membership()
		s, unread := v.Settlement(ask.Signed.Number)
		return isPassed(s, membership.Certified) && s.Digest == ask.Signed.Digest, cmp.Or(err, unread)
	})
	if err != nil || !passed {
		return none, cmp.Or(err, unchecked, error(ErrExtract))
	}
	if err = m.join(ctx, &ledger.JoinEpoch{Epoch: ask.Epoch, Token: ask.Token}); err != nil {
		return none, err
	}
	return m.sign((&ledger.Certificate{Number: ask.Signed.Number, Digest: ask.Signed.Digest, Epoch: ask.Epoch}).Text())
}

// answerReport promises to vote in no older epoch, and tells a new center the last settlement that may have this
// region's vote.
func (m *Member) answerReport(ctx context.Context, ask *ledger.CenterAsk, tell *ledger.CenterTell) error {
	if err := m.join(ctx, &ledger.JoinEpoch{Epoch: ask.Epoch, Token: ask.Token}); err != nil {
		return err
	}
	_, err := read(ctx, m, func(v ledger.View) (bool, error) {
		membership, err := v.Membership()
		// Nothing precedes the first epoch, but a restored center may have forgotten that it began that epoch before.
		in := m.Ledger.InForce()
		center, _ := in.Center()
		tell.Restored = (ask.Epoch > 1 || center == m.Self) && !membership.Recovery.Equal(in.History.Began)
		for number := membership.Last; number > 0 && tell.Signed.Number == 0 && err == nil; number-- {
			var s *ledger.Settlement
			if s, err = v.Settlement(number); isPassed(s, membership.Certified) {
				tell.Signed, err = v.SignedHead(number)
			}
		}
		var unread error
		tell.Certificate, unread = v.Certificate()
		return true, cmp.Or(err, unread)
	})
	return err
}
