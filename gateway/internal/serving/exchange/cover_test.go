package exchange_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// limitRegion is a coreRegion whose bills are paid from a virtual limit of 1,000.00.
type limitRegion struct {
	*coreRegion

	t     *testing.T
	grant string
}

func withCoveredLimit(t *testing.T, claims adapters.Capabilities, nodes int, act func(w *limitRegion)) {
	t.Helper()
	t.Parallel()
	withCoveredLimitAfter(t, 0, claims, nodes, act)
}

func withCoveredLimitAfter(
	t *testing.T, delay time.Duration, claims adapters.Capabilities, nodes int, act func(w *limitRegion),
) {
	t.Helper()
	withCoreAfter(t, delay, claims, nodes, func(t *testing.T, c *coreRegion) {
		c.kin = regiontest.NewResident(string(fuzhou), "陈小弟", 3)
		c.sim.AddPerson(regiontest.CorePersonOf(c.kin), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
		_, err := c.fz.MakeGrant(t.Context(), c.payer, c.kin, regiontest.WithLimit("5000.01"))
		if err == nil || len(c.sim.Holds()) > 0 {
			t.Fatal("a limit above the balance was granted")
		}
		w := &limitRegion{coreRegion: c, t: t}
		w.grant, err = c.fz.MakeGrant(t.Context(), c.payer, c.kin, regiontest.WithLimit("1000.00"))
		if w.must(err); w.readAccount().Held != 1000_00 {
			t.Fatal("the grant was answered before its limit was held")
		}
		act(w)
	})
}

func (w *limitRegion) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *limitRegion) readAccount() adapters.Account { return w.sim.Accounts()[0].Account }

// spendAllBut has the owner spend what the core lets them, apart from a rest.
func (w *limitRegion) spendAllBut(rest int64) {
	ref := fmt.Sprint("own-", rest)
	ctx, call := w.t.Context(), adapters.Call{Ref: ref}
	held, err := w.sim.Hold(ctx, call, regiontest.CorePersonOf(w.payer), adapters.AmountMax, rest)
	if err != nil || w.sim.Capture(ctx, call, ref, held) != nil {
		w.t.Error("the owner cannot spend:", err)
	}
}

func (w *limitRegion) wantAmounts(left, held, balance money.Amount) {
	w.t.Helper()
	passTime(time.Second)
	g, err := w.fz.Service.Grant(w.t.Context(), w.grant)
	if a := w.readAccount(); g.LimitLeft != left.String() || a.Held != held.Fen() || a.Balance != balance.Fen() {
		w.t.Fatalf("left %s, held %d of %d (%v); want %s, %s of %s", g.LimitLeft, a.Held, a.Balance, err, left, held, balance)
	}
}

func (w *limitRegion) refund(p client.Payment, amount money.Amount) {
	w.next++
	_, _, err := w.fz.Service.CreateRefund(w.t.Context(), regiontest.RequestKey(fmt.Sprint("r", w.next)), p.PaymentID,
		client.RefundRequest{}, amount)
	w.must(err)
}

func (w *limitRegion) revoke() {
	_, err := w.fz.Put(w.t.Context(), &ledger.RevokeGrant{Request: regiontest.RequestKey("end"), GrantID: w.grant})
	w.must(err)
}

func (w *limitRegion) wantAlarms(n float64) {
	w.t.Helper()
	synctest.Wait() // The leader counts an alarm beside the response.
	if got := gauges(w.t, w.fz.Registry, "gongji_alarms_total")[ledger.AlarmLimitUncovered]; got != n {
		w.t.Errorf("%v alarms, want %v", got, n)
	}
}

// TestLimitInCore: the owner cannot spend the limit; payments draw from it though the account has nothing else;
// what they leave or refund goes back; the rest returns at the end.
func TestLimitInCore(t *testing.T) {
	withCoveredLimit(t, both, 1, func(w *limitRegion) {
		w.spendAllBut(0)
		p := w.payBill(w.t)
		w.wantAmounts(900_00, 1000_00, 1000_00)
		w.decidePayment(w.t, p, "60.00")
		w.wantAmounts(940_00, 940_00, 940_00)
		for range 2 * ledger.CoverHoldsMax {
			w.refund(p, 1_00)
			passTime(time.Second)
		}
		w.decidePayment(w.t, w.payBill(w.t), "")
		w.wantAmounts(956_00, 956_00, 956_00)
		open := w.payBill(w.t)
		w.revoke()
		w.wantAmounts(0, 100_00, 956_00)
		w.decidePayment(w.t, open, "6.00")
		w.wantAmounts(0, 0, 950_00)
		w.wantAlarms(0)
		found, err := w.fz.Exchange.Reconciler().CompareCore(w.t.Context(), date.Of(time.Now()), nil)
		regiontest.WantKinds(w.t, found, err)
	})
}

// TestLimitInCoreAtOnce: payments that compete get the whole limit, and no more.
func TestLimitInCoreAtOnce(t *testing.T) {
	withCoveredLimit(t, both, 1, func(w *limitRegion) {
		w.spendAllBut(0)
		w.sim.SetFaults(adaptertest.Faults{SlowAfter: 1000, SlowMax: 20 * time.Millisecond})
		var group sync.WaitGroup
		for i := range 12 {
			group.Go(func() {
				<-time.After(time.Duration(i) * 15 * time.Millisecond)
				if _, err := w.fz.MakePayment(w.t.Context(), w.kin, fmt.Sprint("at-once", i), "90.00"); err != nil {
					w.t.Error(err)
				}
			})
		}
		group.Wait()
		w.wantAmounts(0, 1000_00, 1000_00)
		w.wantAlarms(0)
	})
}

// TestLimitSpentMeanwhile: the owner spends most of the limit between two calls. Operators are told once, the
// next payment gets what is there, and new money covers the limit again.
func TestLimitSpentMeanwhile(t *testing.T) {
	withCoveredLimit(t, both, 1, func(w *limitRegion) {
		w.spendAllBut(0) // with free money, the rest would be held before the release
		w.rec.AnswerWith(func(kind, ref string) error {
			if kind == "hold" && strings.HasSuffix(ref, "/v3") {
				w.spendAllBut(30_00)
			}
			return nil
		})
		w.decidePayment(w.t, w.payBill(w.t), "100.00")
		w.wantAmounts(900_00, 30_00, 30_00)
		w.decidePayment(w.t, w.payBill(w.t), "30.00")
		w.wantAmounts(870_00, 0, 0)
		w.sim.Credit(regiontest.CorePersonOf(w.payer), "wage", 2000_00)
		passTime(time.Hour)
		w.wantAmounts(870_00, 870_00, 2000_00)
		w.wantAlarms(1)
	})
}

// TestLimitMeetsLostHolds: references that a lost history has used are released and passed over.
func TestLimitMeetsLostHolds(t *testing.T) {
	withCoveredLimit(t, both, 1, func(w *limitRegion) {
		_, err := w.sim.Hold(w.t.Context(), adapters.Call{Ref: w.grant + "/v2"}, regiontest.CorePersonOf(w.payer), 7, 0)
		w.must(err)
		w.decidePayment(w.t, w.payBill(w.t), "100.00")
		passTime(5 * time.Second)
		w.wantAmounts(900_00, 900_00, 4900_00)
		w.wantAlarms(0)
	})
}

// TestLimitUnderFaults: calls are lost, late and doubled, and leaders change. Afterwards the core holds exactly
// what was not paid, and nothing once the grant is over.
func TestLimitUnderFaults(t *testing.T) {
	t.Parallel()
	for i, claims := range []adapters.Capabilities{both, oneOnly, twoOnly} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			withCoveredLimit(t, claims, 3, func(w *limitRegion) {
				w.spendAllBut(0)
				w.sim.SetFaults(adaptertest.Some(40))
				made := w.payAtRandom(rand.New(rand.NewPCG(1, uint64(i))))
				w.sim.SetFaults(adaptertest.Faults{})
				passTime(15 * time.Minute)
				w.sim.RunPending()
				left := money.Amount(1000_00)
				for _, p := range made {
					captured, err := money.Parse(w.readPayment(w.t, p).Captured)
					w.must(err)
					left -= captured
				}
				if w.wantAmounts(left, left, left); left == 1000_00 {
					w.t.Error("nothing was paid")
				}
				w.revoke()
				w.wantAmounts(0, 0, left)
			})
		})
	}
}

// payAtRandom returns the payments that it has confirmed or cancelled.
func (w *limitRegion) payAtRandom(random *rand.Rand) []client.Payment {
	var made []client.Payment
	for n := range 40 {
		p, err := w.fz.MakePayment(w.t.Context(), w.kin, fmt.Sprint("random", n), "30.00")
		if err == nil && p.Status == client.PaymentHeld {
			made = append(made, w.decidePayment(w.t, p, []string{"", "7.00", "30.00"}[random.IntN(3)]))
		}
		for _, node := range []int{random.IntN(3), 0} {
			w.fz.Group.SetLeader(node)
			passTime(time.Duration(1+random.IntN(500)) * time.Millisecond)
		}
	}
	return made
}

// TestLimitInCoreIsCleared: the month's transfer has what was paid from the limit, and nothing of its rest.
func TestLimitInCoreIsCleared(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := &days{first: date.Of(time.Now())}
		clock := func() time.Time { return time.Now().Add(time.Duration(w.ahead.Load())) }
		sim := adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: clock, Claims: both})
		f, err := regiontest.New(regiontest.Config{Clock: clock, Cores: map[federation.Region]adapters.Core{fuzhou: sim}})
		if err != nil {
			t.Fatal(err)
		}
		w.ThreeRegions = &restoretest.ThreeRegions{Federation: f, T: t}
		f.Start(t)
		payer, kin := regiontest.NewEmployee(string(fuzhou), "陈国强", 1, 0), regiontest.NewResident(string(shanghai), "陈小华", 5)
		sim.AddPerson(regiontest.CorePersonOf(payer),
			adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 5000_00})
		w.Must(f.Regions[shanghai].OpenAccounts(t.Context(), kin))
		passTime(2 * time.Second)
		_, err = f.Regions[fuzhou].MakeGrant(t.Context(), payer, kin, regiontest.WithLimit("50.00"))
		w.Must(err)
		p, err := f.Regions[shanghai].MakePayment(t.Context(), kin, "limit", "10.00")
		w.Must(err)
		w.ConfirmPayment(shanghai, p.PaymentID)
		w.jumpHours(33 * 24)
		found, err := w.at(fuzhou).CloseDay(t.Context(), shanghai, w.first)
		regiontest.WantKinds(t, found, err)
		w.clearNow(w.clearAt(shanghai))
		w.wantTransfers("35>31 10.00 due", fuzhou, shanghai)
	})
}
