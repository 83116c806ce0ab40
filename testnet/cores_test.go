//go:build integration && unix

package main_test

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/internal/freeport"
	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// TestCores: the story is played with accounts in PostgreSQL, behind the Java server and in an imported book.
// The check compares the core systems' own tables, and finds a single missing fen. Then Shanghai's core system fails
// in every way while families pay: no money is lost or taken twice, and payments that do not need that system are all
// captured.
func TestCores(t *testing.T) {
	l := playWithCores(t)
	dir := l.Dir
	bad := &faultyCore{t: t, pid: l.CorePID()}
	server := httptest.NewServer(bad)
	t.Cleanup(server.Close)
	bad.redirectNodes(l, server.URL)
	r := startTestnet(t, dir, "--cores")
	s := r.readSession(t)
	checkMissingFen(t, dir, s)

	pairs, err := topology.ReadLoadPairs(dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range pairs {
		makeGrant(t, s, p)
	}
	useWallets(t, s, pairs)
	awaitInvariants(t, dir, s, bad.payDuringFaults(s, pairs))
	r.interruptTestnet(t)
}

// playWithCores plays the demo scenario in a new data folder with core systems, and stops the testnet.
func playWithCores(t *testing.T, flags ...string) topology.Layout {
	t.Helper()
	l := topology.Layout{Dir: filepath.Join(t.TempDir(), "net")}
	t.Cleanup(func() { _ = cores.RemoveDatabase(l) })
	out, err := runTestnet(t, append(flags, "--once", "--cores", "--data", l.Dir, "--base-port",
		strconv.Itoa(freeport.Base(t)), "--load-accounts", "6")...)
	if err != nil || !strings.Contains(out, allOK) || strings.Count(out, "Captured (扣款)") < 3 {
		t.Fatalf("%v\n%s", err, out)
	}
	return l
}

// awaitInvariants waits until all invariants hold after faults, and checks that no captured payment was lost.
func awaitInvariants(t *testing.T, dir string, s topology.Session, captured map[string]string) {
	t.Helper()
	until := time.Now().Add(2 * time.Minute) // the nodes repeat failed calls after pauses that have grown
	out, err := runTestnet(t, "check", "--data", dir)
	for err != nil && time.Now().Before(until) {
		out, err = runTestnet(t, "check", "--data", dir)
	}
	if err != nil || out != allOK {
		t.Fatalf("%v\n%s", err, out)
	}
	for id, visit := range captured {
		p, err := newClient(t, apiAddresses(s, visit, "")...).Payment(t.Context(), id)
		if err != nil || p.Status != client.PaymentCaptured {
			t.Errorf("%s had been captured and is %s, %v", id, p.Status, err)
		}
	}
}

// checkMissingFen takes a fen as the gateway's statement does, but without a record. The check must find that.
func checkMissingFen(t *testing.T, dir string, s topology.Session) {
	t.Helper()
	db, err := cores.OpenDatabase(s.Cores[0])
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = db.Close() }()
	move := func(by string) {
		_, err = db.ExecContext(t.Context(), "UPDATE insured SET balc = balc + "+by+", shared = shared - "+by+
			" WHERE psn_name = '林建国'")
		must(t, err)
	}
	move("-0.01")
	if out, err := runTestnet(t, "check", "--data", dir); err == nil || !strings.Contains(out, "I-1 account") {
		t.Errorf("a missing fen is not found: %v\n%s", err, out)
	}
	move("0.01")
}

// faultyCore is a proxy in front of a core system that makes it fail.
type faultyCore struct {
	t     *testing.T
	pid   string // file with the core system's process id
	to    string // address of the core system
	on    atomic.Bool
	calls atomic.Int64
	kills atomic.Int64 // kills
}

// redirectNodes puts the proxy's address into the configuration of the region's nodes.
func (f *faultyCore) redirectNodes(l topology.Layout, address string) {
	f.t.Helper()
	plan, _, err := topology.ReadPlan(l.Dir)
	if err != nil {
		f.t.Fatal(err)
	}
	f.to = "http://" + plan.CoreAddress()
	for _, n := range plan.Nodes() {
		text, err := os.ReadFile(l.Config(n.ID))
		if err != nil {
			f.t.Fatal(err)
		}
		text = bytes.ReplaceAll(text, []byte(f.to), []byte(address))
		if err = os.WriteFile(l.Config(n.ID), text, 0o600); err != nil {
			f.t.Fatal(err)
		}
	}
}

// forwardCall passes a call to the core system; status 0 means that there was no answer.
func (f *faultyCore) forwardCall(path string, body []byte) (int, []byte) {
	answer, err := http.Post(f.to+path, "application/json", bytes.NewReader(body)) //nolint:gosec // the testnet's own
	if err != nil {
		return 0, nil
	}
	defer func() { _ = answer.Body.Close() }()
	said, err := io.ReadAll(answer.Body)
	if err != nil {
		return 0, nil
	}
	return answer.StatusCode, said
}

func (f *faultyCore) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return
	}
	way := int64(0)
	if f.on.Load() {
		way = f.calls.Add(1)
	}
	if way%20 == 19 { // it is killed before, during or after the call
		go f.killCore()
	}
	switch way % 6 {
	case 1: // no answer, and no effect
		<-r.Context().Done()
		return
	case 2: // the call arrives twice
		f.forwardCall(r.URL.Path, body)
	}
	status, said := f.forwardCall(r.URL.Path, body)
	switch {
	case status == 0:
		panic(http.ErrAbortHandler) // no answer
	case way%6 == 3: // the answer comes after the caller has given up
		<-r.Context().Done()
		return
	case way%6 == 4: // an error, though the call was carried out
		status, said = http.StatusInternalServerError, nil
	}
	w.Header().Set("Content-Type", "application/json; charset=utf-8")
	w.WriteHeader(status)
	_, _ = w.Write(said)
}

func (f *faultyCore) killCore() {
	text, err := os.ReadFile(f.pid)
	if err != nil {
		return
	}
	if pid, err := strconv.Atoi(strings.TrimSpace(string(text))); err == nil && syscall.Kill(pid, syscall.SIGKILL) == nil {
		f.kills.Add(1)
	}
}

// payDuringFaults pays for all pairs while the core system fails. It returns the payments that were answered as
// captured, with their visit regions.
func (f *faultyCore) payDuringFaults(s topology.Session, pairs []topology.Pair) map[string]string {
	f.t.Helper()
	captured := map[string]string{}
	f.on.Store(true)
	defer f.on.Store(false)
	ctx, stop := context.WithTimeout(f.t.Context(), time.Minute)
	defer stop()
	var mu sync.Mutex
	var group sync.WaitGroup
	for _, pair := range pairs {
		needed := pair.Payer.Region == topology.ServerRegion || pair.Beneficiary.Region == topology.ServerRegion
		for range 8 {
			group.Go(func() {
				id, err := payOnce(ctx, s, pair)
				if err != nil && !needed {
					f.t.Errorf("from %s for %s, which need no core system that fails: %v", pair.Payer.Region,
						pair.Beneficiary.Region, err)
				}
				if err == nil {
					mu.Lock()
					captured[id] = pair.Visit
					mu.Unlock()
				}
			})
		}
	}
	group.Wait()
	if f.kills.Load() == 0 || len(captured) < 16 {
		f.t.Errorf("%d calls, %d kills, %d payments captured", f.calls.Load(), f.kills.Load(), len(captured))
	}
	return captured
}
