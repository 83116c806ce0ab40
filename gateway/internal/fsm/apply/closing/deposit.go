package closing

// This file routes a member's days to the center, and keeps the version of each that the center settles.

import (
	"slices"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// routeToCenter takes a day away from the rounds. It reports false if a round has it already.
func routeToCenter(x *journal.Tx, d *ledger.PairDay) bool {
	if d.ViaCenter {
		return true
	}
	taken, err := x.View().FindRoundDays(x.Self, d.Peer, ledger.FindMonth(d.Day))
	x.Fail(err)
	if x.ReplaysBefore(ledger.FormatCenter) || x.IsMonthArchived(d.Peer, d.Day) ||
		taken&(ledger.DepositID{Day: d.Day}).Bit() != 0 {
		return false
	}
	d.ViaCenter = true
	x.KeepPairDay(d)
	return true
}

// hasCenterDay reports whether the lines of a round have a day that this region settles through the center.
func hasCenterDay(x *journal.Tx, lines []ledger.ClearingLine) bool {
	return !x.ReplaysBefore(ledger.FormatCenter) && loadMembership(x).Epoch != 0 &&
		slices.ContainsFunc(lines, func(l ledger.ClearingLine) bool {
			peer := l.FindPeer(x.Self)
			days, err := x.View().PairDays(peer, l.Month, ledger.FindMonthEnd(l.Month))
			x.Fail(err)
			return peer != "" && slices.ContainsFunc(days, func(d ledger.PairDay) bool {
				return d.ViaCenter && l.Days&(ledger.DepositID{Day: d.Day}).Bit() != 0
			})
		})
}

// RouteDay keeps a peer from collecting this region's signature for the center, and then closing the day for a round.
func RouteDay(x *journal.Tx, _ time.Time, c *ledger.RouteDay) state.Outcome {
	if !routeToCenter(x, x.FindPairDay(c.Peer, c.Day)) {
		return refuseChangedDay()
	}
	return state.Outcome{}
}

func loadDeposit(x *journal.Tx, d *ledger.PairDay, correction bool) *ledger.OwnDeposit {
	stored, err := x.View().OwnDeposit(d.Peer, ledger.DepositID{Day: d.Day, Correction: correction})
	x.Fail(err)
	return stored
}

// depositClosedDay lets a day that has just been closed wait for the center, unless it is empty or the center has it.
func depositClosedDay(x *journal.Tx, d *ledger.PairDay) {
	if loadDeposit(x, d, false) == nil && d.Closed.Sum.Count() > 0 {
		storeDeposit(x, d, &ledger.OwnDeposit{Deposit: ledger.Deposit{Day: *d.Closed}})
	}
	compareVersions(x, d)
}

func storeDeposit(x *journal.Tx, d *ledger.PairDay, own *ledger.OwnDeposit) {
	id := own.Deposit.ID()
	own.Deposit.Day.Sum.Digest = [32]byte{} // nobody has signed it
	w, err := x.View().WaitingDays(d.Peer, ledger.FindMonth(d.Day))
	x.Fail(err)
	switch old := loadDeposit(x, d, id.Correction); {
	case old == nil:
		w.Days |= id.Bit()
	case own.Receipt.Epoch == 0 && old.Deposit.Text() == own.Deposit.Text():
		own.Receipt = old.Receipt
	}
	if epoch := own.Receipt.Epoch; epoch > w.Epoch {
		w.Epoch, w.Receipts = epoch, id.Bit()
	} else if epoch == w.Epoch && epoch != 0 {
		w.Receipts |= id.Bit()
	}
	x.Store(state.KeySettlement, ledger.OwnDepositKey(d.Peer, id), own)
	storeWaiting(x, &w)
}

func storeWaiting(x *journal.Tx, w *ledger.WaitingDays) {
	key := ledger.PairDayKey(ledger.PartWaitingDays, w.Peer, w.Month)
	if w.Days == 0 {
		x.Remove(state.KeySettlement, key)
	} else {
		x.Store(state.KeySettlement, key, w)
	}
}

// compareVersions keeps an alarm open while the center settles another version of a day than this region has closed.
func compareVersions(x *journal.Tx, d *ledger.PairDay) {
	settled := loadDeposit(x, d, true)
	if settled == nil {
		settled = loadDeposit(x, d, false)
	}
	if settled == nil || d.Closed == nil {
		return
	}
	closed, id := *d.Closed, string(d.Peer)+"/"+d.Day.String()
	closed.ViaCenter = true
	if closed.Text() == settled.Deposit.Day.Text() {
		payer.ResolveAlarm(x, x.Now, ledger.NewResolveCleared(ledger.AlarmDayDiffers, id))
		return
	}
	difference := (&ledger.Deposit{Day: closed, Correction: &ledger.Correction{Replaces: settled.Deposit.Day}}).Line()
	x.RaiseFoundAlarm(x.Now, &ledger.RaiseAlarm{
		What: ledger.AlarmDayDiffers, ID: id, Peer: d.Peer, Amount: difference.Gross(),
	})
}

// KeepDeposits skips a day that a round has cleared. A day that a restore has lost becomes an open day again.
func KeepDeposits(x *journal.Tx, _ time.Time, c *ledger.KeepDeposits) state.Outcome {
	for i := range c.Deposits {
		own := &c.Deposits[i]
		d := x.FindPairDay(own.Deposit.FindPeer(x.Self), own.Deposit.Day.Day)
		first, correction := loadDeposit(x, d, false), own.Deposit.Correction
		fits := correction == nil || first != nil && first.Deposit.Text() == correction.Replaces.Text()
		if c.Operator != "" && (!fits || loadDeposit(x, d, true) != nil) {
			return state.Outcome{
				Code: code.WrongState, Detail: "The day has been corrected in the meantime. See gateway clearing show.",
				DetailZH: "该业务日已被更正，请查看 gateway clearing show。",
			}
		}
		if !fits || !routeToCenter(x, d) {
			continue
		}
		if d.Closed == nil && !d.Moved {
			d.Moved = true
			x.KeepPairDay(d)
		}
		storeDeposit(x, d, own)
		compareVersions(x, d)
	}
	for i := range c.Inherited {
		d := &c.Inherited[i]
		x.Store(state.KeySettlement, ledger.PartInherited+ledger.CenterDepositKey(d.Day.A, d.Day.B, d.ID()), d)
	}
	return state.Outcome{}
}
