//go:build integration && unix

package scenario_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gongji/federation/federationtest/realkafka"
	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/internal/freeport"
	"gongji/internal/leaktest"
	"gongji/testnet/broker"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// The visit region, and the beneficiary's home.
const (
	markedVisit = "310000"
	markedHome  = "110000"
)

// gatewayProcesses is a federation of gateway processes as regions run them, each built from gateway/main.go.
type gatewayProcesses struct {
	t        *testing.T
	dir      string
	bin      string
	nodes    []topology.Node
	scenario *leaktest.Scenario
	search   *leaktest.LeakSearch
	direct   *http.Client // without keep-alive, since a connection's buffers keep what was sent last
	pids     map[string]int
	stop     []func()
	opened   map[string]uint64 // by region: log index at which the persons had accounts
}

// prepareGateways makes a federation whose nodes allow core dumps, and take snapshots and close archives early.
func prepareGateways(t *testing.T, kafka string) *gatewayProcesses {
	t.Helper()
	p := &gatewayProcesses{
		t: t, dir: filepath.Join(t.TempDir(), "net"), pids: map[string]int{}, opened: map[string]uint64{},
		direct: &http.Client{Transport: &http.Transport{DisableKeepAlives: true}},
	}
	plan := topology.Plan{BasePort: freeport.Base(t), Kafka: kafka, LoadAccounts: loadPairs}
	if err := topology.Make(p.dir, plan, time.Now()); err != nil {
		t.Fatal(err)
	}
	p.nodes = plan.Nodes()
	for _, n := range p.nodes {
		p.tuneConfig(topology.Layout{Dir: p.dir}.Config(n.ID))
	}
	return p
}

// startPrograms builds the gateway and starts nine processes. With GODEBUG=clobberfree the garbage collector
// overwrites freed memory, so a dump shows only what the program still holds. The shared gateway does not serve here,
// because gdb needs the runtime's debug information.
func startPrograms(t *testing.T, brokers string) *gatewayProcesses {
	t.Helper()
	bin := filepath.Join(t.TempDir(), "gateway")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", bin, "gongji/gateway").CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	p := prepareGateways(t, brokers)
	p.bin = bin
	if err := broker.CreateTopics(t.Context(), brokers, topology.Topics()); err != nil {
		t.Fatal(err)
	}
	layout := topology.Layout{Dir: p.dir}
	for _, n := range p.nodes {
		p.startNode(bin, n, layout)
	}
	return p
}

func (p *gatewayProcesses) tuneConfig(path string) {
	p.t.Helper()
	c, err := config.Read(path)
	if err != nil {
		p.t.Fatal(err)
	}
	c.CoreDumps, c.Log.Level, c.Evidence.ArchiveMessages = true, "debug", 4
	c.Tuning.SnapshotEntries, c.Tuning.TrailingEntries = 16, 16
	raw, err := c.Encode()
	if err == nil {
		err = os.WriteFile(path, raw, 0o600)
	}
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *gatewayProcesses) startNode(bin string, n topology.Node, layout topology.Layout) {
	p.t.Helper()
	out, err := os.Create(layout.Log(n.ID)) // standard output and error
	if err != nil {
		p.t.Fatal(err)
	}
	cmd := exec.Command(bin, "--config", layout.Config(n.ID))
	// Without MALLOC_ARENA_MAX the C library reserves 64 MiB for each thread, which a dump writes out as zeros.
	cmd.Env = append(os.Environ(), "GODEBUG=clobberfree=1", "MALLOC_ARENA_MAX=1")
	cmd.Stdout, cmd.Stderr = out, out
	if err = cmd.Start(); err != nil {
		p.t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- errors.Join(cmd.Wait(), out.Close()) }()
	p.pids[n.ID] = cmd.Process.Pid
	once := false
	end := func() {
		if once {
			return
		}
		once = true
		_ = cmd.Process.Signal(syscall.SIGTERM)
		select {
		case err := <-ended:
			if err != nil {
				p.t.Errorf("%s: %v", n.ID, err)
			}
		case <-time.After(endMax):
			_ = cmd.Process.Kill()
			p.t.Errorf("%s did not end: %v", n.ID, <-ended)
		}
	}
	p.stop = append(p.stop, end)
	p.t.Cleanup(end)
}

// playScenario opens accounts for persons with random names and numbers, and plays the scenario of package leaktest.
func (p *gatewayProcesses) playScenario() {
	p.t.Helper()
	cast := leaktest.NewTestPersons(markedVisit, markedHome)
	p.search = leaktest.NewLeakSearch(cast.Child.MaskNumber(), cast.ClearTexts()...)
	listening := &http.Client{Transport: &leaktest.AnswerSearch{Search: p.search, Next: p.direct.Transport}}
	apis := map[string]*client.Client{}
	for _, r := range topology.Regions() {
		var nodes []string
		for _, n := range p.nodes {
			if n.Region == r.Code {
				nodes = append(nodes, n.APIURL())
				p.awaitReady(n)
			}
		}
		c, err := client.New(client.Options{Nodes: nodes, HTTP: listening})
		if err != nil {
			p.t.Fatal(err)
		}
		apis[r.Code] = c
	}
	for _, code := range []string{markedVisit, markedHome} {
		p.awaitPeers(code)
		people, err := json.Marshal(config.People{People: cast.AccountsIn(code)})
		if err != nil {
			p.t.Fatal(err)
		}
		awaitCondition(p.t, "the marked persons have accounts in "+code, func(ctx context.Context) bool {
			for _, n := range p.nodesOf(code) {
				if status, err := p.askNode(ctx, "http://"+n.Admin, http.MethodPost, "/admin/v1/people", people); err == nil &&
					status == http.StatusNoContent {
					return true
				}
			}
			return false
		})
		p.opened[code] = p.readLogState(p.t.Context(), p.nodesOf(code)[0]).AppliedIndex
	}
	p.scenario = &leaktest.Scenario{
		Persons: cast, Visit: apis[markedVisit], Home: apis[markedHome],
		Raw: func(ctx context.Context, method, path, body string) (int, error) {
			return p.askNode(ctx, p.nodesOf(markedVisit)[0].APIURL(), method, path, []byte(body))
		},
	}
	if err := p.scenario.PlayAll(p.t.Context()); err != nil {
		p.t.Fatal(err)
	}
}

// nodesOf returns a region's nodes.
func (p *gatewayProcesses) nodesOf(code string) []topology.Node {
	return slices.DeleteFunc(slices.Clone(p.nodes), func(n topology.Node) bool { return n.Region != code })
}

func (p *gatewayProcesses) awaitReady(n topology.Node) {
	p.t.Helper()
	awaitCondition(p.t, n.ID+" is ready", func(ctx context.Context) bool {
		status, err := p.askNode(ctx, n.APIURL(), http.MethodGet, "/readyz", nil)
		return err == nil && status == http.StatusOK
	})
}

// awaitPeers waits until a region has heard from both peers. It uses their inboxes only after all nodes have started.
func (p *gatewayProcesses) awaitPeers(code string) {
	p.t.Helper()
	awaitCondition(p.t, code+" has heard from its peers", func(ctx context.Context) bool {
		return slices.ContainsFunc(p.nodesOf(code), func(n topology.Node) bool { return runner.HearsAll(ctx, n) })
	})
}

// askNode sends a request to a node, and searches the answer.
func (p *gatewayProcesses) askNode(ctx context.Context, base, method, path string, body []byte) (int, error) {
	r, err := http.NewRequestWithContext(ctx, method, base+path, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	answer, err := p.direct.Do(r)
	if err != nil {
		return 0, err
	}
	said, err := io.ReadAll(answer.Body)
	if p.search != nil {
		p.search.Search("answers", fmt.Sprintf("%s with status %d", method, answer.StatusCode), said)
	}
	return answer.StatusCode, errors.Join(err, answer.Body.Close())
}

// logState is the state of a node's log, as the operators' API shows it.
type logState struct {
	State        string `json:"state"`
	AppliedIndex uint64 `json:"applied_index"`
	Snapshot     uint64 `json:"snapshot"`
}

func (p *gatewayProcesses) readLogState(ctx context.Context, n topology.Node) logState {
	p.t.Helper()
	var status struct {
		Log logState `json:"log"`
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.Admin+"/admin/v1/status", nil)
	if err != nil {
		p.t.Fatal(err)
	}
	answer, err := p.direct.Do(r)
	if err != nil {
		p.t.Fatal(err)
	}
	if err = errors.Join(json.NewDecoder(answer.Body).Decode(&status), answer.Body.Close()); err != nil {
		p.t.Fatal(err)
	}
	return status.Log
}

// Sizes of the requests that overwrite buffers: a body that goes on to the leader, and headers.
const (
	longBody        = 60 << 10
	longHeader      = 12 << 10
	overwriteRounds = 4
)

// overwriteBuffers overwrites the buffers of a region's connections, which keep the last requests until new ones come.
// It does not touch anything else that the nodes hold.
func (p *gatewayProcesses) overwriteBuffers(code string) {
	p.t.Helper()
	long := []byte(`{"payer":"` + strings.Repeat("x", longBody) + `"}`)
	for range overwriteRounds {
		for _, n := range p.nodesOf(code) {
			if _, err := p.askNode(p.t.Context(), n.APIURL(), http.MethodPost, "/v1/grants/search", long); err != nil {
				p.t.Fatal(err)
			}
		}
	}
	for _, n := range p.nodesOf(code) {
		// each garbage collection empties the pools of buffers, except the buffer of the request itself
		for range overwriteRounds {
			r, err := http.NewRequestWithContext(p.t.Context(), http.MethodGet, "http://"+n.Admin+"/debug/pprof/heap?gc=1", nil)
			if err != nil {
				p.t.Fatal(err)
			}
			r.Header.Set("Padding", strings.Repeat("x", longHeader))
			answer, err := p.direct.Do(r)
			if err != nil {
				p.t.Fatal(err)
			}
			profile, err := io.ReadAll(answer.Body)
			if err = errors.Join(err, answer.Body.Close()); err != nil || answer.StatusCode != http.StatusOK {
				p.t.Fatalf("%s: %s, %v", n.ID, answer.Status, err)
			}
			p.search.Search("profiles", n.ID, profile)
		}
	}
}

// listWitnesses returns the nodes through which persons have come: both leaders, and the node that was asked first.
func (p *gatewayProcesses) listWitnesses() []topology.Node {
	return slices.DeleteFunc(slices.Concat(p.nodesOf(markedVisit), p.nodesOf(markedHome)), func(n topology.Node) bool {
		return p.readLogState(p.t.Context(), n).State != "leader" && n.ID != p.nodesOf(markedVisit)[0].ID
	})
}

// dumpsMax is how often a process is dumped while something clear is found. During a dump the process stands still, so
// another node becomes leader and reads the inbox again. A text that is found once may have been in use; one that is
// found every time is kept.
const dumpsMax = 3

// searchMemory searches the memory of a running process.
func (p *gatewayProcesses) searchMemory(n topology.Node) *leaktest.LeakSearch {
	p.t.Helper()
	var h *leaktest.LeakSearch
	for range dumpsMax {
		p.awaitReady(n)
		p.overwriteBuffers(n.Region)
		h = leaktest.NewLeakSearch(p.scenario.Persons.Child.MaskNumber(), p.scenario.Persons.ClearTexts()...)
		if p.searchDump(h, n, filepath.Join(p.t.TempDir(), "core")); h.CountClear("core") == 0 {
			break
		}
	}
	return h
}

// searchDump makes a core dump of a running process with gdb, and searches it.
func (p *gatewayProcesses) searchDump(h *leaktest.LeakSearch, n topology.Node, base string) {
	p.t.Helper()
	pid := strconv.Itoa(p.pids[n.ID])
	if said, err := exec.CommandContext(p.t.Context(), "gcore", "-o", base, pid).CombinedOutput(); err != nil {
		p.t.Fatalf("gcore: %v: %s", err, said)
	}
	path := base + "." + pid
	heap := readHeap(p.t, p.bin, path)
	if err := errors.Join(h.SearchCore("core", n.ID, path, heap.holdsObject), os.Remove(path)); err != nil {
		p.t.Error(err)
	}
}

// awaitArchives waits until a node has an archive of evidence, and a snapshot that includes the persons.
func (p *gatewayProcesses) awaitArchives(n topology.Node) {
	p.t.Helper()
	awaitCondition(p.t, n.ID+" has an archive of evidence", func(context.Context) bool {
		found, err := filepath.Glob(filepath.Join(topology.Layout{Dir: p.dir}.Node(n.ID), "data", "evidence", "*.seal"))
		return err == nil && len(found) > 0
	})
	awaitCondition(p.t, n.ID+" has a snapshot", func(ctx context.Context) bool {
		return p.readLogState(ctx, n).Snapshot >= p.opened[n.Region]
	})
}

// TestMarkedOnRealKafka: nine gateway processes on a real Kafka play the whole scenario of package leaktest. No
// name or number is found in clear in the memory of the running processes, on the nodes' disks, in their output, or on
// the broker's disk.
func TestMarkedOnRealKafka(t *testing.T) {
	kafka, err := realkafka.Start(t.Context(), filepath.Join(t.TempDir(), "kafka"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := kafka.Kill(); err != nil {
			t.Error(err)
		}
	})
	p := startPrograms(t, kafka.Addr())
	p.playScenario()
	for _, n := range slices.Concat(p.nodesOf(markedVisit), p.nodesOf(markedHome)) {
		p.awaitArchives(n)
	}
	cores := 0
	var held []string
	for _, n := range p.listWitnesses() {
		h := p.searchMemory(n)
		cores += h.CountControl("core")
		held = append(held, h.Findings()...)
	}
	if cores == 0 {
		t.Error("not even the masked number is in the dumps")
	}
	for _, end := range p.stop {
		end()
	}
	if err := kafka.Kill(); err != nil {
		t.Error(err)
	}
	if err := p.search.SearchFiles(p.dir); err != nil {
		t.Fatal(err)
	}
	// a parcel's header has both
	lanes := leaktest.NewLeakSearch(markedVisit+markedHome, p.scenario.Persons.ClearTexts()...)
	if err := lanes.SearchFiles(filepath.Dir(kafka.Log())); err != nil {
		t.Fatal(err)
	}
	for _, found := range slices.Concat(held, p.search.Findings(), lanes.Findings()) {
		t.Error(found)
	}
	for _, place := range []string{"log", "state", "snapshots", "tables", "answers", "evidence"} {
		t.Logf("%s: the masked number is in %d pieces", place, p.search.CountControl(place))
		if p.search.CountControl(place) == 0 && place != "evidence" { // archives have only digests of persons
			t.Errorf("not even the masked number is in the %s", place)
		}
	}
	if lanes.CountControl("files") == 0 {
		t.Errorf("no parcel stands on the broker's disk: %d pieces", lanes.CountPieces())
	}
}

// TestMarkedOnEmbeddedBroker: the same on the testnet's own broker, whose topics are in the data folder.
func TestMarkedOnEmbeddedBroker(t *testing.T) {
	p := prepareGateways(t, "")
	r := startTestnet(t, p.dir)
	p.playScenario()
	for _, n := range slices.Concat(p.nodesOf(markedVisit), p.nodesOf(markedHome)) {
		p.awaitArchives(n)
	}
	r.endTestnet(t)
	if err := p.search.SearchFiles(p.dir); err != nil {
		t.Fatal(err)
	}
	lanes := leaktest.NewLeakSearch(markedVisit+markedHome, p.scenario.Persons.ClearTexts()...)
	if err := lanes.SearchFiles(topology.Layout{Dir: p.dir}.Broker()); err != nil {
		t.Fatal(err)
	}
	p.search.Search("printed", "the testnet", []byte(r.output.String()))
	for _, found := range append(p.search.Findings(), lanes.Findings()...) {
		t.Error(found)
	}
	if lanes.CountControl("files") == 0 || p.search.CountControl("state") == 0 {
		t.Errorf("%d parcels, %d records with the masked number", lanes.CountControl("files"), p.search.CountControl("state"))
	}
}
