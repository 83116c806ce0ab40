package api

// This file serves the supervision feed.

import (
	"context"

	"gongji/gateway/client"
)

// supervisionID is the only operation that the roles all and read do not include.
const supervisionID = "listMovements"

// Supervision lists all movements of the region.
type Supervision interface {
	// Movements returns one page for the named platform. An empty cursor begins at the oldest movement.
	Movements(ctx context.Context, platform, cursor string, limit int) (client.MovementList, error)
}

func listMovements(ctx context.Context, c *call) (answer, error) {
	limit, cursor := 0, ""
	if err := c.readQuery(func(o *object) { limit, cursor = o.pageOptions() }); err != nil {
		return answer{}, err
	}
	return answerPage(limit, func(limit int) (any, error) {
		return c.Service.Movements(ctx, c.caller.Platform, cursor, limit)
	})
}
