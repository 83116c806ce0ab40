package clearing

// This file makes a region's statement of a month.

import (
	"context"
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ledger"
	"gongji/gateway/internal/money"
	"gongji/gateway/internal/policy"
)

// MakeStatement returns a month's rounds as this region sees them, and what is not cleared or confirmed today. Only
// with detail does it have days and signatures.
func (c *Clearer) MakeStatement(ctx context.Context, month policy.Date, detail bool) (*admin.Clearing, error) {
	return readState(ctx, c, func(v ledger.View) (*admin.Clearing, error) {
		pledge, err := v.Pledge()
		out := &admin.Clearing{Region: string(c.Self), Month: formatMonth(month), WaitsFor: string(pledge.Organizer)}
		unread := v.Rounds(out.Month, func(r *ledger.Round) bool {
			marks, failed := v.TransferMarks(r.ID)
			shown := describeRound(r, marks)
			if err = errors.Join(err, failed); detail {
				err = errors.Join(err, c.addDetail(v, r, &shown))
			}
			out.Rounds = append(out.Rounds, shown)
			return true
		})
		slices.SortStableFunc(out.Rounds, func(a, b admin.ClearingRound) int { return a.At.Compare(b.At) })
		return out, errors.Join(err, unread, c.addUncleared(v, out), c.addUnconfirmed(v, out))
	})
}

func describeSums(payable, receivable money.Amount) admin.ClearingSums {
	return admin.ClearingSums{
		Payable: payable.String(), Receivable: receivable.String(), Net: (receivable - payable).String(),
	}
}

// describeLines sums a region's side of lines.
func describeLines(region federation.Region, lines ...ledger.ClearingLine) admin.ClearingSums {
	var payable, receivable money.Amount
	for _, l := range lines {
		switch region {
		case l.A:
			payable, receivable = payable+l.AToB, receivable+l.BToA
		case l.B:
			payable, receivable = payable+l.BToA, receivable+l.AToB
		}
	}
	return describeSums(payable, receivable)
}

func describeProof(text string, regions []federation.Region, by ...ledger.DaySignature) admin.ClearingProof {
	out := admin.ClearingProof{Text: text}
	for i, s := range by {
		out.Signatures = append(out.Signatures,
			admin.DaySignature{Region: string(regions[i]), KeyID: s.KeyID, At: s.At, Signature: s.Value})
	}
	return out
}

func describeRound(r *ledger.Round, marks []ledger.TransferMark) admin.ClearingRound {
	out := admin.ClearingRound{
		ID: r.ID, Organizer: string(r.Organizer), At: r.At, Fewest: r.Fewest, Transfers: describeTransfers(r, marks),
	}
	for _, party := range r.ListParties() {
		out.Positions = append(out.Positions,
			admin.ClearingPosition{Region: string(party), Sums: describeLines(party, r.Lines...)})
	}
	var total, before, after money.Amount
	pairs := map[federation.Region]money.Amount{}
	for _, l := range r.Lines {
		total += l.AToB + l.BToA
		pairs[l.A+l.B] += l.AToB - l.BToA
	}
	for _, net := range pairs {
		if before += max(net, -net); net != 0 {
			out.PairTransfers++
		}
	}
	for _, t := range r.Transfers {
		after += t.Amount
	}
	out.Total, out.PairAmount, out.Amount = describeSums(total, total), before.String(), after.String()
	return out
}

func describeTransfers(r *ledger.Round, marks []ledger.TransferMark) []admin.ClearingTransfer {
	all := make([]admin.ClearingTransfer, len(r.Transfers))
	describeMark := func(m *ledger.TransferMark) admin.ClearingMark {
		by, text := formatMark(r, m)
		return admin.ClearingMark{Reference: m.Reference, Proof: describeProof(text, []federation.Region{by}, m.By)}
	}
	for i, t := range r.Transfers {
		all[i] = admin.ClearingTransfer{
			Round: r.ID, From: string(t.From), To: string(t.To), Amount: t.Amount.String(), State: admin.TransferDue,
		}
		if m := ledger.FindMark(marks, i, false); m != nil {
			all[i].State, all[i].Paid = admin.TransferPaid, describeMark(m)
		}
		if m := ledger.FindMark(marks, i, true); m != nil {
			all[i].State, all[i].Received = admin.TransferConfirmed, describeMark(m)
		}
	}
	return all
}

func (c *Clearer) addDetail(v ledger.View, r *ledger.Round, out *admin.ClearingRound) error {
	out.Proof = describeProof(formatRound(r), r.ListParties(), r.Signatures...)
	for _, l := range r.Lines {
		peer := l.FindPeer(c.Self)
		if peer == "" {
			continue
		}
		pair := admin.ClearingPair{Peer: string(peer), Month: formatMonth(l.Month), Sums: describeLines(c.Self, l)}
		for _, day := range l.ListDays() {
			d, err := v.PairDay(peer, day)
			if err != nil {
				return err
			}
			if closed := d.Closed; closed != nil {
				one := ledger.ClearingLine{A: l.A, B: l.B, AToB: closed.Sum.AToB.Owed(), BToA: closed.Sum.BToA.Owed()}
				l.AToB, l.BToA = l.AToB-one.AToB, l.BToA-one.BToA
				pair.Days = append(pair.Days, admin.ClearingDay{
					Day: day.String(), Sums: describeLines(c.Self, one),
					Proof: describeProof(closed.Text(), []federation.Region{l.A, l.B}, closed.ByA, closed.ByB),
				})
			}
		}
		if l.AToB != 0 || l.BToA != 0 {
			pair.Adjustment = new(describeLines(c.Self, l))
		}
		out.Pairs = append(out.Pairs, pair)
	}
	return nil
}

func (c *Clearer) addUncleared(v ledger.View, out *admin.Clearing) error {
	today := policy.Day(c.Now())
	for _, peer := range c.listPeers() {
		due, err := v.ListDue(c.Self, peer, 1, ledger.FindMonth(today))
		days, unread := v.PairDays(peer, 1, today-1)
		if err = errors.Join(err, unread); err != nil {
			return err
		}
		rest := admin.ClearingRest{Peer: string(peer), Sums: describeLines(c.Self, due...)}
		for _, d := range days {
			if d.State() == ledger.DayDiffering {
				rest.Disputed = append(rest.Disputed, d.Day.String())
			} else if d.Closed == nil && d.Moved {
				rest.Open = append(rest.Open, d.Day.String())
			}
		}
		if len(due)+len(rest.Disputed)+len(rest.Open) > 0 {
			out.Uncleared = append(out.Uncleared, rest)
		}
	}
	return nil
}

func (c *Clearer) addUnconfirmed(v ledger.View, out *admin.Clearing) error {
	return c.visitRounds(v, func(r *ledger.Round, marks []ledger.TransferMark) {
		if formatMonth(r.Month) == out.Month {
			return
		}
		for _, t := range describeTransfers(r, marks) {
			if t.State != admin.TransferConfirmed && (t.From == out.Region || t.To == out.Region) {
				out.Unconfirmed = append(out.Unconfirmed, t)
			}
		}
	})
}
