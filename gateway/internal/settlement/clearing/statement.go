package clearing

// This file makes a region's statement of a month.

import (
	"context"
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/province"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/settlement/center"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/support/lists"
)

// statement is the work on one month's statement.
type statement struct {
	*Clearer

	v      ledger.View
	month  date.Date
	detail bool
	book   *bank.Book
	own    map[*ledger.Clearing][]*ledger.OwnTransfer
	out    *admin.Clearing
}

// MakeStatement returns a month's settlement and rounds as this region sees them, and what is not cleared or confirmed
// today. Only with detail does it have days and signatures.
func (c *Clearer) MakeStatement(ctx context.Context, month date.Date, detail bool) (*admin.Clearing, error) {
	return readState(ctx, c, func(v ledger.View) (*admin.Clearing, error) {
		pledge, err := v.Pledge()
		hub, _ := c.Ledger.InForce().Center()
		book, unread := bank.ReadBook(v, c.Ledger.InForce())
		out := &admin.Clearing{
			Region: string(c.Self), Month: ledger.FormatMonth(month), WaitsFor: string(pledge.Organizer), Center: string(hub),
			Balances: book.ListBalances(month),
		}
		s := &statement{c, v, month, detail, book, map[*ledger.Clearing][]*ledger.OwnTransfer{}, out}
		for _, t := range book.Transfers {
			s.own[t.Of] = append(s.own[t.Of], t)
		}
		for i := range book.Clearings {
			err = errors.Join(err, s.addClearing(&book.Clearings[i]))
		}
		slices.SortStableFunc(out.Rounds, func(a, b admin.ClearingRound) int { return a.At.Compare(b.At) })
		book.DescribeEntries(month, out)
		err = errors.Join(err, unread, c.addUncleared(v, out), s.addDisputes(), c.addIrregular(v, out))
		out.NextStep = findStep(out).name
		return out, err
	})
}

// addClearing adds what the statement needs of a round or settlement of any month. One that must not be paid and an
// unfinished transfer do not disappear with age. A round that operators have rejected is listed only in its own month.
func (s *statement) addClearing(r *ledger.Clearing) error {
	transfers, err := s.describeTransfers(r)
	sameMonth, payable := r.Month == s.month, r.Verdict.IsPayable()
	for _, t := range s.own[r] {
		if (!sameMonth || !payable) && s.book.IsOpen(t) {
			at := slices.IndexFunc(transfers, func(x admin.ClearingTransfer) bool { return x.Reference == t.Reference })
			s.out.Unconfirmed = append(s.out.Unconfirmed, transfers[at])
		}
	}
	for _, l := range r.Lines {
		if l.Month == s.month && !sameMonth && r.Verdict.Clears() && l.FindPeer(s.Self) != "" {
			pair, unread := s.describePair(r, l)
			pair.Round, err = r.ID, errors.Join(err, unread)
			s.out.ClearedLater = append(s.out.ClearedLater, pair)
		}
	}
	if !sameMonth && (payable || r.Verdict.Why == ledger.RoundRejected) {
		return err
	}
	shown := s.describeRound(r)
	if shown.Transfers = transfers; !payable {
		s.out.DoNotPay = append(s.out.DoNotPay, shown)
		return err
	}
	if s.detail {
		err = errors.Join(err, s.addDetail(r, &shown))
	}
	s.out.Rounds = append(s.out.Rounds, shown)
	return err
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

func (c *Clearer) describeRound(r *ledger.Clearing) admin.ClearingRound {
	out := admin.ClearingRound{
		ID: r.ID, Organizer: string(r.Organizer), At: r.At, Fewest: r.Fewest, TransferCount: len(r.Transfers),
		Why: r.Verdict.Why, By: string(r.Verdict.By), Cleared: r.Verdict.Clears(),
		PeerProvinces: c.describePeerProvinces(r.Lines),
	}
	net := r.Net
	if net == nil {
		net = new(ledger.NetRound)
		net.PairTransfers, net.PairAmount = rounds.SumPairs(r.Lines)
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
	if r.Settlement != nil {
		out.Settlement = r.Settlement.Head.Number
	} else {
		for _, party := range r.ListMissing() {
			out.Missing = append(out.Missing, string(party))
		}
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
	for _, code := range lists.Keys(byProvince) {
		all = append(all, admin.ClearingProvince{Province: code, Sums: describeLines(c.Self, byProvince[code]...)})
	}
	return all
}

// listCollecting lists the agents that have not confirmed all their incoming transfers. An agent cannot check what
// other regions owe each other, so it passes on only money that has arrived.
func listCollecting(r *ledger.Round, marks []ledger.TransferMark) map[federation.Region]bool {
	agents := map[federation.Region]bool{}
	for i, t := range r.Transfers {
		if p := r.FindPosition(t.To); p != nil && p.Agent && ledger.FindMark(marks, i, true) == nil {
			agents[t.To] = true
		}
	}
	return agents
}

// describeTransfers lists all transfers of a round. Of a settlement, this region knows the state of only its own.
func (s *statement) describeTransfers(r *ledger.Clearing) ([]admin.ClearingTransfer, error) {
	own := s.own[r]
	if r.Settlement != nil {
		all := make([]admin.ClearingTransfer, len(own))
		for i, t := range own {
			s.book.Describe(t, &all[i])
		}
		return all, nil
	}
	marks, err := s.v.TransferMarks(r.ID)
	all := describeRoundTransfers(r, marks)
	for _, t := range own {
		s.book.Describe(t, &all[t.Index])
	}
	return all, err
}

func describeRoundTransfers(r *ledger.Clearing, marks []ledger.TransferMark) []admin.ClearingTransfer {
	all, collecting := make([]admin.ClearingTransfer, len(r.Transfers)), listCollecting(r.Round, marks)
	describeMark := func(m *ledger.TransferMark) admin.ClearingMark {
		by, text := rounds.FormatMark(r.Round, m)
		return admin.ClearingMark{Reference: m.Reference, Proof: describeProof(text, []federation.Region{by}, m.By)}
	}
	for i, t := range r.Transfers {
		all[i] = admin.ClearingTransfer{
			Round: r.ID, From: string(t.From), To: string(t.To), Amount: t.Amount.String(), State: admin.TransferDue,
		}
		if collecting[t.From] {
			all[i].State = admin.TransferWaiting
		}
		if m := ledger.FindMark(marks, i, false); m != nil {
			all[i].State, all[i].Paid = admin.TransferPaid, describeMark(m)
		}
		if m := ledger.FindMark(marks, i, true); m != nil {
			all[i].State, all[i].Received = admin.TransferConfirmed, describeMark(m)
		}
		if !r.Verdict.IsPayable() {
			all[i].State = admin.TransferStopped
		}
	}
	return all
}

func (s *statement) addDetail(r *ledger.Clearing, out *admin.ClearingRound) error {
	var err error
	if r.Settlement != nil {
		var signed ledger.SignedHead
		signed, err = s.v.SignedHead(out.Settlement)
		out.Proof, out.Text = DescribeSigned(center.DescribeHead(&signed)), r.Settlement.Head.Text()
	} else {
		out.Proof = describeProof(s.rounds().FormatConfirmation(r.Round), r.ListParties(), r.Signatures...)
		if r.Net != nil {
			out.Text = rounds.FormatRound(r.Round)
		}
	}
	if r.Net != nil {
		out.Lines = string(ledger.AppendLines(nil, r.Lines))
	}
	for _, l := range r.Lines {
		if l.FindPeer(s.Self) != "" && err == nil {
			var pair admin.ClearingPair
			pair, err = s.describePair(r, l)
			out.Pairs = append(out.Pairs, pair)
		}
	}
	return err
}

// describePair lists a line's days only with detail, because they may be in an archive.
func (s *statement) describePair(r *ledger.Clearing, l ledger.ClearingLine) (admin.ClearingPair, error) {
	peer := l.FindPeer(s.Self)
	pair := admin.ClearingPair{Peer: string(peer), Month: ledger.FormatMonth(l.Month), Sums: describeLines(s.Self, l)}
	if !s.detail {
		return pair, nil
	}
	for _, day := range l.ListDays() {
		d, err := s.readDay(r, peer, day)
		if err != nil {
			return pair, err
		}
		if d == nil {
			continue
		}
		one, closed := d.Deposit.Line(), &d.Deposit.Day
		l.AToB, l.BToA = l.AToB-one.AToB, l.BToA-one.BToA
		shown := admin.ClearingDay{
			Day: day.String(), Sums: describeLines(s.Self, one),
			Proof: describeProof(closed.Text(), []federation.Region{l.A, l.B}, closed.ByA, closed.ByB),
		}
		if d.Receipt.Epoch != 0 {
			shown.Receipt = DescribeSigned(center.DescribeReceipt(d))
		}
		pair.Days = append(pair.Days, shown)
	}
	if l.AToB != 0 || l.BToA != 0 {
		pair.Adjustment = new(describeLines(s.Self, l))
	}
	return pair, nil
}

// readDay returns the version of a day that a round or settlement has, or nil.
func (s *statement) readDay(r *ledger.Clearing, peer federation.Region, day date.Date) (*ledger.OwnDeposit, error) {
	if r.Settlement != nil {
		return s.v.OwnDeposit(peer, ledger.DepositID{Day: day})
	}
	d, err := s.v.PairDay(peer, day)
	if d.Closed == nil {
		return nil, err
	}
	return &ledger.OwnDeposit{Deposit: ledger.Deposit{Day: *d.Closed}}, err
}

func (c *Clearer) addUncleared(v ledger.View, out *admin.Clearing) error {
	peers := c.Ledger.InForce().Peers()
	return c.visitRests(v, func(peer federation.Region, r *rest) {
		row := admin.ClearingRest{
			Peer: string(peer), Sums: describeLines(c.Self, r.listSigned()...), Removed: !slices.Contains(peers, peer),
			OpenSums: describeLines(c.Self, r.open...), Late: lists.Keys(r.sumLate(c.Now())),
		}
		for _, d := range r.days {
			if d.State() == ledger.DayDiffering {
				row.Disputed = append(row.Disputed, d.Day.String())
			} else {
				row.Open = append(row.Open, d.Day.String())
			}
		}
		if len(r.due)+len(r.deposited)+len(r.days)+len(row.Late) > 0 {
			out.Uncleared = append(out.Uncleared, row)
		}
	})
}
