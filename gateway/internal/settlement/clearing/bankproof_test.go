package clearing_test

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
)

func (w *country) matchEmpty(at federation.Region, account string, from, until date.Date) error {
	s := &bankfile.Statement{Account: account, From: from, Until: until}
	c, err := w.regions[at].Bank().PlanMatch(w.t.Context(), s)
	if err != nil {
		return err
	}
	return w.try(at, c)
}

func (w *country) changeAccount(code federation.Region, number string) {
	m, prefix := w.findMember(code), federation.BankAliasPrefixes(code)[0]
	m.Aliases[slices.Index(m.Aliases, prefix+accountOf(code))] = prefix + number
	w.publishDirectory()
}

func (w *country) wantNotFinished(at, peer federation.Region) {
	w.t.Helper()
	x := w.findTransfer(at, peer)
	if (x.State == admin.TransferPaid || x.State == admin.TransferConfirmed) && x.Issue == "" &&
		len(w.readStatement(at).Unidentified) == 0 {
		w.wantAlarms(at)
		w.t.Errorf("%s shows %s %s without an issue or an alarm", at, x.State, x.Settled)
	}
}

// TestReturnLessAFeeLeavesTheWholeDebt: the bank keeps 5.00 of a return that has the reference.
func TestReturnLessAFeeLeavesTheWholeDebt(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 395_00, "退汇"+reference)))
		w.reverse(fuzhou, reference)
		w.wantState(fuzhou, beijing, "due 0.00")
		round := w.findTransfer(fuzhou, beijing).Round
		if _, err := w.regions[fuzhou].PlanConfirmation(w.t.Context(), round, beijing, 400_00, "1"); err == nil {
			w.t.Error("the returned payment confirms the transfer")
		}
		w.wantList(fuzhou, "400.00 copy")
		w.must(w.match(fuzhou, fuzhou, entry("3", beijing, -400_00, reference)))
		w.wantState(fuzhou, beijing, "paid 400.00")
		w.wantAlarms(fuzhou)
	})
}

// TestSecondReturnRevivesNoReturnedPayment: a return has no reference and lacks a fee. The second
// payment is returned too.
func TestSecondReturnRevivesNoReturnedPayment(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		rows := []bankfile.Entry{entry("1", beijing, -400_00, reference), entry("2", "999999", 395_00, "退汇")}
		w.must(w.match(fuzhou, fuzhou, rows...))
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "400.00 copy")
		rows = append(rows, entry("3", beijing, -400_00, reference), entry("4", "999999", 400_00, "退汇"+reference))
		w.must(w.match(fuzhou, fuzhou, rows...))
		w.wantNotFinished(fuzhou, beijing)
	})
}

// TestPayeeRevivesNoReturnedPayment: the payee sends a payment back without the reference, and takes out both
// entries. It sends the next one back with the reference. As the center, it must pass nothing on.
func TestPayeeRevivesNoReturnedPayment(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 400_00)
		w.settle(five...)
		reference := w.findTransfer(beijing, fuzhou).Reference
		w.must(w.match(beijing, beijing, entry("1", fuzhou, 400_00, reference), entry("2", fuzhou, -400_00, "退回")))
		w.reverse(beijing, reference)
		w.reverse(beijing, w.readStatement(beijing).Unidentified[0].ID)
		w.must(w.match(beijing, beijing, entry("3", fuzhou, 400_00, reference), entry("4", fuzhou, -400_00, reference)))
		w.wantNotFinished(beijing, fuzhou)
		w.wantList(beijing, "")
	})
}

// TestPaymentFromAFormerAccountIsACopy: the payer has paid from its former account, and matches the present one.
func TestPaymentFromAFormerAccountIsACopy(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"restore", "successor"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				w.owe(w.day, chengdu, beijing, 400_00)
				w.settle(five...)
				backup, at := w.regions[chengdu].group.Backup(), chengdu
				w.wantList(chengdu, "400.00") // paid from the first account
				if event == "restore" {
					w.restore(chengdu, backup)
				}
				if w.changeAccount(chengdu, "9555500001"); event == "successor" {
					w.leave(xiamen, chengdu)
					w.settle(five[:4]...)
					at = xiamen
				}
				today := date.Of(time.Now())
				w.must(w.matchEmpty(at, "9555500001", today-30, today))
				w.wantList(at, "400.00 copy")
			})
		})
	}
}

// TestPendingOrderOfALeftRegionIsACopy: the region's payment order is still at the bank when it leaves.
func TestPendingOrderOfALeftRegionIsACopy(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, chengdu, beijing, 400_00)
		w.settle(five...)
		w.wantList(chengdu, "400.00")
		w.work(five...)
		w.leave(xiamen, chengdu)
		w.settle(five[:4]...)
		w.must(w.match(xiamen, chengdu))
		w.wantList(xiamen, "400.00 copy")
	})
}

// TestSkippedPaymentIsACopy: the statement after a restore has the payment, in a row that is skipped.
func TestSkippedPaymentIsACopy(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"batch", "feeword"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				w.owe(w.day, beijing, chengdu, 400_00)
				w.owe(w.day, beijing, xiamen, 300_00)
				w.settle(five...)
				backup, today := w.regions[beijing].group.Backup(), date.Of(time.Now())
				list := w.wantList(beijing, "300.00 400.00")
				rows := []bankfile.Entry{{Serial: "1", Day: today, Amount: 700_00, Remark: "批量转账"}}
				if kind == "feeword" {
					rows = nil
					for i, p := range list.Payments {
						rows = append(rows, bankfile.Entry{
							Serial: strconv.Itoa(i), Day: today, Amount: w.parseAmount(p.Amount), Remark: p.Reference + " 免手续费",
						})
					}
				}
				w.restore(beijing, backup)
				w.must(w.match(beijing, beijing, rows...))
				w.wantList(beijing, "300.00 400.00 copy")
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
			withCountry(t, five, func(w *country) {
				w.data.Version = 0
				for _, code := range five {
					w.start(code, consensustest.Backup{})
					w.put(code, &ledger.Upgrade{Format: ledger.FormatCenter - 1})
					p := federation.BankAliasPrefixes(code)
					w.addAlias(code, p[0]+accountOf(code), p[1]+"测试医保基金", p[2]+"测试银行")
				}
				w.publishDirectory()
				w.owe(w.day, fuzhou, beijing, 400_00)
				passTime(10 * time.Minute)
				w.clearEverywhere()
				x := w.findTransfer(fuzhou, beijing) // Fuzhou pays this
				if kind != "unconfirmed" {
					w.confirm(x.To, x.From, x)
					w.clearEverywhere()
				}
				passTime(90 * 24 * time.Hour)
				for _, code := range five {
					w.put(code, &ledger.Upgrade{Format: ledger.FormatNewest})
				}
				if kind != "unconfirmed" {
					w.wantList(fuzhou, "")
					w.reverse(beijing, x.Reference)
					w.work(five...)
				}
				w.owe(date.Of(time.Now())-32, fuzhou, beijing, 70_00) // the office may pay this one as before, too
				w.clearEverywhere()
				passTime(time.Hour)
				w.wantList(fuzhou, "400.00 70.00 copy")
				passTime(time.Hour)
				w.owe(date.Of(time.Now())-33, fuzhou, beijing, 8_00)
				w.clearEverywhere()
				w.wantList(fuzhou, "8.00")
			})
		})
	}
}

// TestClosedAccountStopsNoPayment: the last statement reaches past the day on which the region has left.
// Then its account is closed, and the directory is renewed.
func TestClosedAccountStopsNoPayment(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, chengdu, beijing, 400_00)
		w.settle(five...)
		w.leave(xiamen, chengdu)
		w.settle(five[:4]...)
		passTime(5 * 24 * time.Hour)
		closed := date.Of(time.Now())
		passTime(2 * 24 * time.Hour)
		w.publishDirectory()
		if w.matchEmpty(xiamen, accountOf(chengdu), closed-60, closed) == nil {
			w.t.Error("a statement that ends before the directory in force is enough")
		}
		w.reverse(xiamen, w.wantList(xiamen, "").LeftOut[0].EN[:ledger.ReferenceLength])
		w.wantList(xiamen, "400.00 copy")
	})
}

// TestShortStatementsStopNoPayment: the bank exports one period at a time, such as a calendar year.
func TestShortStatementsStopNoPayment(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		first := date.Of(time.Now())
		passTime(20 * 24 * time.Hour)
		w.restore(fuzhou, w.regions[fuzhou].group.Backup())
		if w.matchEmpty(fuzhou, accountOf(fuzhou), first+11, date.Of(time.Now())) == nil {
			w.t.Error("a statement that lacks the first days is enough")
		}
		w.wantList(fuzhou, "")
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "400.00 copy")
	})
}

// withAgent lets the center owe Chengdu 400.00, of which it has received 100.00.
func withAgent(t *testing.T, test func(w *country, reference string)) {
	t.Helper()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 100_00)
		w.owe(w.day, xiamen, chengdu, 300_00)
		w.settle(five...)
		w.confirm(string(beijing), string(fuzhou), w.findTransfer(beijing, fuzhou))
		test(w, w.findTransfer(beijing, chengdu).Reference)
	})
}

// TestSecondPartRaisesNoAlarm: the office has just paid the rest from a list.
func TestSecondPartRaisesNoAlarm(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference)))
		w.wantAlarms(beijing)
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "300.00")
		w.wantAlarms(beijing)
	})
}

// TestPartCannotConfirmTheWhole: the agent confirms its part while the statement waits for approval.
func TestPartCannotConfirmTheWhole(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		round := w.findTransfer(beijing, chengdu).Round
		if _, err := w.regions[beijing].PlanConfirmation(w.t.Context(), round, chengdu, 400_00, "1"); err == nil {
			w.t.Error("the entry of a part confirms the whole transfer")
		}
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference)))
		w.wantList(beijing, "300.00")
	})
}

// TestLooseReturnAfterARestoreIsOpenWork: one statement has a payment and its return, both without the reference.
func TestLooseReturnAfterARestoreIsOpenWork(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, _ string) {
		backup := w.regions[fuzhou].group.Backup()
		w.wantList(fuzhou, "400.00")
		w.restore(fuzhou, backup)
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, "清算款"), entry("2", "999999", 400_00, "退汇")))
		round := w.findTransfer(fuzhou, beijing).Round
		c, err := w.regions[fuzhou].PlanConfirmation(w.t.Context(), round, beijing, 400_00, "1")
		w.must(err)
		w.put(fuzhou, c)
		w.wantNotFinished(fuzhou, beijing)
	})
}

// TestCopyNeverExceedsTheDebt: operators reverse a returned transfer, and also its payment's entry.
func TestCopyNeverExceedsTheDebt(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", "999999", 400_00, reference)))
		w.reverse(fuzhou, reference)
		payment := w.findTransfer(fuzhou, beijing).Entries[0].ID
		if _, err := w.regions[fuzhou].Bank().PlanReversal(w.t.Context(), payment); err == nil {
			w.t.Error("a return can count without its payment")
		}
		w.wantList(fuzhou, "400.00")
		w.wantList(fuzhou, "400.00 copy")
	})
}

// TestLooseReturnOfAFirstPartIsOpenWork: neither the first part nor its return has the reference.
func TestLooseReturnOfAFirstPartIsOpenWork(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "300.00")
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, "清算款"), entry("2", chengdu, -300_00, reference),
			entry("3", "999999", 100_00, "退汇")))
		round := w.findTransfer(beijing, chengdu).Round
		c, err := w.regions[beijing].PlanConfirmation(w.t.Context(), round, chengdu, 400_00, "1")
		w.must(err)
		w.put(beijing, c)
		w.wantNotFinished(beijing, chengdu)
	})
}
