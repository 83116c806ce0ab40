package bank_test

// This file tests the return that an error names, and different rows that look like one.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestErrorNamesTheBatchPaymentsReturn: 100.00 has come back, and that return was accepted. Then all 400.00 was paid in
// a batch, and has come back too. Operators reverse the ID that the error names, so the payee still lacks 400.00.
func TestErrorNamesTheBatchPaymentsReturn(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", "999999", 100_00, reference)))
		w.Reverse(beijing, reference)
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "400.00")
		batch := bankfile.Entry{Serial: "3", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
		w.Must(w.Match(beijing, beijing, batch, entry("4", "999999", 400_00, reference)))
		for range 2 {
			x := w.FindTransfer(beijing, chengdu)
			if x.Issue != ledger.IssueReturned {
				break
			}
			if rejected := tryReversal(w, beijing, reference); rejected != nil {
				at := slices.IndexFunc(x.Entries, func(e admin.BankEntry) bool { return strings.Contains(rejected.Error(), e.ID) })
				if at < 0 {
					w.T.Fatalf("the error names no return: %v", rejected)
				}
				w.Reverse(beijing, x.Entries[at].ID)
			}
		}
		w.WantList(beijing, "400.00 copy")
	})
}

// TestEqualPartsOnTwoAccountsBothCount: the center has received 200.00 on its former account and on its new one.
func TestEqualPartsOnTwoAccountsBothCount(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		reference := w.FindTransfer(beijing, fuzhou).Reference
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 200_00, reference)))
		changeAccount(w, beijing, countrytest.AccountOf("555555"))
		countrytest.PassTime(24 * time.Hour)
		w.Must(w.Match(beijing, "555555", entry("2", fuzhou, 200_00, reference)))
		w.WantList(beijing, "400.00")
	})
}

// TestSuccessorPaysTheOtherHalf: the region that has left has paid 200.00, and its successor pays the other 200.00.
func TestSuccessorPaysTheOtherHalf(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, beijing, 400_00)
		w.Settle(five...)
		reference := w.FindTransfer(chengdu, beijing).Reference
		w.WantList(chengdu, "400.00")
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		w.Settle(five[:4]...)
		w.Must(w.Match(xiamen, chengdu, entry("1", beijing, -200_00, reference)))
		w.WantList(xiamen, "200.00 copy")
		w.Must(w.Match(xiamen, xiamen, entry("2", beijing, -200_00, reference)))
		w.WantList(xiamen, "")
	})
}

// TestSecondAttemptAtAnotherHourCounts: 400.00 was paid at 10:00 and has come back. It was paid again at 15:30 without
// the remark, which leaves the same balance.
func TestSecondAttemptAtAnotherHourCounts(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		first := entry(buildSerial("100000", "600.00"), beijing, -400_00, reference)
		back := entry(buildSerial("110500", "1000.00"), "999999", 400_00, reference)
		w.Must(w.Match(fuzhou, fuzhou, first, back))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00")
		second := entry(buildSerial("153000", "600.00"), beijing, -400_00, "")
		w.Must(w.Match(fuzhou, fuzhou, first, back, second))
		w.Must(assignSerial(w, fuzhou, beijing, second.Serial))
		w.WantList(fuzhou, "")
	})
}

// TestReturnedLargeExcessMakesNoPendingPartNew: the first part of 200.00 was sent twice, which is more than the whole
// transfer, and one has come back. The listed 190.00 is still at the bank.
func TestReturnedLargeExcessMakesNoPendingPartNew(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -200_00, reference), entry("2", chengdu, -200_00, reference),
			entry("3", chengdu, 200_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "190.00 copy")
	})
}
