package backup

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"gongji/internal/bilingual"
)

const (
	folderMode = 0o700
	fileMode   = 0o600
)

// folder is a store on a file system.
type folder string

func (d folder) pathOf(key string) string { return filepath.Join(string(d), filepath.FromSlash(key)) }

func (d folder) listFiles(_ context.Context, from, until string) (map[string]int64, error) {
	sizes := map[string]int64{}
	err := fs.WalkDir(os.DirFS(string(d)), ".", func(key string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || key == ".":
		case len(sizes) == filesMax:
			return errTooMany
		case e.IsDir() && (!isOurs(key) || key+pastSlash <= from || key+"/" >= until):
			return fs.SkipDir
		case e.Type().IsRegular() && key >= from && key < until && isOurs(key):
			var info fs.FileInfo
			if info, err = e.Info(); err == nil {
				sizes[key] = info.Size()
			}
		}
		return ignoreMissing(err) // a new target, or another node thins it out
	})
	return sizes, explainDisk(string(d), err)
}

func (d folder) putFile(ctx context.Context, key string, in io.Reader, _ int64) error {
	return explainDisk(string(d), writeFile(d.pathOf(key), fileMode, func(out io.Writer) error {
		_, err := io.Copy(out, in)
		return errors.Join(err, ctx.Err())
	}))
}

func (d folder) getFile(ctx context.Context, key string, out io.Writer, limit int64) error {
	in, err := os.Open(d.pathOf(key))
	if err != nil {
		return explainDisk(string(d), err)
	}
	_, err = io.Copy(out, io.LimitReader(in, limit))
	return errors.Join(err, in.Close(), ctx.Err())
}

// removeFile removes the folders above the file too, as far as they are empty.
func (d folder) removeFile(ctx context.Context, key string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := ignoreMissing(os.Remove(d.pathOf(key))); err != nil {
		return explainDisk(string(d), err)
	}
	for above := path.Dir(key); above != "." && os.Remove(d.pathOf(above)) == nil; {
		above = path.Dir(above)
	}
	return nil
}

func (folder) keepsVersions(context.Context, string) (bool, error) { return false, nil }

func (d folder) listVersions(ctx context.Context, from, until string) (map[string]int64, error) {
	return d.listFiles(ctx, from, until)
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func explainDisk(dir string, err error) error {
	if _, ok := errors.AsType[*fs.PathError](err); !ok {
		return err
	}
	return bilingual.Errorf("%s: %w: check the path, its permissions and the free disk space",
		"请检查路径、权限和剩余空间", dir, err)
}

// writeFile writes a file so that it is there whole or not at all, also after a crash.
func writeFile(name string, mode fs.FileMode, write func(io.Writer) error) error {
	dir := filepath.Dir(name)
	if err := makeFolder(dir); err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, filepath.Base(name)+".*.part")
	if err != nil {
		return err
	}
	if err = write(f); err == nil && mode != fileMode { // some network file systems refuse every chmod
		err = f.Chmod(mode)
	}
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), name)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return syncFolder(dir)
}

// makeFolder makes a folder and those above it, durably.
func makeFolder(dir string) error {
	above := filepath.Dir(dir)
	if _, err := os.Stat(dir); !errors.Is(err, fs.ErrNotExist) || above == dir {
		return err
	}
	if err := makeFolder(above); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, folderMode); err != nil {
		return err
	}
	return syncFolder(above)
}

func syncFolder(dir string) error {
	f, err := os.Open(filepath.Clean(dir))
	if err != nil {
		return err
	}
	return errors.Join(f.Sync(), f.Close())
}
