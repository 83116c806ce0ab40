package retention

// This file carries out an order on the nodes, in the stores and in the state.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const problemMax = 1024 // bytes of a report's error text

// cleanNode removes this node's expired files. It first applies an order that a restore has left in the folder.
func (k *Keeper) cleanNode(ctx context.Context, d *ledger.Deletion) error {
	found, _ := archive.ReadDeletion(backup.ArchiveDir(k.Config, archive.KindAudit)) // a corrupted one is replaced
	var unverified error
	if found != nil && found.Ordered.After(d.Ordered) {
		if unverified = k.verifyOrder(found); unverified == nil {
			return k.repeatOrder(ctx, found)
		}
	}
	if d.KeyID == "" {
		return unverified
	}
	o := archive.NewDeletionOrder(k.Config.Region, d)
	r := ledger.DeletionReport{Ordered: d.Ordered, Place: k.Config.NodeID}
	var err error
	for _, kind := range []string{archive.KindEvidence, archive.KindAudit, archive.KindPayments} {
		var unsaved error
		if kind != archive.KindAudit || unverified == nil { // a restored state may not know the newer order's key yet
			unsaved = o.Save(backup.ArchiveDir(k.Config, kind))
		}
		err = cmp.Or(err, k.cleanFolder(kind, o, &r), unsaved)
	}
	if err != nil {
		r.Problem = err.Error()
	}
	return errors.Join(unverified, err, k.report(ctx, &r))
}

// cleanFolder removes the files in ascending order, so what remains after a crash is still one chain.
func (k *Keeper) cleanFolder(kind string, o *archive.DeletionOrder, r *ledger.DeletionReport) error {
	dir := backup.ArchiveDir(k.Config, kind)
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		name := path.Join(kind, e.Name())
		if !archive.IsDeleted(name, o.Marks()) {
			continue
		}
		if failed := os.Remove(filepath.Join(dir, e.Name())); failed != nil && !errors.Is(failed, fs.ErrNotExist) {
			if err, r.Left = cmp.Or(err, failed), r.Left+1; len(r.Files) < ledger.ReportedFilesMax {
				r.Files = append(r.Files, name)
			}
		}
	}
	return err
}

// report proposes a report if it differs from the one in the state. Error texts can differ on every attempt.
func (k *Keeper) report(ctx context.Context, r *ledger.DeletionReport) error {
	all, err := leader.ReadOwnState(k.Log, k.Ledger, ledger.View.DeletionReports)
	if err != nil || slices.ContainsFunc(all, func(o ledger.DeletionReport) bool {
		return o.Place == r.Place && o.Left == r.Left && o.Backups == r.Backups && o.IsDone() == r.IsDone()
	}) {
		return err
	}
	r.Problem = strings.ToValidUTF8(r.Problem[:min(len(r.Problem), problemMax)], "")
	_, err = leader.Propose(ctx, k.Log, r)
	return err
}

func (k *Keeper) verifyOrder(o *archive.DeletionOrder) error {
	key, err := leader.ReadOwnState(k.Log, k.Ledger, func(v ledger.View) (ledger.KnownKey, error) {
		return k.Ledger.FindKey(v, federation.Region(k.Config.Region), o.KeyID)
	})
	if o.Region != k.Config.Region || !key.Revoked.IsZero() {
		key.Directory = nil
	}
	return cmp.Or(err, o.Verify(k.Sealer, key.Directory))
}

func (k *Keeper) repeatOrder(ctx context.Context, o *archive.DeletionOrder) error {
	out, err := leader.Propose(ctx, k.Log, o.Repeat())
	if err == nil && out.Code != "" {
		err = fmt.Errorf("retention: the order of %s was rejected: %s", o.Ordered.Format(time.RFC3339), out.Code)
	}
	return err
}

// advanceOrder signs a new order, and then deletes the identities page by page.
func (k *Keeper) advanceOrder(ctx context.Context, d *ledger.Deletion) error {
	if d.Ordered.IsZero() || !d.Finished.IsZero() {
		return nil
	}
	if d.KeyID == "" {
		return k.signOrder(ctx, d)
	}
	job := leader.BeginJob(k.Log, "deletion of expired identities", "删除到期身份信息")
	defer job.End()
	for k.Ledger.InForce().MayDeletePersons() {
		page, err := leader.ReadState(ctx, k.Log, k.Ledger, func(v ledger.View) (*ledger.DeletePersons, error) {
			current, err := v.Deletion()
			page, _, failed := v.FindExpiredPersons(&current)
			return page, cmp.Or(err, failed)
		})
		if err != nil {
			return err
		}
		out, err := leader.Propose(ctx, k.Log, page)
		if err != nil || out.Code != "" || page.Last {
			return err
		}
		if err = job.Yield(ctx, len(page.Tokens)); err != nil {
			return err
		}
	}
	return nil
}

func (k *Keeper) signOrder(ctx context.Context, d *ledger.Deletion) error {
	d.Signed = k.Now().UTC().Truncate(time.Microsecond)
	id, signature, err := k.Sealer.Sign(archive.NewDeletionOrder(k.Config.Region, d).Message())
	if err == nil {
		_, err = leader.Propose(ctx, k.Log,
			&ledger.SignDeletion{Ordered: d.Ordered, Signed: d.Signed, KeyID: id, Signature: signature})
	}
	return err
}

// watchStores checks the stores when the order or the format changes, and at long intervals: a backup that was in
// progress can bring an expired file back, and old backups disappear over time.
func (k *Keeper) watchStores(ctx context.Context) error {
	type stage struct {
		signed, finished time.Time
		encrypts         bool
	}
	var checked stage
	wait := 0
	return k.repeatStep(ctx, func(ctx context.Context, d *ledger.Deletion) error {
		progress := stage{d.Signed, d.Finished, k.Ledger.InForce().Format >= ledger.FormatResults}
		if wait--; wait > 0 && progress == checked || !k.mayChangeStores() {
			return nil
		}
		var err error
		for _, store := range k.Stores {
			err = errors.Join(err, k.cleanStore(ctx, store, d))
		}
		if len(k.Stores) > 1 { // The continuous backup does this in the first store.
			limited, cancel := context.WithTimeout(ctx, storeWithin)
			defer cancel()
			err = errors.Join(err, k.Stores[1].ClearPlaintext(limited, k.Ledger.InForce().History))
		}
		if wait = 0; err == nil {
			wait, checked = storesLooks, progress
		}
		return err
	})
}

// cleanStore applies the state's order to a store, or the store's order to the state if that one is newer.
func (k *Keeper) cleanStore(ctx context.Context, store *backup.Target, d *ledger.Deletion) error {
	limited, cancel := context.WithTimeout(ctx, storeWithin)
	defer cancel()
	var unverified error
	found, err := store.FindDeletion(limited, d.Ordered, func(o *archive.DeletionOrder) bool {
		unverified = k.verifyOrder(o)
		return unverified == nil
	})
	if found != nil {
		return k.repeatOrder(ctx, found)
	}
	if err == nil && unverified != nil {
		err = fmt.Errorf("%s: %w", store.Address(), unverified)
	}
	if d.KeyID == "" {
		return err
	}
	r := store.ApplyDeletion(limited, k.Ledger.InForce().History, archive.NewDeletionOrder(k.Config.Region, d),
		cmp.Or(d.Finished, k.Now()))
	if !r.IsDone() {
		err = fmt.Errorf("retention: %s: %s", r.Place, r.Problem)
	}
	return errors.Join(err, ctx.Err(), k.report(ctx, &r))
}
