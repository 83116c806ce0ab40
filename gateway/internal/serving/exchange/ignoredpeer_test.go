//go:build integration

package exchange_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestLostLegIsReportedAfterAPeerIsIgnored: a completion takes 60.00 from the aunt and 40.00 from the
// father's Book, which loses that leg and its refund. The inbox no longer reaches back to the backup, and Fuzhou is
// unreachable. It has paid nothing, and operators ignore it.
func TestLostLegIsReportedAfterAPeerIsIgnored(t *testing.T) {
	t.Parallel()
	for name, early := range map[string]bool{"before the finish": true, "after the finish": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inBook, true, func(w *lostRegion) {
				id, kin := w.declineEmergency()
				first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, kin, withPaymentLimit("60.00"))
				w.must(err)
				w.createGrant(beijing, w.father, kin)
				w.putFirst(kin, first)
				w.takeBackup()
				w.must(w.completeEmergency(id))
				w.wantRefunded(beijing, id, "back", 30_00)
				w.wantSpent(shanghai, 60_00, 0)
				passTime(5 * time.Second)
				w.Bus.Trim(federation.Inbox(beijing), 1<<20)
				w.Bus.Cut(federation.Lane{From: beijing, To: fuzhou})
				w.restore()
				w.begin()
				ignore := &ledger.IgnorePeer{Generation: 1, Peer: fuzhou}
				if early {
					w.put(beijing, ignore)
					w.finish()
				} else {
					w.finish()
					w.put(beijing, ignore)
				}
				passTime(time.Minute)
				w.wantIncomplete(id)
				_, err = w.refund(beijing, id, "back", 30_00)
				w.wantSpent(shanghai, 60_00, 0)
				w.wantCode(err, code.PossibleDuplicate)
			})
		})
	}
}

// TestSharedLossIsReportedAfterItsPeerWasIgnored: a completion takes 60.00 from the father and 40.00 from
// the aunt. Both regions lose her leg and its refund. Beijing ignores Shanghai, which recovers before the refund is
// repeated.
func TestSharedLossIsReportedAfterItsPeerWasIgnored(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		id, kin := w.declineEmergency()
		first, err := w.Regions[beijing].MakeGrant(w.t.Context(), w.father, kin, withPaymentLimit("60.00"))
		w.must(err)
		w.createGrant(shanghai, w.aunt, kin)
		w.putFirst(kin, first)
		w.put(shanghai, &ledger.NameHistory{ID: "other"})
		w.takeBackup()
		other := w.Regions[shanghai].Group.Backup()
		w.must(w.completeEmergency(id))
		w.wantRefunded(beijing, id, "back", 30_00)
		w.wantSpent(beijing, 60_00, 0)
		w.must(w.Restore(w.t.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		w.Bus.Trim(federation.Lane{From: shanghai, To: beijing}, 1<<20)
		w.restore()
		w.begin()
		w.put(beijing, &ledger.IgnorePeer{Generation: 1, Peer: shanghai})
		w.finish()
		passTime(time.Minute)
		w.put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
		passTime(30 * time.Second)
		w.put(shanghai, &ledger.FinishRecovery{Generation: 1})
		passTime(time.Minute)
		w.acceptBoth()
		w.wantSettled()
		_, err = w.refund(beijing, id, "back", 30_00)
		w.wantIncomplete(id)
		w.wantSpent(beijing, 60_00, 0)
		w.wantCode(err, code.PossibleDuplicate)
	}, inCoreWithNotes)
}

// TestRetryWaitsForAClaimedLeg: Kafka no longer shows what Shanghai has paid, but its comparison does. The
// aunt's grant has ended since, so the retry would take the father's money.
func TestRetryWaitsForAClaimedLeg(t *testing.T) {
	t.Parallel()
	runLostRegion(t, inPlainCore, true, func(w *lostRegion) {
		first, err := w.Regions[shanghai].MakeGrant(w.t.Context(), w.aunt, w.child)
		w.must(err)
		w.putFirst(w.child, first)
		w.takeBackup()
		id := w.pay(beijing, w.child, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("revoke"), first)
		w.must(err)
		w.Bus.Trim(federation.Lane{From: shanghai, To: beijing}, 1<<20)
		w.recoverWithOldPeer(shanghai)
		w.put(beijing, &ledger.IgnorePeer{Generation: 1, Peer: shanghai})
		_, err = w.request(beijing, w.child, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)
		w.acceptBoth()
		if again := w.pay(beijing, w.child, "lost", "70.00"); again != id {
			w.t.Errorf("%s and %s", again, id)
		}
		w.wantSpent(beijing, 0, 0)
	})
}
