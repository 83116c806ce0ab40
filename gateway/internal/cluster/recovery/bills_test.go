//go:build integration

package recovery_test

// This file runs the random test of settle and reverse. The platform is in billscashier_test.go, the faults are in
// billsfaults_test.go, and the guarantees are in billsjudge_test.go.

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

var billSeedsFlag = flag.Uint64("bill-seeds", 6, "random seeds of TestEveryBillEnds")

const (
	billsPerSeed = 10
	billAmount   = money.Amount(110_00)
	// rushTime is the time in which the patients arrive. The faults last a little longer.
	rushTime = 15 * time.Second
)

// billsRun is one seed. The hospital is in Beijing, and the payers are in Beijing and Shanghai.
type billsRun struct {
	*restoretest.LostRegion

	omitted rule
	began   time.Time
	shift   context.Context // ends when the platform's workers stop
	cores   map[federation.Region]*stubbornCore
	bills   []*tillBill
	cashier *client.Client

	coreFaults adaptertest.Faults
	backedUp   map[string]client.BillResult // the final results with which Beijing's next nodes begin

	nodes   atomic.Pointer[regionNodes]
	isRough atomic.Bool    // Messages are lost and late.
	workers sync.WaitGroup // includes the late messages

	mu     sync.Mutex // guards the following fields, and everything that the platform stores
	rng    *rand.Rand
	story  []string
	faults []string
}

// TestEveryBillEnds: whatever happens to a platform that follows the checklist, cash and relatives' money add up
// to each bill, no final result changes, and every bill ends. Each third seed has a restore.
func TestEveryBillEnds(t *testing.T) {
	t.Parallel()
	for seed := range *billSeedsFlag {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			d := runBills(t, seed, "")
			for _, fault := range d.faults {
				t.Error(fault)
			}
			t.Log(strings.Join(d.story, "\n"))
		})
	}
}

// TestEachRuleForBillsIsNeeded shows that the random test finds the harm if the platform omits a rule.
func TestEachRuleForBillsIsNeeded(t *testing.T) {
	t.Parallel()
	for omitted, harm := range map[rule]string{reverseGivenUp: "overpaid:", reverseFirst: "underpaid:"} {
		t.Run(string(omitted), func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(100) {
				if strings.Contains(strings.Join(runBills(t, 3*seed, omitted).faults, "\n"), harm) {
					t.Logf("seed %d needs the rule", 3*seed)
					return
				}
			}
			t.Error("no seed needs the rule")
		})
	}
}

func runBills(t *testing.T, seed uint64, omitted rule) *billsRun {
	t.Helper()
	d := &billsRun{omitted: omitted, rng: rand.New(rand.NewPCG(seed, 1)), backedUp: map[string]client.BillResult{}}
	synctest.Test(t, func(t *testing.T) {
		d.start(t, seed)
		ctx, stop := context.WithCancel(t.Context())
		defer stop()
		d.shift = ctx
		d.setRough(true)
		for _, b := range d.bills {
			d.workers.Go(func() { d.serve(ctx, b) })
		}
		if seed%3 == 2 {
			d.loseBeijing()
		} else {
			d.disturb(rushTime + 10*time.Second)
		}
		d.setRough(false)
		limit := time.AfterFunc(20*time.Minute, stop) // An undecided payment expires after 15 minutes.
		d.workers.Wait()
		limit.Stop()
		d.SkipDays(2)
		d.judge(date.Of(d.began))
	})
	return d
}

func (d *billsRun) start(t *testing.T, seed uint64) {
	t.Helper()
	d.began = time.Now()
	d.cores = map[federation.Region]*stubbornCore{beijing: newStubbornCore(seed), shanghai: newStubbornCore(seed + 1)}
	f, err := regiontest.New(regiontest.Config{
		Codes: []federation.Region{beijing, shanghai}, Nodes: 2,
		Cores: map[federation.Region]adapters.Core{beijing: d.cores[beijing], shanghai: d.cores[shanghai]},
		Log:   func(_ federation.Region, log consensus.Log) consensus.Log { return slowLog{log, d} },
	})
	d.LostRegion = &restoretest.LostRegion{ThreeRegions: &restoretest.ThreeRegions{Federation: f, T: t}}
	d.Must(err)
	f.Start(t)
	passTime(joining)
	d.Put(beijing, &ledger.NameHistory{ID: "history"})
	for range billsPerSeed {
		d.addBill()
	}
	passTime(2 * time.Second)
	d.connectNodes()
	d.cashier, err = client.New(client.Options{
		Nodes: []string{"http://127.0.0.1:18000", "http://127.0.0.1:18001"}, HTTP: newRoughClient(d),
		Patience: cashierPatience,
	})
	d.Must(err)
}

// addBill gives each bill its own patient and payers, so that their accounts show what the bill has taken.
func (d *billsRun) addBill() {
	n, home := len(d.bills), draw(d, beijing, shanghai)
	b := &tillBill{id: fmt.Sprint("bill-", n), due: billAmount}
	d.bills = append(d.bills, b)
	family := draw(d, "none", "non-member", "limited", "one", "one", "one", "two", "two", "two", "two")
	patient := regiontest.NewResident(string(home), "王小明", 100+n)
	d.cores[home].AddPerson(regiontest.CorePersonOf(patient), adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
	if family == "non-member" {
		patient = regiontest.NewResident("440100", "王小明", 100+n)
	}
	b.form = d.Regions[beijing].PaymentRequest(patient, b.id, billAmount.String())
	b.form.AllowPartial = new(draw(d, true, true, false))
	if family == "limited" || family == "two" {
		b.grants = append(b.grants, d.addPayer(b, patient, "40.00"))
	}
	if family == "one" || family == "two" {
		b.grants = append(b.grants, d.addPayer(b, patient, ""))
	}
	b.kind = draw(d, "whole", "whole", "whole", "split", "race")
	if family == "two" && draw(d, true, false) { // The first grant is too small, so only a completion can pay.
		b.kind = "emergency"
		b.form.Purpose, b.form.Grants, b.form.AllowPartial = b.kind, b.grants[:1], new(false)
	}
	d.note("%s: %s, family %s, partial %t", b.id, b.kind, family, *b.form.AllowPartial)
}

func (d *billsRun) addPayer(b *tillBill, patient regiontest.Person, limit string) string {
	home := draw(d, beijing, shanghai)
	payer := regiontest.NewEmployee(string(home), "王建国", 10*len(d.bills)+len(b.payers)+200, 9000_00)
	b.payers = append(b.payers, payer.IDNumber)
	d.cores[home].AddPerson(regiontest.CorePersonOf(payer),
		adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 9000_00, Opening: 9000_00})
	refuses := draw(d, "", "", "", "", "", adapters.KindCapture, adapters.KindRefund)
	d.cores[home].refusals.Store(payer.IDNumber, refuses)
	d.note("%s: payer %s, limit %q, refuses %q", b.id, payer.IDNumber, limit, refuses)
	id, err := d.Regions[home].MakeGrant(d.T.Context(), payer, patient,
		func(g *client.GrantRequest) { g.PerPaymentLimit = limit })
	d.Must(err)
	return id
}

// draw returns one of the values at random.
func draw[T any](d *billsRun, from ...T) T {
	d.mu.Lock()
	defer d.mu.Unlock()
	return from[d.rng.IntN(len(from))]
}

// drawTime returns a random time below the limit.
func (d *billsRun) drawTime(limit time.Duration) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return time.Duration(d.rng.Int64N(int64(limit)))
}

// dawdle waits for a random time below the limit. It reports whether ctx is still alive.
func (d *billsRun) dawdle(ctx context.Context, limit time.Duration) bool {
	select {
	case <-time.After(d.drawTime(limit)):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// store runs one transaction of the platform's database.
func (d *billsRun) store(change func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change()
}

func (d *billsRun) note(format string, args ...any) {
	line := fmt.Sprintf("%7.3f ", time.Since(d.began).Seconds()) + fmt.Sprintf(format, args...)
	d.store(func() { d.story = append(d.story, line) })
}

func (d *billsRun) fail(format string, args ...any) {
	d.store(func() { d.faults = append(d.faults, fmt.Sprintf(format, args...)) })
}
