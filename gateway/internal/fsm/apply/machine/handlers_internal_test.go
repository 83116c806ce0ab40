package machine

import (
	"errors"
	"math"
	"testing"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// TestEachCommandHasOneHandler: a command without a handler would stop every node, and a second handler would
// never run.
func TestEachCommandHasOneHandler(t *testing.T) {
	t.Parallel()
	kinds := 0
	for number := range math.MaxUint8 + 1 {
		c, err := ledger.DecodeCommand([]byte{1, byte(number)})
		if errors.Is(err, state.ErrCommand) {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		kinds++
		found := 0
		for _, h := range handlers {
			if h.Handles(c) {
				found++
			}
		}
		if found != 1 {
			t.Errorf("command %d (%T) has %d handlers in handlers.go", number, c, found)
		}
	}
	if kinds != len(handlers) {
		t.Errorf("ledger/kinds.go numbers %d commands, but handlers.go has %d handlers", kinds, len(handlers))
	}
}
