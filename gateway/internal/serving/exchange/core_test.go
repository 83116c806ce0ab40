package exchange_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestCoreCalls: each call under its own reference, once, where the core answers.
func TestCoreCalls(t *testing.T) {
	t.Parallel()
	withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
		p := c.payBill(t)
		id := p.Legs[0].HoldID
		if p = c.decidePayment(t, p, "60.00"); p.Status != client.PaymentCaptured || p.Captured != "60.00" {
			t.Errorf("%+v", p)
		}
		wantList(t, "captured", c.rec.CallsOf(id), []string{"hold", "capture/c"})
		p = c.payBill(t)
		id = p.Legs[0].HoldID
		if p = c.decidePayment(t, p, ""); p.Status != client.PaymentReleased {
			t.Errorf("%+v", p)
		}
		wantList(t, "released", c.rec.CallsOf(id), []string{"hold", "release/r"})
	})
}

// TestUnknownIsRepeated: every kind of call is repeated under the same reference until it is answered, and done once.
func TestUnknownIsRepeated(t *testing.T) {
	t.Parallel()
	for name, claims := range map[string]adapters.Capabilities{"both": both, "1-not-2": oneOnly, "2-not-1": twoOnly} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, claims, 1, func(t *testing.T, c *coreRegion) {
				for _, faults := range []adaptertest.Faults{{UnknownDone: 1000}, {UnknownLost: 1000}, {Unavailable: 1000}} {
					for _, amount := range []string{"60.00", ""} {
						c.repeatUnknownCall(t, faults, amount)
					}
				}
			})
		})
	}
}

func (c *coreRegion) repeatUnknownCall(t *testing.T, faults adaptertest.Faults, amount string) {
	t.Helper()
	before := len(c.sim.Holds())
	// Only changing calls meet the faults: a look-up that is not answered is a payment that does not exist.
	c.rec.AnswerWith(func(string, string) error { c.sim.SetFaults(faults); return nil })
	go func() {
		<-time.After(1900 * time.Millisecond)
		c.rec.AnswerWith(nil)
		c.sim.SetFaults(adaptertest.Faults{})
	}()
	p := c.payBill(t)
	if p.Status != client.PaymentHeld {
		t.Fatalf("%s after the second call", p.Status)
	}
	id := p.Legs[0].HoldID
	wantList(t, "holds", c.rec.CallsOf(id), []string{"hold", "hold"})
	c.sim.SetFaults(faults)
	p = c.decidePayment(t, p, amount)
	passTime(time.Minute)
	c.sim.SetFaults(adaptertest.Faults{})
	passTime(3 * time.Minute)
	p = c.readPayment(t, p)
	end, call := client.PaymentCaptured, "capture/c"
	if amount == "" {
		end, call = client.PaymentReleased, "release/r"
	}
	if p.Status != end {
		t.Errorf("%s, want %s", p.Status, end)
	}
	calls := c.rec.CallsOf(id)[2:]
	if len(calls) < 3 || slices.ContainsFunc(calls, func(s string) bool { return s != call }) {
		t.Errorf("calls %v, want several of %s", calls, call)
	}
	if got := len(c.sim.Holds()) - before; got != 1 {
		t.Errorf("%d holds in the core", got)
	}
}

// TestRefusedHold: where refusals are not remembered, a release makes the reference dead before the refusal counts.
func TestRefusedHold(t *testing.T) {
	t.Parallel()
	refuse := func(kind, _ string) error {
		if kind == "hold" {
			return &adapters.RefusedError{Reason: adapters.ReasonBalance}
		}
		return nil
	}
	for name, tc := range map[string]struct {
		claims adapters.Capabilities
		calls  []string
	}{
		"both":    {both, []string{"hold"}},
		"1-not-2": {oneOnly, []string{"hold"}},
		"2-not-1": {twoOnly, []string{"hold", "release/r"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, tc.claims, 1, func(t *testing.T, c *coreRegion) {
				c.rec.AnswerWith(refuse)
				p := c.payBill(t)
				if p.Status != client.PaymentDeclined || p.Declines[0].Code != "balance_insufficient" {
					t.Fatalf("%+v", p)
				}
				wantList(t, "calls", c.rec.CallsOf(c.lastHoldID(t)), tc.calls)
			})
		})
	}
}

// TestRefusalNotConfirmed: the release that has to confirm a refusal is not answered: the refusal does not count, and
// the hold is asked again.
func TestRefusalNotConfirmed(t *testing.T) {
	t.Parallel()
	withCore(t, twoOnly, 1, func(t *testing.T, c *coreRegion) {
		n := 0
		c.rec.AnswerWith(func(string, string) error {
			n++
			switch n {
			case 1:
				return &adapters.RefusedError{Reason: adapters.ReasonBalance}
			case 2:
				return adapters.ErrUnknown
			}
			return nil
		})
		p := c.payBill(t)
		if p.Status != client.PaymentHeld {
			t.Fatalf("%+v", p)
		}
		wantList(t, "calls", c.rec.CallsOf(p.Legs[0].HoldID), []string{"hold", "release/r", "hold"})
	})
}

// TestAbandoned: the origin gave up before the core answered. Where a release does not bind a hold that comes later,
// the hold is asked until it is answered, and only then released.
func TestAbandoned(t *testing.T) {
	t.Parallel()
	for name, claims := range map[string]adapters.Capabilities{"both": both, "1-not-2": oneOnly, "2-not-1": twoOnly} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			withCore(t, claims, 1, func(t *testing.T, c *coreRegion) {
				c.rec.AnswerWith(func(kind, _ string) error {
					if kind == "hold" {
						return adapters.ErrUnknown
					}
					return nil
				})
				p := c.payBill(t) // the leg is given up after three seconds
				if p.Status == client.PaymentHeld {
					t.Fatalf("%+v", p)
				}
				id := c.lastHoldID(t)
				passTime(3 * time.Second)
				unanswered := c.rec.CallsOf(id)
				c.rec.AnswerWith(nil)
				passTime(time.Minute)
				if got := c.holdState(t, id); got != "released" {
					t.Errorf("the hold is %s", got)
				}
				if claims.ReleaseIsFinal {
					wantList(t, "calls", c.rec.CallsOf(id), []string{"hold", "hold", "release/r"})
				} else {
					if slices.Contains(unanswered, "release/r") {
						t.Errorf("released before the hold was answered: %v", unanswered)
					}
					wantList(t, "then", c.rec.CallsOf(id)[len(unanswered):], []string{"hold", "release/r"})
				}
				if p = c.readPayment(t, p); p.Status != client.PaymentDeclined {
					t.Errorf("the payment is %s", p.Status)
				}
			})
		})
	}
}

// TestReleaseAfterMoreThanAYear: the core system cannot move an account's money for 400 days. The hold is
// released afterward.
func TestReleaseAfterMoreThanAYear(t *testing.T) {
	t.Parallel()
	withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
		p := c.payBill(t)
		c.rec.AnswerWith(func(string, string) error { return adapters.ErrUnavailable })
		c.decidePayment(t, p, "")
		c.coreAhead.Store(int64(400 * 24 * time.Hour))
		c.rec.AnswerWith(nil)
		passTime(time.Minute)
		if got := c.holdState(t, p.Legs[0].HoldID); got != "released" {
			t.Errorf("the hold is %s", got)
		}
	})
}

// TestRefusedCapture: it fails only after a release was confirmed; a release refused as captured is a capture.
func TestRefusedCapture(t *testing.T) {
	t.Parallel()
	t.Run("failed", func(t *testing.T) {
		t.Parallel()
		withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
			p := c.payBill(t)
			releases := 0
			c.rec.AnswerWith(func(kind, _ string) error {
				switch kind {
				case "capture":
					return &adapters.RefusedError{Reason: adapters.ReasonClosed}
				case "release":
					if releases++; releases < 3 {
						return adapters.ErrUnknown
					}
				}
				return nil
			})
			if p = c.decidePayment(t, p, "100.00"); p.Status != client.PaymentCapturing {
				t.Errorf("%s before the release was confirmed", p.Status)
			}
			passTime(time.Minute)
			p = c.readPayment(t, p)
			if p.Status != client.PaymentCaptured || p.Captured != "0.00" || p.Shortfall != "100.00" ||
				p.Legs[0].Status != "capture_failed" {
				t.Errorf("%+v", p)
			}
		})
	})
	t.Run("captured after all", func(t *testing.T) {
		t.Parallel()
		withCore(t, both, 1, func(t *testing.T, c *coreRegion) {
			p := c.payBill(t)
			c.rec.AnswerWith(func(kind, ref string) error {
				if kind != "capture" {
					return nil
				}
				if err := c.sim.Capture(context.Background(), adapters.Call{Ref: ref}, p.Legs[0].HoldID, 10_000); err != nil {
					return err
				}
				return &adapters.RefusedError{Reason: adapters.ReasonClosed}
			})
			if p = c.decidePayment(t, p, "100.00"); p.Status != client.PaymentCaptured || p.Captured != "100.00" {
				t.Errorf("%+v", p)
			}
		})
	})
}

// TestNextLeaderTakesUpCalls: a call that the last leader did not bring back is made again under the same reference.
func TestNextLeaderTakesUpCalls(t *testing.T) {
	t.Parallel()
	withCore(t, both, 2, func(t *testing.T, c *coreRegion) {
		p := c.payBill(t)
		id := p.Legs[0].HoldID
		c.rec.AnswerWith(func(string, string) error { return adapters.ErrUnknown })
		c.decidePayment(t, p, "100.00")
		passTime(50 * time.Second) // the waits between two calls have grown by now
		c.rec.AnswerWith(nil)
		before := len(c.rec.CallsOf(id))
		lead, _ := c.fz.Log.Leadership()
		next := 1
		if !lead.Leader {
			next = 0
		}
		c.fz.Group.SetLeader(next)
		passTime(time.Second)
		wantList(t, "the next leader's calls", c.rec.CallsOf(id)[before:], []string{"capture/c"})
		c.fz.Node = c.fz.Nodes[next]
		if p = c.readPayment(t, p); p.Status != client.PaymentCaptured {
			t.Errorf("%+v", p)
		}
	})
}

// checkHolds checks that every payment and hold has ended, and that the core holds and took what the region says.
func (c *coreRegion) checkHolds(t *testing.T) {
	t.Helper()
	captured, ended := map[string]int64{}, 0
	err := c.fz.ReadState(func(v ledger.View) error {
		err := v.Payments(func(p *ledger.PaymentRecord) bool {
			if p.IsOpen() {
				t.Errorf("payment %s is %s", p.ID, p.State)
			}
			return true
		})
		return errors.Join(err, v.Holds(func(h *ledger.HoldRecord) bool {
			if ended++; !h.State.Final() {
				t.Errorf("hold %s is %s", h.ID, h.State)
			}
			captured[h.ID] = h.Captured.Fen()
			return true
		}))
	})
	if err != nil || ended < 5 {
		t.Errorf("%d holds, %v", ended, err)
	}
	c.sim.RunPending()
	for _, h := range c.sim.Holds() {
		if h.Hold.State == adapters.HoldOpen {
			t.Errorf("the core still holds %s", h.Ref)
		}
		if h.Hold.Captured != captured[h.Ref] {
			t.Errorf("%s: the core took %d, the region says %d", h.Ref, h.Hold.Captured, captured[h.Ref])
		}
	}
}

// TestNewRefuses: a core that keeps neither rule 1 nor rule 2, and anything missing.
func TestNewRefuses(t *testing.T) {
	t.Parallel()
	f, err := regiontest.New(regiontest.Config{Codes: []federation.Region{fuzhou}})
	if err != nil {
		t.Fatal(err)
	}
	fz := f.Regions[fuzhou]
	metrics, err := exchange.NewMetrics(prometheus.NewRegistry())
	if err != nil {
		t.Fatal(err)
	}
	good := exchange.Deps{
		Self: fuzhou, Log: fz.Log, Ledger: fz.Ledger, Bus: membus.New(1), Sealer: fz.Sealer, Ring: fz.Ring, Vault: fz.Vault,
		Tickets: evidence.NewTickets(fuzhou, fz.Sealer), Now: time.Now, Random: func([]byte) {},
		Logger: slog.New(slog.DiscardHandler), Metrics: metrics, Audit: func(string, ...slog.Attr) {},
		Timing: exchange.DefaultTiming(), MAC: fz.Sealer.MAC,
	}
	if _, err := exchange.New(good); err != nil {
		t.Fatalf("complete: %v", err)
	}
	for name, spoil := range map[string]func(*exchange.Deps){
		"log": func(d *exchange.Deps) { d.Log = nil }, "ledger": func(d *exchange.Deps) { d.Ledger = nil },
		"bus": func(d *exchange.Deps) { d.Bus = nil }, "sealer": func(d *exchange.Deps) { d.Sealer = nil },
		"ring": func(d *exchange.Deps) { d.Ring = nil }, "vault": func(d *exchange.Deps) { d.Vault = nil },
		"tickets": func(d *exchange.Deps) { d.Tickets = nil }, "now": func(d *exchange.Deps) { d.Now = nil },
		"random": func(d *exchange.Deps) { d.Random = nil }, "logger": func(d *exchange.Deps) { d.Logger = nil },
		"metrics": func(d *exchange.Deps) { d.Metrics = nil }, "audit": func(d *exchange.Deps) { d.Audit = nil },
		"a core that keeps neither rule": func(d *exchange.Deps) {
			d.Core = adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now})
		},
	} {
		d := good
		spoil(&d)
		if _, err := exchange.New(d); err == nil {
			t.Errorf("%s: admitted", name)
		}
	}
	for _, claims := range []adapters.Capabilities{both, oneOnly, twoOnly} {
		d := good
		d.Core = adaptertest.NewCoreWith(adaptertest.SimOptions{Clock: time.Now, Claims: claims})
		if _, err := exchange.New(d); err != nil {
			t.Errorf("%+v: %v", claims, err)
		}
	}
}
