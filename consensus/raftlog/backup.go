package raftlog

// This file copies a node's newest snapshot as a backup, and restores the nodes of a group from one.

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
)

// Saved says what a backup holds.
type Saved struct {
	ID    string // of the snapshot
	Index uint64 // the last entry of the log that is in it
	Term  uint64
	Bytes int64  // of all files
	Peers []Peer // the group that it was taken of

	Stamp time.Time // of the last command; only RestoreWith sets it
}

// Errors of backups.
var (
	// ErrNoBackup: there is no snapshot to copy, or the folder holds no backup.
	ErrNoBackup = errors.New("raftlog: no snapshot")
	// ErrOccupied: the folder to be filled is not empty. Nothing is ever overwritten.
	ErrOccupied = errors.New("raftlog: the directory is not empty")
	// ErrOtherGroup: the backup is of a group with other members.
	ErrOtherGroup = errors.New("raftlog: the backup belongs to a cluster with different members")
)

// backupAttempts is how often a backup is tried, since the node may remove the snapshot while it is copied.
const backupAttempts = 3

// Backup copies the newest snapshot of a node's folder dir, which may be running, into the folder to, which must not
// exist, and reads it back. The copy is durable when it returns. Errors: ErrNoBackup, ErrOccupied, ErrSnapshot, the
// file system's.
func Backup(fs vfs.FS, dir, to string) (Saved, error) {
	if there, err := pathExists(fs, to); err != nil || there {
		return Saved{}, errors.Join(err, fmt.Errorf("%w: %s", ErrOccupied, to))
	}
	checkpoints := newSnapshotStore(fs, newDirs(fs, dir).checkpoints, slog.New(slog.DiscardHandler))
	var failed error
	for range backupAttempts {
		newest, err := checkpoints.newestMeta()
		if err != nil {
			return Saved{}, err
		}
		if newest.ID == "" {
			return Saved{}, fmt.Errorf("%w in %s: the node has not taken one yet", ErrNoBackup, checkpoints.dir)
		}
		if failed = copyTree(fs, fs.PathJoin(checkpoints.dir, newest.ID), to+tmpSuffix); failed == nil {
			if err = moveDir(fs, to+tmpSuffix, to); err != nil {
				return Saved{}, err
			}
			return ReadBackup(fs, to)
		}
		if err = removeTree(fs, to+tmpSuffix); err != nil {
			return Saved{}, errors.Join(failed, err)
		}
		if !fault.IsNotExist(failed) { // not because the node has removed it
			break
		}
	}
	return Saved{}, failed
}

// ReadBackup says what a backup holds, after reading all its files with their checksums. Errors:
// ErrNoBackup, ErrSnapshot, the file system's.
func ReadBackup(fs vfs.FS, from string) (Saved, error) {
	meta, err := readSnapMeta(fs, from)
	switch {
	case errors.Is(err, ErrSnapshot):
		return Saved{}, err
	case err != nil:
		return Saved{}, fmt.Errorf("%w in %s: %w", ErrNoBackup, from, err)
	case meta.ID == "" || meta.ID != fs.PathBase(meta.ID) || meta.Index == 0 || meta.Index == math.MaxUint64:
		return Saved{}, fmt.Errorf("%w: version %d of %q", ErrSnapshot, meta.Version, meta.ID)
	}
	if err = checkSnapshot(fs, from, meta, noPause); err != nil {
		return Saved{}, fmt.Errorf("%w; take a backup of another node: %w", ErrSnapshot, err)
	}
	out := Saved{ID: meta.ID, Index: meta.Index, Term: meta.Term, Bytes: meta.Size}
	for _, s := range raft.DecodeConfiguration(meta.Configuration).Servers {
		out.Peers = append(out.Peers, Peer{ID: string(s.ID), Addr: string(s.Address)})
	}
	return out, nil
}

// contentSize returns the size of a snapshot as in meta.json: that of its tar, or of the tar that its files would make.
func contentSize(fs vfs.FS, from string, tar bool) (int64, error) {
	if !tar {
		_, size, err := tarFiles(fs, fs.PathJoin(from, dbName))
		return size, err
	}
	info, err := fs.Stat(fs.PathJoin(from, tarName))
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// Restore fills the empty or missing folder dir of a node that does not run with a backup. Every member of the group is
// restored from the same backup, and none may keep older files: what came after the backup is lost, and a member that
// still had it would be taken for the one that is ahead. peers are the group's members now. Their ids and addresses
// must be those in the backup, which RestoreAs does not ask. Errors: ErrNoBackup, ErrOccupied,
// ErrOtherGroup, ErrSnapshot, the file system's.
func Restore(fs vfs.FS, from, dir string, peers []Peer) (Saved, error) {
	saved, err := ReadBackup(fs, from)
	if err != nil {
		return Saved{}, err
	}
	if !slices.Equal(sortPeers(saved.Peers), sortPeers(peers)) {
		return Saved{}, fmt.Errorf("%w: the backup has %v, but this cluster has %v", ErrOtherGroup, saved.Peers, peers)
	}
	return fillFolder(fs, from, dir, saved, peers)
}

// RestoreAs is Restore for a group of any ids, addresses and size: peers become its voters. Every member must be
// given the same peers, in any order. Errors: ErrConfig, and those of Restore but ErrOtherGroup.
func RestoreAs(fs vfs.FS, from, dir string, peers []Peer) (Saved, error) {
	if err := checkPeers(peers); err != nil {
		return Saved{}, err
	}
	saved, err := ReadBackup(fs, from)
	if err != nil {
		return Saved{}, err
	}
	return fillFolder(fs, from, dir, saved, peers)
}

// fillFolder makes a backup that has been read the only snapshot of a new node.
func fillFolder(fs vfs.FS, from, dir string, saved Saved, peers []Peer) (Saved, error) {
	d := newDirs(fs, dir)
	err := checkEmpty(fs, d.root)
	if err != nil {
		return Saved{}, err
	}
	if err = startLog(fs, d, saved.Term); err != nil {
		return Saved{}, err
	}
	temporary := fs.PathJoin(d.checkpoints, saved.ID+tmpSuffix)
	if err = copyTree(fs, from, temporary); err != nil {
		return Saved{}, err
	}
	if err = replaceMembers(fs, temporary, peers); err != nil {
		return Saved{}, err
	}
	return saved, moveDir(fs, temporary, fs.PathJoin(d.checkpoints, saved.ID))
}

// startLog makes the folders of a restored node. raft has to start with the term of the snapshot, or new entries would
// look older than the snapshot's last one. If a crash comes before the snapshot is there, the term alone does no harm.
func startLog(fs vfs.FS, d dirs, term uint64) error {
	if err := d.prepareFolders(fs); err != nil {
		return err
	}
	meta, err := openWALMeta(fs, d.wal)
	if err != nil {
		return err
	}
	return meta.raiseTerm(term)
}

// replaceMembers writes the voters into the snapshot in a folder: without a log, raft takes them from there.
func replaceMembers(fs vfs.FS, dir string, peers []Peer) error {
	meta, err := readSnapMeta(fs, dir)
	if err != nil {
		return err
	}
	meta.Configuration = raft.EncodeConfiguration(makeVoters(sortPeers(peers)))
	data, err := meta.encode()
	if err != nil {
		return err
	}
	if err = removeTree(fs, fs.PathJoin(dir, consensus.SignatureName)); err != nil { // it covers the old members
		return err
	}
	return replaceFile(fs, fs.PathJoin(dir, snapMetaName), data)
}

func makeVoters(peers []Peer) raft.Configuration {
	var members raft.Configuration
	for _, peer := range peers {
		members.Servers = append(members.Servers, raft.Server{
			Suffrage: raft.Voter, ID: raft.ServerID(peer.ID), Address: raft.ServerAddress(peer.Addr),
		})
	}
	return members
}

func sortPeers(peers []Peer) []Peer {
	return slices.SortedFunc(slices.Values(peers), func(a, b Peer) int { return cmp.Compare(a.ID, b.ID) })
}

// checkEmpty returns ErrOccupied if dir has files. A missing folder counts as empty.
func checkEmpty(fs vfs.FS, dir string) error {
	there, err := pathExists(fs, dir)
	if err != nil || !there {
		return err
	}
	names, err := listDir(fs, dir)
	if err == nil && len(names) > 0 {
		err = fmt.Errorf("%w: %s contains %s", ErrOccupied, dir, names[0])
	}
	return err
}

// copyTree copies a folder with all below it into a new one, durably.
func copyTree(fs vfs.FS, from, to string) error {
	if err := makeDir(fs, to); err != nil {
		return err
	}
	names, err := listDir(fs, from)
	if err != nil {
		return err
	}
	for _, name := range names {
		source, target := fs.PathJoin(from, name), fs.PathJoin(to, name)
		info, err := fs.Stat(source)
		if err != nil {
			return fmt.Errorf("stat %s: %w", source, err)
		}
		if info.IsDir() {
			err = copyTree(fs, source, target)
		} else {
			err = vfs.Copy(fs, source, target) // which syncs the file
		}
		if err != nil {
			return fmt.Errorf("copy %s: %w", source, err)
		}
	}
	return syncDir(fs, to)
}
