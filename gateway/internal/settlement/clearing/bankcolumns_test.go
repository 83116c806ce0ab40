package clearing_test

// This file tests partial and excess returns while a part is pending, and further forms of one row.

import (
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/bankfile"
)

// TestPartialReturnWhileAPartIsListed: the payee has sent back 100.00 of the matched 200.00, and the listed 190.00 is
// still at the bank. Operators do what the errors and the manual say.
func TestPartialReturnWhileAPartIsListed(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("3", chengdu, 100_00, reference)))
		x := w.findTransfer(beijing, chengdu)
		payment, back := w.findEntry(x, "1").ID, w.findEntry(x, "3").ID
		if w.tryReversal(beijing, reference) != nil && w.tryReversal(beijing, payment) != nil {
			w.reverse(beijing, back) // "Reverse the return's entry first."
			w.reverse(beijing, payment)
		}
		w.must(w.match(beijing, beijing, entry("2", chengdu, -190_00, reference)))
		if w.findEntry(w.findTransfer(beijing, chengdu), "1").Void { // A part of the copy has arrived.
			w.wantList(beijing, "200.00 copy")
			w.must(w.assignSerial(beijing, chengdu, "1"))
		}
		if x = w.findTransfer(beijing, chengdu); x.Settled != "290.00" {
			w.t.Errorf("the payee has 290.00, but the center shows %s %s with the issue %q", x.State, x.Settled, x.Issue)
		}
	})
}

// TestReturnRevivesNoOtherForm: the center has reversed a row of 400.00, and matched it again from an export with
// serial numbers. Then it sends that money back, so it has nothing to pass on.
func TestReturnRevivesNoOtherForm(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 400_00)
		w.settle(five...)
		reference := w.findTransfer(beijing, fuzhou).Reference
		w.must(w.match(beijing, beijing, entry(buildSerial("100000", "400.00"), fuzhou, 400_00, reference)))
		w.reverse(beijing, reference)
		again := entry("1", fuzhou, 400_00, reference)
		w.must(w.match(beijing, beijing, again))
		w.must(w.match(beijing, beijing, again, entry("2", fuzhou, -400_00, reference)))
		w.wantList(beijing, "")
	})
}

// TestEntryWithACoarserTimeCountsOnce: the center has received 200.00 at 10:00:37. The second export shows 10:00, or a
// day with 00:00:00.
func TestEntryWithACoarserTimeCountsOnce(t *testing.T) {
	t.Parallel()
	for _, clock := range []string{"100000", "000000"} {
		t.Run(clock, func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				w.owe(w.day, fuzhou, chengdu, 400_00)
				w.settle(five...)
				reference := w.findTransfer(beijing, fuzhou).Reference
				w.must(w.match(beijing, beijing, entry(buildSerial("100037", "200.00"), fuzhou, 200_00, reference)))
				_ = w.match(beijing, beijing, entry(buildSerial(clock, "200.00"), fuzhou, 200_00, reference))
				w.wantList(beijing, "200.00")
			})
		})
	}
}

// TestEntryWithAnotherDayCountsOnce: the first export has only the transaction date, and the second also has the
// booking date, which is a day later.
func TestEntryWithAnotherDayCountsOnce(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 400_00)
		w.settle(five...)
		row := entry("1", fuzhou, 200_00, w.findTransfer(beijing, fuzhou).Reference)
		w.must(w.match(beijing, beijing, row))
		passTime(24 * time.Hour)
		row.Day++
		_ = w.match(beijing, beijing, row) // It may be rejected.
		w.wantList(beijing, "200.00")
	})
}

// TestReturnedExcessMakesNoPendingPartNew: the first part of 100.00 was sent twice, and the payee has returned one of
// them. The listed 300.00 is still at the bank.
func TestReturnedExcessMakesNoPendingPartNew(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "300.00")
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, -100_00, reference),
			entry("3", chengdu, 100_00, reference)))
		_ = w.tryReversal(beijing, reference) // It may be rejected.
		list, _, err := w.regions[beijing].Bank().PlanList(w.t.Context())
		if w.must(err); !list.Copy && len(list.Payments) > 0 {
			w.t.Errorf("%s is new, but the payee has 100.00, and 300.00 is pending", list.Total)
		}
	})
}

// TestReturnedBatchPaymentIsNotStuck: the whole transfer was paid in a batch and confirmed by hand, and has come back.
// No statement can show its payment, so the error must name the way out.
func TestReturnedBatchPaymentIsNotStuck(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.assignSerial(fuzhou, beijing, "receipt 7"))
		batch := bankfile.Entry{Serial: "1", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
		w.must(w.match(fuzhou, fuzhou, batch, entry("2", "999999", 400_00, reference)))
		back := w.findEntry(w.findTransfer(fuzhou, beijing), "2").ID
		if rejected := w.tryReversal(fuzhou, reference); rejected != nil {
			if !strings.Contains(rejected.Error(), back) {
				w.t.Errorf("reverse says: %v; confirm says: %v", rejected, w.assignSerial(fuzhou, beijing, "1"))
			}
			w.reverse(fuzhou, back)
			w.reverse(fuzhou, reference)
		}
		w.wantList(fuzhou, "400.00 copy")
	})
}
