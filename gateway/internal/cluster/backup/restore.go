package backup

// This file verifies a backup, and restores a node from it.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"

	"gongji/consensus"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/archive"
	"gongji/internal/bilingual"
)

// isBareSnapshot reports whether the target is a snapshot and nothing else, as the first release wrote its backups.
func (t *Target) isBareSnapshot() bool {
	if t.dir == "" {
		return false
	}
	_, err := os.Stat(filepath.Join(t.dir, "meta.json"))
	return err == nil
}

// Find returns the backup of a name, or without one the newest. A bare snapshot has a manifest of version 0, without
// region and files. Errors: ErrNone, ErrDamaged, ErrCold, ErrLocked, the store's.
func (t *Target) Find(ctx context.Context, name string) (*Manifest, error) {
	return t.FindBefore(ctx, name, 0)
}

// FindBefore is Find among the backups of the newest generation that do not go beyond an index; 0 is no limit. It does
// not silently fall back to an older backup if the one that seems to be the newest cannot be read.
func (t *Target) FindBefore(ctx context.Context, name string, index uint64) (*Manifest, error) {
	if name == "" && t.isBareSnapshot() {
		return &Manifest{Name: t.dir}, nil
	}
	sizes, err := t.listBackupFiles(ctx)
	if err != nil {
		return nil, err
	}
	names := backupNames(sizes)
	if name != "" {
		sizes = nil
		if slices.Contains(names, name) {
			names, sizes = []string{name}, map[string]int64{manifestKey(name): 0}
		}
	}
	all, unread, err := t.readManifests(ctx, sizes)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(unread, func(u unreadable) bool { return u.mayBeNewest(names, all) }); i >= 0 {
		return nil, unread[i].cause
	}
	for _, m := range all {
		if m.Generation == all[0].Generation && m.History == all[0].History && (index == 0 || m.Index <= index) {
			m.warnUnreadable(unread)
			return m, t.checkHistory(ctx, m)
		}
	}
	if len(all) > 0 {
		name = fmt.Sprintf("%s (--index %d)", name, index)
	}
	return nil, fmt.Errorf("%s/%s: %w", t.address, name, ErrNone)
}

// mayBeNewest compares a backup with the readable ones, which are sorted with the newest first.
func (u unreadable) mayBeNewest(names []string, all []*Manifest) bool {
	switch {
	case len(all) == 0:
		return true
	case errors.Is(u.cause, ErrDamaged):
		return u.Name == names[0]
	case u.Version == shippedVersion:
		return cmp.Or(cmp.Compare(u.Generation, all[0].Generation), cmp.Compare(u.Index, all[0].Index)) > 0
	}
	return u.StateAt.After(all[0].StateAt)
}

func (m *Manifest) warnUnreadable(unread []unreadable) {
	if len(unread) > 0 {
		m.warn(fmt.Sprintf("%[1]d other backups cannot be read / 另有 %[1]d 个备份无法读取: %[2]v", len(unread), unread[0].cause))
	}
}

// checkHistory refuses a backup that was copied in from another history, and warns of one of an earlier generation.
func (t *Target) checkHistory(ctx context.Context, m *Manifest) error {
	g, err := t.Generation(ctx)
	if m.History != "" && g.History != "" && g.History != m.History {
		return fmt.Errorf("%s: %w", m.Name, ErrOtherHistory)
	}
	if g.Number > m.Generation {
		m.warn(fmt.Sprintf("the backup is from generation %[1]d, and does not contain the region's changes in generation "+
			"%[2]d / 该备份属于第 %[1]d 代，不含第 %[2]d 代的业务", m.Generation, g.Number))
	}
	return err
}

// Verify reads every byte of a backup, opens its state and asks it which archives it needs. It writes nothing into the
// target. Errors: ErrDamaged, ErrIncomplete, ErrUnsigned, ErrUntrusted, ErrOtherRegion, those of View and of the store.
func (t *Target) Verify(ctx context.Context, m *Manifest) error {
	return t.verifyAndUse(ctx, m, func(string) error { return nil })
}

func (t *Target) verifyAndUse(ctx context.Context, m *Manifest, use Mover) error {
	if t.Trust != nil && m.Version != 0 && m.Region != t.Trust.Region {
		return fmt.Errorf("%s: %s: %w", t.address, m.Region, ErrOtherRegion)
	}
	if err := t.skipDeleted(ctx, m); err != nil {
		return err
	}
	for _, f := range m.Archives {
		if err := t.checkArchive(ctx, m, f); err != nil {
			return err
		}
	}
	return t.useState(ctx, m, func(dir string) error {
		if err := m.checkComplete(); err != nil {
			return err
		}
		return use(dir)
	})
}

// Restore fills a node that does not run, after verifying the backup. If incomplete is set, it goes on without archives
// that are missing or damaged, and m.Missing names those that the state needs. Errors: Verify's, ErrOtherRegion.
func (t *Target) Restore(ctx context.Context, m *Manifest, c config.Config, fill Mover, incomplete bool) error {
	bare := m.Version == 0 // its archives were always copied by hand
	if !bare && m.Region != c.Region {
		return fmt.Errorf("%s: %s: %w", t.address, m.Region, ErrOtherRegion)
	}
	if err := t.skipDeleted(ctx, m); err != nil {
		return err
	}
	var good []File
	for _, f := range m.Archives {
		if err := checkPlace(f, archivePath(c, f.Name)); err != nil {
			return err
		}
		if err := t.checkArchive(ctx, m, f); err == nil {
			good = append(good, f)
		} else if !incomplete || !errors.Is(err, ErrDamaged) {
			return bilingual.Errorf("%w\nUse --incomplete to restore without the corrupted archives",
				"--incomplete 可跳过损坏的归档", err)
		}
	}
	m.Archives = good
	removeIfEmpty := t.provideScratch()
	defer removeIfEmpty()
	return t.useState(ctx, m, func(dir string) error {
		if err := m.checkComplete(); err != nil && !incomplete && !bare {
			return err
		}
		if err := fill(dir); err != nil {
			return err
		}
		return t.restoreArchives(ctx, m, c)
	})
}

// provideScratch creates a missing data folder, so that the download can use its disk. If that fails, the restore
// reports the cause later. The result removes the new folder if it is still empty.
func (t *Target) provideScratch() func() {
	dir := string(t.Scratch)
	if _, err := os.Lstat(dir); err == nil || dir == "" || makeFolder(dir) != nil {
		return func() {}
	}
	return func() { _ = os.Remove(dir) }
}

// checkArchive reads an archive, and checks that it has the digests by which the signed state refers to it. The
// manifest alone does not prove that. Seals and indexes have no such digests.
func (t *Target) checkArchive(ctx context.Context, m *Manifest, f File) error {
	if path.Dir(f.Name) == archive.KindEvidence && archive.Companions(f.Name) == nil {
		return t.fetchFile(ctx, m, f, io.Discard)
	}
	found, wrong, err := t.identify(f.Name, func(out io.Writer) error { return t.fetchFile(ctx, m, f, out) })
	if err != nil || wrong == nil && found == f.Identity {
		return err
	}
	return t.reportDamaged(m, f)
}

// checkPlace refuses to go over another file: a folder of archives outside data_dir may have outlived its node.
func checkPlace(f File, place string) error {
	there, err := describeFile(f.Name, place, nil)
	if err == nil && there.SHA256 != f.SHA256 {
		return bilingual.Errorf("%s: %w with different content: move its folder away",
			"已有内容不同的文件：请先移走该目录%.0[2]w", place, fs.ErrExist)
	}
	return explainDisk(place, ignoreMissing(err))
}

func (t *Target) restoreArchives(ctx context.Context, m *Manifest, c config.Config) error {
	for _, f := range m.Archives {
		if err := t.saveFile(ctx, m, f, archivePath(c, f.Name)); err != nil {
			return bilingual.Errorf("%w\nThe restore is incomplete: empty data_dir and run it again",
				"恢复未完成：请清空 data_dir 后重试", err)
		}
	}
	if m.deletion == nil {
		return nil
	}
	return m.deletion.Save(ArchiveDir(c, archive.KindAudit)) // the node applies it when it starts
}

// useState checks the state of a backup, sets m.Missing by it, and calls use with a folder that has it.
func (t *Target) useState(ctx context.Context, m *Manifest, use Mover) error {
	inspect := func(dir string) error {
		if err := t.checkState(ctx, m, dir); err != nil {
			return err
		}
		return use(dir)
	}
	if m.Version == 0 {
		var err error
		if m.State, err = describeState(t.dir); err != nil {
			return explainDisk(t.dir, err)
		}
		// The archives were copied by hand, perhaps into this folder.
		m.State = slices.DeleteFunc(m.State, func(f File) bool { return !leftoverPattern.MatchString(f.Name) })
		return inspect(t.dir)
	}
	if t.dir == "" || m.Version == shippedVersion || m.Encrypted {
		return t.downloadState(ctx, m, inspect)
	}
	if err := t.checkFiles(ctx, m, m.State); err != nil {
		return err
	}
	return inspect(filepath.Join(t.dir, m.Name, stateFolder))
}

// checkState checks that the snapshot in a folder is signed, and is the one that its manifest describes.
func (t *Target) checkState(ctx context.Context, m *Manifest, dir string) error {
	have, claimed := filesByName(m.Archives), *m
	err := t.viewState(dir, func(s consensus.Snapshot) error {
		return m.inspectState(s, slices.Collect(maps.Keys(have)), func(name, digest string) (archive.Identity, bool) {
			f, ok := have[name]
			return f.Identity, ok && f.hasDigest(digest)
		})
	})
	if err != nil {
		return bilingual.Errorf("%w\nThe state cannot be read: use another backup", "无法读取状态：请改用其他备份", err)
	}
	if m.Version != 0 && (compareBackups(m, &claimed) != 0 || m.History != claimed.History) {
		return fmt.Errorf("%s: %w", manifestKey(m.Name), ErrDamaged)
	}
	return t.checkStateSignature(ctx, m, dir)
}

// downloadState calls use with a temporary copy of the state.
func (t *Target) downloadState(ctx context.Context, m *Manifest, use Mover) error {
	var size int64
	for _, f := range m.State {
		size += f.Size
	}
	return t.Scratch.Use(size, func(work string) error {
		for _, f := range m.State {
			if err := t.saveFile(ctx, m, f, filepath.Join(work, f.Name)); err != nil {
				return err
			}
		}
		return use(filepath.Join(work, stateFolder))
	})
}

func (t *Target) saveFile(ctx context.Context, m *Manifest, f File, place string) error {
	return explainDisk(place, writeFile(place, fileMode, func(out io.Writer) error { return t.fetchFile(ctx, m, f, out) }))
}

func (t *Target) checkFiles(ctx context.Context, m *Manifest, all []File) error {
	for _, f := range all {
		if err := t.fetchFile(ctx, m, f, io.Discard); err != nil {
			return err
		}
	}
	return nil
}

// fetchFile writes a file of a backup to out, and compares its checksum. A plaintext backup uses an encrypted copy
// only if its own file is not intact. That takes an extra read, because out cannot take back any bytes.
func (t *Target) fetchFile(ctx context.Context, m *Manifest, f File, out io.Writer) error {
	if !m.Encrypted && t.store.hasEncrypted.Load() && t.fetchFrom(ctx, t.raw, m, f, io.Discard) == nil {
		return t.fetchFrom(ctx, t.raw, m, f, out)
	}
	return t.fetchFrom(ctx, t.store, m, f, out)
}

func (t *Target) fetchFrom(ctx context.Context, from store, m *Manifest, f File, out io.Writer) error {
	sum := sha256.New()
	err := from.getFile(ctx, m.keyOf(f), io.MultiWriter(sum, out), f.Size+1)
	if errors.Is(err, fs.ErrNotExist) || err == nil && hex.EncodeToString(sum.Sum(nil)) != f.SHA256 {
		return t.reportDamaged(m, f)
	}
	return err
}

// reportDamaged names a file as the target stores it.
func (t *Target) reportDamaged(m *Manifest, f File) error {
	key := m.keyOf(f)
	if m.Encrypted {
		key = encryptedPrefix + key
	}
	return fmt.Errorf("%s/%s: %w", t.address, key, ErrDamaged)
}
