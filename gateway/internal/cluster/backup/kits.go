package backup

// This file stores the region's locked kit in the target. Package kit defines its content.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

const kitsFolder = "kits"

var kitPattern = regexp.MustCompile(`^kits/\d{20}-\d{20}$`)

// ErrNoKit means that the target has no keys.
var ErrNoKit = errors.New("the backup target has no keys of a region: check the target, or restore with gateway " +
	"restore and your own key backup / 备份位置没有统筹区的密钥：请核对备份位置，或使用 gateway restore 和自行保存的密钥备份")

// ListKits returns the names of the kits, the newest first.
func (t *Target) ListKits(ctx context.Context) ([]string, error) {
	return callDetached(ctx, t, func() ([]string, error) {
		sizes, err := t.listFolder(ctx, kitsFolder)
		names := slices.DeleteFunc(slices.Sorted(maps.Keys(sizes)), func(n string) bool { return !kitPattern.MatchString(n) })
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
		return name, t.store.putFile(ctx, name, bytes.NewReader(text), int64(len(text)))
	})
}
