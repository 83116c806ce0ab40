package adaptertest

// This file checks that a core's list of entries agrees with the calls that were made: a region compares both each day.

import (
	"fmt"
	"time"

	"gongji/adapters"
)

func checkEntries(r *conformRun) {
	day := r.o.Clock()
	r.hold("h", 100, 0, success(100))
	r.capture("c", "h", 100, success(0))
	r.refund("f", "h", 100, success(0))
	r.hold("h2", 10, 0, success(10))
	r.release("r", "h2", success(0))
	type line struct {
		kind adapters.Kind
		ref  string
	}
	found := map[line][]int64{}
	visit := func(m adapters.Movement) {
		at := line{m.Kind, m.Ref}
		found[at] = append(found[at], m.Amount)
	}
	r.readEntries(day, visit)
	if today := r.o.Clock(); !sameDay(day, today) { // the check began before midnight
		r.readEntries(today, visit)
	}
	want := map[line]int64{
		{adapters.KindHold, r.ref("h")}: 100, {adapters.KindCapture, r.ref("h")}: 100,
		{adapters.KindRefund, r.ref("f")}: 100,
		{adapters.KindHold, r.ref("h2")}:  10, {adapters.KindRelease, r.ref("h2")}: 10,
	}
	for at, amount := range want {
		if got := found[at]; r.err == nil && (len(got) != 1 || got[0] != amount) {
			r.err = newPhrase("the %s of %d fen is listed in the entries as %v", "明细中 %s %d 分记为 %v", at.kind, amount, got)
		}
	}
}

// readEntries reads all pages of a day.
func (r *conformRun) readEntries(day time.Time, visit func(m adapters.Movement)) {
	const pagesMax = 10_000
	cursor, last := "", time.Time{}
	for range pagesMax {
		if r.err != nil {
			return
		}
		var page []adapters.Movement
		var next string
		err := r.repeatCall(func() error {
			var err error
			page, next, err = r.core.Entries(r.ctx, day, cursor)
			return err
		})
		if err != nil {
			r.err = fmt.Errorf("entries: %w", err)
			return
		}
		if len(page) > adapters.EntriesMax {
			r.err = newPhrase("a page has %d entries, which exceeds the limit", "一页明细有 %d 条", len(page))
			return
		}
		for _, m := range page {
			if m.At.Before(last) || !sameDay(m.At, day) {
				r.err = newPhrase("an entry of %s is out of order or belongs to another day", "%s 的明细次序不对，或不属于当日",
					m.At.Format(time.RFC3339))
				return
			}
			last = m.At
			visit(m)
		}
		if next == "" {
			return
		}
		cursor = next
	}
	r.err = newPhrase("the entries did not end after %d pages", "明细读了 %d 页仍未结束", pagesMax)
}
