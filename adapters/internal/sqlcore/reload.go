package sqlcore

// This file follows changes of the connection, such as a new password. A changed connection is used only after it has
// passed the check of the start, so the file and the server can be changed in either order.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gongji/adapters"
)

const (
	// reloadEvery is the time between two readings of the connection while the database works.
	reloadEvery = time.Second
	// retrialEvery is the time between two logins with a rejected connection while the previous one works.
	retrialEvery = 30 * time.Second
)

// reloader is the Database of the last connection that has worked.
type reloader struct {
	c        *Core
	list     atomic.Pointer[serverList]
	rejected atomic.Bool
	denied   atomic.Bool // The server has rejected the login in use since the last reload.
	work     *background

	mu      sync.Mutex
	readAt  time.Time
	reading chan struct{} // closed when the last reload has ended

	// Only the running reload uses these.
	waiting []Server
	triedAt time.Time
}

func (r *reloader) Explain(err error) Fault { return r.list.Load().Explain(err) }

func (r *reloader) Reset() { r.list.Load().Reset() }

func (r *reloader) Close() error {
	r.work.stop()
	return r.list.Load().Close()
}

func (r *reloader) Begin(ctx context.Context, kind TxKind, limit time.Duration) (Tx, error) {
	r.refresh(ctx, false)
	list := r.list.Load()
	begun, err := list.Begin(ctx, kind, limit)
	if err != nil && !errors.Is(err, ErrRetry) {
		r.denied.CompareAndSwap(false, list.Explain(err).Login != "")
		r.refresh(ctx, true)
	}
	if err != nil && r.list.Load() != list {
		return nil, fmt.Errorf("%w: %w", ErrRetry, err)
	}
	return begun, err
}

// refresh starts a reload if one is due. It waits for its end if the connection in use is failing.
func (r *reloader) refresh(ctx context.Context, failing bool) {
	done := r.startReload(ctx, failing)
	if done == nil {
		return
	}
	var grace <-chan time.Time
	if !failing {
		grace = time.After(graceTime)
	}
	select {
	case <-done:
	case <-grace:
	case <-ctx.Done():
	}
}

// startReload returns nil if there is nothing to wait for.
func (r *reloader) startReload(ctx context.Context, failing bool) <-chan struct{} {
	r.mu.Lock()
	defer r.mu.Unlock()
	if !failing && (isOpen(r.reading) || time.Since(r.readAt) < reloadEvery) {
		return nil
	}
	if !isOpen(r.reading) {
		done := make(chan struct{})
		if r.work.start(ctx, func(ctx context.Context) { r.reload(ctx, failing, done) }) {
			r.reading, r.readAt = done, time.Now()
		}
	}
	return r.reading
}

func (r *reloader) reload(ctx context.Context, failing bool, done chan<- struct{}) {
	previous := r.list.Load()
	changed, err := r.c.o.ReadServers()
	if changed != nil {
		r.waiting = changed
	}
	if first, ok := previous.servers[0].pool.(unusable); ok && err != nil && err.Error() == first.cause.Error() {
		err = nil // Nothing has changed, and every call reports it.
	}
	if r.denied.Swap(false) { // The server may have changed to the waiting password.
		for _, s := range r.waiting {
			s.Logins.Hurry()
		}
	}
	if err == nil && r.waiting != nil && (changed != nil || failing || time.Since(r.triedAt) > retrialEvery) {
		err = r.tryWaiting(ctx)
	}
	if was := r.rejected.Swap(err != nil || r.waiting != nil); err != nil && (!was || changed != nil) {
		r.c.o.Logger.WarnContext(ctx, "the changed connection file cannot be used; the previous contents remain in use",
			slog.String("cause", r.c.describe(err)))
	}
	if close(done); r.list.Load() != previous {
		r.c.o.Logger.InfoContext(ctx, "reloaded the changed connection file")
		_ = previous.Close() // its running calls report their own errors
	}
}

func (r *reloader) tryWaiting(ctx context.Context) error {
	r.triedAt = time.Now()
	if err := r.c.tryServers(ctx, r.waiting); err != nil {
		return err
	}
	list, err := r.c.openServers(r.waiting)
	if err == nil {
		r.waiting = nil
		r.list.Store(list)
	}
	return err
}

// TryLogin repeats the check of the start on new connections, because open ones outlive a changed password. Unlike
// Probe, it writes nothing.
func (c *Core) TryLogin(ctx context.Context) error {
	c.connection.refresh(ctx, false)
	list := c.connection.list.Load()
	err := c.tryServers(ctx, list.sources)
	if err == nil {
		return nil
	}
	c.connection.denied.CompareAndSwap(false, errors.Is(err, errLogin))
	if c.connection.refresh(ctx, true); c.connection.list.Load() != list {
		return nil // The changed connection has just passed the same check.
	}
	return c.asUnavailable(err)
}

// tryServers checks servers with a separate Core, so that nothing is learned from a wrong database.
func (c *Core) tryServers(ctx context.Context, servers []Server) error {
	trial := &Core{o: c.o, sql: c.sql}
	trial.takeovers.highest.Store(c.takeovers.highest.Load())
	list, err := trial.openServers(servers)
	if err != nil {
		return err
	}
	trial.o.Database = list
	err = trial.ensureReady(ctx)
	if own := c.ownHistory.Load(); err == nil && own != nil {
		var g adapters.Generation
		if g, err = trial.Generation(ctx); err == nil && g.History != *own {
			err = errGenerationGone
		}
	}
	return errors.Join(err, list.Close())
}

// ListWarnings returns what operators should correct although the database may work. It names no address, and it does
// not wait for the database.
func (c *Core) ListWarnings() []string {
	c.connection.startReload(context.Background(), false)
	var warnings []string
	if c.connection.rejected.Load() {
		warnings = append(warnings, "credentials: the changed adapter."+c.o.Name+".connection_file cannot be used, so "+
			"its previous contents remain in use: see this node's log for the cause / "+
			"修改后的数据库连接文件不可用，仍在使用原内容：原因见本节点日志")
	}
	if c.connection.list.Load().rivals.Load() {
		warnings = append(warnings, "several servers of the core system's database are writable: make all except the "+
			"primary permanently read-only / 核心系统数据库有多台服务器可写：请将主库以外的服务器永久设为只读")
	}
	return warnings
}
