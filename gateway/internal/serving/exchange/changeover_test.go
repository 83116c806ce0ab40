package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// wantRoute checks the route of both sides of a pair with Fuzhou.
func wantRoute(w *restoretest.ThreeRegions, a federation.Region, route string) {
	w.T.Helper()
	for at, peer := range map[federation.Region]federation.Region{a: fuzhou, fuzhou: a} {
		links, err := w.Regions[at].Exchange.Peers()
		w.Must(err)
		for i := range links {
			if l := &links[i]; l.Region == string(peer) && (l.Route != route || !l.Reachable) {
				w.T.Fatalf("%s has %+v, want a reachable peer with the route %s", at, l, route)
			}
		}
	}
}

func keepPaying(w *restoretest.ThreeRegions, seconds int) {
	w.T.Helper()
	for range seconds {
		payWithoutDelay(w)
		passTime(time.Second)
	}
}

// TestChangeoverWaitsForBothSides: a region that learns of the inboxes first keeps using the pair topic until
// its peer has learned of them too. A member with a lower protocol keeps its pair topics. No payment is delayed.
func TestChangeoverWaitsForBothSides(t *testing.T) {
	withInboxes(t, regiontest.Config{NoInboxes: true}, func(w *restoretest.ThreeRegions) {
		keepPaying(w, 2)
		for i := range w.Data.Members {
			if w.Data.Members[i].Code != shanghai {
				w.Data.Members[i].Protocol = federation.ProtocolInbox
			}
		}
		w.Must(w.SignNextDirectory())
		for _, at := range []federation.Region{fuzhou, beijing, shanghai} {
			_, err := w.Regions[at].Put(w.T.Context(), &ledger.SetDirectory{Signed: w.Directory.Signed()})
			w.Must(err)
			keepPaying(w, 8)
			if at == fuzhou {
				wantRoute(w, beijing, admin.RoutePairTopics)
			}
		}
		wantRoute(w, beijing, admin.RouteInbox)
		wantRoute(w, shanghai, admin.RoutePairTopics)
		lane := federation.Lane{From: fuzhou, To: beijing}
		before := len(w.Bus.Records(lane))
		keepPaying(w, 3)
		w.PayAndHold(fuzhou, w.Niece)
		if n := len(w.Bus.Records(lane)) - before; n > 0 {
			t.Errorf("%d more records on the old topic", n)
		}
		if l := w.LinkRecord(fuzhou, beijing); l.Out.Epoch != 1 {
			t.Errorf("the link has epoch %d", l.Out.Epoch)
		}

		for i := range w.Data.Members { // the office goes back
			w.Data.Members[i].Protocol = federation.ProtocolWallet
		}
		w.Must(w.UpdateDirectory(w.T.Context()))
		keepPaying(w, 8)
		wantRoute(w, beijing, admin.RoutePairTopics)
	})
}

// TestIsolatedPairKeepsItsTopics: two regions that list each other use their pair topics, even while their
// inboxes are unavailable. If only one lists the other, they use the inboxes.
func TestIsolatedPairKeepsItsTopics(t *testing.T) {
	c := regiontest.Config{PairTopics: map[federation.Region][]string{
		beijing: {string(fuzhou)}, fuzhou: {string(beijing), string(shanghai)},
	}}
	withInboxes(t, c, func(w *restoretest.ThreeRegions) {
		passTime(10 * time.Second) // Each region must first hear from the other.
		wantRoute(w, beijing, admin.RoutePairTopics)
		wantRoute(w, shanghai, admin.RouteInbox)
		w.PayAndHold(fuzhou, w.Niece)
		w.Bus.Cut(federation.Inbox(beijing))
		w.Bus.Cut(federation.Inbox(fuzhou))
		keepPaying(w, 10)
	})
}

// TestBackupFromBeforeTheChangeover: Shanghai has paid a lost request through its pair topic, which
// nobody reads any more, and it does not respond. The inbox alone must not count as a complete record of what it has
// paid, or the father would pay the retry.
func TestBackupFromBeforeTheChangeover(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		_, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, w.Niece)
		w.Must(err)
		w.TakeBackup()
		w.Pay(beijing, w.Niece, "lost", "70.00")
		for i := range w.Data.Members {
			w.Data.Members[i].Protocol = federation.ProtocolInbox
		}
		w.Must(w.UpdateDirectory(w.T.Context()))
		passTime(5 * time.Second)
		w.Data.Pairs = nil
		w.Must(w.UpdateDirectory(w.T.Context()))
		w.RestoreBeijing()
		w.Put(beijing, &ledger.SetDirectory{Signed: w.Directory.Signed()})
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.BeginUnheard()
		w.Finish()
		passTime(time.Minute)
		_, err = w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)
		w.WantSpent(shanghai, 70_00, 0)
		w.WantSpent(beijing, 0, 0)
	})
}
