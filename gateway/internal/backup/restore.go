package backup

// This file verifies a backup, and restores a node from it.

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"gongji/gateway/config"
	"gongji/gateway/internal/archive"
)

const temporaryPrefix = "gongji-backup-"

// isBareSnapshot reports whether the target is a snapshot and nothing else, as the first release wrote its backups.
func (t *Target) isBareSnapshot() bool {
	if t.dir == "" {
		return false
	}
	_, err := os.Stat(filepath.Join(t.dir, "meta.json"))
	return err == nil
}

// Find returns the backup of a name; without one, that with the newest state. It never falls back to an older one,
// since all nodes must be restored from the same. A bare snapshot has a manifest of version 0, without region and
// files. Errors: ErrNone, ErrDamaged, the store's.
func (t *Target) Find(ctx context.Context, name string) (*Manifest, error) {
	if name == "" && t.isBareSnapshot() {
		return &Manifest{Name: t.dir}, nil
	}
	names, err := t.List(ctx)
	if err != nil {
		return nil, err
	}
	if name == "" && len(names) > 0 {
		name = names[0]
	}
	if !slices.Contains(names, name) {
		return nil, fmt.Errorf("%s/%s: %w", t.address, name, ErrNone)
	}
	return t.ReadManifest(ctx, name)
}

// Verify reads every byte of a backup, opens its state and asks it which archives it needs. It writes nothing into the
// target. Errors: ErrDamaged, ErrIncomplete, those of View and of the store.
func (t *Target) Verify(ctx context.Context, m *Manifest) error {
	if err := t.checkFiles(ctx, m, m.Archives); err != nil {
		return err
	}
	return t.useState(ctx, m, func(string) error { return m.checkComplete() })
}

// Restore fills a node that does not run, after verifying the backup. If incomplete is set, it goes on without archives
// that are missing or damaged, and m.Missing names those that the state needs. Errors: Verify's, ErrOtherRegion.
func (t *Target) Restore(ctx context.Context, m *Manifest, c config.Config, fill Mover, incomplete bool) error {
	bare := m.Version == 0 // its archives were always copied by hand
	if !bare && m.Region != c.Region {
		return fmt.Errorf("%s: %s: %w", t.address, m.Region, ErrOtherRegion)
	}
	var good []File
	for _, f := range m.Archives {
		if err := checkPlace(f, archivePath(c, f.Name)); err != nil {
			return err
		}
		if err := t.fetchFile(ctx, m, f, io.Discard); err == nil {
			good = append(good, f)
		} else if !incomplete || !errors.Is(err, ErrDamaged) {
			return fmt.Errorf("%w\n--incomplete goes on without damaged archives / --incomplete 可跳过损坏的归档", err)
		}
	}
	m.Archives = good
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

// checkPlace refuses to go over another file: a folder of archives outside data_dir may have outlived its node.
func checkPlace(f File, place string) error {
	there, err := describeFile(f.Name, place, nil)
	if err == nil && there.SHA256 != f.SHA256 {
		return fmt.Errorf("%s: %w with other content: move its folder away / 已有内容不同的文件：请先移走该目录", place, fs.ErrExist)
	}
	return explainDisk(place, ignoreMissing(err))
}

func (t *Target) restoreArchives(ctx context.Context, m *Manifest, c config.Config) error {
	for _, f := range m.Archives {
		if err := t.saveFile(ctx, m, f, archivePath(c, f.Name)); err != nil {
			return fmt.Errorf("%w\nThe restore is half done: empty data_dir and repeat it / 恢复未完成：请清空 data_dir 后重试", err)
		}
	}
	return nil
}

// useState checks the state of a backup, sets m.Missing by it, and calls use with a folder that has it.
func (t *Target) useState(ctx context.Context, m *Manifest, use Mover) error {
	have := filesByName(m.Archives)
	inspect := func(dir string) error {
		err := t.inspectState(dir, m, slices.Collect(maps.Keys(have)), func(name, digest string) (archive.Identity, bool) {
			f, ok := have[name]
			return f.Identity, ok && f.hasDigest(digest)
		})
		if err != nil {
			return fmt.Errorf("%w\nThe state cannot be read: use another backup / 无法读取状态：请改用其他备份", err)
		}
		return use(dir)
	}
	if m.Version == 0 {
		return inspect(t.dir)
	}
	if t.dir == "" {
		return t.downloadState(ctx, m, inspect)
	}
	if err := t.checkFiles(ctx, m, m.State); err != nil {
		return err
	}
	return inspect(filepath.Join(t.dir, m.Name, stateFolder))
}

// downloadState calls use with a temporary copy of the state.
func (t *Target) downloadState(ctx context.Context, m *Manifest, use Mover) error {
	work, err := os.MkdirTemp("", temporaryPrefix)
	if err != nil {
		return explainDisk("TMPDIR", err)
	}
	for _, f := range m.State {
		if err = t.saveFile(ctx, m, f, filepath.Join(work, f.Name)); err != nil {
			return errors.Join(err, os.RemoveAll(work))
		}
	}
	return errors.Join(use(filepath.Join(work, stateFolder)), os.RemoveAll(work))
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

// fetchFile writes a file of a backup to out, and compares its checksum.
func (t *Target) fetchFile(ctx context.Context, m *Manifest, f File, out io.Writer) error {
	sum := sha256.New()
	err := t.store.getFile(ctx, m.keyOf(f), io.MultiWriter(sum, out), f.Size+1)
	if errors.Is(err, fs.ErrNotExist) || err == nil && hex.EncodeToString(sum.Sum(nil)) != f.SHA256 {
		return fmt.Errorf("%s/%s: %w", t.address, m.keyOf(f), ErrDamaged)
	}
	return err
}
