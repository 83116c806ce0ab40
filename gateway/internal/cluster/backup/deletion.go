package backup

// This file deletes expired archives from a target. The signed order is stored first and is never removed, so older
// backups still verify and restore, and a restored region applies the order again.

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const (
	deletionsFolder = "deletions"
	deletionsRead   = 16 // older orders are only needed after a restore, or if the newest cannot be verified
)

var (
	errVersionsLeft = bilingual.Errorf(
		"the bucket keeps deleted files as earlier versions: delete those versions, or wait until its lifecycle rule does",
		"存储桶把已删除的文件保留为历史版本：请删除这些版本，或等待生命周期规则将其删除")

	errVersionsUnknown = bilingual.Errorf(
		"the bucket keeps deleted files as earlier versions, which could not be listed: grant the access key %s",
		"存储桶把已删除的文件保留为历史版本，但无法列出：请授予访问密钥该权限", "s3:ListBucketVersions")
)

// Address returns the folder or the s3:// address of the target.
func (t *Target) Address() string { return t.address }

// FindDeletion returns the newest order that is later than a time and that isValid accepts, or nil.
func (t *Target) FindDeletion(
	ctx context.Context, after time.Time, isValid func(*archive.DeletionOrder) bool,
) (*archive.DeletionOrder, error) {
	return callDetached(ctx, t, func() (*archive.DeletionOrder, error) {
		sizes, err := t.listFolder(ctx, deletionsFolder)
		keys := lists.Keys(sizes)
		for _, key := range slices.Backward(keys[max(len(keys)-deletionsRead, 0):]) {
			var text bytes.Buffer
			if failed := t.store.getFile(ctx, key, &text, textfile.SmallMax); !isSkippable(failed) {
				return nil, failed
			}
			if o, _ := archive.DecodeDeletion(text.Bytes()); o != nil && o.Ordered.After(after) && isValid(o) {
				return o, nil
			}
		}
		return nil, err
	})
}

// skipDeleted removes from a manifest the archives that were deleted after the backup was made.
func (t *Target) skipDeleted(ctx context.Context, m *Manifest) error {
	// The times alone do not decide, because the clock of the backup can have been ahead.
	isLater := func(o *archive.DeletionOrder) bool {
		return o.Ordered.After(m.StateAt) ||
			slices.ContainsFunc(m.Archives, func(f File) bool { return archive.IsDeleted(f.Name, o.Marks()) })
	}
	// An order that the backup already reflects ends the search. The orders before it can name numbers that a restored
	// region has used again. Every order after it counts, because a restored region repeats an order only for the
	// archives that it has.
	var later []*archive.DeletionOrder
	_, err := t.FindDeletion(ctx, time.Time{}, func(o *archive.DeletionOrder) bool {
		if isLater(o) && (t.Trust == nil || t.Trust.AcceptsUnsigned || t.isSignedOrder(ctx, m, o)) {
			later = append(later, o)
		}
		return !isLater(o)
	})
	if m.deletion = nil; err != nil || len(later) == 0 {
		return err
	}
	m.deletion = later[0]
	for _, o := range later {
		before := len(m.Archives)
		m.Archives = slices.DeleteFunc(m.Archives, func(f File) bool { return archive.IsDeleted(f.Name, o.Marks()) })
		if len(m.Archives) < before && o.Ordered.Equal(m.deletion.Ordered) {
			m.deletion = o // the version that this backup's generation signed
		}
	}
	m.warn(fmt.Sprintf("data from before %[1]s was deleted after this backup, and a restored region deletes it again "+
		"/ %[1]s 之前的数据已在该备份之后删除，恢复后将再次删除", m.deletion.Before.Format(time.RFC3339)))
	return nil
}

// isSignedOrder checks an order with t.Trust, and adds a warning to the manifest if its signature is not valid.
func (t *Target) isSignedOrder(ctx context.Context, m *Manifest, o *archive.DeletionOrder) bool {
	directories, err := t.readDirectories(ctx, nil)
	if err == nil {
		err = o.Verify(t.Trust.Checker, directories...)
	}
	if err != nil {
		m.warn(fmt.Sprintf("%v: the order is ignored. A restore accepts a newer directory with --directory "+
			"/ 已忽略该指令，恢复时可用 --directory 提供更新的目录", err))
	}
	return err == nil && o.Region == t.Trust.Region
}

// findOwnDeletion returns the signed order of a snapshot, or nil. A snapshot can be older than the order in the node's
// folder, so that one counts too if its signature can be verified.
func (j *job) findOwnDeletion(ctx context.Context, s consensus.Snapshot) (*archive.DeletionOrder, error) {
	d, err := ledger.View{View: access.View{State: s.State}}.Deletion()
	o, _ := archive.ReadDeletion(ArchiveDir(j.node, archive.KindAudit)) // the node replaces a corrupted one
	switch {
	case o != nil && (o.Ordered.After(d.Ordered) || d.KeyID == "") && j.Trust != nil && j.isSignedOrder(ctx, j.m, o):
	case d.KeyID != "":
		o = archive.NewDeletionOrder(j.node.Region, &d)
	default:
		o = nil
	}
	return o, err
}

// claimHistory checks that a running region may change the target.
func (t *Target) claimHistory(ctx context.Context, h ledger.History) error {
	if err := checkWritable(h); err != nil {
		return err
	}
	if h.ID == "" {
		return errNoHistory
	}
	return t.claimTarget(ctx, adapters.Generation{History: h.ID, Number: h.Generation})
}

// ApplyDeletion deletes the expired archives, and reports what is left. It counts the backups from before the time at
// which the identities were deleted.
func (t *Target) ApplyDeletion(
	ctx context.Context, h ledger.History, o *archive.DeletionOrder, finished time.Time,
) ledger.DeletionReport {
	r, err := callDetached(ctx, t, func() (ledger.DeletionReport, error) {
		if err := t.claimHistory(ctx, h); err != nil {
			return ledger.DeletionReport{}, err
		}
		left, err := t.deleteArchives(ctx, o)
		r := ledger.DeletionReport{Left: len(left), Files: left[:min(len(left), ledger.ReportedFilesMax)]}
		sizes, unlisted := t.listBackupFiles(ctx)
		all, unread, failed := t.readManifests(ctx, sizes)
		hidden, unknown := t.listHiddenBackups(ctx, o, sizes)
		all = slices.DeleteFunc(append(all, hidden...), func(m *Manifest) bool { return m.StateAt.After(finished) })
		r.Backups = len(unread) + len(all)
		return r, errors.Join(cmp.Or(err, unknown), unlisted, failed)
	})
	if r.Ordered, r.Place, r.IsStore = o.Ordered, t.address, true; err != nil {
		r.Problem = err.Error()
	}
	return r
}

// deleteArchives returns the keys of the expired files that remain, and the first reason for that.
func (t *Target) deleteArchives(ctx context.Context, o *archive.DeletionOrder) ([]string, error) {
	sizes, err := t.listFolder(ctx, archivesFolder)
	if err != nil {
		return nil, err
	}
	expired := selectExpired(sizes, o)
	if err = t.storeDeletion(ctx, o); err != nil {
		return expired, err
	}
	left := slices.DeleteFunc(expired, func(key string) bool {
		failed := t.store.removeFile(ctx, key)
		if err == nil {
			err = failed
		}
		return failed == nil
	})
	versions, unknown := t.listKeptVersions(ctx, o, archivesFolder+"/", archivesFolder+pastSlash)
	if kept := selectExpired(versions, o); len(kept) > 0 { // they include the files that could not be deleted
		return kept, cmp.Or(err, errVersionsLeft)
	}
	return left, cmp.Or(err, unknown)
}

func selectExpired(sizes map[string]int64, o *archive.DeletionOrder) []string {
	return slices.DeleteFunc(lists.Keys(sizes), func(key string) bool {
		return !archive.IsDeleted(strings.TrimPrefix(key, archivesFolder+"/"), o.Marks())
	})
}

// listKeptVersions lists a range with its hidden files, or nothing if the store hides none. The order must be stored.
// The gateway never deletes a version, because versions protect the backups against a stolen access key.
func (t *Target) listKeptVersions(
	ctx context.Context, o *archive.DeletionOrder, from, until string,
) (map[string]int64, error) {
	if keeps, err := t.store.keepsVersions(ctx, deletionKey(o)); err != nil || !keeps {
		return nil, err
	}
	sizes, err := t.store.listVersions(ctx, from, until)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errVersionsUnknown, err)
	}
	return sizes, nil
}

// listHiddenBackups returns what the names say of the removed backups that a store keeps as earlier versions.
func (t *Target) listHiddenBackups(
	ctx context.Context, o *archive.DeletionOrder, visible map[string]int64,
) ([]*Manifest, error) {
	var hidden []*Manifest
	// The names of manual backups begin with a digit, so they sort before the archives.
	for _, keys := range [][2]string{{"", archivesFolder}, {snapshotsFolder + "/", snapshotsFolder + pastSlash}} {
		versions, err := t.listKeptVersions(ctx, o, keys[0], keys[1])
		if err != nil {
			return nil, err
		}
		for _, name := range backupNames(versions) {
			if _, found := visible[manifestKey(name)]; !found {
				hidden = append(hidden, ParseName(name))
			}
		}
	}
	return hidden, nil
}

func deletionKey(o *archive.DeletionOrder) string {
	return fmt.Sprintf("%s/%020d-%020d.json", deletionsFolder, o.Ordered.UnixMicro(), o.Signed.UnixMicro())
}

func (t *Target) storeDeletion(ctx context.Context, o *archive.DeletionOrder) error {
	key := deletionKey(o)
	text := o.Encode()
	var there bytes.Buffer
	if t.store.getFile(ctx, key, &there, textfile.SmallMax) == nil && bytes.Equal(there.Bytes(), text) {
		return nil
	}
	return t.putBytes(ctx, key, text)
}

// applyOwnDeletion brings the node's order to a target of gateway backup. A failure does not fail the backup.
func (j *job) applyOwnDeletion(ctx context.Context) {
	if j.m.deletion == nil {
		return
	}
	if left, err := j.deleteArchives(ctx, j.m.deletion); err != nil {
		j.m.warn(fmt.Sprintf("%[1]d expired files could not be deleted: delete them manually / %[1]d 个过期文件未能删除，请手工删除: "+
			"%[2]s: %[3]v", len(left), strings.Join(left[:min(len(left), ledger.ReportedFilesMax)], ", "), err))
	}
}
