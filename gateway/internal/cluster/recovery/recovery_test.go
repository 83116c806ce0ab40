package recovery_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// TestRecoveredHomeKeepsWhatItPaid: holds, captures and refunds for another region's hospital come back, count
// in the payer's statement, and can be finished. Nobody has to do anything in the other regions.
func TestRecoveredHomeKeepsWhatItPaid(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		decided := w.PayAndHold(shanghai, w.Child)
		w.TakeBackup()
		w.ConfirmPayment(shanghai, decided)
		taken, open := w.Pay(shanghai, w.Child, "taken", "300.00"), w.PayAndHold(shanghai, w.Child)
		w.WantRefunded(shanghai, taken, "first", 100_00)
		w.RecoverFully()
		w.WantSpent(beijing, 210_00, 10_00)

		w.ConfirmPayment(shanghai, open)
		w.WantRefunded(shanghai, taken, "second", 200_00)
		w.Pay(shanghai, w.Child, "new", "1.00")
		w.WantSpent(beijing, 21_00, 0)
		today := date.Of(time.Now()).String()
		s, err := w.Regions[beijing].Service.Statement(w.T.Context(),
			client.StatementRequest{Person: w.Father.Person, Role: "payer", From: today, To: today, Limit: 100})
		if err != nil || len(s.Entries) != 10 {
			w.T.Errorf("want four holds, four captures and two refunds: %+v, %v", s, err)
		}
		w.WantAlarms()
		w.WantDayAgrees()
		if !w.HasAuditLine(shanghai, "link_followed") {
			w.T.Error("the peer has not audited that it resumed the link")
		}
	})
}

// TestRetryAfterRecoveryTakesNothing: the origin has lost a payment and a refund that another region carried
// out.
func TestRetryAfterRecoveryTakesNothing(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		paid := w.Pay(beijing, w.Niece, "lost", "70.00")
		first := w.WantRefunded(beijing, paid, "first", 3_00)
		w.RestoreBeijing()
		_, err := w.Request(beijing, w.Niece, "lost", "70.00")
		w.WantCode(err, code.RegionRecovering)
		w.Begin()
		w.Finish()
		w.WantSettled()
		w.WantAlarms()

		bill, err := w.Regions[beijing].Service.BillOfDay(w.T.Context(),
			ledger.DayQuery{List: ledger.ListBill, Platform: "test", Day: date.Of(time.Now())}, 10)
		if err != nil || len(bill.Items) != 2 {
			w.T.Errorf("the platform's bill should have the payment and the refund: %+v, %v", bill, err)
		}
		_, err = w.Request(beijing, w.Niece, "lost", "71.00")
		w.WantCode(err, code.Conflict)
		if again := w.Pay(beijing, w.Niece, "lost", "70.00"); again != paid {
			w.T.Errorf("the retry made %s, and the original is %s", again, paid)
		}
		if again := w.WantRefunded(beijing, paid, "first", 3_00); again != first {
			w.T.Errorf("the retry made %s, and the original is %s", again, first)
		}
		if second := w.WantRefunded(beijing, paid, "second", 5_00); second == first {
			w.T.Errorf("%s is used twice", first)
		}
		w.WantSpent(shanghai, 62_00, 0)
		w.WantRefunded(beijing, paid, "third", 3_00)
		w.WantSpent(shanghai, 59_00, 0)
		w.WantDayAgrees()
	})
}

// TestRetryOfUntaggedPaymentNeedsOperators: the payments that a backup of an earlier release lacks have no tag.
func TestRetryOfUntaggedPaymentNeedsOperators(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, false, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Pay(beijing, w.Son, "local", "70.00")
		w.Pay(beijing, w.Niece, "remote", "80.00")
		w.RecoverFully()
		_, err := w.Request(beijing, w.Son, "local", "70.00")
		w.WantCode(err, code.PossibleDuplicate)
		_, err = w.Request(beijing, w.Niece, "remote", "80.00")
		w.WantCode(err, code.PossibleDuplicate)
		w.Pay(beijing, w.Niece, "another visit", "80.00")
		w.WantSpent(beijing, 70_00, 0)
		w.WantSpent(shanghai, 160_00, 0)
	})
}

// TestGrantsAfterRecovery: a revoked grant stays revoked, and a lost one is no longer offered.
func TestGrantsAfterRecovery(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		w.TakeBackup()
		_, _, err := w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.ToChild)
		w.Must(err)
		lost, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece)
		w.Must(err)
		w.CreateGrant(shanghai, w.Aunt, w.Son)
		before, err := w.Regions[beijing].Service.Notices(ctx, "test", 0, 100)
		w.Must(err)
		w.RecoverFully()

		if g, failed := w.Regions[beijing].Service.Grant(ctx, w.ToChild); failed != nil || g.Status != "revoked" {
			w.T.Errorf("%+v, %v", g, failed)
		}
		w.Must(w.Regions[fuzhou].ReadState(func(v ledger.View) error {
			rec, failed := v.IndexRecord(lost)
			if failed == nil && !rec.Entry.Status.Final() {
				w.T.Errorf("the beneficiary's home still offers the lost grant: %+v", rec)
			}
			return failed
		}))
		w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			notices, failed := v.Notices("test", before.Notices[len(before.Notices)-1].Number, 1)
			if len(notices) == 0 || notices[0].Kind != ledger.NoticeRecovery {
				w.T.Errorf("a platform that has read the lost notices gets %+v", notices)
			}
			return failed
		}))
		w.Pay(beijing, w.Son, "after", "1.00")
	})
}

// TestSecondRecoveryInADayNeedsThePeersOperators: a member cannot restart a link as often as it likes.
func TestSecondRecoveryInADayNeedsThePeersOperators(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.Pay(shanghai, w.Child, "first", "10.00")
		w.RecoverFully()
		w.Pay(shanghai, w.Child, "second", "20.00")
		w.RestoreBeijing()
		w.Begin()
		for _, peer := range []federation.Region{shanghai, fuzhou} {
			w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
				s, err := v.Source(peer)
				if s.Waits != ledger.WaitsOperators {
					w.T.Errorf("%+v", s)
				}
				return err
			}))
			w.Put(peer, &ledger.ResumeLink{
				Peer: beijing, Epoch: w.LinkRecord(peer, beijing).NewEpoch, OwnEpoch: w.Regions[peer].Exchange.NewEpoch(),
			})
		}
		passTime(20 * time.Second)
		w.Finish()
		w.WantSettled()
		w.WantSpent(beijing, 30_00, 0)
		w.WantAlarms()
	})
}

// TestVirtualLimitAfterRecovery: the core system keeps the limit under another reference than the backup.
func TestVirtualLimitAfterRecovery(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		limited, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece, regiontest.WithLimit("1000.00"))
		w.Must(err)
		_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{limited}})
		w.Must(err)
		w.TakeBackup()
		w.Pay(shanghai, w.Niece, "lost", "10.00")
		_, _, err = w.Regions[beijing].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"), w.ToChild)
		w.Must(err)
		_, err = w.Regions[beijing].MakeGrant(ctx, w.Father, w.Child, regiontest.WithLimit("500.00"))
		w.Must(err)
		w.RecoverFully()
		w.Pay(shanghai, w.Niece, "after", "25.00")
		passTime(5 * time.Second)
		if g, failed := w.Regions[beijing].Service.Grant(ctx, limited); failed != nil || g.LimitLeft != "965.00" {
			w.T.Errorf("%+v, %v", g, failed)
		}
		w.WantSpent(beijing, 35_00, 965_00)
		w.WantAlarms()
	})
}

// TestPaymentOfTwoPayersAfterRecovery: the first leg is local, and the second is at a peer. A core system knows
// the first. With a Book it is lost, and an alarm says so.
func TestPaymentOfTwoPayersAfterRecovery(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		ctx := w.T.Context()
		first, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece, func(g *client.GrantRequest) {
			g.PerPaymentLimit = "30.00"
		})
		w.Must(err)
		_, _, err = w.Regions[fuzhou].Service.SetOrder(ctx, regiontest.RequestKey("order"),
			client.OrderRequest{Beneficiary: w.Niece.Person, Grants: []string{first}})
		w.Must(err)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Niece, "lost", "100.00")
		w.RecoverFully()
		again, err := w.Request(beijing, w.Niece, "lost", "100.00")
		if err != nil || again.PaymentID != paid || again.Status != client.PaymentCaptured {
			w.T.Fatalf("%+v, %v", again, err)
		}
		w.WantSpent(shanghai, 70_00, 0)
		if w.Sim == nil {
			w.WantAlarms("recovery_incomplete " + paid)
			return
		}
		w.WantAlarms()
		w.WantRefunded(beijing, paid, "all", 100_00)
		w.WantSpent(beijing, 0, 0)
		w.WantSpent(shanghai, 0, 0)
	})
}

// TestRefundIDWithAnotherAmountFails: an origin of an earlier release reuses a refund's number after its
// restore. The home must not report the new refund as done.
func TestRefundIDWithAnotherAmountFails(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, false, func(w *restoretest.LostRegion) {
		paid := w.Pay(beijing, w.Niece, "paid", "10.00")
		w.TakeBackup()
		w.WantRefunded(beijing, paid, "first", 3_00)
		w.Must(w.Restore(w.T.Context(), beijing, w.Backup))
		passTime(joining)
		w.BeginNewEpochs()
		if r, err := w.Refund(beijing, paid, "second", 5_00); err != nil || r.Status != "failed" {
			w.T.Errorf("%+v, %v", r, err)
		}
		w.WantSpent(shanghai, 7_00, 0)
	})
}

// TestForgottenHoldIsReleasedByForce: a call of the lost nodes reaches the core system after the recovery has
// read it. The daily comparison finds the hold, and two operators release it.
func TestForgottenHoldIsReleasedByForce(t *testing.T) {
	t.Parallel()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		const late = "h-110000-late-1"
		w.TakeBackup()
		w.RecoverFully()
		_, err := w.Sim.Hold(w.T.Context(), adapters.Call{Ref: late}, regiontest.CorePersonOf(w.Father), 25_00, 0)
		w.Must(err)
		w.WantDayAgrees()
		w.WantAlarms("hold_forgotten " + late)
		w.Put(beijing, &ledger.ForceRelease{HoldID: late, Operator: "li", Second: "wang", Reason: "nobody decides"})
		passTime(time.Second)
		w.WantSpent(beijing, 0, 0)
		w.WantAlarms()
	})
}
