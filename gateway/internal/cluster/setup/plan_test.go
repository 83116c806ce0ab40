package setup_test

import (
	"testing"
	"time"

	"gongji/gateway/internal/cluster/setup"
)

// TestApprovalOfARestoreExpires: an abandoned restore that starts days later must not begin a recovery, which
// would fence the region that is running then.
func TestApprovalOfARestoreExpires(t *testing.T) {
	t.Parallel()
	at := time.Date(2026, time.March, 1, 0, 0, 0, 0, time.UTC)
	r := setup.Restored{Approvers: []string{"chen", "lin"}, Events: []setup.Event{
		{At: at, What: "plan_approved"}, {At: at.Add(20 * time.Hour), What: "node_joined"},
	}}
	if !r.IsValid(at.Add(23*time.Hour)) || r.IsValid(at.Add(25*time.Hour)) {
		t.Error("the approval must last one day")
	}
	if r.Approvers[1] = "chen"; r.IsValid(at) {
		t.Error("one person counts twice")
	}
}
