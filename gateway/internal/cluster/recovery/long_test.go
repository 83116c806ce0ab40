//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// TestRecoveryFromTheCoreAlone: only the core system knows of local payments. Their retries take nothing, and
// their holds are open work until they end or operators name the grant.
func TestRecoveryFromTheCoreAlone(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		paid, open := w.Pay(beijing, w.Son, "lost", "70.00"), w.PayAndHold(beijing, w.Son)
		w.RecoverFully()
		w.WantAlarms("hold_unattributed "+regiontest.HoldOf(paid), "hold_unattributed "+regiontest.HoldOf(open))
		if again := w.Pay(beijing, w.Son, "lost", "70.00"); again != paid {
			w.T.Errorf("the retry made %s, and the original is %s", again, paid)
		}
		_, err := w.Request(beijing, w.Son, "unchecked", "70.00")
		w.WantCode(err, code.PossibleDuplicate) // The open hold may be a part of this bill.
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: open, Reason: "another", By: "li"})
		w.Pay(beijing, w.Son, "other", "70.00")
		w.WantRefunded(beijing, paid, "back", 20_00)
		w.WantSpent(beijing, 120_00, 10_00)

		out, err := w.Regions[beijing].Put(w.T.Context(),
			&ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: w.ToChild})
		if out.Code != code.IdentityMismatch {
			w.T.Fatalf("the grant of another patient: %+v, %v", out, err)
		}
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: w.ToSon})
		q, err := w.Regions[beijing].Service.Quota(w.T.Context(), client.QuotaRequest{Person: w.Father.Person, Limit: 10})
		if err != nil || q.Used != "120.00" {
			w.T.Errorf("%+v, %v", q, err)
		}
		passTime(time.Hour)
		w.WantStatus(open, client.PaymentExpired)
		w.WantSpent(beijing, 120_00, 0)
		w.WantAlarms()
		w.WantDayAgrees()
	})
}

// TestRecoveryWaitsForUnreachablePeer: the region reopens without Shanghai. It neither expires a payment that
// Shanghai has captured, nor lets the next payer pay a request that Shanghai has paid.
func TestRecoveryWaitsForUnreachablePeer(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		w.CreateGrant(shanghai, w.Aunt, w.Son)
		held := w.PayAndHold(beijing, w.Niece)
		_, _, err := w.Regions[beijing].Service.RevokeGrant(w.T.Context(), regiontest.RequestKey("revoke"), w.ToSon)
		w.Must(err)
		w.CreateGrant(beijing, w.Father, w.Son) // now the second payer
		w.TakeBackup()
		w.ConfirmPayment(beijing, held)
		paid := w.Pay(beijing, w.Son, "lost", "70.00")
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		passTime(20 * time.Minute)
		w.WantStatus(held, client.PaymentHeld)
		_, err = w.Request(beijing, w.Son, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)

		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.WantSettled()
		w.WantStatus(held, client.PaymentCaptured)
		if again := w.Pay(beijing, w.Son, "lost", "70.00"); again != paid {
			w.T.Errorf("the retry made %s, and the original is %s", again, paid)
		}
		w.WantSpent(beijing, 0, 0)
		w.WantSpent(shanghai, 80_00, 0)
	})
}

// TestClaimsOfOldPeerNeedOperators: a peer that returns no signed messages says that it has captured a payment
// which the backup has as held, and one that it lacks. Nothing expires, and nothing counts until operators accept.
func TestClaimsOfOldPeerNeedOperators(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		held := w.PayAndHold(beijing, w.Niece)
		w.TakeBackup()
		w.ConfirmPayment(beijing, held)
		paid := w.Pay(beijing, w.Niece, "lost", "70.00")
		w.WantRefunded(beijing, paid, "first", 3_00)
		w.RestoreBeijing()
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.Begin()
		w.Put(beijing, &ledger.ReportSource{Generation: 1, Source: shanghai, Unproven: true})
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(5 * time.Second)
		w.Put(shanghai, &ledger.ResumeLink{
			Peer: beijing, Epoch: w.LinkRecord(shanghai, beijing).NewEpoch, OwnEpoch: w.Regions[shanghai].Exchange.NewEpoch(),
		})
		w.Finish()
		passTime(20 * time.Minute)
		w.WantStatus(held, client.PaymentHeld)
		_, err := w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)

		found := w.Differences(beijing, shanghai)
		w.Put(beijing, &ledger.BeginEpoch{Peer: shanghai, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
		if kept := w.Differences(beijing, shanghai); len(found) != 3 || !slices.Equal(kept, found) {
			w.T.Fatalf("want three differences, which a new epoch keeps: %q, then %q", found, kept)
		}
		passTime(3 * time.Second)
		w.Put(shanghai, &ledger.ResumeLink{
			Peer: beijing, Epoch: w.LinkRecord(shanghai, beijing).NewEpoch, OwnEpoch: w.Regions[shanghai].Exchange.NewEpoch(),
		})
		passTime(10 * time.Second)
		for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
			w.Put(at, &ledger.AcceptDifferences{Peer: peer, Epoch: w.LinkRecord(at, peer).Out.Epoch})
		}
		passTime(5 * time.Second)
		w.WantSettled()
		w.WantStatus(held, client.PaymentCaptured)
		if again := w.Pay(beijing, w.Niece, "lost", "70.00"); again != paid {
			w.T.Errorf("the retry made %s, and the original is %s", again, paid)
		}
		w.WantRefunded(beijing, paid, "second", 5_00)
		w.WantSpent(shanghai, 72_00, 0)
		w.WantDayAgrees()
	})
}

// TestSecondLossDuringRecovery: the region is restored again, from the log that it had in the middle of its
// recovery.
func TestSecondLossDuringRecovery(t *testing.T) {
	t.Parallel()
	for _, wait := range []time.Duration{time.Second, 13 * time.Second, 14 * time.Second, 20 * time.Second} {
		restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
			loseMuch(w)
			w.RestoreBeijing()
			w.Restores++
			w.Put(beijing, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[beijing].Exchange.NewEpoch()})
			passTime(wait)
			w.Backup = w.Regions[beijing].Group.Backup()
			passTime(20 * time.Second)
			w.RestoreBeijing()
			w.Begin()
			for _, peer := range []federation.Region{shanghai, fuzhou} {
				w.Put(peer, &ledger.ResumeLink{
					Peer: beijing, Epoch: w.LinkRecord(peer, beijing).NewEpoch, OwnEpoch: w.Regions[peer].Exchange.NewEpoch(),
				})
			}
			passTime(20 * time.Second)
			w.Finish()
			w.WantSettled()
			passTime(20 * time.Minute)
			w.WantSpent(beijing, 260_00, 0)
			w.WantSpent(shanghai, 65_00, 0)
			w.WantDayAgrees()
		})
	}
}

// TestRecoveryOfTwoRegions: both regions of a payment are restored, and only the home's core system knows the
// capture.
func TestRecoveryOfTwoRegions(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		w.Put(shanghai, &ledger.NameHistory{ID: "other"})
		held := w.PayAndHold(shanghai, w.Child)
		w.TakeBackup()
		other := w.Regions[shanghai].Group.Backup()
		w.ConfirmPayment(shanghai, held)
		paid := w.Pay(shanghai, w.Child, "lost", "70.00")
		w.WantRefunded(shanghai, paid, "back", 5_00)
		w.Must(w.Restore(w.T.Context(), shanghai, other.Then(ledger.EncodeCommand(&ledger.Restored{}))))
		w.RestoreBeijing()
		w.Put(shanghai, &ledger.BeginRecovery{Generation: 1, Epoch: w.Regions[shanghai].Exchange.NewEpoch()})
		w.Begin()
		w.Finish()
		w.Put(shanghai, &ledger.FinishRecovery{Generation: 1})
		passTime(20 * time.Minute)
		acceptBoth(w)
		w.WantSettled()
		if again := w.Pay(shanghai, w.Child, "lost", "70.00"); again != paid {
			w.T.Errorf("%s and %s", again, paid)
		}
		p, err := w.Regions[shanghai].Service.Payment(w.T.Context(), held)
		if err != nil || p.Status != client.PaymentCaptured {
			w.T.Errorf("%+v, %v", p, err)
		}
		w.WantSpent(beijing, 75_00, 0)
		w.WantDayAgrees()
	})
}
