//go:build integration

package recovery_test

import (
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

func enterEvent(
	w *restoretest.LostRegion, number string, kind ledger.LifeKind, who regiontest.Person, next *regiontest.Person,
) {
	w.T.Helper()
	w.Must(w.Regions[beijing].EnterLifeEvent(w.T.Context(), number, kind, who, next))
	passTime(2 * time.Second)
}

// TestLostPaymentIsBookedAfterADeath: a peer returns a lost payment and its refund only after the payer's
// death was entered. The terminated account still pays for what it has spent, so the heirs get the right balance.
func TestLostPaymentIsBookedAfterADeath(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		paid := w.Pay(shanghai, w.Child, "lost", "100.00")
		w.WantRefunded(shanghai, paid, "first", 30_00)
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		enterEvent(w, "1", ledger.LifeDied, w.Father, nil)

		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.WantSettled()
		w.WantSpent(beijing, 70_00, 0)
		w.WantAlarms()
		w.WantRefunded(shanghai, paid, "second", 40_00)
		wantSuspense(w, "suspense_restored") // the account is still terminated
	})
}

// TestLostNewNumberBeforeALostDeath: the recovery has rebuilt the death from a grant. Both events can
// still be entered again in their original order.
func TestLostNewNumberBeforeALostDeath(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		paid := w.Pay(shanghai, w.Child, "paid", "100.00")
		w.TakeBackup()
		next := w.Father
		next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
		enterBoth := func() {
			enterEvent(w, "1", ledger.LifeNewNumber, w.Father, &next)
			enterEvent(w, "2", ledger.LifeDied, next, nil)
		}
		enterBoth()
		w.RestoreBeijing()
		w.Begin()
		enterBoth()
		w.Finish()
		w.WantRefunded(shanghai, paid, "back", 40_00)
		wantSuspense(w, "suspense_restored")
	})
}

// TestLostNewNumberWithARecoveredGrant: a peer's grant brings the new number back before its event.
func TestLostNewNumberWithARecoveredGrant(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		next := w.Son
		next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
		enterEvent(w, "1", ledger.LifeNewNumber, w.Son, &next)
		id, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, next)
		w.Must(err)
		w.RecoverFully()
		enterEvent(w, "1", ledger.LifeNewNumber, w.Son, &next)
		_, err = w.Regions[beijing].MakePayment(w.T.Context(), next, "bill", "5.00", func(f *client.PaymentRequest) {
			f.Confirm, f.Grants = client.ConfirmAuto, []string{id}
		})
		w.Must(err)
		w.WantSpent(shanghai, 5_00, 0)
	})
}

func wantGrantStatus(w *restoretest.LostRegion, home federation.Region, id, status string) {
	w.T.Helper()
	if g, err := w.Regions[home].Service.Grant(w.T.Context(), id); err != nil || g.Status != status {
		w.T.Errorf("grant %s is %q and not %q: %s, %v", id, g.Status, status, g.EndCause, err)
	}
}

// bindSon creates a grant from Shanghai to the son.
func bindSon(w *restoretest.LostRegion) string {
	w.T.Helper()
	id, err := w.Regions[shanghai].MakeGrant(w.T.Context(), w.Aunt, w.Son)
	w.Must(err)
	passTime(2 * time.Second)
	return id
}

// TestGrantAfterALostWithdrawalOfADeath: a death that was withdrawn does not end a later grant,
// whether the backup has the death or it is entered again. It ends the earlier grant.
func TestGrantAfterALostWithdrawalOfADeath(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ hasDeath, lacksPeer bool }{
		"both lost": {}, "withdrawal lost": {hasDeath: true}, "both lost without a peer": {lacksPeer: true},
		"withdrawal lost without a peer": {true, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
				enterBoth := func() {
					_ = w.Regions[beijing].EnterLifeEvent(w.T.Context(), "1", ledger.LifeDied, w.Son, nil) // it may be known
					enterEvent(w, "2", ledger.LifeDeathWithdrawn, w.Son, nil)
				}
				if c.hasDeath {
					enterEvent(w, "1", ledger.LifeDied, w.Son, nil)
				}
				w.TakeBackup()
				enterBoth()
				later := bindSon(w)
				if c.lacksPeer {
					w.ChangeLanes(fuzhou, w.Bus.Cut)
					w.RestoreBeijing()
					w.Begin()
					w.Finish()
					enterBoth()
					w.ChangeLanes(fuzhou, w.Bus.Mend)
					passTime(30 * time.Second)
				} else {
					w.RestoreBeijing()
					w.Begin()
					enterBoth()
					w.Finish()
				}
				wantGrantStatus(w, shanghai, later, client.GrantActive)
				wantGrantStatus(w, beijing, w.ToSon, client.GrantEnded)
				w.Pay(beijing, w.Son, "after", "5.00")
				w.WantSpent(shanghai, 5_00, 0)
			})
		})
	}
}

// TestDeathDuringARecoveryEndsALostGrant: the end only waits until the recovery is finished.
func TestDeathDuringARecoveryEndsALostGrant(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		id := bindSon(w)
		w.RestoreBeijing()
		w.Begin()
		enterEvent(w, "1", ledger.LifeDied, w.Son, nil)
		wantGrantStatus(w, beijing, w.ToSon, client.GrantEnded)
		w.Finish()
		wantGrantStatus(w, shanghai, id, client.GrantEnded)
	})
}

// TestPayersGrantBeforeALostEventIsEnteredAgain: while a peer is unreachable, a platform can create
// a lost grant again before the operators have entered its payer's move and return.
func TestPayersGrantBeforeALostEventIsEnteredAgain(t *testing.T) {
	t.Parallel()
	for back, status := range map[bool]string{true: client.GrantActive, false: client.GrantEnded} {
		restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
			relative := regiontest.NewResident(string(beijing), "王小兰", 6)
			w.Must(w.Regions[beijing].OpenAccounts(w.T.Context(), relative))
			w.TakeBackup()
			w.ChangeLanes(shanghai, w.Bus.Cut)
			w.RestoreBeijing()
			w.Begin()
			w.Finish()
			id, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, relative)
			w.Must(err)
			if enterEvent(w, "1", ledger.LifeMovedOut, w.Father, nil); back {
				enterEvent(w, "2", ledger.LifeMovedBack, w.Father, nil)
			}
			w.ChangeLanes(shanghai, w.Bus.Mend)
			passTime(30 * time.Second)
			wantGrantStatus(w, beijing, w.ToSon, client.GrantEnded)
			wantGrantStatus(w, beijing, id, status)
		})
	}
}

// TestLostStatusBeforeALostDeath: the recovery has rebuilt the death from a grant. An earlier suspension
// can still be entered again, and it applies after the death is withdrawn.
func TestLostStatusBeforeALostDeath(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		enterAll := func() {
			setFatherStatus(w, policy.StatusSuspended, 0)
			enterEvent(w, "1", ledger.LifeDied, w.Father, nil)
			enterEvent(w, "2", ledger.LifeDeathWithdrawn, w.Father, nil)
		}
		w.TakeBackup()
		enterAll()
		w.RestoreBeijing()
		w.Begin()
		enterAll()
		w.Finish()
		if _, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, w.Niece); code.Of(err) != code.PayerNotInsured {
			t.Errorf("a suspended payer gets %v", err)
		}
		setFatherStatus(w, policy.StatusNormal, 0)
		w.CreateGrant(beijing, w.Father, w.Niece)
	})
}

// TestEndedWalletIsNotOverdrawnByALostPayment: one peer returns the end of a wallet before another
// returns its payment. An overdraft would keep the payer's personal information forever.
func TestEndedWalletIsNotOverdrawnByALostPayment(t *testing.T) {
	t.Parallel()
	restoretest.With(t, false, true, func(w *restoretest.LostRegion) {
		id := makeWallet(w, "200.00")
		w.TakeBackup()
		w.Pay(shanghai, w.Niece, "lost", "80.00")
		enterEvent(w, "1", ledger.LifeDied, w.Father, nil)
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.RestoreBeijing()
		w.Begin()
		w.ChangeLanes(shanghai, w.Bus.Mend)
		passTime(30 * time.Second)
		w.Finish()
		passTime(30 * time.Second)
		w.WantSpent(beijing, 80_00, 0)
		w.Must(w.Regions[beijing].ReadState(func(v ledger.View) error {
			g, err := v.Grant(id)
			if err == nil && g.Reserve.Overdrawn != 0 {
				t.Errorf("the wallet is overdrawn by %s", g.Reserve.Overdrawn)
			}
			return err
		}))
		if returned := sumNotices(w, ledger.NoticeWalletReturn); returned != 120_00 {
			t.Errorf("the wallet has returned %s", returned)
		}
	})
}

// TestDelayedEndComesWithoutThePeer: the daily check ends the grant if the peer never returns.
func TestDelayedEndComesWithoutThePeer(t *testing.T) {
	restoretest.WithBoth(t, func(w *restoretest.LostRegion) {
		w.TakeBackup()
		w.ChangeLanes(shanghai, w.Bus.Cut)
		w.RestoreBeijing()
		w.Begin()
		w.Finish()
		id, err := w.Regions[beijing].MakeGrant(w.T.Context(), w.Father, w.Niece)
		w.Must(err)
		enterEvent(w, "1", ledger.LifeDied, w.Father, nil)
		for range 3 {
			w.Skipped.Add(int64(25 * time.Hour))
			passTime(2 * time.Minute)
		}
		wantGrantStatus(w, beijing, id, client.GrantEnded)
	})
}

// TestAttributionAfterANewNumber: two grants can have paid a lost payment. Its patient, who lives in
// another region, gets a new identity number before operators name the grant.
func TestAttributionAfterANewNumber(t *testing.T) {
	t.Parallel()
	restoretest.Run(t, restoretest.InPlainCore, true, func(w *restoretest.LostRegion) {
		uncle := regiontest.NewEmployee(string(beijing), "赵国强", 50, restoretest.OpeningBalance)
		addResident(w, uncle)
		w.CreateGrant(beijing, uncle, w.Child)
		w.TakeBackup()
		paid := w.Pay(beijing, w.Child, "lost", "100.00")
		w.RecoverFully()
		w.Pay(beijing, w.Child, "lost", "100.00")
		w.WantAlarms("hold_unattributed " + regiontest.HoldOf(paid))
		next := w.Child
		next.IDNumber = regiontest.IdentityNumber(next.Region, 101)
		w.Must(w.Regions[fuzhou].EnterLifeEvent(w.T.Context(), "1", ledger.LifeNewNumber, w.Child, &next))
		passTime(5 * time.Second)
		w.Put(beijing, &ledger.AttributeHold{HoldID: regiontest.HoldOf(paid), GrantID: w.ToChild})
		w.WantAlarms()
	})
}
