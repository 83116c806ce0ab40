package node_test

// This file has what the tests of this package share: a federation of real nodes in one process, with a bus in memory.

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"gongji/consensus/raftlog"
	"gongji/federation"
	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/node"
	"gongji/internal/freeport"
)

// TestMain runs more tests at once than a small machine has processors, because the tests mostly wait for elections
// and other timers. The flag -parallel still overrides this.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", strconv.Itoa(max(runtime.GOMAXPROCS(0), 5))); err != nil {
		panic(err)
	}
	goleak.VerifyTestMain(m)
}

const (
	beijing  = regiontest.Beijing
	shanghai = regiontest.Shanghai
)

// selfTested is set once a node has run the self tests of the crypto engines, which take longer than its start.
var selfTested atomic.Bool

// patience is how long a test waits for a condition.
const patience = time.Minute

// until waits for a condition.
func until(t testing.TB, what string, holds func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	for began := time.Now(); !holds(); { // The pauses grow, because many conditions run a command or a login.
		select {
		case <-time.After(min(10*time.Millisecond+time.Since(began)/10, 200*time.Millisecond)):
		case <-ctx.Done():
			t.Fatalf("waited in vain until %s", what)
		}
	}
}

// output collects the log of the nodes, and can be read while they write.
type output struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (o *output) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.b.Write(p)
}

func (o *output) bytes() []byte {
	o.mu.Lock()
	defer o.mu.Unlock()
	return bytes.Clone(o.b.Bytes())
}

func (o *output) lastProblems() []byte {
	lines := regexp.MustCompile(`.*"level":"(WARN|ERROR)".*\n`).FindAll(o.bytes(), -1)
	return bytes.Join(lines[max(len(lines)-40, 0):], nil)
}

// testbed is a federation whose regions are nodes with folders on this machine, connected by a bus in memory.
type testbed struct {
	t    testing.TB
	keys *regiontest.Federation
	bus  *membus.Bus
	dir  string
	log  *output
}

// newTestbed makes a federation whose members have inboxes.
func newTestbed(t testing.TB, codes ...federation.Region) *testbed {
	t.Helper()
	return newTestbedWith(t, regiontest.Config{Absent: codes})
}

// newPairTestbed makes a federation whose pairs have entries.
func newPairTestbed(t testing.TB, codes ...federation.Region) *testbed {
	t.Helper()
	return newTestbedWith(t, regiontest.Config{Absent: codes, ListsPairs: true})
}

// newTestbedWith makes a federation of the regions in c.Absent.
func newTestbedWith(t testing.TB, c regiontest.Config) *testbed {
	t.Helper()
	keys, err := regiontest.New(c)
	if err != nil {
		t.Fatal(err)
	}
	f := &testbed{t: t, keys: keys, bus: membus.New(1), dir: t.TempDir(), log: &output{}}
	t.Cleanup(func() {
		if err := f.bus.Close(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("the last warnings and errors of the nodes:\n%s", f.log.lastProblems())
		}
	})
	return f
}

// testNode is one node of a region, with its configuration. It can be stopped and started again.
type testNode struct {
	f        *testbed
	cfg      config.Config
	deps     node.Deps
	listener net.Listener
	graceful bool // it stops as after SIGTERM

	node *node.Node
	stop func()       // waits
	web  *http.Client // for the operators' listener over TLS; nil: its handler is called
}

// newNodes makes the nodes of a region without starting them. people are written into its people file.
func (f *testbed) newNodes(code federation.Region, n int, people ...config.Person) []*testNode {
	f.t.Helper()
	file := filepath.Join(f.dir, string(code)+"-people.json")
	f.writeJSON(file, config.People{People: people})
	directory := filepath.Join(f.dir, "directory.json")
	if err := os.WriteFile(directory, f.keys.Directory.Signed(), 0o600); err != nil {
		f.t.Fatal(err)
	}
	var out []*testNode
	var peers []config.Peer
	for i := range n {
		l, err := net.Listen("tcp", freeport.Addr(f.t))
		if err != nil {
			f.t.Fatal(err)
		}
		id := fmt.Sprintf("%s-%d", code, i+1)
		peers = append(peers, config.Peer{ID: id, Addr: l.Addr().String(), API: "http://" + id})
		out = append(out, &testNode{f: f, listener: l})
	}
	for i, p := range out {
		c := config.Default()
		c.Region, c.NodeID, c.Peers = string(code), peers[i].ID, peers
		c.DataDir = filepath.Join(f.dir, "data", peers[i].ID)
		c.Listen.Peer = peers[i].Addr
		c.Directory.File = directory
		c.Directory.RequireCertificates = false // the tests of certificates bring their own
		c.Directory.Roots = []config.Root{{
			ID: f.keys.Roots.Keys[0].ID, Public: base64.StdEncoding.EncodeToString(f.keys.Roots.Keys[0].Public),
		}}
		c.Adapter.PeopleFile, c.Unsigned = file, true
		c.Operators.None = true
		p.cfg = c
		p.deps = node.Deps{
			Logger: slog.New(slog.NewJSONHandler(f.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
			Bus:    f.bus, Ring: f.keys.Regions[code].Ring, Silent: true, Tuning: tuningFor(n), Settle: exchange.DefaultTiming(),
		}
	}
	return out
}

// tuningFor returns the tuning of a region of that size. On a busy machine, the race detector delays a heartbeat by
// several hundred milliseconds, which must not depose a leader. A single node has no heartbeats to miss.
func tuningFor(nodes int) raftlog.Tuning {
	t := fastTuning()
	if nodes > 1 {
		t.Heartbeat, t.Election, t.LeaderLease = 1500*time.Millisecond, 1500*time.Millisecond, 1500*time.Millisecond
	}
	return t
}

func fastTuning() raftlog.Tuning {
	return raftlog.Tuning{
		Heartbeat: 300 * time.Millisecond, Election: 300 * time.Millisecond, LeaderLease: 200 * time.Millisecond,
		SnapshotInterval: 500 * time.Millisecond, SnapshotThreshold: 16, TrailingLogs: 8,
		SegmentSize: 1 << 20, ResidentSize: 1 << 20,
		MemTableSize: 4 << 20, // the smallest size that uses the same code as the default
	}
}

func (f *testbed) writeJSON(path string, v any) {
	f.t.Helper()
	data, err := json.Marshal(v)
	if err == nil {
		err = os.WriteFile(path, data, 0o600)
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// start starts a node; the end of the test stops it.
func (p *testNode) start() {
	p.f.t.Helper()
	l := p.listener
	if l == nil { // it ran before: wait until its address is free
		var err error
		until(p.f.t, "the address is free", func() bool {
			l, err = net.Listen("tcp", p.cfg.Listen.Peer)
			return err == nil
		})
	}
	p.listener = nil
	var isTaken atomic.Bool
	p.deps.Listen = func(string, string) (net.Listener, error) {
		isTaken.Store(true)
		return l, nil
	}
	deps := p.deps
	deps.SelfTested = selfTested.Swap(true)
	var err error
	if p.node, err = node.New(p.cfg, deps); err != nil {
		p.f.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done, run := make(chan struct{}), p.node.Run
	if p.graceful {
		run = p.node.RunGracefully
	}
	go func() {
		defer close(done)
		if err := run(ctx); err != nil {
			p.f.t.Errorf("node %s: %v", p.cfg.NodeID, err)
		}
	}()
	p.stop = sync.OnceFunc(func() {
		cancel()
		<-done
		if !isTaken.Load() { // The node was stopped before it listened.
			_ = l.Close()
		}
	})
	p.f.t.Cleanup(p.stop)
}

// startAll starts nodes and waits until they are ready.
func startAll(t testing.TB, places ...*testNode) {
	t.Helper()
	for _, p := range places {
		p.start()
	}
	for _, p := range places {
		select {
		case <-p.node.Ready():
		case <-time.After(patience):
			t.Fatalf("%s is not ready: %s", p.cfg.NodeID, p.f.log.bytes())
		}
	}
}

// handlerTransport is a transport that calls the nodes' handlers directly; the host in the URL is the name of a node.
type handlerTransport []*testNode

func (a handlerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	for _, p := range a {
		if p.cfg.NodeID == r.URL.Host {
			r.RemoteAddr = "127.0.0.1:1"
			w := httptest.NewRecorder()
			p.node.Handler().ServeHTTP(w, r)
			return w.Result(), nil
		}
	}
	return nil, fmt.Errorf("no node %s", r.URL.Host)
}

// dial returns a client for the nodes of a region.
func dial(t testing.TB, places ...*testNode) *client.Client {
	t.Helper()
	var nodes []string
	for _, p := range places {
		nodes = append(nodes, "http://"+p.cfg.NodeID)
	}
	c, err := client.New(client.Options{
		Nodes: nodes, HTTP: &http.Client{Transport: handlerTransport(places)}, AllowPlaintext: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// askAdmin calls a node's operators' API without a body.
func (p *testNode) askAdmin(method, path string) (int, []byte) {
	w := httptest.NewRecorder()
	p.node.Admin().ServeHTTP(w, httptest.NewRequest(method, path, http.NoBody))
	return w.Code, w.Body.Bytes()
}

// askAPI calls a node's API.
func (p *testNode) askAPI(path string) []byte {
	w := httptest.NewRecorder()
	p.node.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, http.NoBody))
	return w.Body.Bytes()
}

// postAdmin calls a node's operators' API with a body, and returns the status.
func (p *testNode) postAdmin(path, body string) int {
	w := httptest.NewRecorder()
	p.node.Admin().ServeHTTP(w, httptest.NewRequest(http.MethodPost, path, strings.NewReader(body)))
	return w.Code
}

// newInsured returns person number n of a region, with an account in the employee scheme.
func newInsured(code federation.Region, n int, name, balance string) config.Person {
	return config.Person{
		IDNumber: regiontest.IdentityNumber(string(code), n), Name: name, Scheme: "310", Status: "1",
		Balance: balance, YearOpening: balance,
	}
}

// movableClock is a clock that a test can put forward.
type movableClock struct{ by atomic.Int64 }

func (l *movableClock) now() time.Time { return time.Now().Add(time.Duration(l.by.Load())).Round(0) }

func (f *testbed) require(errs ...error) {
	f.t.Helper()
	if err := errors.Join(errs...); err != nil {
		f.t.Fatal(err)
	}
}
