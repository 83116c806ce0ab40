package exchange

import (
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// chooseDeliver returns the command that brings parcels into the log. The inbox cannot wait for room on the disks:
// captures and releases stand in it behind the requests for holds.
func (s *Exchange) chooseDeliver(c *ledger.Deliver) state.Command {
	if s.declinesHolds() {
		return &ledger.DeliverWithoutHolds{Deliver: *c}
	}
	return c
}

// declinesHolds reports whether the region's disks are too full for new holds.
func (s *Exchange) declinesHolds() bool { return leader.LacksRoom(s.Log) }
