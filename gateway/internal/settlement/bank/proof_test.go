package bank_test

// This file tests what a bank statement cannot prove: fees, lost references, other accounts and lost records.

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

func matchEmpty(w *countrytest.Country, at federation.Region, account string, from, until date.Date) error {
	s := &bankfile.Statement{Account: account, From: from, Until: until}
	c, err := w.Regions[at].Bank().PlanMatch(w.T.Context(), s)
	if err != nil {
		return err
	}
	return w.Try(at, c)
}

func changeAccount(w *countrytest.Country, code federation.Region, number string) {
	m, prefix := w.FindMember(code), federation.BankAliasPrefixes(code)[0]
	m.Aliases[slices.Index(m.Aliases, prefix+countrytest.AccountOf(code))] = prefix + number
	w.PublishDirectory()
}

func wantNotFinished(w *countrytest.Country, at, peer federation.Region) {
	w.T.Helper()
	x := w.FindTransfer(at, peer)
	if (x.State == admin.TransferPaid || x.State == admin.TransferConfirmed) && x.Issue == "" &&
		len(w.ReadStatement(at).Unidentified) == 0 {
		w.WantAlarms(at)
		w.T.Errorf("%s shows %s %s without an issue or an alarm", at, x.State, x.Settled)
	}
}

// TestReturnLessAFeeLeavesTheWholeDebt: the bank keeps 5.00 of a return that has the reference.
func TestReturnLessAFeeLeavesTheWholeDebt(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 395_00, "退汇"+reference)))
		w.Reverse(fuzhou, reference)
		w.WantState(fuzhou, beijing, "due 0.00")
		round := w.FindTransfer(fuzhou, beijing).Round
		if _, err := w.Regions[fuzhou].PlanConfirmation(w.T.Context(), round, beijing, 400_00, "1"); err == nil {
			w.T.Error("the returned payment confirms the transfer")
		}
		w.WantList(fuzhou, "400.00 copy")
		w.Must(w.Match(fuzhou, fuzhou, entry("3", beijing, -400_00, reference)))
		w.WantState(fuzhou, beijing, "paid 400.00")
		w.WantAlarms(fuzhou)
	})
}

// TestSecondReturnRevivesNoReturnedPayment: a return has no reference and lacks a fee. The second
// payment is returned too.
func TestSecondReturnRevivesNoReturnedPayment(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		rows := []bankfile.Entry{entry("1", beijing, -400_00, reference), entry("2", "999999", 395_00, "退汇")}
		w.Must(w.Match(fuzhou, fuzhou, rows...))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
		rows = append(rows, entry("3", beijing, -400_00, reference), entry("4", "999999", 400_00, "退汇"+reference))
		w.Must(w.Match(fuzhou, fuzhou, rows...))
		wantNotFinished(w, fuzhou, beijing)
	})
}

// TestPayeeRevivesNoReturnedPayment: the payee sends a payment back without the reference, and takes out both
// entries. It sends the next one back with the reference. As the center, it must pass nothing on.
func TestPayeeRevivesNoReturnedPayment(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		reference := w.FindTransfer(beijing, fuzhou).Reference
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference), entry("2", fuzhou, -400_00, "退回")))
		w.Reverse(beijing, reference)
		w.Reverse(beijing, w.ReadStatement(beijing).Unidentified[0].ID)
		w.Must(w.Match(beijing, beijing, entry("3", fuzhou, 400_00, reference), entry("4", fuzhou, -400_00, reference)))
		wantNotFinished(w, beijing, fuzhou)
		w.WantList(beijing, "")
	})
}

// TestPaymentFromAFormerAccountIsACopy: the payer has paid from its former account, and matches the present one.
func TestPaymentFromAFormerAccountIsACopy(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"restore", "successor"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				w.Owe(w.Day, chengdu, beijing, 400_00)
				w.Settle(five...)
				backup, at := w.Regions[chengdu].Group.Backup(), chengdu
				w.WantList(chengdu, "400.00") // paid from the first account
				if event == "restore" {
					w.Restore(chengdu, backup)
				}
				if changeAccount(w, chengdu, "9555500001"); event == "successor" {
					w.Leave(xiamen, chengdu)
					w.Settle(five[:4]...)
					at = xiamen
				}
				today := date.Of(time.Now())
				w.Must(matchEmpty(w, at, "9555500001", today-30, today))
				w.WantList(at, "400.00 copy")
			})
		})
	}
}

// TestPendingOrderOfALeftRegionIsACopy: the region's payment order is still at the bank when it leaves.
func TestPendingOrderOfALeftRegionIsACopy(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, beijing, 400_00)
		w.Settle(five...)
		w.WantList(chengdu, "400.00")
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		w.Settle(five[:4]...)
		w.Must(w.Match(xiamen, chengdu))
		w.WantList(xiamen, "400.00 copy")
	})
}

// TestSkippedPaymentIsACopy: the statement after a restore has the payment, in a row that is skipped.
func TestSkippedPaymentIsACopy(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"batch", "feeword"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				w.Owe(w.Day, beijing, chengdu, 400_00)
				w.Owe(w.Day, beijing, xiamen, 300_00)
				w.Settle(five...)
				backup, today := w.Regions[beijing].Group.Backup(), date.Of(time.Now())
				list := w.WantList(beijing, "300.00 400.00")
				rows := []bankfile.Entry{{Serial: "1", Day: today, Amount: 700_00, Remark: "批量转账"}}
				if kind == "feeword" {
					rows = nil
					for i, p := range list.Payments {
						rows = append(rows, bankfile.Entry{
							Serial: strconv.Itoa(i), Day: today, Amount: w.ParseAmount(p.Amount), Remark: p.Reference + " 免手续费",
						})
					}
				}
				w.Restore(beijing, backup)
				w.Must(w.Match(beijing, beijing, rows...))
				w.WantList(beijing, "300.00 400.00 copy")
			})
		})
	}
}

// TestTransferFromBeforeTheUpgradeIsACopy: the office has paid a round before it had payment lists.
func TestTransferFromBeforeTheUpgradeIsACopy(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"unconfirmed", "payee reverses"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			countrytest.Run(t, five, func(w *countrytest.Country) {
				w.Data.Version = 0
				for _, code := range five {
					w.Start(code, consensustest.Backup{})
					w.Put(code, &ledger.Upgrade{Format: ledger.FormatCenter - 1})
					p := federation.BankAliasPrefixes(code)
					w.AddAlias(code, p[0]+countrytest.AccountOf(code), p[1]+"测试医保基金", p[2]+"测试银行")
				}
				w.PublishDirectory()
				w.Owe(w.Day, fuzhou, beijing, 400_00)
				countrytest.PassTime(10 * time.Minute)
				w.ClearEverywhere()
				x := w.FindTransfer(fuzhou, beijing) // Fuzhou pays this
				if kind != "unconfirmed" {
					w.Confirm(x.To, x.From, x)
					w.ClearEverywhere()
				}
				countrytest.PassTime(90 * 24 * time.Hour)
				for _, code := range five {
					w.Put(code, &ledger.Upgrade{Format: ledger.FormatNewest})
				}
				if kind != "unconfirmed" {
					w.WantList(fuzhou, "")
					w.Reverse(beijing, x.Reference)
					w.Work(five...)
				}
				w.Owe(date.Of(time.Now())-32, fuzhou, beijing, 70_00) // the office may pay this one as before, too
				w.ClearEverywhere()
				countrytest.PassTime(time.Hour)
				w.WantList(fuzhou, "400.00 70.00 copy")
				countrytest.PassTime(time.Hour)
				w.Owe(date.Of(time.Now())-33, fuzhou, beijing, 8_00)
				w.ClearEverywhere()
				w.WantList(fuzhou, "8.00")
			})
		})
	}
}

// TestClosedAccountStopsNoPayment: the last statement reaches past the day on which the region has left.
// Then its account is closed, and the directory is renewed.
func TestClosedAccountStopsNoPayment(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, beijing, 400_00)
		w.Settle(five...)
		w.Leave(xiamen, chengdu)
		w.Settle(five[:4]...)
		countrytest.PassTime(5 * 24 * time.Hour)
		closed := date.Of(time.Now())
		countrytest.PassTime(2 * 24 * time.Hour)
		w.PublishDirectory()
		if matchEmpty(w, xiamen, countrytest.AccountOf(chengdu), closed-60, closed) == nil {
			w.T.Error("a statement that ends before the directory in force is enough")
		}
		w.Reverse(xiamen, w.WantList(xiamen, "").LeftOut[0].EN[:ledger.ReferenceLength])
		w.WantList(xiamen, "400.00 copy")
	})
}

// TestShortStatementsStopNoPayment: the bank exports one period at a time, such as a calendar year.
func TestShortStatementsStopNoPayment(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		first := date.Of(time.Now())
		countrytest.PassTime(20 * 24 * time.Hour)
		w.Restore(fuzhou, w.Regions[fuzhou].Group.Backup())
		if matchEmpty(w, fuzhou, countrytest.AccountOf(fuzhou), first+11, date.Of(time.Now())) == nil {
			w.T.Error("a statement that lacks the first days is enough")
		}
		w.WantList(fuzhou, "")
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// withAgent lets the center owe Chengdu 400.00, of which it has received 100.00.
func withAgent(t *testing.T, test func(w *countrytest.Country, reference string)) {
	t.Helper()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 100_00)
		w.Owe(w.Day, xiamen, chengdu, 300_00)
		w.Settle(five...)
		w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
		test(w, w.FindTransfer(beijing, chengdu).Reference)
	})
}

// TestSecondPartRaisesNoAlarm: the office has just paid the rest from a list.
func TestSecondPartRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference)))
		w.WantAlarms(beijing)
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "300.00")
		w.WantAlarms(beijing)
	})
}

// TestPartCannotConfirmTheWhole: the agent confirms its part while the statement waits for approval.
func TestPartCannotConfirmTheWhole(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		round := w.FindTransfer(beijing, chengdu).Round
		if _, err := w.Regions[beijing].PlanConfirmation(w.T.Context(), round, chengdu, 400_00, "1"); err == nil {
			w.T.Error("the entry of a part confirms the whole transfer")
		}
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference)))
		w.WantList(beijing, "300.00")
	})
}

// TestLooseReturnAfterARestoreIsOpenWork: one statement has a payment and its return, both without the reference.
func TestLooseReturnAfterARestoreIsOpenWork(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, _ string) {
		backup := w.Regions[fuzhou].Group.Backup()
		w.WantList(fuzhou, "400.00")
		w.Restore(fuzhou, backup)
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, "清算款"), entry("2", "999999", 400_00, "退汇")))
		round := w.FindTransfer(fuzhou, beijing).Round
		c, err := w.Regions[fuzhou].PlanConfirmation(w.T.Context(), round, beijing, 400_00, "1")
		w.Must(err)
		w.Put(fuzhou, c)
		wantNotFinished(w, fuzhou, beijing)
	})
}

// TestCopyNeverExceedsTheDebt: operators reverse a returned transfer, and also its payment's entry.
func TestCopyNeverExceedsTheDebt(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 400_00, reference)))
		w.Reverse(fuzhou, reference)
		payment := w.FindTransfer(fuzhou, beijing).Entries[0].ID
		if _, err := w.Regions[fuzhou].Bank().PlanReversal(w.T.Context(), payment); err == nil {
			w.T.Error("a return can count without its payment")
		}
		w.WantList(fuzhou, "400.00")
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestLooseReturnOfAFirstPartIsOpenWork: neither the first part nor its return has the reference.
func TestLooseReturnOfAFirstPartIsOpenWork(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "300.00")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, "清算款"), entry("2", chengdu, -300_00, reference),
			entry("3", "999999", 100_00, "退汇")))
		round := w.FindTransfer(beijing, chengdu).Round
		c, err := w.Regions[beijing].PlanConfirmation(w.T.Context(), round, chengdu, 400_00, "1")
		w.Must(err)
		w.Put(beijing, c)
		wantNotFinished(w, beijing, chengdu)
	})
}
