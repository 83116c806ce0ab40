package rounds_test

// This file has routine events: outages, renewed directories and mergers. All members in it are honest.

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/rounds"
	"gongji/gateway/internal/simtest/countrytest"
)

// cutOffBeforeConfirming lets a round begin, and disconnects Chengdu between its signature and its confirmation.
func cutOffBeforeConfirming(w *countrytest.Country) {
	w.Lose(func(d *countrytest.Delivery) bool { return d.To == chengdu && d.Confirm != nil })
	w.ClearNow(beijing)
	w.Lose(func(d *countrytest.Delivery) bool { return d.To == chengdu || d.From == chengdu })
}

// TestReturningPartyCompletesTheRound: Chengdu signs, and then loses Kafka for an hour. The round must
// complete when it returns, also if the federation has meanwhile renewed the directory without any change.
func TestReturningPartyCompletesTheRound(t *testing.T) {
	t.Parallel()
	for _, renewed := range []bool{false, true} {
		t.Run(fmt.Sprint("renewed=", renewed), func(t *testing.T) {
			t.Parallel()
			withFive(t, func(t *testing.T, w *countrytest.Country) {
				cutOffBeforeConfirming(w)
				w.RunLeaders(time.Hour, five...)
				if renewed {
					w.PublishDirectory()
				}
				w.SetTamper(nil)
				w.RunLeaders(24*time.Hour, five...)
				w.ClearEverywhere()
				if s := w.ReadStatement(fuzhou); len(s.Rounds) == 0 {
					t.Fatalf("a day after all regions are back, nobody can pay: the round is %s and lacks %v",
						s.DoNotPay[0].Why, s.DoNotPay[0].Missing)
				}
				w.WantRounds(1)
			})
		})
	}
}

// TestDayClosesBeforeConfirmation: the directory does not change. Chengdu signs and loses Kafka for an
// hour. When it returns, it first closes a remaining day of the month. The month must be cleared without operators.
func TestDayClosesBeforeConfirmation(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		w.Capture(w.Day+1, chengdu, xiamen, 5_00)
		cutOffBeforeConfirming(w)
		w.RunLeaders(time.Hour, five...)
		w.SetTamper(nil)
		w.CloseDay(w.Day+1, chengdu, xiamen)
		w.RunLeaders(24*time.Hour, five...)
		w.ClearEverywhere()
		if s := w.ReadStatement(fuzhou); len(s.DoNotPay) > 0 {
			t.Fatalf("the round is still %s, and lacks %v", s.DoNotPay[0].Why, s.DoNotPay[0].Missing)
		}
		w.WantSettled()
	})
}

// TestOneDebtIsNeverDueTwice: Fuzhou and Xiamen have rejected a stalled round, and have paid their line in
// a new one. Beijing has compared its rounds with both since then. When Chengdu returns, the old round must not be due.
func TestOneDebtIsNeverDueTwice(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		// The first round nets this chain to one transfer, from Beijing to Fujian.
		w.Owe(w.Day, beijing, fuzhou, 1000_00)
		w.Owe(w.Day, fuzhou, xiamen, 1000_00)
		w.Owe(w.Day, xiamen, fujian, 1000_00)
		w.Owe(w.Day, chengdu, fujian, 1_00)
		id := stall(w)
		rejectAt(w, id, fuzhou, xiamen)
		w.Lose(func(d *countrytest.Delivery) bool { return d.To == chengdu })
		w.RunLeaders(time.Hour, five[:4]...)
		for _, r := range w.ReadStatement(fuzhou).Rounds {
			w.Confirm(r.Transfers[0].From, r.Transfers[0].To, r.Transfers[0])
		}
		w.ClearNow(beijing)
		w.SetTamper(nil)
		w.RunLeaders(countrytest.TickTime, chengdu)
		paid := w.ReadStatement(fuzhou).Rounds
		for _, r := range w.ReadStatement(beijing).Rounds {
			if r.ID == id && len(paid) > 0 {
				x, y := r.Transfers[0], paid[0].Transfers[0]
				w.T.Errorf("%s>%s %s is %s in Beijing, although it nets the debt %s>%s %s, which is already %s",
					x.From, x.To, x.Amount, x.State, y.From, y.To, y.Amount, y.State)
			}
		}
	})
}

// TestLongOutageDoesNotBlameTheOrganizer: a party's leader is down for two days after it has signed. That time
// uses up the organizer's budget there, and the party must still confirm the round that it has signed.
func TestLongOutageDoesNotBlameTheOrganizer(t *testing.T) {
	t.Parallel()
	withFive(t, func(_ *testing.T, w *countrytest.Country) {
		cutOffBeforeConfirming(w)
		countrytest.PassTime(48 * time.Hour)
		w.RunLeaders(countrytest.TickTime, chengdu)
		w.SetTamper(nil)
		w.RunLeaders(2*countrytest.TickTime, five...)
		w.WantRounds(1)
	})
}

// TestRejectionReachesTheReturningParty: one party rejects a stalled round, tells the others by itself, and
// becomes unavailable. The round must not become payable anywhere, whoever collects the last confirmation.
func TestRejectionReachesTheReturningParty(t *testing.T) {
	t.Parallel()
	for _, collector := range []federation.Region{chengdu, xiamen} {
		t.Run(string(collector), func(t *testing.T) {
			t.Parallel()
			withFive(t, func(_ *testing.T, w *countrytest.Country) {
				rejectAt(w, stall(w), fuzhou)
				w.Lose(func(d *countrytest.Delivery) bool { return d.To == chengdu })
				w.RunLeaders(countrytest.TickTime, fuzhou)
				w.Lose(func(d *countrytest.Delivery) bool { return d.To == fuzhou })
				w.RunLeaders(countrytest.TickTime, collector)
				w.WantUnpayable(ledger.RoundDisputed, beijing, fujian, xiamen, chengdu)
			})
		})
	}
}

// closeChengdu closes Chengdu in the directory, and switches its gateway off.
func closeChengdu(w *countrytest.Country) {
	w.Data.Members[4].State = federation.MemberClosed
	w.PublishDirectory()
	w.Lose(func(d *countrytest.Delivery) bool { return d.To == chengdu })
}

// nameSuccessor lets Xiamen act for Chengdu.
func nameSuccessor(w *countrytest.Country) {
	w.Data.Members[3].Aliases = []string{federation.SuccessorAlias(chengdu)}
	w.PublishDirectory()
}

// TestMergedRegionCanBeCleared: a pool is merged into another one, and its gateway is switched off before its
// last month is cleared. Its signed debt stays visible, and becomes exactly one transfer.
func TestMergedRegionCanBeCleared(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, five, func(w *countrytest.Country) {
		w.Owe(w.Day, chengdu, fuzhou, 500_00)
		closeChengdu(w)
		countrytest.PassTime(20 * 24 * time.Hour)
		w.RunLeaders(time.Hour, five[:4]...)
		wantLeftOut(w.T, w.ClearNow(fuzhou), chengdu, rounds.ErrSilent)
		_, err := w.Regions[fuzhou].PlanCloseOut(w.T.Context(), chengdu) // it needs no successor
		w.Must(err)
		nameSuccessor(w)
		if absent, s := w.ClearNow(fuzhou), w.ReadStatement(fuzhou); len(absent) > 0 || len(s.Uncleared) != 1 {
			w.T.Fatalf("the run fails with %v, and the statement has %+v", absent, s.Uncleared)
		}
		w.Must(w.Regions[fuzhou].ClearIfDue(w.T.Context()))
		c, err := w.Regions[fuzhou].PlanCloseOut(w.T.Context(), chengdu)
		w.Must(err)
		w.Put(fuzhou, c)
		if s := w.ReadStatement(fuzhou); len(s.Rounds) != 1 || s.Rounds[0].Transfers[0].Amount != "500.00" {
			w.T.Errorf("%+v", s)
		}
		if _, err = w.Regions[fuzhou].PlanCloseOut(w.T.Context(), chengdu); !errors.Is(err, rounds.ErrCloseOut) {
			w.T.Errorf("a second close-out: %v", err)
		}
	})
}

// TestMergedRegionFailsNoRun: a closed region that owes nothing must not fail gateway clearing run.
func TestMergedRegionFailsNoRun(t *testing.T) {
	t.Parallel()
	withFive(t, func(t *testing.T, w *countrytest.Country) {
		w.ClearNow(beijing)
		closeChengdu(w)
		countrytest.PassTime(200 * 24 * time.Hour)
		if absent := w.ClearNow(fuzhou); len(absent) > 0 {
			t.Errorf("200 days later, the run still fails with: %v", absent)
		}
	})
}
