package retention

// This file removes old payment archives from the nodes when two stores have them, and fetches archives back.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	day = 24 * time.Hour
	// fetchedFor is how long a fetched file stays on the node, because more reads and a refund often follow.
	fetchedFor   = day
	storesNeeded = 2
)

// offloadArchives has the leader record which archives may leave. Each node then reads both copies itself before it
// removes its own, also after a fetch, so a store that has lost a copy gets it back.
func (k *Keeper) offloadArchives(ctx context.Context, d *ledger.Deletion) error {
	if len(k.Stores) < storesNeeded || !k.mayChangeStores() {
		return nil
	}
	due, err := k.listOldArchives(d.Through.Payments + 1)
	if err != nil {
		return err
	}
	for _, a := range due {
		if a.No <= d.Offloaded {
			err = k.removeOwnCopy(ctx, a)
		} else if !leader.Leads(k.Log) {
			return nil
		} else if err = k.keepInStores(ctx, a); err == nil {
			_, err = leader.Propose(ctx, k.Log, &ledger.OffloadArchives{Through: a.No})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (k *Keeper) listOldArchives(from uint64) ([]*ledger.PaymentArchive, error) {
	limit := k.Now().Add(-time.Duration(k.Config.Backup.OffloadAfterDays) * day)
	return leader.ReadOwnState(k.Log, k.Ledger, func(v ledger.View) ([]*ledger.PaymentArchive, error) {
		var due []*ledger.PaymentArchive
		err := v.PaymentArchives(from, func(a *ledger.PaymentArchive) bool {
			old := a.Gone && a.Cut.Before(limit)
			if old {
				due = append(due, a)
			}
			return old
		})
		return due, err
	})
}

func (k *Keeper) pathOf(name string) string {
	return filepath.Join(backup.ArchiveDir(k.Config, path.Dir(name)), path.Base(name))
}

func nameOf(a *ledger.PaymentArchive) string {
	return path.Join(archive.KindPayments, archive.PaymentsName(a.No))
}

func (k *Keeper) keepInStores(ctx context.Context, a *ledger.PaymentArchive) error {
	ctx, cancel := context.WithTimeout(ctx, storeWithin)
	defer cancel()
	name := nameOf(a)
	for _, store := range k.Stores {
		err := store.KeepArchive(ctx, k.Ledger.InForce().History, name, archive.IdentifyPayments(a), k.pathOf(name))
		if err != nil {
			return fmt.Errorf("retention: %s stays on the nodes: %w", name, err)
		}
	}
	return k.Stores[0].CheckSeparate(k.Stores[1])
}

func (k *Keeper) removeOwnCopy(ctx context.Context, a *ledger.PaymentArchive) error {
	file := k.pathOf(nameOf(a))
	info, err := os.Stat(file)
	if errors.Is(err, fs.ErrNotExist) || err == nil && k.Now().Sub(info.ModTime()) < fetchedFor {
		return nil
	}
	if err == nil {
		err = k.keepInStores(ctx, a)
	}
	if err != nil {
		return err
	}
	return os.Remove(file)
}

// Fetch copies an archive, named as kind/name, from the first store that has it intact. The folder verifies it against
// the signed digest. Errors: fs.ErrNotExist, those of the stores.
func (k *Keeper) Fetch(ctx context.Context, into *archive.Archivist, name string) error {
	ctx, cancel := context.WithTimeout(ctx, storeWithin)
	defer cancel()
	failed := fs.ErrNotExist
	for _, store := range k.Stores {
		err := store.FetchArchive(ctx, name, func(write func(io.Writer) error) error {
			return into.TakeFile(path.Base(name), write)
		})
		if err == nil {
			return os.Chtimes(k.pathOf(name), k.Now(), k.Now())
		}
		failed = errors.Join(failed, err)
	}
	return failed
}
