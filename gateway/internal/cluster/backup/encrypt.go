package backup

// This file encrypts the files of a target. The rest of the package sees their plaintext, under names without the
// prefix. An encrypted file is:
//
//	header  1 byte of version, the ID of the backup key in 16 bytes, and 16 random bytes
//	chunks  64 KiB of plaintext each in SM4-GCM, with the chunk's number as its nonce
//
// The file's key is derived from the backup key, the header and the name, so neither a file nor a chunk can be moved.
// Only the last chunk is shorter, and it may be empty, so a truncated file is detected too.

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	encryptedFolder = "encrypted"
	encryptedPrefix = encryptedFolder + "/"

	fileVersionByte = 1
	fileContext     = "gongji-backup-file-v1\x00"
	headerSize      = 1 + keyIDSize + 16
	chunkSize       = 64 << 10
	sealedChunkSize = chunkSize + crypto.TagSize
)

var errShortFile = errors.New("backup: a file is shorter than its recorded size")

// encryptedStore shows the encrypted files of a store together with the plaintext ones that were written before
// ledger.FormatResults. If a file is there in both forms, the encrypted one counts.
type encryptedStore struct {
	Keys

	raw     store
	address string
	now     func() time.Time
	copied  atomic.Pointer[ledger.InForce] // in the state that a command backs up

	// What the lists have shown. In a bucket with versions, even the removal of an absent file leaves a marker.
	hasPlain, hasEncrypted atomic.Bool

	showsPlain atomic.Bool // ClearPlaintext has not removed it all

	current atomic.Pointer[keyID] // encrypts new files; nil until its wrapped copies have been read back
	turn    chan struct{}         // for keepKeys
	mu      sync.Mutex
	opened  map[keyID][]byte
}

// staysReadable reports whether a file is needed without the region's keys. Such files say nothing about people.
func staysReadable(key string) bool {
	top, _, _ := strings.Cut(key, "/")
	return top == generationsFolder || top == kitsFolder || top == checkpointsFolder
}

func (e *encryptedStore) readInForce() ledger.InForce {
	if e.InForce != nil {
		return e.InForce()
	}
	return *cmp.Or(e.copied.Load(), &ledger.InForce{})
}

// encrypts reports whether new files are encrypted. Before that format, some nodes may be unable to read them.
func (e *encryptedStore) encrypts() bool { return e.readInForce().Format >= ledger.FormatResults }

func (e *encryptedStore) listFiles(ctx context.Context, from, until string) (map[string]int64, error) {
	return e.listBoth(ctx, e.raw.listFiles, from, until)
}

func (e *encryptedStore) listVersions(ctx context.Context, from, until string) (map[string]int64, error) {
	return e.listBoth(ctx, e.raw.listVersions, from, until)
}

// lister is listFiles or listVersions.
type lister func(ctx context.Context, from, until string) (map[string]int64, error)

// listBoth lists the plaintext first, which is removed only after its encrypted copy has been stored.
func (e *encryptedStore) listBoth(ctx context.Context, list lister, from, until string) (map[string]int64, error) {
	if staysReadable(from) {
		return list(ctx, from, until)
	}
	sizes, err := e.listPlainWith(ctx, list, from, until)
	if err != nil {
		return nil, err
	}
	encrypted, err := list(ctx, encryptedPrefix+from, encryptedPrefix+until)
	for key, stored := range encrypted {
		e.hasEncrypted.Store(true)
		body := max(stored-headerSize-crypto.TagSize, 0)
		sizes[strings.TrimPrefix(key, encryptedPrefix)] = body - body/sealedChunkSize*crypto.TagSize
	}
	return sizes, err
}

// listEncrypted returns the stored sizes of the encrypted files, under names without the prefix.
func (e *encryptedStore) listEncrypted(ctx context.Context, from, until string) (map[string]int64, error) {
	found, err := e.raw.listFiles(ctx, encryptedPrefix+from, encryptedPrefix+until)
	sizes := make(map[string]int64, len(found))
	for key, size := range found {
		sizes[strings.TrimPrefix(key, encryptedPrefix)] = size
	}
	return sizes, err
}

func (e *encryptedStore) listPlain(ctx context.Context, from, until string) (map[string]int64, error) {
	return e.listPlainWith(ctx, e.raw.listFiles, from, until)
}

// listPlainWith does not read through the encrypted files.
func (e *encryptedStore) listPlainWith(ctx context.Context, list lister, from, until string) (map[string]int64, error) {
	sizes := map[string]int64{}
	for _, part := range [][2]string{{from, min(until, encryptedPrefix)}, {max(from, encryptedFolder+pastSlash), until}} {
		if part[0] >= part[1] {
			continue
		}
		found, err := list(ctx, part[0], part[1])
		if err != nil {
			return nil, err
		}
		maps.Copy(sizes, found)
	}
	for key := range sizes {
		if !staysReadable(key) {
			e.hasPlain.Store(true)
		}
	}
	return sizes, nil
}

// removeFile removes both forms of a file that a list has shown.
func (e *encryptedStore) removeFile(ctx context.Context, key string) error {
	if staysReadable(key) {
		return e.raw.removeFile(ctx, key)
	}
	var err error
	if e.hasPlain.Load() {
		err = e.raw.removeFile(ctx, key)
	}
	if err == nil && e.hasEncrypted.Load() {
		err = e.raw.removeFile(ctx, encryptedPrefix+key)
	}
	return err
}

func (e *encryptedStore) keepsVersions(ctx context.Context, key string) (bool, error) {
	if keeps, err := e.raw.keepsVersions(ctx, encryptedPrefix+key); !errors.Is(err, fs.ErrNotExist) {
		return keeps, err
	}
	return e.raw.keepsVersions(ctx, key)
}

// nameStored returns the name under which putFile stores a file.
func (e *encryptedStore) nameStored(key string) string {
	if staysReadable(key) || !e.encrypts() {
		return key
	}
	return encryptedPrefix + key
}

func (e *encryptedStore) putFile(ctx context.Context, key string, in io.Reader, size int64) error {
	stored := e.nameStored(key)
	if stored == key {
		return e.raw.putFile(ctx, key, in, size)
	}
	id, err := e.chooseKey(ctx)
	if err != nil {
		return err
	}
	header := make([]byte, headerSize)
	header[0] = fileVersionByte
	copy(header[1:], id[:])
	_, _ = rand.Read(header[1+keyIDSize:]) // It never fails.
	aead, err := e.deriveCipher(ctx, key, header)
	if err != nil {
		return err
	}
	out := &encrypter{in: in, aead: aead, left: size, unread: header, plain: make([]byte, min(size, chunkSize))}
	return e.raw.putFile(ctx, stored, out, headerSize+size+(size/chunkSize+1)*crypto.TagSize)
}

// getFile writes only bytes that it has authenticated. Additional errors: ErrDamaged, ErrLocked, ErrOtherRegion.
func (e *encryptedStore) getFile(ctx context.Context, key string, out io.Writer, limit int64) error {
	if staysReadable(key) {
		return e.raw.getFile(ctx, key, out, limit)
	}
	found, err := e.getEncrypted(ctx, key, out, limit)
	if found && !errors.Is(err, ErrLocked) { // Keys that open no backup key still restore the plaintext of their time.
		return err
	}
	if plain := e.raw.getFile(ctx, key, out, limit); !found || !errors.Is(plain, fs.ErrNotExist) {
		return plain
	}
	return err
}

// getEncrypted returns false if the file has no encrypted form.
func (e *encryptedStore) getEncrypted(ctx context.Context, key string, out io.Writer, limit int64) (bool, error) {
	d := &decrypter{out: out, left: limit, begin: func(header []byte) (crypto.AEAD, error) {
		return e.deriveCipher(ctx, key, header)
	}}
	err := e.raw.getFile(ctx, encryptedPrefix+key, d, headerSize+(limit/chunkSize+1)*sealedChunkSize)
	if err == nil && (len(d.buffer) > 0 || d.chunks <= limit/chunkSize) {
		d.failed = d.openChunk() // The file has ended before the limit, so this must be its last chunk.
	}
	if d.failed != nil { // The store would blame itself.
		return true, fmt.Errorf("%s/%s%s: %w", e.address, encryptedPrefix, key, d.failed)
	}
	return d.aead != nil || !errors.Is(err, fs.ErrNotExist), err
}

func (e *encryptedStore) deriveCipher(ctx context.Context, key string, header []byte) (crypto.AEAD, error) {
	if header[0] != fileVersionByte {
		return nil, ErrDamaged
	}
	secret, err := e.findKey(ctx, keyID(header[1:1+keyIDSize]))
	if err != nil {
		return nil, err
	}
	derived := e.Suite.MAC(secret, []byte(fileContext), header, []byte(key))
	return e.Suite.AEAD(derived[:crypto.KeySize])
}

func chunkNonce(number int64) []byte {
	nonce := make([]byte, crypto.NonceSize)
	binary.BigEndian.PutUint64(nonce, uint64(number)) //nolint:gosec // it counts from 0
	return nonce
}

// encrypter reads a file of a known size in its encrypted form.
type encrypter struct {
	in            io.Reader
	aead          crypto.AEAD
	left          int64 // bytes of in
	chunks        int64
	plain, sealed []byte
	unread        []byte
	ended         bool
}

func (r *encrypter) Read(p []byte) (int, error) {
	if len(r.unread) == 0 {
		if r.ended {
			return 0, io.EOF
		}
		size := min(r.left, chunkSize)
		if _, err := io.ReadFull(r.in, r.plain[:size]); errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			return 0, errShortFile // A store would take those errors for the end.
		} else if err != nil {
			return 0, err
		}
		r.sealed = r.aead.Seal(r.sealed[:0], chunkNonce(r.chunks), r.plain[:size], nil)
		r.unread, r.left, r.ended = r.sealed, r.left-size, size < chunkSize
		r.chunks++
	}
	n := copy(p, r.unread)
	r.unread = r.unread[n:]
	return n, nil
}

// decrypter takes an encrypted file, and passes each full chunk on. The caller opens the last one.
type decrypter struct {
	out   io.Writer
	left  int64 // bytes that out still takes
	begin func(header []byte) (crypto.AEAD, error)

	aead          crypto.AEAD // nil until the header is complete
	chunks        int64
	buffer, plain []byte
	failed        error
}

func (d *decrypter) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0 && d.failed == nil; {
		rest = d.collect(rest)
	}
	return len(p), d.failed
}

// collect adds bytes to the header or to a chunk, and returns those that belong to the next chunk.
func (d *decrypter) collect(p []byte) []byte {
	want := sealedChunkSize
	if d.aead == nil {
		want = headerSize
	}
	n := min(len(p), want-len(d.buffer))
	if d.buffer = append(d.buffer, p[:n]...); len(d.buffer) < want {
		return nil
	}
	if d.aead == nil {
		d.aead, d.failed = d.begin(d.buffer)
	} else {
		d.failed = d.openChunk()
	}
	d.buffer = d.buffer[:0]
	return p[n:]
}

func (d *decrypter) openChunk() error {
	if d.aead == nil {
		return ErrDamaged
	}
	var err error
	if d.plain, err = d.aead.Open(d.plain[:0], chunkNonce(d.chunks), d.buffer, nil); err != nil {
		return ErrDamaged
	}
	size := min(int64(len(d.plain)), d.left)
	d.chunks, d.left = d.chunks+1, d.left-size
	_, err = d.out.Write(d.plain[:size])
	return err
}
