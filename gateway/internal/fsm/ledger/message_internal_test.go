package ledger

import "testing"

// TestIDsNameTheirRegion: no region can act under another's ids.
func TestIDsNameTheirRegion(t *testing.T) {
	t.Parallel()
	if !IsIDOf("p", "p-310000-1", "310000") || IsIDOf("p", "p-3100001", "310000") || IsIDOf("h", "p-310000-1", "310000") {
		t.Error("ids carry their region")
	}
}
