package corerepair_test

// These tests restore the gateway too.

import (
	"fmt"
	"testing"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/consensus/consensustest"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

func (w *world) restoreGateway(from consensustest.Backup) {
	w.t.Helper()
	w.must(w.Restore(w.t.Context(), beijing, from.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	passTime(32 * time.Second)
}

func (w *world) beginRecovery() {
	w.t.Helper()
	_, err := w.home.Put(w.t.Context(), &ledger.BeginRecovery{Generation: 1, Epoch: w.home.Exchange.NewEpoch()})
	w.must(err)
	passTime(time.Minute)
}

func (w *world) finishRecovery() {
	w.t.Helper()
	_, err := w.home.Put(w.t.Context(), &ledger.FinishRecovery{Generation: 1})
	w.must(err)
	passTime(time.Second)
	if h := w.home.Ledger.InForce().History; len(h.Pending)+len(h.Unsettled) > 0 {
		w.t.Fatalf("the recovery waits: %+v", h)
	}
}

// payMix makes each kind of movement from a balance and from a wallet, and leaves a hold open.
func (w *world) payMix() {
	for family := range 2 {
		w.refund(w.pay(family, 40_00), 5_00)
		w.cancel(w.hold(family, 7_00))
		w.refund(w.payments[family], 1_00)
		w.hold(family, 9_00)
	}
	passTime(time.Second)
}

// refundEverything returns the refunds of all that is paid.
func (w *world) refundEverything() []client.Refund {
	var refunds []client.Refund
	for _, id := range w.payments {
		p := w.readPayment(id)
		if left := w.parse(p.Captured) - w.parse(p.Refunded); left > 0 {
			refunds = append(refunds, w.refund(id, left))
		}
	}
	return refunds
}

// TestLossOfASite: both backups lack payments. The accounts stay stopped through the recovery, and the
// refunds that platforms send immediately afterward succeed after the repair.
func TestLossOfASite(t *testing.T) {
	t.Parallel()
	for i := range 8 {
		isDatabaseOlder, isGatewayFirst, hasNotes := i&1 != 0, i&2 != 0, i&4 != 0
		t.Run(fmt.Sprint("database older ", isDatabaseOlder, ", gateway first ", isGatewayFirst, ", notes ", hasNotes),
			func(t *testing.T) {
				t.Parallel()
				withRealCore(t, adaptertest.SimOptions{Notes: hasNotes}, 0, 2, func(w *world, _ *realCore) {
					w.playLostSite(isDatabaseOlder, isGatewayFirst)
				})
			})
	}
}

func (w *world) playLostSite(isDatabaseOlder, isGatewayFirst bool) {
	w.pay(0, 50_00)
	w.pay(1, 50_00)
	database, own := w.core.Backup(), w.home.Group.Backup()
	w.payMix()
	if isDatabaseOlder {
		own = w.home.Group.Backup()
	} else {
		database = w.core.Backup()
	}
	w.payMix()
	w.core.SetFaults(adaptertest.Faults{Down: isGatewayFirst})
	w.core.Restore(database)
	w.restoreGateway(own)
	w.beginRecovery()
	w.core.SetFaults(adaptertest.Faults{})
	passTime(time.Minute)
	if w.finishRecovery(); !w.isStopped() || w.tryHold(shanghai, 0, 1_00) != "" {
		w.t.Fatal("the accounts pay again")
	}
	refunds := w.refundEverything()
	passTime(time.Minute)
	w.repair(time.Time{})
	passTime(5 * time.Minute)
	for _, r := range refunds {
		if r, _ = w.serviceOf(r.PaymentID).Refund(w.t.Context(), r.RefundID); r.Status != "done" {
			w.t.Errorf("the refund is %+v", r)
		}
	}
	if w.wantAccounts() > 0 || w.isStopped() {
		w.t.Errorf("the alarms are %v, and the loss is %+v", w.alarms(ledger.AlarmCoreLacks), w.loss())
	}
	w.wantAlarms(ledger.AlarmRecoveryIncomplete, nil)
	if got := w.readTable(); got.balance != [2]int64{opening, opening} || got.held != [2]int64{18_00, 1000_00} {
		w.t.Errorf("the accounts are %+v", got)
	}
}

// TestLossOfARebuiltPayment: the region makes no newer write. Only a certain payer is debited again.
func TestLossOfARebuiltPayment(t *testing.T) {
	t.Parallel()
	for name, hasNotes := range map[string]bool{"certain": true, "unknown": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withRealCore(t, adaptertest.SimOptions{Notes: hasNotes}, 0, 1, func(w *world, _ *realCore) {
				w.pay(0, 1_00)
				database, own := w.core.Backup(), w.home.Group.Backup()
				id := w.tryHold(beijing, 0, 100_00)
				w.confirm(id, 100_00)
				w.restoreGateway(own)
				w.beginRecovery()
				w.finishRecovery()
				passTime(5 * time.Minute)
				w.core.Restore(database)
				if passTime(time.Minute); !w.isStopped() {
					w.t.Fatal("the loss is not noticed")
				}
				w.repair(time.Time{})
				if hasNotes {
					w.wantBalance(opening - 101_00)
					w.wantAlarms(ledger.AlarmCoreLacks, nil)
				} else {
					w.wantBalance(opening - 1_00)
					w.wantAlarms(ledger.AlarmCoreLacks, map[string]money.Amount{regiontest.HoldOf(id): 100_00})
				}
			})
		})
	}
}

// TestRecoveryFromACopyIsRepeated: the restored nodes were given the address of an old copy. Only the
// right system knows a local payment, which must not be paid again.
func TestRecoveryFromACopyIsRepeated(t *testing.T) {
	t.Parallel()
	withRealCore(t, adaptertest.SimOptions{Notes: true}, 0, 2, func(w *world, _ *realCore) {
		w.pay(0, 1_00)
		outdated := w.core.Backup()
		w.pay(0, 2_00)
		own := w.home.Group.Backup()
		for family := range 2 {
			w.confirm(w.tryHold(beijing, family, 100_00), 100_00)
		}
		right := w.core.Backup()
		w.core.Restore(outdated)
		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		w.core.Restore(right)
		passTime(time.Minute)
		if !w.home.Ledger.InForce().History.InRecovery() {
			w.t.Fatal("the region is open, although it has not read the right system")
		}
		w.finishRecovery()
		w.pay(1, 3_00)
		if w.wantAccounts() > 0 || w.readTable().held[1] != 897_00 {
			w.t.Errorf("the accounts are %+v", w.readTable())
		}
	})
}

// TestRestoreDuringARepair: the restored gateway cannot continue the repair, and needs no new_core.
func TestRestoreDuringARepair(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		database, _ := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(database)
		w.approve(time.Time{})
		w.restoreGateway(w.home.Group.Backup())
		w.beginRecovery()
		if w.finishRecovery(); !w.isStopped() {
			w.t.Fatal("the accounts pay again")
		}
		w.repair(time.Time{})
		w.wantBalance(opening - 100_00)
	})
}

// TestRepairSkipsUnusedReferences: a recovery skips a thousand references of every wallet.
func TestRepairSkipsUnusedReferences(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 2, func(w *world, _ *realCore) {
		w.restoreGateway(w.home.Group.Backup())
		w.beginRecovery()
		w.finishRecovery()
		database, _ := w.backUp()
		w.pay(1, 100_00)
		w.core.Restore(database)
		before := w.core.Met().Calls
		w.repair(time.Time{})
		if calls := w.core.Met().Calls - before; calls > 500 || w.wantAccounts() > 0 {
			w.t.Errorf("the repair has made %d calls", calls)
		}
	})
}

// TestLifeEventAfterTheLossOfASite: the event must be entered again before the payer's grant can pay.
func TestLifeEventAfterTheLossOfASite(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		database, _ := w.backUp()
		w.pay(0, 100_00)
		w.core.Restore(database)
		w.restoreGateway(w.home.Group.Backup())
		w.beginRecovery()
		w.must(w.home.EnterLifeEvent(w.t.Context(), "event-1", ledger.LifeDied, w.payers[0], nil))
		w.finishRecovery()
		if w.repair(time.Time{}); w.tryHold(shanghai, 0, 1_00) != "" || w.isStopped() {
			w.t.Errorf("the grant pays, or the region is stopped: %+v", w.loss())
		}
		w.wantBalance(opening - 100_00)
	})
}

// TestPremiumAfterTheLossOfASite: only the payer's region still knows the premium.
func TestPremiumAfterTheLossOfASite(t *testing.T) {
	t.Parallel()
	withKeepingCore(t, func(w *world) {
		_, err := w.home.Put(w.t.Context(), &ledger.NameHistory{ID: "history"})
		w.must(err)
		pay := w.preparePremium()
		passTime(time.Minute)
		database, own := w.core.Backup(), w.home.Group.Backup()
		pay()
		want := w.readTable()
		w.core.Restore(database)
		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		if passTime(time.Minute); !w.isStopped() {
			w.t.Error("the loss is not noticed")
		}
		w.repair(time.Time{})
		if got := w.readTable(); got != want || want.premium == "" {
			w.t.Errorf("the accounts are %+v, want %+v", got, want)
		}
	})
}

// TestEarlyRetryAfterTheLossOfASite: both backups lack a paid bill of a patient from Shanghai. Its retry
// must not be declined, and platforms learn that they should wait for the repair.
func TestEarlyRetryAfterTheLossOfASite(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		visitor := regiontest.NewResident(string(shanghai), "Visitor", 92)
		w.must(w.Regions[shanghai].OpenAccounts(w.t.Context(), visitor))
		_, err := w.home.MakeGrant(w.t.Context(), w.payers[0], visitor)
		w.must(err)
		database, _ := w.backUp()
		w.pay(0, 1_00)
		own, key := w.home.Group.Backup(), w.key()
		send := func() (client.Payment, error) {
			p, _, failed := w.home.Service.CreatePayment(w.t.Context(), key, w.home.PaymentRequest(visitor, key.ID, "70.00"))
			return p, failed
		}
		p, err := send()
		w.must(err)
		w.confirm(p.PaymentID, 70_00)
		w.core.Restore(database)
		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		for _, step := range []func(){func() { w.approve(time.Time{}) }, w.awaitRepair} {
			info, _ := w.home.Service.Info(w.t.Context())
			if p, err = send(); err == nil || !info.Recovering {
				w.t.Fatalf("the retry gets %+v, and the region says %+v", p, info)
			}
			step()
		}
		p, err = send()
		w.must(err)
		w.confirm(p.PaymentID, 70_00)
		if info, _ := w.home.Service.Info(w.t.Context()); info.Recovering {
			w.t.Errorf("%+v", info)
		}
		w.wantBalance(opening - 71_00)
	})
}

// TestLostReleaseOfALostWallet: a recovery has released the backing hold of a wallet that its backup
// lacks. The database then loses that release.
func TestLostReleaseOfALostWallet(t *testing.T) {
	t.Parallel()
	withUsedCore(t, 1, func(w *world, _ *realCore) {
		own := w.home.Group.Backup()
		w.addFamily(1)
		database, _ := w.backUp()
		w.restoreGateway(own)
		w.beginRecovery()
		w.finishRecovery()
		w.core.Restore(database)
		if passTime(time.Minute); !w.isStopped() || w.readTable().held[1] != 1000_00 {
			w.t.Fatalf("the loss is not noticed, and the accounts are %+v", w.readTable())
		}
		if c := w.repair(time.Time{}); c.Wallets.Amount != 1000_00 || w.readTable().held[1] != 0 {
			w.t.Errorf("the comparison is %+v, and the accounts are %+v", c, w.readTable())
		}
	})
}
