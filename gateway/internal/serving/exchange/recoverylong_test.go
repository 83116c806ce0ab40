//go:build integration

package exchange_test

// This file has the recovery stories that wait for many minutes of virtual time, and so sign thousands of heartbeats.

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestRecoveryFromTheCoreAlone: only the core system knows of local payments. Their retries take nothing, and
// their holds are open work until they end or operators name the grant.
func TestRecoveryFromTheCoreAlone(t *testing.T) {
	withOlderPayments(t, func(w *lostRegion) {
		w.takeBackup()
		paid, open := w.pay(beijing, w.son, "lost", "70.00"), w.payAndHold(beijing, w.son)
		w.recoverFully()
		w.wantAlarms("hold_unattributed "+holdOf(paid), "hold_unattributed "+holdOf(open))
		if again := w.pay(beijing, w.son, "lost", "70.00"); again != paid {
			w.t.Errorf("the retry made %s, and the original is %s", again, paid)
		}
		_, err := w.request(beijing, w.son, "unchecked", "70.00")
		w.wantCode(err, code.PossibleDuplicate) // The open hold may be a part of this bill.
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: open, Reason: "another", By: "li"})
		w.pay(beijing, w.son, "other", "70.00")
		w.wantRefunded(beijing, paid, "back", 20_00)
		w.wantSpent(beijing, 120_00, 10_00)

		out, err := w.Regions[beijing].Put(w.t.Context(), &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: w.toChild})
		if out.Code != code.IdentityMismatch {
			w.t.Fatalf("the grant of another patient: %+v, %v", out, err)
		}
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: w.toSon})
		q, err := w.Regions[beijing].Service.Quota(w.t.Context(), client.QuotaRequest{Person: w.father.Person, Limit: 10})
		if err != nil || q.Used != "120.00" {
			w.t.Errorf("%+v, %v", q, err)
		}
		passTime(time.Hour)
		w.wantStatus(open, client.PaymentExpired)
		w.wantSpent(beijing, 120_00, 0)
		w.wantAlarms()
		w.wantDayAgrees()
	})
}

// TestRecoveryWaitsForUnreachablePeer: the region reopens without Shanghai. It neither expires a payment that
// Shanghai has captured, nor lets the next payer pay a request that Shanghai has paid.
func TestRecoveryWaitsForUnreachablePeer(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		w.createGrant(shanghai, w.aunt, w.son)
		held := w.payAndHold(beijing, w.niece)
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.t.Context(), regiontest.RequestKey("revoke"), w.toSon)
		w.must(err)
		w.createGrant(beijing, w.father, w.son) // now the second payer
		w.takeBackup()
		w.confirmPayment(beijing, held)
		paid := w.pay(beijing, w.son, "lost", "70.00")
		w.changeLanes(shanghai, w.Bus.Cut)
		w.restore()
		w.begin()
		w.finish()
		passTime(20 * time.Minute)
		w.wantStatus(held, client.PaymentHeld)
		_, err = w.request(beijing, w.son, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)

		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.wantSettled()
		w.wantStatus(held, client.PaymentCaptured)
		if again := w.pay(beijing, w.son, "lost", "70.00"); again != paid {
			w.t.Errorf("the retry made %s, and the original is %s", again, paid)
		}
		w.wantSpent(beijing, 0, 0)
		w.wantSpent(shanghai, 80_00, 0)
	})
}

// TestClaimsOfOldPeerNeedOperators: a peer that returns no signed messages says that it has captured a payment
// which the backup has as held, and one that it lacks. Nothing expires, and nothing counts until operators accept.
func TestClaimsOfOldPeerNeedOperators(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		held := w.payAndHold(beijing, w.niece)
		w.takeBackup()
		w.confirmPayment(beijing, held)
		paid := w.pay(beijing, w.niece, "lost", "70.00")
		w.wantRefunded(beijing, paid, "first", 3_00)
		w.restore()
		w.changeLanes(shanghai, w.Bus.Cut)
		w.begin()
		w.put(beijing, &ledger.ReportSource{Generation: 1, Source: shanghai, Unproven: true})
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(5 * time.Second)
		w.put(shanghai, &ledger.ResumeLink{
			Peer: beijing, Epoch: w.linkRecord(shanghai, beijing).NewEpoch, OwnEpoch: w.Regions[shanghai].Exchange.NewEpoch(),
		})
		w.finish()
		passTime(20 * time.Minute)
		w.wantStatus(held, client.PaymentHeld)
		_, err := w.request(beijing, w.niece, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)

		found := w.differences(beijing, shanghai)
		w.put(beijing, &ledger.BeginEpoch{Peer: shanghai, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
		if kept := w.differences(beijing, shanghai); len(found) != 3 || !slices.Equal(kept, found) {
			w.t.Fatalf("want three differences, which a new epoch keeps: %q, then %q", found, kept)
		}
		passTime(3 * time.Second)
		w.put(shanghai, &ledger.ResumeLink{
			Peer: beijing, Epoch: w.linkRecord(shanghai, beijing).NewEpoch, OwnEpoch: w.Regions[shanghai].Exchange.NewEpoch(),
		})
		passTime(10 * time.Second)
		for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
			w.put(at, &ledger.AcceptDifferences{Peer: peer, Epoch: w.linkRecord(at, peer).Out.Epoch})
		}
		passTime(5 * time.Second)
		w.wantSettled()
		w.wantStatus(held, client.PaymentCaptured)
		if again := w.pay(beijing, w.niece, "lost", "70.00"); again != paid {
			w.t.Errorf("the retry made %s, and the original is %s", again, paid)
		}
		w.wantRefunded(beijing, paid, "second", 5_00)
		w.wantSpent(shanghai, 72_00, 0)
		w.wantDayAgrees()
	})
}

// TestSecondLossDuringRecovery: the region is restored again, from the log that it had in the middle of its
// recovery.
func TestSecondLossDuringRecovery(t *testing.T) {
	t.Parallel()
	for _, wait := range []time.Duration{time.Second, 13 * time.Second, 14 * time.Second, 20 * time.Second} {
		withLostRegion(t, true, true, func(w *lostRegion) {
			w.loseMuch()
			w.restore()
			w.restores++
			w.put(beijing, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
			passTime(wait)
			w.backup = w.Regions[beijing].Group.Backup()
			passTime(20 * time.Second)
			w.restore()
			w.begin()
			for _, peer := range []federation.Region{shanghai, fuzhou} {
				w.put(peer, &ledger.ResumeLink{
					Peer: beijing, Epoch: w.linkRecord(peer, beijing).NewEpoch, OwnEpoch: w.Regions[peer].Exchange.NewEpoch(),
				})
			}
			passTime(20 * time.Second)
			w.finish()
			w.wantSettled()
			passTime(20 * time.Minute)
			w.wantSpent(beijing, 260_00, 0)
			w.wantSpent(shanghai, 65_00, 0)
			w.wantDayAgrees()
		})
	}
}

// TestRecoveryOfTwoRegions: both regions of a payment are restored, and only the home's core system knows the
// capture.
func TestRecoveryOfTwoRegions(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.put(shanghai, &ledger.NameHistory{ID: "other"})
		held := w.payAndHold(shanghai, w.child)
		w.takeBackup()
		other := w.Regions[shanghai].Group.Backup()
		w.confirmPayment(shanghai, held)
		paid := w.pay(shanghai, w.child, "lost", "70.00")
		w.wantRefunded(shanghai, paid, "back", 5_00)
		w.must(w.Restore(w.t.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		w.restore()
		w.put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
		w.begin()
		w.finish()
		w.put(shanghai, &ledger.FinishRecovery{Generation: 1})
		passTime(20 * time.Minute)
		w.acceptBoth()
		w.wantSettled()
		if again := w.pay(shanghai, w.child, "lost", "70.00"); again != paid {
			w.t.Errorf("%s and %s", again, paid)
		}
		p, err := w.Regions[shanghai].Service.Payment(w.t.Context(), held)
		if err != nil || p.Status != client.PaymentCaptured {
			w.t.Errorf("%+v, %v", p, err)
		}
		w.wantSpent(beijing, 75_00, 0)
		w.wantDayAgrees()
	})
}
