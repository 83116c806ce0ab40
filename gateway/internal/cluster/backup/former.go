package backup

// This file fences the targets that a restored region has left. Its old nodes watch only those, and a later restore
// from one of them must see that it is outdated.

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
)

const (
	formerNote  = "backup-former-targets.json"
	formerEvery = 5 * time.Second
)

// Former is a target that the region used before its restore.
type Former struct {
	Address string `json:"address"`
	S3File  string `json:"s3_file,omitempty"`
}

// NoteFormer tells a restored node which targets it must fence.
func NoteFormer(dataDir string, all []Former) error { return writeNote(dataDir, formerNote, all) }

// fenceFormer records the new generation in each former target, as soon as the recovery has begun and the target is
// available. A lost site's storage may return much later. The node does not watch these targets, because they no
// longer belong to the region.
func (s *Shipper) fenceFormer(ctx context.Context) {
	left := readNote[[]Former](s.Config.DataDir, formerNote)
	for left != nil && ctx.Err() == nil && !s.MayWrite() {
		leader.Pause(ctx, shipEvery)
	}
	opened := map[Former]*Target{} // Each one limits its own hanging calls.
	for ; left != nil && len(*left) > 0 && ctx.Err() == nil; leader.Pause(ctx, formerEvery) {
		before := len(*left)
		*left = slices.DeleteFunc(*left, func(f Former) bool {
			if opened[f] == nil {
				opened[f], _ = Open(f.Address, f.S3File, Deps{Now: s.Target.Now}) // The next round tries again.
			}
			return opened[f] != nil && s.tryFencing(ctx, opened[f])
		})
		if len(*left) < before {
			_ = NoteFormer(s.Config.DataDir, *left) // Fencing a target again does no harm.
		}
	}
}

// tryFencing writes only to a target that has the region's history, and so never to an empty mount point.
func (s *Shipper) tryFencing(ctx context.Context, t *Target) bool {
	ctx, cancel := context.WithTimeout(ctx, shipWithin)
	defer cancel()
	h := s.History()
	if g, err := t.Generation(ctx); err != nil || g.History != h.ID ||
		t.RaiseGeneration(ctx, adapters.Generation{History: h.ID, Number: h.Generation}) != nil {
		return false
	}
	s.Logger.InfoContext(ctx, "fenced the former backup target", slog.String("with", t.address))
	return true
}
