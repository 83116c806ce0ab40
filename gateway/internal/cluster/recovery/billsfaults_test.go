//go:build integration

package recovery_test

// This file has the faults of the random test in bills_test.go.

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/restoretest"
)

// stubbornCore is a core system that refuses the captures or the refunds of some payers.
type stubbornCore struct {
	*adaptertest.SimCore

	refusals sync.Map // a payer's number → the adapters.Kind that is refused
	owed     sync.Map // a hold → the money.Amount that could not be captured
}

func newStubbornCore(seed uint64) *stubbornCore {
	return &stubbornCore{SimCore: adaptertest.NewCoreWith(adaptertest.SimOptions{
		Seed: seed, Clock: time.Now, Claims: restoretest.CoreClaims(), Notes: true,
	})}
}

func (c *stubbornCore) refuses(kind adapters.Kind, hold string) bool {
	for _, h := range c.Holds() {
		if refused, _ := c.refusals.Load(h.Number); h.Ref == hold && refused == kind {
			return true
		}
	}
	return false
}

func (c *stubbornCore) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if !c.refuses(adapters.KindCapture, hold) {
		return c.SimCore.Capture(ctx, call, hold, amount)
	}
	c.owed.LoadOrStore(hold, money.Amount(amount))
	return &adapters.RefusedError{Reason: adapters.ReasonClosed}
}

func (c *stubbornCore) Refund(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if c.refuses(adapters.KindRefund, hold) {
		return &adapters.RefusedError{Reason: adapters.ReasonAbove}
	}
	return c.SimCore.Refund(ctx, call, hold, amount)
}

// slowLog delays commands and reads, so that other calls come between a call's read and its command.
type slowLog struct {
	consensus.Log

	d *billsRun
}

func (l slowLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if l.d.isRough.Load() {
		l.d.dawdle(ctx, draw(l.d, 10*time.Millisecond, 50*time.Millisecond, 500*time.Millisecond))
	}
	return l.Log.Propose(ctx, command)
}

func (l slowLog) Read(ctx context.Context, view func(consensus.Reader) error) error {
	if l.d.isRough.Load() {
		l.d.dawdle(ctx, draw(l.d, 10*time.Millisecond, 10*time.Millisecond, 200*time.Millisecond))
	}
	return l.Log.Read(ctx, view)
}

// regionNodes are Beijing's nodes until or since the restore.
type regionNodes struct {
	servers map[string]*api.Server // by port
	// results has the final results that these nodes must repeat, by request ID. billsRun.mu guards it.
	results map[string]client.BillResult
	// isDoomed means that the backup has ended, so the restore loses what these nodes do now.
	isDoomed atomic.Bool
}

func (d *billsRun) connectNodes() {
	d.nodes.Store(&regionNodes{results: d.backedUp, servers: map[string]*api.Server{
		"18000": newServer(d.LostRegion, d.Regions[beijing].Nodes[0]),
		"18001": newServer(d.LostRegion, d.Regions[beijing].Nodes[1]),
	}})
}

// roughLine takes requests to Beijing's nodes without a socket. It loses and delays requests and responses.
type roughLine struct{ d *billsRun }

func newRoughClient(d *billsRun) *http.Client { return &http.Client{Transport: roughLine{d}} }

func (l roughLine) RoundTrip(r *http.Request) (*http.Response, error) {
	d, ctx := l.d, r.Context()
	var body bytes.Buffer
	if r.Body != nil {
		if _, err := body.ReadFrom(r.Body); err != nil {
			return nil, err
		}
	}
	if !d.isRough.Load() {
		return d.deliver(ctx, r, body.Bytes()).Result(), nil
	}
	fate := draw(d, "", "", "", "", "", "", "lost", "late", "unheard", "slow")
	// Only payment requests can be closed. So a refund or a completion could still succeed after its rejection.
	canBeLate := !strings.HasSuffix(r.URL.Path, "/refunds") && !strings.HasSuffix(r.URL.Path, "/complete")
	if fate == "late" && canBeLate {
		d.workers.Go(func() {
			late, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
			defer cancel()
			d.dawdle(late, draw(d, time.Second, 20*time.Second))
			d.deliver(late, r, body.Bytes())
		})
	}
	if !d.dawdle(ctx, 100*time.Millisecond) || fate == "lost" || fate == "late" {
		return nil, io.ErrUnexpectedEOF
	}
	out := d.deliver(ctx, r, body.Bytes())
	if fate == "unheard" || ctx.Err() != nil || fate == "slow" && !d.dawdle(ctx, 5*time.Second) {
		return nil, io.ErrUnexpectedEOF
	}
	return out.Result(), nil
}

// deliver lets a node answer a request. The test sees every response, even if the platform does not.
func (d *billsRun) deliver(ctx context.Context, r *http.Request, body []byte) *httptest.ResponseRecorder {
	in := httptest.NewRequestWithContext(ctx, r.Method, r.URL.RequestURI(), bytes.NewReader(body))
	in.Host, in.RemoteAddr, in.Header = r.URL.Host, "127.0.0.1:1", r.Header.Clone()
	out, nodes := httptest.NewRecorder(), d.nodes.Load()
	check := d.watchCall(nodes, r.URL.Path, body)
	nodes.servers[r.URL.Port()].ServeHTTP(out, in)
	check(out.Body.Bytes())
	return out
}

// setRough begins or ends the small faults that meet all messages and calls.
func (d *billsRun) setRough(isRough bool) {
	var bus membus.Faults
	d.coreFaults = adaptertest.Faults{}
	if isRough {
		bus = membus.Faults{Drop: 0.02, Repeat: 0.05, Delay: 300 * time.Millisecond}
		d.coreFaults = adaptertest.Some(15)
		d.coreFaults.LateMax = 5 * time.Second
	}
	d.isRough.Store(isRough)
	d.Bus.SetFaults(bus)
	for _, core := range d.cores {
		core.SetFaults(d.coreFaults)
	}
}

// disturb lets one outage follow another for about the given time.
func (d *billsRun) disturb(total time.Duration) {
	for end := time.Now().Add(total); time.Now().Before(end); {
		mend := d.beginOutage()
		passTime(d.drawTime(draw(d, time.Second, 4*time.Second, 12*time.Second)))
		mend()
		d.note("the outage ends")
	}
}

// beginOutage returns the function that ends the outage.
func (d *billsRun) beginOutage() func() {
	what, at := draw(d, "none", "none", "leader", "leader", "core", "lane", "pause"), draw(d, beijing, shanghai)
	d.note("outage: %s in %s", what, at)
	switch what {
	case "leader":
		group := d.Regions[at].Group
		group.SetLeader(draw(d, -1, 1, 1))
		return func() { group.SetLeader(0) }
	case "core":
		d.cores[at].SetFaults(adaptertest.Faults{Down: true})
		return func() { d.cores[at].SetFaults(d.coreFaults) }
	case "lane":
		lane := draw(d, federation.Lane{From: beijing, To: shanghai}, federation.Lane{From: shanghai, To: beijing})
		d.Bus.Cut(lane)
		return func() { d.Bus.Mend(lane) }
	case "pause":
		d.Put(beijing, &ledger.Pause{Region: at, By: "li", Reason: "a drill"})
		since := d.Regions[beijing].Ledger.InForce().Pauses[0].Since
		return func() { d.Put(beijing, &ledger.Reopen{Region: at, Since: since}) }
	}
	return func() {}
}

// loseBeijing restores Beijing while its cashiers work. Its operators only begin and finish the recovery.
func (d *billsRun) loseBeijing() {
	d.disturb(d.drawTime(rushTime))
	d.endBackup()
	d.disturb(d.drawTime(rushTime / 2))
	mend := func() {}
	if draw(d, true, false) {
		d.ChangeLanes(shanghai, d.Bus.Cut)
		mend = func() { d.ChangeLanes(shanghai, d.Bus.Mend) }
		passTime(d.drawTime(3 * time.Second))
	}
	d.note("Beijing is restored")
	d.Must(d.Restore(d.shift, beijing, d.Backup.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	d.connectNodes()
	mend()
	passTime(joining)
	d.Begin()
	d.setRough(false)
	passTime(30 * time.Second)
	d.Finish()
	d.note("the recovery has finished with the alarms %q", d.OpenAlarms())
	d.setRough(true)
	d.reverseLostInterval(d.shift)
	d.disturb(5 * time.Second)
	if slices.Contains(d.OpenAlarms(), ledger.AlarmPayoutsUnknown+" 1") { // The finance office has paid nothing out.
		d.Put(beijing, &ledger.ResolveAlarm{What: ledger.AlarmPayoutsUnknown, ID: "1", Reason: "no payouts", By: "li"})
		d.note("the operators resolve payouts_unknown")
	}
}
