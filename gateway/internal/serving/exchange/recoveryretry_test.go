//go:build integration

package exchange_test

import (
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestJunkInALaneStopsNoLocalPayment: Shanghai does not respond, and its lane has one unreadable record.
func TestJunkInALaneStopsNoLocalPayment(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.takeBackup()
		w.Bus.Inject(federation.Lane{From: shanghai, To: beijing}, []byte("junk"))
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.restore()
		w.beginUnheard()
		w.finish()
		w.pay(beijing, w.son, "new and local", "5.00")
	})
}

// TestRetryIsNotRefusedWhileItsPayerIsUncompared: Shanghai has paid, and the look-up at Fuzhou fails.
func TestRetryIsNotRefusedWhileItsPayerIsUncompared(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "70.00")
		w.recoverWithout(shanghai)
		w.changeLanes(fuzhou, w.Bus.Cut)
		passTime(time.Minute)
		_, err := w.request(beijing, w.niece, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)
	})
}

// TestDifferencesBeyondTheLimitAreComparedAgain: an old peer has more differences than are kept. The filler
// stands for what the leader logs for 20,000 other items; the lost payment and its difference are real.
func TestDifferencesBeyondTheLimitAreComparedAgain(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "70.00")
		w.restore()
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.begin()
		w.put(beijing, &ledger.ReportSource{Generation: 1, Source: shanghai, Unproven: true})
		for page := range ledger.DifferencesMax / 200 {
			c := &ledger.ReportDifferences{Peer: shanghai, Epoch: w.linkRecord(beijing, shanghai).Out.Epoch}
			for i := range 200 {
				c.Differences = append(c.Differences, ledger.Difference{
					Kind: ledger.ObligationHold, ID: fmt.Sprintf("h-310000-%dx%d-1", page, i), There: "released",
				})
			}
			w.put(beijing, c)
		}
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(5 * time.Second)
		w.put(shanghai, &ledger.ResumeLink{
			Peer: beijing, Epoch: w.linkRecord(shanghai, beijing).NewEpoch, OwnEpoch: w.Regions[shanghai].Exchange.NewEpoch(),
		})
		w.finish()
		passTime(20 * time.Second)
		w.acceptBoth()
		if n := w.linkRecord(beijing, shanghai).Recovery.DifferenceCount; n != 1 {
			w.t.Fatalf("the second comparison has %d differences, want the lost payment", n)
		}
		w.acceptBoth()
		w.wantSettled()
		w.pay(beijing, w.niece, "lost", "70.00")
		w.wantSpent(shanghai, 70_00, 0)
	})
}

// TestClaimReleasesNoOtherRegionsLeg: as TestClaimedLegCapturesNoOtherPayer, but the payment is a recovered one.
func TestClaimReleasesNoOtherRegionsLeg(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.takeBackup()
		held := w.payAndHold(beijing, w.niece)
		w.acceptLie(fuzhou, ledger.Difference{
			Kind: ledger.ObligationLeg, ID: strings.TrimSuffix(holdOf(held), "1") + "2", There: "captured", AmountThere: 1,
		})
		w.wantStatus(held, "held")
		w.wantSpent(shanghai, 0, 10_00)
	})
}

// TestUntaggedRetryDoesNotMoveToTheNextPayer: the backup is from before the upgrade. The aunt paid through an
// old peer and then revoked her grant, so the retry is offered the father's.
func TestUntaggedRetryDoesNotMoveToTheNextPayer(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, false, func(w *lostRegion) {
		ctx := w.t.Context()
		_, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece)
		w.must(err)
		w.takeBackup()
		paid := w.pay(beijing, w.niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.readPayment(paid).Legs[0].GrantID)
		w.must(err)
		w.recoverWithOldPeer(shanghai)
		w.acceptBoth()
		w.wantSettled()
		_, err = w.request(beijing, w.niece, "lost", "70.00")
		w.wantCode(err, code.PossibleDuplicate)
		w.wantSpent(shanghai, 70_00, 0)
		w.wantSpent(beijing, 0, 0)
	})
}

// TestOperatorsCanIgnoreAnOpaquePeer: nobody is dishonest. The backup is from before the upgrade, and an old
// peer has paid one lost request. Its operators have not resumed the link yet.
func TestOperatorsCanIgnoreAnOpaquePeer(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, false, func(w *lostRegion) {
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "70.00")
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.restore()
		w.begin()
		w.finish()
		_, err := w.request(beijing, w.son, "new and local", "5.00")
		w.wantCode(err, code.RegionRecovering)
		w.put(beijing, &ledger.IgnorePeer{Generation: 1, Peer: shanghai})
		w.pay(beijing, w.son, "new and local", "5.00")
		_, err = w.request(beijing, w.niece, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)
	})
}

// TestPaymentMadeTwiceRaisesAlarm: the bus has lost the records of the lost interval, as after a failover of
// a broker, and has grown since. The payer has revoked her grant, so the look-up does not name her region. The retry
// pays again.
func TestPaymentMadeTwiceRaisesAlarm(t *testing.T) {
	t.Parallel()
	withLostRegion(t, true, true, func(w *lostRegion) {
		ctx, lane := w.t.Context(), federation.Lane{From: shanghai, To: beijing}
		_, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece)
		w.must(err)
		w.takeBackup()
		before := len(w.Bus.Records(lane))
		paid := w.pay(beijing, w.niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.readPayment(paid).Legs[0].GrantID)
		w.must(err)
		passTime(3 * time.Second)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.restore()
		w.Bus.LoseTail(lane, len(w.Bus.Records(lane))-before)
		w.beginUnheard()
		w.finish()
		w.pay(beijing, w.niece, "lost", "70.00")
		w.changeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.wantAlarms("paid_twice " + paid)
	})
}

// TestAccountWaitsForThePeerThatHasUsedIt: Shanghai's hospital has been paid from the father's account, which
// the backup does not show. He must not spend that money again while Shanghai is unreachable.
func TestAccountWaitsForThePeerThatHasUsedIt(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		lane := federation.Lane{From: beijing, To: shanghai}
		w.takeBackup()
		w.pay(shanghai, w.child, "lost", "300.00")
		w.Bus.Cut(lane)
		w.restore()
		w.begin()
		w.finish()
		_, err := w.request(beijing, w.son, "own", "5.00")
		w.wantCode(err, code.RegionRecovering)
		p := w.payVisit(fuzhou, w.child)
		if p.Status != "declined" || len(p.Declines) != 1 || p.Declines[0].Code != string(code.RegionUnreachable) ||
			!strings.Contains(p.DeclineReason.Message, "recovery") {
			w.t.Errorf("%+v", p)
		}
		w.Bus.Mend(lane)
		passTime(30 * time.Second)
		w.pay(beijing, w.son, "after", "5.00")
		w.wantSpent(beijing, 305_00, 0)
	})
}

// TestUnattributedHoldOfTheBookCanBeRefunded: the grant is lost, so no account is debited, and none is credited.
func TestUnattributedHoldOfTheBookCanBeRefunded(t *testing.T) {
	t.Parallel()
	withLostRegion(t, false, true, func(w *lostRegion) {
		w.takeBackup()
		w.fatherPaysFirst()
		paid := w.pay(shanghai, w.niece, "lost", "30.00")
		w.recoverFully()
		w.wantAlarms("hold_unattributed " + holdOf(paid))
		w.wantRefunded(shanghai, paid, "back", 30_00)
		w.wantSpent(beijing, 0, 0)
		w.wantDayAgrees()
	})
}

func confirmAtOnce(f *client.PaymentRequest) { f.Confirm = client.ConfirmAuto }

// TestPartlyPaidLostBillIsNotOverpaid: the cashier enters the whole bill again, with a new request ID.
func TestPartlyPaidLostBillIsNotOverpaid(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		kin, bind := w.prepareGrant(func(g *client.GrantRequest) { g.PerPaymentLimit = "80.00" })
		bind()
		w.takeBackup()
		_, err := w.request(beijing, kin, "lost", "100.00")
		w.must(err)
		w.recoverFully()
		_, _ = w.Regions[beijing].MakePayment(w.t.Context(), kin, "visit-lost", "100.00", confirmAtOnce)
		w.wantTakenAtMost(100_00)
	}, inPlainCore, inCoreWithNotes)
}

// TestLostBillIsRecognizedWithPadding: another region's payer has paid the lost bill.
func TestLostBillIsRecognizedWithPadding(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		w.takeBackup()
		w.pay(beijing, w.niece, "lost", "100.00")
		w.recoverFully()
		_, err := w.Regions[beijing].MakePayment(w.t.Context(), w.niece, "visit-lost", "100.00", confirmAtOnce)
		w.wantCode(err, code.PossibleDuplicate)
		_, _ = w.Regions[beijing].MakePayment(w.t.Context(), w.niece, "visit-lost  ", "100.00", confirmAtOnce)
		w.wantSpent(shanghai, 100_00, 0)
	}, inCoreWithNotes)
}

// TestSecondRefundIsNotAnsweredWithTheLostOne: operators find that a rejected refund is a new one, and the
// platform's automatic retry follows.
func TestSecondRefundIsNotAnsweredWithTheLostOne(t *testing.T) {
	withLostAccounts(t, func(w *lostRegion, _ string) {
		paid := w.pay(beijing, w.son, "paid", "100.00")
		w.takeBackup()
		first := w.wantRefunded(beijing, paid, "first", 30_00)
		w.recoverFully()
		_, err := w.refund(beijing, paid, "second", 30_00)
		w.wantCode(err, code.PossibleDuplicate)
		w.put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: first, Reason: "another one", By: "li"})
		if r, err := w.refund(beijing, paid, "second", 30_00); err == nil && r.Status == "done" {
			w.wantTakenAtMost(40_00)
		}
	}, inPlainCore)
}

// TestAbandonedLegOfBackedUpPayment: the backup has the payment's request. Its first hold was placed but given
// up, and another payer held the whole amount. Only that payer pays, although no source shows what was given up.
func TestAbandonedLegOfBackedUpPayment(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		release        error
		confirmedFirst bool
	}{
		"released": {nil, false}, "still open": {adapters.ErrUnavailable, false},
		"released and confirmed": {nil, true}, "still open and confirmed": {adapters.ErrUnavailable, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runLostRegion(t, inRecordedCore, true, func(w *lostRegion) {
				id := w.backUpDuringAbandonedLeg(c.release)
				confirm := func() {
					_, _, err := w.Regions[beijing].Service.Confirm(w.t.Context(), regiontest.RequestKey("c"), id, nil, time.Second)
					w.must(err)
				}
				if c.confirmedFirst {
					confirm()
				}
				w.recoverFully()
				if w.rec.answerWith(nil); !c.confirmedFirst {
					confirm()
				}
				passTime(3 * time.Minute)
				p, err := w.Regions[beijing].Service.Payment(w.t.Context(), id)
				if err != nil || p.Held != "100.00" || p.Captured != "100.00" {
					w.t.Errorf("held %s, captured %s, %v", p.Held, p.Captured, err)
				}
				w.wantSpent(beijing, 0, 0)
				w.wantSpent(shanghai, 100_00, 0)
			})
		})
	}
}

// backUpDuringAbandonedLeg returns a payment that the aunt holds, because the response to the father's hold was lost.
// The core system's other calls fail with others, unless that is nil.
func (w *lostRegion) backUpDuringAbandonedLeg(others error) string {
	ctx, id := w.t.Context(), ""
	first, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece)
	_, _, ordered := w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
		client.OrderRequest{Beneficiary: w.niece.Person, Grants: []string{first}})
	w.must(errors.Join(err, ordered))
	w.rec.answerWith(func(kind, ref string) error {
		if kind != "hold" {
			return others
		}
		_, _ = w.sim.Hold(ctx, adapters.Call{Ref: ref}, corePersonOf(w.father), 100_00, 0)
		return adapters.ErrUnknown
	})
	var paying sync.WaitGroup
	paying.Go(func() {
		p, _ := w.Regions[beijing].MakePayment(ctx, w.niece, "visit", "100.00")
		id = p.PaymentID
	})
	w.takeBackup()
	paying.Wait()
	w.wantStatus(id, client.PaymentHeld)
	return id
}
