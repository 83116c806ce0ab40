package raftlog

// This file stores snapshots of the state for raft: those taken on this node, and those received
// from another one.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus/raftlog/internal/fault"
)

// snapshotsKept is how many snapshots stay on disk: the newest, and the one before it, which
// the leader may still be sending to a follower.
const snapshotsKept = 2

const (
	snapMetaName    = "meta.json"
	snapMetaVersion = 1
	snapMetaMax     = 1 << 20 // bytes of meta.json
	dbName          = "db"
	tarName         = "state.tar"
)

// snapMeta is the content of meta.json, which describes a snapshot.
type snapMeta struct {
	Version            int    `json:"version"`
	ID                 string `json:"id"`
	Index              uint64 `json:"index"`
	Term               uint64 `json:"term"`
	Configuration      []byte `json:"configuration"` // as raft encodes it in its log
	ConfigurationIndex uint64 `json:"configuration_index"`
	Size               int64  `json:"size"` // bytes of the tar
	Tar                bool   `json:"tar"`  // received: state.tar instead of db/
	// Sums are the CRC-32C of all files except the tables, which contain their own. Sum is that of
	// this JSON text without the field Sum. Snapshots of the first release have neither.
	Sums map[string]uint32 `json:"sums,omitempty"`
	Sum  uint32            `json:"sum,omitempty"`
}

// snapshotStore is the raft.SnapshotStore on the node's file system. A snapshot is
// visible once its folder has its final name; before that everything in it is synced.
// A snapshot taken here is the checkpoint's folder, moved and not copied.
type snapshotStore struct {
	fs       vfs.FS
	dir      string
	logger   *slog.Logger
	onDamage func(error) // told when a snapshot that is opened is damaged
	// sign adds the signature to a finished snapshot in a folder. It may be nil.
	sign func(dir string, tar bool) error

	mu           sync.Mutex
	readerCounts map[string]int // readers of each snapshot; it is not removed while it has any
	seq          int
}

var _ raft.SnapshotStore = (*snapshotStore)(nil)

func newSnapshotStore(fs vfs.FS, dir string, logger *slog.Logger) *snapshotStore {
	return &snapshotStore{fs: fs, dir: dir, logger: logger, onDamage: func(error) {}, readerCounts: make(map[string]int)}
}

// Create begins a snapshot that becomes visible when its sink is closed.
func (s *snapshotStore) Create(version raft.SnapshotVersion, index, term uint64, members raft.Configuration,
	membersIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	if version != raft.SnapshotVersionMax {
		return nil, fmt.Errorf("%w: version %d", ErrSnapshot, version)
	}
	id, err := s.newID(index, term)
	if err != nil {
		return nil, err
	}
	meta := snapMeta{
		Version: snapMetaVersion, ID: id, Index: index, Term: term,
		Configuration: raft.EncodeConfiguration(members), ConfigurationIndex: membersIndex,
	}
	sink := &snapshotSink{store: s, meta: meta, dir: s.fs.PathJoin(s.dir, id+tmpSuffix)}
	if err := makeDir(s.fs, sink.dir); err != nil {
		return nil, err
	}
	return sink, nil
}

// newID returns an id that is unique in the folder. Index and term are not enough: the same
// snapshot may be received more than once.
func (s *snapshotStore) newID(index, term uint64) (string, error) {
	names, err := listDir(s.fs, s.dir)
	if err != nil {
		return "", err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		s.seq++
		id := fmt.Sprintf("%020d-%010d-%d", index, term, s.seq)
		if !slices.Contains(names, id) && !slices.Contains(names, id+tmpSuffix) {
			return id, nil
		}
	}
}

// wasRemoved reports whether a listed snapshot no longer exists. It waits for a removal that is in progress.
func (s *snapshotStore) wasRemoved(id string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	names, err := listDir(s.fs, s.dir)
	return err == nil && !slices.Contains(names, id)
}

// allMetas returns the metadata of every visible snapshot, the newest first.
func (s *snapshotStore) allMetas() ([]snapMeta, error) {
	names, err := listDir(s.fs, s.dir)
	if err != nil {
		return nil, err
	}
	var metas []snapMeta
	for _, name := range slices.DeleteFunc(names, isUnfinished) {
		meta, err := s.readMeta(name)
		if err == nil {
			metas = append(metas, meta)
		} else if !s.wasRemoved(name) {
			s.logger.Error("snapshot is not usable", slog.String("id", name), slog.Any("error", err))
		}
	}
	slices.SortFunc(metas, func(a, b snapMeta) int {
		return cmp.Or(cmp.Compare(b.Index, a.Index), cmp.Compare(b.Term, a.Term), cmp.Compare(b.ID, a.ID))
	})
	return metas, nil
}

// newestMeta returns the metadata of the newest snapshot, the zero value if there is none.
func (s *snapshotStore) newestMeta() (snapMeta, error) {
	metas, err := s.allMetas()
	if len(metas) == 0 {
		return snapMeta{}, err
	}
	return metas[0], nil
}

// isUnfinished says whether a folder is a snapshot that is still being made.
func isUnfinished(name string) bool {
	return strings.HasSuffix(name, tmpSuffix) || strings.HasPrefix(name, checkpointPrefix)
}

func (s *snapshotStore) readMeta(id string) (snapMeta, error) {
	meta, err := readSnapMeta(s.fs, s.fs.PathJoin(s.dir, id))
	if err == nil && meta.ID != id {
		err = fmt.Errorf("%w: it is %q", ErrSnapshot, meta.ID)
	}
	return meta, err
}

// readSnapMeta reads the metadata of the snapshot in a folder.
func readSnapMeta(fs vfs.FS, dir string) (snapMeta, error) {
	data, err := readLimited(fs, fs.PathJoin(dir, snapMetaName), snapMetaMax)
	if err != nil {
		return snapMeta{}, err
	}
	return decodeSnapMeta(data)
}

// encode returns the text of meta.json, with its checksum.
func (m snapMeta) encode() ([]byte, error) {
	m.Sum = 0
	data, err := json.Marshal(m)
	if err != nil {
		return nil, fmt.Errorf("encode snapshot metadata: %w", err)
	}
	return fmt.Appendf(data[:len(data)-1], "%s%d}", sumField, snapMetaSum(data)), nil
}

// sumField comes last in the text.
const sumField = `,"sum":`

func snapMetaSum(text []byte) uint32 {
	return max(crc32.Checksum(text, crc32.MakeTable(crc32.Castagnoli)), 1)
}

func decodeSnapMeta(data []byte) (meta snapMeta, err error) { //nolint:nonamedreturns // the deferred function sets it
	defer fault.RecoverAs(&err, "%w", ErrSnapshot) // raft's decoder panics on bad members
	if err = json.Unmarshal(data, &meta); err != nil {
		return snapMeta{}, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	if meta.Sum != 0 {
		end := max(bytes.LastIndex(data, []byte(sumField)), 0)
		if snapMetaSum(append(bytes.Clone(data[:end]), '}')) != meta.Sum {
			return snapMeta{}, fmt.Errorf("%w: its metadata has a wrong checksum", ErrSnapshot)
		}
	}
	if meta.Version != snapMetaVersion { // a flipped bit there has given a wrong checksum
		return snapMeta{}, fmt.Errorf("%w: %w: %d", ErrSnapshot, errLaterVersion, meta.Version)
	}
	raft.DecodeConfiguration(meta.Configuration)
	return meta, nil
}

func (m snapMeta) toRaft() *raft.SnapshotMeta {
	return &raft.SnapshotMeta{
		Version: raft.SnapshotVersionMax, ID: m.ID, Index: m.Index, Term: m.Term, Size: m.Size,
		Configuration: raft.DecodeConfiguration(m.Configuration), ConfigurationIndex: m.ConfigurationIndex,
	}
}

// List returns the visible snapshots, the newest first.
func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
	metas, err := s.allMetas()
	if err != nil {
		return nil, err
	}
	list := make([]*raft.SnapshotMeta, len(metas))
	for i, m := range metas {
		list[i] = m.toRaft()
	}
	return list, nil
}

// snapReader is an open snapshot. The snapshot is not removed while it is open.
type snapReader struct {
	io.ReadCloser
	meta  snapMeta
	store *snapshotStore
	once  sync.Once
}

// Close ends the reading. It may be called twice: by the state machine, and again by raft.
func (r *snapReader) Close() error {
	var err error
	r.once.Do(func() {
		err = r.ReadCloser.Close()
		r.store.releaseSnapshot(r.meta.ID)
	})
	return err
}

// holdSnapshot keeps a snapshot from being removed until releaseSnapshot.
func (s *snapshotStore) holdSnapshot(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readerCounts[id]++
}

func (s *snapshotStore) releaseSnapshot(id string) {
	s.mu.Lock()
	if s.readerCounts[id]--; s.readerCounts[id] <= 0 {
		delete(s.readerCounts, id)
	}
	s.mu.Unlock()
	if err := s.removeOld(); err != nil {
		s.logger.Error("failed to remove an old snapshot", slog.Any("error", err))
	}
}

// Open returns a snapshot as a tar of meta.Size bytes.
func (s *snapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	r, err := s.openReader(id)
	if err != nil {
		return nil, nil, err
	}
	return r.meta.toRaft(), r, nil
}

func (s *snapshotStore) openReader(id string) (*snapReader, error) {
	s.holdSnapshot(id)
	meta, err := s.readMeta(id)
	if err != nil {
		s.releaseSnapshot(id)
		return nil, err
	}
	if err = checkSnapshot(s.fs, s.fs.PathJoin(s.dir, id), meta, noPause); err != nil {
		s.releaseSnapshot(id)
		s.onDamage(err)
		return nil, fmt.Errorf("%w: %w", ErrSnapshot, err)
	}
	var stream io.ReadCloser
	if meta.Tar {
		stream, err = s.fs.Open(s.fs.PathJoin(s.dir, id, tarName))
	} else {
		stream, _, err = newTarStream(s.fs, s.fs.PathJoin(s.dir, id, dbName))
	}
	if err != nil {
		s.releaseSnapshot(id)
		return nil, fmt.Errorf("open snapshot %s: %w", id, err)
	}
	return &snapReader{ReadCloser: stream, meta: meta, store: s}, nil
}

// removeOld removes old snapshots, except the newest snapshotsKept and those being read.
func (s *snapshotStore) removeOld() error {
	metas, err := s.allMetas()
	if err != nil || len(metas) <= snapshotsKept {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, m := range metas[snapshotsKept:] {
		if s.readerCounts[m.ID] > 0 {
			continue
		}
		if err := removeTree(s.fs, s.fs.PathJoin(s.dir, m.ID)); err != nil {
			return err
		}
	}
	return nil
}

// snapshotSink is a snapshot being made: either from bytes that another member sends, or from a
// checkpoint taken here.
type snapshotSink struct {
	store   *snapshotStore
	meta    snapMeta
	dir     string
	file    vfs.File // for the bytes received
	sum     uint32   // CRC-32C of the bytes received
	adopted bool
	ended   bool
}

var _ raft.SnapshotSink = (*snapshotSink)(nil)

// ID is the name that the snapshot will have.
func (k *snapshotSink) ID() string { return k.meta.ID }

// Write takes the next bytes of a received tar.
func (k *snapshotSink) Write(p []byte) (int, error) {
	if k.ended || k.adopted {
		return 0, fault.ErrClosed
	}
	if k.file == nil {
		f, err := k.store.fs.Create(k.store.fs.PathJoin(k.dir, tarName), writeCategory)
		if err != nil {
			return 0, fmt.Errorf("create a snapshot: %w", err)
		}
		k.file, k.meta.Tar = f, true
	}
	// The checksum comes first: Pebble's files in memory may change what they were given.
	k.sum = crc32.Update(k.sum, crc32.MakeTable(crc32.Castagnoli), p)
	n, err := k.file.Write(p)
	k.meta.Size += int64(n)
	return n, err
}

// adoptCheckpoint takes a checkpoint of the state at index as the snapshot's content. raft removes its
// log up to the snapshot's index, so with a checkpoint of a lower index entries would be lost.
func (k *snapshotSink) adoptCheckpoint(checkpoint string, index uint64) error {
	if index != k.meta.Index {
		return fmt.Errorf("%w: checkpoint at %d for a snapshot at %d", ErrSnapshot, index, k.meta.Index)
	}
	if k.ended || k.file != nil {
		return fault.ErrClosed
	}
	fs := k.store.fs
	db := fs.PathJoin(k.dir, dbName)
	if err := fs.Rename(checkpoint, db); err != nil {
		return fmt.Errorf("move a checkpoint: %w", err)
	}
	if err := errors.Join(syncDir(fs, k.dir), syncDir(fs, k.store.dir)); err != nil {
		return err
	}
	_, size, err := tarFiles(fs, db)
	if err != nil {
		return err
	}
	k.meta.Size, k.adopted = size, true
	k.meta.Sums, err = fileChecksums(fs, db)
	return err
}

// Close makes the snapshot visible, durably, and removes old ones.
func (k *snapshotSink) Close() error {
	if k.ended {
		return nil
	}
	k.ended = true
	fs := k.store.fs
	if k.file != nil {
		if err := errors.Join(k.file.Sync(), k.file.Close()); err != nil {
			return fmt.Errorf("sync a snapshot: %w", err)
		}
		k.meta.Sums = map[string]uint32{tarName: k.sum}
	} else if !k.adopted {
		return fmt.Errorf("%w: nothing was written", ErrSnapshot)
	}
	data, err := k.meta.encode()
	if err != nil {
		return err
	}
	if err := writeSynced(fs, fs.PathJoin(k.dir, snapMetaName), data); err != nil {
		return err
	}
	if k.store.sign != nil {
		if err := k.store.sign(k.dir, k.meta.Tar); err != nil {
			return err
		}
	}
	if err := syncDir(fs, k.dir); err != nil {
		return err
	}
	if err := moveDir(fs, k.dir, fs.PathJoin(k.store.dir, k.meta.ID)); err != nil {
		return err
	}
	return k.store.removeOld()
}

// Cancel removes an unfinished snapshot.
func (k *snapshotSink) Cancel() error {
	if k.ended {
		return nil
	}
	k.ended = true
	var err error
	if k.file != nil {
		err = k.file.Close()
	}
	return errors.Join(err, removeTree(k.store.fs, k.dir))
}
