package raftlog

// This file replaces a state whose files the disk has damaged: from this node's own snapshot and log if
// these are undamaged, else from another member. The log is kept, since other members rely on the
// entries that this node has acknowledged. logrepair.go repairs the log. An undamaged state is never
// removed before there is another one: it may be the last copy in the group.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"github.com/hashicorp/raft"

	"gongji/consensus/raftlog/internal/fault"
)

// reportStateDamage is called when a reader finds damage in the state. It ends raft and leaves a file
// in the node's folder, so that the next start checks the whole state even after a crash.
func (n *Node) reportStateDamage(p *nodeParts, why error) {
	p.damageOnce.Do(func() {
		if !errors.Is(why, fault.ErrDamaged) {
			why = fmt.Errorf("%w: state: %w", fault.ErrDamaged, why)
		}
		n.setRefusal(RefusedState, true)
		n.metrics.damage.WithLabelValues(damagedState).Inc()
		if err := replaceFile(n.cfg.FS, p.dirs.damageNote, nil); err != nil {
			n.cfg.Logger.Error("failed to write the file that marks the state as corrupted", slog.Any("error", err))
		}
		n.endRun(why)
	})
}

// recoverState makes state, snapshots and log fit together, and replaces the state if it is damaged.
func (n *Node) recoverState(ctx context.Context, p *nodeParts) error {
	others := n.otherPeers()
	noted, err := pathExists(n.cfg.FS, p.dirs.damageNote)
	if err != nil {
		return err
	}
	if !noted {
		if err = n.reconcileState(ctx, p); err == nil {
			n.setRefusal(RefusedState, false)
			return nil
		}
		if !isRepairable(err) {
			return err
		}
		if len(others) == 0 {
			return errors.Join(errNoOtherMember, err)
		}
		n.cfg.Logger.Error("this node's state is unusable; rebuilding it", slog.Any("error", err))
	}
	return n.refuseWhile(RefusedState, func() error { return n.rebuildState(ctx, p, others) })
}

// isRepairable says whether an error can be repaired by replacing the state.
func isRepairable(err error) bool {
	return errors.Is(err, fault.ErrDamaged) || errors.Is(err, ErrStateBehind)
}

// rebuildState removes damaged files and builds the state from the rest; if that is not enough, from
// the state of another member.
func (n *Node) rebuildState(ctx context.Context, p *nodeParts, others []Peer) error {
	if err := replaceFile(n.cfg.FS, p.dirs.damageNote, nil); err != nil {
		return err
	}
	if err := n.removeDamaged(p, len(others) > 0); err != nil {
		return err
	}
	for again := false; ; again = true {
		err := n.reconcileState(ctx, p)
		if err == nil {
			return removeTree(n.cfg.FS, p.dirs.damageNote)
		}
		if !isRepairable(err) {
			return err
		}
		if again { // this disk damages what it is given: the others shall not send their states without a pause
			n.cfg.Logger.Error("the state copied from another member is also corrupted on this disk", slog.Any("error", err))
			if err = sleep(ctx, repairPause); err != nil {
				return err
			}
		}
		if len(others) == 0 {
			return errors.Join(errNoOtherMember, err)
		}
		if err = n.takePeerState(ctx, p, others, err); err != nil {
			return err
		}
	}
}

// takePeerState fetches the state of another member, since that of this node is unusable for the reason why. It tries
// until one sends it.
func (n *Node) takePeerState(ctx context.Context, p *nodeParts, others []Peer, why error) error {
	if errors.Is(why, fault.ErrDamaged) { // then the snapshot that it was restored from is damaged too
		if err := errors.Join(p.snapshots.removeNewest(), p.store.removeLive()); err != nil {
			return err
		}
	}
	reach, err := p.log.FirstIndex()
	if err != nil {
		return err
	}
	if reach > 0 {
		reach-- // the log goes on from there
	} else {
		reach = p.store.CurrentMark().Index
	}
	for {
		err = n.withPeerClient(ctx, func(_ *mux, c *client) error { return n.fetchState(ctx, p, c, others, reach) })
		if err == nil {
			return nil
		}
		n.cfg.Logger.Warn("failed to fetch the state from any member; retrying", slog.Any("error", err))
		if err = sleep(ctx, repairPause); err != nil {
			return err
		}
	}
}

// removeDamaged checks state and snapshots and removes what is damaged. In a group of one it removes
// only snapshots that it has replaced, since an operator may still recover a part of the rest.
func (n *Node) removeDamaged(p *nodeParts, others bool) error {
	damage := p.store.OpenLive()
	if damage == nil {
		damage = p.store.checkLiveTables(noPause)
	}
	if damage != nil && !errors.Is(damage, fault.ErrDamaged) {
		return damage
	}
	if damage != nil {
		n.cfg.Logger.Error("the state on this disk is corrupted", slog.Any("error", damage))
		if !others {
			return errors.Join(errNoOtherMember, damage)
		}
		if err := p.store.removeLive(); err != nil {
			return err
		}
	}
	bad, err := p.snapshots.findDamaged(noPause)
	if err != nil || len(bad) == 0 {
		return err
	}
	replaced := damage == nil && n.snapshotLive(p) == nil
	if !replaced && !others {
		return nil
	}
	for _, id := range bad {
		n.metrics.damage.WithLabelValues(damagedSnapshot).Inc()
		if err = removeTree(n.cfg.FS, n.cfg.FS.PathJoin(p.dirs.checkpoints, id)); err != nil {
			return err
		}
	}
	return nil
}

// snapshotLive takes a snapshot of the live state before raft runs, in place of damaged ones. An error means that there
// is none, and that another member has to send its state.
func (n *Node) snapshotLive(p *nodeParts) error {
	meta, err := p.describeLive()
	if err == nil {
		err = p.storeLive(meta)
	}
	if err != nil {
		n.cfg.Logger.Warn("failed to replace the corrupted snapshots from this node's state", slog.Any("error", err))
		return err
	}
	n.cfg.Logger.Warn("replaced the corrupted snapshots with a snapshot of this node's state",
		slog.Uint64("index", meta.Index))
	return nil
}

// describeLive returns index, term and members for a snapshot of the live state: from the newest
// snapshot whose metadata is undamaged, which only a checksum shows, and the log behind it.
func (p *nodeParts) describeLive() (snapMeta, error) {
	index := p.store.CurrentMark().Index
	metas, err := p.snapshots.allMetas()
	if err != nil {
		return snapMeta{}, err
	}
	var meta snapMeta
	if i := slices.IndexFunc(metas, func(m snapMeta) bool { return m.Sum != 0 && m.Index <= index }); i >= 0 {
		meta = metas[i]
	}
	for meta.Index < index {
		var l raft.Log
		if err = p.log.readEntry(meta.Index+1, &l); err != nil {
			return snapMeta{}, fmt.Errorf("entry %d: %w", meta.Index+1, err)
		}
		meta.Index, meta.Term = l.Index, l.Term
		if l.Type == raft.LogConfiguration {
			meta.Configuration, meta.ConfigurationIndex = l.Data, l.Index
		}
	}
	if meta.ConfigurationIndex == 0 {
		return snapMeta{}, fmt.Errorf("%w: the members are unknown", ErrSnapshot)
	}
	return meta, nil
}

// storeLive stores a snapshot of the live state.
func (p *nodeParts) storeLive(meta snapMeta) error {
	sink, err := p.snapshots.Create(raft.SnapshotVersionMax, meta.Index, meta.Term,
		raft.DecodeConfiguration(meta.Configuration), meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	p.fsm.raftIndex = meta.Index
	checkpoint, err := p.fsm.Snapshot()
	if err != nil {
		return errors.Join(err, sink.Cancel())
	}
	defer checkpoint.Release()
	if err = checkpoint.Persist(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

// noPause is the pace of a check without pauses, for when the node waits for it.
func noPause(int64) error { return nil }

// removeNewest removes the newest snapshot.
func (s *snapshotStore) removeNewest() error {
	newest, err := s.newestMeta()
	if err != nil || newest.ID == "" {
		return err
	}
	return removeTree(s.fs, s.fs.PathJoin(s.dir, newest.ID))
}

// findDamaged returns the ids of damaged snapshots. Before each file it calls pace with the file's
// size, which may wait.
func (s *snapshotStore) findDamaged(pace func(size int64) error) ([]string, error) {
	names, err := listDir(s.fs, s.dir)
	if err != nil {
		return nil, err
	}
	var bad []string
	for _, id := range slices.DeleteFunc(names, isUnfinished) {
		damage, err := s.checkStored(id, pace)
		if err != nil {
			return nil, err
		}
		if damage != nil {
			s.logger.Error("a snapshot is corrupted", slog.String("id", id), slog.Any("error", damage))
			bad = append(bad, id)
		}
	}
	return bad, nil
}

// checkStored says what is damaged in a snapshot, nil if nothing is or it has been removed.
//
//nolint:nonamedreturns // names tell the two errors apart
func (s *snapshotStore) checkStored(id string, pace func(size int64) error) (damage, failed error) {
	s.mu.Lock()
	s.readerCounts[id]++ // it is not removed file by file meanwhile
	s.mu.Unlock()
	defer s.releaseSnapshot(id)
	dir := s.fs.PathJoin(s.dir, id)
	if there, err := pathExists(s.fs, dir); err != nil || !there {
		return nil, err
	}
	meta, err := s.readMeta(id)
	if err == nil {
		err = checkSnapshot(s.fs, dir, meta, func(size int64) error {
			failed = pace(size)
			return failed
		})
	}
	if failed != nil || errors.Is(err, errLaterVersion) {
		return nil, failed
	}
	return err, nil
}
