package raftlog

// This file writes a repaired log. raft-wal cannot change entries, so the whole log is written again.

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// rebuildBytes bounds what is written to the new log at once.
const rebuildBytes = 4 << 20

// rebuildLog writes a new log from the entries that were found and those fetched again, and
// replaces the damaged log by it. A crash leaves the old log or the new one: see finishLogSwap.
func (s *logSurvey) rebuildLog(c logConfig, d dirs, old *walMeta, again map[uint64]*raft.Log) error {
	if err := errors.Join(removeTree(c.fs, d.walNew), makeDir(c.fs, d.walNew)); err != nil {
		return err
	}
	meta, err := openWALMeta(c.fs, d.walNew)
	if err != nil {
		return err
	}
	w, filer, err := c.openWAL(d.walNew, meta)
	if err != nil {
		return err
	}
	err = s.copyEntries(w, again)
	select {
	case <-filer.rotationDone():
	case <-time.After(c.diskLimit):
		err = errors.Join(err, errDiskSlow) // or the metadata cannot be written
	}
	if err = errors.Join(err, w.Close()); err != nil {
		return fmt.Errorf("%w: rewrite the log: %w", ErrDisk, err)
	}
	if err = meta.update(func(b *metaBody) { b.Stable = old.body.Stable }); err != nil {
		return err
	}
	if err = moveDir(c.fs, d.walNew, d.walReady); err != nil {
		return err
	}
	return d.finishLogSwap(c.fs)
}

// copyEntries writes all entries in order.
func (s *logSurvey) copyEntries(w *wal.WAL, again map[uint64]*raft.Log) error {
	places := slices.Clone(s.found)
	for index := range again {
		places = append(places, entryPlace{index: index})
	}
	slices.SortFunc(places, func(a, b entryPlace) int { return cmp.Compare(a.index, b.index) })
	var batch []*raft.Log
	size := 0
	for i, p := range places {
		l := again[p.index]
		if l == nil {
			read, err := s.readEntry(p)
			if err != nil {
				return err
			}
			l = read
		}
		batch = append(batch, l)
		if size += len(l.Data); size < rebuildBytes && len(batch) < maxAppendEntries && i < len(places)-1 {
			continue
		}
		if err := w.StoreLogs(batch); err != nil {
			return err
		}
		batch, size = nil, 0
	}
	return nil
}
