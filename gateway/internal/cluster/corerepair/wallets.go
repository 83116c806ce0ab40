package corerepair

// This file repairs the backing holds of a wallet. The log lacks their history, so none is repeated. The repair
// releases the outdated ones, and tells the log which of the others are open. The wallet then holds the rest itself.

import (
	"context"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// wallet is what the core system has of a wallet's backing holds.
type wallet struct {
	facts    ledger.CoverFacts // the holds that the log lists, and that are open
	differs  bool              // the log lists another one
	lost     money.Amount
	outdated money.Amount
	ended    []backingHold // all others
}

type backingHold struct {
	record *ledger.HoldRecord
	found  adapters.Hold
}

func (r *Repairer) examineWallet(
	ctx context.Context, t task, status func(context.Context, string) (adapters.Hold, error),
) (*wallet, error) {
	w := &wallet{facts: ledger.CoverFacts{GrantID: t.id}}
	c, err := leader.FindInOwnState(r.Log, r.Ledger, ledger.View.Cover, t.id)
	for number := 1; c != nil && number <= c.Number && err == nil; number = findNextNumber(c, number) {
		ref := ledger.FormatReserveRef(t.id, number)
		var found adapters.Hold
		found, err = status(ctx, ref)
		at := slices.IndexFunc(c.Holds, func(h ledger.CoverHold) bool { return h.Number == number })
		isListed, isOpen := at >= 0, found.State == adapters.HoldOpen
		switch {
		case isListed && isOpen:
			w.facts.Open = append(w.facts.Open, ledger.CoverHold{Number: number, Amount: money.Amount(found.Held)})
			continue
		case isListed && (c.Call == 0 || at < len(c.Holds)-1):
			w.lost += c.Holds[at].Amount
		case isOpen:
			w.outdated += money.Amount(found.Held)
		}
		w.differs = w.differs || isListed
		ended := hold.Hold{ID: ref, GrantID: t.id, State: hold.Released, Ended: r.dateRelease(c, number), Checked: isListed}
		w.ended = append(w.ended, backingHold{&ledger.HoldRecord{Hold: ended, Account: t.account}, found})
	}
	return w, err
}

// dateRelease returns the latest time at which a backing hold can have ended. The log knows only whether that was
// before the last accepted loss.
func (r *Repairer) dateRelease(c *ledger.Cover, number int) time.Time {
	if accepted := r.Ledger.InForce().CoreLoss.Accepted; c.HadEndedAt(accepted, number) {
		return accepted
	}
	return r.Now()
}

// findNextNumber leaves out the references that a recovery has skipped. Only the first few of those can belong to
// delayed calls of the old nodes.
func findNextNumber(c *ledger.Cover, number int) int {
	const delayedMax = 8
	if slices.Contains(c.Skipped, ledger.CoverHold{Number: number - delayedMax}) {
		return number - delayedMax + ledger.CoverNumberSkip + 1
	}
	return number + 1
}

func (r *run) repairWallet(ctx context.Context, t task) error {
	w, err := r.examineWallet(ctx, t, r.awaitStatus)
	if err != nil {
		return err
	}
	for _, h := range w.ended {
		var e *expected
		e, err = leader.FindInOwnState(r.Log, r.Ledger, describeBacking, h.record)
		if err == nil {
			err = r.repairHold(ctx, e, h.found)
		}
		if err != nil {
			return err
		}
	}
	if r.isRecent(t.at) {
		r.confirmWallet(w)
	}
	if w.differs {
		r.note(func(report *ledger.ReportRepair) { report.Covers = append(report.Covers, w.facts) })
	}
	return nil
}

// confirmWallet marks the open backing holds, and the last one that was released.
func (r *run) confirmWallet(w *wallet) {
	for _, h := range w.facts.Open {
		r.confirm(ledger.CoreMark{Placed: ledger.FormatReserveRef(w.facts.GrantID, h.Number)})
	}
	for _, h := range slices.Backward(w.ended) {
		if h.found.State == adapters.HoldReleased {
			r.confirm(ledger.CoreMark{Ended: h.record.ID})
			return
		}
	}
}

// describeBacking dates the release of a backing hold by its alarm, if it has one. The log has no other time, and the
// agency may have credited the money of a hold that was forgotten before the period.
func describeBacking(v ledger.View, h *ledger.HoldRecord) (*expected, error) {
	alarm, err := v.Alarm(ledger.AlarmHoldForgotten, h.ID)
	if err != nil {
		return nil, err
	}
	if alarm != nil && alarm.Raised.Before(h.Ended) {
		h.Ended = alarm.Raised
	}
	return describe(v, h)
}
