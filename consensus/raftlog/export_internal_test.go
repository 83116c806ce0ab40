package raftlog

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"gongji/consensus"
	"gongji/consensus/raftlog/internal/fault"
	"gongji/consensus/raftlog/internal/kv"
)

// This file gives the tests of package raftlog_test access to what the package does not export.

// LogForTest is the log store as tests see it.
type LogForTest interface {
	raft.LogStore
	raft.StableStore
}

// OpenLogForTest opens the log store alone, on real files.
func OpenLogForTest(dir string, segment int) (LogForTest, func(), error) {
	return OpenLogOn(vfs.Default, dir, segment)
}

// OpenLogOn opens the log store alone.
func OpenLogOn(fs vfs.FS, dir string, segment int) (LogForTest, func(), error) {
	return OpenWatchedLog(fs, dir, segment, func(error) {})
}

// OpenWatchedLog opens the log store alone; onFailure is told of what ends raft.
func OpenWatchedLog(fs vfs.FS, dir string, segment int, onFailure func(error)) (LogForTest, func(), error) {
	m, err := newMetrics(nil)
	if err != nil {
		return nil, nil, err
	}
	if err := makeDir(fs, dir); err != nil {
		return nil, nil, err
	}
	s, err := openLog(logConfig{
		fs: fs, dir: dir, segment: segment, diskLimit: time.Minute,
		logger: &hclogAdapter{slog.New(slog.DiscardHandler)}, metrics: m,
		onSlow: func(bool) {}, onFailure: onFailure,
	})
	if err != nil {
		return nil, nil, err
	}
	go s.run()
	return s, func() { _ = s.close() }, nil
}

// DecodePack reads a pack and writes it again.
func DecodePack(data []byte) ([]byte, int, error) {
	p, err := decodePack(data)
	if err != nil {
		return nil, 0, err
	}
	return encodePack(p.stamp, p.commands), len(p.commands), nil
}

// EncodePack is the writer of packs.
func EncodePack(stamp int64, commands [][]byte) []byte { return encodePack(stamp, commands) }

// ReadFrame reads a frame and writes it again.
func ReadFrame(r io.Reader) ([]byte, error) {
	f, err := readFrame(r)
	if err != nil {
		return nil, err
	}
	return encodeFrame(f), nil
}

// EncodeFrame is the writer of frames.
func EncodeFrame(id uint64, kind byte, payload []byte) []byte {
	return encodeFrame(frame{id: id, kind: kind, payload: payload})
}

// DecodeStatus reads a status and writes it again.
func DecodeStatus(data []byte) ([]byte, error) {
	s, err := decodeStatus(data)
	if err != nil {
		return nil, err
	}
	return s.encode(), nil
}

// EncodeStatus is a status with so many digests.
func EncodeStatus(digests int) []byte {
	s := peerStatus{clock: 1, term: 2, lastTerm: 3, lastIndex: 4, applied: 5, leads: true, votes: true}
	for i := range digests {
		s.digests = append(s.digests, digestAt{index: uint64(i)})
	}
	return s.encode()
}

// Untar unpacks into dir and returns the names.
func Untar(fs vfs.FS, dir string, r io.Reader) ([]string, error) {
	if err := untar(fs, dir, r); err != nil {
		return nil, err
	}
	return listDir(fs, dir)
}

// TarOf is the tar of a folder and its announced length.
func TarOf(fs vfs.FS, dir string) ([]byte, int64, error) {
	t, size, err := newTarStream(fs, dir)
	if err != nil {
		return nil, 0, err
	}
	data, err := io.ReadAll(t)
	return data, size, err
}

// DecodeMeta reads the log's metadata and writes it again.
func DecodeMeta(data []byte) ([]byte, error) {
	body, err := decodeMeta(data)
	if err != nil {
		return nil, err
	}
	return encodeMeta(body)
}

// EncodeMeta is metadata with one value in it.
func EncodeMeta() ([]byte, error) {
	return encodeMeta(metaBody{Version: walMetaVersion, Stable: map[string]stableValue{"k": []byte("v")}})
}

// CompareClocks judges a clock by offsets of others, of a group with so many voters: 1 agrees, 2 off,
// 0 unknown.
func CompareClocks(offsets []time.Duration, voters int) (int, time.Duration) {
	var others []peerStatus
	for _, o := range offsets {
		others = append(others, peerStatus{offset: o})
	}
	verdict, offset := compareClocks(others, voters)
	return int(verdict), offset
}

// Enough returns how many of the others must answer a member that lost its disk.
func Enough(members int) int { return peersToHear(members) }

// SnapshotInReplay asks for a snapshot while raft replays entries that the state has already.
func SnapshotInReplay(fs vfs.FS, sm consensus.StateMachine) error {
	m, err := newMetrics(nil)
	if err != nil {
		return err
	}
	d := newDirs(fs, "node")
	if err := d.prepareFolders(fs); err != nil {
		return err
	}
	logger := slog.New(slog.DiscardHandler)
	cache := pebble.NewCache(1 << 20)
	defer cache.Unref()
	s := newStore(d, kv.Config{FS: fs, Cache: cache, MemTableSize: 256 << 10, Logger: logger, OnFailure: func(error) {}})
	if err := s.OpenLive(); err != nil {
		return err
	}
	defer func() { _ = s.Close() }()
	f := &fsm{
		ctx: context.Background(), store: s, sm: sm, digests: &digestHistory{}, metrics: m, logger: logger,
		onFailure: func(error) {}, nextCheckpointDir: func() string { return fs.PathJoin(d.checkpoints, "cut-1") },
		onMembers: func([]raft.Server) {},
	}
	for i := range uint64(3) {
		f.Apply(&raft.Log{Index: i + 1, Type: raft.LogCommand, Data: encodePack(1, [][]byte{[]byte("add n 1")})})
	}
	again := &fsm{
		ctx: f.ctx, store: s, sm: sm, digests: &digestHistory{}, metrics: m, logger: logger, onFailure: f.onFailure,
		nextCheckpointDir: f.nextCheckpointDir, onMembers: f.onMembers,
	}
	again.Apply(&raft.Log{Index: 2, Type: raft.LogCommand, Data: encodePack(1, [][]byte{[]byte("add n 1")})})
	_, err = again.Snapshot()
	return err
}

// RepairLogOn repairs the log in a copy of a node's folder with the given entries and compares it with them. It returns
// how many entries were lost.
func RepairLogOn(fs vfs.FS, dir string, segment int, logs []*raft.Log) (int, error) {
	d := newDirs(fs, dir)
	copied := vfs.NewMem()
	if _, err := vfs.Clone(fs, copied, dir, dir); err != nil {
		return 0, err
	}
	meta, err := openWALMeta(copied, d.wal)
	if err != nil {
		return 0, err
	}
	s, err := surveyLog(walFS{copied}, d.wal, meta.body.Segments.Segments)
	if err != nil {
		return 0, err
	}
	if !s.isWhole() {
		again := make(map[uint64]*raft.Log)
		for _, l := range logs {
			if _, lost := s.lost[l.Index]; lost {
				again[l.Index] = l
			}
		}
		c := logConfig{
			fs: copied, segment: segment, diskLimit: time.Minute, logger: &hclogAdapter{slog.New(slog.DiscardHandler)},
		}
		if err = s.rebuildLog(c, d, meta, again); err != nil {
			return 0, err
		}
	}
	log, done, err := OpenLogOn(copied, d.wal, segment)
	if err != nil {
		return 0, err
	}
	defer done()
	if last, err := log.LastIndex(); err != nil || last != uint64(len(logs)) {
		return 0, fmt.Errorf("the log ends at %d: %w", last, err)
	}
	if term, err := log.GetUint64([]byte(raftTermKey)); err != nil || term != 4 {
		return 0, fmt.Errorf("term %d: %w", term, err)
	}
	for _, want := range logs {
		var l raft.Log
		if err := log.GetLog(want.Index, &l); err != nil || string(l.Data) != string(want.Data) || l.Term != want.Term {
			return 0, fmt.Errorf("entry %d of term %d: %w", want.Index, l.Term, err)
		}
	}
	return len(s.lost), nil
}

// CheckState reads all tables and snapshots of a node's folder.
func CheckState(fs vfs.FS, dir string) error {
	d := newDirs(fs, dir)
	if err := checkTables(fs, d.live, noPause); err != nil {
		return err
	}
	bad, err := newSnapshotStore(fs, d.checkpoints, slog.New(slog.DiscardHandler)).findDamaged(noPause)
	if err == nil && len(bad) > 0 {
		err = fmt.Errorf("snapshots %v", bad)
	}
	return err
}

// AcceptEntry offers an entry to a node that has lost the one of its index. It says whether that is taken, and which
// entries are there afterwards.
func AcceptEntry(before, after uint64, left, offer *raft.Log, committed bool) (bool, []uint64) {
	s := &logSurvey{lost: map[uint64]*raft.Log{offer.Index: left}}
	for index, term := range map[uint64]uint64{offer.Index - 1: before, offer.Index + 1: after} {
		if term != 0 {
			s.found = append(s.found, entryPlace{index: index, term: term})
		}
	}
	slices.SortFunc(s.found, func(a, b entryPlace) int { return cmp.Compare(a.index, b.index) })
	m := &logRepairer{survey: s, fetched: make(map[uint64]*raft.Log)}
	taken := m.acceptEntry(offer.Index, entryAnswer{kind: entryPresent, entry: offer, committed: committed})
	var there []uint64
	for _, p := range m.survey.found {
		there = append(there, p.index)
	}
	return taken, there
}

// ListSegments says which entries a log without metadata has in which of its files.
func ListSegments(names []string) []string {
	state := listSegments(names, 64<<10)
	var list []string
	for _, s := range state.Segments {
		list = append(list, fmt.Sprintf("file %d: %d to %d", s.ID, s.MinIndex, s.MaxIndex))
	}
	return append(list, fmt.Sprintf("next file %d", state.NextSegmentID))
}

// KeepsLog says whether a log with ten entries of one term, from first on, is kept beside a snapshot at index 10.
func KeepsLog(first, term, snapshotTerm uint64) (bool, error) {
	opened, done, err := OpenLogOn(vfs.NewMem(), "wal", 64<<10)
	if err != nil {
		return false, err
	}
	defer done()
	log, ok := opened.(*logStore)
	if !ok {
		return false, fault.ErrClosed
	}
	for i := range uint64(10) {
		if err = log.StoreLog(&raft.Log{Index: first + i, Term: term}); err != nil {
			return false, err
		}
	}
	n := &Node{cfg: Config{Logger: slog.New(slog.DiscardHandler)}}
	if err = n.emptyStaleLog(&nodeParts{log: log}, snapMeta{Index: 10, Term: snapshotTerm}); err != nil {
		return false, err
	}
	last, err := log.LastIndex()
	return last > 0, err
}

// GuardHeartbeats sets raft's handler of heartbeats on a node of this term.
func GuardHeartbeats(t *raft.NetworkTransport, term uint64, handle func(raft.RPC)) {
	no := func() bool { return false }
	newVoteGuard(t, no, no, func() uint64 { return term }).SetHeartbeatHandler(handle)
}

// CheckDuringRemoval checks two snapshots, and takes a third one meanwhile. It returns how many there are then, and how
// many afterwards.
func CheckDuringRemoval(fs vfs.FS) (int, int, error) {
	s := newSnapshotStore(fs, "checkpoints", slog.New(slog.DiscardHandler))
	if err := makeDir(fs, s.dir); err != nil {
		return 0, 0, err
	}
	take := func(index uint64) error {
		sink, err := s.Create(raft.SnapshotVersionMax, index, 1, raft.Configuration{}, 1, nil)
		if err == nil {
			_, err = sink.Write([]byte("state"))
		}
		return errors.Join(err, sink.Close())
	}
	if err := errors.Join(take(1), take(2)); err != nil {
		return 0, 0, err
	}
	meanwhile := 0
	bad, err := s.findDamaged(func(int64) error {
		if meanwhile > 0 {
			return nil
		}
		err := take(3)
		names, failed := listDir(fs, s.dir)
		meanwhile = len(names)
		return errors.Join(err, failed)
	})
	if err != nil || len(bad) > 0 {
		return 0, 0, fmt.Errorf("damaged %v: %w", bad, err)
	}
	names, err := listDir(fs, s.dir)
	return meanwhile, len(names), err
}

// AnswersAsLeader says whether a node that takes itself for the leader answers so when it is asked for an entry.
func AnswersAsLeader(n *Node) bool {
	p, err := n.activeParts()
	return err == nil && n.findEntryInLog(p, 1<<40, true).leads
}

// LeadsAfterRestart says whether a node that led when damage was found still leads when it starts again.
func LeadsAfterRestart() bool {
	n := &Node{cfg: Config{Logger: slog.New(slog.DiscardHandler)}, leads: true}
	return !n.prepareRestart(context.Background(), fault.ErrDamaged) || n.leads
}

// RebuildLogOn writes a log again from these entries alone.
func RebuildLogOn(fs vfs.FS, dir string, segment int, logs map[uint64]*raft.Log) error {
	d := newDirs(fs, dir)
	if err := d.prepareFolders(fs); err != nil {
		return err
	}
	meta, err := openWALMeta(fs, d.wal)
	if err != nil {
		return err
	}
	c := logConfig{fs: fs, segment: segment, diskLimit: time.Minute, logger: &hclogAdapter{slog.New(slog.DiscardHandler)}}
	return (&logSurvey{}).rebuildLog(c, d, meta, logs)
}

// CountLargeEntries has a node count as many bytes of entries as make a snapshot due.
func CountLargeEntries(n *Node) error {
	p, err := n.activeParts()
	if err == nil {
		p.fsm.logBytes.Add(snapshotLogBytes)
	}
	return err
}
