package ledger

import (
	"time"

	"gongji/gateway/internal/fsm/state"
)

// deliverWithoutHolds applies a peer's parcels, and declines the new holds that they ask for.
func (x *tx) deliverWithoutHolds(now time.Time, c *DeliverWithoutHolds) state.Outcome {
	x.noRoom = true
	defer func() { x.noRoom = false }()
	return x.deliverParcels(now, &c.Deliver)
}
