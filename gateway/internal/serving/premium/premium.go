// Package premium collects the annual premiums of a region's insured people from their relatives' accounts. It
// runs on the leader.
//
// Package visit stores the state of every premium. There is one premium for each person, purpose and year. This
// package does the work that needs a clock or an external call. It proposes the next step of the collection season,
// checks with an external core system whether a premium is paid, registers paid premiums there, and starts the
// payments. Any leader can safely retry any step, because each attempt has one request ID and one reference.
package premium

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/service"
)

// Times and bounds of the leader's part.
const (
	lookInterval = time.Second      // how often the seasons are looked at
	peerInterval = 5 * time.Second  // how often queued questions are put to other regions
	stepsMost    = 16               // commands for one purpose at one look: with ledger's bounds some hundred persons
	coreCall     = 10 * time.Second // one call to a core outside
	workers      = 8                // premiums worked on at the same time
	queueMax     = 1024             // premiums waiting for a worker; what is beyond wakes again by the log
)

// Starter begins the payment of a premium; package service has the implementation.
type Starter interface {
	BeginPremium(ctx context.Context, o service.PremiumOrder) (code.Code, error)
	CheckPeer(ctx context.Context, c ledger.PeerCheck) (bool, error)
}

var _ Starter = (*service.Service)(nil)

// Deps are what a Collector works with.
type Deps struct {
	Log     consensus.Log
	Ledger  *ledger.Ledger
	Service Starter
	Vault   *vault.Vault
	Core    adapters.Core // nil where the region keeps a Book: then its log is the register of what is paid
	// CheckCore returns an error while Core must not be used. It is optional.
	CheckCore func(ctx context.Context) error
	Now       func() time.Time
	Logger    *slog.Logger
	Metrics   *Metrics
}

// Collector is the leader's part of the collection. Safe for concurrent use.
type Collector struct {
	Deps
	register adapters.Premiums // nil: the Book's region, or a core that takes no premiums

	term atomic.Pointer[term] // nil on a node that does not lead
}

// term is the work of one leadership.
type term struct {
	c     *Collector
	queue chan string
	mu    sync.Mutex
	known map[string]bool // in the queue
}

// New checks Deps and makes a Collector. It starts nothing.
func New(d Deps) (*Collector, error) {
	if d.Log == nil || d.Ledger == nil || d.Service == nil || d.Vault == nil || d.Now == nil || d.Logger == nil ||
		d.Metrics == nil {
		return nil, errors.New("premium: a required field of Deps is missing")
	}
	c := &Collector{Deps: d}
	if d.Core != nil && d.Core.Capabilities().Premiums {
		register, ok := d.Core.(adapters.Premiums)
		if !ok {
			return nil, errors.New("premium: the core system reports that it supports premiums, but its adapter does not " +
				"implement them")
		}
		c.register = register
	}
	return c, nil
}

// Run does the leader's part whenever this node leads, until ctx ends.
func (c *Collector) Run(ctx context.Context) error { return leader.Run(ctx, c.Log, c.workAsLeader) }

// workAsLeader does the work of one leadership. Its errors are faults of the state.
func (c *Collector) workAsLeader(ctx context.Context) error {
	g, work := errgroup.WithContext(ctx)
	t := &term{c: c, queue: make(chan string, queueMax), known: map[string]bool{}}
	c.term.Store(t)
	defer c.term.Store(nil)
	g.Go(t.queueOpenPremiums)
	g.Go(func() error { return t.collectSeasons(work) })
	g.Go(func() error { return t.checkPeers(work) })
	for range workers {
		g.Go(func() error { return t.workQueue(work) })
	}
	return g.Wait()
}

// CatchUp takes the steps of the seasons that are due, without waiting for the timer. It returns an error while
// premiums are being collected, and on a node that does not lead.
func (c *Collector) CatchUp(ctx context.Context) error {
	t := c.term.Load()
	if t == nil {
		return errors.New("the leader is not collecting premiums")
	}
	for _, p := range policy.PremiumPurposes() {
		err := t.collectSeason(ctx, p)
		s, unread := leader.ReadOwnState(c.Log, c.Ledger, func(v ledger.View) (*ledger.SeasonRecord, error) {
			return v.Season(p)
		})
		if err = errors.Join(err, unread); err != nil {
			return err
		}
		_, step := ledger.NextSeasonStep(c.Ledger.InForce().Rules, p, s, c.Now())
		if step != ledger.SeasonIdle || s != nil && s.Open > 0 {
			return errors.New("premiums are being collected")
		}
	}
	return nil
}

// Notify is told by the ledger, on every node, what was applied. It does not block.
func (c *Collector) Notify(e ledger.Effects) {
	t := c.term.Load()
	if t == nil {
		return
	}
	for _, key := range e.Premiums {
		t.queuePremium(key)
	}
}

// queuePremium queues a premium that waits for the leader. If the queue is full, the log queues it again at its next
// deadline.
func (t *term) queuePremium(key string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.known[key] {
		return
	}
	select {
	case t.queue <- key:
		t.known[key] = true
	default:
	}
}

// queueOpenPremiums queues the premiums that the leader before has not finished.
func (t *term) queueOpenPremiums() error {
	return t.c.Log.ReadStale(func(r consensus.Reader) error {
		for _, key := range t.c.Ledger.View(r).DuePremiums() {
			t.queuePremium(key)
		}
		return nil
	})
}

// collectSeasons proposes the steps of the collection, for each purpose, while the log has something to do.
func (t *term) collectSeasons(ctx context.Context) error {
	defer t.c.Metrics.clearSeasons()
	for ; ctx.Err() == nil; leader.Pause(ctx, lookInterval) {
		for _, p := range policy.PremiumPurposes() {
			if err := t.collectSeason(ctx, p); err != nil {
				return err
			}
		}
		if err := t.reportPremiums(ctx); err != nil {
			return err
		}
	}
	return nil
}

// checkPeers works through the queued questions, one page at a time, until ctx ends.
func (t *term) checkPeers(ctx context.Context) error {
	for after := ""; ctx.Err() == nil; leader.Pause(ctx, peerInterval) {
		checks, err := leader.ReadOwnState(t.c.Log, t.c.Ledger, func(v ledger.View) ([]ledger.PeerCheck, error) {
			return v.PeerChecks(after)
		})
		if err != nil {
			return err
		}
		after = ""
		var silent federation.Region // the page is sorted by region
		for _, c := range checks {
			if after = c.Key; c.Region == silent || t.c.Ledger.InForce().History.InRecovery() {
				continue
			}
			found, failed := t.c.Service.CheckPeer(ctx, c)
			if failed != nil || !t.propose(ctx, ledger.EncodeCommand(&ledger.EndPeerCheck{Key: c.Key, Found: found})) {
				silent = c.Region
			}
		}
	}
	return nil
}

// reportPremiums reports premiums that were paid here to the persons' homes. A home without an inbox may run a release
// that would drop the report, so that one waits.
func (t *term) reportPremiums(ctx context.Context) error {
	homes, err := leader.ReadOwnState(t.c.Log, t.c.Ledger, func(v ledger.View) ([]federation.Region, error) {
		return v.HomesOfUnreportedPremiums(), nil
	})
	for _, home := range homes {
		if t.c.Ledger.InForce().ByInbox(home) {
			t.propose(ctx, ledger.EncodeCommand(&ledger.ReportPremiums{Home: home}))
		}
	}
	return err
}

func (t *term) collectSeason(ctx context.Context, p policy.Purpose) error {
	data := ledger.EncodeCommand(&ledger.CollectPremiums{Purpose: p})
	job := leader.BeginJob(t.c.Log, "collection of premiums", "代缴保费") // The status reads its progress from the state.
	defer job.End()
	for n := 0; n < stepsMost && job.Yield(ctx, 0) == nil; n++ {
		s, err := leader.ReadOwnState(t.c.Log, t.c.Ledger, func(v ledger.View) (*ledger.SeasonRecord, error) {
			return v.Season(p)
		})
		if err != nil {
			return err
		}
		now := t.c.Now()
		premium, step := ledger.NextSeasonStep(t.c.Ledger.InForce().Rules, p, s, now)
		t.c.Metrics.showSeason(p, s, premium, date.Of(now))
		full := step == ledger.SeasonCollect && s != nil && s.Open >= ledger.PremiumsOpenMax
		if step == ledger.SeasonIdle || full || t.c.Ledger.InForce().History.InRecovery() {
			return nil
		}
		if !t.propose(ctx, data) {
			return nil // no leader any more, or a busy log: tried again after lookInterval
		}
	}
	return nil
}

// propose puts a command into the log, and reports whether it is there. One that was not accepted is made again later
// from the state.
func (t *term) propose(ctx context.Context, data []byte) bool {
	_, err := t.c.Log.Propose(ctx, data)
	return err == nil
}
