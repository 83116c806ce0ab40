package kv

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// TestZstdTable: Pebble writes and reads zstd blocks through the module gozstd, which replaces its C library.
func TestZstdTable(t *testing.T) {
	t.Parallel()
	fs := vfs.NewMem()
	open := func() *pebble.DB {
		options := &pebble.Options{FS: fs, FormatMajorVersion: stateFormat, DisableWAL: true}
		options.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.ZstdCompression }
		db, err := pebble.Open("state", options)
		failOn(t, err)
		return db
	}
	noise := make([]byte, 300<<10) // It does not compress, so it needs the largest buffer.
	_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
	text := bytes.Repeat([]byte("hold, capture, release; "), 50_000)
	values := map[string][]byte{"empty": {}, "noise": noise, "text": text}

	db := open()
	for key, value := range values {
		failOn(t, db.Set([]byte(key), value, pebble.NoSync))
	}
	failOn(t, db.Flush())
	failOn(t, db.Close())

	db = open()
	levels, err := db.SSTables(pebble.WithProperties())
	failOn(t, err)
	table := levels[0][0]
	if table.Properties.CompressionName != "ZSTD" || table.Size > uint64(2*len(noise)) {
		t.Errorf("the table has %d bytes and the compression %s", table.Size, table.Properties.CompressionName)
	}
	for key, want := range values {
		got, closer, err := db.Get([]byte(key))
		failOn(t, err)
		if !bytes.Equal(got, want) {
			t.Errorf("the value of %s has changed", key)
		}
		failOn(t, closer.Close())
	}
	failOn(t, db.Close())
}
