package large

// This file is the platform, which pays the patients' bills and remembers the responses.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"gongji/gateway/client"
	"gongji/internal/bilingual"
	"gongji/testnet/internal/large/family"
	"gongji/testnet/load"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

const (
	patientEvery = 100 * time.Millisecond
	patience     = 30 * time.Second // for one bill, with the client's retries; it also limits the bills in progress
	askPause     = 50 * time.Millisecond
)

// response is what the platform knows about one bill. If it has a hold and is not captured, the outcome is unknown.
type response struct {
	Hold     string `json:"hold"` // empty unless the platform has sent a confirmation
	Account  int    `json:"account"`
	Wallet   bool   `json:"wallet"`
	Captured bool   `json:"captured"`

	took time.Duration
	err  error
}

type platform struct {
	grants  int
	clock   *topology.Clock
	http    *http.Client
	regions map[string]*client.Client
	turn    atomic.Int64

	mu   sync.Mutex
	told []response // of the whole run, whose phases are limited in time
}

func (s *side) newPlatform() (*platform, error) {
	o, err := topology.PlatformOptions(s.layout())
	o.Clock = func() time.Time { return s.clock.Now() }
	p := &platform{grants: s.Grants, clock: &s.clock, http: o.HTTP, regions: map[string]*client.Client{}}
	for _, n := range topology.Nodes(s.BasePort) {
		if err == nil && p.regions[n.Region] == nil {
			o.Nodes = []string{n.APIURL()}
			p.regions[n.Region], err = client.New(o)
		}
	}
	return p, err
}

// choose returns the next grant that fits. No grant is used again before all others have had their turn.
func (p *platform) choose(fits func(family.Grant) bool) family.Grant {
	for {
		if g := family.Spread(p.turn.Add(1), p.grants); fits(g) {
			return g
		}
	}
}

// pay holds and confirms one bill. Its latency counts from the time at which it was due.
func (p *platform) pay(ctx context.Context, g family.Grant, visit string, due time.Time) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	r, api, id := response{Account: g.Account(), Wallet: g.HasWallet()}, p.regions[visit], client.NewRequestID()
	follow := func(b client.Payment, err error) (client.Payment, error) {
		for err == nil && (b.Status == client.PaymentRequested || b.Status == client.PaymentCapturing) {
			poll.Pause(ctx, askPause)
			b, err = api.Payment(ctx, b.PaymentID)
		}
		return b, err
	}
	pair, amount := topology.Pair{Beneficiary: g.Beneficiary(), Visit: visit}, topology.Yuan(family.Bill)
	b, err := follow(api.CreatePayment(ctx, load.PaymentRequest(pair, id, p.clock.Today(), amount)))
	if err == nil && b.Status == client.PaymentHeld && len(b.Legs) > 0 {
		r.Hold = b.Legs[len(b.Legs)-1].HoldID
		b, err = follow(api.Confirm(ctx, b.PaymentID, client.Confirmation{RequestID: "c" + id}, patience/3))
	}
	if err == nil && (b.Status != client.PaymentCaptured || b.Captured != amount) {
		r.Hold, err = "", fmt.Errorf("payment %s is %s: %v", b.PaymentID, b.Status, b.Declines)
	}
	r.Captured, r.took, r.err = err == nil, time.Since(due), err
	p.mu.Lock()
	defer p.mu.Unlock()
	p.told = append(p.told, r)
}

// payDuring starts bills by the clock while work runs, and returns their responses. The visits alternate between two
// regions.
func (p *platform) payDuring(ctx context.Context, work func()) []response {
	var all sync.WaitGroup
	first := len(p.told)
	working, done := context.WithCancel(ctx)
	all.Go(func() {
		for n, due := 0, time.Now(); n == 0 || poll.Pause(working, time.Until(due)); n, due = n+1, due.Add(patientEvery) {
			g := p.choose(func(g family.Grant) bool { return !g.Ends() })
			all.Go(func() { p.pay(ctx, g, []string{family.Home, family.Away}[n%2], due) })
		}
	})
	work()
	done()
	all.Wait()
	return p.told[first:]
}

// payBusily has each client pay one bill after another, for visits in the other region. Each pays at least one.
func (p *platform) payBusily(ctx context.Context, clients int, d time.Duration, fits func(family.Grant) bool) {
	var all sync.WaitGroup
	began := time.Now()
	for range clients {
		all.Go(func() {
			for more := true; more; more = ctx.Err() == nil && time.Since(began) < d {
				p.pay(ctx, p.choose(fits), family.Away, time.Now())
			}
		})
	}
	all.Wait()
}

func selectPaid(told []response) []response {
	return slices.DeleteFunc(slices.Clone(told), func(r response) bool { return !r.Captured })
}

// recordBills records the bills of a phase. A bill counts as declined if it was not captured for any reason.
func (s *side) recordBills(phase string, told []response) {
	paid := selectPaid(told)
	s.record(phase, "bills", float64(len(told)))
	s.record(phase, "declined", float64(len(told)-len(paid)))
	if len(paid) > 0 {
		slices.SortFunc(paid, func(a, b response) int { return cmp.Compare(a.took, b.took) })
		s.record(phase, "p99, ms", paid[len(paid)*99/100].took.Seconds()*1000)
	}
	if at := slices.IndexFunc(told, func(r response) bool { return !r.Captured }); at >= 0 && phase != restorePhase {
		problem := bilingual.Parenthesized.Errorf("%s: %d bills were declined", "有账单被拒付", phase, len(told)-len(paid))
		err := fmt.Errorf("%w, first: %w", problem, told[at].err)
		if s.say("%v", err); s.isTree() {
			s.failed = errors.Join(s.failed, err)
		}
	}
}
