package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// wantRoute checks the route of both sides of a pair with Fuzhou.
func (w *threeRegions) wantRoute(a federation.Region, route string) {
	w.t.Helper()
	for at, peer := range map[federation.Region]federation.Region{a: fuzhou, fuzhou: a} {
		links, err := w.Regions[at].Exchange.Peers()
		w.must(err)
		for i := range links {
			if l := &links[i]; l.Region == string(peer) && (l.Route != route || !l.Reachable) {
				w.t.Fatalf("%s has %+v, want a reachable peer with the route %s", at, l, route)
			}
		}
	}
}

func (w *threeRegions) keepPaying(seconds int) {
	w.t.Helper()
	for range seconds {
		w.payWithoutDelay()
		passTime(time.Second)
	}
}

// TestChangeoverWaitsForBothSides: a region that learns of the inboxes first keeps using the pair topic until
// its peer has learned of them too. A member with a lower protocol keeps its pair topics. No payment is delayed.
func TestChangeoverWaitsForBothSides(t *testing.T) {
	withInboxes(t, regiontest.Config{NoInboxes: true}, func(w *threeRegions) {
		w.keepPaying(2)
		for i := range w.Data.Members {
			if w.Data.Members[i].Code != shanghai {
				w.Data.Members[i].Protocol = federation.ProtocolInbox
			}
		}
		w.must(w.SignNextDirectory())
		for _, at := range []federation.Region{fuzhou, beijing, shanghai} {
			_, err := w.Regions[at].Put(w.t.Context(), &ledger.SetDirectory{Signed: w.Directory.Signed()})
			w.must(err)
			w.keepPaying(8)
			if at == fuzhou {
				w.wantRoute(beijing, admin.RoutePairTopics)
			}
		}
		w.wantRoute(beijing, admin.RouteInbox)
		w.wantRoute(shanghai, admin.RoutePairTopics)
		lane := federation.Lane{From: fuzhou, To: beijing}
		before := len(w.Bus.Records(lane))
		w.keepPaying(3)
		w.payAndHold(fuzhou, w.niece)
		if n := len(w.Bus.Records(lane)) - before; n > 0 {
			t.Errorf("%d more records on the old topic", n)
		}
		if l := w.linkRecord(fuzhou, beijing); l.Out.Epoch != 1 {
			t.Errorf("the link has epoch %d", l.Out.Epoch)
		}

		for i := range w.Data.Members { // the office goes back
			w.Data.Members[i].Protocol = federation.ProtocolWallet
		}
		w.must(w.UpdateDirectory(w.t.Context()))
		w.keepPaying(8)
		w.wantRoute(beijing, admin.RoutePairTopics)
	})
}

// TestIsolatedPairKeepsItsTopics: two regions that list each other use their pair topics, even while their
// inboxes are unavailable. If only one lists the other, they use the inboxes.
func TestIsolatedPairKeepsItsTopics(t *testing.T) {
	c := regiontest.Config{PairTopics: map[federation.Region][]string{
		beijing: {string(fuzhou)}, fuzhou: {string(beijing), string(shanghai)},
	}}
	withInboxes(t, c, func(w *threeRegions) {
		w.wantRoute(beijing, admin.RoutePairTopics)
		w.wantRoute(shanghai, admin.RouteInbox)
		w.payAndHold(fuzhou, w.niece)
		w.Bus.Cut(federation.Inbox(beijing))
		w.Bus.Cut(federation.Inbox(fuzhou))
		w.keepPaying(10)
	})
}

// TestBackupFromBeforeTheChangeover: Shanghai has paid a lost request through its pair topic, which
// nobody reads any more, and it does not respond. The inbox alone must not count as a complete record of what it has
// paid, or the father would pay the retry.
func TestBackupFromBeforeTheChangeover(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		_, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, w.niece)
		w.must(err)
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "70.00")
		for i := range w.Data.Members {
			w.Data.Members[i].Protocol = federation.ProtocolInbox
		}
		w.must(w.UpdateDirectory(w.t.Context()))
		passTime(5 * time.Second)
		w.Data.Pairs = nil
		w.must(w.UpdateDirectory(w.t.Context()))
		w.restore()
		w.put(beijing, &ledger.SetDirectory{Signed: w.Directory.Signed()})
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.beginUnheard()
		w.finish()
		passTime(time.Minute)
		_, err = w.request(beijing, w.niece, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)
		w.wantSpent(shanghai, 70_00, 0)
		w.wantSpent(beijing, 0, 0)
	})
}
