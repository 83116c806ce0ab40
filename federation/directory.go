package federation

// This file has the federation's directory. It lists the members, their keys, and the pairs of regions that may
// exchange payments.

import (
	"bytes"
	"cmp"
	"slices"
	"time"
)

// Limits of a directory, in addition to DirectoryMax and MembersMax.
const (
	keysMax      = 16    // keys of one member, old and new together
	nameMax      = 128   // bytes of a name or alias
	publicMax    = 256   // bytes of a public key
	certMax      = 4096  // bytes of a member's or an authority's certificate
	authorityMax = 32    // CA certificates
	listsMax     = 32    // revocation lists
	listMax      = 65536 // bytes of a revocation list
	rootsMax     = 16    // root keys of the federation
	pairsMax     = MembersMax * (MembersMax - 1) / 2
	openEnded    = 1<<31 - 1
	secondsADay  = 24 * 60 * 60
	chinaOffset  = 8 * time.Hour // GB/T 7408.1: China has one time zone and no daylight saving time
)

// MemberState is a member's level of participation. It only determines whether new holds may be placed. Numbered
// messages and captures continue for a member that is not open.
type MemberState string

// The states of a member.
const (
	MemberPilot  MemberState = "pilot"
	MemberOpen   MemberState = "open"
	MemberPaused MemberState = "paused"
	MemberClosed MemberState = "closed"
)

// KeyUse is the purpose of a key in the directory. Each key has exactly one use (double certificates, GM/T 0015).
type KeyUse string

// The uses of a key.
const (
	UseSign KeyUse = "sign"
	UseSeal KeyUse = "seal"
)

// Key is a member's public key. Times are whole seconds in UTC.
type Key struct {
	ID        string    `json:"id"` // unique within the member
	Use       KeyUse    `json:"use"`
	Public    []byte    `json:"public"`     // 04 ‖ x ‖ y, base64 in JSON
	NotBefore time.Time `json:"not_before"` // start of validity, inclusive
	NotAfter  time.Time `json:"not_after"`  // end of validity, exclusive
	Revoked   bool      `json:"revoked"`    // if set, the key is rejected regardless of a parcel's time
	// Certificate is the DER-encoded X.509 certificate for Public. It is empty in a federation that runs without
	// certificates. Package crypto/cert verifies it, and this package does not.
	Certificate []byte `json:"certificate"`
}

// ValidAt reports whether t is within the key's validity period. It ignores Revoked.
func (k Key) ValidAt(t time.Time) bool { return !t.Before(k.NotBefore) && t.Before(k.NotAfter) }

// Member is one region of the federation.
type Member struct {
	Code     Region      `json:"code"`
	Name     string      `json:"name"`
	Aliases  []string    `json:"aliases"` // other codes or names for this pooling region, sorted
	State    MemberState `json:"state"`
	Protocol uint16      `json:"protocol"` // the highest protocol version that the member supports
	Keys     []Key       `json:"keys"`     // sorted by ID
}

// Pair is two regions that may exchange payments in both directions. A sorts before B. From and Until are inclusive
// dates in China Standard Time (UTC+8), such as 2026-01-31. An empty Until means no end date.
type Pair struct {
	A     Region `json:"a"`
	B     Region `json:"b"`
	From  string `json:"from"`
	Until string `json:"until"`
}

// DirectoryData is the content of a directory. Its JSON, compressed, is the signed data.
type DirectoryData struct {
	Version  uint64    `json:"version"`  // starts at 1 and increases by one with every change
	Previous string    `json:"previous"` // the hex digest of the previous version (empty in version 1)
	Issued   time.Time `json:"issued"`
	Expires  time.Time `json:"expires"`
	Members  []Member  `json:"members"` // sorted by code
	Pairs    []Pair    `json:"pairs"`   // sorted by A, then B
	// Authorities has the DER-encoded CA certificates that the members' certificates chain to. RevocationLists has the
	// DER-encoded X.509 revocation lists of these CAs. Both are sorted by their bytes. They are opaque to this package,
	// and crypto/cert verifies them.
	Authorities     [][]byte `json:"authorities"`
	RevocationLists [][]byte `json:"revocation_lists"`
}

// Directory is a directory whose format has been validated. It is immutable and safe for concurrent use. The values
// that its methods return are shared and must not be modified.
type Directory struct {
	data    DirectoryData
	digest  [HashSize]byte
	signed  []byte
	members map[Region]memberIndex // the zero value for a region that is not a member
	aliases map[string]Region
	pairs   map[Lane]window

	centerEpoch int
}

type memberIndex struct {
	member *Member
	keys   map[string]Key
}

// window is the first and last open day of a pair, counted from 1970-01-01.
type window struct{ from, until int }

// Version returns the directory's version. A federation's first directory has version 1.
func (d *Directory) Version() uint64 { return d.data.Version }

// Digest returns the digest of the signed bytes. The next version contains it in Previous.
func (d *Directory) Digest() [HashSize]byte { return d.digest }

// Issued returns the time at which the root keys signed the directory.
func (d *Directory) Issued() time.Time { return d.data.Issued }

// Expires returns the time from which the directory allows no new holds.
func (d *Directory) Expires() time.Time { return d.data.Expires }

// Expired reports whether new holds must be rejected. Captures, releases and refunds of existing holds continue.
func (d *Directory) Expired(now time.Time) bool { return !now.Before(d.data.Expires) }

// Signed returns the signed envelope that the directory was read from.
func (d *Directory) Signed() []byte { return d.signed }

// Data returns the directory's whole content.
func (d *Directory) Data() DirectoryData { return d.data }

// Members returns all members, sorted by code.
func (d *Directory) Members() []Member { return d.data.Members }

// Member returns the member with that code.
func (d *Directory) Member(r Region) (*Member, bool) {
	m, ok := d.members[r]
	return m.member, ok
}

// Key returns a member's key by its ID, even if the key is revoked or expired.
func (d *Directory) Key(r Region, id string) (Key, bool) {
	k, ok := d.members[r].keys[id]
	return k, ok
}

// SealKey returns the key for encrypting to r at the given time. Among the keys that are valid and not revoked, this is
// the one that became valid last.
func (d *Directory) SealKey(r Region, at time.Time) (Key, bool) { return d.newestKey(r, UseSeal, at) }

// SignKey returns the newest key that r may sign with at the given time.
func (d *Directory) SignKey(r Region, at time.Time) (Key, bool) { return d.newestKey(r, UseSign, at) }

// SignKeys returns the keys that r may sign with at the given time, in order of preference. Keys that have been valid
// for at least settled (ClockSkewMax, except in tests) and stay valid for as long come first, newest first. The other
// keys follow, ordered by their distance from the start or end of their validity. The order matters during a key
// rotation. A peer would reject a key that has only just become valid if its clock is behind, and a key that expires
// while the parcel is in transit.
func (d *Directory) SignKeys(r Region, at time.Time, settled time.Duration) []Key {
	margin := func(k Key) time.Duration { return min(at.Sub(k.NotBefore), k.NotAfter.Sub(at), settled) }
	keys := d.validKeys(r, UseSign, at)
	slices.SortStableFunc(keys, func(a, b Key) int {
		return cmp.Or(cmp.Compare(margin(b), margin(a)), b.NotBefore.Compare(a.NotBefore))
	})
	return keys
}

// validKeys returns r's keys for a use that are valid at the given time and not revoked, sorted by ID.
func (d *Directory) validKeys(r Region, use KeyUse, at time.Time) []Key {
	var keys []Key
	if m, ok := d.Member(r); ok {
		for _, k := range m.Keys { // at most keysMax
			if k.Use == use && !k.Revoked && k.ValidAt(at) {
				keys = append(keys, k)
			}
		}
	}
	return keys
}

func (d *Directory) newestKey(r Region, use KeyUse, at time.Time) (Key, bool) {
	keys := d.validKeys(r, use, at)
	if len(keys) == 0 {
		return Key{}, false
	}
	return slices.MaxFunc(keys, func(a, b Key) int { return a.NotBefore.Compare(b.NotBefore) }), true
}

// PairOpen reports whether new payments between a and b may start at the time day, by the date in China Standard Time
// (UTC+8). A member is always open to itself. A code that is not a member is open to no region. If the pair has an
// entry, its dates decide and the states of the members are not checked. Otherwise the pair is open if both members
// read an inbox and are in the state open.
func (d *Directory) PairOpen(a, b Region, day time.Time) bool {
	if a == b {
		_, ok := d.members[a]
		return ok
	}
	w, ok := d.pairs[Lane{From: min(a, b), To: max(a, b)}]
	if !ok {
		return d.isOpenWithoutEntry(a, b)
	}
	n := dayNumber(day.Add(chinaOffset))
	return n >= w.from && n <= w.until
}

// dayNumber returns the UTC day of t, counted from 1970-01-01. t must not be before that date.
func dayNumber(t time.Time) int { return int(t.Unix() / secondsADay) }

// buildIndex builds the lookup tables, and rejects duplicates and malformed content.
func buildIndex(data DirectoryData) (*Directory, error) {
	d := &Directory{
		data: data, members: make(map[Region]memberIndex, len(data.Members)),
		aliases: map[string]Region{}, pairs: make(map[Lane]window, len(data.Pairs)),
	}
	if err := checkHead(&data); err != nil {
		return nil, err
	}
	publics := map[string]bool{}
	for i := range data.Members {
		if i > 0 && data.Members[i-1].Code >= data.Members[i].Code {
			return nil, refuse(RefusedMalformed, "members not in order")
		}
		if err := d.addMember(&data.Members[i], publics); err != nil {
			return nil, err
		}
	}
	if err := d.addAliases(); err != nil {
		return nil, err
	}
	for i := range data.Pairs {
		if i > 0 && comparePairs(data.Pairs[i-1], data.Pairs[i]) >= 0 {
			return nil, refuse(RefusedMalformed, "pairs not in order")
		}
		if err := d.addPair(data.Pairs[i]); err != nil {
			return nil, err
		}
	}
	return d, nil
}

func comparePairs(x, y Pair) int { return cmp.Or(cmp.Compare(x.A, y.A), cmp.Compare(x.B, y.B)) }

func checkHead(data *DirectoryData) error {
	switch {
	case data.Version == 0, len(data.Previous) != 0 && len(data.Previous) != 2*HashSize,
		(data.Version == 1) != (data.Previous == ""):
		return refuse(RefusedMalformed, "version")
	case !isWholeSecond(data.Issued), !isWholeSecond(data.Expires), !data.Issued.Before(data.Expires):
		return refuse(RefusedMalformed, "dates")
	case len(data.Members) == 0, len(data.Members) > MembersMax, data.Pairs == nil, len(data.Pairs) > pairsMax:
		return refuse(RefusedMalformed, "counts")
	case !isSortedList(data.Authorities, authorityMax, certMax):
		return refuse(RefusedMalformed, "authorities")
	case !isSortedList(data.RevocationLists, listsMax, listMax):
		return refuse(RefusedMalformed, "revocation lists")
	}
	return nil
}

// isSortedList reports whether a list is not nil, is sorted, has no duplicates, and is within its limits.
func isSortedList(list [][]byte, countMax, sizeMax int) bool {
	if list == nil || len(list) > countMax {
		return false
	}
	for i, b := range list {
		if len(b) == 0 || len(b) > sizeMax || (i > 0 && bytes.Compare(list[i-1], b) >= 0) {
			return false
		}
	}
	return true
}

func isWholeSecond(t time.Time) bool {
	return validTime(t) && t.Nanosecond() == 0 && t.Location() == time.UTC
}

func (d *Directory) addMember(m *Member, publics map[string]bool) error {
	code := string(m.Code)
	switch m.State {
	case MemberPilot, MemberOpen, MemberPaused, MemberClosed:
	default:
		return refuse(RefusedMalformed, "state of "+code)
	}
	if !m.Code.Valid() || m.Name == "" || len(m.Name) > nameMax ||
		m.Keys == nil || len(m.Keys) > keysMax || m.Aliases == nil || len(m.Aliases) > AliasesMax {
		return refuse(RefusedMalformed, "member "+code)
	}
	keys := make(map[string]Key, len(m.Keys))
	for i := range m.Keys {
		k := &m.Keys[i]
		if !validKey(k) || (i > 0 && m.Keys[i-1].ID >= k.ID) || publics[string(k.Public)] {
			return refuse(RefusedMalformed, "key of "+code)
		}
		publics[string(k.Public)] = true
		keys[k.ID] = *k
	}
	d.members[m.Code] = memberIndex{member: m, keys: keys}
	return nil
}

func validKey(k *Key) bool {
	return validKeyID(k.ID) && (k.Use == UseSign || k.Use == UseSeal) &&
		len(k.Public) > 0 && len(k.Public) <= publicMax && k.Certificate != nil && len(k.Certificate) <= certMax &&
		isWholeSecond(k.NotBefore) && isWholeSecond(k.NotAfter) && k.NotBefore.Before(k.NotAfter)
}

// addAliases must be called after all members are added, because an alias must not be a member's code.
func (d *Directory) addAliases() error {
	for _, m := range d.data.Members {
		for j, a := range m.Aliases {
			_, code := d.members[Region(a)]
			_, twice := d.aliases[a]
			if a == "" || len(a) > nameMax || code || twice || (j > 0 && m.Aliases[j-1] >= a) {
				return refuse(RefusedMalformed, "alias of "+string(m.Code))
			}
			d.aliases[a], d.centerEpoch = m.Code, max(d.centerEpoch, ParseCenterAlias(a))
		}
	}
	return nil
}

func (d *Directory) addPair(p Pair) error {
	_, okA := d.members[p.A]
	_, okB := d.members[p.B]
	w, ok := pairWindow(p)
	if !okA || !okB || p.A >= p.B || !ok {
		return refuse(RefusedMalformed, "pair "+string(p.A)+" "+string(p.B))
	}
	d.pairs[Lane{From: p.A, To: p.B}] = w
	return nil
}

func pairWindow(p Pair) (window, bool) {
	from, err := time.Parse(time.DateOnly, p.From)
	if err != nil || from.Unix() < 0 {
		return window{}, false
	}
	w := window{from: dayNumber(from), until: openEnded}
	if p.Until != "" {
		until, err := time.Parse(time.DateOnly, p.Until)
		if err != nil || until.Before(from) {
			return window{}, false
		}
		w.until = dayNumber(until)
	}
	return w, true
}
