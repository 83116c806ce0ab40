package bank_test

// This file tests partial and excess returns while a part is pending, and further forms of one row.

import (
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestPartialReturnWhileAPartIsListed: the payee has sent back 100.00 of the matched 200.00, and the listed 190.00 is
// still at the bank. Operators do what the errors and the manual say.
func TestPartialReturnWhileAPartIsListed(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("3", chengdu, 100_00, reference)))
		x := w.FindTransfer(beijing, chengdu)
		payment, back := findEntry(w, x, "1").ID, findEntry(w, x, "3").ID
		if tryReversal(w, beijing, reference) != nil && tryReversal(w, beijing, payment) != nil {
			w.Reverse(beijing, back) // "Reverse the return's entry first."
			w.Reverse(beijing, payment)
		}
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -190_00, reference)))
		if findEntry(w, w.FindTransfer(beijing, chengdu), "1").Void { // A part of the copy has arrived.
			w.WantList(beijing, "200.00 copy")
			w.Must(assignSerial(w, beijing, chengdu, "1"))
		}
		if x = w.FindTransfer(beijing, chengdu); x.Settled != "290.00" {
			w.T.Errorf("the payee has 290.00, but the center shows %s %s with the issue %q", x.State, x.Settled, x.Issue)
		}
	})
}

// TestReturnRevivesNoOtherForm: the center has reversed a row of 400.00, and matched it again from an export with
// serial numbers. Then it sends that money back, so it has nothing to pass on.
func TestReturnRevivesNoOtherForm(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		reference := w.FindTransfer(beijing, fuzhou).Reference
		w.Must(w.Match(beijing, beijing, entry(buildSerial("100000", "400.00"), fuzhou, 400_00, reference)))
		w.Reverse(beijing, reference)
		again := entry("1", fuzhou, 400_00, reference)
		w.Must(w.Match(beijing, beijing, again))
		w.Must(w.Match(beijing, beijing, again, entry("2", fuzhou, -400_00, reference)))
		w.WantList(beijing, "")
	})
}

// TestEntryWithACoarserTimeCountsOnce: the center has received 200.00 at 10:00:37. The second export shows 10:00, or a
// day with 00:00:00.
func TestEntryWithACoarserTimeCountsOnce(t *testing.T) {
	t.Parallel()
	for _, clock := range []string{"100000", "000000"} {
		t.Run(clock, func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				w.Owe(w.Day, fuzhou, chengdu, 400_00)
				w.Settle(five...)
				reference := w.FindTransfer(beijing, fuzhou).Reference
				w.Must(w.Match(beijing, beijing, entry(buildSerial("100037", "200.00"), fuzhou, 200_00, reference)))
				_ = w.Match(beijing, beijing, entry(buildSerial(clock, "200.00"), fuzhou, 200_00, reference))
				w.WantList(beijing, "200.00")
			})
		})
	}
}

// TestEntryWithAnotherDayCountsOnce: the first export has only the transaction date, and the second also has the
// booking date, which is a day later.
func TestEntryWithAnotherDayCountsOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		row := entry("1", fuzhou, 200_00, w.FindTransfer(beijing, fuzhou).Reference)
		w.Must(w.Match(beijing, beijing, row))
		countrytest.PassTime(24 * time.Hour)
		row.Day++
		_ = w.Match(beijing, beijing, row) // It may be rejected.
		w.WantList(beijing, "200.00")
	})
}

// TestReturnedExcessMakesNoPendingPartNew: the first part of 100.00 was sent twice, and the payee has returned one of
// them. The listed 300.00 is still at the bank.
func TestReturnedExcessMakesNoPendingPartNew(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "300.00")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, -100_00, reference),
			entry("3", chengdu, 100_00, reference)))
		_ = tryReversal(w, beijing, reference) // It may be rejected.
		list, _, err := w.Regions[beijing].Bank().PlanList(w.T.Context())
		if w.Must(err); !list.Copy && len(list.Payments) > 0 {
			w.T.Errorf("%s is new, but the payee has 100.00, and 300.00 is pending", list.Total)
		}
	})
}

// TestReturnedBatchPaymentIsNotStuck: the whole transfer was paid in a batch and confirmed by hand, and has come back.
// No statement can show its payment, so the error must name the way out.
func TestReturnedBatchPaymentIsNotStuck(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(assignSerial(w, fuzhou, beijing, "receipt 7"))
		batch := bankfile.Entry{Serial: "1", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
		w.Must(w.Match(fuzhou, fuzhou, batch, entry("2", "999999", 400_00, reference)))
		back := findEntry(w, w.FindTransfer(fuzhou, beijing), "2").ID
		if rejected := tryReversal(w, fuzhou, reference); rejected != nil {
			if !strings.Contains(rejected.Error(), back) {
				w.T.Errorf("reverse says: %v; confirm says: %v", rejected, assignSerial(w, fuzhou, beijing, "1"))
			}
			w.Reverse(fuzhou, back)
			w.Reverse(fuzhou, reference)
		}
		w.WantList(fuzhou, "400.00 copy")
	})
}
