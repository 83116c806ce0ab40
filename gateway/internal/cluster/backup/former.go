package backup

// This file fences the targets that a restored region has left. Its old nodes watch only those, and a later restore
// from one of them must see that it is outdated.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/fsm/leader"
)

const (
	// FormerNote is the file in data_dir with the targets that must still be fenced.
	FormerNote  = "backup-former-targets.json"
	formerEvery = 5 * time.Second
)

// Former is a target that the region used before its restore.
type Former struct {
	Address string `json:"address"`
	S3File  string `json:"s3_file,omitempty"`
}

// NoteFormer tells a restored node which targets it must fence.
func NoteFormer(dataDir string, all []Former) error { return writeNote(dataDir, FormerNote, all) }

// fenceFormer records the new generation in each former target, as soon as the recovery has begun and the target is
// available. A lost site's storage may return much later. The node does not watch these targets, because they no
// longer belong to the region.
func (s *Shipper) fenceFormer(ctx context.Context) {
	opened := map[Former]*Target{} // Each one limits its own hanging calls.
	for pause := shipEvery; ctx.Err() == nil; leader.Pause(ctx, pause) {
		all := readNote[[]Former](s.Config.DataDir, FormerNote)
		if all == nil || len(*all) == 0 {
			s.unfenced.Store(nil)
			return
		}
		if !s.MayWrite() {
			continue
		}
		var failures error
		for _, f := range slices.Clone(*all) {
			var err error
			if opened[f] == nil {
				opened[f], err = Open(f.Address, f.S3File, Deps{Now: s.Target.Now})
			}
			if err == nil {
				err = s.tryFencing(ctx, opened[f])
			}
			if err == nil { // A target may be listed with two keys.
				*all = slices.DeleteFunc(*all, func(o Former) bool { return o.Address == f.Address })
				err = NoteFormer(s.Config.DataDir, *all)
			}
			failures = errors.Join(failures, err)
		}
		s.unfenced.Store(&failures)
		pause = formerEvery
	}
}

// CheckFormer returns why a former target has not been fenced yet, or nil.
func (s *Shipper) CheckFormer() error { return *cmp.Or(s.unfenced.Load(), new(error)) }

// tryFencing writes only to a target that has the region's history, and so never to an empty mount point.
func (s *Shipper) tryFencing(ctx context.Context, t *Target) error {
	ctx, cancel := context.WithTimeout(ctx, shipWithin)
	defer cancel()
	h := s.History()
	if g, err := t.Generation(ctx); err != nil || g.History == "" {
		return fmt.Errorf("%s: %w", t.address, cmp.Or(err, ErrVanished))
	}
	return t.RaiseGeneration(ctx, adapters.Generation{History: h.ID, Number: h.Generation})
}
