package members

// This file has the members announce up to which effects version they can follow the log.

import (
	"context"
	"errors"
	"sync"

	"gongji/consensus"
)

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
			case errors.Is(err, consensus.ErrUnknown): // Release 0.1.0 rejects the question, and must still be recognized.
				announced[m.ID] = 1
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
