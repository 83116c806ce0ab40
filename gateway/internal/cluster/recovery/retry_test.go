//go:build integration

package recovery_test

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
	"gongji/gateway/internal/simtest/restoretest"
)

// TestJunkInTheInboxStopsNoLocalPayment: Shanghai does not respond, and the inbox has one unreadable record.
func TestJunkInTheInboxStopsNoLocalPayment(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Bus.Inject(federation.Lane{From: shanghai, To: beijing}, []byte("junk"))
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		w.Pay(beijing, w.Son, "new and local", "5.00")
	})
}

// TestRetryIsNotRefusedWhileItsPayerIsUncompared: Shanghai has paid, and the look-up at Fuzhou fails.
func TestRetryIsNotRefusedWhileItsPayerIsUncompared(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Pay(beijing, w.Niece, "lost", "70.00")
		recoverWithout(w, shanghai)
		w.ChangeLanes(fuzhou, w.Bus.Cut)
		passTime(time.Minute)
		_, err := w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)
	})
}

// TestDifferencesBeyondTheLimitAreComparedAgain: an old peer has more differences than are kept. The filler
// stands for what the leader logs for 20,000 other items; the lost payment and its difference are real.
func TestDifferencesBeyondTheLimitAreComparedAgain(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Pay(beijing, w.Niece, "lost", "70.00")
		w.RestoreBeijing()
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.Begin()
		w.Put(beijing, &ledger.ReportSource{Generation: 1, Source: shanghai, Unproven: true})
		for page := range ledger.DifferencesMax / 200 {
			c := &ledger.ReportDifferences{Peer: shanghai, Epoch: w.LinkRecord(beijing, shanghai).Out.Epoch}
			for i := range 200 {
				c.Differences = append(c.Differences, ledger.Difference{
					Kind: ledger.ObligationHold, ID: fmt.Sprintf("h-310000-%dx%d-1", page, i), There: "released",
				})
			}
			w.Put(beijing, c)
		}
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(5 * time.Second)
		w.Put(shanghai, &ledger.ResumeLink{
			Peer: beijing, Epoch: w.LinkRecord(shanghai, beijing).NewEpoch, OwnEpoch: w.Regions[shanghai].Exchange.NewEpoch(),
		})
		w.Finish()
		passTime(20 * time.Second)
		acceptBoth(w)
		if n := w.LinkRecord(beijing, shanghai).Recovery.DifferenceCount; n != 1 {
			w.T.Fatalf("the second comparison has %d differences, want the lost payment", n)
		}
		acceptBoth(w)
		w.WantSettled()
		w.Pay(beijing, w.Niece, "lost", "70.00")
		w.WantSpent(shanghai, 70_00, 0)
	})
}

// TestClaimReleasesNoOtherRegionsLeg: as TestClaimedLegCapturesNoOtherPayer, but the payment is a recovered one.
func TestClaimReleasesNoOtherRegionsLeg(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		held := w.PayAndHold(beijing, w.Niece)
		acceptLie(w, fuzhou, ledger.Difference{
			Kind: ledger.ObligationLeg, ID: strings.TrimSuffix(regiontest.HoldOf(held), "1") + "2",
			There: "captured", AmountThere: 1,
		})
		w.WantStatus(held, "held")
		w.WantSpent(shanghai, 0, 10_00)
	})
}

// TestUntaggedRetryDoesNotMoveToTheNextPayer: the backup is from before the upgrade. The aunt paid through an
// old peer and then revoked her grant, so the retry is offered the father's.
func TestUntaggedRetryDoesNotMoveToTheNextPayer(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, false, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		_, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece)
		w.Must(err)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.ReadPayment(paid).Legs[0].GrantID)
		w.Must(err)
		recoverWithOldPeer(w, shanghai)
		acceptBoth(w)
		w.WantSettled()
		_, err = w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantCode(err, code.PossibleDuplicate)
		w.WantSpent(shanghai, 70_00, 0)
		w.WantSpent(beijing, 0, 0)
	})
}

// TestOperatorsCanIgnoreAnOpaquePeer: nobody is dishonest. The backup is from before the upgrade, and an old
// peer has paid one lost request. Its operators have not resumed the link yet.
func TestOperatorsCanIgnoreAnOpaquePeer(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, false, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Pay(beijing, w.Niece, "lost", "70.00")
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		_, err := w.Request(beijing, w.Son, "new and local", "5.00")
		w.WantCode(err, code.RegionRecovering)
		w.Put(beijing, &ledger.IgnorePeer{Generation: 1, Peer: shanghai})
		w.Pay(beijing, w.Son, "new and local", "5.00")
		_, err = w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)
	})
}

// TestPaymentMadeTwiceRaisesAlarm: the bus has lost the records of the lost interval, as after a failover of
// a broker, and has grown since. The payer has revoked her grant, so the look-up does not name her region. The retry
// pays again.
func TestPaymentMadeTwiceRaisesAlarm(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		ctx, lane := w.T.Context(), federation.Lane{From: shanghai, To: beijing}
		_, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece)
		w.Must(err)
		w.TakeBackup()
		before := len(w.Bus.Records(federation.Inbox(beijing)))
		paid := w.Pay(beijing, w.Niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.ReadPayment(paid).Legs[0].GrantID)
		w.Must(err)
		passTime(3 * time.Second)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing()
		w.Bus.LoseTail(lane, len(w.Bus.Records(federation.Inbox(beijing)))-before)
		w.Begin()
		w.Finish()
		w.Pay(beijing, w.Niece, "lost", "70.00")
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.WantAlarms("paid_twice " + paid)
	})
}

// TestAccountWaitsForThePeerThatHasUsedIt: Shanghai's hospital has been paid from the father's account, which
// the backup does not show. He must not spend that money again while Shanghai is unreachable.
func TestAccountWaitsForThePeerThatHasUsedIt(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		lane := federation.Lane{From: beijing, To: shanghai}
		w.TakeBackup()
		w.Pay(shanghai, w.Child, "lost", "300.00")
		w.Bus.Cut(lane)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		_, err := w.Request(beijing, w.Son, "own", "5.00")
		w.WantCode(err, code.RegionRecovering)
		p := w.PayVisit(fuzhou, w.Child)
		if p.Status != "declined" || len(p.Declines) != 1 || p.Declines[0].Code != string(code.RegionUnreachable) ||
			!strings.Contains(p.DeclineReason.Message, "recovery") {
			w.T.Errorf("%+v", p)
		}
		w.Bus.Mend(lane)
		passTime(30 * time.Second)
		w.Pay(beijing, w.Son, "after", "5.00")
		w.WantSpent(beijing, 305_00, 0)
	})
}

// TestUnattributedHoldOfTheBookCanBeRefunded: the grant is lost, so no account is debited, and none is credited.
func TestUnattributedHoldOfTheBookCanBeRefunded(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		fatherPaysFirst(w)
		paid := w.Pay(shanghai, w.Niece, "lost", "30.00")
		w.RecoverFully()
		w.WantAlarms("hold_unattributed " + regiontest.HoldOf(paid))
		w.WantRefunded(shanghai, paid, "back", 30_00)
		w.WantSpent(beijing, 0, 0)
		w.WantDayAgrees()
	})
}

func confirmAtOnce(f *client.PaymentRequest) { f.Confirm = client.ConfirmAuto }

// TestPartlyPaidLostBillIsNotOverpaid: the cashier enters the whole bill again, with a new request ID.
func TestPartlyPaidLostBillIsNotOverpaid(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		kin, bind := prepareGrant(w, func(g *client.GrantRequest) { g.PerPaymentLimit = "80.00" })
		bind()
		w.TakeBackup()
		_, err := w.Request(beijing, kin, "lost", "100.00")
		w.Must(err)
		w.RecoverFully()
		_, _ = w.Regions[beijing].MakePayment(w.T.Context(), kin, "visit-lost", "100.00", confirmAtOnce)
		wantTakenAtMost(w, 100_00)
	}, restoretest.InPlainCore, restoretest.InCoreWithNotes)
}

// TestLostBillIsRecognizedWithPadding: another region's payer has paid the lost bill.
func TestLostBillIsRecognizedWithPadding(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		w.TakeBackup()
		w.Pay(beijing, w.Niece, "lost", "100.00")
		w.RecoverFully()
		_, err := w.Regions[beijing].MakePayment(w.T.Context(), w.Niece, "visit-lost", "100.00", confirmAtOnce)
		w.WantCode(err, code.PossibleDuplicate)
		_, _ = w.Regions[beijing].MakePayment(w.T.Context(), w.Niece, "visit-lost  ", "100.00", confirmAtOnce)
		w.WantSpent(shanghai, 100_00, 0)
	}, restoretest.InCoreWithNotes)
}

// TestSecondRefundIsNotAnsweredWithTheLostOne: operators find that a rejected refund is a new one, and the
// platform's automatic retry follows.
func TestSecondRefundIsNotAnsweredWithTheLostOne(t *testing.T) {
	withLostAccounts(t, func(w *restoretest.LostRegion, _ string) {
		paid := w.Pay(beijing, w.Son, "paid", "100.00")
		w.TakeBackup()
		first := w.WantRefunded(beijing, paid, "first", 30_00)
		w.RecoverFully()
		_, err := w.Refund(beijing, paid, "second", 30_00)
		w.WantCode(err, code.PossibleDuplicate)
		w.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPossibleDuplicate, ID: first, Reason: "another one", By: "li"})
		if r, err := w.Refund(beijing, paid, "second", 30_00); err == nil && r.Status == "done" {
			wantTakenAtMost(w, 40_00)
		}
	}, restoretest.InPlainCore)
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
			restoretest.Run(t, restoretest.InRecordedCore, true, func(w *restoretest.LostRegion) {
				id := backUpDuringAbandonedLeg(w, c.release)
				confirm := func() {
					_, _, err := w.Regions[beijing].Service.Confirm(w.T.Context(), regiontest.RequestKey("c"), id, nil, time.Second)
					w.Must(err)
				}
				if c.confirmedFirst {
					confirm()
				}
				w.RecoverFully()
				if w.Rec.AnswerWith(nil); !c.confirmedFirst {
					confirm()
				}
				passTime(3 * time.Minute)
				p, err := w.Regions[beijing].Service.Payment(w.T.Context(), id)
				if err != nil || p.Held != "100.00" || p.Captured != "100.00" {
					w.T.Errorf("held %s, captured %s, %v", p.Held, p.Captured, err)
				}
				w.WantSpent(beijing, 0, 0)
				w.WantSpent(shanghai, 100_00, 0)
			})
		})
	}
}

// backUpDuringAbandonedLeg returns a payment that the aunt holds, because the response to the father's hold was lost.
// The core system's other calls fail with others, unless that is nil.
func backUpDuringAbandonedLeg(w *restoretest.LostRegion, others error) string {
	ctx, id := w.T.Context(), ""
	first, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece)
	_, _, ordered := w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
		client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{first}})
	w.Must(errors.Join(err, ordered))
	w.Rec.AnswerWith(func(kind, ref string) error {
		if kind != "hold" {
			return others
		}
		_, _ = w.Sim.Hold(ctx, adapters.Call{Ref: ref}, regiontest.CorePersonOf(w.Father), 100_00, 0)
		return adapters.ErrUnknown
	})
	var paying sync.WaitGroup
	paying.Go(func() {
		p, _ := w.Regions[beijing].MakePayment(ctx, w.Niece, "visit", "100.00")
		id = p.PaymentID
	})
	w.TakeBackup()
	paying.Wait()
	w.WantStatus(id, client.PaymentHeld)
	return id
}
