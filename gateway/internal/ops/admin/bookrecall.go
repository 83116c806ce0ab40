package admin

// This file recalls archived office entries, so that none is posted twice and each can still be corrected.

import (
	"context"

	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// recallEntries brings back the earlier entries on which a command depends. If an archive that may have one cannot be
// read, nothing is posted.
func (s *Server) recallEntries(ctx context.Context, c *ledger.PostEntries) error {
	var err error
	if c.Drops, err = readView(ctx, s, ledger.View.EntryDrops); err != nil || c.Drops == 0 {
		return err
	}
	ctx = leader.ShareReads(ctx)
	for i := range c.Entries {
		for _, key := range ledger.EntryKeys(&c.Entries[i]) {
			if _, err = leader.Recall(ctx, s.Log, s.Ledger, key); err != nil {
				return explainRefusal(err)
			}
		}
	}
	return nil
}
