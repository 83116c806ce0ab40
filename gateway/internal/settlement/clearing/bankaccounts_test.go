package clearing_test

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
)

// TestErrorNamesTheBatchPaymentsReturn: 100.00 has come back, and that return was accepted. Then all 400.00 was paid in
// a batch, and has come back too. Operators reverse the ID that the error names, so the payee still lacks 400.00.
func TestErrorNamesTheBatchPaymentsReturn(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", "999999", 100_00, reference)))
		w.reverse(beijing, reference)
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "400.00")
		batch := bankfile.Entry{Serial: "3", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
		w.must(w.match(beijing, beijing, batch, entry("4", "999999", 400_00, reference)))
		for range 2 {
			x := w.findTransfer(beijing, chengdu)
			if x.Issue != ledger.IssueReturned {
				break
			}
			if rejected := w.tryReversal(beijing, reference); rejected != nil {
				at := slices.IndexFunc(x.Entries, func(e admin.BankEntry) bool { return strings.Contains(rejected.Error(), e.ID) })
				if at < 0 {
					w.t.Fatalf("the error names no return: %v", rejected)
				}
				w.reverse(beijing, x.Entries[at].ID)
			}
		}
		w.wantList(beijing, "400.00 copy")
	})
}

// TestEqualPartsOnTwoAccountsBothCount: the center has received 200.00 on its former account and on its new one.
func TestEqualPartsOnTwoAccountsBothCount(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 400_00)
		w.settle(five...)
		reference := w.findTransfer(beijing, fuzhou).Reference
		w.must(w.match(beijing, beijing, entry("1", fuzhou, 200_00, reference)))
		w.changeAccount(beijing, accountOf("555555"))
		passTime(24 * time.Hour)
		w.must(w.match(beijing, "555555", entry("2", fuzhou, 200_00, reference)))
		w.wantList(beijing, "400.00")
	})
}

// TestSuccessorPaysTheOtherHalf: the region that has left has paid 200.00, and its successor pays the other 200.00.
func TestSuccessorPaysTheOtherHalf(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, chengdu, beijing, 400_00)
		w.settle(five...)
		reference := w.findTransfer(chengdu, beijing).Reference
		w.wantList(chengdu, "400.00")
		w.work(five...)
		w.leave(xiamen, chengdu)
		w.settle(five[:4]...)
		w.must(w.match(xiamen, chengdu, entry("1", beijing, -200_00, reference)))
		w.wantList(xiamen, "200.00 copy")
		w.must(w.match(xiamen, xiamen, entry("2", beijing, -200_00, reference)))
		w.wantList(xiamen, "")
	})
}

// TestSecondAttemptAtAnotherHourCounts: 400.00 was paid at 10:00 and has come back. It was paid again at 15:30 without
// the remark, which leaves the same balance.
func TestSecondAttemptAtAnotherHourCounts(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		first := entry(buildSerial("100000", "600.00"), beijing, -400_00, reference)
		back := entry(buildSerial("110500", "1000.00"), "999999", 400_00, reference)
		w.must(w.match(fuzhou, fuzhou, first, back))
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "400.00")
		second := entry(buildSerial("153000", "600.00"), beijing, -400_00, "")
		w.must(w.match(fuzhou, fuzhou, first, back, second))
		w.must(w.assignSerial(fuzhou, beijing, second.Serial))
		w.wantList(fuzhou, "")
	})
}

// TestReturnedLargeExcessMakesNoPendingPartNew: the first part of 200.00 was sent twice, which is more than the whole
// transfer, and one has come back. The listed 190.00 is still at the bank.
func TestReturnedLargeExcessMakesNoPendingPartNew(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("1", chengdu, -200_00, reference), entry("2", chengdu, -200_00, reference),
			entry("3", chengdu, 200_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "190.00 copy")
	})
}
