package clearing_test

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
)

// assignSerial confirms a transfer with a serial, as gateway clearing confirm does.
func (w *country) assignSerial(at, peer federation.Region, serial string) error {
	x := w.findTransfer(at, peer)
	c, err := w.regions[at].PlanConfirmation(w.t.Context(), x.Round, peer, w.parseAmount(x.Amount), serial)
	if err != nil {
		return err
	}
	return w.try(at, c)
}

func (w *country) tryReversal(at federation.Region, id string) error {
	c, err := w.regions[at].Bank().PlanReversal(w.t.Context(), id)
	if err != nil {
		return err
	}
	return w.try(at, c)
}

func (w *country) summarizeReversal(at federation.Region, id string) *admin.ActSummary {
	w.t.Helper()
	c, err := w.regions[at].Bank().PlanReversal(w.t.Context(), id)
	w.must(err)
	return readView(w, at, func(v ledger.View) (*admin.ActSummary, error) {
		return approval.Reader{View: v, InForce: w.regions[at].Ledger.InForce(), Hash: federationtest.Hash}.Summarize(c)
	})
}

// TestEntryWithAndWithoutAnAccountCountsOnce: the center has received 200.00 with a cut reference. Only its second
// export has the other side's account.
func TestEntryWithAndWithoutAnAccountCountsOnce(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.owe(w.day, fuzhou, chengdu, 400_00)
		w.settle(five...)
		full := entry("1", fuzhou, 200_00, w.findTransfer(beijing, fuzhou).Reference[:12])
		bare := full
		bare.Account = ""
		w.must(w.match(beijing, beijing, bare))
		w.must(w.assignSerial(beijing, fuzhou, "1"))
		_ = w.match(beijing, beijing, full) // Either step may be rejected.
		_ = w.assignSerial(beijing, fuzhou, "1")
		w.wantList(beijing, "200.00")
	})
}

// TestReturnFitsOnlyTheUnidentifiedPart: the debit of 190.00 lacks its remark, and has come back less 15.00.
func TestReturnFitsOnlyTheUnidentifiedPart(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("2", chengdu, -190_00, ""), entry("3", "999999", 175_00, reference)))
		rejected := w.tryReversal(beijing, reference)
		if w.must(w.assignSerial(beijing, chengdu, "2")); rejected != nil {
			w.reverse(beijing, reference)
		}
		w.wantList(beijing, "190.00 copy")
	})
}

// TestReturnedPartWasPaidInABatch: no entry shows the listed 190.00, which has come back less 5.00.
func TestReturnedPartWasPaidInABatch(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		batch := bankfile.Entry{Serial: "2", Day: date.Of(time.Now()), Amount: 700_00, Remark: "批量转账"}
		w.must(w.match(beijing, beijing, batch, entry("3", "999999", 185_00, reference)))
		if w.tryReversal(beijing, reference) == nil && w.findEntry(w.findTransfer(beijing, chengdu), "1").Void {
			w.t.Error("the reversal takes out the 200.00 that has arrived")
		}
		w.reverse(beijing, w.findEntry(w.findTransfer(beijing, chengdu), "3").ID)
		w.wantList(beijing, "190.00 copy")
	})
}

// TestReversalWaitsForTheListedPart: the return is matched before the debit of 190.00, which may be its payment.
func TestReversalWaitsForTheListedPart(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.match(beijing, beijing, entry("3", "999999", 185_00, reference)))
		if _, err := w.regions[beijing].Bank().PlanReversal(w.t.Context(), reference); err == nil {
			w.t.Error("a reversal can be requested that takes out the 200.00")
		}
	})
}

// TestConfirmedTransferWithARivalIsNotStuck: operators have confirmed with a number that no statement has.
func TestConfirmedTransferWithARivalIsNotStuck(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		reference := w.listTwoParts(0)
		w.must(w.assignSerial(beijing, chengdu, "receipt 7"))
		w.must(w.match(beijing, beijing, entry("2", chengdu, -190_00, ""), entry("3", "999999", 185_00, reference)))
		w.must(w.assignSerial(beijing, chengdu, "2"))
		w.reverse(beijing, w.findEntry(w.findTransfer(beijing, chengdu), "2").ID)
		w.wantList(beijing, "190.00 copy")
	})
}

// TestConfirmedTransferWithAReturnIsNotStuck is the same for a transfer with one payment.
func TestConfirmedTransferWithAReturnIsNotStuck(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.assignSerial(fuzhou, beijing, "receipt 7"))
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, "清算款"), entry("2", "999999", 400_00, reference)))
		w.must(w.assignSerial(fuzhou, beijing, "1"))
		w.reverse(fuzhou, reference)
		w.wantList(fuzhou, "400.00")
	})
}

// TestSummaryNamesTheReturnedPayment: 390.00 has the wrong reference, and 400.00 has come back less 15.00. The approver
// must learn that reversing the 390.00 records it as returned.
func TestSummaryNamesTheReturnedPayment(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference), entry("2", beijing, -390_00, reference),
			entry("3", "999999", 385_00, reference)))
		s := w.summarizeReversal(fuzhou, w.findEntry(w.findTransfer(fuzhou, beijing), "2").ID)
		if text := fmt.Sprint(s.Items, s.Facts); !strings.Contains(text, "return") {
			w.t.Errorf("the summary mentions no return: %s", text)
		}
	})
}

// TestSummaryHasEachEntryOnce: the return of a reversed payment lacks the reference and a fee.
func TestSummaryHasEachEntryOnce(t *testing.T) {
	t.Parallel()
	withTransfers(t, func(w *country, reference string) {
		w.wantList(fuzhou, "400.00")
		w.must(w.match(fuzhou, fuzhou, entry("1", beijing, -400_00, reference)))
		w.reverse(fuzhou, reference)
		w.must(w.match(fuzhou, fuzhou, entry("2", "999999", 395_00, "退汇")))
		if s := w.summarizeReversal(fuzhou, reference); s.Count != 2 || s.Sum != "795.00" {
			w.t.Errorf("%s: %v", s.Title.EN, s.Items)
		}
	})
}
