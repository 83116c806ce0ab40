package bank_test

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
	"gongji/gateway/internal/simtest/countrytest"
)

// wantNothingNew fails if the center's next list has a row that is not a copy.
func wantNothingNew(w *countrytest.Country, why string) {
	w.T.Helper()
	list, _, err := w.Regions[beijing].Bank().PlanList(w.T.Context())
	if w.Must(err); !list.Copy && len(list.Payments) > 0 {
		w.T.Errorf("%s is new, but %s", list.Total, why)
	}
}

// matchToday matches a statement that covers only today.
func matchToday(w *countrytest.Country, at federation.Region, rows ...bankfile.Entry) {
	w.T.Helper()
	today := date.Of(time.Now())
	for i := range rows {
		rows[i].Row = i + 2
	}
	s := &bankfile.Statement{Account: countrytest.AccountOf(at), From: today, Until: today, Entries: rows}
	c, err := w.Regions[at].Bank().PlanMatch(w.T.Context(), s)
	w.Must(err)
	w.Put(at, c)
}

// TestErrorNamesNoMatchedPaymentsReturn: both parts have come back, first the 190.00 that was paid in a batch, and then
// the matched 200.00. Operators reverse the IDs that the errors name. The payee has nothing.
func TestErrorNamesNoMatchedPaymentsReturn(t *testing.T) {
	t.Parallel()
	for _, fee := range []money.Amount{0, 5_00} {
		t.Run(fee.String(), func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				reference := listTwoParts(w, 0)
				batch := bankfile.Entry{Serial: "2", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
				w.Must(w.Match(beijing, beijing, batch, entry("3", "999999", 190_00-fee, reference),
					entry("4", "999999", 200_00-fee, reference)))
				for range 3 {
					x := w.FindTransfer(beijing, chengdu)
					if x.Issue != ledger.IssueReturned {
						break
					}
					if rejected := tryReversal(w, beijing, reference); rejected != nil {
						at := slices.IndexFunc(x.Entries, func(e admin.BankEntry) bool {
							return strings.Contains(rejected.Error(), e.ID)
						})
						if at < 0 {
							w.T.Fatalf("the error names no return: %v", rejected)
						}
						w.T.Logf("the error names the return of %s", x.Entries[at].Amount)
						w.Reverse(beijing, x.Entries[at].ID)
					}
				}
				if x := w.FindTransfer(beijing, chengdu); x.Settled != "0.00" {
					w.T.Errorf("the payee has nothing, but the center shows %s as paid", x.Settled)
					w.WantList(beijing, "190.00 copy")
					w.Must(w.Match(beijing, beijing, entry("5", chengdu, -190_00, reference)))
					x = w.FindTransfer(beijing, chengdu)
					w.T.Errorf("the payee has 190.00, but the center shows %s %s with the issue %q", x.State, x.Settled, x.Issue)
				}
			})
		})
	}
}

// TestResentPartMakesNoneOfTwoPendingPartsNew: the first part of 100.00 has come back, and the bank has sent it again.
// The listed 190.00 and 50.00 are still at the bank.
func TestResentPartMakesNoneOfTwoPendingPartsNew(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, beijing, chengdu, 100_00)
		w.Owe(w.Day, fuzhou, chengdu, 190_00)
		w.Owe(w.Day, xiamen, chengdu, 50_00)
		w.Settle(five...)
		reference := w.FindTransfer(beijing, chengdu).Reference
		w.WantList(beijing, "100.00")
		w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
		w.WantList(beijing, "190.00")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "50.00")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", "999999", 100_00, reference),
			entry("3", chengdu, -100_00, reference)))
		_ = tryReversal(w, beijing, reference) // It may be rejected.
		wantNothingNew(w, "the payee has 100.00, and the other 240.00 is pending")
	})
}

// TestResentPartMakesNoRelistedPartNew: the 190.00 has come back, was listed again, and is still at the bank. Then the
// 200.00 comes back too, and the bank sends it again.
func TestResentPartMakesNoRelistedPartNew(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -190_00, reference), entry("3", "999999", 190_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "190.00")
		countrytest.PassTime(24 * time.Hour)
		matchToday(w, beijing, entry("4", "999999", 200_00, reference), entry("5", chengdu, -200_00, reference))
		_ = tryReversal(w, beijing, reference) // It may be rejected.
		wantNothingNew(w, "the payee has 200.00, and the other 190.00 is pending")
	})
}

// TestReturnIsNewAfterASplitPart: the bank has paid the 190.00 in two rows, and the first part of 200.00 has come back.
// Nothing is pending.
func TestReturnIsNewAfterASplitPart(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -100_00, reference), entry("3", chengdu, -90_00, reference),
			entry("4", "999999", 200_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "200.00")
	})
}

// TestReusedSerialAssignsTheOpenEntry: operators have taken out a credit of 400.00 that does not concern clearing. On
// the next day, a part of 200.00 arrives with the same serial and a cut reference, and they assign it.
func TestReusedSerialAssignsTheOpenEntry(t *testing.T) {
	t.Parallel()
	for _, from := range [][2]federation.Region{{xiamen, fuzhou}, {fuzhou, "999999"}} {
		countrytest.WithCenter(t, five, func(w *countrytest.Country) {
			w.Owe(w.Day, fuzhou, chengdu, 400_00)
			w.Settle(five...)
			reference := w.FindTransfer(beijing, fuzhou).Reference
			other := entry("1", from[0], 400_00, "其他往来")
			w.Must(w.Match(beijing, beijing, other))
			w.Reverse(beijing, w.ReadStatement(beijing).Unidentified[0].ID)
			countrytest.PassTime(24 * time.Hour)
			w.Must(w.Match(beijing, beijing, other, entry("1", from[1], 200_00, reference[:12])))
			w.Must(assignSerial(w, beijing, fuzhou, "1"))
			if x := w.FindTransfer(beijing, fuzhou); x.Settled != "200.00" {
				w.T.Errorf("200.00 has arrived, but the center shows %s %s with the issue %q", x.State, x.Settled, x.Issue)
			}
			w.WantList(beijing, "200.00")
		})
	}
}

// TestEqualPartsWithOneSerialOnTwoAccounts: the region that has left has paid 200.00, and its successor pays the other
// 200.00 on the next day. Each bank numbers its own rows.
func TestEqualPartsWithOneSerialOnTwoAccounts(t *testing.T) {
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
		countrytest.PassTime(24 * time.Hour)
		half := entry("1", beijing, -200_00, reference)
		// The first half with another date would look the same, so the error must name the way out.
		if err := w.Match(xiamen, xiamen, half); err == nil || !strings.Contains(err.Error(), "period without its day") {
			w.T.Fatalf("a statement that covers both days gets: %v", err)
		}
		matchToday(w, xiamen, half)
		w.WantList(xiamen, "")
	})
}

// TestPartResentInTwoRowsMakesNoPendingPartNew: the 200.00 has come back, and the bank has sent it again in two rows.
// The listed 190.00 is still at the bank.
func TestPartResentInTwoRowsMakesNoPendingPartNew(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("2", "999999", 200_00, reference), entry("3", chengdu, -120_00, reference),
			entry("4", chengdu, -80_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "190.00 copy")
	})
}

// TestPartResentAfterTheReversalIsNotNew: operators have accepted the return of the 200.00, and the next statement
// shows that the bank has sent it again. The listed 190.00 is still at the bank.
func TestPartResentAfterTheReversalIsNotNew(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("2", "999999", 200_00, reference)))
		w.Reverse(beijing, reference)
		w.Must(w.Match(beijing, beijing, entry("3", chengdu, -200_00, reference)))
		w.WantList(beijing, "190.00 copy")
	})
}

// TestTransferResentFromABatchIsNotNew: a payment without its own row has come back, and the bank has sent it again on
// the next day.
func TestTransferResentFromABatchIsNotNew(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		back := entry("2", "999999", 400_00, reference)
		countrytest.PassTime(24 * time.Hour)
		w.Must(w.Match(fuzhou, fuzhou, back, entry("3", beijing, -400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestConfirmedBatchPartIsListedAfterItsReturn: operators have confirmed the transfer by hand, because the 190.00 was
// paid in a batch. That part comes back less a fee, and they do what the error says.
func TestConfirmedBatchPartIsListedAfterItsReturn(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(assignSerial(w, beijing, chengdu, "receipt 7"))
		w.Must(w.Match(beijing, beijing, entry("3", "999999", 185_00, reference)))
		if err := tryReversal(w, beijing, reference); err == nil || !strings.Contains(err.Error(), "confirmed by hand") {
			w.T.Fatalf("the error does not mention the confirmation: %v", err)
		}
		w.Reverse(beijing, findEntry(w, w.FindTransfer(beijing, chengdu), "3").ID)
		w.Reverse(beijing, reference)
		w.WantList(beijing, "190.00 copy")
	})
}
