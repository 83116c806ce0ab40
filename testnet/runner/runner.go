// Package runner starts and runs the testnet's federation: the embedded broker and nine gateway nodes. The nodes run in
// this process or in separate processes. No other part of the testnet may import the gateway's node package. The other
// parts use the API.
//
// The startup order is data directory, key modules, core systems, broker, nodes. A node that has its own process is
// restarted when it exits, and its new process ID is written to session.json. At shutdown the nodes stop before the
// broker, because they use it until they exit.
package runner

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/rpc"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/client/admin"
	"gongji/gateway/usage"
	"gongji/testnet/broker"
	"gongji/testnet/cores"
	"gongji/testnet/device"
	"gongji/testnet/narrate"
	"gongji/testnet/poll"
	"gongji/testnet/sandbox"
	"gongji/testnet/topology"
)

// Times for the start and the end.
const (
	readyWait  = 90 * time.Second // for all nodes to become ready
	readyPause = 50 * time.Millisecond
	readyAsk   = 2 * time.Second
	statusMax  = 1 << 20          // bytes of a node's status
	portsWait  = 10 * time.Second // for ports that a killed testnet still holds
	portsPause = 200 * time.Millisecond
	stopWait   = 10 * time.Second // a process that does not end by then is killed
)

// Errors of a start.
var (
	// ErrRunning: a federation runs in that folder or on those ports.
	ErrRunning = usage.Errorf("runner: a testnet is already running there")
	// ErrNotReady: a node or region did not become ready in time.
	ErrNotReady = usage.Errorf("runner: timed out waiting for readiness")
)

// Options says how the federation is started.
type Options struct {
	Dir       string
	Continue  bool // continue the federation in Dir if there is one; else make a new one
	Plan      topology.Plan
	Processes bool           // each node its own process; not for a sandbox
	Hooks     bool           // with Processes: the nodes obey Disturb
	Progress  io.Writer      // messages about the start, for people
	Self      string         // this program, for Processes
	Gateway   cores.Gateway  // the gateway's command line, for a plan with core systems
	Device    device.Options // keeps the regions' keys, if it names a library
}

// Federation is a running federation.
type Federation struct {
	o       Options
	plan    topology.Plan
	cores   *cores.Systems   // nil without them
	sandbox *sandbox.Sandbox // nil without one
	network *sandbox.Network // nil without a sandbox
	modules *device.Modules  // nil without a device
	ready   chan struct{}

	recovering bool // set before ready is closed

	mu     sync.Mutex
	pids   map[string]int
	down   map[string]bool      // see KeepDown
	inputs map[string]io.Writer // of the processes

	stops        map[string]context.CancelFunc // see StopNode
	stoppedUntil map[string]time.Time
	demo         string // see PublishDemo

	controls map[string]*rpc.Client
	clock    topology.Clock
	started  time.Time // when a node last started

	advancing sync.Mutex     // held during Advance
	leaders   map[string]int // the index of each region's last known leader, for Advance
	moving    sync.Mutex     // held while the clock is set
}

// New makes a federation that Run starts.
func New(o Options) *Federation {
	return &Federation{
		o: o, ready: make(chan struct{}), pids: map[string]int{}, down: map[string]bool{}, inputs: map[string]io.Writer{},
		stops: map[string]context.CancelFunc{}, stoppedUntil: map[string]time.Time{},
		controls: map[string]*rpc.Client{}, leaders: map[string]int{},
	}
}

// Ready is closed when every node is ready and session.json is written.
func (f *Federation) Ready() <-chan struct{} { return f.ready }

// StartedInRecovery reports whether a region's recovery was unfinished when the federation became ready.
func (f *Federation) StartedInRecovery() bool { return f.recovering }

// Run prepares the folder, and runs the federation until ctx ends; then it stops everything and returns nil. It is
// called once. Errors: ErrRunning, ErrNotReady, those of topology, and in a shared process those of a node.
func (f *Federation) Run(ctx context.Context) error {
	if f.o.Device.Library == "" {
		return f.prepareAndRun(ctx)
	}
	err := f.printProgress("The regions' keys are in the device of %s.", f.o.Device.Library)
	if err != nil {
		return err
	}
	if f.modules, err = device.New(ctx, f.o.Dir, f.o.Device); err != nil {
		return err
	}
	return errors.Join(f.prepareAndRun(ctx), f.modules.Close())
}

func (f *Federation) prepareAndRun(ctx context.Context) error {
	if err := f.prepareFolder(ctx); err != nil {
		return err
	}
	if err := f.openSandbox(); err != nil {
		return err
	}
	undo := f.shareMemory()
	defer undo()
	if err := f.startCores(ctx); err != nil {
		return err
	}
	// Nodes and broker have their own contexts, since the broker has to end after the nodes.
	outer, stopBroker := context.WithCancel(context.WithoutCancel(ctx))
	defer stopBroker()
	bus, broken := errgroup.WithContext(outer)
	if f.plan.Kafka == "" {
		if err := f.startBroker(bus, broken); err != nil {
			return err
		}
	} else if err := broker.CreateTopics(ctx, f.plan.Kafka, topology.Topics()); err != nil {
		return err
	}
	inner, stopNodes := context.WithCancel(ctx)
	defer stopNodes()
	context.AfterFunc(broken, stopNodes)
	err := f.runNodes(inner)
	stopBroker()
	return errors.Join(err, bus.Wait(), f.stopCores())
}

// prepareFolder makes the data folder or checks it, and waits for free ports.
func (f *Federation) prepareFolder(ctx context.Context) error {
	if err := CheckNotRunning(ctx, f.o.Dir); err != nil {
		return err
	}
	plan, ok, err := topology.ReadPlan(f.o.Dir)
	if err != nil && f.o.Continue {
		return err
	}
	f.plan = f.o.Plan
	anew := plan.Sandbox && f.plan.Sandbox // its core system has forgotten what the logs remember
	if ok && f.o.Continue && !anew && topology.IsComplete(f.o.Dir) {
		if err := f.adoptPlan(ctx, plan); err != nil {
			return err
		}
	} else if err := f.makeNew(ctx); err != nil {
		return err
	}
	return freePorts(ctx, f.plan)
}

// adoptPlan continues the folder's federation with its old plan, since its addresses stand in the nodes' logs. Error:
// topology.ErrOther if the options ask for another plan.
func (f *Federation) adoptPlan(ctx context.Context, made topology.Plan) error {
	asked := f.o.Plan
	if asked.Sandbox != made.Sandbox {
		return usage.Errorf("%w: a sandbox and a regular testnet cannot share a directory; choose another --data",
			topology.ErrOther)
	}
	if asked.Cores != made.Cores {
		return usage.Errorf("%w: --cores differs from the first start", topology.ErrOther)
	}
	if made.Device != (f.modules != nil) {
		return usage.Errorf("%w: use --sdf either at every start or at none, or choose another --data", topology.ErrOther)
	}
	if asked.Database != "" && asked.Database != made.CoreDatabase() {
		return usage.Errorf("%w: it uses --database %s; omit the flag, or choose another --data", topology.ErrOther,
			made.CoreDatabase())
	}
	if asked.BasePort != 0 && asked.BasePort != made.BasePort || asked.Kafka != "" && asked.Kafka != made.Kafka {
		return usage.Errorf("%w: it has base port %d and kafka %q", topology.ErrOther, made.BasePort, made.Kafka)
	}
	f.plan = made
	var err error
	if f.clock, err = topology.ReadClock(f.o.Dir); err != nil {
		return err
	}
	err = f.printProgress("Resuming the federation in %s.", f.o.Dir)
	if err == nil && f.clock.Ahead > 0 {
		err = f.printProgress("Today is %s.", f.clock.Today())
	}
	if err == nil && made.Device {
		err = f.modules.Resume(ctx, made)
	}
	return errors.Join(err, f.renewExpired(), f.giveInboxes())
}

func (f *Federation) makeNew(ctx context.Context) error {
	if f.plan.BasePort == 0 {
		f.plan.BasePort = topology.BasePort
	}
	if err := f.plan.Validate(); err != nil {
		return err
	}
	if err := cores.CheckDatabase(f.plan); err != nil { // before the folder remembers a database that cannot start
		return err
	}
	if err := f.printProgress("Creating a new federation in %s: keys, certificates, directory, people.",
		f.o.Dir); err != nil {
		return err
	}
	if err := topology.Clear(f.o.Dir); err != nil {
		return err
	}
	if f.modules != nil {
		return f.modules.Make(ctx, f.plan, f.morePeople()...)
	}
	return topology.Make(f.o.Dir, f.plan, time.Now(), f.morePeople()...)
}

// CheckNotRunning returns ErrRunning if a node of the folder's federation answers, since a new start would empty its
// folder.
func CheckNotRunning(ctx context.Context, dir string) error {
	session, err := topology.ReadSession(dir)
	if err != nil {
		return nil //nolint:nilerr // no session: nobody runs here
	}
	if session.Demo != "" && checkPage(ctx, session.Demo+"/demo/setup") == nil { // it may have stopped all nodes
		return usage.Errorf("%w: the demo page of %s responds", ErrRunning, dir)
	}
	for _, r := range session.Regions {
		for _, n := range r.Nodes {
			if checkPage(ctx, n.API+"/healthz") == nil {
				return usage.Errorf("%w: node %s of %s responds", ErrRunning, n.ID, dir)
			}
		}
	}
	return nil
}

// freePorts waits until every port can be listened on.
func freePorts(ctx context.Context, plan topology.Plan) error {
	var addresses []string
	if plan.Kafka == "" {
		addresses = append(addresses, plan.Brokers()...)
	}
	if plan.Cores {
		addresses = append(addresses, plan.CoreAddress())
	}
	for _, n := range plan.Nodes() {
		addresses = append(addresses, n.API, n.Admin, n.Peer)
		if plan.Sandbox && n.Region == sandbox.VisitRegion {
			addresses = append(addresses, n.InnerAPI())
		}
	}
	ctx, cancel := context.WithTimeout(ctx, portsWait)
	defer cancel()
	for _, address := range addresses {
		for {
			err := listenOnce(ctx, address)
			if err == nil {
				break
			}
			if !poll.Pause(ctx, portsPause) {
				return usage.Errorf("%w: the port of %s is in use (%w); try --base-port", ErrRunning, address, err)
			}
		}
	}
	return nil
}

func listenOnce(ctx context.Context, address string) error {
	l, err := (&net.ListenConfig{}).Listen(ctx, "tcp", address)
	if err != nil {
		return err
	}
	return l.Close()
}

func (f *Federation) startBroker(group *errgroup.Group, ctx context.Context) error { //nolint:revive // the group's own
	b := broker.New(broker.Config{
		Dir: topology.Layout{Dir: f.o.Dir}.Broker(), Addr: f.plan.Brokers()[0], Topics: topology.Topics(),
	})
	group.Go(func() error { return b.Run(ctx) })
	select {
	case <-b.Ready():
		return f.printProgress("Kafka (embedded) listens on %s.", f.plan.Brokers()[0])
	case <-ctx.Done():
		return group.Wait()
	}
}

// runNodes runs all nodes until ctx ends.
func (f *Federation) runNodes(ctx context.Context) error {
	group, ctx := errgroup.WithContext(ctx)
	if f.modules != nil {
		group.Go(func() error { return f.modules.Watch(ctx) })
	}
	run := f.runHere
	if f.o.Processes {
		run = f.supervise
	}
	for _, n := range f.plan.Nodes() {
		group.Go(func() error {
			return f.runStoppable(ctx, n.ID, func(life context.Context) error { return run(life, n) })
		})
	}
	group.Go(func() error {
		err := f.awaitReady(ctx)
		if err == nil {
			f.followMidnight(ctx)
		}
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the end came first, and its reason is told by whoever ended
		}
		return err
	})
	return group.Wait()
}

// awaitReady waits until every node is ready and every region has heard the others, and writes session.json.
func (f *Federation) awaitReady(ctx context.Context) error {
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, readyWait)
	defer cancel()
	for _, r := range topology.Regions() {
		nodes := f.nodesOf(r.Code)
		for _, n := range nodes {
			if err := awaitNode(ctx, n); err != nil {
				return err
			}
		}
		err := f.printProgress("%s %s %s: %d nodes ready after %.1f s.", r.Code, r.NameZH, r.Name, len(nodes),
			time.Since(start).Seconds())
		if err != nil {
			return err
		}
	}
	if err := f.awaitConnections(ctx); err != nil {
		return err
	}
	if err := errors.Join(f.importPeople(ctx), f.prepareSandbox(ctx)); err != nil {
		return err
	}
	if err := f.writeSession(); err != nil {
		return err
	}
	close(f.ready)
	return nil
}

// awaitConnections does not wait if a region is restored, because only its operators can connect it again.
func (f *Federation) awaitConnections(ctx context.Context) error {
	for _, r := range topology.Regions() {
		var status admin.Status
		if f.callAdmin(ctx, r.Code, "/admin/v1/status", nil, &status) == nil && status.Recovery != nil &&
			status.Recovery.Stage != admin.RecoveryFinished {
			f.recovering = true
			return f.printProgress("Region %s was restored. Finish its recovery: gateway recovery show --admin %s",
				r.Code, f.nodesOf(r.Code)[0].AdminURL())
		}
	}
	for _, r := range topology.Regions() {
		if err := f.awaitPeers(ctx, r.Code); err != nil {
			return err
		}
	}
	return f.printProgress("All regions are connected to each other.")
}

// awaitPeers waits until the region's leader has heard from every other region. Before that, a payment that needs
// one of them can be declined. This needs no traffic, because a new leader greets its peers.
func (f *Federation) awaitPeers(ctx context.Context, code string) error {
	for {
		for _, n := range f.plan.Nodes() {
			if n.Region == code && HearsAll(ctx, n) {
				return nil
			}
		}
		if !poll.Pause(ctx, readyPause) {
			return usage.Errorf("%w: region %s is not connected to its peer regions", ErrNotReady, code)
		}
	}
}

// HearsAll reports whether a node has heard all other regions; only leaders hear any.
func HearsAll(ctx context.Context, n topology.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, readyAsk)
	defer cancel()
	body, err := poll.Get(ctx, http.DefaultClient, n.AdminURL()+"/admin/v1/status")
	if err != nil {
		return false
	}
	var status struct {
		Peers []struct {
			Region    string    `json:"region"`
			Reachable bool      `json:"reachable"`
			Heard     time.Time `json:"heard"` // zero if not heard yet: a new leader first takes everybody for reachable
		} `json:"peers"`
	}
	err = errors.Join(json.NewDecoder(io.LimitReader(body, statusMax)).Decode(&status), body.Close())
	heard := 0
	for _, p := range status.Peers {
		if p.Region == topology.FourthRegion {
			continue // the fourth member has no nodes
		}
		if !p.Reachable || p.Heard.IsZero() {
			return false
		}
		heard++
	}
	return err == nil && heard == len(topology.Regions())-1
}

func awaitNode(ctx context.Context, n topology.Node) error {
	for {
		err := checkPage(ctx, n.APIURL()+"/readyz")
		if err == nil {
			return nil
		}
		if !poll.Pause(ctx, readyPause) {
			return usage.Errorf("%w: node %s (%w); see its log", ErrNotReady, n.ID, err)
		}
	}
}

// checkPage returns nil if a node answers with status 200.
func checkPage(ctx context.Context, url string) error {
	ctx, cancel := context.WithTimeout(ctx, readyAsk)
	defer cancel()
	body, err := poll.Get(ctx, http.DefaultClient, url)
	if err != nil {
		return err
	}
	return body.Close()
}

func (f *Federation) writeSession() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	session := topology.NewSession(f.plan, func(node string) int { return f.pids[node] })
	session.Demo, session.Today, session.Started = f.demo, f.clock.Today(), f.started
	if f.cores != nil {
		session.Cores = f.cores.Session()
	}
	return session.Write(topology.Layout{Dir: f.o.Dir}.Session())
}

func (f *Federation) printProgress(format string, args ...any) error {
	return narrate.Line(f.o.Progress, format, args...)
}
