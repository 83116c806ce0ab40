package backup

// This file tests a target for gateway check.

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"strings"
)

// Probe checks that a target has no other region's backups, and that a file can be written, read and deleted. If
// keepAll is set, the store may forbid the deletion, and the small file then stays.
func (t *Target) Probe(ctx context.Context, region string, keepAll bool) error {
	_, err := callDetached(ctx, t, func() (struct{}, error) {
		sizes, err := t.listBackupFiles(ctx)
		if err != nil {
			return struct{}{}, err
		}
		if names := backupNames(sizes); len(names) > 0 {
			if m, unread := t.ReadManifest(ctx, names[0]); unread == nil && m.Region != region {
				return struct{}{}, ErrOtherRegion
			}
		}
		return struct{}{}, t.tryFile(ctx, keepAll)
	})
	return err
}

func (t *Target) tryFile(ctx context.Context, keepAll bool) error {
	key := "check-" + rand.Text()
	if err := t.store.putFile(ctx, key, strings.NewReader(key), int64(len(key))); err != nil {
		return err
	}
	var read bytes.Buffer
	err := t.store.getFile(ctx, key, &read, int64(len(key))+1)
	if err == nil && read.String() != key {
		err = errors.New("the store returned other contents than were written / 读回的内容与写入的不符")
	}
	if kept := t.store.removeFile(ctx, key); !keepAll {
		err = errors.Join(err, kept)
	}
	return err
}
