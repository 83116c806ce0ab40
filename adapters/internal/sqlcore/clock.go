package sqlcore

import (
	"context"
	"time"
)

// ReadClock returns the time of the database server. It implements adapters.Clock.
func (c *Core) ReadClock(ctx context.Context) (time.Time, error) {
	var now time.Time
	err := c.transact(ctx, TxLookup, func(t *tx) error {
		var failed error
		now, failed = t.queueClock()(ctx)
		return failed
	})
	return now, err
}
