package clearing_test

// This file tests what a copy of a payment list contains after fees and restores.

import (
	"testing"
	"time"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// TestRepaidPartIsNotListedAgain: the agent's part comes back less a fee, and the office pays its copy. One
// statement has all three entries. The agent has received 100.00, and the payee has all of it.
func TestRepaidPartIsNotListedAgain(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.wantList(beijing, "100.00 copy")
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference),
			entry("2", "999999", 95_00, "退汇"+reference), entry("3", chengdu, -100_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "300.00")
	})
}

// TestRepaidTransferAddsUp: a whole transfer comes back less a fee, and is paid again. The payee has exactly the debt.
func TestRepaidTransferAddsUp(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.wantList(fuzhou, "400.00 copy")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference),
			entry("2", "999999", 395_00, "退汇"+reference), entry("3", beijing, -400_00, reference)))
		w.wantState(fuzhou, beijing, "paid 405.00 double")
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "")
		w.wantState(fuzhou, beijing, "paid 400.00")
	})
}

// TestCopyHasOnlyTheNewPart: after a restore, the agent pays its first part in a batch. Then the rest arrives.
func TestCopyHasOnlyTheNewPart(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, _ string) {
		w.restore(beijing, w.regions[beijing].group.Backup())
		w.must(w.match(beijing, beijing))
		w.wantList(beijing, "100.00 copy")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "300.00 copy")
	})
}

// TestUnpaidCopyHidesNoChangedAccount: the office does not pay the copy, so it verifies no account.
func TestUnpaidCopyHidesNoChangedAccount(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, beijing, 400_00)
		w.settle(five...)
		backup := w.regions[fuzhou].group.Backup()
		w.wantList(fuzhou, "400.00") // paid in a batch
		w.restore(fuzhou, backup)
		w.changeAccount(beijing, "9555500001")
		w.must(w.match(fuzhou, fuzhou))
		w.wantList(fuzhou, "400.00 copy") // the bank says that it is paid
		w.confirm(string(fuzhou), string(beijing), w.findTransfer(fuzhou, beijing))
		day := date.Of(time.Now())
		passTime(32 * 24 * time.Hour)
		w.owe(day, fuzhou, beijing, 700_00)
		w.settle(five...)
		if p := w.wantList(fuzhou, "700.00").Payments[0]; !p.AccountChanged {
			w.t.Errorf("the first payment to %s is not marked", p.Account)
		}
	})
}

// TestReversalInDoubtTakesOutAReceipt: after a restore, the center reverses a wrong match of a part.
func TestReversalInDoubtTakesOutAReceipt(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 400_00)
		w.settle(five...)
		reference := w.findTransfer(beijing, fuzhou).Reference
		w.must(w.match(beijing, beijing, entry("1", fuzhou, 100_00, reference)))
		w.restore(beijing, w.regions[beijing].group.Backup())
		w.reverse(beijing, reference)
		w.must(w.match(beijing, beijing))
		w.wantList(beijing, "")
	})
}

// TestUnrelatedCreditIsOtherBusiness: nothing has been listed or paid, so nothing can have been returned.
func TestUnrelatedCreditIsOtherBusiness(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, _ string) {
		_ = w.match(fuzhou, fuzhou, entry("1", "999999", 380_00, "保费"))
		w.wantAlarms(fuzhou)
	})
}

// TestResentPartIsNeverNew: a part comes back, and the office sends it again without a new list. Then
// operators reverse the paid transfer. The payee has the whole debt.
func TestResentPartIsNeverNew(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -100_00, reference), entry("2", beijing, -300_00, reference),
			entry("3", "999999", 300_00, "退汇"+reference)))
		w.reverse(fuzhou, reference)
		w.must(w.match(fuzhou, fuzhou, entry("4", beijing, -300_00, reference)))
		w.wantState(fuzhou, beijing, "paid 400.00")
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "400.00 copy")
	})
}

// TestUnlistedRestIsNeverNew: the agent pays the rest without a list, and operators reverse the paid transfer.
func TestUnlistedRestIsNeverNew(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, -300_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "400.00 copy")
	})
}

// TestUnlistedRestAfterACopy is the same after the list has been exported twice.
func TestUnlistedRestAfterACopy(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.wantList(beijing, "100.00 copy")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, -300_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "400.00 copy")
	})
}

// TestReturnBeforeItsUnlistedPayment: the statement with the return is matched before that with the payment.
func TestReturnBeforeItsUnlistedPayment(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.must(w.match(fuzhou, fuzhou, entry("2", "999999", 400_00, "退汇")))
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.wantAlarms(fuzhou, ledger.AlarmBankDiffers)
	})
}

// TestTwoFeesAfterARestore: the agent's part has come back twice less a fee, and a restore has lost its lists.
func TestTwoFeesAfterARestore(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.restore(beijing, w.regions[beijing].group.Backup())
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference),
			entry("2", "999999", 95_00, "退汇"+reference), entry("3", chengdu, -100_00, reference),
			entry("4", "999999", 95_00, "退汇"+reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "100.00 copy")
	})
}

// TestUnlistedPartAfterACopyIsNeverNew: the agent has paid a further part without a list, and operators take both out.
func TestUnlistedPartAfterACopyIsNeverNew(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.wantList(beijing, "100.00 copy")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference), entry("2", chengdu, -50_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "300.00 copy")
	})
}

// TestRepaidPartAfterARestoreIsNotListedAgain: the restore has lost the copy from which the agent has paid again.
func TestRepaidPartAfterARestoreIsNotListedAgain(t *testing.T) {
	t.Parallel()
	withAgent(t, func(w *country, reference string) {
		w.wantList(beijing, "100.00")
		w.restore(beijing, w.regions[beijing].group.Backup())
		w.must(w.match(beijing, beijing, entry("1", chengdu, -100_00, reference),
			entry("2", "999999", 95_00, "退汇"+reference), entry("3", chengdu, -100_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "")
	})
}

// TestReturnFeeCompletesNoPart: the agent has received nearly everything, and the bank's fee is more than the rest.
func TestReturnFeeCompletesNoPart(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 390_00)
		w.owe(w.day, xiamen, chengdu, 10_00)
		w.settle(five...)
		w.confirm(string(beijing), string(fuzhou), w.findTransfer(beijing, fuzhou))
		reference := w.wantList(beijing, "390.00").Payments[0].Reference
		w.wantList(beijing, "390.00 copy")
		w.must(w.match(beijing, beijing, entry("1", chengdu, -390_00, reference),
			entry("2", "999999", 375_00, "退汇"+reference), entry("3", chengdu, -390_00, reference)))
		w.reverse(beijing, reference)
		w.wantList(beijing, "")
		w.confirm(string(beijing), string(xiamen), w.findTransfer(beijing, xiamen))
		w.wantList(beijing, "10.00")
	})
}
