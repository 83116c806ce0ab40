//go:build integration && !race

package node_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/internal/freeport"
)

// TestWayIntoConsole: a code works once and for a minute. The events follow a node over its restart, end with
// their session, and keep only an observer's alive.
func TestWayIntoConsole(t *testing.T) {
	t.Parallel()
	const events, trade = "/admin/v1/overview/events", "/admin/v1/console/sessions"
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1)[0]
	var clock movableClock
	p.deps.Clock, p.deps.Silent = clock.now, false
	p.cfg.Listen.API, p.cfg.Listen.Admin = freeport.Addr(t), freeport.Addr(t)
	p.cfg.Timing.Shutdown = time.Hour // a stop that waited for the events would hang
	people := f.startWithStaff([]*testNode{p}, "li", "wang", "olga")
	li, olga, wang := people["li"], people["olga"], people["wang"]
	for _, path := range []string{events, "/admin/v1/overview", "/admin/v1/traffic"} {
		p.want(nil, http.MethodGet, path, "", http.StatusUnauthorized)
	}
	p.want(olga, http.MethodGet, "/admin/v1/traffic", "", http.StatusOK)
	p.want(olga, http.MethodGet, "/admin/v1/traffic?span=year", "", http.StatusBadRequest)
	p.want(nil, http.MethodPost, "/admin/v1/console/codes", "", http.StatusUnauthorized)
	issue := func() string {
		return string(p.want(li, http.MethodPost, "/admin/v1/console/codes", "", http.StatusOK))
	}
	works := func(code string) bool {
		var answer []byte
		until(t, "the rate allows it", func() bool {
			var status int
			status, answer = p.callAs(nil, http.MethodPost, trade, code)
			return status != http.StatusTooManyRequests
		})
		return bytes.Contains(answer, []byte(li.token))
	}
	replaced, code := issue(), issue()
	if first, again := works(code), works(code); !first || again || works(replaced) || works(`{}`) {
		t.Error("not exactly the newest code works, once")
	}

	watch := func(who *member) (*output, chan error) {
		out, ended, session := &output{}, make(chan error, 1), filepath.Join(f.dir, who.name)
		if err := os.WriteFile(session, []byte(who.token), 0o600); err != nil {
			t.Fatal(err)
		}
		args := []string{"watch", "--output", "json", "--admin", "http://" + p.cfg.Listen.Admin, "--session", session}
		go func() { ended <- (&command.Program{Stdout: out, Stderr: io.Discard}).Run(t.Context(), args) }()
		return out, ended
	}
	awaitMore := func(out *output, text string, more int) {
		more += bytes.Count(out.bytes(), []byte(text))
		until(t, "watch says "+text, func() bool { return bytes.Count(out.bytes(), []byte(text)) >= more })
	}
	desk, deskEnded := watch(li)
	wall, wallEnded := watch(olga)
	awaitMore(desk, "no earlier run", 1)
	awaitMore(wall, "no earlier run", 2)
	p.stop()
	startAll(t, p)
	awaitMore(desk, "after a planned stop", 1)
	code = issue()
	for _, by := range []time.Duration{10 * time.Minute, 20 * time.Minute} {
		p.moveClock(&clock, by, wang)
		awaitMore(wall, "Payments are available", 3)
	}
	if works(code) {
		t.Error("an old code works")
	}
	p.want(olga, http.MethodDelete, "/admin/v1/sessions", "", http.StatusNoContent)
	for _, ended := range []chan error{deskEnded, wallEnded} {
		until(t, "watch ends", func() bool { return len(ended) > 0 })
		if err := <-ended; !errors.Is(err, command.ErrRefused) {
			t.Error(err)
		}
	}
}

// moveClock puts the clock forward, and waits until the log goes by it.
func (p *testNode) moveClock(clock *movableClock, by time.Duration, who *member) {
	clock.by.Store(int64(by))
	moved := clock.now()
	until(p.f.t, "the log has the new time", func() bool {
		p.node.Log().AcknowledgeClock()
		p.callAs(who, http.MethodPost, "/admin/v1/clock/acknowledge", "")
		return p.node.Log().Status().LastStamp.After(moved)
	})
}

// TestTrafficOfNeighbour: answer times and declines come from the payments, and are last week's a week later.
func TestTrafficOfNeighbour(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(beijing, 911, "郑一", "300.00"), newInsured(shanghai, 912, "郑二", "0.00")
	child.Scheme = "390"
	home := &household{payer: personOf(beijing, payer), child: personOf(shanghai, child)}
	bj, sh := f.newNodes(beijing, 1, payer)[0], f.newNodes(shanghai, 1, child)[0]
	var clock movableClock
	sh.deps.Clock, sh.deps.Silent = clock.now, false
	sh.cfg.Listen.API, sh.cfg.Listen.Admin = freeport.Addr(t), freeport.Addr(t)
	startAll(t, bj, sh)
	home.createGrant(t, dial(t, bj), home.payer)
	at := dial(t, sh)
	for _, want := range []string{client.PaymentHeld, client.PaymentDeclined} {
		until(t, "a payment is "+want, func() bool {
			paid, _ := at.CreatePayment(t.Context(), home.newBill(client.NewRequestID()))
			return paid.Status == want
		})
	}
	read := func() admin.Neighbour {
		var o admin.Overview
		if err := json.Unmarshal(sh.want(nil, http.MethodGet, "/admin/v1/overview", "", http.StatusOK), &o); err != nil {
			t.Fatal(err)
		}
		return o.Neighbours[0]
	}
	today := read()
	if x := today.Traffic; x.AnswerMS == 0 || x.LastWeekMS != 0 || len(x.Declines) == 0 || today.HeldAway == "0.00" {
		t.Errorf("%+v", today)
	}
	bj.stop()
	sh.moveClock(&clock, 7*24*time.Hour, nil)
	until(t, "it is last week's", func() bool {
		x := read().Traffic
		return x.LastWeekMS == today.Traffic.AnswerMS && x.AnswerMS == 0 && len(x.Declines) == 0
	})
	until(t, "the neighbour is away", func() bool { return read().Pay.Level == admin.LevelDown })
	until(t, "watch names the neighbour that is away", func() bool {
		var out strings.Builder
		program := command.Program{Stdout: &out, Stderr: &out}
		err := program.Run(t.Context(), []string{"watch", "--once", "--admin", "http://" + sh.cfg.Listen.Admin})
		return errors.Is(err, command.ErrRefused) && strings.Contains(out.String(), "FAIL  110000")
	})
}
