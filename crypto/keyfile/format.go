package keyfile

// This file encodes key files.

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"time"

	"golang.org/x/crypto/cryptobyte"

	"gongji/crypto"
)

// magic begins each key file; the digit is the version. Another version has another magic, so that
// an old program refuses a new file whole.
const (
	magic       = "GJKEY-1\n"
	recordMagic = "GJKEY-2\n" // the same layout, but with the record of a device key in place of the secret
)

// Limits of a key file, in bytes.
const (
	idMax      = 64
	secretMax  = 64
	headerSize = len(magic) + 1 + 9 + saltSize + 1 + 4 + 8 + saltSize + crypto.NonceSize + 1 + 1 // without the id
	fileMax    = headerSize + idMax + secretMax + crypto.TagSize

	recordMax     = 255
	recordFileMax = fileMax - secretMax + recordMax
)

// wrapLabel separates the keys that wrap files from every other use of the master key.
const wrapLabel = "gongji key file v1"

// useTable has each use at its code on file, with the size of its secret in bytes. A code is never reused; 0 is no use.
var useTable = []struct {
	use        crypto.Use
	secretSize int
}{
	1: {crypto.UseSign, crypto.PrivateSize},
	2: {crypto.UseDecrypt, crypto.PrivateSize},
	3: {crypto.UseToken, crypto.HashSize},
	4: {crypto.UseData, crypto.KeySize},
	5: {crypto.UseEvidence, crypto.HashSize},
}

// codeOfUse returns 0 for an unknown use.
func codeOfUse(use crypto.Use) byte {
	for code, u := range useTable {
		if u.use == use {
			return byte(code)
		}
	}
	return 0
}

// secretSize is the size of a use's secret in bytes; 0 for an unknown use.
func secretSize(use crypto.Use) int { return useTable[codeOfUse(use)].secretSize }

// header is the clear and authenticated part of a key file.
type header struct {
	derivation
	use      crypto.Use
	sequence uint32
	created  time.Time // seconds
	fileSalt [saltSize]byte
	nonce    [crypto.NonceSize]byte
	id       string
	length   int // of the secret
	isRecord bool
}

func (h *header) encode() []byte {
	out := make([]byte, 0, fileMax)
	if out = append(out, magic...); h.isRecord {
		copy(out, recordMagic)
	}
	out = append(out, h.encodeDerivation()...)
	out = append(out, codeOfUse(h.use))
	out = binary.BigEndian.AppendUint32(out, h.sequence)
	out = binary.BigEndian.AppendUint64(out, uint64(h.created.Unix())) //nolint:gosec // not negative
	out = append(out, h.fileSalt[:]...)
	out = append(out, h.nonce[:]...)
	out = append(out, byte(len(h.id)))
	out = append(out, h.id...)
	return append(out, byte(h.length))
}

func (d derivation) encodeDerivation() []byte {
	out := []byte{d.kdf}
	out = binary.BigEndian.AppendUint32(out, d.cost.Time)
	out = binary.BigEndian.AppendUint32(out, d.cost.MemoryKiB)
	out = append(out, d.cost.Threads)
	return append(out, d.salt[:]...)
}

// file is a key file taken apart. head is the header's bytes.
type file struct {
	header
	head, sealed []byte
}

// decodeFile takes a key file apart. It accepts exactly what encode writes.
func decodeFile(raw []byte) (file, error) {
	var f file
	f.isRecord = bytes.HasPrefix(raw, []byte(recordMagic))
	if len(raw) < headerSize || len(raw) > recordFileMax || !f.isRecord && !bytes.HasPrefix(raw, []byte(magic)) {
		return file{}, ErrFormat
	}
	var code, length uint8
	var seconds uint64
	var id cryptobyte.String
	rest := cryptobyte.String(raw[len(magic):])
	if !readDerivation(&rest, &f.derivation) || !rest.ReadUint8(&code) || !rest.ReadUint32(&f.sequence) ||
		!rest.ReadUint64(&seconds) || !rest.CopyBytes(f.fileSalt[:]) || !rest.CopyBytes(f.nonce[:]) ||
		!rest.ReadUint8LengthPrefixed(&id) || !rest.ReadUint8(&length) || code == 0 || int(code) >= len(useTable) {
		return file{}, ErrFormat
	}
	f.use, f.id, f.length = useTable[code].use, string(id), int(length)
	f.head, f.sealed = raw[:len(raw)-len(rest)], rest
	switch {
	case !f.isValid(), !validID(f.id), f.sequence == 0, seconds > timeMax, !f.isRecord && f.length != secretSize(f.use),
		len(f.sealed) != f.length+crypto.TagSize:
		return file{}, ErrFormat
	}
	f.created = time.Unix(int64(seconds), 0).UTC() //nolint:gosec // at most timeMax
	return f, nil
}

// timeMax is the last second of the year 9999: ids have the year in four digits.
const timeMax = 253402300799

func readDerivation(s *cryptobyte.String, d *derivation) bool {
	return s.ReadUint8(&d.kdf) && s.ReadUint32(&d.cost.Time) && s.ReadUint32(&d.cost.MemoryKiB) &&
		s.ReadUint8(&d.cost.Threads) && s.CopyBytes(d.salt[:])
}

// validID reports 1 to idMax of a-z, 0-9 and -, which is a file name everywhere.
func validID(id string) bool {
	const characters = "abcdefghijklmnopqrstuvwxyz0123456789-"
	return id != "" && len(id) <= idMax && id[0] != '-' && strings.Trim(id, characters) == ""
}

// wrapSecret makes the bytes of a key file.
func wrapSecret(suite crypto.Suite, kek *KEK, h header, secret []byte, random io.Reader) ([]byte, error) {
	if len(secret) > recordMax {
		return nil, ErrFormat
	}
	_, err := io.ReadFull(random, h.fileSalt[:])
	if err != nil {
		return nil, wrapError(err)
	}
	_, err = io.ReadFull(random, h.nonce[:])
	if err != nil {
		return nil, wrapError(err)
	}
	h.length = len(secret)
	aead, err := fileAEAD(suite, kek, &h)
	if err != nil {
		return nil, err
	}
	head := h.encode()
	return aead.Seal(bytes.Clone(head), h.nonce[:], secret, head), nil
}

// unwrapSecret opens a key file. Errors: ErrFormat, ErrKEK.
func unwrapSecret(suite crypto.Suite, kek *KEK, raw []byte) (header, []byte, error) {
	f, err := decodeFile(raw)
	if err != nil {
		return header{}, nil, err
	}
	aead, err := fileAEAD(suite, kek, &f.header)
	if err != nil {
		return header{}, nil, err
	}
	secret, err := aead.Open(nil, f.nonce[:], f.sealed, f.head)
	if err != nil {
		return header{}, nil, ErrKEK
	}
	return f.header, secret, nil
}

// fileAEAD is SM4-GCM under the key of one file: HMAC-SM3 of the file's salt under the master key.
func fileAEAD(suite crypto.Suite, kek *KEK, h *header) (crypto.AEAD, error) {
	master, err := kek.masterKey(suite, h.derivation)
	if err != nil {
		return nil, err
	}
	key := suite.MAC(master[:], []byte(wrapLabel), h.fileSalt[:])
	return suite.AEAD(key[:crypto.KeySize])
}
