package exchange_test

import (
	"slices"
	"strconv"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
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
			if l := &links[i]; l.Region == string(peer) && (l.Route != route || l.Reachable != (route == admin.RouteInbox)) {
				w.T.Fatalf("%s has %+v, want the route %s", at, l, route)
			}
		}
	}
}

// setProtocols publishes a directory in which every member has that protocol.
func setProtocols(w *restoretest.ThreeRegions, protocol uint16) {
	w.T.Helper()
	for i := range w.Data.Members {
		w.Data.Members[i].Protocol = protocol
	}
	w.Must(w.UpdateDirectory(w.T.Context()))
}

// TestMessagesWaitForInboxes: regions open with a directory that has no inboxes, as older data does. The
// decision about an open hold waits, nothing is written to Kafka, and the capture follows the next directory.
func TestMessagesWaitForInboxes(t *testing.T) {
	withInboxes(t, regiontest.Config{ListsPairs: true}, func(w *restoretest.ThreeRegions) {
		held := w.PayAndHold(fuzhou, w.Child)
		setProtocols(w, federation.ProtocolWallet)
		for _, r := range w.Regions {
			r.Group.SetLeader(-1)
			passTime(time.Second)
			r.Group.SetLeader(0)
		}
		passTime(10 * time.Second)
		records := len(w.Bus.Records(federation.Inbox(beijing)))
		w.ConfirmPayment(fuzhou, held)
		passTime(10 * time.Second)
		wantRoute(w, beijing, admin.RouteNone)
		n := len(w.Bus.Records(federation.Inbox(beijing))) - records
		if n > 0 || w.LinkRecord(fuzhou, beijing).Out.Waiting() == 0 {
			t.Errorf("%d records were written, and the link is %+v", n, w.LinkRecord(fuzhou, beijing))
		}

		setProtocols(w, federation.ProtocolInbox)
		passTime(10 * time.Second)
		wantRoute(w, beijing, admin.RouteInbox)
		if l := w.LinkRecord(fuzhou, beijing); l.Out.Epoch != 1 || l.Out.Waiting() > 0 {
			t.Errorf("the link is %+v", l)
		}
		p, err := w.Regions[fuzhou].Service.Payment(w.T.Context(), held)
		if err != nil || p.Status != "captured" {
			t.Errorf("%+v, %v", p, err)
		}
		payWithoutDelay(w)
	})
}

// TestBackupFromTheTimeOfPairTopics: after a backup of 0.6.0, a silent peer may have paid lost requests
// through a pair topic. The inbox alone must then not count as a complete record of what it has paid.
func TestBackupFromTheTimeOfPairTopics(t *testing.T) {
	t.Parallel()
	for format, isComplete := range map[int]bool{ledger.FormatServed: false, ledger.FormatNewest: true} {
		t.Run(strconv.Itoa(format), func(t *testing.T) {
			withInboxes(t, regiontest.Config{Format: format}, func(three *restoretest.ThreeRegions) {
				w := &restoretest.LostRegion{ThreeRegions: three}
				w.TakeBackup()
				w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
				w.RestoreBeijing()
				w.Put(beijing, &ledger.Upgrade{Format: ledger.FormatNewest})
				w.Begin()
				if got := w.Regions[beijing].Ledger.InForce().History.Opaque; slices.Contains(got, shanghai) == isComplete {
					t.Errorf("these peers may have paid any request: %v", got)
				}
			})
		})
	}
}
