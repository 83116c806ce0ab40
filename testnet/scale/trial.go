package scale

// This file runs one region with its broker and its light peers, and reads figures from the region's leader.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/client"
	"gongji/testnet/hostile"
	"gongji/testnet/load"
	"gongji/testnet/poll"
	"gongji/testnet/probe"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

const (
	readyWait  = 3 * time.Minute
	readyPause = 200 * time.Millisecond
	pageMax    = 256 << 20 // bytes of a profile
)

// trial is one federation of a benchmark.
type trial struct {
	o     *Options
	wide  topology.Wide
	plan  topology.Plan
	dir   string
	nodes *runner.Federation

	crowd  *crowd
	api    *client.Client
	leader topology.Node

	captured, failed int // payments, as the clients counted them
}

// start makes the federation and runs it in group until ctx ends. It returns when the region has all grants.
func (t *trial) start(ctx context.Context, group *errgroup.Group) error {
	t.o.printf("Creating a region with %d peers.", t.wide.Peers)
	err := t.wide.Make(t.dir, t.plan, time.Now())
	if err != nil {
		return err
	}
	var addresses []string
	for _, n := range t.listNodes() {
		addresses = append(addresses, n.APIURL())
	}
	if t.api, err = client.New(client.Options{Nodes: addresses}); err != nil {
		return err
	}
	t.nodes = runner.New(runner.Options{Dir: t.dir, Plan: t.plan, Processes: true, Progress: t.o.Progress, Self: t.o.Self})
	theirs, own := listTopics(t.wide)
	listens := make(chan struct{})
	group.Go(func() error {
		return t.nodes.RunRegion(ctx, topology.WideRegion, append(theirs, own...), func() { close(listens) })
	})
	select {
	case <-listens:
	case <-ctx.Done():
		return ctx.Err()
	}
	if t.crowd, err = openCrowd(t.dir, t.wide, t.plan.Brokers()); err != nil {
		return err
	}
	group.Go(func() error { return errors.Join(t.crowd.run(ctx), t.crowd.close()) })
	return t.awaitReady(ctx)
}

func (t *trial) listNodes() []topology.Node { return t.plan.Nodes()[:topology.NodesPerRegion] }

// awaitReady waits until all nodes are ready, one of them leads, and the peers' messages are acknowledged.
func (t *trial) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, readyWait)
	defer cancel()
	for {
		err := t.findLeader(ctx)
		if err == nil {
			return nil
		}
		if !poll.Pause(ctx, readyPause) {
			return errors.Join(ctx.Err(), fmt.Errorf("scale: the region with %d peers is not ready: %w", t.wide.Peers, err))
		}
	}
}

var errNoLeader = errors.New("scale: the leader is missing or has changed during a measurement")

func (t *trial) findLeader(ctx context.Context) error {
	for _, n := range t.listNodes() {
		if _, err := readPage(ctx, n.APIURL()+"/readyz"); err != nil {
			return err
		}
	}
	if waiting, _ := t.crowd.count(); waiting > 0 {
		return fmt.Errorf("it has not acknowledged %d messages", waiting)
	}
	var err error
	for _, t.leader = range t.listNodes() {
		if _, err = t.readMetrics(ctx); err == nil {
			break
		}
	}
	return err
}

// killLeader kills the leader's process. The runner restarts it.
func (t *trial) killLeader() error {
	pid := t.nodes.PID(t.leader.ID)
	if pid == 0 {
		return errNoLeader
	}
	p, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return p.Kill()
}

// metrics has the value of each series, by its name with its labels.
type metrics map[string]float64

func (m metrics) sum(prefix string) float64 {
	total := 0.0
	for name, v := range m {
		if strings.HasPrefix(name, prefix) {
			total += v
		}
	}
	return total
}

// readMetrics reads the leader's metrics. Error: errNoLeader if that node does not lead.
func (t *trial) readMetrics(ctx context.Context) (metrics, error) {
	watch := hostile.NewWatch(topology.Session{Regions: []topology.SessionRegion{
		{Code: topology.WideRegion, Nodes: []topology.SessionNode{{ID: t.leader.ID, API: t.leader.APIURL()}}},
	}})
	m, err := watch.ReadCounters(ctx, region)
	delete(m, "") // the comments
	if err == nil && m["consensus_leader"] != 1 {
		err = errNoLeader
	}
	return m, err
}

// readFootprint reads what the leader keeps in memory, after a garbage collection.
func (t *trial) readFootprint(ctx context.Context) (Footprint, error) {
	page, err := readPage(ctx, t.leader.AdminURL()+"/debug/pprof/heap?gc=1&debug=1")
	if err != nil {
		return Footprint{}, err
	}
	var heap float64
	_, rest, _ := strings.Cut(string(page), "\n# HeapAlloc = ")
	if _, err = fmt.Sscan(rest, &heap); err != nil {
		return Footprint{}, fmt.Errorf("scale: read the size of the heap: %w", err)
	}
	m, err := t.readMetrics(ctx)
	return Footprint{HeapMiB: heap / (1 << 20), Series: len(m), Goroutines: int(m["go_goroutines"])}, err
}

// pay drives a load through some families. With measureCPU, the report has the leader's CPU time.
func (t *trial) pay(ctx context.Context, l load.Load, families []topology.Pair, measureCPU bool) (load.Report, error) {
	o := load.Options{Regions: map[string]load.API{topology.WideRegion: t.api}, Pairs: families, Progress: t.o.Progress}
	if measureCPU {
		leader := probe.New([]probe.Node{{API: t.leader.APIURL()}})
		defer leader.Close()
		o.Probe = leader
	}
	r, err := load.Measure(ctx, o, l)
	t.captured, t.failed = t.captured+int(r.CountedByClients), t.failed+r.Errors
	for _, sample := range r.ErrorSamples {
		t.o.printf("  A payment failed: %s", sample)
	}
	if err == nil && measureCPU {
		_, err = t.readMetrics(ctx)
	}
	return r, err
}

// checkCaptures compares the peers' captures with the clients' count. A failed payment may have been captured.
func (t *trial) checkCaptures() error {
	if _, n := t.crowd.count(); n < t.captured || n > t.captured+t.failed {
		return fmt.Errorf("%w: the peers captured %d holds, but the clients counted %d captured and %d failed payments",
			load.ErrFailed, n, t.captured, t.failed)
	}
	return nil
}

func readPage(ctx context.Context, url string) ([]byte, error) {
	body, err := poll.Get(ctx, http.DefaultClient, url)
	if err != nil {
		return nil, err
	}
	page, err := io.ReadAll(io.LimitReader(body, pageMax))
	return page, errors.Join(err, body.Close())
}
