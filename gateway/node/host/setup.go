package host

// This file runs the setup of a folder from gateway region create, join or restore.

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"

	"gongji/gateway/internal/cluster/setup"
	"gongji/internal/bilingual"
)

// Setup runs the setup that has begun in the folder dir, and returns nil when the folder is complete. It returns early
// if ctx ends. It opens its port with listen, closes it before it returns, and reports each missing step to waiting.
// command.Program.SetUpHosted implements it.
type Setup func(
	ctx context.Context, dir string, log *slog.Logger,
	listen func(ctx context.Context, addr string) (net.Listener, error), waiting func(reason string),
) error

// awaitSetup reports whether the node can start. A setup that is stopped has not failed, and can continue later.
func (r *region) awaitSetup(ctx context.Context) (bool, error) {
	dir := r.pathOf("")
	if r.host.setUp == nil || !setup.Folder(dir).InSetup() {
		return true, nil
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	watching.Go(func() {
		for pause(ctx, r.host.cfg.Interval) {
			if r.hasStopFile() || isMissing(dir) {
				stop()
			}
		}
	})
	log := r.host.logger.With(slog.String("region", r.code))
	err := r.host.setUp(ctx, dir, log, r.listenAsFounder, func(reason string) { r.setWaiting(ctx, reason) })
	if ctx.Err() != nil {
		return false, nil // the error only says that the setup was stopped
	}
	return err == nil, err
}

// setWaiting also ends the state failed. A setup that fails again before it waits is therefore logged only once.
func (r *region) setWaiting(ctx context.Context, reason string) {
	if r.readStatus().State != stateStarting {
		r.setState(ctx, stateStarting, nil, nil)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = reason
}

// listenAsFounder rejects a first node that nobody could reach through the host, while its plan can still be changed.
func (r *region) listenAsFounder(ctx context.Context, addr string) (net.Listener, error) {
	state, err := setup.Folder(r.pathOf("")).ReadState()
	switch d := state.Draft; {
	case err != nil:
		return nil, err
	case d == nil: // The setup has just been removed, which the founder reports.
	case d.Plan.Region != r.code:
		return nil, refuseName(d.Plan.Region)
	case r.host.ports[portOf(addr)] != nil && !strings.HasPrefix(d.Plan.Nodes[0].Host, r.code+"."):
		return nil, bilingual.Errorf("nodes: shared ports select the region by host name: write each hosted node as "+
			"ID=%s.HOST, and repeat gateway region create or restore",
			"共用端口按主机名区分统筹区：请将宿主进程中的各节点写作 ID=%s.主机名，并重新执行 gateway region create 或 restore",
			r.code)
	}
	return r.Listen(ctx, addr)
}
