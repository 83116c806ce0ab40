package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestRestoredRegionsOvertakeOldNodes: Beijing and Shanghai recover together. Before they stop, Beijing's old
// nodes follow Shanghai's recovery with a later epoch than the restored ones have. They may also respond to Shanghai
// and acknowledge its messages.
func TestRestoredRegionsOvertakeOldNodes(t *testing.T) {
	t.Parallel()
	for name, acknowledged := range map[string]bool{"an epoch": false, "an acknowledgement": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
				w.TakeBackup()
				w.Pay(shanghai, w.Child, "lost", "30.00")
				w.RestoreBeijing()
				w.ChangeLanes(shanghai, w.Bus.Cut)
				w.Begin()
				w.Put(shanghai, &ledger.Restored{})
				w.Put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
				old := ledger.Parcel{Epoch: w.Regions[beijing].Exchange.NewEpoch()}
				w.Put(shanghai, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{old}})
				w.Put(shanghai, &ledger.FollowRecovery{Peer: beijing, Began: w.LinkRecord(beijing, shanghai).Out.Epoch})
				w.Put(shanghai, &ledger.ReportSource{Generation: 1, Source: beijing})
				if out := w.LinkRecord(shanghai, beijing).Out; acknowledged {
					old.AckEpoch, old.AckNumber, old.AckChain = out.Epoch, out.Last, out.Chain[:]
					w.Put(shanghai, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{old}})
				}
				if link := w.LinkRecord(shanghai, beijing); link.In.Epoch != old.Epoch || acknowledged != (link.Out.Acked > 0) {
					w.T.Fatalf("Shanghai has not heard the old nodes: %+v", link)
				}
				w.ChangeLanes(shanghai, w.Bus.Mend)
				passTime(time.Minute)
				w.Finish()
				w.Put(shanghai, &ledger.FinishRecovery{Generation: 1})
				w.WantSettled()
				w.Pay(shanghai, w.Child, "new", "1.00")
				w.WantSpent(beijing, 31_00, 0)
				w.WantAlarms()
			})
		})
	}
}

// TestLateOldNodesDoNotStopALink: Beijing's old nodes follow Shanghai's recovery by a clock that is later than
// the start of Beijing's own. Shanghai gets their parcel only after both recoveries have finished.
func TestLateOldNodesDoNotStopALink(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Pay(shanghai, w.Child, "lost", "30.00")
		passTime(2 * time.Second)
		w.Bus.Cut(federation.Inbox(shanghai))
		w.ChangeLanes(shanghai, w.Bus.Cut)
		began := w.Regions[shanghai].Exchange.NewEpoch()
		w.Put(beijing, &ledger.Deliver{Peer: shanghai, Parcels: []ledger.Parcel{{Epoch: began}}})
		w.Put(beijing, &ledger.FollowRecovery{
			Peer: shanghai, Began: began, OwnEpoch: began + uint64(time.Minute.Microseconds()),
		})
		late := ledger.Parcel{Epoch: w.LinkRecord(beijing, shanghai).Out.Epoch, AckEpoch: began}

		w.RestoreBeijing()
		w.Put(shanghai, &ledger.Restored{})
		w.Put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: began})
		w.Bus.Mend(federation.Inbox(shanghai))
		w.ChangeLanes(shanghai, w.Bus.Mend)
		w.Begin()
		w.Finish()
		w.Put(shanghai, &ledger.FinishRecovery{Generation: 1})
		w.WantSettled()

		passTime(time.Minute)
		w.Put(shanghai, &ledger.Deliver{Peer: beijing, Parcels: []ledger.Parcel{late}})
		passTime(time.Minute)
		w.WantSettled()
		w.Pay(shanghai, w.Child, "new", "1.00")
		w.WantSpent(beijing, 31_00, 0)
		w.WantAlarms()
	})
}
