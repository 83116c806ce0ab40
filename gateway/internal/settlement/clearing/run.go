package clearing

// This file is the leader's periodic work: with the center, in rounds and on alarms.

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/settlement/center"
	"gongji/gateway/internal/settlement/rounds"
)

const startTries = 30

// Run keeps up with the peers, clears in this region's turn and raises alarms whenever this node leads, until ctx ends.
func (c *Clearer) Run(ctx context.Context) error {
	return leader.Run(ctx, c.Log, func(ctx context.Context) error {
		if c.Overdue != nil {
			defer c.Overdue.Reset()
		}
		for i := 0; i < startTries && ctx.Err() == nil && c.RaiseAlarms(ctx) != nil; i++ {
			leader.Pause(ctx, time.Second) // a node that has just started may be raising the effects version
		}
		var following sync.WaitGroup
		defer following.Wait()
		member := c.Center()
		member.Memory = cmp.Or(member.Memory, new(center.Memory))
		following.Go(func() { member.Run(ctx) })
		memory := rounds.NewTurnMemory()
		for ctx.Err() == nil {
			leader.Pause(ctx, c.rounds().FindPause())
			err := errors.Join(c.rounds().TakeTurn(ctx, memory), c.RaiseAlarms(ctx))
			if err != nil && ctx.Err() == nil && !errors.Is(err, ErrVersion) {
				c.Logger.InfoContext(ctx, "failed to clear a month; retrying later",
					slog.String("error", err.Error()))
			}
		}
		return nil
	})
}

// ClearIfDue does the periodic work of Run once. It contacts the peers only if a month or a round is unfinished, and it
// returns an error if a month that this region should clear remains.
func (c *Clearer) ClearIfDue(ctx context.Context) error {
	unsettled := c.Center().Work(ctx, false)
	if unsettled == nil {
		unsettled = c.Center().CheckDone(ctx)
	}
	return errors.Join(unsettled, c.rounds().ClearIfDue(ctx), c.RaiseAlarms(ctx))
}
