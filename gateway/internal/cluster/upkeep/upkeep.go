// Package upkeep does a region's routine work on its keys and its backup. ADR 32 has the reasons.
//
// Every node sends its keys to members that lack them (share.go), looks for listed keys that nobody has requested
// (listed.go), verifies its key ring (verify.go) and corrects the peers in its configuration file (peers.go). One node
// verifies the backup. The leader keeps the locked kit current (kit.go), rotates the data key (rotation.go), renews the
// signing and encryption keys (renewal.go), and reports to the federation authority (report.go).
//
// Each task derives its next step from the clock and the replicated state, so any leader can continue it.
package upkeep

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/internal/bilingual"
)

const (
	day  = 24 * time.Hour
	week = 7 * day

	lookEvery    = time.Second
	stepWithin   = time.Minute
	retryMax     = time.Minute     // between two attempts at a task that fails
	stalledAfter = 5 * time.Minute // a task that waits longer is reported

	catchUpPause = 50 * time.Millisecond
	catchUpTries = 4 // rounds in which a task fails or waits; a renewal waits for two
)

// Group reaches the members in the Raft log.
type Group interface {
	Members() []consensus.Member
	AskNode(ctx context.Context, addr string, request []byte) ([]byte, error)
}

// Members knows the members' addresses, and compares them with the configuration.
type Members interface {
	ListMembers() []admin.Member
	SetConfigured(peers []config.Peer)
	ListDisagreements() []string
}

// Deps are what a Keeper works with. All are needed, except ConfigFile and Target.
type Deps struct {
	Config     config.Config
	ConfigFile string
	Log        consensus.Log
	Group      Group
	Members    Members
	Ledger     *ledger.Ledger
	Suite      crypto.Suite
	Ring       crypto.KeyKeeper
	Sign       federation.SignFunc // with the current key
	Bus        federation.Bus
	Target     *backup.Target
	MayWrite   func() bool // false in a practice restore, and while other nodes may be the region

	StartRotation func(ctx context.Context, use ledger.KeyUse, operator string) error
	// NewRequest returns a certificate request for two keys of the ring.
	NewRequest func(name, sign, seal string) ([]byte, error)
	// ListCopied opens every key of a copy, and returns their IDs.
	ListCopied func(kit.Keys) ([]string, error)
	// VerifyRing tests the keys on the disk. It returns the digest of their journal, or "" if they are elsewhere.
	VerifyRing func() (string, error)
	// VerifyBackup verifies the newest backup and its log, and returns its name.
	VerifyBackup func(ctx context.Context) (string, error)

	Now        func() time.Time
	Logger     *slog.Logger
	Audit      func(event string, attrs ...slog.Attr)
	Registerer prometheus.Registerer
}

// task is one kind of work. Only one call of run is active at a time, so each task owns its part of the Keeper.
type task struct {
	what   string // its trouble, or empty if it is reported in another way
	leads  bool   // only the leader runs it
	within time.Duration
	// run does what is due. With thorough, it also repeats the checks that are not due.
	run func(ctx context.Context, thorough bool) error

	turn chan struct{}
	// Under Keeper.mu: the result of the last run, and since when it has not succeeded.
	err   error
	since time.Time
}

// Keeper is one node's part of the upkeep. It is safe for concurrent use.
type Keeper struct {
	Deps

	self     federation.Region
	tasks    []*task // in the order in which they depend on each other
	report   *task
	troubles *prometheus.GaugeVec

	sharing      sharing
	watching     watching
	reported     reported
	checkpointed string // the name of the newest stored checkpoint
	kitListed    time.Time
	ringVerified time.Time // when the key ring last passed

	mu          sync.Mutex
	generated   generated
	copied      copiedKeys
	receivers   []crypto.Private // for keys that other nodes are about to send
	stored      storedKit
	unrequested []string
}

// New makes a Keeper, and starts nothing.
func New(d Deps) (*Keeper, error) {
	k := &Keeper{Deps: d, self: federation.Region(d.Config.Region)}
	k.report = &task{what: troubleReport, leads: true, run: k.sendReport}
	k.tasks = []*task{
		{what: troubleSharing, run: k.shareKeys},
		{run: k.findUnrequested},
		{run: k.correctPeers},
		{what: troubleKit, leads: true, run: k.keepKit},
		{what: troubleRotation, leads: true, run: k.rotateDataKey},
		{what: troubleRenewal, leads: true, run: k.renewKeys},
		{what: troubleCheckpoint, leads: true, run: k.storeCheckpoint},
		k.report,
		{what: troubleRing, run: k.verifyRing},
		{within: verifyWithin + stepWithin, run: k.verifyBackup},
	}
	for _, t := range k.tasks {
		t.turn, t.within = make(chan struct{}, 1), max(t.within, stepWithin)
	}
	return k, k.registerMetrics()
}

// Run works until ctx ends. Each task has its own goroutine, so that a store or a member that hangs delays no other.
func (k *Keeper) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	running.Go(func() { k.repeat(ctx, k.report) })
	for k.Ledger.InForce().Upkeep == nil && ctx.Err() == nil {
		leader.Pause(ctx, lookEvery)
	}
	for _, t := range k.tasks {
		if t != k.report {
			running.Go(func() { k.repeat(ctx, t) })
		}
	}
	for ; ctx.Err() == nil; leader.Pause(ctx, lookEvery) {
		k.showTroubles()
	}
	return nil
}

func (k *Keeper) repeat(ctx context.Context, t *task) {
	for pause := lookEvery; ctx.Err() == nil; leader.Pause(ctx, pause) {
		if err := k.runTask(ctx, t, false); err == nil || isWait(err) {
			pause = lookEvery
		} else {
			pause = min(2*pause, retryMax)
		}
	}
}

func (k *Keeper) runTask(ctx context.Context, t *task, thorough bool) error {
	select {
	case t.turn <- struct{}{}:
		defer func() { <-t.turn }()
	case <-ctx.Done():
		return ctx.Err()
	}
	var err error
	if (t == k.report || k.Ledger.InForce().Upkeep != nil) && k.MayWrite() && (!t.leads || leader.Leads(k.Log)) {
		limited, cancel := context.WithTimeout(ctx, t.within)
		err = t.run(limited, thorough)
		cancel()
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if err != nil && !isWait(err) && (t.err == nil || t.err.Error() != err.Error()) {
		k.Logger.WarnContext(ctx, "an upkeep step failed; retrying", slog.String("error", err.Error()))
	}
	if t.err == nil {
		t.since = k.Now()
	}
	t.err = err
	return err
}

// CatchUp does all that is due, and waits for a rotation that it has started. An error says what is not finished. Work
// that waits for an unavailable member or for people is not an error, because a retry would not finish it.
func (k *Keeper) CatchUp(ctx context.Context) error {
	if k.Ledger.InForce().Upkeep == nil {
		return k.runTask(ctx, k.report, false)
	}
	for round, tries := 0, 0; ctx.Err() == nil; round++ {
		var failed error
		wasBusy, waits := k.isBusy(), false
		for _, t := range k.tasks {
			err := k.runTask(ctx, t, round == 0 || tries > 0)
			if _, ok := errors.AsType[waitError](err); ok {
				waits = true
			} else {
				failed = errors.Join(failed, err)
			}
		}
		if waits || failed != nil {
			tries++
		} else if !wasBusy && !k.isBusy() {
			break
		}
		if tries == catchUpTries {
			k.showTroubles()
			return failed
		}
		leader.Pause(ctx, catchUpPause)
	}
	k.showTroubles()
	return ctx.Err()
}

// isBusy reports whether this node leads a rotation or a renewal that needs further steps.
func (k *Keeper) isBusy() bool {
	in := k.Ledger.InForce()
	_, rotates := in.Keys.ActiveRotation()
	return k.MayWrite() && leader.Leads(k.Log) && (rotates || StageOf(&in) == admin.RenewalPreparing)
}

// waitError says what a task waits for. That is normal for a short time.
type waitError struct{ bilingual.Text }

func (e waitError) Error() string { return e.Join() }

// Describe returns the error in each language.
func (e waitError) Describe() bilingual.Text { return e.Text }

func waitFor(en, zh string, args ...any) error { return waitError{bilingual.Format(en, zh, args...)} }

// isWait includes an unavailable key module or device, which the node reports itself.
func isWait(err error) bool {
	_, waits := errors.AsType[waitError](err)
	return waits || errors.Is(err, consensus.ErrNoLeader) || errors.Is(err, consensus.ErrUnknown) ||
		errors.Is(err, crypto.ErrAway)
}

// readNewest returns what is in force after this node has applied all that was committed before the call.
func (k *Keeper) readNewest(ctx context.Context) (ledger.InForce, error) {
	err := leader.CatchUp(ctx, k.Log)
	return k.Ledger.InForce(), err
}

// propose treats a rejection as a wait, because it means that officers or another leader were faster.
func (k *Keeper) propose(ctx context.Context, c state.Command) error {
	out, err := leader.Propose(ctx, k.Log, c)
	if err == nil && out.Code != "" {
		return waitFor("%s was rejected: %s", "%s 被拒绝：%s", fmt.Sprintf("%T", c), out.Code)
	}
	return err
}

// hasPassed also counts a clock that has gone back, so that a wrong clock cannot suspend a check.
func (k *Keeper) hasPassed(d time.Duration, since time.Time) bool {
	return k.Now().Sub(since).Abs() >= d
}
