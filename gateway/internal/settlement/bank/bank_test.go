package bank_test

// This file follows transfers into payment lists and bank statements.

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/bank"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestEntryCountsOnce: overlapping statements, a confirmation by hand and a second export count nothing twice.
func TestEntryCountsOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.WantList(fuzhou, "400.00 copy")
		paid := entry("1", beijing, -400_00, "清算 "+strings.ToLower(reference[:9])+" "+reference[9:])
		fee := bankfile.Entry{Serial: "1", Day: paid.Day, Amount: 5_00, Remark: "手续费 " + reference}
		w.Must(w.Match(fuzhou, fuzhou, paid, fee, entry("2", "999999", -7_00, "医院结算")))
		w.WantList(fuzhou, "")
		w.Work(fuzhou)
		w.WantState(beijing, fuzhou, "paid 0.00")
		w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
		first := entry("7", fuzhou, 400_00, reference)
		w.Must(w.Match(beijing, beijing, first))
		w.Must(w.Match(beijing, beijing, first, entry("8", xiamen, 400_00, w.FindTransfer(xiamen, beijing).Reference)))
		w.WantState(beijing, fuzhou, "confirmed 400.00")
		w.WantState(beijing, xiamen, "confirmed 400.00")
		w.Work(beijing)
		w.WantState(fuzhou, beijing, "confirmed 400.00")
		w.WantAlarms(beijing)
		w.WantList(xiamen, "")
	})
}

// TestBadStatementChangesNothing: the error names the row and the cause.
func TestBadStatementChangesNothing(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		good, other := entry("1", fuzhou, 100_00, reference), entry("2", fuzhou, 300_00, reference)
		w.Must(w.Match(beijing, beijing, good))
		future := other
		future.Day++
		_, unkept := w.Regions[beijing].Bank().PlanMatch(w.T.Context(), countrytest.NewStatement(beijing, other), 3)
		before := fmt.Sprintf("%+v", w.ReadStatement(beijing))
		for want, err := range map[string]error{
			"Row 3 has no entry to keep":             unkept,
			"Row 1: the statement is for account":    w.Match(beijing, xiamen, other),
			"Row 3: the entry 2 is already in row 2": w.Match(beijing, beijing, other, other),
			"Row 2: the date " + future.Day.String(): w.Match(beijing, beijing, future),
		} {
			if e, ok := errors.AsType[*bank.Error](err); !ok || !strings.HasPrefix(e.Text.EN, want) || e.Text.ZH == "" {
				w.T.Errorf("%v, want %s", err, want)
			}
		}
		w.Must(w.Match(beijing, beijing, good, entry("3", stranger, 1, "利息"))) // it has nothing new
		if after := fmt.Sprintf("%+v", w.ReadStatement(beijing)); after != before {
			w.T.Errorf("the statement has changed:\n%s\n%s", before, after)
		}
	})
}

// TestIrregularEntriesAreOpenWork: double, returned and unidentified transfers keep an alarm open.
func TestIrregularEntriesAreOpenWork(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference), entry("2", fuzhou, 400_00, reference)))
		w.WantState(beijing, fuzhou, "confirmed 400.00")
		w.WantAlarms(beijing, ledger.AlarmBankDiffers)
		w.Must(w.Decide(beijing, "2", admin.AsPayment, reference))
		w.WantState(beijing, fuzhou, "confirmed 800.00 double")
		w.WantAlarms(beijing, ledger.AlarmBankDiffers)
		w.Must(w.Match(beijing, beijing, entry("3", fuzhou, -400_00, reference)))
		w.Must(w.Decide(beijing, "3", admin.AsReturn, reference))
		w.WantState(beijing, fuzhou, "confirmed 400.00")
		w.WantAlarms(beijing)
		w.Must(w.Match(beijing, beijing, entry("4", fuzhou, -400_00, reference)))
		w.WantState(beijing, fuzhou, "confirmed 400.00")
		w.WantAlarms(beijing, ledger.AlarmBankDiffers)
		w.Reverse(beijing, reference)
		w.Work(beijing)
		w.WantState(fuzhou, beijing, "due 0.00")
		w.WantAlarms(beijing)
		w.Must(w.Match(beijing, beijing, entry("a", xiamen, 400_00, reference),
			entry("b", fuzhou, 400_00, reference[:19]+"x")))
		loose := w.ReadStatement(beijing).Unidentified
		if w.WantAlarms(beijing, ledger.AlarmBankDiffers); len(loose) != 2 {
			w.T.Fatalf("%+v", loose)
		}
		c, err := w.Regions[beijing].PlanConfirmation(w.T.Context(), w.FindTransfer(beijing, fuzhou).Round, fuzhou, 400_00,
			"b")
		w.Must(err)
		w.Put(beijing, c)
		w.Reverse(beijing, w.ReadStatement(beijing).Unidentified[0].ID)
		w.WantState(beijing, fuzhou, "confirmed 400.00")
		w.WantAlarms(beijing)
	})
}

// TestReturnedTransferIsListedAgain: only after two operators have reversed it.
func TestReturnedTransferIsListedAgain(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 400_00, "退汇"+reference)))
		w.WantList(fuzhou, "")
		w.Reverse(fuzhou, reference)
		m, prefix := w.FindMember(beijing), federation.BankAliasPrefixes(beijing)[0]
		m.Aliases[slices.Index(m.Aliases, prefix+countrytest.AccountOf(beijing))] = prefix + "9555500001"
		w.PublishDirectory()
		if p := w.WantList(fuzhou, "400.00").Payments[0]; !p.AccountChanged || p.Account != "9555500001" {
			w.T.Errorf("%+v", p)
		}
		copied := w.WantList(fuzhou, "400.00 copy").Payments[0]
		w.Must(w.Decide(fuzhou, copied.Order, admin.AsCancel))
		if !copied.AccountChanged || !w.WantList(fuzhou, "400.00").Payments[0].AccountChanged {
			w.T.Error("an order that was never paid hides the changed account")
		}
		w.Must(w.Match(fuzhou, fuzhou, entry("3", beijing, -400_00, reference))) // to the former account
		wantOpen(w, fuzhou, "3 repeated")
		w.Must(w.Decide(fuzhou, "3", admin.AsPayment, reference))
		w.WantState(fuzhou, beijing, "paid 400.00")
	})
}

// TestBankEntryConfirmsOneTransfer: one entry cannot confirm two transfers, even in two requests that wait for
// approval together. A receipt without a payment raises an alarm, and can be reversed.
func TestBankEntryConfirmsOneTransfer(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, _ string) {
		x := w.FindTransfer(beijing, xiamen)
		second, err := w.Regions[beijing].PlanConfirmation(w.T.Context(), x.Round, fuzhou, 400_00, "ENTRY-0001")
		w.Must(err)
		first, err := w.Regions[beijing].PlanConfirmation(w.T.Context(), x.Round, xiamen, 400_00, "ENTRY-0001")
		w.Must(err)
		w.Put(beijing, first)
		if _, err = w.Regions[beijing].PlanConfirmation(w.T.Context(), x.Round, fuzhou, 400_00, "ENTRY-0001"); err == nil ||
			w.Try(beijing, second) == nil {
			w.T.Fatal("one entry confirms two transfers")
		}
		w.ClearEverywhere()
		countrytest.PassTime(4 * 24 * time.Hour)
		w.WantAlarms(xiamen, ledger.AlarmReceiptUnpaid)
		w.Reverse(beijing, x.Reference)
		w.ClearEverywhere()
		w.WantAlarms(xiamen)
		w.WantList(xiamen, "400.00")
		w.Put(beijing, second)
	})
}

// TestReassignedEntryCountsOnce: operators take an entry out of one transfer, and confirm another one with it.
func TestReassignedEntryCountsOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference)))
		w.Reverse(beijing, reference)
		c, err := w.Regions[beijing].PlanConfirmation(w.T.Context(), w.FindTransfer(beijing, xiamen).Round, xiamen, 400_00,
			"1")
		w.Must(err)
		w.Put(beijing, c)
		w.WantState(beijing, xiamen, "confirmed 400.00")
		w.WantState(beijing, fuzhou, "due 0.00")
	})
}

// TestKnownEntryConfirmsNothingElse: neither a return nor the payment that was returned confirms a transfer.
func TestKnownEntryConfirmsNothingElse(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, reference)))
		w.Reverse(fuzhou, reference)
		for _, serial := range []string{"1", "2"} {
			round := w.FindTransfer(fuzhou, beijing).Round
			if _, err := w.Regions[fuzhou].PlanConfirmation(w.T.Context(), round, beijing, 400_00, serial); err == nil {
				w.T.Errorf("the entry %s confirms a transfer that was returned", serial)
			}
		}
		w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
		w.ClearEverywhere()
		w.WantList(fuzhou, "") // the payee says that it has the money
	})
}

// TestStatementCorrectsAConfirmation: the bank has paid only a part of what was confirmed. An entry from before
// the transfer and another export of the same entry do not count. The alarm needs no run of the leader.
func TestStatementCorrectsAConfirmation(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Confirm(string(fuzhou), string(beijing), w.FindTransfer(fuzhou, beijing))
		part, early := entry("1", beijing, -100_00, reference), entry("0", beijing, -300_00, reference)
		early.Day = w.Day
		w.Must(w.Match(fuzhou, fuzhou, early, part))
		w.Must(w.Decide(fuzhou, "1", admin.AsPayment, reference))
		if err := w.Try(fuzhou, &ledger.ResolveAlarm{
			What: ledger.AlarmBankDiffers, ID: reference + "/partial",
			Reason: "seen",
		}); err != nil {
			w.T.Error("there is no alarm:", err)
		}
		part.Serial = "10:00/5.00"
		w.Must(w.Match(fuzhou, fuzhou, part))
		wantOpen(w, fuzhou, "0 unknown_reference", "10:00/5.00 repeated")
		w.Must(errors.Join(w.Decide(fuzhou, "0", admin.AsOther), w.Decide(fuzhou, part.Serial, admin.AsOther)))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "") // the rest may be missing only from the statement
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "300.00")
	})
}

// TestRestoredPayerListsNothingTwice: the restore loses the payment list, and the payee knows nothing yet.
func TestRestoredPayerListsNothingTwice(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		for _, code := range []federation.Region{fuzhou, xiamen} {
			backup := w.Regions[code].Group.Backup()
			w.WantList(code, "400.00")
			w.Restore(code, backup)
			if w.WantList(code, ""); !w.FindTransfer(code, beijing).PossiblyPaid {
				w.T.Error("the transfer is not marked")
			}
		}
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.WantList(fuzhou, "")
		w.Must(w.Match(xiamen, xiamen))
		w.WantList(xiamen, "")
		assumed := w.FindTransfer(xiamen, beijing).Orders[0].ID
		w.Must(w.Decide(xiamen, assumed, admin.AsCancel))
		w.Reverse(xiamen, assumed)
		w.WantList(xiamen, "")
		w.Must(w.Decide(xiamen, assumed, admin.AsCancel))
		w.WantList(xiamen, "400.00")
	})
}

// TestAgentPassesOnWhatItHasReceived: a late fen holds up only that fen, at the center and at an agent.
func TestAgentPassesOnWhatItHasReceived(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.AddAlias(fujian, "clearing:35")
		w.PublishDirectory()
		w.Work(five...)
		w.Owe(w.Day, chengdu, xiamen, 1_000_000_00)
		w.Owe(w.Day, fuzhou, xiamen, 1)
		w.Settle(five...)
		w.WantRounds(1)
		w.WantList(beijing, "")
		w.Confirm(string(beijing), string(chengdu), w.FindTransfer(beijing, chengdu))
		w.WantList(beijing, "1000000.00")
		w.Confirm(string(fujian), string(beijing), w.FindTransfer(fujian, beijing))
		if list := w.WantList(fujian, "1000000.00"); !list.Payments[0].Part || len(list.LeftOut) != 1 {
			w.T.Errorf("%+v", list)
		}
		w.Confirm(string(fujian), string(fuzhou), w.FindTransfer(fujian, fuzhou))
		w.WantList(fujian, "0.01")
	})
}
