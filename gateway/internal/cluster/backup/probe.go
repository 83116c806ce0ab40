package backup

// This file tests a target by writing a small file.

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"io/fs"
	"os"
	"strings"

	"gongji/internal/bilingual"
)

// checkPrefix sorts after all other keys, so no list reads through the test files that a store keeps.
const checkPrefix = "write-check-"

// Probe checks that a target has no other region's backups, and that a file can be written, read and deleted. If
// keepAll is set, the store may forbid the deletion, and the small file then stays. It also reports whether the store
// keeps deleted files as earlier versions.
func (t *Target) Probe(ctx context.Context, region string, keepAll bool) (bool, error) {
	return callDetached(ctx, t, func() (bool, error) {
		sizes, err := t.listBackupFiles(ctx)
		if err != nil {
			return false, err
		}
		if names := backupNames(sizes); len(names) > 0 {
			keyless := *t // The name of an encrypted backup's key has its region.
			keyless.UseKeys(Keys{Region: region})
			m, unread := keyless.ReadManifest(ctx, names[0])
			if errors.Is(unread, ErrOtherRegion) || unread == nil && m.Region != region {
				return false, ErrOtherRegion
			}
		}
		return t.tryFile(ctx, keepAll)
	})
}

func (t *Target) isFolderMissing() bool {
	_, err := os.Stat(t.dir)
	return t.dir != "" && errors.Is(err, fs.ErrNotExist)
}

func (t *Target) tryFile(ctx context.Context, keepAll bool) (bool, error) {
	key := checkPrefix + rand.Text()
	if err := t.raw.putFile(ctx, key, strings.NewReader(key), int64(len(key))); err != nil {
		return false, err
	}
	versions, _ := t.raw.keepsVersions(ctx, key) // backups work without this answer
	var read bytes.Buffer
	err := t.raw.getFile(ctx, key, &read, int64(len(key))+1)
	if err == nil && read.String() != key {
		err = bilingual.Errorf("the store returned other contents than were written", "读回的内容与写入的不符")
	}
	if kept := t.raw.removeFile(ctx, key); !keepAll {
		err = errors.Join(err, kept)
	}
	return versions, err
}
