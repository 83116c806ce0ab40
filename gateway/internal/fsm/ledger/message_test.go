package ledger_test

import (
	"testing"

	"gongji/gateway/internal/fsm/ledger"
)

// TestIDsNameTheirRegion: no region can act under another's ids.
func TestIDsNameTheirRegion(t *testing.T) {
	t.Parallel()
	if !ledger.IsIDOf("p", "p-310000-1", "310000") || ledger.IsIDOf("p", "p-3100001", "310000") ||
		ledger.IsIDOf("h", "p-310000-1", "310000") {
		t.Error("ids carry their region")
	}
}
