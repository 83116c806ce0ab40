package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
)

// TestRestoredRegionsOvertakeOldNodes: Beijing and Shanghai recover together. Before they stop, Beijing's old
// nodes follow Shanghai's recovery with a later epoch than the restored ones have. They may also respond to Shanghai
// and acknowledge its messages.
func TestRestoredRegionsOvertakeOldNodes(t *testing.T) {
	t.Parallel()
	for name, acknowledged := range map[string]bool{"an epoch": false, "an acknowledgement": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withLostRegion(t, true, true, func(w *lostRegion) {
				w.takeBackup()
				w.pay(shanghai, w.child, "lost", "30.00")
				w.restore()
				w.changeLanes(shanghai, w.Bus.Cut)
				w.begin()
				w.put(shanghai, &ledger.Restored{})
				w.put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
				old := ledger.Parcel{Epoch: w.Regions[beijing].Exchange.NewEpoch()}
				w.put(shanghai, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{old}})
				w.put(shanghai, &ledger.FollowRecovery{Peer: beijing, Began: w.linkRecord(beijing, shanghai).Out.Epoch})
				w.put(shanghai, &ledger.ReportSource{Generation: 1, Source: beijing})
				if out := w.linkRecord(shanghai, beijing).Out; acknowledged {
					old.AckEpoch, old.AckNumber, old.AckChain = out.Epoch, out.Last, out.Chain[:]
					w.put(shanghai, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{old}})
				}
				if link := w.linkRecord(shanghai, beijing); link.In.Epoch != old.Epoch || acknowledged != (link.Out.Acked > 0) {
					w.t.Fatalf("Shanghai has not heard the old nodes: %+v", link)
				}
				w.changeLanes(shanghai, w.Bus.Mend)
				passTime(time.Minute)
				w.finish()
				w.put(shanghai, &ledger.FinishRecovery{Generation: 1})
				w.wantSettled()
				w.pay(shanghai, w.child, "new", "1.00")
				w.wantSpent(beijing, 31_00, 0)
				w.wantAlarms()
			})
		})
	}
}

// TestLateOldNodesDoNotStopALink: Beijing's old nodes follow Shanghai's recovery by a clock that is later than
// the start of Beijing's own. Shanghai gets their parcel only after both recoveries have finished.
func TestLateOldNodesDoNotStopALink(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		w.takeBackup()
		w.pay(shanghai, w.child, "lost", "30.00")
		passTime(2 * time.Second)
		w.Bus.Cut(federation.Inbox(shanghai))
		w.changeLanes(shanghai, w.Bus.Cut)
		began := w.Regions[shanghai].Exchange.NewEpoch()
		w.put(beijing, &ledger.Deliver{Peer: shanghai, Parcels: []ledger.Parcel{{Epoch: began}}})
		w.put(beijing, &ledger.FollowRecovery{
			Peer: shanghai, Began: began, OwnEpoch: began + uint64(time.Minute.Microseconds()),
		})
		late := ledger.Parcel{Epoch: w.linkRecord(beijing, shanghai).Out.Epoch, AckEpoch: began}

		w.restore()
		w.put(shanghai, &ledger.Restored{})
		w.put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: began})
		w.Bus.Mend(federation.Inbox(shanghai))
		w.changeLanes(shanghai, w.Bus.Mend)
		w.begin()
		w.finish()
		w.put(shanghai, &ledger.FinishRecovery{Generation: 1})
		w.wantSettled()

		passTime(time.Minute)
		w.put(shanghai, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{late}})
		passTime(time.Minute)
		w.wantSettled()
		w.pay(shanghai, w.child, "new", "1.00")
		w.wantSpent(beijing, 31_00, 0)
		w.wantAlarms()
	})
}
