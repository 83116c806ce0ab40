package center_test

// This file tests corrections, mergers and reversals that can stop a settlement, or lose or double money.

import (
	"strconv"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestReversalBeforeTheReturnPaysOnce: the bank reports a return by phone. Operators reverse the transfer and pay it
// again, and only the next statement shows the return.
func TestReversalBeforeTheReturnPaysOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		first := countrytest.NewEntry("1", beijing, -400_00, reference)
		w.Must(w.Match(fuzhou, fuzhou, first))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy") // no statement shows the return yet
		w.Must(w.Match(fuzhou, fuzhou, first, countrytest.NewEntry("2", beijing, 400_00, reference),
			countrytest.NewEntry("3", beijing, -400_00, reference)))
		if x := w.FindTransfer(fuzhou, beijing); x.Issue == ledger.IssueReturned {
			w.T.Errorf("the payee has 400.00, but the transfer is %s, settled %s, %s", x.State, x.Settled, x.Issue)
			w.Reverse(fuzhou, reference) // as the payment list advises
		}
		w.WantList(fuzhou, "")
	})
}

// TestReturnsInAnyOrderMatchTheBank: operators reverse the payments before a statement shows their return. The
// transfer then has the sum of the bank's entries. The rest is listed only as a copy, because it may have been paid.
func TestReturnsInAnyOrderMatchTheBank(t *testing.T) {
	t.Parallel()
	type amounts = []money.Amount
	for name, c := range map[string]struct {
		before, after amounts
		byID          bool
		state, list   string
	}{
		"not paid again": {amounts{-400_00}, amounts{400_00}, false, "due 0.00", "400.00 copy"},
		"by ID":          {amounts{-400_00}, amounts{400_00, -400_00}, true, "paid 400.00", ""},
		"less a fee":     {amounts{-400_00}, amounts{398_00, -400_00}, false, "paid 402.00 double", ""},
		"one of two":     {amounts{-100_00, -300_00}, amounts{300_00}, false, "due 100.00 partial", "300.00 copy"},
		"two of two":     {amounts{-100_00, -300_00}, amounts{100_00, 300_00}, false, "due 0.00 returned", "400.00 copy"},
		"a late return":  {amounts{-400_00}, amounts{-400_00, 400_00}, false, "paid 400.00", ""},
		"a second time":  {amounts{-400_00, 400_00, -400_00}, amounts{400_00}, false, "due 0.00", "400.00 copy"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
				var rows []bankfile.Entry
				match := func(all amounts) {
					for _, amount := range all {
						rows = append(rows, countrytest.NewEntry(strconv.Itoa(len(rows)), beijing, amount, reference))
					}
					w.Must(w.Match(fuzhou, fuzhou, rows...))
				}
				w.WantList(fuzhou, "400.00")
				match(c.before)
				w.Reverse(fuzhou, map[bool]string{false: reference, true: w.FindTransfer(fuzhou, beijing).Entries[0].ID}[c.byID])
				w.WantList(fuzhou, "400.00 copy")
				match(c.after)
				w.WantState(fuzhou, beijing, c.state)
				if w.FindTransfer(fuzhou, beijing).Issue == ledger.IssueReturned {
					w.WantList(fuzhou, "")
					w.Reverse(fuzhou, reference)
				}
				w.WantList(fuzhou, c.list)
			})
		})
	}
}

// TestReturnWithoutReferenceIsOpenWork: the bank returns a payment from its own account, and drops the remark.
func TestReturnWithoutReferenceIsOpenWork(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference),
			countrytest.NewEntry("2", "999999", 400_00, "退汇")))
		w.WantAlarms(fuzhou, ledger.AlarmBankDiffers)
		w.Reverse(fuzhou, reference)
		w.WantAlarms(fuzhou)
		w.WantState(fuzhou, beijing, "due 0.00")
		w.WantList(fuzhou, "400.00")
	})
}

// TestReturnLessAFeeIsOpenWork: the return has no reference, no member's account and not the payment's amount.
func TestReturnLessAFeeIsOpenWork(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference),
			countrytest.NewEntry("2", "999999", 394_50, "退汇"),
			countrytest.NewEntry("3", "999999", 12_00, "利息")))
		w.WantAlarms(fuzhou, ledger.AlarmBankDiffers)
		loose := w.ReadStatement(fuzhou).Unidentified
		if len(loose) != 1 || loose[0].Serial != "2" {
			w.T.Fatalf("%+v", loose)
		}
		w.Reverse(fuzhou, reference)
		w.WantAlarms(fuzhou)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestPaidCopyIsNeverNewAgain: the bank reports a return by phone, and operators pay a copy. They reverse the
// transfer when a statement shows the return, but not yet the second payment.
func TestPaidCopyIsNeverNewAgain(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.WantList(fuzhou, "400.00 copy")
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference),
			countrytest.NewEntry("2", beijing, 400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestReturnAfterAConfirmationIsOpenWork: operators have reversed a payment and confirmed the transfer again by
// hand. That reversal does not accept a later return.
func TestReturnAfterAConfirmationIsOpenWork(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.Confirm(string(fuzhou), string(beijing), w.FindTransfer(fuzhou, beijing))
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("2", beijing, 400_00, reference)))
		w.WantAlarms(fuzhou, ledger.AlarmBankDiffers)
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestReversedConfirmationWithoutListIsACopy: operators have paid without a list, and mistyped the serial.
func TestReversedConfirmationWithoutListIsACopy(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Confirm(string(fuzhou), string(beijing), w.FindTransfer(fuzhou, beijing))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestLooseReturnsInAnyOrderMatchTheBank: returns have no reference. Each step is a statement with one entry, or
// a reversal, which is written as 0.
func TestLooseReturnsInAnyOrderMatchTheBank(t *testing.T) {
	t.Parallel()
	type steps = []money.Amount
	for name, c := range map[string]struct {
		steps       steps
		state, list string
	}{
		"of a reversed payment":   {steps{-400_00, 0, 400_00, 0}, "due 0.00", "400.00 copy"},
		"after the copy was paid": {steps{-400_00, 0, -400_00, 400_00, 0}, "paid 400.00", ""},
		"before the payment":      {steps{400_00, -400_00, 0}, "due 0.00", "400.00"},
		"of a double":             {steps{-400_00, 400_00, -400_00, 0}, "paid 400.00", ""},
		"of both payments":        {steps{-400_00, 400_00, -400_00, 0, 400_00, 0}, "due 0.00", "400.00"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
				w.WantList(fuzhou, "400.00")
				for i, amount := range c.steps {
					switch serial := strconv.Itoa(i); {
					case amount < 0:
						w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry(serial, beijing, amount, reference)))
					case amount > 0:
						w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry(serial, "999999", amount, "退汇")))
					default:
						w.Reverse(fuzhou, reference)
					}
				}
				w.WantAlarms(fuzhou)
				w.WantState(fuzhou, beijing, c.state)
				w.WantList(fuzhou, c.list)
			})
		})
	}
}

// TestReversedPaymentWithoutListIsACopy: the region has no record of the list, as after a restore.
func TestReversedPaymentWithoutListIsACopy(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestEarlierLooseReturnIsAssignedLast: the later of two returns has the reference.
func TestEarlierLooseReturnIsAssignedLast(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference),
			countrytest.NewEntry("2", "999999", 400_00, "退汇")))
		countrytest.PassTime(24 * time.Hour)
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("3", beijing, -400_00, reference),
			countrytest.NewEntry("4", beijing, 400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.WantAlarms(fuzhou)
		w.WantList(fuzhou, "400.00")
	})
}

// TestReturnOfAnAssignedPaymentListsOnlyACopy: the return may be that of the payment that was taken out.
func TestReturnOfAnAssignedPaymentListsOnlyACopy(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, "")))
		round := w.FindTransfer(fuzhou, beijing).Round
		c, err := w.Regions[fuzhou].PlanConfirmation(w.T.Context(), round, beijing, 400_00, "1")
		w.Must(err)
		w.Put(fuzhou, c)
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("2", beijing, -400_00, reference),
			countrytest.NewEntry("3", beijing, 400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestUnidentifiedPartCanBeAssigned: it counts for the transfer, and does not confirm the whole.
func TestUnidentifiedPartCanBeAssigned(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, _ string) {
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -100_00, "")))
		round := w.FindTransfer(fuzhou, beijing).Round
		c, err := w.Regions[fuzhou].PlanConfirmation(w.T.Context(), round, beijing, 400_00, "1")
		w.Must(err)
		w.Put(fuzhou, c)
		w.WantState(fuzhou, beijing, "due 100.00 partial")
		w.WantList(fuzhou, "300.00")
	})
}

// TestCorrectedConfirmationListsOnlyACopy: operators take back a confirmation with a mistyped serial. Nothing says that
// the bank has not executed the list.
func TestCorrectedConfirmationListsOnlyACopy(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Confirm(string(fuzhou), string(beijing), w.FindTransfer(fuzhou, beijing))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
		w.Must(w.Match(fuzhou, fuzhou, countrytest.NewEntry("1", beijing, -400_00, reference),
			countrytest.NewEntry("2", beijing, 400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy") // it may have been paid in the meantime
	})
}

// TestPaymentWithoutAccountKeepsTheDoubt: after a restore, the statement shows the payment with a cut remark, and
// without the payee's account.
func TestPaymentWithoutAccountKeepsTheDoubt(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		backup := w.Regions[fuzhou].Group.Backup()
		w.WantList(fuzhou, "400.00")
		w.Restore(fuzhou, backup)
		paid := countrytest.NewEntry("1", beijing, -400_00, reference[:16])
		paid.Account = ""
		_ = w.Match(fuzhou, fuzhou, paid) // it may be rejected
		w.WantList(fuzhou, "")
	})
}

// TestEqualRowsOfABatchAreTwoEntries: a batch of other business pays two members the same amount.
func TestEqualRowsOfABatchAreTwoEntries(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(beijing, beijing, countrytest.NewEntry("1", fuzhou, 400_00, reference),
			countrytest.NewEntry("2", xiamen, -50_00, "补助"), countrytest.NewEntry("2", chengdu, -50_00, "补助")))
	})
}

// TestFalseCorrectionsStopNoSettlement: after a change of center, one member corrects a settled day with each peer, and
// invents the version that it replaces. That costs it one fen each.
func TestFalseCorrectionsStopNoSettlement(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		order := append([]federation.Region{chengdu}, five...)
		w.OweAll()
		w.Settle(five...)
		w.NameCenter(chengdu, 2)
		w.Settle(order...)
		for _, peer := range []federation.Region{beijing, fujian, fuzhou} {
			d := w.ReadDeposit(xiamen, peer, w.Day)
			c := &ledger.Correction{Replaces: d.Day, Approver: xiamen}
			c.Replaces.Sum.BToA.Captured-- // Xiamen has the higher code
			d.Correction = c
			id, value, err := w.Sealers[xiamen].Sign([]byte(d.Text()))
			w.Must(err)
			c.By = ledger.DaySignature{KeyID: id, At: time.Now(), Value: value}
			_, err = w.Regions[chengdu].Center().Answer(w.T.Context(), xiamen,
				&ledger.CenterAsk{Kind: "deposit", Epoch: 2, Deposits: []ledger.Deposit{d}})
			w.Must(err)
		}
		w.Owe(date.Of(time.Now())-1, fuzhou, beijing, 7_00)
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(order...)
		if s := w.ReadMonth(fuzhou, w.Regions[fuzhou].FindLastMonth()); len(s.Rounds) != 1 {
			w.T.Errorf("January is %s in Fuzhou, and the center has %d final settlements, want 2", s.DoNotPay[0].Why,
				w.ReadMembership(chengdu).Certified)
		}
	})
}

// TestCenterHidesNoDebtBehindALeftRegion: an invented debtor is routed through a region that has left, whose own
// extract is right.
func TestCenterHidesNoDebtBehindALeftRegion(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 1_00)
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		forgeHead(w, "659000", 1_000_000_00, ledger.SettlementRoute{Region: "659000", Via: chengdu, Left: true})
		w.Settle(five[:4]...)
		_ = w.Match(xiamen, chengdu) // the account shows no payment
		w.WantList(xiamen, "")
	})
}

// TestCenterKeepsNoClaimOfALeftRegion: the center names itself as the successor of a creditor.
func TestCenterKeepsNoClaimOfALeftRegion(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 500_00)
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		forgeHead(w, "659000", 0, ledger.SettlementRoute{Region: chengdu, Via: beijing, Left: true})
		w.Settle(five[:4]...)
		w.T.Log(w.ReadStatement(beijing).Balances)
		w.WantAlarms(xiamen, ledger.AlarmExtractWrong)
	})
}

// TestMergerAfterANewEpochDisputesNothing: two pools with a common day are merged, and one has not paid yet.
func TestMergerAfterANewEpochDisputesNothing(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Owe(w.Day, xiamen, beijing, 30_00)
		w.Settle(five...)
		w.NameCenter(fujian, 2)
		w.Settle(append([]federation.Region{fujian}, five...)...)
		w.Leave(xiamen, chengdu, fuzhou)
		w.Settle(fujian, beijing, xiamen)
		w.WantList(xiamen, "30.00")
		w.WantAlarms(xiamen)
	})
}

// TestOldDaysStopNoSuccessor: the center cannot deliver December's days, as when their archive is unavailable. The
// successor needs them for a transfer that it has taken over, but not for January.
func TestOldDaysStopNoSuccessor(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Settle(five...)
		w.Owe(date.Of(time.Now())-1, xiamen, fuzhou, 30_00)
		w.Leave(xiamen, chengdu)
		w.Lose(func(d *countrytest.Delivery) bool {
			return d.To == chengdu || d.To == beijing && d.Center.Kind == "days" && d.Center.Line.Month <= w.Day
		})
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(five[:4]...)
		w.WantList(xiamen, "30.00")
	})
}

// TestMergedPoolsKeepTheirDay: two pools with a deposited day leave to different successors before a new epoch begins.
func TestMergedPoolsKeepTheirDay(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		w.Owe(w.Day, beijing, fujian, 1_00)
		w.Work(five...)
		w.Leave(xiamen, chengdu)
		w.Leave(beijing, fuzhou)
		w.Isolate(chengdu, fuzhou)
		w.NameCenter(fujian, 2)
		w.Settle(fujian, beijing, xiamen)
		w.WantList(xiamen, "500.00")
	})
}
