// Package generation ensures that only one cluster acts for a region, and that this cluster has the region's history.
//
// The leader assigns an ID to the history, and records its generation at every fence (fence.go). A fence is a system
// outside the cluster: the core system or the backup target. A node that finds a higher generation at a fence stops. A
// cluster that started with empty folders waits for a restore if there is any sign of an earlier history (guard.go).
// No money moves in a core system that lacks the region's holds (core.go).
// Marker files in the data folder preserve these findings for the next start and for commands (marker.go).
package generation

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

const (
	lookEvery  = time.Second
	startEvery = 20 * time.Millisecond // while the node waits for its state or for a leader
	// firstLookMax is how long a starting node waits for a fence that does not respond. An election takes longer.
	firstLookMax = 300 * time.Millisecond
	// linger keeps a superseded node's log running, so that the other nodes learn of the commit.
	linger = 2 * time.Second
)

// Deps are what a Keeper works with.
type Deps struct {
	Log     consensus.Log
	Ledger  *ledger.Ledger
	Places  []Place
	Markers Markers
	Random  func([]byte)
	Logger  *slog.Logger
	// Practice says that the node was assembled without its core system and Kafka.
	Practice bool
	// FreshStart reports whether operators have declared that the region deliberately starts without its history.
	FreshStart func() bool
	// NewCore reports whether operators have declared that the core system deliberately lacks the earlier holds.
	NewCore func() bool
	// FindMissing returns the mark for a stop if the core system lacks a write. It is needed only with a core system.
	FindMissing func(ctx context.Context, mark ledger.CoreMark) (ledger.CoreMark, error)
	// PeerWait is how long a new region listens to its peers before it serves, unless HeardAll reports true earlier.
	PeerWait time.Duration
	HeardAll func() bool
}

// verdict says what the node may do.
type verdict struct {
	works  bool           // it may contact the core system, peers and platforms
	reason bilingual.Text // why it does not serve; empty if it does
	alarm  bool           // the reason needs operators
}

func (v verdict) serves() bool { return v.reason.EN == "" }

// Keeper is one node's part in this. Safe for concurrent use.
type Keeper struct {
	Deps

	fences  []*fence
	core    coreCheck
	wake    chan struct{}
	applied atomic.Pointer[inForce] // at the last call of Notify

	mu      sync.Mutex
	verdict verdict
	changed chan struct{} // closed when the verdict changes

	// Only the goroutine of Run uses the rest.
	guard     guard
	lookUntil time.Time // the end of the wait for the first look
	hasServed bool
}

// inForce is the part of the state whose change needs a new verdict at once.
type inForce struct {
	id         string
	generation uint64
	active     bool
}

// New makes a Keeper and starts nothing.
func New(d Deps) *Keeper {
	k := &Keeper{Deps: d, wake: make(chan struct{}, 1), changed: make(chan struct{}), verdict: verdict{reason: starting()}}
	for _, p := range d.Places {
		k.fences = append(k.fences, &fence{Place: p, wake: make(chan struct{}, 1)})
	}
	k.applied.Store(&inForce{})
	k.core.turn = make(chan struct{}, 1)
	return k
}

// Notify takes the effects of applied entries. It does not block.
func (k *Keeper) Notify(e ledger.Effects) {
	all := k.Ledger.InForce()
	now := inForce{all.History.ID, all.History.Generation, isActive(all.History)}
	if now != *k.applied.Load() {
		k.applied.Store(new(now))
		signal(k.wake)
		k.wakeFences()
	} else if len(e.Alarms) > 0 { // a peer's acknowledgement of unknown messages raises one
		signal(k.wake)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Run works until ctx ends. It returns ErrSuperseded when the node has to stop.
func (k *Keeper) Run(ctx context.Context) error {
	var watching sync.WaitGroup
	defer watching.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, f := range k.fences {
		watching.Go(func() { k.watchFence(ctx, f) })
	}
	watching.Go(func() { k.WatchCore(ctx) })
	for ctx.Err() == nil {
		_, changed := k.Log.Leadership()
		v, err := k.judge(ctx)
		if err != nil {
			k.publish(ctx, objectTo(err))
			cancel()
			if leader.Leads(k.Log) || k.Ledger.InForce().History.Superseded != nil {
				leader.Pause(context.WithoutCancel(ctx), linger)
			}
			return err
		}
		k.publish(ctx, v)
		pause := lookEvery
		if v.reason == starting() || v.reason == listening() {
			pause = startEvery
		}
		select {
		case <-changed:
		case <-k.wake:
		case <-time.After(pause):
		case <-ctx.Done():
		}
	}
	return nil
}

// judge decides what the node may do now. An error stops the node.
func (k *Keeper) judge(ctx context.Context) (verdict, error) {
	s, unread := leader.ReadOwnState(k.Log, k.Ledger, k.readFacts)
	switch {
	case unread != nil:
		return verdict{reason: starting()}, nil //nolint:nilerr // the log reports its own faults
	case s.Superseded != nil:
		return verdict{}, k.markSuperseded(ctx, s.Superseded)
	case s.Practice && !k.Practice:
		k.setMarker(ctx, PracticeFile, PracticeNotice)
		return verdict{}, errJoinedPractice
	case k.Practice && !s.Practice && !s.blank:
		return verdict{}, errNoPractice
	case k.Practice:
		return verdict{works: true}, nil
	}
	if v := k.judgeBlank(ctx, s); !v.serves() {
		return v, nil
	}
	if s.ID == "" && !s.blank {
		k.publish(ctx, verdict{works: true}) // payments do not wait for the name
		k.nameOldHistory(ctx, s)
	}
	return k.judgeFences(ctx, s.History)
}

func (k *Keeper) publish(ctx context.Context, v verdict) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if v == k.verdict {
		return
	}
	k.verdict, k.hasServed = v, k.hasServed || v.serves()
	close(k.changed)
	k.changed = make(chan struct{})
	if v.alarm {
		k.Logger.ErrorContext(ctx, "this node is not accepting payments", slog.String("reason", v.reason.Join()))
	}
}

func (k *Keeper) current() (verdict, <-chan struct{}) {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.verdict, k.changed
}

// Serves reports whether the node may serve platforms.
func (k *Keeper) Serves() bool {
	v, _ := k.current()
	return v.serves()
}

// Objection returns why the node does not serve, in English and Chinese, if that needs operators.
func (k *Keeper) Objection() (string, string) {
	v, _ := k.current()
	if !v.alarm {
		return "", ""
	}
	return v.reason.EN, v.reason.ZH
}

// MayWrite reports whether the node may write to the backup target, and delete from it. A restored node may not
// until its recovery has begun.
func (k *Keeper) MayWrite() bool {
	return k.Serves() && !k.Practice && isActive(k.Ledger.InForce().History)
}

// ListReasons returns why the node is not ready.
func (k *Keeper) ListReasons() []string {
	if v, _ := k.current(); !v.serves() {
		return []string{v.reason.Join()}
	}
	return nil
}

// ListWarnings returns what operators should know although the node may be ready.
func (k *Keeper) ListWarnings() []string {
	if k.Practice {
		return []string{PracticeNotice}
	}
	var warnings []string
	if last, _ := k.currentFinding(); last != nil && last.mismatch != nil {
		warnings = append(warnings, last.mismatch.Error())
	}
	own := k.Ledger.InForce().History.ID
	for _, f := range k.fences {
		if seen := f.seen.Load(); seen != nil && seen.History != "" && seen.History != own {
			warnings = append(warnings, f.describeOtherHistory().Join())
		}
	}
	return warnings
}

// While runs work whenever the node may contact other systems, until ctx ends or the work fails.
func (k *Keeper) While(ctx context.Context, work func(ctx context.Context) error) error {
	for k.await(ctx, true) {
		allowed, cancel := context.WithCancel(ctx)
		var watching sync.WaitGroup
		watching.Go(func() {
			k.await(allowed, false)
			cancel()
		})
		err := work(allowed)
		interrupted := allowed.Err() != nil
		cancel()
		watching.Wait()
		if !interrupted {
			return err
		}
	}
	return nil
}

// await waits until the verdict allows or forbids work. It reports false if ctx ends first.
func (k *Keeper) await(ctx context.Context, works bool) bool {
	for ctx.Err() == nil {
		v, changed := k.current()
		if v.works == works {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
		}
	}
	return false
}
