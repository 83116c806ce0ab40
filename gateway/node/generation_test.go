//go:build !race

package node_test

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/consensus/raftlog"
	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/node"
)

// newFamilyCore returns a core system with the accounts that payAtHome needs.
func newFamilyCore() *adaptertest.SimCore {
	core := adaptertest.NewCore(1, time.Now, adaptertest.Faults{})
	for i, name := range []string{"张一", "张二"} {
		core.AddPerson(adapters.Person{IDType: "01", Number: newInsured(beijing, i+1, name, "").IDNumber, Name: name},
			adapters.Account{Scheme: 310, Status: 1, Balance: int64(1-i) * 4084_00})
	}
	return core
}

// newCoreNodes returns nodes in Beijing that use a newFamilyCore.
func newCoreNodes(t *testing.T, count int) ([]*testNode, *adaptertest.SimCore) {
	t.Helper()
	core := newFamilyCore()
	nodes := newTestbed(t, beijing).newNodes(beijing, count)
	for _, p := range nodes {
		p.deps.Core, p.cfg.Adapter.PeopleFile = core, ""
	}
	return nodes, core
}

// serveIdleCore returns the address of a core system over HTTP that has no optional calls and carries out nothing.
func serveIdleCore(t *testing.T) string {
	t.Helper()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"result":"done"}`)
	}))
	t.Cleanup(s.Close)
	return s.URL
}

func awaitGeneration(t *testing.T, fence adapters.Fence, number uint64) adapters.Generation {
	t.Helper()
	var g adapters.Generation
	until(t, "the generation is recorded", func() bool {
		g, _ = fence.Generation(t.Context())
		return g.History != "" && g.Number == number
	})
	return g
}

func (p *testNode) awaitReason(words string) {
	p.f.t.Helper()
	until(p.f.t, p.cfg.NodeID+" is not ready because of "+words, func() bool {
		r := p.readReadiness()
		return !r.Ready && strings.Contains(strings.Join(r.Reasons, "\n"), words)
	})
}

// loseFolder stops a node and deletes its data.
func (p *testNode) loseFolder() {
	p.f.t.Helper()
	p.stop()
	if err := os.RemoveAll(p.cfg.DataDir); err != nil {
		p.f.t.Fatal(err)
	}
}

// copySnapshot backs up the node's present state, and returns the folder.
func (p *testNode) copySnapshot() string {
	p.f.t.Helper()
	to := filepath.Join(p.f.t.TempDir(), "backup")
	_ = p.node.Log().Snapshot() // fails if the newest snapshot is current
	must(raftlog.Backup(vfs.Default, p.cfg.DataDir, to))
	return to
}

// TestEmptyNodesWaitForRestore: after all folders are lost, the nodes take no payment, are not backed up, and
// name the restore command, which accepts their folders. One empty node in a living cluster is not held back.
func TestEmptyNodesWaitForRestore(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 3)
	startAll(t, nodes...)
	paid := payAtHome(t, nodes...)
	before := awaitGeneration(t, core, 0)
	nodes[0].loseFolder()
	startAll(t, nodes[0])
	saved := nodes[0].copySnapshot()

	for _, p := range nodes {
		p.loseFolder()
	}
	for _, p := range nodes {
		p.start()
	}
	for _, p := range nodes {
		p.awaitReason("the core system shows an earlier history of this region: stop them and run gateway restore")
		if _, err := node.Backup(p.cfg, filepath.Join(t.TempDir(), "empty")); err == nil ||
			!strings.Contains(err.Error(), "waiting for gateway restore") {
			t.Errorf("the backup of an empty region: %v", err)
		}
	}
	if got := string(nodes[0].askAPI("/v1/payments/" + paid.PaymentID)); !strings.Contains(got, "empty folders") {
		t.Errorf("the empty region responds to a platform: %s", got)
	}
	for _, p := range nodes {
		p.stop()
		must(node.RestoreWith(p.cfg, saved, node.RestoreOptions{OutsideCore: true}))
	}
	for _, p := range nodes {
		p.start()
	}
	until(t, "the payment is found", func() bool {
		return strings.Contains(string(nodes[0].askAPI("/v1/payments/"+paid.PaymentID)), paid.PaymentID)
	})
	if after := must(core.Generation(t.Context())); after != before {
		t.Errorf("the core system's generation changed from %v to %v", before, after)
	}
}

// TestEmptyNodeAndHoldsWithoutGeneration: an unavailable core system and a hold of an earlier release both hold
// a new region back. A hold of `gateway core check` does not.
func TestEmptyNodeAndHoldsWithoutGeneration(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	for _, ref := range []string{adapters.CheckRefPrefix + "1", "h-old"} {
		must(core.Hold(t.Context(), adapters.Call{Ref: ref}, core.Accounts()[0].Person, 100, 0))
	}
	core.SetFaults(adaptertest.Faults{Down: true})
	nodes[0].start()
	nodes[0].awaitReason("the core system cannot be checked")
	core.SetFaults(adaptertest.Faults{})
	nodes[0].awaitReason("the core system shows an earlier history")
	nodes[0].awaitReason("--discard-history. In that case, do not restore, but set fresh_start")
	if err := core.Release(t.Context(), adapters.Call{Ref: "r"}, "h-old"); err != nil {
		t.Fatal(err)
	}
	awaitGeneration(t, core, 0)
	if _, err := os.Stat(filepath.Join(nodes[0].cfg.DataDir, raftlog.AwaitsRestoreName)); err == nil {
		t.Error("the folder of a working node can still be replaced by a restore")
	}
}

// TestEmptyNodeAndBackupTarget: a target with an earlier history holds an empty node back, even at a fresh
// start, and stays as it is.
func TestEmptyNodeAndBackupTarget(t *testing.T) {
	t.Parallel()
	p := newTestbed(t, beijing).newNodes(beijing, 1)[0]
	p.cfg.Backup.Target = t.TempDir()
	list := func(pattern string) []string { return must(filepath.Glob(filepath.Join(p.cfg.Backup.Target, pattern))) }
	startAll(t, p)
	until(t, "the target has the generation", func() bool { return len(list("generations/0*")) > 0 })
	p.loseFolder()
	before := list("*/*")
	p.cfg.FreshStart = findLastingDay().String()
	p.start()
	p.awaitReason("the backup target shows an earlier history")
	p.stop()
	if after := list("*/*"); !slices.Equal(before, after) {
		t.Errorf("the target changed from %v to %v", before, after)
	}
	p.cfg.Backup.Target = t.TempDir()
	startAll(t, p)
}

// TestEmptyNodeKnownByPeer: with an embedded account store and no backup target, a peer's acknowledgements are
// the only sign of an earlier history. A fresh start overrides it on its day only.
func TestEmptyNodeKnownByPeer(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(beijing, 1, "张一", "100.00"), newInsured(shanghai, 2, "张二", "0.00")
	bj, sh := f.newNodes(beijing, 1, payer)[0], f.newNodes(shanghai, 1, child)[0]
	startAll(t, bj, sh)
	(&household{child: personOf(shanghai, child)}).createGrant(t, dial(t, bj), personOf(beijing, payer))
	until(t, "the peer has the grant", func() bool {
		_, body := sh.askAdmin(http.MethodGet, "/admin/v1/status")
		return strings.Contains(string(body), `"applied":1`)
	})
	bj.loseFolder()
	bj.deps.PeerWait, bj.cfg.FreshStart = patience, (date.Of(time.Now()) - 1).String()
	bj.start()
	bj.awaitReason("the peer 310000 shows an earlier history")
	bj.awaitReason("--discard-history. In that case, do not restore, but set fresh_start")
	select {
	case <-bj.node.Ready():
		t.Error("the empty region was ready before it heard its peer")
	default:
	}
	bj.stop()
	bj.cfg.FreshStart = findLastingDay().String()
	startAll(t, bj)
}

// runUntilFailure starts a node and returns where its error arrives.
func (p *testNode) runUntilFailure() <-chan error {
	p.deps.Listen = func(string, string) (net.Listener, error) { return p.listener, nil }
	p.node = must(node.New(p.cfg, p.deps))
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	ended := make(chan error, 1)
	go func() {
		defer close(ended)
		ended <- p.node.Run(ctx)
	}()
	p.f.t.Cleanup(func() {
		cancel()
		<-ended //nolint:errcheck // the test has already judged how the node ended
	})
	return ended
}

// TestOldNodesStopAtHigherGeneration: a deliberate fresh start raises the generation in the core system, as a
// recovery does. All old nodes stop, and none starts again.
func TestOldNodesStopAtHigherGeneration(t *testing.T) {
	t.Parallel()
	old, core := newCoreNodes(t, 3)
	var ends []<-chan error
	for _, p := range old {
		ends = append(ends, p.runUntilFailure())
	}
	before := awaitGeneration(t, core, 0)
	fresh, _ := newCoreNodes(t, 1)
	fresh[0].deps.Core, fresh[0].cfg.FreshStart = core, findLastingDay().String()
	startAll(t, fresh...)
	if after := awaitGeneration(t, core, 1); after.History != before.History {
		t.Errorf("the history changed from %v to %v", before, after)
	}
	for i, p := range old {
		if err := <-ends[i]; !errors.Is(err, node.ErrSuperseded) {
			t.Errorf("%s ended with %v", p.cfg.NodeID, err)
		}
		if _, err := node.New(p.cfg, p.deps); !errors.Is(err, node.ErrSuperseded) {
			t.Errorf("the next start of %s: %v", p.cfg.NodeID, err)
		}
	}
	payAtHome(t, fresh...)
}

// TestLoneOldNodeStopsAtHigherGeneration: it has no majority, so its log cannot record anything.
func TestLoneOldNodeStopsAtHigherGeneration(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 3)
	startAll(t, nodes...)
	g, p := awaitGeneration(t, core, 0), nodes[2]
	until(t, "the history is named", func() bool { return p.node.Generations().Ledger.InForce().History.ID != "" })
	nodes[0].stop()
	nodes[1].stop()
	if err := p.node.Log().Snapshot(); err != nil {
		t.Fatal(err)
	}
	p.stop()
	if err := core.RaiseGeneration(t.Context(), adapters.Generation{History: g.History, Number: 1}); err != nil {
		t.Fatal(err)
	}
	p.deps.Listen = net.Listen
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := must(node.New(p.cfg, p.deps)).Run(ctx); !errors.Is(err, node.ErrSuperseded) {
		t.Errorf("the node ended with %v", err)
	}
	if _, err := node.New(p.cfg, p.deps); !errors.Is(err, node.ErrSuperseded) {
		t.Errorf("the next start: %v", err)
	}
}

// TestRestoredStateAdoptsTheFencesHistory: a backup from before histories had names gets the name that the core
// system knows. The restored node finds the highest generation there, is not stopped by it, and records nothing.
func TestRestoredStateAdoptsTheFencesHistory(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	p := nodes[0]
	payInFirstFormat(t, p, core)
	saved := filepath.Join(t.TempDir(), "backup")
	must(raftlog.Backup(vfs.Default, p.cfg.DataDir, saved))
	p.loseFolder()
	recorded := adapters.Generation{History: "earlier", Number: 3}
	if err := core.RaiseGeneration(t.Context(), recorded); err != nil {
		t.Fatal(err)
	}
	must(node.RestoreWith(p.cfg, saved, node.RestoreOptions{OutsideCore: true}))
	p.start()
	k := p.node.Generations()
	until(t, "the history is named", func() bool { return k.Ledger.InForce().History.ID != "" })
	if id := k.Ledger.InForce().History.ID; id != recorded.History {
		t.Errorf("the history is %q", id)
	}
	if highest, err := k.Highest(t.Context()); highest != recorded.Number || err != nil || k.MayWrite() {
		t.Errorf("highest %d, %v; may write: %v", highest, err, k.MayWrite())
	}
	core.SetFaults(adaptertest.Faults{Down: true})
	if _, err := k.Highest(t.Context()); !errors.Is(err, adapters.ErrUnavailable) {
		t.Errorf("without a reachable fence: %v", err)
	}
}

// silentFence is a core system whose calls for the generation never return.
type silentFence struct{ *adaptertest.SimCore }

func (silentFence) Generation(ctx context.Context) (adapters.Generation, error) {
	<-ctx.Done()
	return adapters.Generation{}, adapters.ErrUnknown
}

// TestPaymentsWithUnavailableFence: a region with a history starts and pays while its fence does not respond.
func TestPaymentsWithUnavailableFence(t *testing.T) {
	t.Parallel()
	nodes, core := newCoreNodes(t, 1)
	startAll(t, nodes...)
	awaitGeneration(t, core, 0)
	nodes[0].stop()
	nodes[0].deps.Core = silentFence{core}
	startAll(t, nodes...)
	payAtHome(t, nodes...)
}

// countConnections listens on loopback, and counts connections. It never responds, so a call stays due.
func countConnections(t *testing.T, count *atomic.Int64) string {
	t.Helper()
	l := must(net.Listen("tcp", "127.0.0.1:0"))
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			count.Add(1)
			context.AfterFunc(t.Context(), func() { _ = c.Close() })
		}
	}()
	return l.Addr().String()
}

// TestPracticeContactsNobody: a practice restore with the real configuration serves reads and says what it is.
// It connects neither to Kafka, the database nor a platform with waiting notices, which the real node all tries.
func TestPracticeContactsNobody(t *testing.T) {
	t.Parallel()
	var kafka, database, platform atomic.Int64
	nodes, _ := newCoreNodes(t, 1)
	p := nodes[0]
	h := &hospitals{keys: map[string]*caller{"clinic": newCaller(t, "clinic")}}
	h.nodes, h.child = nodes, personOf(beijing, newInsured(beijing, 2, "张二", ""))
	p.cfg.Notices.AllowLocal = true
	p.cfg.Platforms = []config.Platform{
		{KeyID: "clinic", Platform: "clinic", Public: h.keys["clinic"].public(), Roles: []string{"all"}},
	}
	startAll(t, p)
	address := "https://" + countConnections(t, &platform)
	admin := httptest.NewServer(p.node.Admin())
	defer admin.Close()
	program := command.Program{Stdout: io.Discard, Stderr: t.Output()}
	if err := program.Run(t.Context(), []string{"notices", "allow", "clinic", address, "--admin", admin.URL}); err != nil {
		t.Fatal(err)
	}
	c := h.dialAs("clinic", p)
	must(c.SetNoticeAddresses(t.Context(), client.AddressRequest{RequestID: "a", Addresses: []string{address}}))
	grant := h.createGrant(t, c, personOf(beijing, newInsured(beijing, 1, "张一", "")))
	until(t, "the real node calls the platform", func() bool { return platform.Load() > 0 })
	saved := p.copySnapshot()
	p.loseFolder()

	p.deps.Bus, p.deps.Core = nil, nil
	p.cfg.Kafka.Brokers = []string{countConnections(t, &kafka)}
	p.cfg.Adapter.Kind, p.cfg.Adapter.Postgres.ConnectionFile = config.AdapterPostgres, filepath.Join(p.f.dir, "db")
	p.cfg.Adapter.Postgres.Timeout = 100 * time.Millisecond
	connection := "postgres://gateway@" + countConnections(t, &database) + "/region"
	if err := os.WriteFile(p.cfg.Adapter.Postgres.ConnectionFile, []byte(connection), 0o600); err != nil {
		t.Fatal(err)
	}
	must(node.RestoreWith(p.cfg, saved, node.RestoreOptions{Practice: true}))
	called := platform.Load()
	p.start()
	until(t, "the practice serves reads", func() bool {
		_, err := c.Do(t.Context(), client.Request{Method: http.MethodGet, Path: "/v1/grants/" + grant})
		return err == nil
	})
	if r := p.readReadiness(); !r.hasWarning("this is a practice restore") {
		t.Errorf("readyz: %+v", r)
	}
	if _, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask"); !strings.Contains(string(body), "practice") {
		t.Errorf("status: %s", body)
	}
	p.stop()
	got := []int64{kafka.Load(), database.Load(), platform.Load() - called}
	if slices.Max(got) > 0 {
		t.Errorf("connections to Kafka, the database and the platform: %v", got)
	}

	p.loseFolder()
	must(node.RestoreWith(p.cfg, saved, node.RestoreOptions{}))
	p.start()
	until(t, "a real restore connects", func() bool { return kafka.Load() > 0 && database.Load() > 0 })
}
