package clearing_test

// This file has routine events: outages, renewed directories and mergers. All members in it are honest.

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
)

// cutOffBeforeConfirming lets a round begin, and disconnects Chengdu between its signature and its confirmation.
func (w *country) cutOffBeforeConfirming() {
	w.lose(func(d *delivery) bool { return d.to == chengdu && d.Confirm != nil })
	w.clearNow(beijing)
	w.lose(func(d *delivery) bool { return d.to == chengdu || d.from == chengdu })
}

// TestReturningPartyCompletesTheRound: Chengdu signs, and then loses Kafka for an hour. The round must
// complete when it returns, also if the federation has meanwhile renewed the directory without any change.
func TestReturningPartyCompletesTheRound(t *testing.T) {
	t.Parallel()
	for _, renewed := range []bool{false, true} {
		t.Run(fmt.Sprint("renewed=", renewed), func(t *testing.T) {
			t.Parallel()
			withFive(t, func(t *testing.T, w *country) {
				w.cutOffBeforeConfirming()
				w.runLeaders(time.Hour, five...)
				if renewed {
					w.publishDirectory()
				}
				w.setTamper(nil)
				w.runLeaders(24*time.Hour, five...)
				w.clearEverywhere()
				if s := w.readStatement(fuzhou); len(s.Rounds) == 0 {
					t.Fatalf("a day after all regions are back, nobody can pay: the round is %s and lacks %v",
						s.DoNotPay[0].Why, s.DoNotPay[0].Missing)
				}
				w.wantRounds(1)
			})
		})
	}
}

// TestDayClosesBeforeConfirmation: the directory does not change. Chengdu signs and loses Kafka for an
// hour. When it returns, it first closes a remaining day of the month. The month must be cleared without operators.
func TestDayClosesBeforeConfirmation(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		w.capture(w.day+1, chengdu, xiamen, 5_00)
		w.cutOffBeforeConfirming()
		w.runLeaders(time.Hour, five...)
		w.setTamper(nil)
		w.closeDay(w.day+1, chengdu, xiamen)
		w.runLeaders(24*time.Hour, five...)
		w.clearEverywhere()
		if s := w.readStatement(fuzhou); len(s.DoNotPay) > 0 {
			t.Fatalf("the round is still %s, and lacks %v", s.DoNotPay[0].Why, s.DoNotPay[0].Missing)
		}
		w.wantSettled()
	})
}

// TestOneDebtIsNeverDueTwice: Fuzhou and Xiamen have rejected a stalled round, and have paid their line in
// a new one. Beijing has compared its rounds with both since then. When Chengdu returns, the old round must not be due.
func TestOneDebtIsNeverDueTwice(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		// The first round nets this chain to one transfer, from Beijing to Fujian.
		w.owe(w.day, beijing, fuzhou, 1000_00)
		w.owe(w.day, fuzhou, xiamen, 1000_00)
		w.owe(w.day, xiamen, fujian, 1000_00)
		w.owe(w.day, chengdu, fujian, 1_00)
		id := w.stall()
		w.rejectAt(id, fuzhou, xiamen)
		w.lose(func(d *delivery) bool { return d.to == chengdu })
		w.runLeaders(time.Hour, five[:4]...)
		for _, r := range w.readStatement(fuzhou).Rounds {
			w.confirm(r.Transfers[0].From, r.Transfers[0].To, r.Transfers[0])
		}
		w.clearNow(beijing)
		w.setTamper(nil)
		w.runLeaders(tickTime, chengdu)
		paid := w.readStatement(fuzhou).Rounds
		for _, r := range w.readStatement(beijing).Rounds {
			if r.ID == id && len(paid) > 0 {
				x, y := r.Transfers[0], paid[0].Transfers[0]
				w.t.Errorf("%s>%s %s is %s in Beijing, although it nets the debt %s>%s %s, which is already %s",
					x.From, x.To, x.Amount, x.State, y.From, y.To, y.Amount, y.State)
			}
		}
	})
}

// TestLongOutageDoesNotBlameTheOrganizer: a party's leader is down for two days after it has signed. That time
// uses up the organizer's budget there, and the party must still confirm the round that it has signed.
func TestLongOutageDoesNotBlameTheOrganizer(t *testing.T) {
	t.Parallel()
	withFive(t, func(_ *testing.T, w *country) {
		w.cutOffBeforeConfirming()
		passTime(48 * time.Hour)
		w.runLeaders(tickTime, chengdu)
		w.setTamper(nil)
		w.runLeaders(2*tickTime, five...)
		w.wantRounds(1)
	})
}

// TestRejectionReachesTheReturningParty: one party rejects a stalled round, tells the others by itself, and
// becomes unavailable. The round must not become payable anywhere, whoever collects the last confirmation.
func TestRejectionReachesTheReturningParty(t *testing.T) {
	t.Parallel()
	for _, collector := range []federation.Region{chengdu, xiamen} {
		t.Run(string(collector), func(t *testing.T) {
			t.Parallel()
			withFive(t, func(_ *testing.T, w *country) {
				w.rejectAt(w.stall(), fuzhou)
				w.lose(func(d *delivery) bool { return d.to == chengdu })
				w.runLeaders(tickTime, fuzhou)
				w.lose(func(d *delivery) bool { return d.to == fuzhou })
				w.runLeaders(tickTime, collector)
				w.wantUnpayable(ledger.RoundDisputed, beijing, fujian, xiamen, chengdu)
			})
		})
	}
}

// closeChengdu closes Chengdu in the directory, and switches its gateway off.
func (w *country) closeChengdu() {
	w.data.Members[4].State = federation.MemberClosed
	w.publishDirectory()
	w.lose(func(d *delivery) bool { return d.to == chengdu })
}

// nameSuccessor lets Xiamen act for Chengdu.
func (w *country) nameSuccessor() {
	w.data.Members[3].Aliases = []string{federation.SuccessorAlias(chengdu)}
	w.publishDirectory()
}

// TestMergedRegionCanBeCleared: a pool is merged into another one, and its gateway is switched off before its
// last month is cleared. Its signed debt stays visible, and becomes exactly one transfer.
func TestMergedRegionCanBeCleared(t *testing.T) {
	t.Parallel()
	withCountry(t, five, func(w *country) {
		w.owe(w.day, chengdu, fuzhou, 500_00)
		w.closeChengdu()
		passTime(20 * 24 * time.Hour)
		w.runLeaders(time.Hour, five[:4]...)
		wantLeftOut(w.t, w.clearNow(fuzhou), chengdu, clearing.ErrSilent)
		_, err := w.regions[fuzhou].PlanCloseOut(w.t.Context(), chengdu) // it needs no successor
		w.must(err)
		w.nameSuccessor()
		if absent, s := w.clearNow(fuzhou), w.readStatement(fuzhou); len(absent) > 0 || len(s.Uncleared) != 1 {
			w.t.Fatalf("the run fails with %v, and the statement has %+v", absent, s.Uncleared)
		}
		w.must(w.regions[fuzhou].ClearIfDue(w.t.Context()))
		c, err := w.regions[fuzhou].PlanCloseOut(w.t.Context(), chengdu)
		w.must(err)
		w.put(fuzhou, c)
		if s := w.readStatement(fuzhou); len(s.Rounds) != 1 || s.Rounds[0].Transfers[0].Amount != "500.00" {
			w.t.Errorf("%+v", s)
		}
		if _, err = w.regions[fuzhou].PlanCloseOut(w.t.Context(), chengdu); !errors.Is(err, clearing.ErrCloseOut) {
			w.t.Errorf("a second close-out: %v", err)
		}
	})
}

// TestMergedRegionFailsNoRun: a closed region that owes nothing must not fail gateway clearing run.
func TestMergedRegionFailsNoRun(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *country) {
		w.clearNow(beijing)
		w.closeChengdu()
		passTime(200 * 24 * time.Hour)
		if absent := w.clearNow(fuzhou); len(absent) > 0 {
			t.Errorf("200 days later, the run still fails with: %v", absent)
		}
	})
}
