//go:build integration || race

package exchange_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestRestoredRegionMeetsItsPeers: a region restored from yesterday's backup begins a new epoch, both sides name
// every difference to the single hold, no new hold is agreed before that, what is known goes on, and nothing is
// released because its origin does not know it.
func TestRestoredRegionMeetsItsPeers(t *testing.T) {
	withThreeRegions(t, func(t *testing.T, w *restoretest.ThreeRegions) {
		l := restoreBackup(w, true)
		w.BeginNewEpochs()
		want := func(at, peer federation.Region, list ...string) {
			t.Helper()
			slices.Sort(list)
			if got := w.Differences(at, peer); !slices.Equal(got, list) {
				t.Errorf("%s of %s:\n got %q\nwant %q", at, peer, got, list)
			}
		}
		row := func(kind, payment, here, there string) string {
			return fmt.Sprintf("%s %s %q %q", kind, regiontest.HoldOf(payment), here, there)
		}
		want(beijing, shanghai, row("hold", l.decided, "placed", "captured"), row("hold", l.after, "", "placed"),
			row("hold", l.taken, "", "captured"), row("leg", l.own, "", "placed"))
		want(shanghai, beijing, row("leg", l.decided, "captured", "placed"), row("leg", l.after, "placed", ""),
			row("leg", l.taken, "captured", ""), row("hold", l.own, "placed", ""))
		want(beijing, fuzhou)
		want(fuzhou, beijing)
		for _, at := range []federation.Region{beijing, shanghai} {
			if !w.HasAudit(at, "difference peer=") || !w.HasAudit(at, "what=differences") {
				t.Errorf("%s has no audit of the differences", at)
			}
		}

		// Nothing new before people have looked at both sides; what is known is captured.
		if p := w.PayVisit(shanghai, w.Child); p.Status == "held" {
			t.Errorf("a new hold is agreed before both sides have reconciled: %+v", p)
		}
		if p := w.ConfirmPayment(shanghai, l.known); p.Status != "captured" || holdState(w, beijing, l.known) != "captured" {
			t.Errorf("a hold that both know is %s: %+v", holdState(w, beijing, l.known), p)
		}
		for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
			link := w.LinkRecord(at, peer)
			if !link.IsRecovering() || !link.Recovery.Compared || !link.Recovery.PeerCompared ||
				link.Recovery.DifferenceCount != 4 {
				t.Fatalf("%s: %+v", at, link.Recovery)
			}
			_, err := w.Regions[at].Put(t.Context(), &ledger.AcceptDifferences{Peer: peer, Epoch: link.Out.Epoch})
			w.Must(err)
		}
		passTime(2 * time.Second)
		w.ConfirmPayment(shanghai, w.PayAndHold(shanghai, w.Child))
		w.ConfirmPayment(beijing, w.PayAndHold(beijing, w.Niece))

		// After the deadline: what can be settled by asking is, and the rest waits for two persons.
		passTime(time.Hour)
		if s := holdState(w, beijing, l.decided); s != hold.Captured.String() {
			t.Errorf("the origin's decision, asked for again: %s", s)
		}
		if s := holdState(w, shanghai, l.own); s != hold.InDoubt.String() {
			t.Errorf("a hold whose origin does not know it is %s", s)
		}
	})
}
