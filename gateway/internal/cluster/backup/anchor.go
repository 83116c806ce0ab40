package backup

// This file keeps the backup in its real target. A mount point without its share looks like a new, empty target, so
// each node notes in its data folder where it has seen the region's backup. The backup begins in an empty target only
// if no member expects it there. The notes are not in the log, because a target's address belongs to each node's
// configuration, and because they must also work during an upgrade.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// What an Anchor finds.
var (
	ErrVanished = bilingual.Errorf("the target is empty, although the region already has a backup",
		"本统筹区已有备份，但该备份位置是空的")

	ErrUndecided = bilingual.Errorf(
		"the backup begins in an empty target only when all nodes respond and run this release",
		"所有节点均有响应且运行本版本后，才会在空的备份位置开始备份")

	ErrStale = bilingual.Errorf("the target lacks the region's recent log", "备份位置缺少本统筹区最近的日志")
)

// visibleWithin is when an entry must be visible in the target. NFS clients cache a folder for up to a minute.
const visibleWithin = 90 * time.Second

// The notes of the two targets.
const (
	firstNote  = "backup-target.json"
	secondNote = "backup-second-target.json"
)

// sighting is where a node expects the backup, and the entry that it must reach by now.
type sighting struct {
	Target     string `json:"target"`
	Generation uint64 `json:"generation,omitempty"`
	Index      uint64 `json:"index,omitempty"`
	Reached    uint64 `json:"reached,omitempty"` // The node has seen this entry there.
}

// Anchor is what one node knows about one target. It is safe for concurrent use, with one Check at a time.
type Anchor struct {
	Target  *Target // nil if the configuration names none
	DataDir string
	Second  bool // It is backup.second_target, which has only archives.
	// AskOthers returns ErrVanished if another voter expects the backup, and ErrUndecided if one has not said.
	// It and OthersHave are nil in a command.
	AskOthers func(ctx context.Context) error
	// OthersHave reports whether at least half of the responding voters see an entry that this node does not see,
	// and whether any other voter has responded.
	OthersHave func(ctx context.Context, generation, index uint64) (have, responded bool)

	mu         sync.Mutex
	pending    []progress // what this node has applied within visibleWithin, the oldest first
	writeAfter time.Time  // Only Check uses it.
}

type progress struct {
	index uint64
	at    time.Time
}

func (a *Anchor) noteName() string {
	if a.Second {
		return secondNote
	}
	return firstNote
}

// recall also knows the leaders of release 0.4.0, which noted only their last snapshot.
func (a *Anchor) recall() (sighting, bool) {
	if note := readNote[sighting](a.DataDir, a.noteName()); note != nil {
		return *note, a.Target == nil || note.Target == a.Target.address
	}
	last := Last(a.DataDir)
	return sighting{}, a.Target != nil && last != nil && last.Target == a.Target.address
}

// ExpectAfterRestore makes a node that was restored from a continuous backup wait for its configured target.
func ExpectAfterRestore(dataDir, address string, from *Manifest) error {
	if address == "" || from.Version != shippedVersion {
		return nil
	}
	return writeNote(dataDir, firstNote, sighting{Target: address})
}

// Expects reports whether this node objects to a new beginning. It also does so if it cannot read its target.
func (a *Anchor) Expects(ctx context.Context) bool {
	if _, expects := a.recall(); expects || a.Target == nil {
		return expects
	}
	g, err := a.Target.Generation(ctx)
	return err != nil || g.History != ""
}

// AllowBeginning returns nil if a target without a recorded history may be claimed.
func (a *Anchor) AllowBeginning(ctx context.Context) error {
	adopts, err := a.Target.HasBackups(ctx)
	if a.Second && err == nil && !adopts {
		var copied map[string]int64
		copied, err = a.Target.listFolder(ctx, archivesFolder)
		adopts = len(copied) > 0
	}
	switch _, expects := a.recall(); {
	case adopts || err != nil:
		return err
	case expects:
		return ErrVanished
	case a.AskOthers == nil:
		return nil
	}
	return a.AskOthers(ctx)
}

// Check tests on a running node that it could continue the backup. It creates no missing folder. applied is the last
// entry in the node's state. Errors: those of this file, ErrOtherHistory, ErrSuperseded, the store's.
func (a *Anchor) Check(ctx context.Context, h ledger.History, applied uint64, keepAll bool) error {
	due := a.advance(applied)
	g, err := a.Target.Generation(ctx)
	if err == nil && g.History == "" {
		objection := a.AllowBeginning(ctx)
		if g, err = a.Target.Generation(ctx); err == nil && g.History == "" { // The leader may have just begun.
			return a.judgeUnused(ctx, objection, due, keepAll)
		}
	}
	switch {
	case err != nil:
		return err
	case g.History != h.ID:
		return ErrOtherHistory
	case g.Number > h.Generation:
		return ErrSuperseded
	}
	seen := sighting{Target: a.Target.address, Generation: h.Generation, Index: due}
	before, _ := a.recall()
	if before.Target == seen.Target && before.Generation == seen.Generation {
		seen.Index, seen.Reached = max(due, before.Index), before.Reached
	}
	if err = a.checkReach(ctx, seen); err == nil {
		seen.Reached = seen.Index
	}
	if now, _ := a.recall(); seen != before && now == before { // AcceptCopy may have run meanwhile.
		_ = writeNote(a.DataDir, a.noteName(), seen) // The check of the data folder reports a failure.
	}
	return cmp.Or(a.tryWriting(ctx, keepAll), err)
}

// AcceptCopy is an operator's order to continue a target that lacks entries which the node has seen there.
func (a *Anchor) AcceptCopy() error {
	seen, expects := a.recall()
	if !expects || seen.Reached == 0 {
		return nil
	}
	seen.Reached = 0
	return writeNote(a.DataDir, a.noteName(), seen)
}

// judgeUnused gives a new backup the time to begin.
func (a *Anchor) judgeUnused(ctx context.Context, objection error, due uint64, keepAll bool) error {
	switch {
	case objection != nil && (due > 0 || !errors.Is(objection, ErrUndecided)):
		return objection
	case due > 0:
		return ErrStale
	case !a.Target.isFolderMissing():
		return a.tryWriting(ctx, keepAll)
	case a.Second:
		return fmt.Errorf("%s: %w", a.Target.address, fs.ErrNotExist)
	}
	return nil
}

// tryWriting writes less often to a store that may keep each test file.
func (a *Anchor) tryWriting(ctx context.Context, keepAll bool) error {
	const keptEvery = 3 * time.Minute
	if time.Now().Before(a.writeAfter) {
		return nil
	}
	versions, err := a.Target.tryFile(ctx, keepAll)
	if err == nil && (versions || keepAll) {
		a.writeAfter = time.Now().Add(keptEvery)
	}
	return err
}

// HasEntry reports whether the target has an entry in a segment or a snapshot.
func (t *Target) HasEntry(ctx context.Context, generation, index uint64) (bool, error) {
	return callDetached(ctx, t, func() (bool, error) {
		if newest, err := t.findShippedSnapshot(ctx, generation); err != nil || newest.Index >= index {
			return err == nil, err
		}
		segments, err := t.listSegments(ctx, generation, index)
		return len(segments) > 0 && segments[0].first <= index, err
	})
}

// checkCurrent keeps a new leader from continuing an old copy, such as one that lies under the mount point.
func (a *Anchor) checkCurrent(ctx context.Context, generation, reach uint64) error {
	if a == nil || a.OthersHave == nil {
		return nil
	}
	have, responded := a.OthersHave(ctx, generation, reach+1)
	if seen, expects := a.recall(); !responded && expects && seen.Generation == generation {
		return a.checkReach(ctx, sighting{Generation: generation, Index: seen.Reached})
	}
	if !have {
		return nil
	}
	if arrived, _ := a.Target.HasEntry(ctx, generation, reach+1); arrived { // The last leader was still uploading.
		return errBeginAgain
	}
	return fmt.Errorf("%s: %w", a.Target.address, ErrStale)
}

// hasLostLastSegment notices a share that was unmounted from above an old copy, before the leader writes into that.
func (x *session) hasLostLastSegment(ctx context.Context) bool {
	t := x.Target
	if t.Anchor == nil || t.dir == "" || x.written.key == "" {
		return false
	}
	_, err := os.Stat(filepath.Join(t.dir, t.store.nameStored(x.written.key)))
	return errors.Is(err, fs.ErrNotExist) && // A snapshot may have replaced it.
		errors.Is(t.Anchor.checkReach(ctx, sighting{Generation: x.place.Generation, Index: x.written.last}), ErrStale)
}

// advance returns the entry that the target must have by now, or 0.
func (a *Anchor) advance(applied uint64) uint64 {
	a.mu.Lock()
	defer a.mu.Unlock()
	if n := len(a.pending); n == 0 || time.Since(a.pending[n-1].at) > visibleWithin/10 {
		a.pending = append(a.pending, progress{applied, time.Now()})
	}
	for len(a.pending) > 1 && time.Since(a.pending[1].at) >= visibleWithin {
		a.pending = a.pending[1:]
	}
	if a.Second || time.Since(a.pending[0].at) < visibleWithin {
		return 0
	}
	return a.pending[0].index
}

// CheckNoted compares the target with what the node has last noted. It writes nothing, and needs no running node.
func (a *Anchor) CheckNoted(ctx context.Context) error {
	seen, expects := a.recall()
	if !expects {
		return nil
	}
	switch g, err := a.Target.Generation(ctx); {
	case err != nil || g.Number > seen.Generation:
		return err
	case g.History == "":
		return a.AllowBeginning(ctx)
	}
	return a.checkReach(ctx, seen)
}

func (a *Anchor) checkReach(ctx context.Context, want sighting) error {
	if want.Index == 0 {
		return nil
	}
	reaches, err := callDetached(ctx, a.Target, func() (bool, error) {
		if segments, failed := a.Target.listSegments(ctx, want.Generation, want.Index); len(segments) > 0 || failed != nil {
			return true, failed
		}
		newest, failed := a.Target.findShippedSnapshot(ctx, want.Generation)
		return newest.Index >= want.Index, failed
	})
	if err == nil && !reaches {
		return fmt.Errorf("%w: %s", ErrStale, a.Target.address)
	}
	return err
}
