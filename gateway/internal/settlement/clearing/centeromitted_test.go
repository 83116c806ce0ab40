package clearing_test

// This file tests signed days that a settlement lacks.

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/approval"
)

func readView[T any](w *country, at federation.Region, find func(ledger.View) (T, error)) T {
	w.t.Helper()
	found, err := leader.ReadState(w.t.Context(), w.regions[at].Log, w.regions[at].Ledger, find)
	w.must(err)
	return found
}

func (w *country) wantLateAlarm(at federation.Region, id string, amount money.Amount) {
	w.t.Helper()
	w.wantAlarms(at, ledger.AlarmClearingLate)
	a := readView(w, at, func(v ledger.View) (*ledger.AlarmRecord, error) { return v.Alarm(ledger.AlarmClearingLate, id) })
	if a == nil || !a.IsOpen() || a.Amount != amount {
		w.t.Fatalf("%s should have the open alarm %s about %s: %+v", at, id, amount, a)
	}
}

// omitDay makes December final without a day on which Fuzhou owes Xiamen 9.00. It returns the center's receipt.
func (w *country) omitDay() ledger.DepositReceipt {
	w.oweAll()
	w.work(five...)
	w.owe(w.day+1, fuzhou, xiamen, 9_00)
	backup := w.regions[beijing].group.Backup()
	w.work(fuzhou, xiamen)
	w.start(beijing, backup)
	return readView(w, fuzhou, func(v ledger.View) (*ledger.OwnDeposit, error) {
		return v.OwnDeposit(xiamen, ledger.DepositID{Day: w.day + 1})
	}).Receipt
}

// acceptOmission accepts December. The second operator must learn that the day can still be settled.
func (w *country) acceptOmission(at federation.Region) {
	w.t.Helper()
	c, err := w.regions[at].Center().PlanAcceptance(w.t.Context(), w.wantFault(at, ledger.FaultOmitted).ID)
	w.must(err)
	summary := readView(w, at, func(v ledger.View) (string, error) {
		s, failed := approval.Reader{View: v, InForce: w.regions[at].Ledger.InForce(), Hash: federationtest.Hash}.Summarize(c)
		return fmt.Sprint(s), failed
	})
	if !strings.Contains(summary, "can enter a later settlement") {
		w.t.Errorf("the approver may pay the day outside the gateway: %s", summary)
	}
	w.put(at, c)
}

func (w *country) wantOmittedDayShown() {
	w.t.Helper()
	for at, net := range map[federation.Region]string{fuzhou: "-9.00", xiamen: "9.00"} {
		if s := w.readStatement(at); len(s.Rounds) != 1 || len(s.Uncleared) != 1 || s.Uncleared[0].Sums.Net != net {
			w.t.Fatalf("%s has %d payable settlements and the uncleared %+v", at, len(s.Rounds), s.Uncleared)
		}
	}
}

// wantOmittedDaySettledOnce lets two more cut-offs pass. The center comes first.
func (w *country) wantOmittedDaySettledOnce(order ...federation.Region) {
	w.t.Helper()
	for range 2 {
		w.settle(order...)
		passTime(31 * 24 * time.Hour)
		w.settle(order...)
	}
	w.wantPaidOnce(five...)
	if later := w.readStatement(xiamen).ClearedLater; len(later) != 1 || later[0].Sums.Net != "9.00" {
		w.t.Errorf("later settlements have %+v of December", later)
	}
}

// TestOmittedDayEntersTheNextSettlement: the regions deposit the day again, and the center then takes it.
func TestOmittedDayEntersTheNextSettlement(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.omitDay()
		w.settle(five...)
		w.acceptOmission(fuzhou)
		w.acceptOmission(xiamen)
		passTime(10 * 24 * time.Hour)
		w.wantOmittedDayShown()
		w.wantAlarms(fuzhou)
		w.wantOmittedDaySettledOnce(five...)
	})
}

// TestOmittedDayWaitsForAnotherCenter: the center never takes the day. It stays in the statement, also after an
// operator has resolved its alarm, until the next center settles it.
func TestOmittedDayWaitsForAnotherCenter(t *testing.T) {
	t.Parallel()
	for name, refusal := range map[string]string{"repeats its receipt": "", "rejects the day": "form"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				w.keepOmitting(ledger.DepositResult{Refusal: refusal, Receipt: w.omitDay()})
				w.settle(five...)
				w.acceptOmission(fuzhou)
				w.acceptOmission(xiamen)
				passTime(10 * 24 * time.Hour)
				w.settle(five...)
				id := string(xiamen) + "/1999-12"
				w.wantLateAlarm(fuzhou, id, 9_00)
				w.put(fuzhou, &ledger.ResolveAlarm{What: ledger.AlarmClearingLate, ID: id, Reason: "reported", By: "li"})
				w.settle(five...)
				w.wantAlarms(fuzhou)
				w.wantOmittedDayShown()

				w.setTamper(nil)
				w.nameCenter(chengdu, 2)
				w.wantOmittedDaySettledOnce(slices.Insert(slices.Clone(five), 0, chengdu)...)
				w.wantAlarms(xiamen, ledger.AlarmTransferLate)
			})
		})
	}
}

// keepOmitting lets the center store no deposit, and give the same response to each.
func (w *country) keepOmitting(result ledger.DepositResult) {
	w.setTamper(func(d *delivery) {
		if d.Center != nil && d.Center.Kind == "deposit" {
			results := slices.Repeat([]ledger.DepositResult{result}, len(d.Center.Deposits))
			d.Center.Deposits, d.edit = nil, func(tell *ledger.ClearingTell) { tell.Center.Results = results }
		}
	})
}

// TestInheritedDaysWithARevokedKeyRaiseAnAlarm: two pools leave with two open days, and a new center
// begins. Nobody can sign the days again, so both successors learn their sum. Beijing also has them as the former
// center.
func TestInheritedDaysWithARevokedKeyRaiseAnAlarm(t *testing.T) {
	t.Parallel()
	for _, revoked := range []bool{false, true} {
		t.Run(fmt.Sprint("revoked=", revoked), func(t *testing.T) {
			t.Parallel()
			withCenter(t, five, func(w *country) {
				w.owe(w.day, chengdu, fuzhou, 500_00)
				w.owe(w.day+1, chengdu, fuzhou, 30_00)
				w.owe(w.day, beijing, fujian, 1_00)
				w.work(five...)
				w.leave(xiamen, chengdu)
				w.leave(beijing, fuzhou)
				w.isolate(chengdu, fuzhou)
				w.work(beijing, xiamen)
				m := w.findMember(chengdu)
				m.Keys[0].Revoked = revoked
				m.Keys = append(m.Keys, w.makeKey(chengdu))
				w.nameCenter(fujian, 2)
				w.work(fujian, beijing, xiamen)
				w.settle(fujian, beijing, xiamen)
				w.wantList(xiamen, map[bool]string{false: "530.00"}[revoked])
				for _, successor := range []federation.Region{beijing, xiamen} {
					if revoked {
						w.wantLateAlarm(successor, string(fuzhou+"+"+chengdu)+"/1999-12", 530_00)
					} else {
						w.wantAlarms(successor)
					}
				}
			})
		})
	}
}
