package center_test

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
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/internal/simtest/countrytest"
)

func wantLateAlarm(w *countrytest.Country, at federation.Region, id string, amount money.Amount) {
	w.T.Helper()
	w.WantAlarms(at, ledger.AlarmClearingLate)
	a := countrytest.ReadView(w, at,
		func(v ledger.View) (*ledger.AlarmRecord, error) { return v.Alarm(ledger.AlarmClearingLate, id) })
	if a == nil || !a.IsOpen() || a.Amount != amount {
		w.T.Fatalf("%s should have the open alarm %s about %s: %+v", at, id, amount, a)
	}
}

// omitDay makes December final without a day on which Fuzhou owes Xiamen 9.00. It returns the center's receipt.
func omitDay(w *countrytest.Country) ledger.DepositReceipt {
	w.OweAll()
	w.Work(five...)
	w.Owe(w.Day+1, fuzhou, xiamen, 9_00)
	backup := w.Regions[beijing].Group.Backup()
	w.Work(fuzhou, xiamen)
	w.Start(beijing, backup)
	return countrytest.ReadView(w, fuzhou, func(v ledger.View) (*ledger.OwnDeposit, error) {
		return v.OwnDeposit(xiamen, ledger.DepositID{Day: w.Day + 1})
	}).Receipt
}

// acceptOmission accepts December. The second operator must learn that the day can still be settled.
func acceptOmission(w *countrytest.Country, at federation.Region) {
	w.T.Helper()
	c, err := w.Regions[at].Center().PlanAcceptance(w.T.Context(), wantFault(w, at, ledger.FaultOmitted).ID)
	w.Must(err)
	summary := countrytest.ReadView(w, at, func(v ledger.View) (string, error) {
		s, failed := approval.Reader{View: v, InForce: w.Regions[at].Ledger.InForce(), Hash: federationtest.Hash}.Summarize(c)
		return fmt.Sprint(s), failed
	})
	if !strings.Contains(summary, "can enter a later settlement") {
		w.T.Errorf("the approver may pay the day outside the gateway: %s", summary)
	}
	w.Put(at, c)
}

func wantOmittedDayShown(w *countrytest.Country) {
	w.T.Helper()
	for at, net := range map[federation.Region]string{fuzhou: "-9.00", xiamen: "9.00"} {
		if s := w.ReadStatement(at); len(s.Rounds) != 1 || len(s.Uncleared) != 1 || s.Uncleared[0].Sums.Net != net {
			w.T.Fatalf("%s has %d payable settlements and the uncleared %+v", at, len(s.Rounds), s.Uncleared)
		}
	}
}

// wantOmittedDaySettledOnce lets two more cut-offs pass. The center comes first.
func wantOmittedDaySettledOnce(w *countrytest.Country, order ...federation.Region) {
	w.T.Helper()
	for range 2 {
		w.Settle(order...)
		countrytest.PassTime(31 * 24 * time.Hour)
		w.Settle(order...)
	}
	wantPaidOnce(w, five...)
	if later := w.ReadStatement(xiamen).ClearedLater; len(later) != 1 || later[0].Sums.Net != "9.00" {
		w.T.Errorf("later settlements have %+v of December", later)
	}
}

// TestOmittedDayEntersTheNextSettlement: the regions deposit the day again, and the center then takes it.
func TestOmittedDayEntersTheNextSettlement(t *testing.T) {
	t.Parallel()
	countrytest.WithCenter(t, five, func(w *countrytest.Country) {
		omitDay(w)
		w.Settle(five...)
		acceptOmission(w, fuzhou)
		acceptOmission(w, xiamen)
		countrytest.PassTime(10 * 24 * time.Hour)
		wantOmittedDayShown(w)
		w.WantAlarms(fuzhou)
		wantOmittedDaySettledOnce(w, five...)
	})
}

// TestOmittedDayWaitsForAnotherCenter: the center never takes the day. It stays in the statement, also after an
// operator has resolved its alarm, until the next center settles it.
func TestOmittedDayWaitsForAnotherCenter(t *testing.T) {
	t.Parallel()
	for name, refusal := range map[string]string{"repeats its receipt": "", "rejects the day": "form"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				keepOmitting(w, ledger.DepositResult{Refusal: refusal, Receipt: omitDay(w)})
				w.Settle(five...)
				acceptOmission(w, fuzhou)
				acceptOmission(w, xiamen)
				countrytest.PassTime(10 * 24 * time.Hour)
				w.Settle(five...)
				id := string(xiamen) + "/1999-12"
				wantLateAlarm(w, fuzhou, id, 9_00)
				w.Put(fuzhou, &ledger.ResolveAlarm{What: ledger.AlarmClearingLate, ID: id, Reason: "reported", By: "li"})
				w.Settle(five...)
				w.WantAlarms(fuzhou)
				wantOmittedDayShown(w)

				w.SetTamper(nil)
				w.NameCenter(chengdu, 2)
				wantOmittedDaySettledOnce(w, slices.Insert(slices.Clone(five), 0, chengdu)...)
				w.WantAlarms(xiamen, ledger.AlarmTransferLate)
			})
		})
	}
}

// keepOmitting lets the center store no deposit, and give the same response to each.
func keepOmitting(w *countrytest.Country, result ledger.DepositResult) {
	w.SetTamper(func(d *countrytest.Delivery) {
		if d.Center != nil && d.Center.Kind == "deposit" {
			results := slices.Repeat([]ledger.DepositResult{result}, len(d.Center.Deposits))
			d.Center.Deposits, d.Edit = nil, func(tell *ledger.ClearingTell) { tell.Center.Results = results }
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
			countrytest.WithCenter(t, five, func(w *countrytest.Country) {
				w.Owe(w.Day, chengdu, fuzhou, 500_00)
				w.Owe(w.Day+1, chengdu, fuzhou, 30_00)
				w.Owe(w.Day, beijing, fujian, 1_00)
				w.Work(five...)
				w.Leave(xiamen, chengdu)
				w.Leave(beijing, fuzhou)
				w.Isolate(chengdu, fuzhou)
				w.Work(beijing, xiamen)
				m := w.FindMember(chengdu)
				m.Keys[0].Revoked = revoked
				m.Keys = append(m.Keys, w.MakeKey(chengdu))
				w.NameCenter(fujian, 2)
				w.Work(fujian, beijing, xiamen)
				w.Settle(fujian, beijing, xiamen)
				w.WantList(xiamen, map[bool]string{false: "530.00"}[revoked])
				for _, successor := range []federation.Region{beijing, xiamen} {
					if revoked {
						wantLateAlarm(w, successor, string(fuzhou+"+"+chengdu)+"/1999-12", 530_00)
					} else {
						w.WantAlarms(successor)
					}
				}
			})
		})
	}
}
