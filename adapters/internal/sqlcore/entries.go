package sqlcore

// This file lists the adapter's movements of one day, which a region compares with those of its core system.

import (
	"context"
	"fmt"
	"time"

	"gongji/adapters"
)

// Entries are the adapter's movements of a Beijing day. Those of a day that is over are complete; on the day itself a
// call that is being committed may still come in before a cursor.
func (c *Core) Entries(ctx context.Context, day time.Time, cursor string) ([]adapters.Movement, string, error) {
	y, m, d := day.In(adapters.Beijing()).Date()
	from := time.Date(y, m, d, 0, 0, 0, 0, adapters.Beijing())
	after, id := from.Add(-time.Microsecond), int64(0)
	if cursor != "" {
		var micros int64
		if _, err := fmt.Sscanf(cursor, "%d-%d", &micros, &id); err != nil {
			return nil, "", refuse(adapters.ReasonInvalid)
		}
		after = time.UnixMicro(micros)
	}
	var all []adapters.Movement
	next := ""
	err := c.runRead(ctx, TxDurable, func(t *tx) error {
		all, next = nil, ""
		var e adapters.Movement
		var last int64
		args := []any{from, from.AddDate(0, 0, 1), after, id, adapters.EntriesMax}
		columns := []any{&last, &e.Seq, &e.At, &e.Kind, &e.Ref, &e.Amount, &e.Balance, &e.Held}
		err := t.Queue(c.sql.entries, args, columns, func() { all = append(all, e) })(ctx)
		if len(all) == adapters.EntriesMax {
			next = fmt.Sprintf("%d-%d", e.At.UnixMicro(), last)
		}
		return err
	})
	if err != nil {
		return nil, "", err
	}
	return all, next, nil
}
