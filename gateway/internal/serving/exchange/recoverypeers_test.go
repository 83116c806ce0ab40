//go:build integration

package exchange_test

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
)

func (w *lostRegion) readPayment(id string) client.Payment {
	w.t.Helper()
	p, err := w.Regions[beijing].Service.Payment(w.t.Context(), id)
	w.must(err)
	return p
}

// fatherPaysFirst makes the father pay the first 30.00 for the niece. The aunt in Shanghai pays the rest.
func (w *lostRegion) fatherPaysFirst() {
	ctx := w.t.Context()
	first, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece, func(g *client.GrantRequest) {
		g.PerPaymentLimit = "30.00"
	})
	w.must(err)
	_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
		client.OrderRequest{Beneficiary: w.niece.Person, Grants: []string{first}})
	w.must(err)
}

func (w *lostRegion) recoverWithout(peer federation.Region) {
	passTime(2 * time.Second)
	w.changeLanes(peer, w.Bus.Cut)
	w.restore()
	w.begin()
	w.finish()
}

// recoverWithOldPeer treats a peer as one of 0.2.0, as TestClaimsOfOldPeerNeedOperators does.
func (w *lostRegion) recoverWithOldPeer(peer federation.Region) {
	w.restore()
	w.Bus.Cut(federation.Lane{From: beijing, To: peer})
	w.begin()
	w.put(beijing, &ledger.ReportSource{Generation: 1, Source: peer, Unproven: true})
	w.changeLanes(peer, w.Bus.Mend)
	passTime(5 * time.Second)
	w.put(peer, &ledger.ResumeLink{
		Peer: beijing, Epoch: w.linkRecord(peer, beijing).NewEpoch, OwnEpoch: w.Regions[peer].Exchange.NewEpoch(),
	})
	w.finish()
	passTime(20 * time.Second)
}

func (w *lostRegion) acceptBoth() {
	for at, peer := range map[federation.Region]federation.Region{beijing: shanghai, shanghai: beijing} {
		if l := w.linkRecord(at, peer); l.IsRecovering() {
			w.put(at, &ledger.AcceptDifferences{Peer: peer, Epoch: l.Out.Epoch})
		}
	}
	passTime(5 * time.Second)
}

// acceptLie logs what the leader logs when a peer's list has a false item. Operators then reopen the link.
func (w *lostRegion) acceptLie(peer federation.Region, d ledger.Difference) {
	w.recoverWithout(peer)
	w.put(beijing, &ledger.ReportSource{Generation: 1, Source: peer})
	epoch := w.linkRecord(beijing, peer).Out.Epoch
	w.put(beijing, &ledger.ReportDifferences{
		Peer: peer, Epoch: epoch, Listed: true, Compared: true, PeerCompared: true, Differences: []ledger.Difference{d},
	})
	w.put(beijing, &ledger.AcceptDifferences{Peer: peer, Epoch: epoch})
	passTime(5 * time.Second)
}

// TestRetryAfterRevocationWaitsForThePeer: the grant that paid is revoked before the retry, so the look-up no
// longer names the unreachable peer.
func TestRetryAfterRevocationWaitsForThePeer(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		ctx := w.t.Context()
		_, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece) // the second payer
		w.must(err)
		w.takeBackup()
		paid := w.pay(beijing, w.niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.readPayment(paid).Legs[0].GrantID)
		w.must(err)
		w.recoverWithout(shanghai)
		_, err = w.request(beijing, w.niece, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)
		w.wantSpent(shanghai, 70_00, 0)
		w.wantSpent(beijing, 0, 0)
	})
}

// TestRetryUnderLostGrantWaitsForThePeer: the grant that paid was made in the lost interval, so the restored
// index does not offer it.
func TestRetryUnderLostGrantWaitsForThePeer(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		ctx := w.t.Context()
		w.takeBackup()
		aunts, err := w.Regions[shanghai].MakeGrant(ctx, w.aunt, w.son)
		w.must(err)
		passTime(2 * time.Second)
		_, _, err = w.Regions[beijing].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.son.Person, Grants: []string{aunts}})
		w.must(err)
		w.pay(beijing, w.son, "lost", "70.00")
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai}) // its own lane can still be read
		w.restore()
		w.beginUnheard()
		w.finish()
		_, err = w.request(beijing, w.son, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)
		w.pay(beijing, w.son, "another", "5.00")
		w.wantSpent(shanghai, 70_00, 0)
		w.wantSpent(beijing, 5_00, 0)
	})
}

// TestRetriedCompletionWaitsForThePeer: an emergency was completed under a lost grant. The retry must not use
// the same hold id at home.
func TestRetriedCompletionWaitsForThePeer(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		ctx, s := w.t.Context(), w.Regions[beijing]
		_, _, err := s.Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.toSon)
		w.must(err)
		p, err := s.MakePayment(ctx, w.son, "emergency", "70.00", func(f *client.PaymentRequest) { f.Purpose = "emergency" })
		w.must(err)
		w.createGrant(beijing, w.father, w.son)
		w.takeBackup()
		aunts, err := w.Regions[shanghai].MakeGrant(ctx, w.aunt, w.son)
		w.must(err)
		passTime(2 * time.Second)
		_, _, err = s.Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.son.Person, Grants: []string{aunts}})
		w.must(err)
		complete := func() {
			got, _, failed := w.Regions[beijing].Service.Complete(ctx, regiontest.RequestKey("complete"), p.PaymentID,
				client.Completion{Confirm: client.ConfirmAuto})
			w.t.Logf("%s %+v, %v", got.Status, got.Legs, failed)
		}
		complete()
		w.recoverWithout(shanghai)
		complete()
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.wantSettled()
		w.wantSpent(shanghai, 70_00, 0)
		w.wantSpent(beijing, 0, 0)
	})
}

// TestRetriedRefundWaitsForAnUnknownLeg: the lost refund went to a leg that only the unreachable peer knows.
func TestRetriedRefundWaitsForAnUnknownLeg(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.fatherPaysFirst()
		w.takeBackup()
		paid := w.pay(beijing, w.niece, "lost", "100.00")
		w.wantRefunded(beijing, paid, "back", 20_00)
		w.recoverWithout(shanghai)
		r, err := w.refund(beijing, paid, "back", 20_00)
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(time.Minute)
		w.t.Logf("retry %s, %v; refunded %s; alarms %q", r.Status, err, w.readPayment(paid).Refunded, w.openAlarms())
		w.wantSpent(shanghai, 50_00, 0)
		w.wantSpent(beijing, 30_00, 0)
	})
}

// TestLegOfOldPeerIsNotReleased: the core system shows the first leg as captured, and an old peer has captured
// the second.
func TestLegOfOldPeerIsNotReleased(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.fatherPaysFirst()
		held, err := w.Regions[beijing].MakePayment(w.t.Context(), w.niece, "visit", "100.00")
		w.must(err)
		w.takeBackup()
		before := w.confirmPayment(beijing, held.PaymentID)
		w.recoverWithOldPeer(shanghai)
		w.acceptBoth()
		w.wantSettled()
		w.wantSpent(shanghai, 70_00, 0)
		if p := w.readPayment(held.PaymentID); p.CashDue != before.CashDue {
			w.t.Errorf("captured %s, cash due %s; the platform was told cash due %s; alarms %q",
				p.Captured, p.CashDue, before.CashDue, w.openAlarms())
		}
	})
}

// TestPaymentIsNotShownWithoutAnOldPeersLeg: a platform must not read a part of what was paid as the final
// result.
func TestPaymentIsNotShownWithoutAnOldPeersLeg(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.fatherPaysFirst()
		w.takeBackup()
		paid := w.pay(beijing, w.niece, "lost", "100.00")
		w.recoverWithOldPeer(shanghai)
		if p, err := w.Regions[beijing].Service.Payment(w.t.Context(), paid); err == nil && p.Captured != "100.00" {
			w.t.Errorf("shown as %s with %s captured, and 100.00 was paid", p.Status, p.Captured)
		}
	})
}

// TestGrantRevokedAtOldPeerDoesNotPay: an old peer returns no notices, but it keeps the revocation and does not
// offer the grant.
func TestGrantRevokedAtOldPeerDoesNotPay(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		ctx := w.t.Context()
		w.takeBackup()
		_, _, err := w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.toChild)
		w.must(err)
		w.recoverWithOldPeer(fuzhou)
		w.wantSettled()
		if p := w.payVisit(shanghai, w.child); p.Status != client.PaymentDeclined {
			w.t.Errorf("%+v", p)
		}
	})
}

// TestCaptureClaimedByOldOriginIsOpenWork: the Book is debited only when two operators name the grant.
func TestCaptureClaimedByOldOriginIsOpenWork(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		w.takeBackup()
		paid := w.pay(shanghai, w.child, "lost", "70.00")
		w.recoverWithOldPeer(shanghai)
		w.acceptBoth()
		w.wantSettled()
		w.wantAlarms("hold_unattributed " + holdOf(paid))
		w.wantSpent(beijing, 0, 0)
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: w.toChild})
		w.wantRefunded(shanghai, paid, "back", 1_00)
		w.wantSpent(beijing, 69_00, 0)
		w.wantAlarms()
		w.wantDayAgrees()
	})
}

// TestClaimedRefundIsLimitedToTheCapture: a home claims a refund of 500,000.00 for a payment of 10.00.
func TestClaimedRefundIsLimitedToTheCapture(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		paid := w.pay(beijing, w.niece, "paid", "10.00")
		w.takeBackup()
		w.acceptLie(shanghai, ledger.Difference{
			Kind: ledger.ObligationRefundLeg, ID: "r" + strings.TrimPrefix(paid, "p") + "-1/" + holdOf(paid),
			There: "done", AmountThere: 500_000_00,
		})
		w.must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			sum, err := v.SumDay(shanghai, date.Of(time.Now()), "")
			if sum.BToA.Owed() < 0 {
				w.t.Errorf("Shanghai owes %s for the day: %+v", sum.BToA.Owed(), sum.BToA)
			}
			return err
		}))
	})
}

// TestClaimedLegCapturesNoOtherPayer: the beneficiary's home knows a payment's id, and claims a second leg of
// 0.01.
func TestClaimedLegCapturesNoOtherPayer(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		held := w.payAndHold(beijing, w.niece) // at Shanghai; the platform never confirms
		w.takeBackup()
		w.acceptLie(fuzhou, ledger.Difference{
			Kind: ledger.ObligationLeg, ID: strings.TrimSuffix(holdOf(held), "1") + "2", There: "captured", AmountThere: 1,
		})
		w.wantSpent(shanghai, 0, 10_00)
	})
}

// TestBookRebuildsRefundBeforeLaterHold: money was refunded and spent again in the lost interval.
func TestBookRebuildsRefundBeforeLaterHold(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		ctx := w.t.Context()
		limited, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece, withLimit("100.00"))
		w.must(err)
		_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.niece.Person, Grants: []string{limited}})
		w.must(err)
		w.takeBackup()
		wrong := w.pay(shanghai, w.niece, "wrong", "100.00")
		w.wantRefunded(shanghai, wrong, "back", 100_00)
		w.pay(shanghai, w.niece, "right", "90.00")
		w.wantSpent(beijing, 90_00, 10_00)
		w.recoverFully()
		w.wantAlarms()
		w.wantSpent(beijing, 90_00, 10_00)
	})
}

// TestAttributedPaymentBlocksTheSameAmount: a request with a new id may be for the bill of a recovered payment.
func TestAttributedPaymentBlocksTheSameAmount(t *testing.T) {
	withOlderPayments(t, func(w *lostRegion) {
		w.takeBackup()
		paid := w.pay(beijing, w.son, "lost", "70.00")
		again := func() (client.Payment, error) {
			return w.Regions[beijing].MakePayment(w.t.Context(), w.son, "visit-lost", "70.00",
				func(f *client.PaymentRequest) { f.Confirm = client.ConfirmAuto })
		}
		_, err := again()
		if code.Of(err) != code.AmountExceedsSelfBorne {
			w.t.Fatal(err)
		}
		w.recoverFully()
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(paid), GrantID: w.toSon})
		_, err = again()
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(beijing, 70_00, 0)
	})
}

// TestHalfOfARefundRaisesAnAlarm: of a refund with two legs, only the core system's was carried out.
func TestHalfOfARefundRaisesAnAlarm(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.fatherPaysFirst()
		paid := w.pay(beijing, w.niece, "paid", "100.00")
		w.takeBackup()
		w.changeLanes(shanghai, w.Bus.Cut)
		_, err := w.refund(beijing, paid, "back", 100_00)
		w.must(err)
		w.restore()
		w.changeLanes(shanghai, w.Bus.Mend)
		w.begin()
		w.finish()
		w.wantSettled()
		w.wantSpent(shanghai, 70_00, 0)
		w.wantAlarms("recovery_incomplete " + paid)
	})
}

// TestRecoveredPremiumIsNotPaidAgain: a premium was paid at the counter in the lost interval.
func TestRecoveredPremiumIsNotPaidAgain(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		premium := func(visit string) (client.Payment, error) {
			return w.Regions[beijing].MakePayment(w.t.Context(), w.son, visit, "400.00", func(f *client.PaymentRequest) {
				f.Purpose, f.Confirm = "resident_premium", client.ConfirmAuto
				f.Institution = client.Institution{Code: "T11000000001", Kind: "tax"}
			})
		}
		w.takeBackup()
		p, err := premium("first")
		w.must(err)
		_, err = premium("second")
		w.wantCode(err, code.PremiumPaid)
		w.recoverFully()
		w.put(beijing, &ledger.AttributeHold{HoldID: holdOf(p.PaymentID), GrantID: w.toSon})
		_, err = premium("second")
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(beijing, 400_00, 0)
	})
}
