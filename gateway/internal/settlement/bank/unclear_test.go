package bank_test

// This file tests returns whose payment does not count yet, and entries that two exports show differently.

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/bankfile"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/internal/simtest/countrytest"
)

// assignSerial confirms a transfer with a serial, as gateway clearing confirm does.
func assignSerial(w *countrytest.Country, at, peer federation.Region, serial string) error {
	x := w.FindTransfer(at, peer)
	c, err := w.Regions[at].PlanConfirmation(w.T.Context(), x.Round, peer, w.ParseAmount(x.Amount), serial)
	if err != nil {
		return err
	}
	return w.Try(at, c)
}

func tryReversal(w *countrytest.Country, at federation.Region, id string) error {
	c, err := w.Regions[at].Bank().PlanReversal(w.T.Context(), id)
	if err != nil {
		return err
	}
	return w.Try(at, c)
}

func summarizeReversal(w *countrytest.Country, at federation.Region, id string) *admin.ActSummary {
	w.T.Helper()
	c, err := w.Regions[at].Bank().PlanReversal(w.T.Context(), id)
	w.Must(err)
	return countrytest.ReadView(w, at, func(v ledger.View) (*admin.ActSummary, error) {
		return approval.Reader{View: v, InForce: w.Regions[at].Ledger.InForce(), Hash: federationtest.Hash}.Summarize(c)
	})
}

// TestEntryWithAndWithoutAnAccountCountsOnce: the center has received 200.00 with a cut reference. Only its second
// export has the other side's account.
func TestEntryWithAndWithoutAnAccountCountsOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, fuzhou, chengdu, 400_00)
		w.Settle(five...)
		full := entry("1", fuzhou, 200_00, w.FindTransfer(beijing, fuzhou).Reference[:12])
		bare := full
		bare.Account = ""
		w.Must(w.Match(beijing, beijing, bare))
		w.Must(assignSerial(w, beijing, fuzhou, "1"))
		_ = w.Match(beijing, beijing, full) // Either step may be rejected.
		_ = assignSerial(w, beijing, fuzhou, "1")
		w.WantList(beijing, "200.00")
	})
}

// TestReturnFitsOnlyTheUnidentifiedPart: the debit of 190.00 lacks its remark, and has come back less 15.00.
func TestReturnFitsOnlyTheUnidentifiedPart(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -190_00, ""), entry("3", "999999", 175_00, reference)))
		rejected := tryReversal(w, beijing, reference)
		if w.Must(assignSerial(w, beijing, chengdu, "2")); rejected != nil {
			w.Reverse(beijing, reference)
		}
		w.WantList(beijing, "190.00 copy")
	})
}

// TestReturnedPartWasPaidInABatch: no entry shows the listed 190.00, which has come back less 5.00.
func TestReturnedPartWasPaidInABatch(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		batch := bankfile.Entry{Serial: "2", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
		w.Must(w.Match(beijing, beijing, batch, entry("3", "999999", 185_00, reference)))
		if tryReversal(w, beijing, reference) == nil && findEntry(w, w.FindTransfer(beijing, chengdu), "1").Void {
			w.T.Error("the reversal takes out the 200.00 that has arrived")
		}
		w.Reverse(beijing, findEntry(w, w.FindTransfer(beijing, chengdu), "3").ID)
		w.WantList(beijing, "190.00 copy")
	})
}

// TestReversalWaitsForTheListedPart: the return is matched before the debit of 190.00, which may be its payment.
func TestReversalWaitsForTheListedPart(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(w.Match(beijing, beijing, entry("3", "999999", 185_00, reference)))
		if _, err := w.Regions[beijing].Bank().PlanReversal(w.T.Context(), reference); err == nil {
			w.T.Error("a reversal can be requested that takes out the 200.00")
		}
	})
}

// TestConfirmedTransferWithARivalIsNotStuck: operators have confirmed with a number that no statement has.
func TestConfirmedTransferWithARivalIsNotStuck(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		reference := listTwoParts(w, 0)
		w.Must(assignSerial(w, beijing, chengdu, "receipt 7"))
		w.Must(w.Match(beijing, beijing, entry("2", chengdu, -190_00, ""), entry("3", "999999", 185_00, reference)))
		w.Must(assignSerial(w, beijing, chengdu, "2"))
		w.Reverse(beijing, findEntry(w, w.FindTransfer(beijing, chengdu), "2").ID)
		w.WantList(beijing, "190.00 copy")
	})
}

// TestConfirmedTransferWithAReturnIsNotStuck is the same for a transfer with one payment.
func TestConfirmedTransferWithAReturnIsNotStuck(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(assignSerial(w, fuzhou, beijing, "receipt 7"))
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, "清算款"), entry("2", "999999", 400_00, reference)))
		w.Must(assignSerial(w, fuzhou, beijing, "1"))
		w.Reverse(fuzhou, reference)
		w.WantList(fuzhou, "400.00")
	})
}

// TestSummaryNamesTheReturnedPayment: 390.00 has the wrong reference, and 400.00 has come back less 15.00. The approver
// must learn that reversing the 390.00 records it as returned.
func TestSummaryNamesTheReturnedPayment(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, -390_00, reference),
			entry("3", "999999", 385_00, reference)))
		s := summarizeReversal(w, fuzhou, findEntry(w, w.FindTransfer(fuzhou, beijing), "2").ID)
		if text := fmt.Sprint(s.Items, s.Facts); !strings.Contains(text, "return") {
			w.T.Errorf("the summary mentions no return: %s", text)
		}
	})
}

// TestSummaryHasEachEntryOnce: the return of a reversed payment lacks the reference and a fee.
func TestSummaryHasEachEntryOnce(t *testing.T) {
	t.Parallel()
	countrytest.WithTransfers(t, func(w *countrytest.Country, reference string) {
		w.WantList(fuzhou, "400.00")
		w.Must(w.Match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.Reverse(fuzhou, reference)
		w.Must(w.Match(fuzhou, fuzhou, entry("2", "999999", 395_00, "退汇")))
		if s := summarizeReversal(w, fuzhou, reference); s.Count != 2 || s.Sum != "795.00" {
			w.T.Errorf("%s: %v", s.Title.EN, s.Items)
		}
	})
}
