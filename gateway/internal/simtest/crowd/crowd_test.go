//go:build integration

package crowd_test

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"gongji/consensus"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/refmodel"
	"gongji/gateway/internal/simtest/regiontest"
)

var seedsFlag = flag.Int("seeds", 4, "so many crowds; every second one while the year turns")

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	platformCount = 9  // platforms at the same time, three in each region
	actsEach      = 25 // of each
	endWait       = 90 * time.Second
)

// crowd is a federation with a few accounts that all platforms want money from at the same time.
type crowd struct {
	*regiontest.Federation
	*watcher

	t      *testing.T
	people []regiontest.Person
	codes  []federation.Region
	grants map[string]federation.Region

	mu         sync.Mutex
	payments   map[string]federation.Region
	codeCounts map[string]int // how often each code stood in a leg or a decline
}

// regionFigures are the rules of the three regions. Beijing is limited by its annual share alone, Shanghai also by a
// visit limit, Fuzhou by a floor.
func regionFigures() map[string]*refmodel.Region {
	return map[string]*refmodel.Region{
		"110000": {Share: 6_000},
		"310000": {Share: 7_000, VisitLimit: map[string]int{"outpatient": 500_00}},
		"350100": {Share: 10_000, Floor: 2_000_00},
	}
}

// TestCrowd: nine platforms in three regions pay from the same accounts at the
// same time, confirm, confirm a part, cancel and refund: several payments for one bill, one visit with several bills,
// one payer under several grants. After every command in every region no limit is exceeded, and no account holds more
// than it has. Every second seed runs over the end of a year.
func TestCrowd(t *testing.T) {
	t.Parallel()
	named, full := map[string]int{}, map[string]bool{}
	for seed := range uint64(max(2, *seedsFlag)) {
		synctest.Test(t, func(t *testing.T) {
			c := newCrowd(t, seed)
			c.runPlatforms(seed)
			c.checkFinalState()
			for code, n := range c.codeCounts {
				named[code] += n
			}
			for code := range c.reachedLimits {
				full[code] = true
			}
		})
	}
	for _, code := range []string{
		"balance_insufficient", "annual_quota", "retained_floor", "visit_limit", "payment_limit", "grant_annual_limit",
	} {
		if named[code] == 0 || !full[code] {
			t.Errorf("%s never bit (named %d times, met: %v): this test says nothing of it", code, named[code], full[code])
		}
	}
	t.Logf("named: %v", named)
}

// newCrowd makes the federation; odd seeds begin three seconds before the year ends in Beijing.
func newCrowd(t *testing.T, seed uint64) *crowd {
	t.Helper()
	if seed%2 == 1 {
		<-time.After(time.Until(time.Date(2000, 12, 31, 15, 59, 57, 0, time.UTC)))
	}
	c := &crowd{
		t: t, watcher: newWatcher(regionFigures()), grants: map[string]federation.Region{},
		payments: map[string]federation.Region{}, codeCounts: map[string]int{},
		codes: []federation.Region{regiontest.Beijing, regiontest.Shanghai, regiontest.Fuzhou},
	}
	fed, err := regiontest.New(regiontest.Config{
		Watch: c.checkState,
		Rules: func(code federation.Region, r *policy.Rules) {
			f := c.rules[string(code)]
			r.AnnualShare, r.RetainedFloor = money.Share(f.Share), money.Amount(f.Floor) //nolint:gosec // ≤ 10000
			r.VisitLimits = nil
			for p, limit := range f.VisitLimit {
				v := policy.VisitLimit{Purpose: policy.Purpose(p), Limit: money.Amount(limit)}
				r.VisitLimits = append(r.VisitLimits, v)
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	c.Federation = fed
	fed.Start(t)
	synctest.Wait()
	<-time.After(1200 * time.Millisecond) // every leader has joined its peers
	c.makeGrants()
	fed.Bus.SetFaults(membus.Faults{Delay: 20 * time.Millisecond, Drop: 0.01, Repeat: 0.05})
	return c
}

// makeGrants makes three beneficiaries, and seven payers who each give a grant to all of them. Each payer is limited by
// something else.
func (c *crowd) makeGrants() {
	c.t.Helper()
	ctx := c.t.Context()
	for i := range 3 {
		b := regiontest.NewResident("350100", fmt.Sprint("Beneficiary ", i), 10+i)
		c.openAccount(b)
		c.people = append(c.people, b)
	}
	for i, x := range []struct {
		home             string
		balance, opening money.Amount
		once, year       string
	}{
		{"110000", 900_00, 10_000_00, "", ""},          // limited by its balance
		{"350100", 2_700_00, 10_000_00, "", ""},        // by its region's floor
		{"310000", 20_000_00, 20_000_00, "", ""},       // by its region's visit limit
		{"110000", 50_000_00, 2_333_33, "", "350.00"},  // by its quota, and by the annual limit of its grants
		{"310000", 90_000_00, 9_000_00, "149.99", ""},  // by the limit for one payment
		{"350100", 50_000_00, 50_000_00, "80.00", "1"}, // by both limits of its grants
		{"110000", 2_000_00, 2_000_00, "virtual", ""},  // by the virtual limit that was held when the grants were made
	} {
		p := regiontest.NewEmployee(x.home, fmt.Sprint("Payer ", i), 20+i, x.balance)
		p.Facts.Opening = x.opening
		c.openAccount(p)
		for _, b := range c.people {
			home := c.Regions[federation.Region(x.home)]
			id, err := home.MakeGrant(ctx, p, b, func(g *client.GrantRequest) {
				if g.PerPaymentLimit = x.once; x.once == "virtual" {
					g.PerPaymentLimit, g.Funding, g.Limit = "", "virtual_limit", "333.33"
				}
				if g.AnnualLimit = x.year; x.year == "1" {
					g.AnnualLimit = "1111.11"
				}
			})
			if err != nil {
				c.t.Fatal(err)
			}
			c.grants[id] = home.Code
		}
	}
	synctest.Wait()
	<-time.After(time.Second) // the beneficiaries' home has heard of all grants
}

func (c *crowd) openAccount(p regiontest.Person) {
	c.t.Helper()
	if err := c.Regions[federation.Region(p.Region)].OpenAccounts(c.t.Context(), p); err != nil {
		c.t.Fatal(err)
	}
}

// runPlatforms runs all platforms at the same time.
func (c *crowd) runPlatforms(seed uint64) {
	var all sync.WaitGroup
	for i := range platformCount {
		p := &platform{crowd: c, at: c.Regions[c.codes[i%3]], rng: rand.New(rand.NewPCG(seed, uint64(i))), name: i}
		all.Go(func() {
			for range actsEach {
				p.playRandomAct(c.t.Context())
				<-time.After(time.Duration(p.rng.IntN(80)) * time.Millisecond)
			}
		})
	}
	all.Wait()
}

// checkFinalState waits until every payment must have ended, and checks that each has.
func (c *crowd) checkFinalState() {
	c.t.Helper()
	c.Bus.SetFaults(membus.Faults{})
	<-time.After(endWait)
	synctest.Wait()
	c.mu.Lock()
	defer c.mu.Unlock()
	for id, at := range c.payments {
		p, err := c.Regions[at].Service.Payment(c.t.Context(), id)
		if err != nil {
			c.t.Fatal(err)
		}
		for _, l := range p.Legs {
			c.codeCounts[l.LimitedBy]++
		}
		for _, d := range p.Declines {
			c.codeCounts[d.Code]++
		}
		c.checkPayment(at, id)
	}
	c.watcher.mu.Lock()
	defer c.watcher.mu.Unlock()
	if c.wrong != "" {
		c.t.Fatalf("after %d commands: %s", c.statesChecked, c.wrong)
	}
	if c.statesChecked < 500 || len(c.payments) < platformCount {
		c.t.Errorf("only %d payments in %d commands", len(c.payments), c.statesChecked)
	}
}

// checkPayment checks that a payment has ended, and that each leg has one hold at the payer's home with the same
// amounts (I-3, I-5).
func (c *crowd) checkPayment(at federation.Region, id string) {
	c.t.Helper()
	var p *ledger.PaymentRecord
	err := c.Regions[at].ReadState(func(v ledger.View) error {
		var err error
		p, err = v.Payment(id)
		return err
	})
	if err != nil || p == nil || p.IsOpen() {
		c.t.Fatalf("%s has not ended: %+v, %v", id, p, err)
	}
	for i := range p.Legs {
		l := &p.Legs[i]
		err := c.Regions[federation.Region(l.Region)].ReadState(func(v ledger.View) error {
			h, err := v.Hold(l.HoldID)
			if err == nil && (h == nil || !h.State.Final() || h.Captured != l.Captured || h.Refunded != l.Refunded) {
				err = fmt.Errorf("the origin has %+v, the home %+v", l, h) //nolint:err113 // a test's
			}
			return err
		})
		if err != nil {
			c.t.Error(err)
		}
	}
}

// codeOf is the code with which the gateway refused a request.
func codeOf(err error) code.Code {
	if e, ok := errors.AsType[*api.Error](err); ok {
		return e.Code
	}
	return code.Of(err)
}

// platform is one platform. Each act names the refusals that it may get; any other error fails the test.
type platform struct {
	*crowd

	at          *regiontest.Region
	rng         *rand.Rand
	name        int
	next        int
	ownPayments []string
}

func (p *platform) nextRequestID() string {
	p.next++
	return fmt.Sprintf("k-%d-%d", p.name, p.next)
}

func (p *platform) playRandomAct(ctx context.Context) {
	n := p.rng.IntN(10)
	if len(p.ownPayments) == 0 {
		n = 0
	}
	switch {
	case n < 4:
		p.createPayments(ctx)
	case n < 7:
		p.confirmPayment(ctx)
	case n < 8:
		p.cancelPayment(ctx)
	default:
		p.refundPayment(ctx)
	}
}

// createPayments asks for a payment of a bill that other platforms pay too. One call in three sends it twice at once,
// under two request ids or under the same one.
func (p *platform) createPayments(ctx context.Context) {
	who := p.people[p.rng.IntN(len(p.people))]
	bill := p.rng.IntN(6)
	f := p.at.PaymentRequest(who, fmt.Sprint("visit-", p.rng.IntN(3)), fmt.Sprintf("%d.00", 400*(1+bill)))
	f.Bill.ID = fmt.Sprint("bill-", bill)
	f.Amount = fmt.Sprintf("%d.%02d", 1+p.rng.IntN(900), p.rng.IntN(100))
	partial, within := p.rng.IntN(5) > 0, 5+p.rng.IntN(40)
	f.AllowPartial, f.DecideWithinSeconds = &partial, &within
	if p.rng.IntN(4) == 0 {
		f.Confirm = client.ConfirmAuto
	}
	first := p.nextRequestID()
	keys := []string{first}
	switch p.rng.IntN(6) {
	case 0:
		keys = append(keys, p.nextRequestID())
	case 1:
		keys = append(keys, first)
	}
	ids := make([]string, len(keys))
	var both sync.WaitGroup
	var rejected atomic.Bool // too many payments were waiting for the grant
	for i, k := range keys {
		both.Go(func() {
			got, _, err := p.at.Service.CreatePayment(ctx, regiontest.RequestKey(k), f)
			p.expectCodes(err, code.AmountExceedsSelfBorne, code.RegionUnreachable, code.Timeout, code.RateLimited)
			if errors.Is(err, consensus.ErrBusy) {
				rejected.Store(true)
			}
			ids[i] = got.PaymentID
		})
	}
	both.Wait()
	if len(keys) == 2 && keys[0] == keys[1] && ids[0] != ids[1] && !rejected.Load() {
		p.t.Errorf("one request made %v", ids)
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, id := range ids {
		if id != "" {
			p.payments[id] = p.at.Code
			p.ownPayments = append(p.ownPayments, id)
		}
	}
}

// expectCodes fails the test for an error that has none of these codes.
func (p *platform) expectCodes(err error, codes ...code.Code) {
	if err == nil {
		return
	}
	for _, c := range codes {
		if codeOf(err) == c {
			return
		}
	}
	p.t.Errorf("platform %d: %v", p.name, err)
}

// pickPayment picks a payment of this platform, one of its last three.
func (p *platform) pickPayment() string {
	young := max(0, len(p.ownPayments)-3)
	return p.ownPayments[young+p.rng.IntN(len(p.ownPayments)-young)]
}

func (p *platform) confirmPayment(ctx context.Context) {
	id := p.pickPayment()
	var amount *money.Amount
	if p.rng.IntN(2) == 0 {
		a := money.Amount(1 + p.rng.IntN(300_00))
		amount = &a
	}
	_, _, err := p.at.Service.Confirm(ctx, regiontest.RequestKey(p.nextRequestID()), id, amount, 5*time.Second)
	p.expectCodes(err, code.InvalidAmount, code.WrongState, code.Expired)
}

func (p *platform) cancelPayment(ctx context.Context) {
	_, _, err := p.at.Service.Cancel(ctx, regiontest.RequestKey(p.nextRequestID()), p.pickPayment())
	p.expectCodes(err, code.WrongState, code.Expired)
}

func (p *platform) refundPayment(ctx context.Context) {
	f, amount := client.RefundRequest{Reason: "returned"}, money.Amount(1+p.rng.IntN(200_00))
	_, _, err := p.at.Service.CreateRefund(ctx, regiontest.RequestKey(p.nextRequestID()), p.pickPayment(), f, amount)
	p.expectCodes(err, code.WrongState, code.RefundExceedsCaptured)
}
