package recovery_test

// This file has Shanghai leave the federation, with real links, recoveries and comparisons.

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/restoretest"
)

// closeShanghai closes Shanghai and disconnects it. It has left if there is a successor.
func closeShanghai(w *restoretest.LostRegion, successor federation.Region) {
	w.T.Helper()
	passTime(time.Minute)
	for i := range w.Data.Members {
		switch m := &w.Data.Members[i]; m.Code {
		case shanghai:
			m.State = federation.MemberClosed
		case successor:
			m.Aliases = append(m.Aliases, federation.SuccessorAlias(shanghai))
		}
	}
	w.Must(w.UpdateDirectory(w.T.Context()))
	w.ChangeLanes(shanghai, w.Bus.Cut)
	passTime(2 * time.Second)
}

func wantSameDay(w *restoretest.LostRegion, a, b federation.Region, movements int) {
	w.T.Helper()
	today := date.Of(time.Now())
	found, err := w.Regions[a].Exchange.Reconciler().CompareDay(w.T.Context(), b, today)
	w.Must(err)
	w.Must(w.Regions[a].ReadState(func(v ledger.View) error {
		sum, failed := v.SumDay(b, today, "")
		if len(found) > 0 || sum.Count() != movements {
			w.T.Errorf("the day has %+v, and the differences %+v", sum, found)
		}
		return failed
	}))
}

// TestRestoredSuccessorKeepsTheRefund: the successor's item is back once after a restore, with a warning.
// Its day agrees with the visit region and with the core system, which has no such refund.
func TestRestoredSuccessorKeepsTheRefund(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		paid := w.Pay(fuzhou, w.Niece, "v1", "100.00")
		closeShanghai(w, beijing)
		w.TakeBackup()
		w.WantRefunded(fuzhou, paid, "r1", 40_00)
		id := wantSuspense(w, "suspense")
		payOut(w, id)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		if again := wantSuspense(w, "suspense_restored"); again != id {
			w.T.Fatalf("the item %s is now %s", id, again)
		}
		wantSameDay(w, beijing, fuzhou, 1)
		payOut(w, id)
		feed, err := w.Regions[beijing].Service.Movements(w.T.Context(), "supervisor", "", 100)
		if n := len(feed.Movements); err != nil || n != 2 || feed.Movements[1].PayerRegion != string(shanghai) {
			w.T.Errorf("the supervision feed has %+v: %v", feed, err)
		}
		w.WantAlarms()
		if link := w.LinkRecord(beijing, fuzhou); link.IsRecovering() {
			w.T.Errorf("differences: %q", w.Differences(beijing, fuzhou))
		}
		if w.Sim != nil {
			found, failed := w.Regions[beijing].Exchange.Reconciler().CompareCore(w.T.Context(), date.Of(time.Now()), nil)
			if failed != nil || len(found) > 0 {
				w.T.Error(found, failed)
			}
		}
	})
}

// TestRestoredOriginKeepsTheSuccessorsRefund: the visit region loses a refund that the successor has
// taken. The platform's retry gets that refund, and the successor's day has it once.
func TestRestoredOriginKeepsTheSuccessorsRefund(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		paid := w.Pay(beijing, w.Niece, "v1", "100.00")
		closeShanghai(w, fuzhou)
		w.TakeBackup()
		id := w.WantRefunded(beijing, paid, "r1", 40_00)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		if again := w.WantRefunded(beijing, paid, "r1", 40_00); again != id {
			w.T.Errorf("the refund %s is now %s", id, again)
		}
		wantSameDay(w, beijing, fuzhou, 1)
		if h := w.Regions[beijing].Ledger.InForce().History; len(h.Unsettled) > 0 {
			w.T.Errorf("the recovery waits for %v", h.Unsettled)
		}
	})
}

// TestRecoveryOutlastsAClosedRegion: a closed region without a successor is switched off. A recovery gives it up
// with an alarm, and its link is no problem.
func TestRecoveryOutlastsAClosedRegion(t *testing.T) {
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		closeShanghai(w, "")
		w.TakeBackup()
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		if !w.Regions[beijing].Ledger.InForce().History.IsUnsettled(shanghai) {
			w.T.Fatal("the closed region got no time to respond")
		}
		passTime(15 * time.Minute)
		links, err := w.Regions[beijing].Exchange.Peers()
		w.Must(err)
		if h := w.Regions[beijing].Ledger.InForce().History; len(h.Unsettled) > 0 ||
			slices.ContainsFunc(links, func(l admin.Link) bool { return l.Retired != (l.Region == string(shanghai)) }) {
			w.T.Errorf("the recovery waits for %v, and the links are %+v", h.Unsettled, links)
		}
		w.WantAlarms("evidence_rejected " + string(shanghai) + "/1")
		w.Must(w.Regions[beijing].Exchange.Reconciler().CloseDays(w.T.Context()))
	})
}

// TestSuccessorsRefundCrossesMidnight: the successor takes a refund just before midnight, and the visit
// region learns of it afterwards. The day closes without operators, although it has no capture for that refund.
func TestSuccessorsRefundCrossesMidnight(t *testing.T) {
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		paid, today := w.Pay(fuzhou, w.Niece, "v1", "100.00"), date.Of(time.Now())
		closeShanghai(w, beijing)
		w.Skipped.Add(int64(time.Until((today + 1).Start()) - time.Minute))
		passTime(20 * time.Second)
		back := federation.Lane{From: beijing, To: fuzhou}
		w.Bus.Cut(back)
		_, err := w.Refund(fuzhou, paid, "r1", 40_00)
		w.Must(err)
		passTime(time.Minute)
		w.Bus.Mend(back)
		passTime(2 * time.Minute)
		wantSuspense(w, "suspense")
		found, err := w.Regions[fuzhou].Exchange.Reconciler().CloseDay(w.T.Context(), beijing, today)
		if err != nil || len(found) > 0 || !w.HasAudit(fuzhou, "cut_off_corrected") {
			w.T.Errorf("%+v, %v", found, err)
		}
	})
}
