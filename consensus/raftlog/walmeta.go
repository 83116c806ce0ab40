package raftlog

// This file keeps the metadata of the log: raft-wal's list of segments, and raft's term and vote.

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft-wal/types"

	"gongji/consensus/raftlog/internal/fault"
)

// walMeta is raft-wal's types.MetaStore in one small file that is replaced as a whole. There
// is a second copy in case the disk damages the first: without term and vote a node could vote
// twice in one term. raft-wal's own MetaStore is a bbolt file. It needs the operating system's
// files, so a test cannot simulate a crash of it, and raft-wal never closes it, so a second
// open in the same process hangs.
type walMeta struct {
	fs         vfs.FS
	path       string
	secondPath string
	// lock has one element, which is taken out during a write. It is a channel and not a mutex,
	// since testing/synctest does not take a goroutine that waits for a mutex for blocked.
	lock     chan struct{}
	body     metaBody
	term     atomic.Uint64 // raft's current term in body, for readers that must not wait for a write
	onCommit func()        // told of every new list of segments
}

var _ types.MetaStore = (*walMeta)(nil)

type metaBody struct {
	Version  int                    `json:"version"`
	Segments types.PersistentState  `json:"segments"`
	Stable   map[string]stableValue `json:"stable"`
}

type stableValue []byte

const (
	walMetaName    = "meta"
	walMetaSecond  = "meta.second"
	walMetaVersion = 1
	walMetaMax     = 16 << 20
)

// openWALMeta loads the first copy that can be read; no file means an empty log. A change is
// acknowledged only when both copies are durable, so either one is enough. The error is
// errForgotten if there is no copy but damaged ones: not if one is of a later version.
func openWALMeta(fs vfs.FS, dir string) (*walMeta, error) {
	m := &walMeta{
		fs: fs, path: fs.PathJoin(dir, walMetaName), secondPath: fs.PathJoin(dir, walMetaSecond),
		lock: make(chan struct{}, 1), onCommit: func() {},
		body: metaBody{Version: walMetaVersion, Stable: make(map[string]stableValue)},
	}
	m.lock <- struct{}{}
	var failed error
	forgotten := true
	for _, path := range []string{m.path, m.secondPath} {
		body, err := readMetaFile(fs, path)
		if err == nil {
			m.body = body
			m.term.Store(body.currentTerm())
			return m, nil
		}
		if !fault.IsNotExist(err) {
			failed = errors.Join(failed, fmt.Errorf("%w: %s: %w", ErrDisk, path, err))
			forgotten = forgotten && (errors.Is(err, fault.ErrDamaged) || errors.Is(err, syscall.EIO))
		}
	}
	if failed != nil && forgotten {
		failed = fmt.Errorf("%w: %w", errForgotten, failed)
	}
	return m, failed
}

func readMetaFile(fs vfs.FS, path string) (metaBody, error) {
	data, err := readLimited(fs, path, walMetaMax)
	if err != nil {
		return metaBody{}, err
	}
	return decodeMeta(data)
}

func decodeMeta(data []byte) (metaBody, error) {
	if len(data) < crc32.Size {
		return metaBody{}, fmt.Errorf("%w: metadata is truncated", fault.ErrDamaged)
	}
	if binary.BigEndian.Uint32(data) != crc32.Checksum(data[crc32.Size:], crc32.MakeTable(crc32.Castagnoli)) {
		return metaBody{}, fmt.Errorf("%w: metadata has a wrong checksum", fault.ErrDamaged)
	}
	var body metaBody
	if err := json.Unmarshal(data[crc32.Size:], &body); err != nil {
		return metaBody{}, fmt.Errorf("metadata: %w", err)
	}
	if body.Version != walMetaVersion {
		return metaBody{}, fmt.Errorf("metadata version %d", body.Version)
	}
	if body.Stable == nil {
		body.Stable = make(map[string]stableValue)
	}
	return body, nil
}

func encodeMeta(body metaBody) ([]byte, error) {
	text, err := json.Marshal(body)
	if err != nil {
		return nil, fmt.Errorf("encode metadata: %w", err)
	}
	sum := crc32.Checksum(text, crc32.MakeTable(crc32.Castagnoli))
	return append(binary.BigEndian.AppendUint32(nil, sum), text...), nil
}

// update changes the metadata: both files, and then the copy in memory.
func (m *walMeta) update(change func(*metaBody)) error {
	<-m.lock
	defer func() { m.lock <- struct{}{} }()
	body := m.body
	body.Stable = maps.Clone(m.body.Stable)
	change(&body)
	data, err := encodeMeta(body)
	if err != nil {
		return err
	}
	if err := errors.Join(replaceFile(m.fs, m.path, data), replaceFile(m.fs, m.secondPath, data)); err != nil {
		return fmt.Errorf("%w: %w", ErrDisk, err)
	}
	m.body = body
	m.term.Store(body.currentTerm())
	return nil
}

// checkFiles reads both files, and writes them again if one is damaged.
func (m *walMeta) checkFiles() error {
	<-m.lock
	_, first := readMetaFile(m.fs, m.path)
	_, second := readMetaFile(m.fs, m.secondPath)
	m.lock <- struct{}{}
	if first == nil && second == nil {
		return nil
	}
	return m.update(func(*metaBody) {})
}

// currentTerm returns raft's current term.
func (b *metaBody) currentTerm() uint64 {
	if value := b.Stable[raftTermKey]; len(value) == 8 {
		return binary.LittleEndian.Uint64(value)
	}
	return 0
}

// raiseTerm makes raft's term at least term. That is safe without a vote: this node has given
// none in a term that it has not seen.
func (m *walMeta) raiseTerm(term uint64) error {
	if m.term.Load() >= term {
		return nil
	}
	return m.SetStable([]byte(raftTermKey), binary.LittleEndian.AppendUint64(nil, term))
}

// Load returns the list of segments.
func (m *walMeta) Load(string) (types.PersistentState, error) { return m.body.Segments, nil }

// CommitState replaces the list of segments, durably.
func (m *walMeta) CommitState(s types.PersistentState) error {
	err := m.update(func(b *metaBody) { b.Segments = s })
	if err == nil {
		m.onCommit()
	}
	return err
}

// GetStable returns a value that raft keeps, nil if there is none.
func (m *walMeta) GetStable(key []byte) ([]byte, error) {
	<-m.lock
	defer func() { m.lock <- struct{}{} }()
	return bytes.Clone(m.body.Stable[string(key)]), nil
}

// SetStable keeps a value for raft, durably. Nil removes it.
func (m *walMeta) SetStable(key, value []byte) error {
	return m.update(func(b *metaBody) {
		if value == nil {
			delete(b.Stable, string(key))
			return
		}
		b.Stable[string(key)] = append(stableValue{}, value...)
	})
}

// Close has nothing to do: no file stays open between writes.
func (m *walMeta) Close() error { return nil }
