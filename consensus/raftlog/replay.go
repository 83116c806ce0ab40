package raftlog

// This file reads committed entries for a backup, and replays them on top of a snapshot when a node is restored.

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"log/slog"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
)

// ReadCommitted returns this node's applied entries from an index on. It stops after the entry that reaches bytesMax,
// and returns none if there are no more. It never delays the truncation of the log. Errors: consensus.ErrCompacted,
// consensus.ErrNoLeader before raft runs, consensus.ErrStopped, the disk's.
func (n *Node) ReadCommitted(from uint64, bytesMax int) ([]consensus.Entry, error) {
	p, err := n.activeParts()
	if err != nil {
		return nil, err
	}
	first, _, err := p.log.indexRange() // raft-wal still returns removed entries while they are in its newest file
	if err != nil {
		return nil, err
	}
	var entries []consensus.Entry
	for index, last := from, p.store.CurrentMark().Index; index <= last && bytesMax > 0; index++ {
		var l raft.Log
		if err = p.log.readEntry(index, &l); index < first || errors.Is(err, raft.ErrLogNotFound) {
			return nil, fmt.Errorf("%w: entry %d", consensus.ErrCompacted, index)
		}
		if errors.Is(err, fault.ErrDamaged) {
			p.log.onFailure(err)
		}
		if err != nil {
			return nil, err
		}
		e := consensus.Entry{Index: index, Term: l.Term}
		if l.Type == raft.LogCommand {
			e.Data = l.Data
		}
		if l.Type == raft.LogConfiguration { // it moves the digest as an empty pack does
			e.Data = encodePack(0, nil)
		}
		entries, bytesMax = append(entries, e), bytesMax-packHeader-len(e.Data)
	}
	return entries, nil
}

// AwaitsRestoreName is a file in a node's folder which says that the folder has nothing of value: the node started
// empty and did no work, or a restore was interrupted. RestoreWith accepts such a folder.
const AwaitsRestoreName = "awaiting-restore"

const (
	lockName     = "LOCK"
	replacedName = "before-restore" // what a folder with AwaitsRestoreName held
	replayName   = "restore" + tmpSuffix
	volumeName   = "lost+found" // an empty volume has it
)

// Replay describes the restore of one node. Every member must get the same snapshot or an older one of the same log,
// entries up to the same index, and the same Last and Peers.
type Replay struct {
	FS    vfs.FS // nil means the operating system's
	From  string // the folder of a backup
	Dir   string // the node's folder
	Peers []Peer // the voters of the restored group

	Machine consensus.StateMachine
	// Entries continue the snapshot's log without a gap. Those that the snapshot already has are skipped. Nil means none.
	Entries iter.Seq2[consensus.Entry, error]
	// Last is a command that is applied after them as one more entry, one microsecond after the last stamp. Its term
	// is far above those of the old log, and members of the old group cannot join the restored one.
	Last []byte
	// Markers are the names of empty files that are made in Dir as a part of the restore.
	Markers []string
}

// RestoreWith is RestoreAs, but first applies entries to the state of the backup. The result describes the new
// snapshot. A restore that fails can be repeated in the same folder. Errors: those of RestoreAs and of the entries,
// ErrInUse, ErrUndecodable.
func RestoreWith(r Replay) (Saved, error) {
	if r.FS == nil {
		r.FS = vfs.Default
	}
	if err := errors.Join(checkPeers(r.Peers), CheckRestorable(r.FS, r.Dir)); err != nil {
		return Saved{}, err
	}
	if _, err := ReadBackup(r.FS, r.From); err != nil {
		return Saved{}, err
	}
	if err := makeDir(r.FS, r.Dir); err != nil {
		return Saved{}, err
	}
	lock, err := r.FS.Lock(r.FS.PathJoin(r.Dir, lockName))
	if err != nil {
		return Saved{}, fmt.Errorf("%w: %s: %w", ErrInUse, r.Dir, err)
	}
	saved, err := r.fillLocked()
	return saved, errors.Join(err, lock.Close())
}

// CheckRestorable returns ErrInUse or ErrOccupied unless RestoreWith may fill a node's folder. It changes nothing. A
// nil fs means the operating system's.
func CheckRestorable(fs vfs.FS, dir string) error {
	if fs == nil {
		fs = vfs.Default
	}
	names, err := listDir(fs, dir)
	if fault.IsNotExist(err) {
		return nil
	}
	if err != nil {
		return err
	}
	var inUse error
	if slices.Contains(names, lockName) {
		if lock, failed := fs.Lock(fs.PathJoin(dir, lockName)); failed != nil {
			inUse = fmt.Errorf("%w: %s: %w", ErrInUse, dir, failed)
		} else {
			inUse = lock.Close()
		}
	}
	if names = slices.DeleteFunc(names, survivesRestore); len(names) == 0 || awaitsRestore(fs, dir) {
		return inUse
	}
	return errors.Join(inUse, fmt.Errorf("%w: %s contains %s", ErrOccupied, dir, names[0]))
}

func survivesRestore(name string) bool {
	return name == lockName || name == volumeName || name == replacedName || name == AwaitsRestoreName ||
		strings.HasPrefix(name, TemporaryPrefix)
}

func awaitsRestore(fs vfs.FS, dir string) bool {
	there, err := pathExists(fs, fs.PathJoin(dir, AwaitsRestoreName))
	return err == nil && there
}

func (r Replay) fillLocked() (Saved, error) {
	fs, d := r.FS, newDirs(r.FS, r.Dir)
	marker, work := fs.PathJoin(r.Dir, AwaitsRestoreName), fs.PathJoin(r.Dir, replayName)
	if err := errors.Join(writeSynced(fs, marker, nil), removeTree(fs, work)); err != nil {
		return Saved{}, err
	}
	meta, reached, err := r.buildSnapshot(work)
	if err == nil {
		err = setAside(fs, r.Dir)
	}
	if err == nil {
		err = errors.Join(startLog(fs, d, meta.Term), writeRestorePoint(fs, r.Dir, reached, meta.Configuration))
	}
	for _, name := range r.Markers {
		if err == nil {
			err = replaceFile(fs, fs.PathJoin(r.Dir, name), nil)
		}
	}
	if err == nil {
		err = moveDir(fs, fs.PathJoin(work, meta.ID), fs.PathJoin(d.checkpoints, meta.ID))
	}
	if err = errors.Join(err, removeTree(fs, work)); err != nil {
		return Saved{}, err
	}
	saved := Saved{
		ID: meta.ID, Index: meta.Index, Term: meta.Term, Bytes: meta.Size, Peers: sortPeers(r.Peers),
		Stamp: reached.StampTime(),
	}
	return saved, removeTree(fs, marker)
}

// setAside moves what a node left in its folder into a new subfolder, so that a restore deletes nothing.
func setAside(fs vfs.FS, dir string) error {
	names, err := listDir(fs, dir)
	names = slices.DeleteFunc(names, func(name string) bool { return survivesRestore(name) || name == replayName })
	if err != nil || len(names) == 0 {
		return err
	}
	earlier, err := listDir(fs, fs.PathJoin(dir, replacedName))
	if err != nil && !fault.IsNotExist(err) {
		return err
	}
	aside := fs.PathJoin(dir, replacedName, fmt.Sprintf("%03d", len(earlier)+1))
	if err = makeDir(fs, aside); err != nil {
		return err
	}
	for _, name := range names {
		if err = moveDir(fs, fs.PathJoin(dir, name), fs.PathJoin(aside, name)); err != nil {
			return err
		}
	}
	return syncDir(fs, dir)
}

// buildSnapshot opens a copy of the backup in the folder work, applies the entries, and writes a snapshot there.
func (r Replay) buildSnapshot(work string) (snapMeta, kv.Mark, error) {
	fs, quiet := r.FS, slog.New(slog.DiscardHandler)
	base, err := readSnapMeta(fs, r.From)
	if err != nil {
		return snapMeta{}, kv.Mark{}, err
	}
	failures := make(chan error, 1)
	fail := func(err error) {
		select {
		case failures <- err:
		default:
		}
	}
	s := newStore(dirs{live: fs.PathJoin(work, "live")}, kv.Config{
		FS: fs, MemTableSize: Tuning{}.withDefaults().MemTableSize, Logger: quiet, OnFailure: fail, OnDamage: fail,
	})
	if err = unpackSnapshot(fs, r.From, s.dirs.live, base.Tar); err != nil {
		return snapMeta{}, kv.Mark{}, err
	}
	if err = s.OpenLive(); err != nil {
		return snapMeta{}, kv.Mark{}, err
	}
	checkpoint := fs.PathJoin(work, checkpointPrefix)
	last, err := r.applyEntries(&fsm{ctx: context.Background(), store: s, sm: r.Machine, logger: quiet}, base)
	if err == nil {
		job := s.StartCheckpoint(checkpoint)
		select {
		case <-job.Done():
			err = job.AwaitEnd()
		case err = <-failures: // Pebble would retry for ever
		}
	}
	if err = errors.Join(err, s.Close()); err != nil {
		return snapMeta{}, kv.Mark{}, err
	}
	snapshots := newSnapshotStore(fs, work, quiet)
	sink := &snapshotSink{store: snapshots, meta: snapMeta{
		Version: snapMetaVersion, ID: fmt.Sprintf("%020d-%010d-0", last.Index, last.Term), Index: last.Index,
		Term: last.Term, Configuration: raft.EncodeConfiguration(makeVoters(sortPeers(r.Peers))),
		ConfigurationIndex: last.Index,
	}, dir: fs.PathJoin(work, "snapshot"+tmpSuffix)}
	if err = makeDir(fs, sink.dir); err != nil {
		return snapMeta{}, kv.Mark{}, err
	}
	if err = sink.adoptCheckpoint(checkpoint, last.Index); err != nil {
		return snapMeta{}, kv.Mark{}, err
	}
	return sink.meta, s.CurrentMark(), sink.Close()
}

// unpackSnapshot copies the database of the snapshot in a folder into a new folder.
func unpackSnapshot(fs vfs.FS, from, to string, tar bool) error {
	if !tar {
		return copyTree(fs, fs.PathJoin(from, dbName), to)
	}
	packed, err := fs.Open(fs.PathJoin(from, tarName))
	if err != nil {
		return fmt.Errorf("open a snapshot: %w", err)
	}
	return errors.Join(untar(fs, to, packed), packed.Close())
}

// applyEntries applies the entries and the last command, and returns the entry of that command.
func (r Replay) applyEntries(f *fsm, base snapMeta) (consensus.Entry, error) {
	last := consensus.Entry{Index: base.Index, Term: base.Term}
	if at := f.store.CurrentMark().Index; at != base.Index {
		return last, fmt.Errorf("%w: state at %d in a snapshot at %d", ErrSnapshot, at, base.Index)
	}
	if err := f.resetMachine(); err != nil {
		return last, err
	}
	if r.Entries == nil {
		r.Entries = func(func(consensus.Entry, error) bool) {}
	}
	for e, err := range r.Entries {
		switch {
		case err != nil:
			return last, err
		case e.Index <= base.Index:
			continue
		case e.Index != last.Index+1 || e.Term < last.Term:
			return last, fmt.Errorf("%w: entry %d of term %d does not follow entry %d of term %d", ErrSnapshot,
				e.Index, e.Term, last.Index, last.Term)
		}
		if err = f.replayEntry(e); err != nil {
			return last, err
		}
		last = e
	}
	last.Index, last.Term = last.Index+1, (last.Term/termsPerEra+1)*termsPerEra
	last.Data = encodePack(0, [][]byte{r.Last}) // applyPack raises the stamp
	return last, f.replayEntry(last)
}

func (f *fsm) replayEntry(e consensus.Entry) error {
	if len(e.Data) == 0 {
		return nil
	}
	p, err := decodePack(e.Data)
	var next kv.Mark
	if err == nil {
		_, next, err = f.applyPack(f.store.CurrentMark(), e.Index, p)
	}
	if err != nil {
		return fmt.Errorf("%w: entry %d: %w", ErrUndecodable, e.Index, err)
	}
	f.store.PublishMark(next)
	f.sm.Applied(e.Index)
	return nil
}
