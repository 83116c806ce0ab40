package sqlcore

// This file chooses the primary among the servers of a connection. Being writable proves nothing, because a former
// primary is writable again after a restart. The choice therefore follows the takeovers of takeover.go.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/internal/bilingual"
	"gongji/internal/loginpace"
)

const (
	// choiceAgeMax is how long a choice is used before the servers are compared again. It is shorter than a change of
	// the gateway's leader together with a restart of a server.
	choiceAgeMax = time.Second
	// graceTime is how long a call waits for other servers, or for a changed connection, while its own server works.
	graceTime = 500 * time.Millisecond
)

// Server is one server of a connection.
type Server struct {
	Address string
	Logins  *loginpace.Gate // is shared by all its pools
	// Open returns a pool, and connects to nothing. A pool for watching has one connection, and also accepts a standby.
	Open func(watching bool) (Database, error)
}

type server struct {
	address     string
	pool, watch Database
	taken       atomic.Bool // its last takeover is known to be its own
	seen        atomic.Pointer[sighting]
	looking     chan struct{} // closed when the last look has ended; guarded by serverList.turn
}

// sighting is the result of one look at a server.
type sighting struct {
	takeover

	server   *server
	instance string    // equal for two addresses of one server
	moved    time.Time // of its newest movement
	err      error     // nil if it is writable
	silent   bool
}

type choice struct {
	*sighting

	at time.Time
}

// serverList is a Database that uses one of its servers.
type serverList struct {
	c       *Core
	sources []Server
	servers []*server
	turn    chan struct{} // allows one comparison at a time
	chosen  atomic.Pointer[choice]
	rivals  atomic.Bool // several servers were writable at the last comparison
	looks   *background
}

func (c *Core) openServers(servers []Server) (*serverList, error) {
	l := &serverList{c: c, sources: servers, turn: make(chan struct{}, 1), looks: newBackground()}
	for _, s := range servers {
		pool, err := s.Open(false)
		if err != nil {
			return nil, errors.Join(err, l.Close())
		}
		watch, err := s.Open(true)
		if err != nil {
			return nil, errors.Join(err, pool.Close(), l.Close())
		}
		l.servers = append(l.servers, &server{address: s.Address, pool: pool, watch: watch})
	}
	return l, nil
}

func (l *serverList) Explain(err error) Fault { return l.servers[0].pool.Explain(err) }

func (l *serverList) Reset() {
	l.chosen.Store(nil)
	for _, s := range l.servers {
		s.pool.Reset()
	}
}

func (l *serverList) Close() error {
	l.looks.stop()
	var err error
	for _, s := range l.servers {
		err = errors.Join(err, s.pool.Close(), s.watch.Close())
	}
	return err
}

func (l *serverList) Begin(ctx context.Context, kind TxKind, limit time.Duration) (Tx, error) {
	writes, before := kind == TxDurable || kind == TxProbe, l.chosen.Load()
	s, err := l.choose(ctx, writes)
	if err != nil {
		return nil, err
	}
	if writes && !s.taken.Load() {
		err = l.takeOver(ctx, s, kind, limit)
	}
	var begun Tx
	if err == nil {
		begun, err = s.pool.Begin(ctx, kind, limit)
	}
	if err != nil && ctx.Err() == nil && before != nil {
		l.chosen.Store(nil)
		return nil, fmt.Errorf("%w: %w", ErrRetry, err) // another server may be the primary by now
	}
	return begun, err
}

// choose returns the primary. A single server is the operator's own choice, whatever it has missed.
func (l *serverList) choose(ctx context.Context, writes bool) (*server, error) {
	if len(l.servers) == 1 {
		return l.servers[0], nil
	}
	asked := time.Now()
	if last := l.chosen.Load(); last != nil && asked.Sub(last.at) < choiceAgeMax &&
		last.number >= l.c.takeovers.highest.Load() && (!writes || last.server.taken.Load()) {
		return last.server, nil
	}
	select {
	case l.turn <- struct{}{}:
		defer func() { <-l.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	last := l.chosen.Load()
	if last != nil && last.at.After(asked) {
		return last.server, nil
	}
	best, err := l.compare(ctx, last)
	if err != nil {
		l.chosen.Store(nil)
		return nil, err
	}
	if !best.isOf(best.server) {
		best.server.taken.Store(false)
	}
	l.chosen.Store(&choice{best, time.Now()})
	return best.server, nil
}

// compare looks at all servers at the same time. Once it has a primary, it does not wait for a server that was silent
// before.
func (l *serverList) compare(ctx context.Context, last *choice) (*sighting, error) {
	results, awaited := make(chan *sighting, len(l.servers)), map[*server]bool{}
	for _, s := range l.servers {
		if before := s.seen.Load(); before == nil || !before.silent {
			awaited[s] = true
		}
		if !l.startLook(ctx, s, last == nil || last.server == s, results) {
			return nil, ErrRetry // the list was replaced
		}
	}
	var seen []*sighting
	var grace <-chan time.Time
	for {
		select {
		case s := <-results:
			seen = append(seen, s)
			delete(awaited, s.server)
		case <-grace:
			clear(awaited)
		case <-ctx.Done():
			return nil, ctx.Err()
		}
		best, err := l.pick(seen)
		if len(seen) == len(l.servers) || err == nil && len(awaited) == 0 {
			l.rivals.Store(err == nil && slices.ContainsFunc(seen, best.isRival))
			return best, err
		}
		if err == nil && grace == nil && last != nil && last.server == best.server {
			grace = time.After(graceTime)
		}
	}
}

func (s *sighting) isRival(other *sighting) bool {
	return other.err == nil && other.instance != s.instance
}

// startLook sends a sighting of a server to results. It joins a look that is still running.
func (l *serverList) startLook(ctx context.Context, s *server, thorough bool, results chan<- *sighting) bool {
	joins := isOpen(s.looking)
	if !joins {
		s.looking = make(chan struct{})
	}
	done := s.looking
	return l.looks.start(ctx, func(ctx context.Context) {
		if !joins {
			s.seen.Store(l.look(ctx, s, thorough))
			close(done)
		}
		<-done
		results <- s.seen.Load()
	})
}

func (l *serverList) look(ctx context.Context, s *server, thorough bool) *sighting {
	ctx, cancel := context.WithTimeout(ctx, timeoutsPerCall*l.c.o.Timeout)
	defer cancel()
	began := time.Now()
	seen := l.readSighting(ctx, s.watch)
	if errors.Is(seen.err, ErrRetry) {
		seen = l.readSighting(ctx, s.watch)
	}
	l.c.takeovers.raise(ctx, seen.number)
	if thorough && errors.Is(seen.err, ErrReadOnly) { // a new connection to this address may reach a primary
		s.watch.Reset()
		seen = l.readSighting(ctx, s.pool)
		l.c.takeovers.raise(ctx, seen.number)
	}
	seen.server = s
	seen.silent = seen.err != nil && !errors.Is(seen.err, ErrReadOnly) && time.Since(began) > graceTime
	return seen
}

func (l *serverList) readSighting(ctx context.Context, pool Database) *sighting {
	begun, err := pool.Begin(ctx, TxLookup, min(firstBeginMax, l.c.o.Timeout))
	if err != nil {
		return &sighting{err: err}
	}
	ctx, cancel := context.WithTimeout(ctx, l.c.o.Timeout/2)
	defer cancel()
	defer begun.Close(ctx)
	t, seen := &tx{Tx: begun, c: l.c}, &sighting{}
	_, seen.err = t.queueServer()(ctx)
	if _, err = t.readRow(ctx, l.c.o.Instance, nil, &seen.instance); err == nil {
		seen.takeover, err = t.readTakeover(ctx)
	}
	if err == nil {
		_, err = t.readRow(ctx, l.c.sql.lastMoved, nil, &seen.moved)
	}
	if l.Explain(err).Text == "" { // missing tables and rights are left to the check, which explains them
		seen.err = cmp.Or(seen.err, err)
	}
	return seen
}

var errFormerPrimary = bilingual.Errorf("the server is writable, but another server has taken over since its data "+
	"was written: make it read-only and start the current primary, or list only the right server in the connection",
	"该服务器可写，但此后已有其他服务器接任主库：请将其设为只读并启动当前主库，或在连接串中只列出正确的服务器")

var errTwoPrimaries = bilingual.Errorf("two writable servers have each been used as the primary: make the wrong one "+
	"read-only, and reconcile with the core system",
	"两台可写的服务器都曾被用作主库：请将错误的一台设为只读，并与核心系统对账")

// pick returns the writable server with the last takeover. Among several, it prefers the one that has taken over, and
// then the one with the newest movement.
func (l *serverList) pick(seen []*sighting) (*sighting, error) {
	slices.SortFunc(seen, func(a, b *sighting) int {
		return slices.Index(l.servers, a.server) - slices.Index(l.servers, b.server)
	})
	var best *sighting
	highest := l.c.takeovers.highest.Load()
	for _, s := range seen {
		switch {
		case s.err != nil || s.number < highest:
		case best != nil && s.takeover != best.takeover:
			return nil, errTwoPrimaries
		case best == nil, !best.isOf(best.server) && (s.isOf(s.server) || s.moved.After(best.moved)):
			best = s
		}
	}
	if best != nil {
		return best, nil
	}
	var causes []string
	for _, s := range seen {
		if l.Explain(s.err).Login != "" || errors.As(s.err, new(*SQLError)) {
			return nil, s.err
		}
		causes = append(causes, s.server.address+": "+l.c.describe(cmp.Or(s.err, errFormerPrimary)))
	}
	return nil, bilingual.JoinedError(strings.Join(causes, "; "))
}

// isOpen reports whether a channel exists and is not closed yet.
func isOpen(done <-chan struct{}) bool {
	select {
	case <-done:
		return false
	default:
		return done != nil
	}
}

// background runs work that may outlast the call that started it, until stop.
type background struct {
	mu       sync.Mutex
	stopping chan struct{}
	running  sync.WaitGroup
}

func newBackground() *background { return &background{stopping: make(chan struct{})} }

// start reports whether it has started the work, which it does not after stop.
func (b *background) start(ctx context.Context, work func(context.Context)) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !isOpen(b.stopping) {
		return false
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	b.running.Go(func() {
		defer cancel()
		work(ctx)
	})
	b.running.Go(func() {
		select {
		case <-b.stopping:
			cancel()
		case <-ctx.Done():
		}
	})
	return true
}

// stop cancels all work and waits for it.
func (b *background) stop() {
	b.mu.Lock()
	if isOpen(b.stopping) {
		close(b.stopping)
	}
	b.mu.Unlock()
	b.running.Wait()
}
