package bank_test

// This file tests rows whose serial or remark differs between exports, and returns of payments that do not count yet.

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/simtest/countrytest"
)

// buildSerial returns the serial of today's row in an export without serial numbers.
func buildSerial(clock, balance string) string {
	return date.Of(time.Now()).String() + "T" + clock + "/" + balance
}

// TestEntryWithAndWithoutATimeCountsOnce: the center has received 200.00. Neither export has serial numbers, and only
// the first has the time.
func TestEntryWithAndWithoutATimeCountsOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		reference := w.FindTransfer(beijing, fuzhou).Reference
		w.Must(w.Match(beijing, beijing, entry(buildSerial("100000", "200.00"), fuzhou, 200_00, reference)))
		_ = w.Match(beijing, beijing, entry(buildSerial("", "200.00"), fuzhou, 200_00, reference)) // It may be rejected.
		w.WantList(beijing, "200.00")
	})
}

// TestEntryWithAndWithoutASerialCountsOnce: the center has received 200.00 with a cut reference. Only its second export
// has serial numbers.
func TestEntryWithAndWithoutASerialCountsOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		cut, built := w.FindTransfer(beijing, fuzhou).Reference[:12], buildSerial("100000", "200.00")
		w.Must(w.Match(beijing, beijing, entry(built, fuzhou, 200_00, cut)))
		w.Must(assignSerial(w, beijing, fuzhou, built))
		if w.Match(beijing, beijing, entry("1", fuzhou, 200_00, cut)) == nil {
			w.T.Error("the second export is accepted, so its row can be assigned too")
		}
		w.WantList(beijing, "200.00")
	})
}

// TestRemarkRevivesNoReturnedPayment: 400.00 has come back less 5.00. Only the second export has the remarks.
func TestRemarkRevivesNoReturnedPayment(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, ""), entry("2", "999999", 395_00, "")))
		w.Must(assignSerial(w, fuzhou, beijing, "1"))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
		_ = w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 395_00, "退汇"))
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestReturnedExcessIsNotStuck: the center has paid both parts, and by mistake also all 390.00 with a cut reference.
// That payment has come back.
func TestReturnedExcessIsNotStuck(t *testing.T) {
	t.Parallel()
	for _, back := range []money.Amount{390_00, 385_00} {
		t.Run(back.String(), func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				reference := listTwoParts(w, 0)
				w.Must(w.Match(beijing, beijing, entry("2", chengdu, -390_00, reference[:12]),
					entry("3", chengdu, -190_00, reference)))
				w.Must(w.Match(beijing, beijing, entry("4", chengdu, back, reference)))
				rejected := tryReversal(w, beijing, reference)
				if err := assignSerial(w, beijing, chengdu, "2"); err != nil {
					w.T.Fatalf("reverse says: %v; confirm says: %v", rejected, err)
				}
				if w.FindTransfer(beijing, chengdu).Issue != "" {
					w.Reverse(beijing, reference)
				}
				if x := w.FindTransfer(beijing, chengdu); x.Settled != "390.00" || x.Issue != "" {
					w.T.Errorf("the payee has 390.00: %+v", x)
				}
				w.WantList(beijing, "")
			})
		})
	}
}

// TestAnyUnmatchedPartMayHaveComeBack: 200.00 has arrived. No entry shows the later parts, and the first of them has
// come back less 5.00.
func TestAnyUnmatchedPartMayHaveComeBack(t *testing.T) {
	t.Parallel()
	for name, parts := range map[string][]money.Amount{"middle": {190_00, 50_00}, "equal": {200_00}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				payers := []federation.Region{fuzhou, xiamen}
				for i, part := range parts {
					w.Owe(w.Day, payers[i], chengdu, part)
				}
				w.Owe(w.Day, beijing, chengdu, 200_00)
				w.Settle(five...)
				reference := w.FindTransfer(beijing, chengdu).Reference
				w.WantList(beijing, "200.00")
				w.Must(w.Match(beijing, beijing, entry("1", chengdu, -200_00, reference)))
				for i, part := range parts {
					w.Confirm(string(beijing), string(payers[i]), w.FindTransfer(beijing, payers[i]))
					w.WantList(beijing, part.String())
				}
				w.Must(w.Match(beijing, beijing, entry("3", "999999", parts[0]-5_00, reference)))
				if tryReversal(w, beijing, reference) == nil && findEntry(w, w.FindTransfer(beijing, chengdu), "1").Void {
					w.T.Error("the reversal takes out the 200.00 that has arrived")
				}
			})
		})
	}
}

// TestConfirmedBatchPartLeadsToTheCopy: the 190.00 was paid in a batch and confirmed by hand, and has come back less
// 5.00. Operators reverse the return's ID, as the error tells them.
func TestConfirmedBatchPartLeadsToTheCopy(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(assignSerial(w, beijing, chengdu, "receipt 7"))
		batch := bankfile.Entry{Serial: "2", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
		w.Must(w.Match(beijing, beijing, batch, entry("3", "999999", 185_00, reference)))
		w.Reverse(beijing, findEntry(w, w.FindTransfer(beijing, chengdu), "3").ID)
		list, _, err := w.Regions[beijing].Bank().PlanList(w.T.Context())
		if w.Must(err); len(list.Payments)+len(list.LeftOut) == 0 {
			w.T.Error("the payee lacks 190.00, but the list neither has it nor says why")
		}
	})
}
