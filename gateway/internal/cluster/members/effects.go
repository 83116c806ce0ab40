package members

// This file has the members announce up to which effects version they can follow the log.

import (
	"context"
	"errors"
	"sync"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/ledger"
)

func (k *Keeper) announceEffects() int {
	if k.Config.Upgrade.Hold {
		return max(k.Ledger.InForce().Format, ledger.FormatFirst)
	}
	return ledger.FormatNewest
}

// AskEffects returns what each member announces now, by id; 0 for one that does not answer. Nothing is remembered,
// since a node may come back with an older program.
func (k *Keeper) AskEffects(ctx context.Context) map[string]int {
	announced := map[string]int{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, m := range k.Group.Members() {
		wg.Go(func() {
			c, err := k.askCard(ctx, m.Addr)
			mu.Lock()
			defer mu.Unlock()
			switch {
			case errors.Is(err, consensus.ErrUnknown): // release 0.1.0 refuses the question
				announced[m.ID] = ledger.FormatFirst
			case err != nil || c.ID != m.ID:
				announced[m.ID] = 0
			default:
				announced[m.ID] = c.Effects
			}
		})
	}
	wg.Wait()
	return announced
}
