package bank_test

// This file tests cancellations, and the cases in which the gateway must leave the decision to operators.

import (
	"context"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/consensus/consensustest"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/countrytest"
)

// TestOperatorsStateTheFee: only they know whether the bank or the payee has the difference.
func TestOperatorsStateTheFee(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 395_00, reference)))
		w.WantState(fuzhou, beijing, "paid 400.00")
		for _, fee := range []string{"", ":5.01", ":-1", ":five"} {
			wantText(w, w.Decide(fuzhou, "2", admin.AsReturn, order+fee), "is 5.00 less")
		}
		wantText(w, previewReversal(w, reference), "¥5.00 is recorded as the bank's fee")
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order+":0"))
		wantText(w, previewReversal(w, w.FindTransfer(fuzhou, beijing).Entries[0].ID), "Nothing can be reversed")
		second := w.WantList(fuzhou, "395.00").Payments[0].Order
		wantText(w, previewReversal(w, order), "has been ordered again")
		w.Must(w.Decide(fuzhou, second, admin.AsCancel))
		w.Reverse(fuzhou, order)
		w.WantList(fuzhou, "")
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order+":5"))
		w.WantState(fuzhou, beijing, "due 0.00")
		w.WantList(fuzhou, "400.00")
	})
}

// TestCancellationWaitsForTheDebits: the bank splits an order, and returns the first part.
func TestCancellationWaitsForTheDebits(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -100_00, reference), entry("2", beijing, 100_00, reference)))
		wantText(w, w.Decide(fuzhou, order, admin.AsCancel), "may have paid")
		w.Must(w.Decide(fuzhou, "1", admin.AsPayment, reference))
		wantText(w, w.Decide(fuzhou, "2", admin.AsReturn, order), "may still debit 300.00")
		wantText(w, previewReversal(w, reference), "several unpaid orders or possible returns")
		w.Must(w.Match(fuzhou, fuzhou, entry("3", beijing, -300_00, reference)))
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order+":0"))
		w.WantList(fuzhou, "100.00")
	})
}

// TestLostListMayHaveReplacedAnOrder: the restore loses a cancellation and the order that followed it.
func TestLostListMayHaveReplacedAnOrder(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		order := w.WantList(fuzhou, "400.00").Payments[0].Order
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, 400_00, reference)))
		backup := w.Regions[fuzhou].Group.Backup()
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order))
		w.WantList(fuzhou, "400.00")
		w.Restore(fuzhou, backup)
		w.Must(w.Decide(fuzhou, "2", admin.AsReturn, order))
		wantText(w, w.WantList(fuzhou, "").LeftOut, "assumed order "+reference+"-0")
	})
}

// TestAnotherExportCountsNothingTwice: the center has received 200.00, whatever the columns say.
func TestAnotherExportCountsNothingTwice(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		row := entry("1", fuzhou, 200_00, reference)
		countrytest.PassTime(24 * time.Hour)
		forms := []bankfile.Entry{row, row, row, row, row, row}
		forms[1].Serial, forms[2].Day, forms[3].Account = "10:00/200.00", row.Day+1, ""
		forms[4].Remark, forms[5].Amount = "", 150_00
		backup := w.Regions[beijing].Group.Backup()
		for _, first := range forms[:5] {
			w.Start(beijing, backup)
			c, err := w.Regions[beijing].Bank().PlanMatch(w.T.Context(), countrytest.NewStatement(beijing, first), 2)
			w.Must(err)
			if w.Put(beijing, c); c.Entries[0].Why != "" {
				w.Must(w.Decide(beijing, "1", admin.AsPayment, reference))
			}
			for _, again := range forms {
				if again.Amount == row.Amount || first == row {
					w.Must(w.Match(beijing, beijing, again))
				}
			}
			w.WantList(beijing, "200.00")
		}
	})
}

// TestCenterPassesOnNothingThatItSentBack: operators have not decided about the debit yet.
func TestCenterPassesOnNothingThatItSentBack(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.Must(w.Match(beijing, beijing, entry("1", fuzhou, 400_00, reference), entry("2", fuzhou, -150_00, reference)))
		w.WantList(beijing, "250.00")
	})
}

// TestSuccessorPaysTheOtherHalf: the region that has left may have a pending order.
func TestSuccessorPaysTheOtherHalf(t *testing.T) {
	t.Parallel()
	withDebt(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Work(five...)
		w.Leave(xiamen, fuzhou)
		w.Settle(beijing, fujian, xiamen, chengdu)
		w.Must(w.Match(xiamen, fuzhou, entry("1", beijing, -200_00, reference)))
		w.Must(w.Decide(xiamen, "1", admin.AsPayment, reference))
		w.WantList(xiamen, "")
		w.Reverse(xiamen, reference)
		w.WantList(xiamen, "200.00")
	})
}

// olderLog stores each command as the releases before data format 16 have planned it, until the region is upgraded.
type olderLog struct {
	consensus.Log

	books *ledger.Ledger
}

func (l olderLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	format := l.books.InForce().Format
	decoded, err := ledger.DecodeCommand(command)
	if err != nil || format >= ledger.FormatBills {
		return l.Log.Propose(ctx, command)
	}
	switch c := decoded.(type) {
	case *ledger.Instruct: // Release 0.5.0 has not counted the prints of a list, and has stored nothing for a copy.
		for _, t := range c.Transfers {
			t.Orders[len(t.Orders)-1].Prints = 0
		}
	case *ledger.BookBank:
		for i := range c.Entries {
			c.Entries[i].Own, c.Entries[i].Label = "", ""
		}
		for i, t := range c.Transfers {
			if format < ledger.FormatCorrections { // Release 0.4.0 had no orders.
				c.Transfers[i] = ledger.BankTransfer{Reference: t.Reference, Entries: t.Entries, Version: t.Version}
			}
		}
	}
	return l.Log.Propose(ctx, ledger.EncodeCommand(decoded))
}

// startAtFormat starts new regions with an older format. Fuzhou and Xiamen owe Beijing 400.00 and 300.00 in a round.
func startAtFormat(w *countrytest.Country, format int) {
	w.Data.Version = 0
	for _, code := range five {
		w.Start(code, consensustest.Backup{})
		r := w.Regions[code]
		r.Log = olderLog{r.Log, r.Ledger}
		w.Put(code, &ledger.Upgrade{Format: format})
		p := federation.BankAliasPrefixes(code)
		w.AddAlias(code, p[0]+countrytest.AccountOf(code), p[1]+"测试医保基金", p[2]+"测试银行")
	}
	w.PublishDirectory()
	w.Owe(w.Day, fuzhou, beijing, 400_00)
	w.Owe(w.Day, xiamen, beijing, 300_00)
	countrytest.PassTime(10 * time.Minute)
	w.ClearEverywhere()
}

// TestTransferFromBeforeTheListsIsAssumed: the office may have paid a round before it had payment lists.
func TestTransferFromBeforeTheListsIsAssumed(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		startAtFormat(w, ledger.FormatCenter-1)
		x := w.FindTransfer(fuzhou, beijing)
		w.Put(fuzhou, &ledger.Upgrade{Format: ledger.FormatCorrections - 1})
		if w.Confirm(x.From, x.To, x); countrytest.ReadView(w, fuzhou, func(v ledger.View) (ledger.BankTransfer, error) {
			return state.Value[ledger.BankTransfer](v.State, state.KeyBank, ledger.PartBankTransfer+x.Reference)
		}).Converted {
			w.T.Error("the record is not that of release 0.4.0")
		}
		for _, code := range five {
			w.Put(code, &ledger.Upgrade{Format: ledger.FormatNewest})
		}
		wantText(w, w.WantList(xiamen, "").LeftOut, "assumed order")
		w.Reverse(fuzhou, x.Reference)
		w.WantList(fuzhou, "")
		w.Reverse(fuzhou, x.Reference)
		w.WantList(fuzhou, "400.00")
		countrytest.PassTime(90 * 24 * time.Hour)
		w.Owe(date.Of(time.Now())-32, fuzhou, beijing, 70_00)
		w.ClearEverywhere()
		w.WantList(fuzhou, "70.00")
	})
}
