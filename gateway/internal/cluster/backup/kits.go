package backup

// This file stores the region's locked kit and its audit checkpoints in the target. Package kit defines the kit.

import (
	"bytes"
	"context"
	"fmt"
	"regexp"
	"slices"

	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
)

const (
	kitsFolder        = "kits"
	checkpointsFolder = "checkpoints"
)

var kitPattern = regexp.MustCompile(`^kits/\d{20}-\d{20}$`)

// ErrNoKit means that the target has no keys.
var ErrNoKit = bilingual.Errorf(
	"the backup target has no keys of a region: check the target, or restore with gateway restore and your own key backup",
	"备份位置没有统筹区的密钥：请核对备份位置，或使用 gateway restore 和自行保存的密钥备份")

// ListKits returns the names of the kits, the newest first.
func (t *Target) ListKits(ctx context.Context) ([]string, error) {
	return callDetached(ctx, t, func() ([]string, error) {
		sizes, err := t.listFolder(ctx, kitsFolder)
		names := slices.DeleteFunc(lists.Keys(sizes), func(n string) bool { return !kitPattern.MatchString(n) })
		slices.Reverse(names)
		return names, err
	})
}

// ReadKit returns at most limit bytes of a kit.
func (t *Target) ReadKit(ctx context.Context, name string, limit int64) ([]byte, error) {
	return callDetached(ctx, t, func() ([]byte, error) {
		var text bytes.Buffer
		err := t.store.getFile(ctx, name, &text, limit)
		return text.Bytes(), err
	})
}

// StoreKit stores a kit and returns its name. Kits are ordered by the generation and by the log index at which they
// were made, so neither a wrong clock nor a node that a restore has replaced can hide the newest one.
func (t *Target) StoreKit(ctx context.Context, generation, index uint64, text []byte) (string, error) {
	name := fmt.Sprintf("%s/%020d-%020d", kitsFolder, generation, index)
	return callDetached(ctx, t, func() (string, error) {
		return name, t.putBytes(ctx, name, text)
	})
}

// NextKitIndex returns the index under which a new kit is the newest and replaces no file. names are from ListKits.
func NextKitIndex(names []string, generation, applied uint64) uint64 {
	var known, index uint64
	if len(names) > 0 {
		_, _ = fmt.Sscanf(names[0], kitsFolder+"/%d-%d", &known, &index) // ListKits has checked the form
	}
	if known != generation {
		return applied
	}
	return max(applied, index+1)
}

// RemoveKit removes one kit.
func (t *Target) RemoveKit(ctx context.Context, name string) error {
	return t.runDetached(ctx, func() error { return t.store.removeFile(ctx, name) })
}

// RemoveKitsBefore removes the kits that are older than one.
func (t *Target) RemoveKitsBefore(ctx context.Context, name string) error {
	names, err := t.ListKits(ctx)
	for _, old := range names {
		if err == nil && old < name {
			err = t.RemoveKit(ctx, old)
		}
	}
	return err
}

// StoreCheckpoint stores a checkpoint of the audit log, unless the target has one of that name.
func (t *Target) StoreCheckpoint(ctx context.Context, name string, text []byte) error {
	key := checkpointsFolder + "/" + name + ".json"
	return t.runDetached(ctx, func() error {
		sizes, failed := t.listFolder(ctx, checkpointsFolder)
		if failed == nil && sizes[key] == 0 {
			failed = t.putBytes(ctx, key, text)
		}
		return failed
	})
}
