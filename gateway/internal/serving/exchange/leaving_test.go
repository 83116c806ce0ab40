package exchange_test

// This file has Shanghai leave the federation, with real links, recoveries and comparisons.

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// closeShanghai closes Shanghai and disconnects it. It has left if there is a successor.
func (w *lostRegion) closeShanghai(successor federation.Region) {
	w.t.Helper()
	passTime(time.Minute)
	for i := range w.Data.Members {
		switch m := &w.Data.Members[i]; m.Code {
		case shanghai:
			m.State = federation.MemberClosed
		case successor:
			m.Aliases = append(m.Aliases, federation.SuccessorAlias(shanghai))
		}
	}
	w.must(w.UpdateDirectory(w.t.Context()))
	w.changeLanes(shanghai, w.Bus.Cut)
	passTime(2 * time.Second)
}

func (w *lostRegion) wantSameDay(a, b federation.Region, movements int) {
	w.t.Helper()
	today := date.Of(time.Now())
	found, err := w.Regions[a].Exchange.Reconciler().CompareDay(w.t.Context(), b, today)
	w.must(err)
	w.must(w.Regions[a].ReadState(func(v ledger.View) error {
		sum, failed := v.SumDay(b, today, "")
		if len(found) > 0 || sum.Count() != movements {
			w.t.Errorf("the day has %+v, and the differences %+v", sum, found)
		}
		return failed
	}))
}

// TestRestoredSuccessorKeepsTheRefund: the successor's item is back once after a restore, with a warning.
// Its day agrees with the visit region and with the core system, which has no such refund.
func TestRestoredSuccessorKeepsTheRefund(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		paid := w.pay(fuzhou, w.niece, "v1", "100.00")
		w.closeShanghai(beijing)
		w.takeBackup()
		w.wantRefunded(fuzhou, paid, "r1", 40_00)
		id := w.wantSuspense("suspense")
		w.payOut(id)
		w.restore()
		w.begin()
		w.finish()
		if again := w.wantSuspense("suspense_restored"); again != id {
			w.t.Fatalf("the item %s is now %s", id, again)
		}
		w.wantSameDay(beijing, fuzhou, 1)
		w.payOut(id)
		feed, err := w.Regions[beijing].Service.Movements(w.t.Context(), "supervisor", "", 100)
		if n := len(feed.Movements); err != nil || n != 2 || feed.Movements[1].PayerRegion != string(shanghai) {
			w.t.Errorf("the supervision feed has %+v: %v", feed, err)
		}
		w.wantAlarms()
		if link := w.linkRecord(beijing, fuzhou); link.IsRecovering() {
			w.t.Errorf("differences: %q", w.differences(beijing, fuzhou))
		}
		if w.sim != nil {
			found, failed := w.Regions[beijing].Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
			if failed != nil || len(found) > 0 {
				w.t.Error(found, failed)
			}
		}
	})
}

// TestRestoredOriginKeepsTheSuccessorsRefund: the visit region loses a refund that the successor has
// taken. The platform's retry gets that refund, and the successor's day has it once.
func TestRestoredOriginKeepsTheSuccessorsRefund(t *testing.T) {
	withBothLostRegions(t, func(w *lostRegion) {
		paid := w.pay(beijing, w.niece, "v1", "100.00")
		w.closeShanghai(fuzhou)
		w.takeBackup()
		id := w.wantRefunded(beijing, paid, "r1", 40_00)
		w.restore()
		w.begin()
		w.finish()
		if again := w.wantRefunded(beijing, paid, "r1", 40_00); again != id {
			w.t.Errorf("the refund %s is now %s", id, again)
		}
		w.wantSameDay(beijing, fuzhou, 1)
		if h := w.Regions[beijing].Ledger.InForce().History; len(h.Unsettled) > 0 {
			w.t.Errorf("the recovery waits for %v", h.Unsettled)
		}
	})
}

// TestRecoveryOutlastsAClosedRegion: a closed region without a successor is switched off. A recovery gives it up
// with an alarm, and its link is no problem.
func TestRecoveryOutlastsAClosedRegion(t *testing.T) {
	withLostRegion(t, false, true, func(w *lostRegion) {
		w.closeShanghai("")
		w.takeBackup()
		w.restore()
		w.begin()
		w.finish()
		if !w.Regions[beijing].Ledger.InForce().History.IsUnsettled(shanghai) {
			w.t.Fatal("the closed region got no time to respond")
		}
		passTime(15 * time.Minute)
		links, err := w.Regions[beijing].Exchange.Peers()
		w.must(err)
		if h := w.Regions[beijing].Ledger.InForce().History; len(h.Unsettled) > 0 ||
			slices.ContainsFunc(links, func(l admin.Link) bool { return l.Retired != (l.Region == string(shanghai)) }) {
			w.t.Errorf("the recovery waits for %v, and the links are %+v", h.Unsettled, links)
		}
		w.wantAlarms("evidence_rejected " + string(shanghai) + "/1")
		w.must(w.Regions[beijing].Exchange.Reconciler().CloseDays(w.t.Context()))
	})
}

// TestSuccessorsRefundCrossesMidnight: the successor takes a refund just before midnight, and the visit
// region learns of it afterwards. The day closes without operators, although it has no capture for that refund.
func TestSuccessorsRefundCrossesMidnight(t *testing.T) {
	withLostRegion(t, false, true, func(w *lostRegion) {
		paid, today := w.pay(fuzhou, w.niece, "v1", "100.00"), date.Of(time.Now())
		w.closeShanghai(beijing)
		w.skipped.Add(int64(time.Until((today + 1).Start()) - time.Minute))
		passTime(20 * time.Second)
		back := federation.Lane{From: beijing, To: fuzhou}
		w.Bus.Cut(back)
		_, err := w.refund(fuzhou, paid, "r1", 40_00)
		w.must(err)
		passTime(time.Minute)
		w.Bus.Mend(back)
		passTime(2 * time.Minute)
		w.wantSuspense("suspense")
		found, err := w.Regions[fuzhou].Exchange.Reconciler().CloseDay(w.t.Context(), beijing, today)
		if err != nil || len(found) > 0 || !w.hasAudit(fuzhou, "cut_off_corrected") {
			w.t.Errorf("%+v, %v", found, err)
		}
	})
}
