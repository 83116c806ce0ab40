package backup

// This file has the leader check that a restore would find what it has shipped. A successful upload does not prove
// that, because a store can later lose a file, move it to cold storage or fail to list it. The check lists what a
// restore lists, but reads only a sample. gateway backup verify reads every byte.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

const (
	checkEvery   = 5 * time.Minute
	recheckEvery = 30 * time.Second // after a failed check
	checkWithin  = 10 * time.Minute // a check that hangs fails
	sampleSize   = 16               // files of which one check reads the first byte
)

var errNotRestorable = bilingual.Errorf("a restore from the target would fail", "从该备份位置还原将会失败")

// health is the state of a session's checks. Only runSnapshots uses it.
type health struct {
	checkedAt  time.Time
	failed     bool
	repaired   bool      // a snapshot was requested for the present fault
	cursor     string    // the key at which the next sample begins
	unaccepted *Manifest // a new snapshot that is recorded when a check passes
}

// watchHealth runs a check if one is due. runLog reports an unavailable target, and a known gap already stops the lag
// from falling. isTrusted says whether a restore would accept the signature of the newest snapshot.
func (x *session) watchHealth(ctx context.Context, isTrusted bool) {
	every := checkEvery
	if x.health.failed {
		every = recheckEvery
	}
	if x.Target.Now().Sub(x.health.checkedAt).Abs() < every || x.stored.Load() < max(x.needed.Load(), 1) ||
		x.claim(ctx) != nil {
		return
	}
	if !isTrusted { // It must not displace a snapshot that a restore accepts.
		x.health.unaccepted = nil
	}
	if m := x.health.unaccepted; m != nil {
		x.report(ctx, ofSnapshots, x.acceptSnapshot(ctx, m))
		return
	}
	if x.checkHealth(ctx) && isTrusted {
		x.inheritSnapshot(ctx)
	}
	if x.plaintext.Load() != nil { // An operator may have removed it.
		x.notePlaintext(ctx)
	}
}

// inheritSnapshot records an earlier leader's snapshot. That node may be lost, and no other would know of the backup.
func (x *session) inheritSnapshot(ctx context.Context) {
	m, last := x.newest.Load(), Last(x.Config.DataDir)
	if m.At.IsZero() || m.At.After(x.Target.Now()) || m.checkComplete() != nil ||
		last != nil && !last.StateAt.Before(m.StateAt) {
		return
	}
	if err := x.Record(m); err != nil {
		x.report(ctx, ofSnapshots, err)
	}
}

// checkHealth reports the result of a check to the status. If a file is missing or corrupted, it requests a snapshot,
// which replaces the file. It does so once for each fault, so that a broken store is not filled with snapshots.
func (x *session) checkHealth(ctx context.Context) bool {
	limited, cancel := context.WithTimeout(ctx, checkWithin)
	defer cancel()
	h, shipped := &x.health, x.shipped.Load()
	if x.stored.Load() < x.needed.Load() { // the log has a known gap
		shipped = 0
	}
	err := x.Target.keepKeys(limited, x.History())
	if err == nil {
		h.cursor, err = x.Target.checkRestorable(limited, x.place.Generation, shipped, h.cursor)
	}
	h.checkedAt, h.failed = x.Target.Now(), err != nil
	if errors.Is(err, ErrDamaged) && !h.repaired {
		h.repaired, x.due = true, h.checkedAt
		x.reportLoss(ctx)
	}
	if h.repaired = h.repaired && h.failed; h.failed {
		err = fmt.Errorf("%w: %w", errNotRestorable, err)
	}
	x.report(ctx, ofRestore, err)
	return !h.failed
}

// checkRestorable checks a generation's newest shipped snapshot, and that the log after it reaches an index. It reads
// a sample of files from a cursor on, and returns the next cursor. Errors: ErrDamaged, ErrCold, the store's.
func (t *Target) checkRestorable(ctx context.Context, generation, index uint64, cursor string) (string, error) {
	sizes, err := t.listBackupFiles(ctx)
	if err != nil {
		return cursor, err
	}
	named := selectShippedSnapshot(sizes, generation)
	if named.Name == "" {
		return cursor, fmt.Errorf("%s/%s: %w", t.address, snapshotsFolder, ErrDamaged)
	}
	m, err := t.ReadManifest(ctx, named.Name)
	if err == nil {
		err = t.skipDeleted(ctx, m) // after the list, because an order is stored before its archives are deleted
	}
	if err == nil {
		err = t.checkLogReaches(ctx, m, index)
	}
	if err == nil {
		err = t.checkNewerManual(ctx, m, sizes)
	}
	if err != nil {
		return cursor, err
	}
	files := slices.Concat(m.Archives, m.State)
	if err = t.checkListed(m, files, sizes); err != nil {
		return cursor, err
	}
	maps.DeleteFunc(sizes, func(key string, _ int64) bool { return !strings.HasPrefix(key, directoriesFolder+"/") })
	directories := slices.Sorted(maps.Keys(sizes))
	return t.sampleFiles(ctx, append(m.keysOf(files), directories[max(len(directories)-directoriesKept, 0):]...), cursor)
}

func (t *Target) checkListed(m *Manifest, files []File, sizes map[string]int64) error {
	for _, f := range files {
		if size, ok := sizes[m.keyOf(f)]; !ok || size != f.Size {
			return t.reportDamaged(m, f)
		}
	}
	return nil
}

// checkNewerManual checks the state of the latest manual backup, if a restore would prefer it to a shipped snapshot.
// It lists that state after reading the manifest, because the backup may have been written during the first list.
func (t *Target) checkNewerManual(ctx context.Context, shipped *Manifest, sizes map[string]int64) error {
	names := slices.DeleteFunc(backupNames(sizes), shippedPattern.MatchString)
	if len(names) == 0 || ParseName(names[0]).StateAt.Before(shipped.StateAt) {
		return nil
	}
	m, err := t.ReadManifest(ctx, names[0])
	if err != nil || compareBackups(m, shipped) < 0 {
		return nil //nolint:nilerr // a restore reports an unreadable manifest, and a new snapshot would not repair it
	}
	if sizes, err = t.listFolder(ctx, m.Name); err != nil {
		return err
	}
	if err = t.checkListed(m, m.State, sizes); err == nil {
		return nil
	}
	if _, gone := t.ReadManifest(ctx, m.Name); gone != nil {
		return ignoreMissing(gone) // a later manual backup has replaced it, and removes the manifest first
	}
	return err
}

// checkLogReaches checks that the listed segments continue a snapshot up to an index, and reads the one that has it.
// Later segments do not count, because they were being written during the list.
func (t *Target) checkLogReaches(ctx context.Context, m *Manifest, index uint64) error {
	segments, err := t.listSegments(ctx, m.Generation, m.Index+1)
	if err != nil {
		return err
	}
	if reach, _ := findReach(m.Index, segments); reach < index {
		return bilingual.Errorf("%s/%s: entry %d", "第 %[3]d 条: %[4]w", t.address, logFolder, reach+1, ErrDamaged)
	}
	if i := slices.IndexFunc(segments, func(s segment) bool { return s.last == index }); i >= 0 {
		_, err = t.readSegment(ctx, m.Generation, segments[i])
	}
	return err
}

func (m *Manifest) keysOf(files []File) []string {
	return lists.Map(files, m.keyOf)
}

// sampleFiles reads the first byte of some files from a cursor on, and returns the next cursor. The cursor stays at a
// file that fails, so that another sample cannot clear the fault. A deletion order may remove a file meanwhile.
func (t *Target) sampleFiles(ctx context.Context, keys []string, cursor string) (string, error) {
	slices.Sort(keys)
	first, _ := slices.BinarySearch(keys, cursor)
	for i := range min(sampleSize, len(keys)) {
		key := keys[(first+i)%len(keys)]
		if err := ignoreMissing(t.store.getFile(ctx, key, io.Discard, 1)); err != nil {
			return key, err
		}
		cursor = keys[(first+i+1)%len(keys)]
	}
	return cursor, nil
}
