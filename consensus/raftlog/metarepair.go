package raftlog

// This file makes the metadata of a log again when both copies are damaged.

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// forgetVote lists the segments by the names of their files, and keeps the node from voting. Whom it
// voted for is known nowhere else, so it first has to catch up, as a node that lost its disk (rejoin.go).
func (n *Node) forgetVote(p *nodeParts, meta *walMeta, why error) error {
	if len(n.otherPeers()) == 0 {
		return errors.Join(errNoOtherMember, why)
	}
	n.cfg.Logger.Error("both copies of this node's term and vote are corrupted; the node catches up before it votes",
		slog.Any("error", why))
	n.metrics.damage.WithLabelValues(damagedLog).Inc()
	if err := p.rejoin.startCatchUp(); err != nil {
		return err
	}
	names, err := listDir(meta.fs, p.dirs.wal)
	if err != nil {
		return err
	}
	meta.body.Segments = listSegments(names, n.cfg.Tuning.SegmentSize)
	return nil
}

// storeForgotten makes the new metadata durable. Its term is the highest one that the log and the
// snapshots show: raft does not start on entries of later terms than its own.
func (s *logSurvey) storeForgotten(p *nodeParts, meta *walMeta) error {
	newest, err := p.snapshots.newestMeta()
	if err != nil {
		return err
	}
	term := newest.Term
	if n := len(s.found); n > 0 {
		term = max(term, s.found[n-1].term)
	}
	// One write for both: after a crash the node has all of it, or begins again.
	return meta.update(func(b *metaBody) {
		b.Stable[raftTermKey] = binary.LittleEndian.AppendUint64(nil, term)
	})
}

// listSegments returns the list of segments that raft-wal would have for these files. A later file
// begins where the log was cut, so earlier ones that begin behind it are what a crash left of the cut end.
func listSegments(names []string, segmentSize int) types.PersistentState {
	var all []types.SegmentInfo
	for _, name := range names {
		info := types.SegmentInfo{Codec: wal.CodecBinaryV1, CreateTime: time.Now(), SizeLimit: uint32(segmentSize)}
		if _, err := fmt.Sscanf(name, "%020d-%016x.wal", &info.BaseIndex, &info.ID); err != nil ||
			segment.FileName(info) != name {
			continue
		}
		info.MinIndex = info.BaseIndex
		all = append(all, info)
	}
	slices.SortFunc(all, func(a, b types.SegmentInfo) int { return cmp.Compare(b.ID, a.ID) })
	var state types.PersistentState
	for i, info := range all {
		if i == 0 {
			state.NextSegmentID = info.ID + 1
		} else {
			next := state.Segments[len(state.Segments)-1].BaseIndex
			if info.BaseIndex >= next {
				continue
			}
			info.SealTime, info.MaxIndex = info.CreateTime, next-1
		}
		state.Segments = append(state.Segments, info)
	}
	slices.Reverse(state.Segments)
	return state
}
