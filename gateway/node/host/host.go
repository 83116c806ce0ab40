// Package host runs the nodes of many regions in one process. See docs/capacity.md.
//
// Each node is a complete node.Node with its own configuration, keys, files and TLS settings. The host starts and stops
// the nodes, routes connections by TLS server name, balances leadership, and collects the nodes' metrics. It decrypts
// nothing and makes no authorization decisions. A misrouted connection is therefore still subject to the checks of the
// node that receives it.
package host

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/federation"
	"gongji/gateway/config"
	"gongji/internal/bilingual"
)

// regionsMax is above the number of the country's pooling regions.
const regionsMax = 512

// Times, counted in config.Host.Interval.
const (
	retryIntervals  = 5  // before a node that has failed starts again
	steadyIntervals = 10 // a node has been up before it is offered as leader: one that keeps crashing never is
	pauseIntervals  = 30 // between two attempts to hand over one region, whose payments wait during each
)

type host struct {
	cfg    config.Host
	output io.Writer
	setUp  Setup // may be nil
	logger *slog.Logger
	ports  map[string]*sharedPort // by number; fixed before the first node starts
	work   sync.WaitGroup

	mu      sync.Mutex
	regions map[string]*region // by code
	folders map[string]string  // where running nodes write, and the code of each
}

// Run serves until ctx ends and all nodes have stopped. It fails only at its start, over its own settings, folder or
// listeners, never over a region. The log goes to output, which must be safe for concurrent use.
func Run(ctx context.Context, cfg config.Host, output io.Writer) error {
	return RunWithSetup(ctx, cfg, output, nil)
}

// RunWithSetup is like Run, and calls setUp for each folder in which a setup has begun. If setUp is nil, the host runs
// only complete folders.
func RunWithSetup(ctx context.Context, cfg config.Host, output io.Writer, setUp Setup) error {
	if err := cfg.Validate(); err != nil {
		return err
	}
	h := &host{
		cfg: cfg, output: output, setUp: setUp, logger: slog.New(slog.NewJSONHandler(output, nil)),
		ports: map[string]*sharedPort{}, regions: map[string]*region{}, folders: map[string]string{},
	}
	defer h.work.Wait()
	// The listeners outlive the nodes, which call each other while they finish their requests.
	listening, stopListening := context.WithCancel(context.WithoutCancel(ctx))
	defer stopListening()
	if err := h.openListeners(listening); err != nil {
		return bilingual.Errorf("host: %w: free the port, or change --listen or --monitor",
			"请释放端口，或修改 --listen、--monitor", err)
	}
	var nodes sync.WaitGroup
	if err := h.addRegions(ctx, &nodes); err != nil {
		return err
	}
	h.work.Go(func() { h.reportStart(ctx) })
	h.work.Go(func() { h.spreadLeaders(ctx) })
	for failed := false; pause(ctx, cfg.Interval); {
		err := h.addRegions(ctx, &nodes)
		if err != nil && !failed {
			h.logger.ErrorContext(ctx, "failed to add regions; the running regions continue", slog.Any("error", err))
		}
		failed = err != nil
	}
	nodes.Wait()
	return nil
}

// pause returns false if ctx ends first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}

func (h *host) openListeners(ctx context.Context) error {
	for _, addr := range h.cfg.Listen {
		l, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
		if err != nil {
			return err
		}
		port := &sharedPort{socket: l, logger: h.logger, routes: map[string]*route{}}
		h.ports[portOf(addr)] = port
		h.work.Go(func() { port.acceptConnections(ctx) })
	}
	return h.openMonitor(ctx)
}

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // a listener that is not configured has none
	return port
}

// addRegions looks after every new folder that is named by a region's code. After an error it has added none.
func (h *host) addRegions(ctx context.Context, nodes *sync.WaitGroup) error {
	entries, err := os.ReadDir(h.cfg.Dir)
	if err != nil {
		return bilingual.Errorf("host: %w: check --dir and its permissions", "请检查 --dir 及其权限", err)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	entries = slices.DeleteFunc(entries, func(e os.DirEntry) bool {
		return !federation.Region(e.Name()).Valid() || h.regions[e.Name()] != nil
	})
	if len(h.regions)+len(entries) > regionsMax {
		return bilingual.Errorf("host: more than %d regions: move some to another host", "超过 %d 个统筹区：请分到其他主机",
			regionsMax)
	}
	for _, e := range entries {
		r := &region{host: h, code: e.Name(), state: stateStarting}
		h.regions[r.code] = r
		nodes.Go(func() {
			r.superviseNode(ctx)
			h.mu.Lock()
			defer h.mu.Unlock()
			delete(h.regions, r.code)
		})
	}
	return nil
}

// listRegions returns the regions in the order of their codes.
func (h *host) listRegions() []*region {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.SortedFunc(maps.Values(h.regions), func(a, b *region) int { return strings.Compare(a.code, b.code) })
}

func isMissing(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, os.ErrNotExist)
}
