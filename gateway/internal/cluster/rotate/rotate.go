// Package rotate rotates the keys that protect a running region's data at rest. The token key derives the tokens
// by which people are looked up. The data key encrypts identities. The evidence key derives the salts of Merkle leaves.
//
// The replicated state records the active keys and the progress of a rotation (see keys.go in package people).
// Every node first confirms that it has the new key. The leader then activates it and scans all records that depend on
// the old key. It decrypts each identity, recomputes the token or re-encrypts the identity, and proposes the results
// page by page. Any step can safely run twice, even on two leaders, because a page is applied only if it continues the
// previous page.
//
// Between rotations, the leader also scans the stored identities once for duplicate people.
package rotate

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

// Timing are the waits and the rate of a rotation.
type Timing struct {
	Look    time.Duration // how often a node looks whether something is to be done
	Rate    int           // records that the leader goes through in a second
	Stalled time.Duration // a rotation without progress for so long is reported to operators
}

// DefaultTiming suits a region that is busy with payments.
func DefaultTiming() Timing {
	return Timing{Look: 250 * time.Millisecond, Rate: 1000, Stalled: 5 * time.Minute}
}

// Waits that cannot be configured.
const (
	checkEvery    = 10 * time.Second // how often a node tries the keys in force when nothing has changed
	reloadEvery   = time.Second      // how often a missing key is looked for
	handOverEvery = 10 * time.Second // how often a leader without a key tries to find another one
)

// Deps are what a Rotator works with.
type Deps struct {
	Node     string // this node's id
	Log      consensus.Log
	Ledger   *ledger.Ledger
	Vault    *vault.Vault
	Ring     crypto.KeyKeeper
	HandOver func(ctx context.Context)       // gives leadership to another node
	Forget   func(ctx context.Context) error // removes from this node's disk what the state has deleted
	Folder   Folder
	Now      func() time.Time
	Logger   *slog.Logger
	Metrics  *Metrics
	Audit    func(event string, attrs ...slog.Attr)
	Timing   Timing
	// AwaitBackup returns why a key must not become active although all nodes have it. It may be nil.
	AwaitBackup func(id string) error
}

// Rotator is one node's part of the rotations. Safe for concurrent use.
type Rotator struct {
	Deps
	keyCheck
	stalled      uint64 // the newest rotation that was reported as stalled
	pageError    error  // why the last page could not be made; nil if it was
	ordersSeen   int    // how many orders to destroy a key were carried out, at ordersSeenAt
	ordersSeenAt time.Time
	unreported   map[string]*destruction // by key id
	duplicates   duplicateCheck
	generated    sync.Map // the ID of the last key that chooseKey has generated for each crypto.Use
}

// New checks Deps and makes a Rotator. It starts nothing.
func New(d Deps) (*Rotator, error) {
	if d.Node == "" || d.Log == nil || d.Ledger == nil || d.Vault == nil || d.Ring == nil || d.HandOver == nil ||
		d.Forget == nil || d.Now == nil || d.Logger == nil || d.Metrics == nil || d.Audit == nil || d.Timing.Look <= 0 ||
		d.Folder == nil || d.Timing.Rate <= 0 || d.Timing.Stalled <= 0 {
		return nil, errors.New("rotate: a required field of Deps is missing")
	}
	return &Rotator{Deps: d, unreported: map[string]*destruction{}}, nil
}

// Run does this node's part until ctx ends.
func (r *Rotator) Run(ctx context.Context) error {
	ticker := time.NewTicker(r.Timing.Look)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return nil
		}
		if err := r.runDueSteps(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, consensus.ErrNoLeader) {
			r.Logger.WarnContext(ctx, "a key rotation step failed; retrying", slog.String("error", err.Error()))
		}
	}
}

// runDueSteps does what is due now, on this node and, if it leads, for the region.
func (r *Rotator) runDueSteps(ctx context.Context) error {
	state := r.Ledger.InForce()
	k := state.Keys
	r.Metrics.showRotation(&k)
	if err := r.runOrders(ctx, state.Destructions); err != nil && !errors.Is(err, consensus.ErrNoLeader) &&
		ctx.Err() == nil {
		r.Logger.WarnContext(ctx, "a key destruction step failed; retrying", slog.String("error", err.Error()))
	}
	r.checkKeys(ctx, &k)
	lead, _ := r.Log.Leadership()
	under, on := k.ActiveRotation()
	if !on && r.needsPurge(&k) {
		if err := r.purgeOldKeys(ctx, &k); err != nil {
			return err
		}
	}
	if under.Stage == ledger.RotationPreparing && !slices.Contains(under.Confirmed, r.Node) {
		if err := r.confirmKey(ctx, &under); err != nil {
			return err
		}
	}
	if !lead.Leader {
		r.Metrics.stalled.Set(0)
		return nil
	}
	r.reportStalled(&under, on)
	if on {
		return r.advanceRotation(ctx, &under)
	}
	if err := r.nameKeys(ctx, &k); err != nil {
		return err
	}
	return r.checkDuplicates(ctx)
}

// nameKeys writes the leader's newest keys into the state where it names none yet. From then on a newer key in the ring
// is used only after a rotation.
func (r *Rotator) nameKeys(ctx context.Context, k *ledger.KeysRecord) error {
	n := &ledger.NameKeys{}
	for use, at := range map[ledger.KeyUse]*string{
		ledger.KeyToken: &n.Token, ledger.KeyData: &n.Data, ledger.KeyEvidence: &n.Evidence,
	} {
		if k.InForce(use) != "" {
			continue
		}
		id, err := r.Ring.Current(crypto.Use(use))
		if err == nil {
			*at = id
		}
	}
	if *n == (ledger.NameKeys{}) {
		return nil
	}
	_, err := leader.Propose(ctx, r.Log, n)
	return err
}

// confirmKey writes into the log that this node has the new key, if it does.
func (r *Rotator) confirmKey(ctx context.Context, under *ledger.RotationRecord) error {
	err := r.Vault.CheckProbe(crypto.Use(under.Use), under.New, under.Probe)
	if errors.Is(err, crypto.ErrNoKey) && r.reloadKeys() {
		err = r.Vault.CheckProbe(crypto.Use(under.Use), under.New, under.Probe)
	}
	if errors.Is(err, crypto.ErrNoKey) && r.Ledger.InForce().Upkeep != nil {
		return nil // another node sends it, and the leader reports a stall
	}
	if err != nil {
		return fmt.Errorf("rotate: %s: %w", under.New, err)
	}
	_, err = leader.Propose(ctx, r.Log, &ledger.ConfirmKey{Rotation: under.Number, Node: r.Node})
	return err
}

// advanceRotation does the leader's next step: it brings the key into force when every node has it, then goes through
// the records.
func (r *Rotator) advanceRotation(ctx context.Context, under *ledger.RotationRecord) error {
	if under.Stage == ledger.RotationMoving {
		return r.walkRecords(ctx, under)
	}
	members := r.members()
	if r.explainWait(members, under) != "" {
		return nil
	}
	o, err := leader.Propose(ctx, r.Log, &ledger.StageRotation{Rotation: under.Number, Nodes: members})
	if err == nil && o.Code == "" {
		r.Audit("rotation_key_in_force", slog.String("use", string(under.Use)), slog.String("key", under.New),
			slog.Uint64("rotation", under.Number))
	}
	return err
}

// explainWait returns why a new key cannot become active yet, or "".
func (r *Rotator) explainWait(members []string, under *ledger.RotationRecord) string {
	if missing := notConfirmed(members, under.Confirmed); len(missing) > 0 {
		return fmt.Sprintf("not confirmed by %v", missing)
	}
	if r.AwaitBackup != nil {
		if err := r.AwaitBackup(under.New); err != nil {
			return err.Error()
		}
	}
	return ""
}

// members are the nodes of the group, this one included.
func (r *Rotator) members() []string {
	members := r.Log.Status().Peers
	if !slices.Contains(members, r.Node) {
		members = append(slices.Clone(members), r.Node)
	}
	return members
}

// notConfirmed returns the members that have not confirmed.
func notConfirmed(members, confirmed []string) []string {
	return slices.DeleteFunc(slices.Clone(members), func(m string) bool { return slices.Contains(confirmed, m) })
}

// reportStalled reports a rotation without progress to operators, once.
func (r *Rotator) reportStalled(under *ledger.RotationRecord, on bool) {
	now := r.Now()
	late := on && min(now.Sub(under.Started), now.Sub(under.Moved)) > r.Timing.Stalled
	r.Metrics.setStalled(late)
	if !late || r.stalled == under.Number {
		return
	}
	r.stalled = under.Number
	why := ""
	if under.Stage == ledger.RotationPreparing {
		why = r.explainWait(r.members(), under)
	} else if r.pageError != nil {
		why = r.pageError.Error()
	}
	r.Audit("rotation_stalled", slog.Uint64("rotation", under.Number), slog.String("use", string(under.Use)),
		slog.String("stage", under.Stage.String()), slog.String("reason", why))
}

// Errors of Start, Cancel and MayDestroy.
var (
	// ErrUnderWay: one rotation after the other.
	ErrUnderWay = errors.New("rotate: a rotation is already in progress")
	// ErrNone: there is no rotation that could be given up; one that moves records goes on to its end.
	ErrNone = errors.New("rotate: no rotation is being prepared")
	// ErrUse: there is no such use of a key at rest.
	ErrUse = errors.New("rotate: the key use must be token, data or evidence")
	// ErrNeeded: a key is in force, or something in the state can only be read with it.
	ErrNeeded = errors.New("rotate: the key is still in use")
)

// Scheduler is the operator of a scheduled rotation. No person's name has brackets.
const Scheduler = "(upkeep)"

// Start begins a rotation. The new key is the ring's newest if it is newer than the one in force: so it can be made and
// copied to every node beforehand. Else this node makes one, and the rotation waits until every node has it.
func (r *Rotator) Start(ctx context.Context, use ledger.KeyUse, operator string) error {
	if !use.IsValid() {
		return ErrUse
	}
	k, err := r.readKeys(ctx)
	if err != nil {
		return err
	}
	if _, on := k.ActiveRotation(); on {
		return ErrUnderWay
	}
	old := k.InForce(use)
	if old == "" {
		return fmt.Errorf("%w: no key is recorded in the state yet", consensus.ErrNoLeader)
	}
	id, err := r.chooseKey(crypto.Use(use), old, operator)
	if err != nil {
		return err
	}
	probe, err := r.Vault.MakeProbe(crypto.Use(use), id)
	if err != nil {
		return err
	}
	o, err := leader.Propose(ctx, r.Log, &ledger.StartRotation{Use: use, New: id, Probe: probe, Operator: operator})
	switch {
	case err != nil:
		return err
	case o.Code != "":
		return fmt.Errorf("%w: %s", ErrUnderWay, o.Code)
	}
	r.Audit("rotation_started", slog.String("use", string(use)), slog.String("old", old), slog.String("new", id),
		slog.String("operator", operator))
	return nil
}

// chooseKey returns the ring's newest key, or a new one if that is the old key. Where the upkeep distributes keys, a
// person always gets a new one: a spare key from an interrupted rotation may have been stolen with the active one.
// With a device, only this process's own key is reused, because any other may be a software key.
func (r *Rotator) chooseKey(use crypto.Use, old, operator string) (string, error) {
	if err := r.Ring.Reload(); err != nil {
		return "", err
	}
	ids, err := r.Ring.IDs(use)
	if err != nil {
		return "", err
	}
	copies := kit.CanCopy(r.Ring)
	needsNew := copies && operator != Scheduler && r.Ledger.InForce().Upkeep != nil
	own, _ := r.generated.Load(use)
	if len(ids) > 0 && ids[0] != old && !needsNew && (own == ids[0] || !kit.HasDevice(r.Ring)) {
		return ids[0], nil
	}
	id, err := r.Ring.Generate(use)
	r.generated.Store(use, id)
	return id, err
}

// Cancel gives up a rotation that is still being prepared.
func (r *Rotator) Cancel(ctx context.Context, operator string) error {
	k, err := r.readKeys(ctx)
	if err != nil {
		return err
	}
	o, err := leader.Propose(ctx, r.Log, &ledger.StageRotation{Rotation: k.Rotation.Number, Cancel: true})
	switch {
	case err != nil:
		return err
	case o.Code == code.WrongState:
		return ErrNone
	}
	r.Audit("rotation_cancelled", slog.Uint64("rotation", k.Rotation.Number), slog.String("operator", operator))
	return nil
}

// readKeys reads the state, up to date.
func (r *Rotator) readKeys(ctx context.Context) (ledger.KeysRecord, error) {
	return leader.ReadState(ctx, r.Log, r.Ledger, ledger.View.Keys)
}

// MayDestroy returns nil if nothing in this region needs a key any more, else ErrNeeded with the reason. Afterwards
// the persons in old evidence can no longer be read; their digests stay.
func (r *Rotator) MayDestroy(ctx context.Context, use crypto.Use, id string) error {
	state := r.Ledger.InForce()
	var err error
	if state.Keys, err = r.readKeys(ctx); err != nil {
		return err
	}
	if why := state.KeyNeededFor(string(use), id, r.Now()); why != "" {
		return fmt.Errorf("%w: %s: %s", ErrNeeded, id, why)
	}
	return nil
}
