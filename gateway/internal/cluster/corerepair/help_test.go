package corerepair_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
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
)

const (
	beijing  federation.Region = "110000"
	shanghai federation.Region = "310000"
	opening                    = 5000_00
)

var passTime = regiontest.PassTime

// faultyCore is a core system whose calls for holds a test can answer or interrupt.
type faultyCore struct {
	*adaptertest.SimCore

	mu     sync.Mutex
	before func(kind, ref string) error

	isCaptureFailing atomic.Bool
}

func (c *faultyCore) intercept(before func(kind, ref string) error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.before = before
}

func (c *faultyCore) runBefore(kind, ref string) error {
	c.mu.Lock()
	before := c.before
	c.mu.Unlock()
	if before == nil {
		return nil
	}
	return before(kind, ref)
}

func (c *faultyCore) Hold(
	ctx context.Context, call adapters.Call, p adapters.Person, amount, floor int64,
) (int64, error) {
	if err := c.runBefore("hold", call.Ref); err != nil {
		return 0, err
	}
	return c.SimCore.Hold(ctx, call, p, amount, floor)
}

// world has payers and patients in Beijing, whose core system loses data. They visit Beijing and Shanghai.
type world struct {
	*regiontest.Federation

	t                *testing.T
	core             *faultyCore
	home             *regiontest.Region
	payers, patients []regiontest.Person
	grants           []string
	payments         []string
	requests         int
	settled          []ledger.Irregular // what the agency has collected at its counter
}

func withWorld(t *testing.T, o adaptertest.SimOptions, families int, act func(w *world)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2000, 12, 28, 23, 50, 0, 0, date.Beijing())))
		o.Clock = time.Now
		if o.Claims == (adapters.Capabilities{}) {
			o.Claims = adapters.Capabilities{RemembersRefusals: true, ReleaseIsFinal: true}
		}
		o.Claims.NativeHolds, o.Claims.Premiums = true, true
		w := &world{t: t, core: &faultyCore{SimCore: adaptertest.NewCoreWith(o)}}
		var err error
		w.Federation, err = regiontest.New(regiontest.Config{
			Codes: []federation.Region{beijing, shanghai}, Cores: map[federation.Region]adapters.Core{beijing: w.core},
			Nodes: 2, ChecksCores: true,
		})
		w.must(err)
		w.Start(t)
		w.home = w.Regions[beijing]
		passTime(15 * time.Second)
		for i := range families {
			w.addFamily(i)
		}
		act(w)
	})
}

// addFamily gives every second family a wallet.
func (w *world) addFamily(i int) {
	payer := regiontest.NewEmployee(string(beijing), fmt.Sprint("Payer", string(rune('a'+i%26))), 2*i+1, opening)
	patient := regiontest.NewResident(string(beijing), fmt.Sprint("Patient", string(rune('a'+i%26))), 2*i+2)
	w.setStatus(payer, adapters.StatusNormal)
	w.setStatus(patient, adapters.StatusNormal)
	id, err := w.home.MakeGrant(w.t.Context(), payer, patient, func(g *client.GrantRequest) {
		if i%2 == 1 {
			g.Funding, g.Limit = "virtual_limit", "1000.00"
		}
	})
	w.must(err)
	w.payers, w.patients, w.grants = append(w.payers, payer), append(w.patients, patient), append(w.grants, id)
	passTime(time.Second)
}

func (w *world) must(err error) {
	w.t.Helper()
	if err != nil {
		w.t.Fatal(err)
	}
}

func (w *world) key() ledger.Request {
	w.requests++
	return regiontest.RequestKey(fmt.Sprint("request-", w.requests))
}

func (w *world) setStatus(p regiontest.Person, status int) {
	w.core.AddPerson(regiontest.CorePersonOf(p),
		adapters.Account{Scheme: p.Facts.Scheme, Status: status, Balance: p.Facts.Balance.Fen()})
}

// leaderOf returns the node that leads a region.
func (w *world) leaderOf(code federation.Region) *regiontest.Node {
	for _, n := range w.Regions[code].Nodes {
		if lead, _ := n.Log.Leadership(); lead.Leader {
			return n
		}
	}
	w.t.Fatalf("%s has no leader", code)
	return nil
}

func (w *world) changeLeader() {
	w.home.Group.SetLeader(1 - slices.Index(w.home.Nodes, w.leaderOf(beijing)))
	passTime(time.Millisecond)
}

// tryHold returns "" unless the payment is held.
func (w *world) tryHold(at federation.Region, family int, amount money.Amount) string {
	key := w.key()
	request := w.Regions[at].PaymentRequest(w.patients[family], key.ID, amount.String())
	p, _, err := w.leaderOf(at).Service.CreatePayment(w.t.Context(), key, request)
	if err != nil {
		return ""
	}
	if w.payments = append(w.payments, p.PaymentID); p.Status != client.PaymentHeld {
		return ""
	}
	return p.PaymentID
}

func (w *world) hold(family int, amount money.Amount) string {
	w.t.Helper()
	id := w.tryHold(shanghai, family, amount)
	if id == "" {
		w.t.Fatal("the payment is not held")
	}
	return id
}

func (w *world) serviceOf(id string) regiontest.Service {
	return w.leaderOf(ledger.RegionOfID(id)).Service
}

func (w *world) confirm(id string, amount money.Amount) {
	_, _, _ = w.serviceOf(id).Confirm(w.t.Context(), w.key(), id, &amount, 0)
	passTime(100 * time.Millisecond)
}

func (w *world) cancel(id string) {
	_, _, _ = w.serviceOf(id).Cancel(w.t.Context(), w.key(), id)
}

func (w *world) pay(family int, amount money.Amount) string {
	w.t.Helper()
	id := w.hold(family, amount)
	w.confirm(id, amount)
	passTime(time.Second)
	return id
}

func (w *world) refund(id string, amount money.Amount) client.Refund {
	r, _, _ := w.serviceOf(id).CreateRefund(w.t.Context(), w.key(), id, client.RefundRequest{}, amount)
	return r
}

func (w *world) readPayment(id string) client.Payment {
	w.t.Helper()
	p, err := w.serviceOf(id).Payment(w.t.Context(), id)
	w.must(err)
	return p
}

func (w *world) parse(yuan string) money.Amount {
	amount, err := money.Parse(yuan)
	w.must(err)
	return amount
}

func (w *world) isStopped() bool {
	return w.leaderOf(beijing).Exchange.CheckCore(w.t.Context()) != nil
}

func (w *world) loss() ledger.CoreLoss { return w.leaderOf(beijing).Ledger.InForce().CoreLoss }

// approve compares and begins a repair, as two operators do.
func (w *world) approve(since time.Time) *ledger.RepairCore {
	w.t.Helper()
	c, err := w.leaderOf(beijing).Exchange.Repairer().Compare(w.t.Context(), since)
	w.must(err)
	_, err = w.home.Put(w.t.Context(), c)
	w.must(err)
	passTime(time.Millisecond)
	return c
}

func (w *world) awaitRepair() {
	w.t.Helper()
	for began := time.Now(); w.loss().IsRepairing(); passTime(time.Second) {
		if time.Since(began) > time.Hour {
			w.t.Fatal("the repair does not end")
		}
	}
	passTime(10 * time.Second)
}

func (w *world) repair(since time.Time) *ledger.RepairCore {
	w.t.Helper()
	c := w.approve(since)
	w.awaitRepair()
	return c
}

// acceptLoss does what a leader does with new_core.
func (w *world) acceptLoss() {
	w.t.Helper()
	var mark ledger.CoreMark
	w.must(w.home.ReadState(func(v ledger.View) error {
		var err error
		mark, err = v.CoreMark()
		return err
	}))
	_, err := w.home.Put(w.t.Context(), &ledger.MarkCore{Forget: &mark})
	w.must(err)
}

// backUp returns a backup, and the time that an operator would give for it.
func (w *world) backUp() (adaptertest.SimBackup, time.Time) {
	passTime(time.Millisecond)
	return w.core.Backup(), time.Now()
}

// alarms returns the amounts of Beijing's open alarms of one kind.
func (w *world) alarms(what string) map[string]money.Amount {
	found := map[string]money.Amount{}
	w.must(w.home.ReadState(func(v ledger.View) error {
		return v.VisitAlarms(func(a *ledger.AlarmRecord) bool {
			if a.IsOpen() && a.What == what {
				found[a.ID] = a.Amount
			}
			return true
		})
	}))
	return found
}

func (w *world) openItems() []ledger.Irregular {
	var items []ledger.Irregular
	w.must(w.home.ReadState(func(v ledger.View) error {
		return v.OpenIrregulars(func(i *ledger.Irregular) bool {
			items = append(items, *i)
			return true
		})
	}))
	return items
}

func (w *world) settle(item ledger.Irregular) {
	w.t.Helper()
	_, err := w.home.Put(w.t.Context(), &ledger.SettleIrregular{Item: item, End: ledger.EndPaid, Reference: "R1"})
	w.must(err)
	w.settled = append(w.settled, item)
}

// readDebits returns the net debit of each hold from the core system's own movements, none of which may occur twice.
func (w *world) readDebits() map[string]money.Amount {
	w.t.Helper()
	debits, seen := map[string]money.Amount{}, map[string]bool{}
	for _, payer := range w.payers {
		for _, m := range w.core.Movements(payer.IDNumber) {
			id, _, _ := strings.Cut(m.Ref, "/")
			if name := string(m.Kind) + m.Ref; seen[name] && id != adapters.RefOpening {
				w.t.Errorf("the %s of %s was made twice", m.Kind, m.Ref)
			} else {
				seen[name] = true
			}
			balance, _ := m.Change()
			if strings.HasPrefix(id, "h-") {
				debits[id] -= money.Amount(balance)
			}
		}
	}
	return debits
}

// wantAccounts judges the accounts by what the platforms were told. A hold may differ only by the amount of its alarm.
// It returns the number of those alarms.
func (w *world) wantAccounts() int {
	w.t.Helper()
	w.must(w.core.Check())
	debits, alarms := w.readDebits(), w.alarms(ledger.AlarmCoreLacks)
	for _, item := range w.openItems() {
		if item.Kind == ledger.IrregularSuspense { // The region keeps this money for the payer.
			debits[item.HoldID()] -= item.Amount
		}
	}
	for _, item := range w.settled {
		debits[item.HoldID()] += item.Amount - item.Refunded
	}
	held := map[string]money.Amount{}
	for _, h := range w.core.Holds() {
		if h.Hold.State == adapters.HoldOpen {
			held[h.Ref] = money.Amount(h.Hold.Held)
		}
	}
	for _, id := range w.payments {
		for _, leg := range w.readPayment(id).Legs {
			wrong := w.parse(leg.Captured) - w.parse(leg.Refunded) - debits[leg.HoldID]
			if leg.Status == "placed" {
				wrong = w.parse(leg.Amount) - held[leg.HoldID]
			} else if held[leg.HoldID] > 0 && leg.Captured == "0.00" {
				wrong = held[leg.HoldID]
			}
			if max(wrong, -wrong) != alarms[leg.HoldID] {
				w.t.Errorf("%+v is wrong by %s in the core system, with an alarm of %s", leg, wrong, alarms[leg.HoldID])
			}
		}
	}
	w.wantWallets(held)
	return len(alarms)
}

// wantWallets requires that the core system holds what each wallet has left, or less if the wallet says so.
func (w *world) wantWallets(held map[string]money.Amount) {
	w.t.Helper()
	backing := map[string]money.Amount{}
	for ref, amount := range held {
		if id, _, ok := ledger.ParseReserveRef(ref); ok {
			backing[id] += amount
		}
	}
	uncovered := w.alarms(ledger.AlarmLimitUncovered)
	w.must(w.home.ReadState(func(v ledger.View) error {
		return v.Covers(func(c *ledger.Cover) bool {
			g, err := v.Grant(c.GrantID)
			w.must(err)
			_, hasAlarm := uncovered[c.GrantID]
			if left := g.Reserve.Left; backing[g.ID] > left || backing[g.ID] < left && !hasAlarm && !c.Uninsured {
				w.t.Errorf("wallet %s has %s, and the core system holds %s", g.ID, left, backing[g.ID])
			}
			return true
		})
	}))
}

// wantDaysAgree compares every day of the test with the core system.
func (w *world) wantDaysAgree(first date.Date) {
	w.t.Helper()
	for day := first; day <= date.Of(time.Now()); day++ {
		found, err := w.leaderOf(beijing).Exchange.Reconciler().CompareCore(w.t.Context(), day, nil)
		if w.must(err); len(found) > 0 {
			w.t.Errorf("%s has the differences %+v", day, found)
		}
	}
}

func (w *world) wantBalance(want money.Amount) {
	w.t.Helper()
	if got := money.Amount(w.core.Accounts()[0].Account.Balance); got != want {
		w.t.Errorf("the balance is %s, want %s", got, want)
	}
}
