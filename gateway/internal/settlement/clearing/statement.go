package clearing

// This file makes a region's statement of a month.

import (
	"context"
	"errors"
	"maps"
	"slices"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/province"
	"gongji/gateway/internal/fsm/ledger"
)

// MakeStatement returns a month's rounds as this region sees them, and what is not cleared or confirmed today. Only
// with detail does it have days and signatures.
func (c *Clearer) MakeStatement(ctx context.Context, month date.Date, detail bool) (*admin.Clearing, error) {
	return readState(ctx, c, func(v ledger.View) (*admin.Clearing, error) {
		pledge, err := v.Pledge()
		out := &admin.Clearing{Region: string(c.Self), Month: formatMonth(month), WaitsFor: string(pledge.Organizer)}
		unread := visitMonth(v, out.Month, func(r *storedRound) {
			if !r.verdict.IsPayable() {
				return
			}
			shown := c.describeRound(r)
			if detail {
				err = errors.Join(err, c.addDetail(v, r.Round, &shown))
			}
			out.Rounds = append(out.Rounds, shown)
		})
		slices.SortStableFunc(out.Rounds, func(a, b admin.ClearingRound) int { return a.At.Compare(b.At) })
		return out, errors.Join(err, unread, c.addUncleared(v, out), c.addUnpaid(v, out), c.addIrregular(v, out))
	})
}

func describeSums(payable, receivable money.Amount) admin.ClearingSums {
	return admin.ClearingSums{
		Payable: payable.String(), Receivable: receivable.String(), Net: (receivable - payable).String(),
	}
}

// describeLines sums a region's side of lines.
func describeLines(region federation.Region, lines ...ledger.ClearingLine) admin.ClearingSums {
	p := ledger.SumPosition(region, lines)
	return describeSums(p.Payable, p.Receivable)
}

func describeProof(text string, regions []federation.Region, by ...ledger.DaySignature) admin.ClearingProof {
	out := admin.ClearingProof{Text: text}
	for i, s := range by {
		if len(s.Value) > 0 { // a close-out has only this region's signature
			out.Signatures = append(out.Signatures,
				admin.DaySignature{Region: string(regions[i]), KeyID: s.KeyID, At: s.At, Signature: s.Value})
		}
	}
	return out
}

func (c *Clearer) describeRound(r *storedRound) admin.ClearingRound {
	out := admin.ClearingRound{
		ID: r.ID, Organizer: string(r.Organizer), At: r.At, Fewest: r.Fewest, Transfers: describeTransfers(r),
		Why: r.verdict.Why, By: string(r.verdict.By), Cleared: r.verdict.Clears(),
		PeerProvinces: c.describePeerProvinces(r.Lines),
	}
	net := r.Net
	if net == nil {
		net = new(ledger.NetRound)
		net.PairTransfers, net.PairAmount = sumPairs(r.Lines)
		for _, party := range r.ListParties() {
			net.Positions = append(net.Positions, ledger.SumPosition(party, r.Lines))
		}
	}
	var payable, receivable, after money.Amount
	for _, p := range net.Positions {
		payable, receivable = payable+p.Payable, receivable+p.Receivable
		out.Positions = append(out.Positions,
			admin.ClearingPosition{Region: string(p.Region), Sums: describeSums(p.Payable, p.Receivable)})
	}
	for _, t := range r.Transfers {
		after += t.Amount
	}
	for _, party := range r.ListMissing() {
		out.Missing = append(out.Missing, string(party))
	}
	out.Total, out.Amount, out.Provinces = describeSums(payable, receivable), after.String(),
		describeProvinces(net.Positions)
	out.PairTransfers, out.PairAmount = net.PairTransfers, net.PairAmount.String()
	return out
}

// describeProvinces sums positions, which are in the order of their codes, by province.
func describeProvinces(positions []ledger.ClearingPosition) []admin.ClearingProvince {
	var all []admin.ClearingProvince
	for len(positions) > 0 {
		out := admin.ClearingProvince{Province: province.Of(string(positions[0].Region))}
		var payable, receivable, within money.Amount
		for ; len(positions) > 0 && province.Of(string(positions[0].Region)) == out.Province; positions = positions[1:] {
			p := &positions[0]
			payable, receivable = payable+p.Payable-p.LocalPayable, receivable+p.Receivable-p.LocalReceivable
			if within += p.LocalPayable; p.Agent {
				out.Agent = string(p.Region)
			}
		}
		out.Sums, out.Within = describeSums(payable, receivable), within.String()
		all = append(all, out)
	}
	return all
}

// describePeerProvinces sums this region's lines by the province of the peer.
func (c *Clearer) describePeerProvinces(lines []ledger.ClearingLine) []admin.ClearingProvince {
	byProvince := map[string][]ledger.ClearingLine{}
	for _, l := range lines {
		if code := province.Of(string(l.FindPeer(c.Self))); code != "" {
			byProvince[code] = append(byProvince[code], l)
		}
	}
	var all []admin.ClearingProvince
	for _, code := range slices.Sorted(maps.Keys(byProvince)) {
		all = append(all, admin.ClearingProvince{Province: code, Sums: describeLines(c.Self, byProvince[code]...)})
	}
	return all
}

// listCollecting lists the agents that have not confirmed all their incoming transfers. An agent cannot check what
// other regions owe each other, so it passes on only money that has arrived.
func (r *storedRound) listCollecting() map[federation.Region]bool {
	agents := map[federation.Region]bool{}
	for i, t := range r.Transfers {
		if p := r.FindPosition(t.To); p != nil && p.Agent && ledger.FindMark(r.marks, i, true) == nil {
			agents[t.To] = true
		}
	}
	return agents
}

func describeTransfers(r *storedRound) []admin.ClearingTransfer {
	all, collecting := make([]admin.ClearingTransfer, len(r.Transfers)), r.listCollecting()
	describeMark := func(m *ledger.TransferMark) admin.ClearingMark {
		by, text := formatMark(r.Round, m)
		return admin.ClearingMark{Reference: m.Reference, Proof: describeProof(text, []federation.Region{by}, m.By)}
	}
	for i, t := range r.Transfers {
		all[i] = admin.ClearingTransfer{
			Round: r.ID, From: string(t.From), To: string(t.To), Amount: t.Amount.String(), State: admin.TransferDue,
		}
		if collecting[t.From] {
			all[i].State = admin.TransferWaiting
		}
		if m := ledger.FindMark(r.marks, i, false); m != nil {
			all[i].State, all[i].Paid = admin.TransferPaid, describeMark(m)
		}
		if m := ledger.FindMark(r.marks, i, true); m != nil {
			all[i].State, all[i].Received = admin.TransferConfirmed, describeMark(m)
		}
		if !r.verdict.IsPayable() {
			all[i].State = admin.TransferStopped
		}
	}
	return all
}

func (c *Clearer) addDetail(v ledger.View, r *ledger.Round, out *admin.ClearingRound) error {
	out.Proof = describeProof(c.formatConfirmation(r), r.ListParties(), r.Signatures...)
	if r.Net != nil {
		out.Text, out.Lines = formatRound(r), string(appendLines(nil, r.Lines))
	}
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
	peers := c.listPeers()
	return c.visitRests(v, func(peer federation.Region, r *rest) {
		row := admin.ClearingRest{
			Peer: string(peer), Sums: describeLines(c.Self, r.due...), Removed: !slices.Contains(peers, peer),
			OpenSums: describeLines(c.Self, r.open...), Late: slices.Sorted(maps.Keys(r.sumLate(c.Now()))),
		}
		for _, d := range r.days {
			if d.State() == ledger.DayDiffering {
				row.Disputed = append(row.Disputed, d.Day.String())
			} else {
				row.Open = append(row.Open, d.Day.String())
			}
		}
		if len(r.due)+len(r.days)+len(row.Late) > 0 {
			out.Uncleared = append(out.Uncleared, row)
		}
	})
}

// addUnpaid adds the rounds that must not be paid, and this region's unconfirmed transfers of other months. Neither
// disappears with age. A round that operators have rejected is listed only in its own month.
func (c *Clearer) addUnpaid(v ledger.View, out *admin.Clearing) error {
	return visitMonth(v, "", func(r *storedRound) {
		switch sameMonth := formatMonth(r.Month) == out.Month; {
		case r.verdict.Why == ledger.RoundRejected && !sameMonth:
		case !r.verdict.IsPayable():
			out.DoNotPay = append(out.DoNotPay, c.describeRound(r))
		case !sameMonth:
			for _, t := range describeTransfers(r) {
				// The other region of a close-out cannot confirm here.
				done := t.State == admin.TransferConfirmed || t.State == admin.TransferPaid && !r.isShared()
				if !done && (t.From == out.Region || t.To == out.Region) {
					out.Unconfirmed = append(out.Unconfirmed, t)
				}
			}
		}
	})
}
