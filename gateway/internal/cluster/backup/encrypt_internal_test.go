package backup

import (
	"bytes"
	"crypto/rand"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/fsm/ledger"
)

func openEncrypted(t *testing.T) *Target {
	t.Helper()
	ring := keyfile.NewMemory(emm.New())
	_, err := ring.Generate(crypto.UseData)
	target, unopened := Open(t.TempDir(), "", Deps{Now: time.Now})
	if err = errors.Join(err, unopened); err != nil {
		t.Fatal(err)
	}
	target.UseKeys(Keys{
		Region: "110000", Suite: emm.New(), WithRing: func(work func(crypto.KeyKeeper) error) error { return work(ring) },
		InForce: func() ledger.InForce { return ledger.InForce{Format: ledger.FormatResults} },
	})
	return target
}

// TestEncryptedFilesKeepTheirSizeAndContent: the sizes and the limits lie around the end of a chunk.
func TestEncryptedFilesKeepTheirSizeAndContent(t *testing.T) {
	t.Parallel()
	target, ctx := openEncrypted(t), t.Context()
	sizes := []int64{0, 1, chunkSize - 1, chunkSize, chunkSize + 1, 2 * chunkSize, 2*chunkSize + 17}
	for _, size := range sizes {
		content := make([]byte, size)
		_, _ = rand.Read(content)
		err := target.putBytes(ctx, "tables/a", content)
		if listed, failed := target.listFolder(ctx, tablesFolder); err != nil || listed["tables/a"] != size {
			t.Fatalf("%d bytes are listed as %v: %v, %v", size, listed, err, failed)
		}
		for _, limit := range sizes {
			var got bytes.Buffer
			err = target.store.getFile(ctx, "tables/a", &got, limit)
			if err != nil || !bytes.Equal(got.Bytes(), content[:min(size, limit)]) {
				t.Errorf("%d of %d bytes: got %d, %v", limit, size, got.Len(), err)
			}
		}
	}
	if err := target.store.putFile(ctx, "tables/b", bytes.NewReader(nil), 1); !errors.Is(err, errShortFile) {
		t.Errorf("a short file: %v", err)
	}
}

// TestChangedEncryptedFilesAreRefused: no checksum of a manifest helps here.
func TestChangedEncryptedFilesAreRefused(t *testing.T) {
	t.Parallel()
	const size = 2*chunkSize + 5
	target, ctx := openEncrypted(t), t.Context()
	place := func(key string) string { return filepath.Join(target.dir, encryptedFolder, key) }
	err := errors.Join(target.putBytes(ctx, "tables/a", make([]byte, size)), target.putBytes(ctx, "tables/b", nil))
	good, unread := os.ReadFile(place("tables/a"))
	other, unreadOther := os.ReadFile(place("tables/b"))
	if err = errors.Join(err, unread, unreadOther); err != nil {
		t.Fatal(err)
	}
	flip := func(at int) []byte { return slices.Concat(good[:at], []byte{good[at] ^ 1}, good[at+1:]) }
	first, second := headerSize+sealedChunkSize, headerSize+2*sealedChunkSize
	for name, content := range map[string][]byte{
		"empty": nil, "only the header": good[:headerSize], "whole chunks": good[:second], "cut": good[:len(good)-1],
		"longer": append(slices.Clone(good), 0), "another file": other, "version": flip(0), "key": flip(1),
		"salt": flip(headerSize - 1), "first chunk": flip(headerSize), "last tag": flip(len(good) - 1),
		"swapped": slices.Concat(good[:headerSize], good[first:second], good[headerSize:first], good[second:]),
	} {
		if err = os.WriteFile(place("tables/a"), content, fileMode); err == nil {
			err = target.store.getFile(ctx, "tables/a", io.Discard, size+1)
		}
		if !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
