package center

// This file checks where a settlement's transfers go, and does what a region that has left can no longer do.

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// routeDays is how long after the federation has changed an agent the center may still use the earlier one, because a
// directory is installed some time after it is signed.
const routeDays = 31

// isRouteOf reports whether a directory names the agent or the successor of a route.
func isRouteOf(in ledger.InForce, r ledger.SettlementRoute) bool {
	if r.Left {
		return in.Directory.Successor(r.Region) == in.Directory.Successor(r.Via)
	}
	_, isMember := in.Directory.Member(r.Region)
	return isMember && in.Agent(r.Region) == r.Via
}

// checkRoutes checks that this region's peers are parties, and the routes that concern it or a region that it succeeds.
func (x *extractCheck) checkRoutes(ctx context.Context) error {
	for _, l := range x.s.Lines {
		if x.s.Head.FindPosition(l.FindPeer(x.Self)) == nil {
			x.object(ledger.FaultRoute, l)
			return nil
		}
	}
	in := x.Ledger.InForce()
	wrong, err := x.listWrongRoutes(ctx, func(r ledger.SettlementRoute) bool {
		return r.Region == x.Self || r.Via == x.Self || r.Left && in.Successor(r.Region) == x.Self
	})
	if len(wrong) > 0 {
		x.object(ledger.FaultRoute, ledger.ClearingLine{A: wrong[0].Region, B: wrong[0].Via})
	}
	return err
}

// listWrongRoutes lists those of the chosen routes that no directory since shortly before the cut-off has.
func (x *extractCheck) listWrongRoutes(
	ctx context.Context, isChosen func(ledger.SettlementRoute) bool,
) ([]ledger.SettlementRoute, error) {
	routes := slices.DeleteFunc(slices.Clone(x.s.Head.Routes), func(r ledger.SettlementRoute) bool { return !isChosen(r) })
	_, err := read(ctx, x.Member, func(v ledger.View) (bool, error) {
		var err error
		for in := x.Ledger.InForce(); in.Directory != nil && err == nil; {
			routes = slices.DeleteFunc(routes, func(r ledger.SettlementRoute) bool { return isRouteOf(in, r) })
			if len(routes) == 0 || in.Directory.Issued().Before(x.s.Head.CutOff.AddDate(0, 0, -routeDays)) {
				break
			}
			in.Directory, err = x.Ledger.Directory(v, in.Directory.Version()-1)
		}
		return true, err
	})
	return routes, err
}

// checkPredecessors checks the extracts of the regions whose positions are part of this region's transfer.
func (x *extractCheck) checkPredecessors(ctx context.Context) error {
	for _, r := range x.s.Head.Routes {
		if r.Left && r.Via == x.Self {
			if err := x.verifyRegion(ctx, r.Region, ledger.FaultSuccessor); err != nil {
				return err
			}
		}
	}
	return nil
}

// checkTakenOver checks the regions whose own transfers this region would pay. If that fails, only those transfers
// wait.
func (x *extractCheck) checkTakenOver(ctx context.Context) error {
	for _, left := range x.takenOver {
		x.unavailable = cmp.Or(x.unavailable, x.verifyRegion(ctx, left, ledger.FaultTakenOver))
	}
	return nil
}

// verifyRegion checks all that makes up the transfer of a region that has left, and notes a fault or that it is right.
func (x *extractCheck) verifyRegion(ctx context.Context, left federation.Region, fault string) error {
	if slices.Contains(x.s.Verified, left) {
		return nil
	}
	wrong, err := x.listWrongRoutes(ctx, func(r ledger.SettlementRoute) bool { return r.Via == left })
	if err == nil && len(wrong) > 0 {
		err = ErrExtract
	}
	for _, r := range append([]ledger.SettlementRoute{{Region: left, Via: left, Left: true}}, x.s.Head.Routes...) {
		if err == nil && r.Left && r.Via == left {
			err = x.checkPredecessor(ctx, r.Region)
		}
	}
	switch {
	case err == nil:
		x.s.Verified = append(slices.Clip(x.s.Verified), left)
	case errors.Is(err, ErrExtract) || errors.Is(err, ErrForm):
		x.object(fault, ledger.ClearingLine{A: x.Self, B: left})
	default:
		return err
	}
	return nil
}

func (x *extractCheck) fetchExtract(
	ctx context.Context, h *ledger.SettlementHead, party federation.Region,
) ([]ledger.ClearingLine, error) {
	lines, err := x.fetchLines(ctx, x.center, &ledger.CenterAsk{Kind: askLines, Month: h.Month, Party: party})
	if err == nil && !x.isExtract(h, party, lines) {
		return nil, ErrExtract
	}
	return lines, err
}

// checkPredecessor has no days of its own to compare, so it verifies each signed day. It returns ErrExtract for a
// fault.
func (x *extractCheck) checkPredecessor(ctx context.Context, left federation.Region) error {
	lines, err := x.fetchExtract(ctx, &x.s.Head, left)
	for _, old := range x.earlier {
		if err != nil || !slices.ContainsFunc(lines, func(l ledger.ClearingLine) bool { return l.Month <= old.Head.Month }) {
			continue
		}
		var settled []ledger.ClearingLine
		settled, err = x.fetchExtract(ctx, &old.Head, left)
		if _, repeated := findOverlap(settled, lines); repeated {
			err = ErrExtract
		}
	}
	for i := 0; i < len(lines) && err == nil; i++ {
		if err = x.checkSignedLine(ctx, x.center, lines[i]); errors.Is(err, ErrExtract) &&
			x.isConfirmedBy(ctx, lines[i].FindPeer(left), lines[i]) {
			err = nil
		}
	}
	return err
}

// isConfirmedBy reports whether the other region of a line has its signed days. If this region has succeeded that one
// too, the line only has to be in its extract, because it then costs this region nothing.
func (x *extractCheck) isConfirmedBy(ctx context.Context, peer federation.Region, l ledger.ClearingLine) bool {
	if peer == x.Self || !x.actsFor(x.Self, peer) {
		return x.checkSignedLine(ctx, peer, l) == nil
	}
	lines, err := x.fetchExtract(ctx, &x.s.Head, peer)
	return err == nil && slices.Contains(lines, l)
}

func (x *extractCheck) checkSignedLine(ctx context.Context, source federation.Region, l ledger.ClearingLine) error {
	days, err := x.fetchDays(ctx, source, l)
	var sum ledger.ClearingLine
	for i := range days {
		sum.Add(days[i].Line())
	}
	if err == nil && sum != l {
		return ErrExtract
	}
	return err
}

// listPredecessors lists the members whose successor is this region.
func (m *Member) listPredecessors() []federation.Region {
	var all []federation.Region
	if in := m.Ledger.InForce(); in.Directory != nil {
		for _, member := range in.Directory.Members() {
			if member.Code != m.Self && in.Successor(member.Code) == m.Self {
				all = append(all, member.Code)
			}
		}
	}
	return all
}

// inheritDays keeps the open days between a predecessor and other regions that have left. Nobody else could deposit
// them again if the center loses them.
func (m *Member) inheritDays(ctx context.Context, center, left federation.Region, month date.Date) error {
	lines, err := m.fetchLines(ctx, center, &ledger.CenterAsk{Kind: askLines, Month: month, Party: left})
	if err == nil && !areLinesOf(left, month, lines) {
		err = ErrForm
	}
	for i := 0; i < len(lines) && err == nil; i++ {
		if !m.Ledger.InForce().IsClosed(lines[i].FindPeer(left)) {
			continue
		}
		var keep ledger.KeepDeposits
		if keep.Inherited, err = m.fetchDays(ctx, center, lines[i]); len(keep.Inherited) > 0 {
			err = m.propose(ctx, &keep)
		}
	}
	return err
}

// inheritedDays is the age up to which inherited days are deposited again. They are settled long before.
const inheritedDays = 100

// listInherited lists the days between two closed regions that this region has as a successor, or in the open
// settlements of an epoch in which it was the center.
func (m *Member) listInherited(v ledger.View) ([]ledger.Deposit, error) {
	in := m.Ledger.InForce()
	all, err := v.ListInherited(date.Of(m.Now()).AddDays(-inheritedDays))
	book, unread := v.CenterBook()
	if center, _ := in.Center(); center == m.Self || book.Epoch == 0 {
		return all, cmp.Or(err, unread)
	}
	for month := v.FindNextSettlement(book.Closed); month != 0; month = v.FindNextSettlement(month) {
		for _, party := range slices.DeleteFunc(v.ListCenterParties(month), func(r federation.Region) bool {
			return !in.IsClosed(r)
		}) {
			some, failed := listOrphans(v, in, month, party)
			all, err = append(all, some...), cmp.Or(err, failed)
		}
	}
	return all, cmp.Or(err, unread)
}

func listOrphans(v ledger.View, in ledger.InForce, month date.Date, party federation.Region) ([]ledger.Deposit, error) {
	lines, err := v.CenterLines(month, party)
	var all []ledger.Deposit
	for _, l := range slices.DeleteFunc(lines, func(l ledger.ClearingLine) bool {
		return l.A != party || !in.IsClosed(l.B)
	}) {
		for _, id := range ledger.ListDepositIDs(l.Month, l.Days) {
			d, unread := v.CenterDeposit(l.A, l.B, id)
			if err = cmp.Or(err, unread); d != nil {
				all = append(all, *d)
			}
		}
	}
	return all, err
}

// depositInherited needs no receipts. If the center rejects signatures, as after a revocation, it raises an alarm with
// the sum of those days for each pair and month.
func (m *Member) depositInherited(ctx context.Context, center federation.Region) error {
	all, err := read(ctx, m, m.listInherited)
	rejected := map[string]ledger.ClearingLine{}
	for batch := range slices.Chunk(all, depositPage) {
		tell, failed := m.ask(ctx, center, &ledger.CenterAsk{Kind: askDeposit, Deposits: batch})
		if failed != nil {
			err = failed
			break
		}
		for i, r := range tell.Results[:min(len(tell.Results), len(batch))] {
			l := batch[i].Line()
			id := string(l.A+"+"+l.B) + "/" + ledger.FormatMonth(l.Month)
			// A successor that was the center lists a day twice.
			if sum := rejected[id]; r.Refusal == string(ErrSignature) && sum.Days&l.Days == 0 {
				sum.Add(l)
				rejected[id] = sum
			}
		}
	}
	for id, sum := range rejected {
		err = cmp.Or(err, m.propose(ctx, &ledger.RaiseAlarm{What: ledger.AlarmClearingLate, ID: id, Amount: sum.Gross()}))
	}
	return err
}
