package federation

// This file lets the root keys name their successors. The directory carries the whole chain of root sets, so a reader
// needs nothing but one of those sets and the directory itself. Every release rejects a directory with an unknown
// field, so the chain is stored as aliases, which older releases accept and ignore.

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
)

// Limits of the chain of root sets.
const (
	RootSetsMax    = 32
	RootAliasesMax = 1000 // their numbers have three digits
)

const (
	rootsPrefix  = "root-keys:"
	rootsContext = "gongji-root-succession-v1\x00"
	rootsPiece   = 112 // characters of the chain in one alias
)

// RootSet is one numbered set of root keys.
type RootSet struct {
	Roots

	// From is the first directory version that this set signs.
	From uint64
	// Signatures are those of this set and of its predecessor, over the Message. The first set has none.
	Signatures []RootSignature
}

// RootSignature is the signature of one root key.
type RootSignature struct {
	KeyID     string
	Signature []byte
}

// RootChain has all root sets of a federation, the oldest first. It is empty until a root key is replaced.
type RootChain []RootSet

// IsRootAlias reports whether an alias is a piece of the chain, and so names no region.
func IsRootAlias(alias string) bool { return strings.HasPrefix(alias, rootsPrefix) }

func (s RootSet) appendKeys(b []byte) []byte {
	b = append(binary.BigEndian.AppendUint64(b, s.From), uint8(s.Threshold), uint8(len(s.Keys)))
	for _, k := range s.Keys {
		b = appendBytes16(appendKeyID(b, k.ID), k.Public)
	}
	return b
}

// Message returns what the holders of set i and of set i-1 sign. i must be at least 1. It covers all earlier sets too,
// so a retired set cannot invent another history.
func (c RootChain) Message(i int) []byte {
	message := append([]byte(rootsContext), uint8(i))
	for _, s := range c[:i+1] {
		message = s.appendKeys(message)
	}
	return message
}

// HasKeysOf reports whether both have the same keys, in any order. It ignores the thresholds.
func (r Roots) HasKeysOf(other Roots) bool {
	return len(r.Keys) == len(other.Keys) && !slices.ContainsFunc(other.Keys, func(k RootKey) bool { return !r.Has(k) })
}

// Has reports whether one of the keys has this ID and this public key.
func (r Roots) Has(key RootKey) bool {
	return slices.ContainsFunc(r.Keys, func(k RootKey) bool { return k.ID == key.ID && bytes.Equal(k.Public, key.Public) })
}

// Signers returns the IDs of the keys in roots that have signed set i, which must be at least 1.
func (c RootChain) Signers(s Sealer, i int, roots Roots) []string {
	signatures := make([]directorySignature, len(c[i].Signatures))
	for j, g := range c[i].Signatures {
		signatures[j] = directorySignature(g)
	}
	return listSigners(s, roots, c.Message(i), signatures)
}

func (c RootChain) hasQuorum(s Sealer, i int, roots Roots) bool {
	return len(c.Signers(s, i, roots)) >= roots.Threshold
}

// IsComplete reports whether each set is signed by a quorum of its own keys and by a quorum of its predecessor's.
func (c RootChain) IsComplete(s Sealer) bool {
	for i := 1; i < len(c); i++ {
		if !c.hasQuorum(s, i, c[i-1].Roots) || !c.hasQuorum(s, i, c[i].Roots) {
			return false
		}
	}
	return true
}

// IsTrusted reports whether the chain is complete, and one of its sets has exactly the keys of roots and at least their
// threshold. Signatures by a quorum of roots would not be enough. Holders who stay in office have also signed the
// earlier sets, so a retired set could present the chain without its successors.
func (c RootChain) IsTrusted(s Sealer, roots Roots) bool {
	i := slices.IndexFunc(c, func(set RootSet) bool { return set.HasKeysOf(roots) && set.Threshold >= roots.Threshold })
	// The quorum comes first, so that a forged chain costs only a few verifications.
	return i >= 0 && len(c) > 1 && c.hasQuorum(s, max(i, 1), roots) && c.IsComplete(s)
}

// Current returns the keys that must sign a directory with this chain, for a reader who trusts roots. These are the
// last set if the chain is trusted, and otherwise roots.
func (c RootChain) Current(s Sealer, roots Roots) Roots {
	if c.IsTrusted(s, roots) {
		return c[len(c)-1].Roots
	}
	return roots
}

// Extends reports whether the chain begins with all sets of an earlier one.
func (c RootChain) Extends(earlier RootChain) bool {
	return len(c) >= len(earlier) && slices.EqualFunc(c[:len(earlier)], earlier, func(a, b RootSet) bool {
		return bytes.Equal(a.appendKeys(nil), b.appendKeys(nil))
	})
}

// Aliases returns the chain as aliases. Any member may carry any of them.
func (c RootChain) Aliases() []string {
	var b []byte
	for _, s := range c {
		b = append(s.appendKeys(b), uint8(len(s.Signatures)))
		for _, g := range s.Signatures {
			b = appendBytes16(appendKeyID(b, g.KeyID), g.Signature)
		}
	}
	var aliases []string
	for piece := range slices.Chunk([]byte(base64.RawURLEncoding.EncodeToString(b)), rootsPiece) {
		aliases = append(aliases, fmt.Sprintf("%s%03d:%s", rootsPrefix, len(aliases), piece))
	}
	return aliases
}

// RootChain reads the chain from the members' aliases, and verifies no signature. Error: *RefusedError with
// RefusedMalformed.
func (d *DirectoryData) RootChain() (RootChain, error) {
	var aliases []string
	for _, member := range d.Members {
		for _, a := range member.Aliases {
			if IsRootAlias(a) {
				aliases = append(aliases, a)
			}
		}
	}
	return decodeRootChain(aliases)
}

// RootChain returns the directory's chain. A malformed one counts as none, as it does for earlier releases.
func (d *Directory) RootChain() RootChain {
	chain, _ := d.data.RootChain()
	return chain
}

func decodeRootChain(aliases []string) (RootChain, error) {
	slices.Sort(aliases)
	var text strings.Builder
	for _, a := range aliases {
		text.WriteString(a[min(len(a), len(rootsPrefix+"000:")):])
	}
	raw, err := base64.RawURLEncoding.DecodeString(text.String())
	d := decoder{b: raw, bad: err != nil}
	var chain RootChain
	for !d.bad && len(d.b) > 0 && len(chain) < RootSetsMax {
		s := d.rootSet()
		d.bad = d.bad || s.Check() != nil || len(chain) > 0 && s.From <= chain[len(chain)-1].From ||
			len(chain) == 0 && (s.From != 1 || len(s.Signatures) > 0)
		chain = append(chain, s)
	}
	if !d.isComplete() || len(chain) == 1 || len(aliases) > RootAliasesMax || !slices.Equal(chain.Aliases(), aliases) {
		return nil, refuse(RefusedMalformed, "root keys")
	}
	return chain, nil
}

func (d *decoder) rootSet() RootSet {
	s := RootSet{From: d.u64()}
	s.Threshold = int(d.u8())
	for range d.u8() {
		s.Keys = append(s.Keys, RootKey{ID: d.keyID(), Public: d.bytes16(publicMax)})
	}
	for range d.u8() {
		s.Signatures = append(s.Signatures, RootSignature{KeyID: d.keyID(), Signature: d.bytes16(signatureMax)})
	}
	d.bad = d.bad || len(s.Signatures) > 2*rootsMax
	return s
}

// peekRootChain reads the chain of a directory that is not verified yet, so it does not decode the JSON.
func peekRootChain(e directoryFile) RootChain {
	text, ok := decompressText(e.Directory)
	var aliases []string
	for ok && len(aliases) <= RootAliasesMax {
		at := bytes.Index(text, []byte(`"`+rootsPrefix))
		if at < 1 {
			break
		}
		// Only an element of a list counts. A quote inside a JSON string has a backslash before it.
		isElement := text[at-1] == '[' || text[at-1] == ','
		text = text[at+1:]
		if end := bytes.IndexByte(text, '"'); isElement && end > 0 && end <= nameMax {
			aliases = append(aliases, string(text[:end]))
		}
	}
	chain, _ := decodeRootChain(aliases)
	return chain
}

// checkSuccession rejects a directory that drops or replaces root sets which the reader has followed. Retired keys
// could sign such a one. A reader whose configured roots are unrelated to that chain has replaced them on purpose.
func checkSuccession(s Sealer, roots Roots, d, previous *Directory) error {
	if previous == nil {
		return nil
	}
	known, next := previous.RootChain(), d.RootChain()
	if known.IsTrusted(s, roots) && (!next.Extends(known) || !next.IsTrusted(s, roots)) {
		return refuse(RefusedDirUnsigned, "signed by root keys that were replaced")
	}
	return nil
}

// RootHistory knows which root set signs which version, from the longest trusted chain that it has seen. It is for
// readers of old versions. Their roots may be any set of that chain, and a retired set cannot sign a version from after
// its time. If two trusted chains contradict each other, only the versions from before their first difference count.
type RootHistory struct {
	sealer   Sealer
	roots    Roots
	chain    RootChain
	disputed uint64
}

// NewRootHistory returns a history that has learned from the given directories.
func NewRootHistory(s Sealer, roots Roots, signed ...[]byte) *RootHistory {
	h := &RootHistory{sealer: s, roots: roots, disputed: ^uint64(0)}
	for _, one := range signed {
		h.Learn(one)
	}
	return h
}

// Learn takes the chain of a genuine directory, and ignores any other data. It reports whether the chain was new.
func (h *RootHistory) Learn(signed []byte) bool {
	e, err := decodeDirectoryFile(signed)
	if err != nil || h.chain.Extends(peekRootChain(e)) {
		return false
	}
	d, err := ReadDirectory(h.sealer, h.roots, signed, nil)
	if err != nil || !d.RootChain().IsTrusted(h.sealer, h.roots) {
		return false
	}
	chain := d.RootChain()
	if h.disputed = min(h.disputed, findDispute(h.chain, chain)); len(chain) > len(h.chain) {
		h.chain = chain
	}
	return true
}

// Current returns the newest undisputed root set.
func (h *RootHistory) Current() Roots { return h.rootsOf(h.disputed - 1) }

func (h *RootHistory) rootsOf(version uint64) Roots {
	for _, set := range slices.Backward(h.chain) {
		if set.From <= version {
			return set.Roots
		}
	}
	return h.roots
}

// Read is ReadDirectory with the root set of the directory's version.
func (h *RootHistory) Read(signed []byte) (*Directory, error) {
	d, err := ReadDirectory(h.sealer, h.rootsOf(PeekVersion(signed)), signed, nil)
	if err == nil && d.Version() >= h.disputed {
		return nil, refuse(RefusedDirForked, "two different root sets succeed the same one")
	}
	return d, err
}

// ReadDirectories returns the genuine directories among signed, the newest first. It accepts expired ones, and it is
// for those who verify old signatures. See RootHistory.
func ReadDirectories(s Sealer, roots Roots, signed [][]byte) []*Directory {
	h := NewRootHistory(s, roots, signed...)
	var all []*Directory
	for _, one := range signed {
		if d, err := h.Read(one); err == nil {
			all = append(all, d)
		}
	}
	slices.SortStableFunc(all, func(a, b *Directory) int { return cmp.Compare(b.Version(), a.Version()) })
	return all
}

// findDispute returns the first version about whose signers two chains disagree, or the largest number.
func findDispute(a, b RootChain) uint64 {
	for i := range min(len(a), len(b)) {
		if !a[i : i+1].Extends(b[i : i+1]) {
			return min(a[i].From, b[i].From)
		}
	}
	return ^uint64(0)
}
