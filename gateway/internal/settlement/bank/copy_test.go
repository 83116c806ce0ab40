package bank_test

// This file tests what a copy of a payment list contains after fees and restores.

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestRepaidPartIsNotListedAgain: the agent's part comes back less a fee, and the office pays its copy. One
// statement has all three entries. The agent has received 100.00, and the payee has all of it.
func TestRepaidPartIsNotListedAgain(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.WantList(beijing, "100.00 copy")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference),
			entry("2", "999999", 95_00, "退汇"+reference), entry("3", chengdu, -100_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "300.00")
	})
}

// TestRepaidTransferAddsUp: a whole transfer comes back less a fee, and is paid again. The payee has exactly the debt.
func TestRepaidTransferAddsUp(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.WantList(fuzhou, "400.00 copy")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference),
			entry("2", "999999", 395_00, "退汇"+reference), entry("3", beijing, -400_00, reference)))
		w.WantState(fuzhou, beijing, "paid 405.00 double")
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "")
		w.WantState(fuzhou, beijing, "paid 400.00")
	})
}

// TestCopyHasOnlyTheNewPart: after a restore, the agent pays its first part in a batch. Then the rest arrives.
func TestCopyHasOnlyTheNewPart(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, _ string) {
		w.Restore(beijing, w.Regions[beijing].Group.Backup())
		w.Must(w.Match(beijing, beijing))
		w.WantList(beijing, "100.00 copy")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "300.00 copy")
	})
}

// TestUnpaidCopyHidesNoChangedAccount: the office does not pay the copy, so it verifies no account.
func TestUnpaidCopyHidesNoChangedAccount(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, beijing, 400_00)
		w.Settle(five...)
		backup := w.Regions[fuzhou].Group.Backup()
		w.WantList(fuzhou, "400.00") // paid in a batch
		w.Restore(fuzhou, backup)
		changeAccount(w, beijing, "9555500001")
		w.Must(w.Match(fuzhou, fuzhou))
		w.WantList(fuzhou, "400.00 copy") // the bank says that it is paid
		w.Confirm(string(fuzhou), string(beijing), w.FindTransfer(fuzhou, beijing))
		day := date.Of(time.Now())
		countrytest.PassTime(32 * 24 * time.Hour)
		w.Owe(day, fuzhou, beijing, 700_00)
		w.Settle(five...)
		if p := w.WantList(fuzhou, "700.00").Payments[0]; !p.AccountChanged {
			w.T.Errorf("the first payment to %s is not marked", p.Account)
		}
	})
}

// TestReversalInDoubtTakesOutAReceipt: after a restore, the center reverses a wrong match of a part.
func TestReversalInDoubtTakesOutAReceipt(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		reference := w.FindTransfer(beijing, fuzhou).Reference
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 100_00, reference)))
		w.Restore(beijing, w.Regions[beijing].Group.Backup())
		w.Reverse(beijing, reference)
		w.Must(w.Match(beijing, beijing))
		w.WantList(beijing, "")
	})
}

// TestUnrelatedCreditIsOtherBusiness: nothing has been listed or paid, so nothing can have been returned.
func TestUnrelatedCreditIsOtherBusiness(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, _ string) {
		_ = w.Match(fuzhou, fuzhou, entry("1", "999999", 380_00, "保费"))
		w.WantAlarms(fuzhou)
	})
}

// TestResentPartIsNeverNew: a part comes back, and the office sends it again without a new list. Then
// operators reverse the paid transfer. The payee has the whole debt.
func TestResentPartIsNeverNew(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -100_00, reference), entry("2", beijing, -300_00, reference),
			entry("3", "999999", 300_00, "退汇"+reference)))
		w.Reverse(fuzhou, reference)
		w.Must(w.Match(fuzhou, fuzhou, entry("4", beijing, -300_00, reference)))
		w.WantState(fuzhou, beijing, "paid 400.00")
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00 copy")
	})
}

// TestUnlistedRestIsNeverNew: the agent pays the rest without a list, and operators reverse the paid transfer.
func TestUnlistedRestIsNeverNew(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, -300_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "400.00 copy")
	})
}

// TestUnlistedRestAfterACopy is the same after the list has been exported twice.
func TestUnlistedRestAfterACopy(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.WantList(beijing, "100.00 copy")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, -300_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "400.00 copy")
	})
}

// TestReturnBeforeItsUnlistedPayment: the statement with the return is matched before that with the payment.
func TestReturnBeforeItsUnlistedPayment(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(fuzhou, fuzhou, entry("2", "999999", 400_00, "退汇")))
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.WantAlarms(fuzhou, ledger.AlarmBankDiffers)
	})
}

// TestTwoFeesAfterARestore: the agent's part has come back twice less a fee, and a restore has lost its lists.
func TestTwoFeesAfterARestore(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.Restore(beijing, w.Regions[beijing].Group.Backup())
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference),
			entry("2", "999999", 95_00, "退汇"+reference), entry("3", chengdu, -100_00, reference),
			entry("4", "999999", 95_00, "退汇"+reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "100.00 copy")
	})
}

// TestUnlistedPartAfterACopyIsNeverNew: the agent has paid a further part without a list, and operators take both out.
func TestUnlistedPartAfterACopyIsNeverNew(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.WantList(beijing, "100.00 copy")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, -50_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "300.00 copy")
	})
}

// TestRepaidPartAfterARestoreIsNotListedAgain: the restore has lost the copy from which the agent has paid again.
func TestRepaidPartAfterARestoreIsNotListedAgain(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *countrytest.Country, reference string) {
		w.WantList(beijing, "100.00")
		w.Restore(beijing, w.Regions[beijing].Group.Backup())
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -100_00, reference),
			entry("2", "999999", 95_00, "退汇"+reference), entry("3", chengdu, -100_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "")
	})
}

// TestReturnFeeCompletesNoPart: the agent has received nearly everything, and the bank's fee is more than the rest.
func TestReturnFeeCompletesNoPart(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 390_00)
		w.Owe(w.Day, xiamen, chengdu, 10_00)
		w.Settle(five...)
		w.Confirm(string(beijing), string(fuzhou), w.FindTransfer(beijing, fuzhou))
		reference := w.WantList(beijing, "390.00").Payments[0].Reference
		w.WantList(beijing, "390.00 copy")
		w.Must(w.Match(beijing, beijing, entry("1", chengdu, -390_00, reference),
			entry("2", "999999", 375_00, "退汇"+reference), entry("3", chengdu, -390_00, reference)))
		w.Reverse(beijing, reference)
		w.WantList(beijing, "")
		w.Confirm(string(beijing), string(xiamen), w.FindTransfer(beijing, xiamen))
		w.WantList(beijing, "10.00")
	})
}
