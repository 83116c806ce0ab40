package clearing_test

// This file tests returns while several parts lack an entry, and serial numbers that a bank uses again.

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
)

// wantNothingNew fails if the center's next list has a row that is not a copy.
func (w *country) wantNothingNew(why string) {
	w.t.Helper()
	list, _, err := w.regions[beijing].Bank().PlanList(w.t.Context())
	if w.must(err); !list.Copy && len(list.Payments) > 0 {
		w.t.Errorf("%s is new, but %s", list.Total, why)
	}
}

// matchToday matches a statement that covers only today.
func (w *country) matchToday(at federation.Region, rows ...bankfile.Entry) {
	w.t.Helper()
	today := date.Of(time.Now())
	for i := range rows {
		rows[i].Row = i + 2
	}
	s := &bankfile.Statement{Account: accountOf(at), From: today, Until: today, Entries: rows}
	c, err := w.regions[at].Bank().PlanMatch(w.t.Context(), s)
	w.must(err)
	w.put(at, c)
}

// TestErrorNamesNoMatchedPaymentsReturn: both parts have come back, first the 190.00 that was paid in a batch, and then
// the matched 200.00. Operators reverse the IDs that the errors name. The payee has nothing.
func TestErrorNamesNoMatchedPaymentsReturn(t *testing.T) {
	t.Parallel()
	for _, fee := range []money.Amount{0, 5_00} {
		t.Run(fee.String(), func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				reference := w.listTwoParts(0)
				batch := bankfile.Entry{Serial: "2", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
				w.must(w.match(beijing, beijing, batch, entry("3", "999999", 190_00-fee, reference),
					entry("4", "999999", 200_00-fee, reference)))
				for range 3 {
					x := w.findTransfer(beijing, chengdu)
					if x.Issue != ledger.IssueReturned {
						break
					}
					if rejected := w.tryReversal(beijing, reference); rejected != nil {
						at := slices.IndexFunc(x.Entries, func(e admin.BankEntry) bool {
							return strings.Contains(rejected.Error(), e.ID)
						})
						if at < 0 {
							w.t.Fatalf("the error names no return: %v", rejected)
						}
						w.t.Logf("the error names the return of %s", x.Entries[at].Amount)
						w.reverse(beijing, x.Entries[at].ID)
					}
				}
				if x := w.findTransfer(beijing, chengdu); x.Settled != "0.00" {
					w.t.Errorf("the payee has nothing, but the center shows %s as paid", x.Settled)
					w.wantList(beijing, "190.00 copy")
					w.must(w.match(beijing, beijing, entry("5", chengdu, -190_00, reference)))
					x = w.findTransfer(beijing, chengdu)
					w.t.Errorf("the payee has 190.00, but the center shows %s %s with the issue %q", x.State, x.Settled, x.Issue)
				}
			})
		})
	}
}

// TestResentPartMakesNoneOfTwoPendingPartsNew: the first part of 100.00 has come back, and the bank has sent it again.
// The listed 190.00 and 50.00 are still at the bank.
func TestResentPartMakesNoneOfTwoPendingPartsNew(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, beijing, chengdu, 100_00)
		w.owe(w.day, fuzhou, chengdu, 190_00)
		w.owe(w.day, xiamen, chengdu, 50_00)
		w.settle(five...)
		reference := w.findTransfer(beijing, chengdu).Reference
		w.wantList(beijing, "100.00")
		w.confirm(string(beijing), string(fuzhou), w.findTransfer(beijing, fuzhou))
		w.wantList(beijing, "190.00")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "50.00")
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", "999999", 100_00, reference),
			entry("3", chengdu, -100_00, reference)))
		_ = w.tryReversal(beijing, reference) // It may be rejected.
		w.wantNothingNew("the payee has 100.00, and the other 240.00 is pending")
	})
}

// TestResentPartMakesNoRelistedPartNew: the 190.00 has come back, was listed again, and is still at the bank. Then the
// 200.00 comes back too, and the bank sends it again.
func TestResentPartMakesNoRelistedPartNew(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("2", chengdu, -190_00, reference), entry("3", "999999", 190_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "190.00")
		passTime(24 * time.Hour)
		w.matchToday(beijing, entry("4", "999999", 200_00, reference), entry("5", chengdu, -200_00, reference))
		_ = w.tryReversal(beijing, reference) // It may be rejected.
		w.wantNothingNew("the payee has 200.00, and the other 190.00 is pending")
	})
}

// TestReturnIsNewAfterASplitPart: the bank has paid the 190.00 in two rows, and the first part of 200.00 has come back.
// Nothing is pending.
func TestReturnIsNewAfterASplitPart(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("2", chengdu, -100_00, reference), entry("3", chengdu, -90_00, reference),
			entry("4", "999999", 200_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "200.00")
	})
}

// TestReusedSerialAssignsTheOpenEntry: operators have taken out a credit of 400.00 that does not concern clearing. On
// the next day, a part of 200.00 arrives with the same serial and a cut reference, and they assign it.
func TestReusedSerialAssignsTheOpenEntry(t *testing.T) {
	t.Parallel()
	for _, from := range [][2]federation.Region{{xiamen, fuzhou}, {fuzhou, "999999"}} {
		withCenter(t, five, func(w *country) {
			w.owe(w.day, fuzhou, chengdu, 400_00)
			w.settle(five...)
			reference := w.findTransfer(beijing, fuzhou).Reference
			other := entry("1", from[0], 400_00, "其他往来")
			w.must(w.match(beijing, beijing, other))
			w.reverse(beijing, w.readStatement(beijing).Unidentified[0].ID)
			passTime(24 * time.Hour)
			w.must(w.match(beijing, beijing, other, entry("1", from[1], 200_00, reference[:12])))
			w.must(w.assignSerial(beijing, fuzhou, "1"))
			if x := w.findTransfer(beijing, fuzhou); x.Settled != "200.00" {
				w.t.Errorf("200.00 has arrived, but the center shows %s %s with the issue %q", x.State, x.Settled, x.Issue)
			}
			w.wantList(beijing, "200.00")
		})
	}
}

// TestEqualPartsWithOneSerialOnTwoAccounts: the region that has left has paid 200.00, and its successor pays the other
// 200.00 on the next day. Each bank numbers its own rows.
func TestEqualPartsWithOneSerialOnTwoAccounts(t *testing.T) {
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
		passTime(24 * time.Hour)
		half := entry("1", beijing, -200_00, reference)
		// The first half with another date would look the same, so the error must name the way out.
		if err := w.match(xiamen, xiamen, half); err == nil || !strings.Contains(err.Error(), "period without its day") {
			w.t.Fatalf("a statement that covers both days gets: %v", err)
		}
		w.matchToday(xiamen, half)
		w.wantList(xiamen, "")
	})
}

// TestPartResentInTwoRowsMakesNoPendingPartNew: the 200.00 has come back, and the bank has sent it again in two rows.
// The listed 190.00 is still at the bank.
func TestPartResentInTwoRowsMakesNoPendingPartNew(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("2", "999999", 200_00, reference), entry("3", chengdu, -120_00, reference),
			entry("4", chengdu, -80_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "190.00 copy")
	})
}

// TestPartResentAfterTheReversalIsNotNew: operators have accepted the return of the 200.00, and the next statement
// shows that the bank has sent it again. The listed 190.00 is still at the bank.
func TestPartResentAfterTheReversalIsNotNew(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("2", "999999", 200_00, reference)))
		w.reverse(beijing, reference)
		w.must(w.match(beijing, beijing, entry("3", chengdu, -200_00, reference)))
		w.wantList(beijing, "190.00 copy")
	})
}

// TestTransferResentFromABatchIsNotNew: a payment without its own row has come back, and the bank has sent it again on
// the next day.
func TestTransferResentFromABatchIsNotNew(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		back := entry("2", "999999", 400_00, reference)
		passTime(24 * time.Hour)
		w.must(w.match(fuzhou, fuzhou, back, entry("3", beijing, -400_00, reference)))
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "400.00 copy")
	})
}

// TestConfirmedBatchPartIsListedAfterItsReturn: operators have confirmed the transfer by hand, because the 190.00 was
// paid in a batch. That part comes back less a fee, and they do what the error says.
func TestConfirmedBatchPartIsListedAfterItsReturn(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.assignSerial(beijing, chengdu, "receipt 7"))
		w.must(w.match(beijing, beijing, entry("3", "999999", 185_00, reference)))
		if err := w.tryReversal(beijing, reference); err == nil || !strings.Contains(err.Error(), "confirmed by hand") {
			w.t.Fatalf("the error does not mention the confirmation: %v", err)
		}
		w.reverse(beijing, w.findEntry(w.findTransfer(beijing, chengdu), "3").ID)
		w.reverse(beijing, reference)
		w.wantList(beijing, "190.00 copy")
	})
}
