package search

// This file explains money alarms: what has happened, and what operators do next.

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/fsm/ledger"
)

// DescribeAlarm explains an alarm. An open one has a next step.
func (j Judge) DescribeAlarm(a *ledger.AlarmRecord) admin.Alarm {
	kind := alarmkind.Find(a.What)
	out := admin.Alarm{
		What: a.What, ID: a.ID, Peer: string(a.Peer), Raised: a.Raised, Resolved: a.Resolved, By: a.By, Reason: a.Reason,
		Cause: toWords(kind.Cause),
	}
	if a.Amount > 0 {
		out.Amount = a.Amount.String()
	}
	if a.Peer != "" {
		out.Cause = joinWords(out.Cause, say("The other region is %s.", "对方统筹区：%s。", out.Peer))
	}
	if !a.IsOpen() {
		return out
	}
	s := j.newStep(admin.KindAlarm, j.Self, a.Raised.Add(personWithin))
	s.Code, s.Cause, s.What = a.What, out.Cause, joinWords(toWords(kind.Action), s.What)
	_, period, _ := strings.Cut(a.ID, "/")
	s.Command = strings.NewReplacer("{id}", quoteWord(a.ID), "{period}", quoteWord(period)).Replace(kind.Command)
	if a.What == ledger.AlarmUnattributed {
		s.Settle = "gateway recovery attribute " + quoteWord(a.ID) + " GRANT"
	}
	s.Offers = []admin.Offer{{
		Act: "resolve_alarm", Label: say("Resolve", "标记为已处理"),
		Path:    "/admin/v1/alarms/" + url.PathEscape(a.What) + "/" + url.PathEscape(a.ID) + "/resolve",
		Command: "gateway alarms resolve " + quoteWord(a.What) + " " + quoteWord(a.ID),
	}}
	out.Next = s
	return out
}

// ListAlarms lists the open alarms, oldest first.
func (j Judge) ListAlarms(v ledger.View) (admin.Work, error) {
	w := &workList{Judge: j, view: v, out: admin.Work{Items: []admin.WorkItem{}}}
	err := w.addAlarms()
	return w.out, err
}

// addAlarms gives each kind of alarm its own room, so that many of one kind cannot hide another.
func (w *workList) addAlarms() error {
	var err error
	seen := map[string]int{}
	w.view.VisitOpenAlarms(func(name ledger.Alarm) bool {
		w.out.Alarms++
		if seen[name.What]++; seen[name.What] > itemsMax {
			w.out.Total, w.out.More = w.out.Total+1, true
			return w.out.Alarms < openMax
		}
		var more bool
		more, err = w.addAlarmItem(name)
		return more
	})
	return err
}

// addAlarmItem adds an open alarm, and reports whether more can be looked at.
func (w *workList) addAlarmItem(name ledger.Alarm) (bool, error) {
	stored, err := w.view.Alarm(name.What, name.ID)
	if stored == nil {
		return err == nil, err
	}
	a, err := w.ExplainAlarm(w.view, stored)
	if err != nil {
		return false, err
	}
	return w.addItem(admin.WorkItem{
		Kind: admin.KindAlarm, ID: a.ID, PaymentID: PaymentOf(a.ID), State: a.What, Peer: a.Peer, Amount: a.Amount,
		Since: a.Raised,
	}, a.Next), nil
}

// AddAlarms makes this region's open alarm or irregular item the next step of its payment, unless the payment waits
// for somebody. A shortfall that has neither needs no further step once its alarm is resolved.
func (j Judge) AddAlarms(v ledger.View, cases []admin.Case) error {
	open, seen := map[string]ledger.Alarm{}, 0
	v.VisitOpenAlarms(func(a ledger.Alarm) bool {
		id := PaymentOf(a.ID)
		open[id] = cmp.Or(open[id], a)
		seen++
		return seen < openMax
	})
	ended := []string{
		ledger.AlarmShortfall, ledger.AlarmRefundFailed, "notice_failing", "under_way", causeReleaseUnconfirmed,
		causeStillOwed,
	}
	var all error
	for i := range cases {
		c := &cases[i]
		if c.Next != nil && !slices.Contains(ended, c.Next.Code) {
			continue
		}
		all = errors.Join(all, j.addAlarm(v, c, open[c.PaymentID]))
	}
	return all
}

// addAlarm sets the next step of one payment. The name is empty if the payment has no open alarm.
func (j Judge) addAlarm(v ledger.View, c *admin.Case, name ledger.Alarm) error {
	if name.ID == "" {
		item, err := v.FindOpenIrregular(c.PaymentID, func(*ledger.Irregular) bool { return true })
		switch {
		case item == nil:
		case item.Kind == ledger.IrregularSuspense:
			c.Next, err = j.judgeSuspense(v, item)
		default:
			c.Next = j.judgeIrregular(item)
		}
		if err != nil || c.Next == nil || c.Next.Code != ledger.AlarmShortfall {
			return err
		}
		name = ledger.Alarm{What: ledger.AlarmShortfall, ID: c.PaymentID}
	}
	stored, err := v.Alarm(name.What, name.ID)
	if stored == nil {
		return err
	}
	a, err := j.ExplainAlarm(v, stored)
	c.Next = a.Next
	return err
}

// nameDuplicates adds the masked identities of both people to the cause of the alarm person_duplicate.
func nameDuplicates(v ledger.View, a *admin.Alarm) error {
	for no := range strings.SplitSeq(a.ID, "/") {
		p, err := v.Person(no)
		if err != nil {
			return err
		}
		if p != nil {
			a.Cause = joinWords(a.Cause, say("%s is %s.", "%s 为 %s。", no, nameMasked(p.MaskedName, p.MaskedNumber)))
		}
	}
	if a.Next != nil {
		a.Next.Cause = a.Cause
	}
	return nil
}
