package federation

// This file signs, reads and verifies directory files.

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"
)

// directoryContext is the prefix of the bytes that the root keys sign.
const directoryContext = "gongji-directory-v1\x00"

// Roots are the federation's root keys. A directory needs valid signatures from Threshold different keys, for example 1
// of 1 or 2 of 3.
type Roots struct {
	Keys      []RootKey
	Threshold int
}

// RootKey is one root key.
type RootKey struct {
	ID     string
	Public []byte
}

// ErrRoots means that there are no root keys, the threshold is out of range, or a key is invalid or listed twice.
var ErrRoots = errors.New("federation: invalid root keys")

// Check returns ErrRoots unless the roots are valid.
func (r Roots) Check() error {
	if r.Threshold < 1 || r.Threshold > len(r.Keys) || len(r.Keys) > rootsMax {
		return fmt.Errorf("%w: a threshold of %d with %d keys", ErrRoots, r.Threshold, len(r.Keys))
	}
	for i, k := range r.Keys {
		if !validKeyID(k.ID) || len(k.Public) == 0 || len(k.Public) > publicMax {
			return fmt.Errorf("%w: key at index %d", ErrRoots, i)
		}
		for _, o := range r.Keys[:i] {
			if o.ID == k.ID || bytes.Equal(o.Public, k.Public) {
				return fmt.Errorf("%w: key %s is listed twice", ErrRoots, k.ID)
			}
		}
	}
	return nil
}

// directoryFile is the file format. Directory is the deflated JSON of the DirectoryData. Exactly these bytes are
// signed, so no JSON is decoded before the signatures are verified. Both the outer and the inner JSON have one
// canonical form, which is the output of encoding/json for these types. A field therefore cannot be duplicated, be
// unknown, or be interpreted differently by another parser.
type directoryFile struct {
	Directory  []byte               `json:"directory"`
	Signatures []directorySignature `json:"signatures"`
}

type directorySignature struct {
	KeyID     string `json:"key_id"`
	Signature []byte `json:"signature"`
}

// SignFunc signs a message and returns the ID of the key that it used. Sealer.Sign is a SignFunc.
type SignFunc func(message []byte) (keyID string, signature []byte, err error)

// SignDirectory validates and sorts data, and signs it with every signer. The caller must set Previous from the Digest
// of the previous version. Errors: *RefusedError with RefusedMalformed for data that no region would accept, and the
// signer's errors.
func SignDirectory(data DirectoryData, signers ...SignFunc) ([]byte, error) {
	data = sortDirectory(data)
	if _, err := buildIndex(data); err != nil {
		return nil, err
	}
	text, err := json.Marshal(data)
	if err != nil {
		return nil, fmt.Errorf("federation: directory: %w", err)
	}
	body, err := compressText(text)
	if err != nil {
		return nil, err
	}
	if len(signers) > rootsMax {
		return nil, refuse(RefusedMalformed, "signatures")
	}
	out := directoryFile{Directory: body, Signatures: make([]directorySignature, 0, len(signers))}
	for _, sign := range signers {
		if err = out.addSignature(sign); err != nil {
			return nil, err
		}
	}
	return out.encode()
}

func (e *directoryFile) addSignature(sign SignFunc) error {
	id, signature, err := sign(directoryMessage(e.Directory))
	if err != nil {
		return fmt.Errorf("federation: sign directory: %w", err)
	}
	e.Signatures = slices.DeleteFunc(e.Signatures, func(s directorySignature) bool { return s.KeyID == id })
	if len(e.Signatures) == rootsMax {
		return refuse(RefusedMalformed, "signatures")
	}
	e.Signatures = append(e.Signatures, directorySignature{KeyID: id, Signature: signature})
	return nil
}

func (e *directoryFile) encode() ([]byte, error) {
	envelope, err := json.Marshal(e)
	if err != nil {
		return nil, fmt.Errorf("federation: directory: %w", err)
	}
	if len(envelope) > DirectoryMax {
		return nil, refuse(RefusedMalformed, "too large")
	}
	return envelope, nil
}

// CountersignDirectory adds a signature to a directory that is unsigned or has too few signatures. An existing
// signature by the same key is replaced. Only the format of the content is checked, so review it with LoadDirectory
// first. Errors: *RefusedError, and the signer's errors.
func CountersignDirectory(h Hash, signed []byte, sign SignFunc) ([]byte, error) {
	e, err := decodeDirectoryFile(signed)
	if err != nil {
		return nil, err
	}
	if _, err = decodeDirectory(h, e, signed); err != nil {
		return nil, err
	}
	if err = e.addSignature(sign); err != nil {
		return nil, err
	}
	return e.encode()
}

// DirectorySigners returns the IDs of the root keys that have a valid signature on a directory, in the order of roots.
// Errors: *RefusedError, ErrRoots.
func DirectorySigners(s Sealer, roots Roots, signed []byte) ([]string, error) {
	if err := roots.Check(); err != nil {
		return nil, err
	}
	e, err := decodeDirectoryFile(signed)
	if err != nil {
		return nil, err
	}
	return findSigners(s, roots, e), nil
}

// compressText compresses the text of a directory. Keys and certificates take most of the result.
func compressText(text []byte) ([]byte, error) {
	if len(text) > DirectoryTextMax {
		return nil, refuse(RefusedMalformed, "too large")
	}
	var b bytes.Buffer
	w, err := flate.NewWriter(&b, flate.BestCompression)
	if err == nil {
		_, err = w.Write(text)
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		return nil, fmt.Errorf("federation: directory: %w", err)
	}
	return b.Bytes(), nil
}

// decompressText decompresses the text of a directory. It rejects more than DirectoryTextMax bytes, and trailing bytes.
func decompressText(body []byte) ([]byte, bool) {
	packed := bytes.NewReader(body) // an io.ByteReader, so flate does not read past the end
	text, err := io.ReadAll(io.LimitReader(flate.NewReader(packed), DirectoryTextMax+1))
	return text, err == nil && len(text) <= DirectoryTextMax && packed.Len() == 0
}

// sortDirectory returns data in the order that parsing requires, without changing the caller's slices. Times are
// truncated to whole seconds in UTC.
func sortDirectory(data DirectoryData) DirectoryData {
	second := func(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }
	data.Issued, data.Expires = second(data.Issued), second(data.Expires)
	data.Members = append([]Member{}, data.Members...)
	slices.SortFunc(data.Members, func(x, y Member) int { return cmp.Compare(x.Code, y.Code) })
	for i := range data.Members {
		m := &data.Members[i]
		m.Aliases = append([]string{}, m.Aliases...)
		slices.Sort(m.Aliases)
		m.Keys = append([]Key{}, m.Keys...)
		slices.SortFunc(m.Keys, func(x, y Key) int { return cmp.Compare(x.ID, y.ID) })
		for j := range m.Keys {
			m.Keys[j].NotBefore, m.Keys[j].NotAfter = second(m.Keys[j].NotBefore), second(m.Keys[j].NotAfter)
			if m.Keys[j].Certificate == nil {
				m.Keys[j].Certificate = []byte{} // "" instead of null, so that the encoding is canonical
			}
		}
	}
	data.Pairs = append([]Pair{}, data.Pairs...)
	for i, p := range data.Pairs {
		data.Pairs[i].A, data.Pairs[i].B = min(p.A, p.B), max(p.A, p.B)
	}
	slices.SortFunc(data.Pairs, comparePairs)
	data.Authorities = append([][]byte{}, data.Authorities...)
	slices.SortFunc(data.Authorities, bytes.Compare)
	data.RevocationLists = append([][]byte{}, data.RevocationLists...)
	slices.SortFunc(data.RevocationLists, bytes.Compare)
	return data
}

func directoryMessage(body []byte) []byte { return append([]byte(directoryContext), body...) }

// ParseDirectory verifies and reads a signed directory that a region has received. previous is the region's current
// directory, or nil if it has none. These cases are rejected:
//
//   - RefusedMalformed: the format is invalid.
//   - RefusedDirUnsigned: the current root keys (see RootChain) have fewer signatures than their threshold.
//   - RefusedDirOlder: the version is lower than that of previous.
//   - RefusedDirForked: the same version has different content, or the next version does not name previous.
//   - RefusedDirExpired: the directory has expired.
//
// A directory that skips versions cannot be compared with previous, and is accepted on its root signatures. Errors:
// *RefusedError, ErrRoots.
func ParseDirectory(s Sealer, roots Roots, signed []byte, previous *Directory, now time.Time) (*Directory, error) {
	d, err := ReadDirectory(s, roots, signed, previous)
	if err != nil {
		return nil, err
	}
	if d.Expired(now) {
		return nil, refuse(RefusedDirExpired, d.data.Expires.Format(time.RFC3339))
	}
	return d, nil
}

// ReadDirectory is like ParseDirectory, but it uses no clock and also accepts an expired directory. It is for a region
// that restarts after its newest directory has expired. That region must still decrypt parcels, so that captures and
// releases continue. The caller should check Expired.
func ReadDirectory(s Sealer, roots Roots, signed []byte, previous *Directory) (*Directory, error) {
	if err := roots.Check(); err != nil {
		return nil, err
	}
	e, err := decodeDirectoryFile(signed)
	if err != nil {
		return nil, err
	}
	d, err := verifyDirectory(s, roots, e, signed)
	if err != nil {
		return nil, err
	}
	if err = cmp.Or(d.Follows(previous), checkSuccession(s, roots, d, previous)); err != nil {
		return nil, err
	}
	return d, nil
}

// verifyDirectory decodes a directory that a quorum of the current root keys has signed. Those are roots, unless the
// directory shows that they have named successors.
func verifyDirectory(s Sealer, roots Roots, e directoryFile, signed []byte) (*Directory, error) {
	isSignedBy := func(r Roots) bool { return len(findSigners(s, r, e)) >= r.Threshold }
	if !isSignedBy(roots) && !isSignedBy(peekRootChain(e).Current(s, roots)) {
		return nil, refuse(RefusedDirUnsigned, "")
	}
	d, err := decodeDirectory(s.Hash, e, signed)
	if err != nil {
		return nil, err
	}
	if chain := d.RootChain(); len(chain) > 0 && !isSignedBy(chain.Current(s, roots)) {
		return nil, refuse(RefusedDirUnsigned, "")
	}
	return d, nil
}

// LoadDirectory reads a directory that was already accepted and is stored in the region's own log. It checks the format
// but not the signatures. Error: *RefusedError with RefusedMalformed.
func LoadDirectory(h Hash, signed []byte) (*Directory, error) {
	e, err := decodeDirectoryFile(signed)
	if err != nil {
		return nil, err
	}
	return decodeDirectory(h, e, signed)
}

// Follows returns nil if d may replace previous. This is the case if d is the same directory, or a later version. If d
// is the immediately following version, it must name previous. previous may be nil. Error: *RefusedError with
// RefusedDirOlder or RefusedDirForked.
func (d *Directory) Follows(previous *Directory) error {
	switch {
	case previous == nil:
		return nil
	case d.Version() < previous.Version():
		return refuse(RefusedDirOlder, fmt.Sprintf("version %d after %d", d.Version(), previous.Version()))
	case d.Version() == previous.Version() && d.digest != previous.digest,
		d.Version() == previous.Version()+1 && d.data.Previous != hex.EncodeToString(previous.digest[:]):
		return refuse(RefusedDirForked, fmt.Sprintf("version %d", d.Version()))
	}
	return nil
}

func decodeDirectoryFile(signed []byte) (directoryFile, error) {
	var e directoryFile
	if len(signed) > DirectoryMax || !decodeCanonical(bytes.TrimSpace(signed), &e) || len(e.Signatures) > rootsMax {
		return e, refuse(RefusedMalformed, "directory envelope")
	}
	for _, s := range e.Signatures {
		if !validKeyID(s.KeyID) || len(s.Signature) == 0 || len(s.Signature) > signatureMax {
			return e, refuse(RefusedMalformed, "directory signature")
		}
	}
	return e, nil
}

// decodeCanonical parses JSON into v and reports whether the input is exactly the output of json.Marshal for v.
func decodeCanonical(b []byte, v any) bool {
	if json.Unmarshal(b, v) != nil {
		return false
	}
	again, err := json.Marshal(v)
	return err == nil && bytes.Equal(b, again)
}

// findSigners returns the IDs of the root keys with a valid signature. Two signatures by one key count once.
func findSigners(s Sealer, roots Roots, e directoryFile) []string {
	return listSigners(s, roots, directoryMessage(e.Directory), e.Signatures)
}

func listSigners(s Sealer, roots Roots, message []byte, signatures []directorySignature) []string {
	var good []string
	for _, k := range roots.Keys {
		if slices.ContainsFunc(signatures, func(g directorySignature) bool {
			return g.KeyID == k.ID && s.Verify(k.Public, message, g.Signature) == nil
		}) {
			good = append(good, k.ID)
		}
	}
	return good
}

func decodeDirectory(h Hash, e directoryFile, signed []byte) (*Directory, error) {
	var data DirectoryData
	text, ok := decompressText(e.Directory)
	if !ok || !decodeCanonical(text, &data) {
		return nil, refuse(RefusedMalformed, "directory")
	}
	d, err := buildIndex(data)
	if err != nil {
		return nil, err
	}
	d.digest = h(e.Directory)
	d.signed = slices.Clone(signed)
	return d, nil
}
