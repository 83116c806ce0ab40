package search

// This file keeps irregular items in view until they have ended, even if their alarms were resolved.

import (
	"cmp"
	"slices"

	"gongji/gateway/client/admin"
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
	s.What = toWords(kind.Action)
	return s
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
		item := admin.WorkItem{
			Kind: admin.KindIrregular, ID: i.ID, PaymentID: PaymentOf(i.HoldID()), State: i.Kind,
			Amount: (i.Amount - i.Refunded).String(), Since: i.Day.Start(),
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
