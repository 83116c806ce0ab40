package backup

// This file has the leader ship incremental snapshots, and remove what no restore needs any more.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"time"

	"gongji/consensus"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

// shippedPattern matches the name of a shipped snapshot: generation, index, and the time of its making. The names sort
// in the order of the backups.
var shippedPattern = regexp.MustCompile(`^g(\d{16})-i(\d{16})-([0-9a-f]{11})[A-Z2-7]{4}$`)

func newShippedName(m *Manifest) string {
	return fmt.Sprintf("g%016d-i%016d-%011x%s", m.Generation, m.Index, m.At.UnixMilli(), rand.Text()[:4])
}

// parseShippedName returns as much of a manifest as its name says, or nil if the name is of another kind.
func parseShippedName(name string) *Manifest {
	parts := shippedPattern.FindStringSubmatch(name)
	if parts == nil {
		return nil
	}
	m := &Manifest{Version: shippedVersion, Name: name}
	m.Generation, _ = strconv.ParseUint(parts[1], 10, 64) // the pattern has checked the numbers
	m.Index, _ = strconv.ParseUint(parts[2], 10, 64)
	millis, _ := strconv.ParseInt(parts[3], 16, 64)
	m.At = time.UnixMilli(millis)
	return m
}

// findShippedSnapshot returns what the name of a generation's newest shipped snapshot says, or an empty manifest.
func (t *Target) findShippedSnapshot(ctx context.Context, generation uint64) (*Manifest, error) {
	sizes, err := t.listFolder(ctx, snapshotsFolder)
	return selectShippedSnapshot(sizes, generation), err
}

func selectShippedSnapshot(sizes map[string]int64, generation uint64) *Manifest {
	for _, name := range backupNames(sizes) {
		if m := parseShippedName(name); m != nil && m.Generation == generation {
			return m
		}
	}
	return new(Manifest)
}

// readShippedSnapshot also reads the manifest. If it cannot, the result has no time, so a snapshot is due.
func (t *Target) readShippedSnapshot(ctx context.Context, generation uint64) (*Manifest, error) {
	named, err := t.findShippedSnapshot(ctx, generation)
	if err != nil || named.Name == "" {
		return named, err
	}
	m, err := t.ReadManifest(ctx, named.Name)
	if isUnreadable(err) {
		return &Manifest{Index: named.Index}, nil
	}
	return m, err
}

func (s *Shipper) snapshotEvery() time.Duration {
	return cmp.Or(s.Config.Backup.SnapshotEvery, config.Default().Backup.SnapshotEvery)
}

// lookAtTargetEvery is how soon the leader notices that the target was emptied, or that a mount is gone.
const lookAtTargetEvery = 5 * time.Second

// checkSnapshotKept reports a loss and returns errBeginAgain if the target no longer has its newest snapshot.
func (x *session) checkSnapshotKept(ctx context.Context) error {
	if m, err := x.Target.findShippedSnapshot(ctx, x.place.Generation); err == nil && m.Index < x.stored.Load() {
		x.reportLoss(ctx)
		return errBeginAgain
	}
	return nil
}

// hasLostAllBackups reports whether the target is empty although this node has once stored a backup there.
func (x *session) hasLostAllBackups(ctx context.Context) bool {
	if last := Last(x.Config.DataDir); last == nil || last.Target != x.Target.address {
		return false
	}
	has, err := x.Target.HasBackups(ctx)
	return err == nil && !has
}

func (x *session) runSnapshots(ctx context.Context) error {
	every, pause, looked := x.snapshotEvery(), shipEvery, x.Target.Now()
	_ = x.watchKeys(ctx, looked)
	x.notePlaintext(ctx)
	for ; ctx.Err() == nil; leader.Pause(ctx, shipEvery) {
		now := x.Target.Now()
		if now.Sub(looked).Abs() >= lookAtTargetEvery || !now.Before(x.due) { // a new snapshot would hide a loss
			looked = now
			if err := x.checkSnapshotKept(ctx); err != nil {
				return err
			}
			isTrusted := x.watchKeys(ctx, now) == nil // it reports the error itself
			x.watchHealth(ctx, isTrusted)
		}
		if x.Target.store.encrypts() && !x.newest.Load().Encrypted {
			x.due = now
		}
		// More than the interval means a wrong clock. runLog reports a failed claim.
		left := x.due.Sub(now)
		if x.stored.Load() >= x.needed.Load() && left > 0 && left <= every || x.claim(ctx) != nil {
			continue
		}
		m, err := x.shipSnapshot(ctx)
		if err != nil {
			x.report(ctx, ofSnapshots, err)
			leader.Pause(ctx, pause)
			pause = min(2*pause, retryMax)
			continue
		}
		x.stored.Store(m.Index)
		x.newest.Store(m)
		x.due, pause = now.Add(every), shipEvery
		if err = x.watchKeys(ctx, now); err == nil { // a snapshot that a restore rejects must not displace a good one
			x.report(ctx, ofSnapshots, x.acceptSnapshot(ctx, m))
		}
	}
	return nil
}

// acceptSnapshot records a new snapshot and removes older ones, but only if it can be restored.
func (x *session) acceptSnapshot(ctx context.Context, m *Manifest) error {
	healthy := x.checkHealth(ctx)
	if x.health.unaccepted = nil; !healthy {
		x.health.unaccepted = m
	}
	if err := m.checkComplete(); err != nil || !healthy {
		return err
	}
	defer x.notePlaintext(ctx)
	return errors.Join(x.Record(m), x.thinTarget(ctx, m))
}

// chooseKeep returns nil if all backups are kept.
func (s *Shipper) chooseKeep() *Keep {
	c := s.Config.Backup
	if c.KeepAll {
		return nil
	}
	return &Keep{Last: c.KeepLast, Days: c.KeepDays, Months: c.KeepMonths, Every: s.snapshotEvery()}
}

// notePlaintext tells the status until when plaintext remains. The other checks report a target that cannot be read.
func (x *session) notePlaintext(ctx context.Context) {
	kind := x.place
	kind.Version = shippedVersion
	if found, err := x.Target.FindPlaintext(ctx, &kind, x.chooseKeep()); err == nil {
		x.plaintext.Store(found)
	}
}

// shipSnapshot takes a snapshot, and stores those of its files and archives that the target lacks.
func (x *session) shipSnapshot(ctx context.Context) (*Manifest, error) {
	now := x.Target.Now().UTC()
	m := &Manifest{Version: shippedVersion, Region: x.Config.Region, Node: x.Config.NodeID, At: now, StateAt: now}
	j := &job{Target: x.Target, node: x.Config, m: m}
	if err := j.readTarget(ctx); err != nil {
		return nil, err
	}
	ended, _ := x.Signer.listEnded(now) // watchKeys reports the error
	for _, k := range ended {
		m.Revoked = append(m.Revoked, k.ID)
	}
	applied := x.Log.Status().AppliedIndex
	if err := x.Log.Snapshot(); err != nil {
		return nil, err
	}
	return m, x.Log.ViewSnapshot(ctx, func(s consensus.Snapshot) error {
		j.pace = leader.BeginJob(x.Log, "backup of the state's files", "备份状态文件")
		defer j.pace.End()
		err := j.collectArchives(ctx, s)
		if err == nil && (s.Index < applied || m.Generation != x.place.Generation) {
			err = fmt.Errorf("the snapshot is at entry %d, but the state is at entry %d", s.Index, applied)
		}
		if err == nil {
			m.EntrySum, err = x.sumOwnEntry(s.Index)
		}
		if err == nil {
			err = j.claimFor(ctx)
		}
		if err != nil {
			return err
		}
		m.Name = newShippedName(m)
		return j.storeSnapshot(ctx, s.Files, x.Signer)
	})
}

func (j *job) storeSnapshot(ctx context.Context, files []consensus.SnapshotFile, s *Signer) error {
	state, signature, err := s.signFiles(ctx, files)
	if err == nil {
		err = j.beginStoring(ctx)
	}
	if err != nil {
		return err
	}
	j.m.State = append(slices.Clip(state), File{
		Name: signatureFile, Size: int64(len(signature)), SHA256: fmt.Sprintf("%x", sha256.Sum256(signature)),
	})
	files = append(slices.Clone(files), consensus.SnapshotFile{
		Open: func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(signature)), nil },
	})
	for i, f := range j.m.State {
		if j.isStored(f) && j.vouched[f.SHA256] {
			continue
		}
		j.pace.SetProgress(int64(i), int64(len(files)))
		if err = cmp.Or(j.storeFile(ctx, f, files[i].Open), j.yield(ctx)); err != nil {
			return err
		}
	}
	if err = j.storeArchives(ctx); err != nil {
		return err
	}
	// An upload can take hours. Meanwhile the region may have been replaced, or a deposed leader may have thinned.
	if j.sizes, err = j.listFolder(ctx, tablesFolder); err == nil {
		err = j.claimFor(ctx)
	}
	if err == nil && slices.ContainsFunc(j.m.State, func(f File) bool { return !j.isStored(f) }) {
		err = fmt.Errorf("%s/%s: %w", j.address, tablesFolder, ErrDamaged)
	}
	if err != nil {
		return err
	}
	return j.storeManifest(ctx)
}

// thinTarget removes old shipped snapshots, and then the files and segments that the remaining ones do not need.
func (x *session) thinTarget(ctx context.Context, good *Manifest) error {
	keep, t := x.chooseKeep(), x.Target
	if keep == nil {
		_ = t.RemovePlaintext(ctx, good.history) // The store may forbid it, and the status reports what remains.
		return nil
	}
	// The list comes before the proof of leadership, so it has no file that a later leader is uploading.
	unused, err := t.listFolder(ctx, tablesFolder)
	if err == nil {
		err = x.proveLeadership(ctx)
	}
	if err == nil {
		_, err = t.Thin(ctx, good, *keep)
	}
	if err != nil {
		return err
	}
	sizes, err := t.listFolder(ctx, snapshotsFolder)
	if err != nil {
		return err
	}
	kept, unread, err := t.readManifests(ctx, sizes)
	if err != nil {
		return err
	}
	oldest := findOldestWithLog(good, kept, unread, backupNames(sizes), keep.Last)
	for _, m := range kept {
		for _, f := range m.State {
			delete(unused, m.keyOf(f))
		}
	}
	if !slices.ContainsFunc(kept, func(m *Manifest) bool { return m.Name == good.Name }) {
		return fmt.Errorf("%s: %w", good.Name, ErrDamaged)
	}
	if len(unread) > 0 { // any table may belong to such a snapshot
		return errors.Join(fmt.Errorf("%w: %w", errTablesKept, unread[0].cause), t.removeUnused(ctx, nil, oldest))
	}
	if err = t.removeUnused(ctx, slices.Collect(maps.Keys(unused)), oldest); err != nil {
		return err
	}
	return t.RemovePlaintext(ctx, good.history)
}

// findOldestWithLog returns the oldest snapshot that keeps its log. One that cannot be read keeps its log as long as a
// readable one would, but does not take the place of one. The names are in descending order.
func findOldestWithLog(good *Manifest, kept []*Manifest, unread []unreadable, names []string, last int) *Manifest {
	oldest := good
	for _, m := range kept[:min(last, len(kept))] {
		if compareBackups(m, oldest) < 0 {
			oldest = m
		}
	}
	for _, u := range unread {
		if slices.Index(names, u.Name) < last && u.Name < oldest.Name {
			oldest = u.Manifest
		}
	}
	return oldest
}

var errTablesKept = bilingual.Errorf(
	"no old tables are removed while the manifest of a snapshot cannot be read: repair or delete that manifest",
	"有快照的清单无法读取，因此不清理旧的数据表文件：请修复或删除该清单")

func (x *session) proveLeadership(ctx context.Context) error {
	err := leader.CatchUp(ctx, x.Log)
	if err == nil && !leader.Leads(x.Log) {
		return consensus.ErrNoLeader
	}
	return err
}

// removeUnused removes some tables, all segments that end before a snapshot, and old directories.
func (t *Target) removeUnused(ctx context.Context, keys []string, oldest *Manifest) error {
	segments, err := t.store.listFiles(ctx, logFolder+"/", segmentPrefix(oldest.Generation, oldest.Index))
	if err != nil {
		return err
	}
	directories, err := t.listFolder(ctx, directoriesFolder)
	if err != nil {
		return err
	}
	unchecked, err := t.listUnchecked(ctx)
	if err != nil {
		return err
	}
	versions := lists.Keys(directories)
	keys = slices.Concat(keys, lists.Keys(segments), versions[:max(len(versions)-directoriesKept, 0)])
	for _, key := range keys {
		kept := slices.ContainsFunc(unchecked, func(s span) bool { return s.hasSegment(key) })
		if kept || !removablePattern.MatchString(key) {
			continue
		}
		if err = t.store.removeFile(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// removablePattern matches what a leader writes, and its unfinished copies. Other files are never removed.
var removablePattern = regexp.MustCompile(
	`^(tables/[0-9a-f]{64}|log/\d{20}/\d{15}/\d{20}-\d{20}-[0-9a-f]{16}|directories/\d{20}\.json)(\.\d+\.part)?$`)
