package center

// This file checks a region's extract of a settlement, which is its lines, against the days that it has signed.

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// All lines of one region fit into one record, and each page into one message.
const (
	linesPage = 1000
	linePages = 4
	lineMax   = 400 * dayMax // more than 31 days and their corrections
)

func isLineUpTo(l ledger.ClearingLine, last date.Date) bool {
	if !l.A.Valid() || !l.B.Valid() || l.A >= l.B || !ledger.IsMonthUpTo(l.Month, last) {
		return false
	}
	end := ledger.FindMonthEnd(l.Month)
	return l.Days != 0 && min(l.AToB, l.BToA) >= -lineMax && max(l.AToB, l.BToA) <= lineMax &&
		!slices.ContainsFunc(ledger.ListDepositIDs(l.Month, l.Days), func(id ledger.DepositID) bool { return id.Day > end })
}

// areLinesOf reports whether lines are well formed, in order, and all of one region.
func areLinesOf(party federation.Region, last date.Date, lines []ledger.ClearingLine) bool {
	for i, l := range lines {
		if !isLineUpTo(l, last) || l.FindPeer(party) == "" || i > 0 && ledger.CompareLines(lines[i-1], l) >= 0 {
			return false
		}
	}
	return len(lines) <= linesPage*linePages
}

func (m *Member) isExtract(h *ledger.SettlementHead, party federation.Region, lines []ledger.ClearingLine) bool {
	return areLinesOf(party, h.Month, lines) && h.MatchesLines(m.Sealer.Hash, party, lines)
}

func (m *Member) fetchLines(
	ctx context.Context, source federation.Region, ask *ledger.CenterAsk,
) ([]ledger.ClearingLine, error) {
	var lines []ledger.ClearingLine
	for ask.Page = 0; ask.Page < linePages && len(lines) == ask.Page*linesPage; ask.Page++ {
		tell, err := m.ask(ctx, source, ask)
		if err != nil {
			return nil, err
		}
		lines = append(lines, tell.Lines...)
	}
	return lines, nil
}

// sumDeposits returns the lines of the deposits that are chosen. They must be ordered by peer and month.
func sumDeposits(all []ledger.OwnDeposit, isChosen func(*ledger.OwnDeposit) bool) []ledger.ClearingLine {
	var lines []ledger.ClearingLine
	for i := range all {
		if !isChosen(&all[i]) {
			continue
		}
		if one := all[i].Deposit.Line(); len(lines) > 0 && ledger.CompareLines(lines[len(lines)-1], one) == 0 {
			lines[len(lines)-1].Add(one)
		} else {
			lines = append(lines, one)
		}
	}
	return lines
}

// mergeLines completes lines with those of other pairs and months.
func mergeLines(lines, others []ledger.ClearingLine) []ledger.ClearingLine {
	all := slices.Concat(lines, others)
	slices.SortStableFunc(all, ledger.CompareLines)
	return slices.CompactFunc(all, func(a, b ledger.ClearingLine) bool { return ledger.CompareLines(a, b) == 0 })
}

// findOverlap returns the first day that two lists of lines both have.
func findOverlap(lines, others []ledger.ClearingLine) (ledger.ClearingLine, bool) {
	for _, l := range lines {
		if at, found := slices.BinarySearchFunc(others, l, ledger.CompareLines); found && others[at].Days&l.Days != 0 {
			l.Days &= others[at].Days
			return l, true
		}
	}
	return ledger.ClearingLine{}, false
}

// checkSettlements checks the new settlements in their order, and again those that lacked something, or in which this
// region has taken over an unpaid transfer since.
func (m *Member) checkSettlements(ctx context.Context) error {
	takenOver := map[*ledger.Settlement][]federation.Region{}
	all, err := read(ctx, m, func(v ledger.View) ([]*ledger.Settlement, error) {
		clearings, err := v.ListClearings(0)
		clearings = slices.DeleteFunc(clearings, func(c ledger.Clearing) bool { return c.Settlement == nil })
		transfers, unread := v.ListOwnTransfers(m.Ledger.InForce(), clearings)
		for _, t := range transfers {
			if s := t.Of.Settlement; t.NeedsVerifying() && !slices.Contains(takenOver[s], t.From) {
				takenOver[s] = append(takenOver[s], t.From)
			}
		}
		settlements := make([]*ledger.Settlement, len(clearings))
		for i := range clearings {
			settlements[i] = clearings[i].Settlement
		}
		return settlements, cmp.Or(err, unread)
	})
	if err != nil {
		return err
	}
	for i, s := range all {
		if s.Checked && (s.Accepted || s.Fault == ledger.FaultOmitted || s.Fault == "" && takenOver[s] == nil) {
			continue
		}
		x := &extractCheck{Member: m, s: s, earlier: all[:i], takenOver: takenOver[s]}
		if err = errors.Join(err, x.run(ctx), x.unavailable); !s.Checked { // each first check builds on the one before
			break
		}
	}
	return err
}

// extractCheck is the check of one settlement. It updates s.
type extractCheck struct {
	*Member

	s       *ledger.Settlement
	earlier []*ledger.Settlement
	waiting []ledger.OwnDeposit
	center  federation.Region // today's
	dispute *ledger.Dispute

	takenOver   []federation.Region // whose unpaid transfers this region would pay
	unavailable error               // why one of them could not be checked
}

func (x *extractCheck) run(ctx context.Context) error {
	var err error
	x.center, _ = x.Ledger.InForce().Center()
	x.waiting, err = read(ctx, x.Member, func(v ledger.View) ([]ledger.OwnDeposit, error) { return readWaiting(v, "") })
	before := *x.s
	steps := []func(context.Context) error{x.findLines, x.checkRepeats, x.checkDays, x.checkOmissions, x.checkRoutes}
	if before.Checked && (!before.IsWrong() || before.Fault == ledger.FaultSuccessor) {
		steps = nil // this region's own days may be archived by now
	}
	for _, step := range append(steps, x.checkPredecessors, x.checkTakenOver) {
		if err == nil && x.dispute == nil {
			err = step(ctx)
		}
	}
	if err != nil {
		return err
	}
	if x.s.Checked, x.s.Fault = true, ""; x.dispute != nil {
		x.s.Fault = x.dispute.Fault
	}
	if before.Checked && before.Fault == x.s.Fault && slices.Equal(before.Lines, x.s.Lines) &&
		len(before.Verified) == len(x.s.Verified) {
		return nil
	}
	if x.dispute != nil {
		signed, unread := read(ctx, x.Member, func(v ledger.View) (ledger.SignedHead, error) {
			return v.SignedHead(x.s.Head.Number)
		})
		if unread != nil {
			return unread
		}
		x.dispute.Proofs = append(x.dispute.Proofs, DescribeHead(&signed), ledger.SignedText{Text: x.s.Head.Text()},
			ledger.SignedText{Text: string(ledger.AppendLines(nil, x.s.Lines))})
	}
	return x.propose(ctx, &ledger.CheckSettlement{
		Number: x.s.Head.Number, Digest: x.s.Digest, Lines: x.s.Lines, Matched: x.s.Matched, Dispute: x.dispute,
		Verified: x.s.Verified,
	})
}

// object notes a fault, with the first day of a line if that has any.
func (x *extractCheck) object(fault string, l ledger.ClearingLine, proofs ...ledger.SignedText) {
	x.dispute = &ledger.Dispute{
		ID: x.s.ID(), Month: x.s.Head.Month, Fault: fault, Center: x.s.Head.Center, Peer: l.FindPeer(x.Self), Proofs: proofs,
	}
	if l.Days != 0 {
		x.dispute.Day = ledger.ListDepositIDs(l.Month, l.Days)[0].Day
	}
}

// isPromised reports whether a deposit's receipt names this settlement, or a month before it that has none.
func (x *extractCheck) isPromised(d *ledger.OwnDeposit) bool {
	var closed date.Date
	if len(x.earlier) > 0 {
		closed = x.earlier[len(x.earlier)-1].Head.Month
	}
	return d.Receipt.Settlement > closed && d.Receipt.Settlement <= x.s.Head.Month
}

// findLines looks for the lines that have the digest of this region's position. Normally they are those of its
// receipts. Otherwise the center has them. If the center has lost them, this region's signed days fill the gaps.
func (x *extractCheck) findLines(ctx context.Context) error {
	if x.s.Matched {
		return nil
	}
	h := &x.s.Head
	promised := sumDeposits(x.waiting, x.isPromised)
	signed := sumDeposits(x.waiting, func(d *ledger.OwnDeposit) bool {
		day := &d.Deposit.Day
		return x.isPromised(d) || day.Day <= ledger.FindMonthEnd(h.Month) && day.SignatureOf(x.Self).At.Before(h.CutOff)
	})
	try := func(candidates ...[]ledger.ClearingLine) bool {
		at := slices.IndexFunc(candidates, func(lines []ledger.ClearingLine) bool { return x.isExtract(h, x.Self, lines) })
		if at >= 0 {
			x.s.Lines, x.s.Matched = candidates[at], true
		}
		return at >= 0
	}
	if try(promised, signed, nil) {
		return nil
	}
	told, err := x.fetchLines(ctx, x.center, &ledger.CenterAsk{Kind: askLines, Month: h.Month, Party: x.Self})
	if err != nil || try(told, mergeLines(told, promised), mergeLines(told, signed), mergeLines(promised, told)) {
		return err
	}
	x.s.Lines = promised[:min(len(promised), linesPage*linePages)]
	var receipts []ledger.SignedText
	for i := range x.waiting {
		if d := &x.waiting[i]; x.isPromised(d) && len(receipts) < depositPage {
			receipts = append(receipts, DescribeReceipt(d))
		}
	}
	x.object(ledger.FaultLines, ledger.ClearingLine{}, receipts...)
	return nil
}

// DescribeReceipt returns the center's receipt for a deposit with its text.
func DescribeReceipt(d *ledger.OwnDeposit) ledger.SignedText {
	return ledger.SignedText{Text: d.Receipt.Text(&d.Deposit), Region: d.Receipt.Center, By: d.Receipt.By}
}

// checkRepeats finds a day that an earlier settlement or a round has.
func (x *extractCheck) checkRepeats(ctx context.Context) error {
	_, err := read(ctx, x.Member, func(v ledger.View) (bool, error) {
		for _, old := range x.earlier {
			if l, found := findOverlap(old.Lines, x.s.Lines); found && (old.Matched || old.Accepted) {
				signed, err := v.SignedHead(old.Head.Number)
				x.object(ledger.FaultRepeated, l, DescribeHead(&signed), ledger.SignedText{Text: old.Head.Text()},
					ledger.SignedText{Text: string(ledger.AppendLines(nil, old.Lines))})
				return true, err
			}
		}
		for _, l := range x.s.Lines {
			taken, err := v.FindRoundDays(x.Self, l.FindPeer(x.Self), l.Month)
			if l.Days &= taken; err != nil || l.Days != 0 {
				x.object(ledger.FaultRepeated, l)
				return true, err
			}
		}
		return true, nil
	})
	return err
}

func (x *extractCheck) checkDays(ctx context.Context) error {
	for _, l := range x.s.Lines {
		complete, err := x.completeLine(ctx, l, x.center, l.FindPeer(x.Self))
		if err == nil && !complete {
			complete, err = x.acceptCorrections(ctx, l)
		}
		if err != nil {
			return err
		}
		if !complete && x.dispute == nil {
			x.object(ledger.FaultDays, l)
		}
	}
	return nil
}

// acceptCorrections reports whether a line is complete with the corrections that the peer has approved, although they
// do not fit a day that this region still has. They cost this region nothing, so they raise an alarm and stop no
// settlement.
func (x *extractCheck) acceptCorrections(ctx context.Context, l ledger.ClearingLine) (bool, error) {
	peer, lacking := l.FindPeer(x.Self), l
	var sum ledger.ClearingLine
	own, err := read(ctx, x.Member, func(v ledger.View) ([]ledger.OwnDeposit, error) {
		return v.ReadOwnDeposits(peer, l.Month, l.Days)
	})
	for i := range own {
		sum.Add(own[i].Deposit.Line())
	}
	if lacking.Days &^= sum.Days; err != nil || lacking.Days == 0 {
		return false, err
	}
	days, err := x.fetchDays(ctx, x.center, lacking)
	days = slices.DeleteFunc(days, func(d ledger.Deposit) bool {
		return d.Correction == nil || d.Correction.Approver != peer
	})
	for i := range days {
		sum.Add(days[i].Line())
	}
	for i := 0; i < len(days) && err == nil && sum == l; i++ {
		one := days[i].Line()
		err = x.propose(ctx, &ledger.RaiseAlarm{
			What: ledger.AlarmDayDiffers, ID: string(peer) + "/" + days[i].Day.Day.String(), Peer: peer, Amount: one.Gross(),
		})
	}
	return sum == l, err
}

// completeLine reports whether a line is the sum of this region's deposits, after it has asked some regions for those
// that it lacks or has in another version. Only a failure of the first source is an error.
func (m *Member) completeLine(ctx context.Context, l ledger.ClearingLine, sources ...federation.Region) (bool, error) {
	isComplete := func() (bool, error) {
		return read(ctx, m, func(v ledger.View) (bool, error) {
			own, err := v.ReadOwnDeposits(l.FindPeer(m.Self), l.Month, l.Days)
			return slices.Equal(sumDeposits(own, func(*ledger.OwnDeposit) bool { return true }), []ledger.ClearingLine{l}), err
		})
	}
	complete, err := isComplete()
	for i := 0; i < len(sources) && !complete && err == nil; i++ {
		days, silent := m.fetchDays(ctx, sources[i], l)
		if silent != nil && i == 0 {
			return false, silent
		}
		if err = m.keepDays(ctx, l, days); err == nil {
			complete, err = isComplete()
		}
	}
	return complete, err
}

// keepDays stores the days of a line that this region lacks. It replaces its own version of a day only if the line is
// then complete, so that a source cannot replace a settled version with another one that was once signed.
func (m *Member) keepDays(ctx context.Context, l ledger.ClearingLine, days []ledger.Deposit) error {
	keep, err := read(ctx, m, func(v ledger.View) ([]ledger.OwnDeposit, error) {
		var lacking, differing []ledger.OwnDeposit
		var sum ledger.ClearingLine
		for _, id := range ledger.ListDepositIDs(l.Month, l.Days) {
			own, err := v.OwnDeposit(l.FindPeer(m.Self), id)
			at := slices.IndexFunc(days, func(d ledger.Deposit) bool { return d.ID() == id })
			switch {
			case err != nil:
				return nil, err
			case at >= 0 && own == nil:
				own = &ledger.OwnDeposit{Deposit: days[at]}
				lacking = append(lacking, *own)
			case at >= 0 && own.Deposit.Text() != days[at].Text():
				own = &ledger.OwnDeposit{Deposit: days[at]}
				differing = append(differing, *own)
			}
			if own != nil {
				sum.Add(own.Deposit.Line())
			}
		}
		if sum == l {
			return append(differing, lacking...), nil
		}
		return lacking, nil
	})
	if err != nil || len(keep) == 0 {
		return err
	}
	return m.propose(ctx, &ledger.KeepDeposits{Deposits: keep})
}

// checkOmissions finds a day that the settlement lacks although its center has promised it.
func (x *extractCheck) checkOmissions(context.Context) error {
	for i := range x.waiting {
		d := &x.waiting[i]
		one := []ledger.ClearingLine{d.Deposit.Line()}
		if _, included := findOverlap(one, x.s.Lines); !included && x.isPromised(d) && d.Receipt.Epoch == x.s.Head.Epoch {
			x.object(ledger.FaultOmitted, one[0], DescribeReceipt(d))
			break
		}
	}
	return nil
}
