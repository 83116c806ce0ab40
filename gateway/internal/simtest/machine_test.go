package simtest_test

// This file has the machines of the simulation: each runs one gateway node, which can crash and start again.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/adapters"
	"gongji/consensus/raftlog"
	"gongji/crypto/keyfile"
	"gongji/gateway/config"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/node"
)

// machine is the computer of one node: its disk, its clock, its address on the network. It stays when the node crashes.
type machine struct {
	w      *world
	region *region
	id     string
	addr   string
	offset atomic.Int64 // how far its clock is ahead of the true time, in nanoseconds
	holds  atomic.Bool  // its next node starts with upgrade.hold
	// isLost is set when its region has been given up. Platforms no longer reach it, and it may stop as superseded.
	isLost atomic.Bool
	// isCutOff is set while it cannot reach its core system.
	isCutOff atomic.Bool
	// keyFault is set while its keys are unavailable.
	keyFault atomic.Pointer[error]
	// isReplaced is set on a lost machine that is still running when the recovery begins.
	isReplaced atomic.Bool
	// lateHolds has the references of the holds that it has asked for since then.
	lateHolds sync.Map
	// wasDamaged is set when a bit on its disk has been flipped.
	wasDamaged atomic.Bool
	// ownRing is nil if it uses the ring of its region.
	ownRing *keyfile.Ring

	mu      sync.Mutex
	disk    *vfs.MemFS
	current *nodeRun // nil while it is down
	starts  int
}

// nodeRun is one run of a node, from its start to its crash or stop.
type nodeRun struct {
	m            *machine
	number       int
	node         *node.Node
	admin        http.Handler
	bus          *faultyBus
	end          *endpoint
	cancel       context.CancelFunc
	done         chan struct{} // closed when Run has returned
	stopExpected atomic.Bool   // the simulation ended it: an error of Run is no failure
	superseded   atomic.Bool   // it has stopped because its region was restored elsewhere
}

func (m *machine) keyRing() *keyfile.Ring { return cmp.Or(m.ownRing, m.region.ring) }

// clockTime is the time on the machine's clock.
func (m *machine) clockTime() time.Time {
	return time.Now().Round(0).Add(time.Duration(m.offset.Load()))
}

// raftTuning makes files small, so that many nodes fit into memory, and heartbeats rare, since they cost computing time
// and virtual waiting does not.
func raftTuning() raftlog.Tuning {
	return raftlog.Tuning{
		Heartbeat: 2 * time.Second, Election: 2 * time.Second, LeaderLease: time.Second,
		CommitInterval: 100 * time.Millisecond, RPCTimeout: 4 * time.Second,
		SnapshotInterval: 20 * time.Second, SnapshotThreshold: 96, TrailingLogs: 48,
		SegmentSize: 64 << 10, MemTableSize: 128 << 10, LogCache: 64, MaxRPCsInFlight: 8,
		ScrubInterval: time.Minute, ResidentSize: 64 << 10,
	}
}

// nodeConfig is the configuration of the machine's node.
func (m *machine) nodeConfig() config.Config {
	c := config.Default()
	c.Region, c.NodeID, c.DataDir = m.region.code, m.id, "/data"
	c.Listen = config.Listen{Peer: m.addr}
	for _, p := range m.region.machines {
		c.Peers = append(c.Peers, config.Peer{ID: p.id, Addr: p.addr, API: "http://" + p.addr})
	}
	c.Kafka.Brokers, c.Kafka.CreateTopics = []string{brokerAddr}, true
	c.Directory.Roots, c.Directory.Threshold = []config.Root{m.w.root}, 1
	c.Directory.RequireCertificates = false
	c.Adapter.PeopleFile, c.RulesFile = m.region.peopleFile, m.region.rulesFile
	c.Unsigned, c.Operators.None = true, true
	c.National.SecretsFile = m.w.secretsFile
	c.Backup.Target = m.region.target
	c.Upgrade.Hold = m.holds.Load()
	if dir := m.region.archives; dir != "" {
		c.Evidence = config.Evidence{ArchiveDir: filepath.Join(dir, m.id, "evidence"), KeepDays: 1, ArchiveMessages: 30}
		c.Audit.ArchiveDir, c.Audit.KeepDays = filepath.Join(dir, m.id, "audit"), 1
		c.Payments.ArchiveDir = filepath.Join(dir, m.id, "payments")
	}
	return c
}

// start starts the node on the machine's disk. Nothing happens if it runs, or the simulation has ended.
func (m *machine) start() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.current != nil || m.w.stopped.Load() {
		return nil
	}
	m.starts++
	l := &nodeRun{m: m, number: m.starts, end: newEndpoint(m.id), done: make(chan struct{})}
	logger := slog.New(&eventLogHandler{
		s: m.w.events, who: m.id, quiet: l.stopExpected.Load,
		audit: func(attrs map[string]string) { m.w.checkAuditLine(m.region, attrs) },
	})
	bus, err := m.w.newBus(l.end, m.region.code, logger, m.seedFor(1))
	if err != nil {
		return err
	}
	l.bus = bus
	deps := node.Deps{
		Logger: logger, Clock: m.clockTime, Random: randomBytes(m.seedFor(2)), FS: m.disk, Cache: m.w.cache,
		Listen: func(_, address string) (net.Listener, error) { return m.w.net.listen(l.end, address) },
		Dial: func(ctx context.Context, _, address string) (net.Conn, error) {
			return m.w.net.dial(ctx, l.end, address)
		},
		Bus: bus, Ring: m.connectKeys(), Directory: m.w.directory.Load().Signed(), Tuning: raftTuning(),
		Settle: exchange.DefaultTiming(), Silent: true, ConfirmedClock: time.Now, SelfTested: m.w.selfTested.Swap(true),
		NoticeTransport: m.w.webhooks, ChecksHealth: m.w.plan.hasDrill("unfit"),
	}
	if m.w.plan.defaultTuning {
		deps.Tuning, deps.Settle, deps.Cache = raftlog.Tuning{}, exchange.Timing{}, nil
	}
	if m.w.plan.hasDrill("upgrade") || m.region.core != nil {
		deps.WatchCommand = m.checkCommand
	}
	if m.region.core != nil {
		link := &coreLink{Core: m.region.core, run: l}
		if deps.Core = link; !m.region.plainCore {
			deps.Core = recoveryCoreLink{link}
		}
	}
	if l.node, err = node.New(m.nodeConfig(), deps); err != nil {
		return errors.Join(err, bus.Close())
	}
	ctx, cancel := context.WithCancel(context.Background())
	l.cancel, l.admin = cancel, l.node.Admin()
	m.current = l
	m.w.work.Go(func() { l.runNode(ctx) })
	return nil
}

// seedFor is a seed for one use of random numbers in one run of the node.
func (m *machine) seedFor(use uint64) uint64 {
	var h uint64 = 14695981039346656037
	for _, b := range []byte(m.id) {
		h = (h ^ uint64(b)) * 1099511628211
	}
	return m.w.seed ^ h ^ use<<32 ^ uint64(m.starts)<<40 //nolint:gosec // small numbers
}

// runNode runs the node until its end, and reports a failure if the simulation did not end it.
func (l *nodeRun) runNode(ctx context.Context) {
	defer close(l.done)
	err := l.node.Run(ctx)
	fallen := l.stopExpected.Load()
	l.m.w.net.killEndpoint(l.end)
	closing := l.bus.Close()
	if l.m.isLost.Load() && errors.Is(err, node.ErrSuperseded) {
		l.superseded.Store(true)
	} else if !fallen {
		l.m.w.events.reportFailure("node %s stopped by itself: %v", l.m.id, errors.Join(err, closing))
		l.m.mu.Lock()
		if l.m.current == l {
			l.m.current = nil
		}
		l.m.mu.Unlock()
	}
}

// currentRun is the machine's present run; nil while it is down.
func (m *machine) currentRun() *nodeRun {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.current
}

// crash takes the machine's power: from now on nothing leaves it, and its disk has what was synced, and kept percent of
// the rest.
func (m *machine) crash(kept int, rng *rand.Rand) {
	m.mu.Lock()
	l := m.current
	m.current = nil
	m.mu.Unlock()
	if l == nil {
		return
	}
	l.stopExpected.Store(true)
	m.w.net.killEndpoint(l.end)
	disk := m.disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: kept, RNG: rng})
	m.mu.Lock()
	m.disk = disk
	m.mu.Unlock()
	l.cancel()
}

// stop stops the node as an operator does, and waits for its end.
func (m *machine) stop() {
	m.mu.Lock()
	l := m.current
	m.current = nil
	m.mu.Unlock()
	if l == nil {
		return
	}
	l.stopExpected.Store(true)
	l.cancel()
	<-l.done
}

// wipeDisk gives a machine that is down an empty disk.
func (m *machine) wipeDisk() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.disk = vfs.NewCrashableMem()
}

// errDown: the node does not run, or stopped before it answered.
var errDown = errors.New("no answer")

// callNode calls the node's API, or the operators' API, without a socket. If the machine crashes before the handler has
// returned, the answer is lost.
func (m *machine) callNode(ctx context.Context, admin bool, method, path, body string) (int, string, error) {
	l := m.currentRun()
	if l == nil {
		return 0, "", errDown
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	h := l.node.Handler()
	if admin {
		h = l.admin
		r.Header.Set("Content-Type", "application/json")
		if r.Header.Set("Gongji-Reason", "simulated"); path == "/admin/v1/rules" {
			r.Header.Set("Content-Type", "application/yaml")
		}
	}
	rec := httptest.NewRecorder()
	done := make(chan struct{})
	m.w.work.Go(func() {
		defer close(done)
		h.ServeHTTP(rec, r)
	})
	select {
	case <-done:
	case <-l.end.dead:
		return 0, "", errDown
	case <-ctx.Done():
		return 0, "", ctx.Err()
	}
	select {
	case <-l.end.dead:
		return 0, "", errDown
	default:
		return rec.Code, rec.Body.String(), nil
	}
}

// randomBytes returns a function that fills slices from a seed.
func randomBytes(seed uint64) func([]byte) {
	var mu sync.Mutex
	var key [32]byte
	for i := range 4 {
		for j := range 8 {
			key[8*i+j] = byte(seed>>(8*j) ^ uint64(i)) //nolint:gosec // the lowest byte is meant
		}
	}
	source := rand.NewChaCha8(key)
	return func(b []byte) {
		mu.Lock()
		defer mu.Unlock()
		_, _ = source.Read(b)
	}
}

// coreLink is the connection from one run of a node to the core system: after a crash no call gets through, and no
// answer comes back.
type coreLink struct {
	adapters.Core
	run *nodeRun
}

func (c *coreLink) isDown() bool { return c.run.end.isDown() || c.run.m.isCutOff.Load() }

func (c *coreLink) Refund(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if c.isDown() || c.table().isFailing(hold) {
		return adapters.ErrUnavailable
	}
	if c.table().rejectsRefund(call.Ref, hold) {
		return &adapters.RefusedError{Reason: adapters.ReasonStatus}
	}
	return c.Core.Refund(ctx, call, hold, amount)
}

func (c *coreLink) Void(ctx context.Context, call adapters.Call, ref string) error {
	if c.isDown() {
		return adapters.ErrUnavailable
	}
	return c.Core.Void(ctx, call, ref)
}

func (c *coreLink) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	if c.isDown() {
		return adapters.Hold{}, adapters.ErrUnavailable
	}
	return c.Core.Status(ctx, hold)
}

func (c *coreLink) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if c.isDown() {
		return adapters.Account{}, adapters.ErrUnavailable
	}
	return c.Core.Person(ctx, c.table().translate(p))
}

func (c *coreLink) Hold(ctx context.Context, call adapters.Call, p adapters.Person, amount, floor int64) (int64,
	error,
) {
	if c.isDown() {
		return 0, adapters.ErrUnavailable
	}
	if p = c.table().translateCall(call.Ref, p); c.table().isFailing(call.Ref) {
		return 0, adapters.ErrUnknown
	}
	if c.run.m.isReplaced.Load() {
		c.run.m.lateHolds.Store(call.Ref, true)
	}
	held, err := c.Core.Hold(ctx, call, p, amount, floor)
	return held, c.finishCall("hold", call.Ref, fmt.Sprintf("%d fen", amount), err)
}

func (c *coreLink) Capture(ctx context.Context, call adapters.Call, hold string, amount int64) error {
	if c.isDown() || c.table().isFailing(hold) {
		return adapters.ErrUnavailable
	}
	if _, isRejected := c.table().rejectedCaptures.Load(hold); isRejected {
		return &adapters.RefusedError{Reason: adapters.ReasonBalance}
	}
	err := c.Core.Capture(ctx, call, hold, amount)
	return c.finishCall("capture", hold, fmt.Sprintf("%d fen", amount), err)
}

func (c *coreLink) Release(ctx context.Context, call adapters.Call, hold string) error {
	if c.isDown() || c.table().isFailing(hold) {
		return adapters.ErrUnavailable
	}
	err := c.Core.Release(ctx, call, hold)
	return c.finishCall("release", hold, "", err)
}

// finishCall adds the core system's answer to the events, lets a crash follow it if one is planned, and returns the
// answer if the machine still has power.
func (c *coreLink) finishCall(what, hold, more string, err error) error {
	answer := "done"
	if err != nil {
		answer = err.Error()
	}
	w := c.run.m.w
	w.events.addEvent("core", paymentOf(hold), "%s asks %s of %s %s: %s", c.run.m.id, what, hold, more, answer)
	if err == nil {
		w.reportEvent(c.run.m.region, coreEventPrefix+what)
	}
	if c.isDown() {
		return adapters.ErrUnknown
	}
	return err
}

// recoveryCoreLink is a coreLink with the optional calls for recovery.
type recoveryCoreLink struct{ *coreLink }

func (c recoveryCoreLink) OpenHolds(ctx context.Context, cursor string) ([]adapters.OpenHold, string, error) {
	if c.isDown() {
		return nil, "", adapters.ErrUnavailable
	}
	return c.run.m.region.core.OpenHolds(ctx, cursor)
}

func (c recoveryCoreLink) Generation(ctx context.Context) (adapters.Generation, error) {
	if c.isDown() {
		return adapters.Generation{}, adapters.ErrUnavailable
	}
	return c.run.m.region.core.Generation(ctx)
}

func (c recoveryCoreLink) RaiseGeneration(ctx context.Context, g adapters.Generation) error {
	if c.isDown() {
		return adapters.ErrUnavailable
	}
	return c.run.m.region.core.RaiseGeneration(ctx, g)
}

func (c recoveryCoreLink) Note(ctx context.Context, kind adapters.Kind, ref string) (adapters.Note, error) {
	if c.isDown() {
		return adapters.Note{}, adapters.ErrUnavailable
	}
	return c.run.m.region.core.Note(ctx, kind, ref)
}

func (c recoveryCoreLink) IsHoldOf(ctx context.Context, hold string, p adapters.Person) (bool, error) {
	if c.isDown() {
		return false, adapters.ErrUnavailable
	}
	return c.run.m.region.core.IsHoldOf(ctx, hold, c.table().translate(p))
}

// paymentOf is the payment that a hold belongs to.
func paymentOf(hold string) string {
	if i := strings.LastIndexByte(hold, '-'); i > 1 {
		return "p" + hold[1:i]
	}
	return ""
}
