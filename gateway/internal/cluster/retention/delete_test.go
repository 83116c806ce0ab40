package retention_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"gongji/crypto"
	"gongji/crypto/sm/emm"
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

// TestSecondTargetIsEncryptedSoonAfterTheUpgrade: the leader has just checked its stores in the earlier format.
func TestSecondTargetIsEncryptedSoonAfterTheUpgrade(t *testing.T) {
	t.Parallel()
	c, dirs := config.Default(), []string{t.TempDir(), t.TempDir()}
	c.Region, c.NodeID, c.DataDir, c.Backup.KeepAll = string(regiontest.Shanghai), "a", t.TempDir(), true
	sum := sha256.Sum256([]byte("x"))
	name := fmt.Sprintf("archives/payments/1.%x", sum[:8])
	plain := filepath.Join(dirs[1], name)
	synctest.Test(t, func(t *testing.T) {
		must := func(errs ...error) {
			t.Helper()
			if err := errors.Join(errs...); err != nil {
				t.Fatal(err)
			}
		}
		f, err := regiontest.New(regiontest.Config{Format: ledger.FormatBills})
		must(err, os.MkdirAll(filepath.Dir(plain), 0o700), os.WriteFile(plain, []byte("x"), 0o600))
		f.Start(t)
		synctest.Wait()
		r := f.Regions[regiontest.Shanghai]
		n := r.Nodes[0]
		_, err = r.Put(t.Context(), &ledger.NameHistory{ID: "one"})
		k := &retention.Keeper{
			Config: c, Log: n.Log, Ledger: n.Ledger, Sealer: r.Sealer, MayWrite: func() bool { return true },
			Interval: 10 * time.Millisecond, Now: time.Now, Logger: n.Logger(),
		}
		for _, dir := range dirs {
			store, failed := backup.Open(dir, "", backup.Deps{Now: time.Now})
			must(err, failed)
			store.UseKeys(backup.Keys{
				Region: c.Region, Suite: emm.New(), InForce: n.Ledger.InForce,
				WithRing: func(work func(crypto.KeyKeeper) error) error { return work(r.Ring) },
			})
			k.Stores = append(k.Stores, store)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second) // of virtual time
		defer cancel()
		go func() { _ = k.Run(ctx) }() // it ends with its context
		time.Sleep(500 * time.Millisecond)
		_, early := os.Stat(plain)
		_, err = r.Put(t.Context(), &ledger.Upgrade{Format: ledger.FormatResults})
		must(early, err)
		<-ctx.Done()
		_, err = os.Stat(filepath.Join(dirs[1], "encrypted", name))
		if _, gone := os.Stat(plain); err != nil || !errors.Is(gone, fs.ErrNotExist) {
			t.Errorf("the encrypted archive: %v, and the plaintext: %v", err, gone)
		}
	})
}
