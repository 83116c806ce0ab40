package bench

import (
	"testing"
	"time"

	"gongji/gateway/client/admin"
)

// TestWaitEndsWithoutNewEvidence: a region whose first archive took all its evidence closes no second one.
func TestWaitEndsWithoutNewEvidence(t *testing.T) {
	t.Parallel()
	step := time.Now()
	list := admin.Archives{
		Archives: []admin.Archive{{No: 1, Cut: step.Add(-time.Hour)}}, Nodes: map[string]uint64{"a": 1, "b": 1, "c": 1},
	}
	if isArchived(list, step, 0) || !isArchived(list, step, 2*cutWait) {
		t.Error("the wait must end after cutWait, and not before")
	}
	list.Archives = append(list.Archives, admin.Archive{No: 2, Cut: step.Add(time.Hour)})
	if isArchived(list, step, 2*cutWait) {
		t.Error("the wait ends before the nodes have the new archive")
	}
}
