package retention_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/config"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/retention"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestNewerOrderSurvivesUnknownKey: a restored state may not know the key of a later order yet. The node must
// not replace that order with its own older one, because the file can be the only copy.
func TestNewerOrderSurvivesUnknownKey(t *testing.T) {
	t.Parallel()
	c := config.Default()
	c.Region, c.NodeID, c.DataDir = string(regiontest.Shanghai), "a", t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		synctest.Wait()
		r, dir := f.Regions[regiontest.Shanghai], backup.ArchiveDir(c, archive.KindAudit)
		newer := archive.NewDeletionOrder(c.Region, &ledger.Deletion{Ordered: time.Now().Add(time.Hour), KeyID: "next"})
		_, err = r.Put(t.Context(), &ledger.OrderDeletion{Before: time.Now().AddDate(-ledger.RetentionYearsMin-1, 0, 0)})
		if err = errors.Join(err, newer.Save(dir)); err != nil {
			t.Fatal(err)
		}
		n := r.Nodes[0]
		k := &retention.Keeper{
			Config: c, Log: n.Log, Ledger: n.Ledger, Sealer: r.Sealer, MayWrite: func() bool { return true },
			Interval: 10 * time.Millisecond, Now: time.Now, Logger: n.Logger(),
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // of virtual time
		defer cancel()
		_ = k.Run(ctx) // it ends with its context
		if own, err := archive.ReadDeletion(backup.ArchiveDir(c, archive.KindEvidence)); own == nil {
			t.Fatalf("the node has not applied its own order: %v", err)
		}
		if kept, err := archive.ReadDeletion(dir); kept == nil || kept.KeyID != newer.KeyID {
			t.Errorf("the folder has %+v: %v", kept, err)
		}
	})
}
