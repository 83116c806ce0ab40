package backup

// This file checks that a leader's log continues the one in the target. It does not if the nodes' disks were rolled
// back. What a leader finds is recorded in the target, because its log is truncated and later leaders cannot compare.

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"strconv"
	"strings"

	"gongji/consensus"
	"gongji/internal/bilingual"
)

// ErrDiverged means that a leader has found entries in the target that are not in its own log.
var ErrDiverged = bilingual.Errorf("the target has entries that these nodes do not have, as if their disks had been "+
	"rolled back: restore the region from the target",
	"备份位置含有这些节点没有的日志（如磁盘被回滚）：请从备份恢复本统筹区")

func divergedKey(generation uint64) string {
	return fmt.Sprintf("%s/%020d.diverged", generationsFolder, generation)
}

// checkNotDiverged returns ErrDiverged if a leader has recorded it for a generation.
func (t *Target) checkNotDiverged(ctx context.Context, generation uint64) error {
	sizes, err := t.listFolder(ctx, generationsFolder)
	if _, found := sizes[divergedKey(generation)]; found {
		return fmt.Errorf("%s/%s: %w", t.address, divergedKey(generation), ErrDiverged)
	}
	return err
}

// storeMarker stores a file whose name says everything, unless it exists.
func (t *Target) storeMarker(ctx context.Context, key string) error {
	sizes, err := t.listFolder(ctx, generationsFolder)
	if _, found := sizes[key]; found || err != nil {
		return err
	}
	return t.store.putFile(ctx, key, strings.NewReader("\n"), 1)
}

// span is a shipped snapshot and the log after it.
type span struct{ generation, snapshot, end uint64 }

// uncheckedKey marks a span that a leader could not compare with its log. It may be the only copy of its entries, so it
// stays until an operator removes the marker.
func (s span) uncheckedKey() string {
	return fmt.Sprintf("%s/%020d.unchecked-%d-%d", generationsFolder, s.generation, s.snapshot, s.end)
}

var uncheckedPattern = regexp.MustCompile(`^` + generationsFolder + `/(\d{20})\.unchecked-(\d+)-(\d+)$`)

func (t *Target) listUnchecked(ctx context.Context) ([]span, error) {
	sizes, err := t.listFolder(ctx, generationsFolder)
	var all []span
	for key := range sizes {
		if parts := uncheckedPattern.FindStringSubmatch(key); parts != nil {
			var s span
			s.generation, _ = strconv.ParseUint(parts[1], 10, 64) // too large a number becomes the highest
			s.snapshot, _ = strconv.ParseUint(parts[2], 10, 64)
			s.end, _ = strconv.ParseUint(parts[3], 10, 64)
			all = append(all, s)
		}
	}
	return all, err
}

func (s span) hasSnapshot(m *Manifest) bool {
	return m.Version == shippedVersion && m.Generation == s.generation && m.Index == s.snapshot
}

func (s span) hasSegment(key string) bool {
	return key >= segmentPrefix(s.generation, s.snapshot+1) && key < segmentPrefix(s.generation, s.end+1)
}

// sumEntry identifies an entry by its term and its data, which includes the time of its commands.
func sumEntry(e consensus.Entry) string { return fmt.Sprintf("%d-%x", e.Term, sha256.Sum256(e.Data)) }

// sumOwnEntry returns the empty string if the node's log no longer has the entry.
func (s *Shipper) sumOwnEntry(index uint64) (string, error) {
	own, err := s.Log.ReadCommitted(index, 1)
	if len(own) > 0 {
		return sumEntry(own[0]), err
	}
	if errors.Is(err, consensus.ErrCompacted) {
		return "", nil
	}
	return "", err
}

// sumShippedEntry returns the sum of the last entry of a span, or the empty string if the target does not show it.
func (t *Target) sumShippedEntry(ctx context.Context, s span, newest *Manifest, all []segment) (string, error) {
	if s.end == s.snapshot {
		return newest.EntrySum, nil
	}
	for _, candidate := range all {
		if candidate.last != s.end {
			continue
		}
		f, err := t.readSegment(ctx, s.generation, candidate)
		if err == nil {
			return sumEntry(f.entries[len(f.entries)-1]), nil
		}
		if !isUnreadable(err) {
			return "", err
		}
	}
	return "", nil
}

// continueSpan decides where the log continues. The span must have been listed before the call.
func (x *session) continueSpan(ctx context.Context, s span, shipped string) error {
	// After this read the node has applied all that any leader of its cluster can have shipped.
	if err := x.proveLeadership(ctx); err != nil {
		return err
	}
	applied := x.Log.Status().AppliedIndex
	own, err := "", error(nil)
	if shipped != "" {
		own, err = x.sumOwnEntry(s.end)
	}
	switch key := divergedKey(s.generation); {
	case err != nil:
		return err
	case own != "" && own == shipped: // whatever was recorded: a copy of old disks must not stop the real cluster
		x.next = s.end + 1
		return nil
	case own != "" || s.end > applied || x.diverged == key:
		x.diverged = key
		return errors.Join(ErrDiverged, x.Target.storeMarker(ctx, key))
	}
	if err = x.Target.checkNotDiverged(ctx, s.generation); err != nil {
		return err
	}
	// The log starts again with a snapshot of this node, so that no restore replays it on another log's state.
	x.next, x.awaitsSnapshot = applied+1, applied == s.end
	x.stored.Store(0)
	x.needed.Store(applied)
	if s.end == 0 {
		return nil
	}
	if err = x.Target.storeMarker(ctx, s.uncheckedKey()); err != nil {
		return err
	}
	x.gaps.Inc()
	x.Logger.WarnContext(ctx, "failed to compare the backed-up log with this node's log; keeping it and "+
		"uploading a snapshot",
		slog.String("detail", s.uncheckedKey()))
	return nil
}
