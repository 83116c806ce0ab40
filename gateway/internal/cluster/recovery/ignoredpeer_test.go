//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestLostLegIsReportedAfterAPeerIsIgnored: a completion takes 60.00 from the aunt and 40.00 from the
// father's Book, which loses that leg and its refund. The inbox no longer reaches back to the backup, and Fuzhou is
// unreachable. It has paid nothing, and operators ignore it.
func TestLostLegIsReportedAfterAPeerIsIgnored(t *testing.T) {
	t.Parallel()
	for name, early := range map[string]bool{"before the finish": true, "after the finish": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoretest.Run(t, restoretest.InBook, true, func(w *restoretest.LostRegion) {
				id, kin := declineEmergency(w)
				first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, kin, withPaymentLimit("60.00"))
				w.Must(err)
				w.CreateGrant(beijing, w.Father, kin)
				putFirst(w, kin, first)
				w.TakeBackup()
				w.Must(completeEmergency(w, id))
				w.WantRefunded(beijing, id, "back", 30_00)
				w.WantSpent(shanghai, 60_00, 0)
				passTime(5 * time.Second)
				w.Bus.Trim(federation.Inbox(beijing), 1<<20)
				w.Bus.Cut(federation.Lane{From: beijing, To: fuzhou})
				w.RestoreBeijing()
				w.Begin()
				ignore := &ledger.IgnorePeer{Generation: 1, Peer: fuzhou}
				if early {
					w.Put(beijing, ignore)
					w.Finish()
				} else {
					w.Finish()
					w.Put(beijing, ignore)
				}
				passTime(time.Minute)
				wantIncomplete(w, id)
				_, err = w.Refund(beijing, id, "back", 30_00)
				w.WantSpent(shanghai, 60_00, 0)
				w.WantCode(err, code.PossibleDuplicate)
			})
		})
	}
}

// TestSharedLossIsReportedAfterItsPeerWasIgnored: a completion takes 60.00 from the father and 40.00 from
// the aunt. Both regions lose her leg and its refund. Beijing ignores Shanghai, which recovers before the refund is
// repeated.
func TestSharedLossIsReportedAfterItsPeerWasIgnored(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		id, kin := declineEmergency(w)
		first, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, kin, withPaymentLimit("60.00"))
		w.Must(err)
		w.CreateGrant(shanghai, w.Aunt, kin)
		putFirst(w, kin, first)
		w.Put(shanghai, &ledger.NameHistory{ID: "other"})
		w.TakeBackup()
		other := w.Regions[shanghai].Group.Backup()
		w.Must(completeEmergency(w, id))
		w.WantRefunded(beijing, id, "back", 30_00)
		w.WantSpent(beijing, 60_00, 0)
		w.Must(w.Restore(w.T.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		w.Bus.Trim(federation.Lane{From: shanghai, To: beijing}, 1<<20)
		w.RestoreBeijing()
		w.Begin()
		w.Put(beijing, &ledger.IgnorePeer{Generation: 1, Peer: shanghai})
		w.Finish()
		passTime(time.Minute)
		w.Put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
		passTime(30 * time.Second)
		w.Put(shanghai, &ledger.FinishRecovery{Generation: 1})
		passTime(time.Minute)
		acceptBoth(w)
		w.WantSettled()
		_, err = w.Refund(beijing, id, "back", 30_00)
		wantIncomplete(w, id)
		w.WantSpent(beijing, 60_00, 0)
		w.WantCode(err, code.PossibleDuplicate)
	}, restoretest.InCoreWithNotes)
}

// TestRetryWaitsForAClaimedLeg: Kafka no longer shows what Shanghai has paid, but its comparison does. The
// aunt's grant has ended since, so the retry would take the father's money.
func TestRetryWaitsForAClaimedLeg(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InPlainCore, true, func(w *restoretest.LostRegion) {
		first, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Child)
		w.Must(err)
		putFirst(w, w.Child, first)
		w.TakeBackup()
		id := w.Pay(beijing, w.Child, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"), first)
		w.Must(err)
		w.Bus.Trim(federation.Lane{From: shanghai, To: beijing}, 1<<20)
		recoverWithOldPeer(w, shanghai)
		w.Put(beijing, &ledger.IgnorePeer{Generation: 1, Peer: shanghai})
		_, err = w.Request(beijing, w.Child, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)
		acceptBoth(w)
		if again := w.Pay(beijing, w.Child, "lost", "70.00"); again != id {
			w.T.Errorf("%s and %s", again, id)
		}
		w.WantSpent(beijing, 0, 0)
	})
}
