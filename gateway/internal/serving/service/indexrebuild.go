package service

// This file asks all regions again for their grants to this region's beneficiaries, to rebuild the index of them
//

import (
	"context"
	"errors"
	"fmt"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// RebuildIndex begins to rebuild the index of this region's beneficiaries: every region is asked for its grants to them
// . It returns when all have been asked; IndexRebuilds tells how far each has come. A region of which a rebuild
// is under way is not asked twice.
func (s *Service) RebuildIndex(ctx context.Context) error {
	job := leader.BeginJob(s.Log, "rebuild of the index", "重建索引")
	defer job.End()
	for after := ""; ; {
		o, err := s.propose(ctx, &ledger.RebuildIndex{Peer: s.Self, After: after})
		if err != nil {
			return fmt.Errorf("service: rebuild the index of this region's grants: %w", err)
		}
		if after = o.ID; after == "" {
			break
		}
		_ = job.Yield(ctx, ledger.PageMax) // The next proposal reports an ended context.
	}
	var failed error
	for _, peer := range s.Ledger.InForce().Peers() {
		o, err := s.propose(ctx, &ledger.RebuildIndex{Peer: peer})
		if err != nil && o.Code != code.WrongState {
			failed = errors.Join(failed, fmt.Errorf("service: rebuild the index of the grants from %s: %w", peer, err))
		}
	}
	return failed
}

// IndexRebuild is how far the rebuild of the index from one region has come.
type IndexRebuild struct {
	Region federation.Region `json:"region"`
	Grants uint64            `json:"grants"` // received so far
	Ended  bool              `json:"ended"`
}

// IndexRebuilds tells how far the rebuild has come with each region that was asked.
func (s *Service) IndexRebuilds(ctx context.Context) ([]IndexRebuild, error) {
	out := []IndexRebuild{}
	err := s.readState(ctx, func(v ledger.View) error {
		list, err := v.Rebuilds()
		for _, item := range list {
			out = append(out, IndexRebuild{item.Peer, item.Count, !item.Ended.IsZero()})
		}
		return err
	})
	return out, err
}
