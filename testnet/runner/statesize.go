package runner

// This file measures the state of a stopped node for the benchmark.

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// HeapLimit is the soft limit of Go's heap in a process with all nodes and the testnet's sizes.
const HeapLimit = memoryLimit

// filterBits is the size of the state's Bloom filters for each key. Pebble's options file does not record it.
const filterBits = 10

// CompactedSize returns the bytes that the state in a stopped node's data folder would have after a full compaction.
// It writes all live keys into one table in the folder scratch, with the block size and the compression that the node
// uses for its lowest level. The state does not change.
func CompactedSize(ctx context.Context, data, scratch string) (int64, error) {
	live := filepath.Join(data, "state", "live")
	o, err := readStoreOptions(live)
	if err != nil {
		return 0, fmt.Errorf("runner: read the options of %s: %w", live, err)
	}
	db, err := pebble.Open(live, &pebble.Options{ReadOnly: true, Logger: quietLogger{pebble.DefaultLogger}})
	if err != nil {
		return 0, fmt.Errorf("runner: open %s: %w", live, err)
	}
	path := filepath.Join(scratch, "compacted.sst")
	file, err := vfs.Default.Create(path, vfs.WriteCategoryUnspecified)
	if err != nil {
		return 0, errors.Join(err, db.Close())
	}
	table := sstable.NewWriter(objstorageprovider.NewFileWritable(file),
		o.MakeWriterOptions(len(o.Levels)-1, db.TableFormat()))
	if err = errors.Join(copyKeys(ctx, db, table), table.Close(), db.Close()); err != nil {
		return 0, fmt.Errorf("runner: compact %s: %w", live, err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return 0, err
	}
	return info.Size(), os.Remove(path)
}

func readStoreOptions(dir string) (*pebble.Options, error) {
	store, err := pebble.Peek(dir, vfs.Default)
	if err != nil {
		return nil, err
	}
	text, err := os.ReadFile(store.OptionsFilename)
	if err != nil {
		return nil, err
	}
	o := &pebble.Options{}
	err = o.Parse(string(text), &pebble.ParseHooks{
		NewFilterPolicy: func(string) (pebble.FilterPolicy, error) { return bloom.FilterPolicy(filterBits), nil },
		SkipUnknown:     func(string, string) bool { return true },
	})
	o.EnsureDefaults()
	return o, err
}

func copyKeys(ctx context.Context, db *pebble.DB, to *sstable.Writer) error {
	keys, err := db.NewIterWithContext(ctx, nil)
	if err != nil {
		return err
	}
	for keys.First(); keys.Valid() && err == nil; keys.Next() {
		err = to.Set(keys.Key(), keys.Value())
	}
	return errors.Join(err, keys.Close())
}

// quietLogger drops Pebble's progress messages.
type quietLogger struct{ pebble.Logger }

// Infof does nothing.
func (quietLogger) Infof(string, ...any) {}
