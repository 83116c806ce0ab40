package host

// This file keeps the node of one region running, as a service manager does for a node with a process of its own.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"sync"
	"time"

	"gongji/gateway/node"
	"gongji/internal/bilingual"
)

// Files in a region's folder.
const (
	configName = "gateway.yaml"
	stopName   = "stop" // while it is there, the node does not run
)

// States of a region, as /regions shows them.
const (
	stateStarting = "starting"
	stateRunning  = "running" // it has been ready since its start
	stateStopped  = "stopped"
	stateFailed   = "failed"
)

var errDiskFailed = bilingual.Errorf("a write may still be in progress: repair the disk, then restart this process",
	"可能仍有未完成的写入：请修复磁盘后重启本进程")

var errFolderGone = bilingual.Errorf("the node's folder or data_dir was removed while the node was running: create a "+
	"file named stop, wait for the state stopped, put the folders back, then delete the stop file",
	"节点运行时其目录或 data_dir 被移走：请创建 stop 文件，待状态为 stopped 后放回目录，再删除 stop")

// region is the place of one region's node, whether that runs or not. It is the node's node.Host.
type region struct {
	host       *host
	code       string
	handOverAt time.Time // of the last attempt; only spreadLeaders uses it

	mu      sync.Mutex
	node    *node.Node // nil while none runs
	state   string
	since   time.Time
	failure string
	waiting string // what the node's setup waits for
}

func (r *region) pathOf(name string) string { return filepath.Join(r.host.cfg.Dir, r.code, name) }

func (r *region) hasStopFile() bool {
	_, err := os.Lstat(r.pathOf(stopName))
	return err == nil
}

// superviseNode returns when ctx ends, or when no node runs and the folder is gone.
func (r *region) superviseNode(ctx context.Context) {
	for wait := time.Duration(0); pause(ctx, wait) && !isMissing(r.pathOf("")); {
		wait = r.host.cfg.Interval
		if r.hasStopFile() {
			r.setState(ctx, stateStopped, nil, nil)
			continue
		}
		err := r.runNode(ctx)
		if err == nil {
			r.setState(ctx, stateStopped, nil, nil)
			continue
		}
		r.setState(ctx, stateFailed, nil, err)
		wait *= retryIntervals
		r.awaitOperator(ctx, err)
	}
}

// awaitOperator returns at once, unless another start would make the failure worse.
func (r *region) awaitOperator(ctx context.Context, failure error) {
	switch {
	case errors.Is(failure, errDiskFailed):
		<-ctx.Done()
	case errors.Is(failure, errFolderGone): // if all nodes began with empty folders, they would form a new region
		for pause(ctx, r.host.cfg.Interval) {
			if r.hasStopFile() || isMissing(r.pathOf("")) {
				return
			}
		}
	}
}

// runNode completes any setup, reads the configuration, and runs a node until it fails or is to stop.
func (r *region) runNode(ctx context.Context) error {
	if done, err := r.awaitSetup(ctx); !done {
		return err
	}
	defer r.releaseFolders()
	cfg, err := r.admitConfig()
	if err != nil {
		return err
	}
	var level slog.Level
	if err = level.UnmarshalText([]byte(cfg.Log.Level)); err != nil {
		return err
	}
	n, err := node.New(cfg, node.Deps{
		Logger: slog.New(slog.NewJSONHandler(r.host.output, &slog.HandlerOptions{Level: level})), Host: r,
		Listen: func(_, addr string) (net.Listener, error) { return r.Listen(ctx, addr) },

		ConfigFile: r.pathOf(configName), Output: r.host.output,
	})
	if err != nil {
		return err
	}
	return r.watchNode(ctx, n, locateMark(cfg))
}

// watchNode runs n, and stops it when the mark in its data_dir is gone: it would go on confirming payments into open
// files that no start finds again. The folder itself is no sign of that, since the node makes it anew for its archives.
func (r *region) watchNode(ctx context.Context, n *node.Node, mark string) error {
	var gone error
	r.setState(ctx, stateStarting, n, nil)
	running, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	ended := make(chan error, 1)
	go func() { ended <- n.RunGracefully(running) }()
	for ticks, ready := time.Tick(r.host.cfg.Interval), n.Ready(); ; {
		select {
		case <-ready:
			ready = nil
			r.setState(ctx, stateRunning, n, nil)
		case <-ticks:
			if gone = cmp.Or(gone, r.checkFolders(mark)); gone != nil {
				stop(node.ErrStopAtOnce)
			} else if r.hasStopFile() {
				stop(errors.New("the region's folder contains a stop file"))
			}
		case err := <-ended:
			if n.Log().HasDiskFailed() {
				err = errors.Join(err, errDiskFailed)
			}
			return errors.Join(cmp.Or(gone, r.checkFolders(mark)), err)
		}
	}
}

func (r *region) checkFolders(mark string) error {
	if isMissing(mark) || isMissing(r.pathOf("")) {
		return errFolderGone
	}
	return nil
}

// setState logs only a change, so that a wrong file is not reported again at each attempt.
func (r *region) setState(ctx context.Context, state string, n *node.Node, err error) {
	level, failure := slog.LevelInfo, ""
	if err != nil {
		level, failure = slog.LevelError, err.Error()
	}
	r.mu.Lock()
	changed := r.state != state || r.failure != failure
	r.node, r.state, r.failure, r.since, r.waiting = n, state, failure, time.Now(), ""
	r.mu.Unlock()
	if changed {
		r.host.logger.LogAttrs(ctx, level, "the state of a hosted region changed", slog.String("region", r.code),
			slog.String("state", state), slog.String("error", failure))
	}
}

// regionStatus is one entry of /regions.
type regionStatus struct {
	Region  string `json:"region"`
	State   string `json:"state"`
	Leads   bool   `json:"leads"`
	Leader  string `json:"leader"`
	Error   string `json:"error,omitempty"`
	Waiting string `json:"waiting,omitempty"`

	node *node.Node
}

func (r *region) readStatus() regionStatus {
	r.mu.Lock()
	s := regionStatus{Region: r.code, State: r.state, Error: r.failure, Waiting: r.waiting, node: r.node}
	r.mu.Unlock()
	if s.node != nil {
		lead, _ := s.node.Log().Leadership()
		s.Leads, s.Leader = lead.Leader, lead.LeaderID
	}
	return s
}

// Listen returns the region's share of a shared port, and on any other port a socket of its own.
func (r *region) Listen(ctx context.Context, addr string) (net.Listener, error) {
	if port := r.host.ports[portOf(addr)]; port != nil {
		return port.openRoute(r.code)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", addr)
}

// OfferToLead implements node.Host.
func (r *region) OfferToLead() (int, bool) {
	leaders := len(r.host.listLeaders())
	r.mu.Lock()
	defer r.mu.Unlock()
	return leaders, r.state == stateRunning && time.Since(r.since) >= steadyIntervals*r.host.cfg.Interval
}
