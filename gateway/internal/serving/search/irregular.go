package search

// This file keeps irregular items in view until they have ended, even if their alarms were resolved.

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/fsm/ledger"
)

// settleWithinDays is how long after the end of its day an irregular item becomes overdue.
const settleWithinDays = 10

// claimAlarms are the kinds of alarms about money that one region owes another.
var claimAlarms = []string{ledger.AlarmShortfall, ledger.AlarmCaptureFailed, ledger.AlarmClaim}

func isClaim(i *ledger.Irregular) bool {
	return i.Kind == ledger.IrregularShortfall || i.Kind == ledger.IrregularClaim
}

func formatSettle(i *ledger.Irregular) string {
	return "gateway clearing settle " + quoteWord(i.ID) + " --as paid --reference TEXT"
}

// ExplainAlarm is DescribeAlarm with the command that settles the alarm's irregular item, if one is open. It
// also names duplicate people.
func (j Judge) ExplainAlarm(v ledger.View, a *ledger.AlarmRecord) (admin.Alarm, error) {
	out := j.DescribeAlarm(a)
	if a.What == ledger.AlarmPersonDuplicate {
		err := nameDuplicates(v, &out)
		return out, err
	}
	if out.Next != nil && a.What == ledger.AlarmCoreLacks {
		item, err := v.OpenIrregular(a.ID + ledger.CaptureSuffix)
		if item != nil {
			out.Next.Settle = formatSettle(item)
		}
		return out, err
	}
	if out.Next != nil && (a.What == ledger.AlarmRefundFailed || a.What == ledger.AlarmPremiumOwed) {
		out.Next.Settle = formatSettle(&ledger.Irregular{ID: a.ID})
	}
	if out.Next == nil || !slices.Contains(claimAlarms, a.What) {
		return out, nil
	}
	item, err := v.FindOpenIrregular(a.ID, isClaim)
	if item != nil {
		out.Next.Settle = formatSettle(item)
	}
	return out, err
}

func (j Judge) judgeIrregular(i *ledger.Irregular) *admin.Step {
	s := j.newStep(admin.KindIrregular, j.Self, i.Day.AddDays(settleWithinDays+1).Start())
	kind := alarmkind.Find(ledger.AlarmCoreWon)
	if isClaim(i) || i.Kind == ledger.IrregularCoreLoss {
		kind, s.Settle = alarmkind.Find(i.Kind), formatSettle(i) // these kinds are also kinds of alarms
	}
	s.Cause = joinWords(toWords(kind.Cause), s.Cause)
	if i.Kind == ledger.IrregularShortfall && OriginOf(PaymentOf(i.ID)) != j.Self {
		kind = alarmkind.Find(ledger.AlarmCaptureFailed) // its advice is for the payer's region
	}
	s.What = toWords(kind.Action)
	return s
}

// findStart returns when an irregular item arose. For an older one, whose records may be archived and whose age is
// shown in days, it returns the start of its day.
func (j Judge) findStart(v ledger.View, i *ledger.Irregular) (time.Time, error) {
	const exactDays = 3
	if i.Day.AddDays(exactDays) < date.Of(j.Now) {
		return i.Day.Start(), nil
	}
	var changes []ledger.StateChange
	h, err := v.Hold(i.HoldID())
	p, failed := v.Payment(PaymentOf(i.HoldID()))
	r, unread := v.Return(ledger.ReturnKey(i.HoldID(), (&ledger.PairMovement{ID: i.ID}).RefundID()))
	switch {
	case r != nil:
		changes = r.StateChanges
	case h != nil:
		changes = h.StateChanges
	case p != nil:
		changes = p.StateChanges
	}
	start := i.Day.Start()
	if _, last := spanOf(changes); date.Of(last) == i.Day {
		start = last
	}
	return start, errors.Join(err, failed, unread)
}

// hasOpenAlarm reports whether an open alarm about the item's hold or payment represents it in the list.
func hasOpenAlarm(v ledger.View, i *ledger.Irregular) (bool, error) {
	if i.Kind == ledger.IrregularSuspense {
		return false, nil
	}
	if i.Kind == ledger.IrregularCoreLoss {
		a, err := v.Alarm(ledger.AlarmCoreLacks, i.HoldID())
		return a != nil && a.IsOpen(), err
	}
	kinds := claimAlarms
	if !isClaim(i) {
		kinds = []string{ledger.AlarmCoreWon}
	}
	for _, what := range kinds {
		for _, id := range []string{i.ID, PaymentOf(i.ID)} {
			if a, err := v.Alarm(what, id); err != nil || a != nil && a.IsOpen() {
				return true, err
			}
		}
	}
	return false, nil
}

func (w *workList) addIrregulars() error {
	var failed error
	err := w.view.OpenIrregulars(func(i *ledger.Irregular) bool {
		var listed bool
		if listed, failed = hasOpenAlarm(w.view, i); listed {
			return failed == nil
		}
		since, unread := w.findStart(w.view, i)
		if failed = unread; failed != nil {
			return false
		}
		item := admin.WorkItem{
			Kind: admin.KindIrregular, ID: i.ID, PaymentID: PaymentOf(i.HoldID()), State: i.Kind,
			Amount: (i.Amount - i.Refunded).String(), Since: since,
		}
		if string(i.Peer) != w.Self {
			item.Peer = string(i.Peer)
		}
		if i.Kind != ledger.IrregularSuspense {
			return w.addItem(item, w.judgeIrregular(i))
		}
		var next *admin.Step
		next, failed = w.judgeSuspense(w.view, i)
		return w.addItem(item, next) && failed == nil
	})
	return cmp.Or(failed, err)
}
