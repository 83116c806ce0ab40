package keyfile

// This file reads and writes the files of a ring so that a power cut leaves each one whole or absent.

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
)

// Permissions and names of a ring's files.
const (
	fileMode  fs.FileMode = 0o600
	dirMode   fs.FileMode = 0o700
	suffix                = ".key"
	tombstone             = ".destroyed"
	temporary             = ".new"
	lockName              = "lock"
	// pendingName stands while the files are being wrapped under another key-encryption key.
	pendingName = "rewrap.pending"
)

// KeysMax bounds the files of a ring, destroyed ones included: a month's data key for a human life,
// and rotations.
const KeysMax = 4096

// directory is the folder of a ring.
type directory struct{ root *os.Root }

// openDirectory opens the folder, and makes it if it is not there.
func openDirectory(path string) (*directory, error) {
	err := os.MkdirAll(path, dirMode)
	if err != nil {
		return nil, wrapError(err)
	}
	root, err := os.OpenRoot(path)
	if err != nil {
		return nil, wrapError(err)
	}
	info, err := root.Stat(".")
	if err == nil && !isOwnerOnly(info.Mode()) {
		err = fmt.Errorf("%w: %s", ErrPermissions, path)
	}
	if err != nil {
		return nil, errors.Join(err, root.Close())
	}
	return &directory{root: root}, nil
}

func (d *directory) close() error { return d.root.Close() }

// listKeys returns the ids that have a key file and those that were destroyed, at most limit together.
// Other files are left alone.
func (d *directory) listKeys(limit int) ([]string, map[string]struct{}, error) {
	var names []string
	folder, err := d.root.Open(".")
	if err == nil {
		names, err = folder.Readdirnames(-1)
		err = errors.Join(err, folder.Close())
	}
	if err != nil {
		return nil, nil, wrapError(err)
	}
	slices.Sort(names)
	var keys []string
	destroyed := make(map[string]struct{})
	for _, name := range names {
		if id, ok := strings.CutSuffix(name, tombstone); ok && validID(id) {
			destroyed[id] = struct{}{}
		}
		if id, ok := strings.CutSuffix(name, suffix); ok && validID(id) {
			keys = append(keys, id)
		}
	}
	if len(keys)+len(destroyed) > limit {
		return nil, nil, ErrFull
	}
	return keys, destroyed, nil
}

// hasPendingRewrap reports whether a change of the key-encryption key was begun and not ended.
func (d *directory) hasPendingRewrap() (bool, error) {
	_, err := d.root.Lstat(pendingName)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return true, wrapError(err)
}

func (d *directory) readKey(id string) ([]byte, error) {
	return readPrivate(d.root, id+suffix, int64(recordFileMax))
}

// writeFile puts a file in place whole or not at all, durably.
func (d *directory) writeFile(name string, raw []byte) error {
	file, err := d.root.OpenFile(name+temporary, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fileMode)
	if err != nil {
		return wrapError(err)
	}
	_, err = file.Write(raw)
	if err = errors.Join(err, file.Sync(), file.Close()); err == nil {
		err = d.root.Rename(name+temporary, name)
	}
	if err != nil {
		return wrapError(err)
	}
	return d.syncFolder()
}

// destroyKey writes a tombstone first, so that a crash in between is finished at the next start; then it overwrites and
// removes the file. On storage that writes to new blocks the overwriting has no effect: there the old file stays
// protected only by the key-encryption key.
func (d *directory) destroyKey(id string) error {
	if err := d.writeFile(id+tombstone, nil); err != nil {
		return err
	}
	return d.removeKey(id)
}

func (d *directory) removeKey(id string) error {
	file, err := d.root.OpenFile(id+suffix, os.O_WRONLY, fileMode)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return wrapError(err)
	}
	_, err = file.Write(make([]byte, recordFileMax))
	err = errors.Join(err, file.Sync(), file.Close(), d.root.Remove(id+suffix))
	if err != nil {
		return wrapError(err)
	}
	return d.syncFolder()
}

// syncFolder makes renames and removals durable.
func (d *directory) syncFolder() error {
	folder, err := d.root.Open(".")
	if err == nil {
		err = errors.Join(folder.Sync(), folder.Close())
	}
	return wrapError(err)
}

// wrapError says of an error, if there is one, that it comes from here.
func wrapError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("keyfile: %w", err)
}
