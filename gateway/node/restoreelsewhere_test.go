//go:build !race

package node_test

import (
	"testing"

	"gongji/gateway/internal/cluster/backup"
)

// TestRestoreBeforeNowIsComparedWithTheTarget: the operator has chosen neither a backup nor an earlier end, and
// backup.target has a payment from before that time.
func TestRestoreBeforeNowIsComparedWithTheTarget(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	elsewhere := t.TempDir()
	r.run(nil, "backup", "--now", "--config", r.saveConfig(), "--out", elsewhere)
	r.pay(r.nodes)
	awaitShipped(t, r.nodes)
	r.loseAll()
	r.restoreNode(r.testNode, backup.ErrOutdated, "--from", elsewhere, "--before", "now")
}
