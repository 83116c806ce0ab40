//go:build integration

package recovery_test

import (
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// fatherPaysFirst makes the father pay the first 30.00 for the niece. The aunt in Shanghai pays the rest.
func fatherPaysFirst(w *restoretest.LostRegion) {
	ctx := w.T.Context()
	first, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece, func(g *client.GrantRequest) {
		g.PerPaymentLimit = "30.00"
	})
	w.Must(err)
	_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
		client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{first}})
	w.Must(err)
}

func recoverWithout(w *restoretest.LostRegion, peer federation.Region) {
	passTime(2 * time.Second)
	w.ChangeLanes(peer, w.Bus.Cut)
	w.RestoreBeijing()
	w.Begin()
	w.Finish()
}

// recoverWithOldPeer logs what an earlier release has logged about a peer of 0.2.0, which returned no messages.
func recoverWithOldPeer(w *restoretest.LostRegion, peer federation.Region) {
	w.RestoreBeijing()
	w.Bus.Cut(federation.Lane{From: beijing, To: peer})
	w.Begin()
	w.Put(beijing, &ledger.ReportSource{Generation: 1, Source: peer, Unproven: true})
	w.ChangeLanes(peer, w.Bus.Mend)
	passTime(5 * time.Second)
	w.Put(peer, &ledger.ResumeLink{
		Peer: beijing, Epoch: w.LinkRecord(peer, beijing).NewEpoch, OwnEpoch: w.Regions[peer].Exchange.NewEpoch(),
	})
	w.Finish()
	passTime(20 * time.Second)
}

func acceptBoth(w *restoretest.LostRegion) {
	for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
		if l := w.LinkRecord(at, peer); l.IsRecovering() {
			w.Put(at, &ledger.AcceptDifferences{Peer: peer, Epoch: l.Out.Epoch})
		}
	}
	passTime(5 * time.Second)
}

// acceptLie logs what the leader logs when a peer's list has a false item. Operators then reopen the link.
func acceptLie(w *restoretest.LostRegion, peer federation.Region, d ledger.Difference) {
	recoverWithout(w, peer)
	w.Put(beijing, &ledger.ReportSource{Generation: 1, Source: peer})
	epoch := w.LinkRecord(beijing, peer).Out.Epoch
	w.Put(beijing, &ledger.ReportDifferences{
		Peer: peer, Epoch: epoch, Listed: true, Compared: true, PeerCompared: true, Differences: []ledger.Difference{d},
	})
	w.Put(beijing, &ledger.AcceptDifferences{Peer: peer, Epoch: epoch})
	passTime(5 * time.Second)
}

// TestRetryAfterRevocationWaitsForThePeer: the grant that paid is revoked before the retry, so the look-up no
// longer names the unreachable peer.
func TestRetryAfterRevocationWaitsForThePeer(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		_, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece) // the second payer
		w.Must(err)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.ReadPayment(paid).Legs[0].GrantID)
		w.Must(err)
		recoverWithout(w, shanghai)
		_, err = w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)
		w.WantSpent(shanghai, 70_00, 0)
		w.WantSpent(beijing, 0, 0)
	})
}

// TestRetryUnderLostGrantWaitsForThePeer: the grant that paid was made in the lost interval, so the restored
// index does not offer it.
func TestRetryUnderLostGrantWaitsForThePeer(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		w.TakeBackup()
		aunts, err := w.Regions[shanghai].MakeGrant(ctx, w.Aunt, w.Son)
		w.Must(err)
		passTime(2 * time.Second)
		_, _, err = w.Regions[beijing].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.Son.Person, Grants: []string{aunts}})
		w.Must(err)
		w.Pay(beijing, w.Son, "lost", "70.00")
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai}) // its own lane can still be read
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		_, err = w.Request(beijing, w.Son, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)
		w.Pay(beijing, w.Son, "another", "5.00")
		w.WantSpent(shanghai, 70_00, 0)
		w.WantSpent(beijing, 5_00, 0)
	})
}

// TestRetriedCompletionWaitsForThePeer: an emergency was completed under a lost grant. The retry must not use
// the same hold id at home.
func TestRetriedCompletionWaitsForThePeer(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		ctx, s := w.T.Context(), w.Regions[beijing]
		_, _, err := s.Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.ToSon)
		w.Must(err)
		p, err := s.MakePayment(ctx, w.Son, "emergency", "70.00", func(f *client.PaymentRequest) { f.Purpose = "emergency" })
		w.Must(err)
		w.CreateGrant(beijing, w.Father, w.Son)
		w.TakeBackup()
		aunts, err := w.Regions[shanghai].MakeGrant(ctx, w.Aunt, w.Son)
		w.Must(err)
		passTime(2 * time.Second)
		_, _, err = s.Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.Son.Person, Grants: []string{aunts}})
		w.Must(err)
		complete := func() {
			got, _, failed := w.Regions[beijing].Service.Complete(ctx, regiontest.RequestKey("complete"), p.PaymentID,
				client.Completion{Confirm: client.ConfirmAuto})
			w.T.Logf("%s %+v, %v", got.Status, got.Legs, failed)
		}
		complete()
		recoverWithout(w, shanghai)
		complete()
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.WantSettled()
		w.WantSpent(shanghai, 70_00, 0)
		w.WantSpent(beijing, 0, 0)
	})
}

// TestRetriedRefundWaitsForAnUnknownLeg: the lost refund went to a leg that only the unreachable peer knows.
func TestRetriedRefundWaitsForAnUnknownLeg(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		fatherPaysFirst(w)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Niece, "lost", "100.00")
		w.WantRefunded(beijing, paid, "back", 20_00)
		recoverWithout(w, shanghai)
		r, err := w.Refund(beijing, paid, "back", 20_00)
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.T.Logf("retry %s, %v; refunded %s; alarms %q", r.Status, err, w.ReadPayment(paid).Refunded, w.OpenAlarms())
		w.WantSpent(shanghai, 50_00, 0)
		w.WantSpent(beijing, 30_00, 0)
	})
}

// TestLegOfOldPeerIsNotReleased: the core system shows the first leg as captured, and an old peer has captured
// the second.
func TestLegOfOldPeerIsNotReleased(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		fatherPaysFirst(w)
		held, err := w.Regions[beijing].MakePayment(w.T.Context(), w.Niece, "visit", "100.00")
		w.Must(err)
		w.TakeBackup()
		before := w.ConfirmPayment(beijing, held.PaymentID)
		recoverWithOldPeer(w, shanghai)
		acceptBoth(w)
		w.WantSettled()
		w.WantSpent(shanghai, 70_00, 0)
		if p := w.ReadPayment(held.PaymentID); p.CashDue != before.CashDue {
			w.T.Errorf("captured %s, cash due %s; the platform was told cash due %s; alarms %q",
				p.Captured, p.CashDue, before.CashDue, w.OpenAlarms())
		}
	})
}

// TestPaymentIsNotShownWithoutAnOldPeersLeg: a platform must not read a part of what was paid as the final
// result.
func TestPaymentIsNotShownWithoutAnOldPeersLeg(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		fatherPaysFirst(w)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Niece, "lost", "100.00")
		recoverWithOldPeer(w, shanghai)
		if p, err := w.Regions[beijing].Service.Payment(w.T.Context(), paid); err == nil && p.Captured != "100.00" {
			w.T.Errorf("shown as %s with %s captured, and 100.00 was paid", p.Status, p.Captured)
		}
	})
}

// TestGrantRevokedAtOldPeerDoesNotPay: an old peer returns no notices, but it keeps the revocation and does not
// offer the grant.
func TestGrantRevokedAtOldPeerDoesNotPay(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		w.TakeBackup()
		_, _, err := w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.ToChild)
		w.Must(err)
		recoverWithOldPeer(w, fuzhou)
		w.WantSettled()
		if p := w.PayVisit(shanghai, w.Child); p.Status != client.PaymentDeclined {
			w.T.Errorf("%+v", p)
		}
	})
}

// TestCaptureClaimedByOldOriginIsOpenWork: the Book is debited only when two operators name the grant.
func TestCaptureClaimedByOldOriginIsOpenWork(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		paid := w.Pay(shanghai, w.Child, "lost", "70.00")
		recoverWithOldPeer(w, shanghai)
		acceptBoth(w)
		w.WantSettled()
		w.WantAlarms("hold_unattributed " + regiontest.HoldOf(paid))
		w.WantSpent(beijing, 0, 0)
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: w.ToChild})
		w.WantRefunded(shanghai, paid, "back", 1_00)
		w.WantSpent(beijing, 69_00, 0)
		w.WantAlarms()
		w.WantDayAgrees()
	})
}

// TestClaimedRefundIsLimitedToTheCapture: a home claims a refund of 500,000.00 for a payment of 10.00.
func TestClaimedRefundIsLimitedToTheCapture(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		paid := w.Pay(beijing, w.Niece, "paid", "10.00")
		w.TakeBackup()
		acceptLie(w, shanghai, ledger.Difference{
			Kind: ledger.ObligationRefundLeg, ID: "r" + strings.TrimPrefix(paid, "p") + "-1/" + regiontest.HoldOf(paid),
			There: "done", AmountThere: 500_000_00,
		})
		w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			sum, err := v.SumDay(shanghai, date.Of(time.Now()), "")
			if sum.BToA.Owed() < 0 {
				w.T.Errorf("Shanghai owes %s for the day: %+v", sum.BToA.Owed(), sum.BToA)
			}
			return err
		}))
	})
}

// TestClaimedLegCapturesNoOtherPayer: the beneficiary's home knows a payment's id, and claims a second leg of
// 0.01.
func TestClaimedLegCapturesNoOtherPayer(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		held := w.PayAndHold(beijing, w.Niece) // at Shanghai; the platform never confirms
		w.TakeBackup()
		acceptLie(w, fuzhou, ledger.Difference{
			Kind: ledger.ObligationLeg, ID: strings.TrimSuffix(regiontest.HoldOf(held), "1") + "2",
			There: "captured", AmountThere: 1,
		})
		w.WantSpent(shanghai, 0, 10_00)
	})
}

// TestBookRebuildsRefundBeforeLaterHold: money was refunded and spent again in the lost interval.
func TestBookRebuildsRefundBeforeLaterHold(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		limited, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece, regiontest.WithLimit("100.00"))
		w.Must(err)
		_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{limited}})
		w.Must(err)
		w.TakeBackup()
		wrong := w.Pay(shanghai, w.Niece, "wrong", "100.00")
		w.WantRefunded(shanghai, wrong, "back", 100_00)
		w.Pay(shanghai, w.Niece, "right", "90.00")
		w.WantSpent(beijing, 90_00, 10_00)
		w.RecoverFully()
		w.WantAlarms()
		w.WantSpent(beijing, 90_00, 10_00)
	})
}

// TestAttributedPaymentBlocksTheSameAmount: a request with a new id may be for the bill of a recovered payment.
func TestAttributedPaymentBlocksTheSameAmount(t *testing.T) {
	withOlderPayments(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		paid := w.Pay(beijing, w.Son, "lost", "70.00")
		again := func() (client.Payment, error) {
			return w.Regions[beijing].MakePayment(w.T.Context(), w.Son, "visit-lost", "70.00",
				func(f *client.PaymentRequest) { f.Confirm = client.ConfirmAuto })
		}
		_, err := again()
		if code.Of(err) != code.AmountExceedsSelfBorne {
			w.T.Fatal(err)
		}
		w.RecoverFully()
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: w.ToSon})
		_, err = again()
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(beijing, 70_00, 0)
	})
}

// TestHalfOfARefundRaisesAnAlarm: of a refund with two legs, only the core system's was carried out.
func TestHalfOfARefundRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		fatherPaysFirst(w)
		paid := w.Pay(beijing, w.Niece, "paid", "100.00")
		w.TakeBackup()
		w.ChangeLanes(shanghai, w.Bus.Cut)
		_, err := w.Refund(beijing, paid, "back", 100_00)
		w.Must(err)
		w.RestoreBeijing()
		w.ChangeLanes(shanghai, w.Bus.Mend)
		w.Begin()
		w.Finish()
		w.WantSettled()
		w.WantSpent(shanghai, 70_00, 0)
		w.WantAlarms("recovery_incomplete " + paid)
	})
}

// TestRecoveredPremiumIsNotPaidAgain: a premium was paid at the counter in the lost interval.
func TestRecoveredPremiumIsNotPaidAgain(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		premium := func(visit string) (client.Payment, error) {
			return w.Regions[beijing].MakePayment(w.T.Context(), w.Son, visit, "400.00", func(f *client.PaymentRequest) {
				f.Purpose, f.Confirm = "resident_premium", client.ConfirmAuto
				f.Institution = client.Institution{Code: "T11000000001", Kind: "tax"}
			})
		}
		w.TakeBackup()
		p, err := premium("first")
		w.Must(err)
		_, err = premium("second")
		w.WantCode(err, code.PremiumPaid)
		w.RecoverFully()
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(p.PaymentID), GrantID: w.ToSon})
		_, err = premium("second")
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(beijing, 400_00, 0)
	})
}
