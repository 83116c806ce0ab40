package overview

// This file counts payments by the minute. It reads them from the replicated state, so every node gets the same
// figures, also after a restart, and counting adds no work to a payment. A minute is kept once it can no longer change,
// so a refresh reads only the last two minutes.

import (
	"fmt"
	"maps"
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	// settleAfter is how long after the end of a minute a payment with an ID of that minute can still enter the log.
	settleAfter = 30 * time.Second
	// historyKept covers the chart of a week, and the slots with which the last three hours are compared.
	historyKept = week + slotsShown*slotLength
	// readsMax is the number of records after which a refresh begins no further old minute.
	readsMax = 50_000
	// catchUpShare limits the reading of old minutes to a quarter of a core.
	catchUpShare = 4
	// recountEvery applies on a day with a recovery, because a platform's retry can still add to old minutes then.
	recountEvery = 10 * time.Minute
)

// history is what a node has counted.
type history struct {
	basis   string             // when it changes, old minutes may have changed too
	minutes map[int64]*minute  // that are final, by the second at which they begin
	slots   map[int64]*slot    // the final minutes of the slots that are shown, by the second at which they begin
	totals  dayTotals          // of today's final minutes
	open    map[int64]*reading // the minutes that can still change

	now, stamp time.Time // of the last refresh, and of the last log entry before it
	day        date.Date
	incomplete bool // see admin.Today
	behind     bool // the last refresh has left minutes unread
	err        error

	wanted time.Duration // the longest period for which somebody has requested a chart
	next   time.Time     // of the next refresh, by the machine's clock
}

// refreshHistory reads new minutes if a refresh is due. The caller holds w.counting.
func (w *Watch) refreshHistory(period time.Duration) {
	h, began := &w.history, time.Now()
	if began.Before(h.next) && period <= h.wanted {
		return
	}
	h.wanted = max(h.wanted, period)
	h.now, h.stamp = w.Now(), w.Log.Status().LastStamp // the state that is read next has at least this entry
	if h.stamp.After(h.now) {
		h.now = h.stamp
	}
	restore := w.Ledger.InForce().History
	h.err = w.Log.ReadStale(func(r consensus.Reader) error {
		v := w.Ledger.View(r)
		upgraded, err := v.IsUpgraded()
		if err != nil {
			return err
		}
		h.dropOutdated(&restore, upgraded)
		return h.readMinutes(&reader{View: v, region: w.Config.Region, vault: w.Vault, platforms: listBilledPlatforms(v)})
	})
	pause := countShare * time.Since(began)
	if h.behind {
		pause = catchUpShare * time.Since(began)
	}
	h.next = began.Add(min(max(freshFor, pause), time.Minute))
}

func (h *history) dropOutdated(restore *ledger.History, upgraded bool) {
	today := date.Of(h.now)
	h.incomplete = !upgraded ||
		!restore.LostFrom.IsZero() && (restore.Stage != ledger.StageOpen || !restore.Began.Before(today.Start()))
	basis := fmt.Sprint(restore.Generation, restore.Stage, len(restore.Pending), len(restore.Unsettled), upgraded)
	if h.incomplete {
		basis += fmt.Sprint(" ", h.now.Truncate(recountEvery).Unix())
	}
	if basis != h.basis || today < h.day {
		h.basis, h.minutes, h.slots, h.day = basis, map[int64]*minute{}, map[int64]*slot{}, 0
	}
	if today != h.day {
		h.day, h.totals = today, newDayTotals()
	}
	oldest := h.now.Add(-historyKept).Unix()
	maps.DeleteFunc(h.minutes, func(at int64, _ *minute) bool { return at < oldest })
	maps.DeleteFunc(h.slots, func(at int64, _ *slot) bool { return !h.showsSlot(time.Unix(at, 0)) })
}

// firstSlot is the beginning of the last three hours.
func (h *history) firstSlot() time.Time {
	return h.now.Truncate(slotLength).Add(-(slotsShown - 1) * slotLength)
}

// showsSlot reports whether a time is in the last three hours, or in the same hours a week ago.
func (h *history) showsSlot(at time.Time) bool {
	first := h.firstSlot()
	old := at.Sub(first.Add(-week))
	return !at.Before(first) || old >= 0 && old < slotsShown*slotLength
}

// readMinutes reads the newest minutes first, because the first page needs them.
func (h *history) readMinutes(r *reader) error {
	h.open, h.behind = map[int64]*reading{}, false
	today, charted := h.day.Start(), h.now.Add(-h.wanted)
	for at := h.now.Truncate(time.Minute); h.now.Sub(at) <= historyKept; at = at.Add(-time.Minute) {
		isToday := !at.Before(today)
		lacksMinute := (isToday || !at.Before(charted)) && h.minutes[at.Unix()] == nil
		if !lacksMinute && (!h.showsSlot(at) || h.slots[at.Truncate(slotLength).Unix()].has(at)) {
			continue
		}
		settled := h.stamp.Sub(at) >= time.Minute+settleAfter
		if settled && r.reads >= readsMax {
			h.behind = true
			return nil
		}
		got, err := r.readMinute(at, isToday)
		switch {
		case err != nil:
			return err
		case settled && !got.waiting:
			h.keep(at, got)
		default:
			h.open[at.Unix()] = got
		}
	}
	return nil
}

func (h *history) keep(at time.Time, got *reading) {
	if h.minutes[at.Unix()] == nil {
		h.minutes[at.Unix()] = new(got.minute) // a copy, so that the maps of the reading are not kept
		if date.Of(at) == h.day {
			h.totals.add(&got.totals)
		}
	}
	if key := at.Truncate(slotLength).Unix(); h.showsSlot(at) {
		if h.slots[key] == nil {
			h.slots[key] = newSlot()
		}
		h.slots[key].add(got.slot)
		h.slots[key].minutes |= minuteBit(at)
	}
}

// findMinute returns nil for a minute that has not been read.
func (h *history) findMinute(at time.Time) *minute {
	if got := h.open[at.Unix()]; got != nil {
		return &got.minute
	}
	return h.minutes[at.Unix()]
}

// visitToday visits the totals of the final minutes, and those of each other minute of today.
func (h *history) visitToday(visit func(*dayTotals)) {
	visit(&h.totals)
	for at, got := range h.open {
		if date.Of(time.Unix(at, 0)) == h.day {
			visit(&got.totals)
		}
	}
}

// sumToday returns today's totals without the rejected requests, and today's latencies.
func (h *history) sumToday() (admin.Today, histogram) {
	out := admin.Today{Day: h.day.String(), Incomplete: h.incomplete}
	var sum minute
	for at := h.day.Start(); !at.After(h.now); at = at.Add(time.Minute) {
		if m := h.findMinute(at); m != nil {
			sum.add(m)
		} else {
			out.Counting = true
		}
	}
	var bill billSum
	h.visitToday(func(t *dayTotals) { bill = bill.add(t.bill) })
	out.Payments, out.Paid, out.Requests = bill.payments, bill.paid.String(), sum.outcomes
	out.Refunds, out.Refunded = bill.refunds, bill.refunded.String()
	return out, sum.latency
}
