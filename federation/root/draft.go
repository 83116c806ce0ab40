// Package root has the federation authority's operations on the directory (the signed member list). It prepares the
// next version as a readable draft, has the root keys sign it one after another, and describes the changes in words.
//
// A draft is the unsigned JSON of a federation.DirectoryData. Every change is a function in this package, so the
// command line and the testnet create directories with the same code. The package uses no clock and no files.
package root

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"gongji/federation"
	"gongji/internal/bilingual"
)

// ErrDraft: a change that the draft cannot take. The text says why, and what to do.
var ErrDraft = errors.New("directory")

// refuse returns ErrDraft with a text in both languages, which take the same arguments.
func refuse(en, zh string, args ...any) error {
	return fmt.Errorf("%w: %w", ErrDraft, bilingual.Errorf(en, zh, args...))
}

// Begin is the first version, without members, valid from now until expires.
func Begin(now, expires time.Time) federation.DirectoryData {
	return federation.DirectoryData{
		Version: 1, Issued: toSecond(now), Expires: toSecond(expires), Members: []federation.Member{},
		Pairs: []federation.Pair{}, Authorities: [][]byte{}, RevocationLists: [][]byte{},
	}
}

// Next is the version after d, with the same content, issued now and valid until expires; the zero time keeps the
// end of d.
func Next(d *federation.Directory, now, expires time.Time) federation.DirectoryData {
	digest := d.Digest()
	data := cloneData(d.Data())
	data.Version, data.Previous, data.Issued = data.Version+1, hex.EncodeToString(digest[:]), toSecond(now)
	if !expires.IsZero() {
		data.Expires = toSecond(expires)
	}
	return data
}

func toSecond(t time.Time) time.Time { return t.UTC().Truncate(time.Second) }

// cloneData copies what the functions here change.
func cloneData(d federation.DirectoryData) federation.DirectoryData {
	d.Members = slices.Clone(d.Members)
	for i := range d.Members {
		d.Members[i].Aliases = slices.Clone(d.Members[i].Aliases)
		d.Members[i].Keys = slices.Clone(d.Members[i].Keys)
	}
	d.Pairs = slices.Clone(d.Pairs)
	d.Authorities, d.RevocationLists = slices.Clone(d.Authorities), slices.Clone(d.RevocationLists)
	return d
}

// Encode writes a draft for people to read.
func Encode(d federation.DirectoryData) ([]byte, error) {
	text, err := json.MarshalIndent(d, "", "  ")
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDraft, err)
	}
	return append(text, '\n'), nil
}

// Decode reads a draft; an unknown field is an error, since it would be lost without a word.
func Decode(text []byte) (federation.DirectoryData, error) {
	var d federation.DirectoryData
	if err := decodeStrict(text, &d); err != nil {
		return d, fmt.Errorf("%w: not a draft: %w", ErrDraft, err)
	}
	return d, nil
}

// DecodeMember reads what a region offers of itself.
func DecodeMember(text []byte) (federation.Member, error) {
	var m federation.Member
	if err := decodeStrict(text, &m); err != nil {
		return m, fmt.Errorf("%w: not a region's offer: %w", ErrDraft, err)
	}
	return m, nil
}

func decodeStrict(text []byte, v any) error {
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil {
		return err
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return errors.New("unexpected data after the end of the document")
	}
	return nil
}

func findMember(d *federation.DirectoryData, code federation.Region) (*federation.Member, error) {
	for i := range d.Members {
		if d.Members[i].Code == code {
			return &d.Members[i], nil
		}
	}
	return nil, refuse("%s is not a member; check the code, or add it with add-region",
		"%s 不是成员；请核对代码，或用 add-region 添加", code)
}

// AddRegion adds a member. If it is open, it is open to all other open members: see KeepClosed.
func AddRegion(d *federation.DirectoryData, m federation.Member) error {
	if _, err := findMember(d, m.Code); err == nil {
		return fmt.Errorf("%w: %s is already a member; use rotate to add new keys", ErrDraft, m.Code)
	}
	if !m.HasInbox() {
		return refuse("the offer of %s has no inbox: the region must make it again with this release",
			"%s 的申请没有收件箱：该统筹区须用本版本重新生成", m.Code)
	}
	if len(d.Members) >= federation.MembersMax {
		return refuse("a directory has at most %d members", "目录最多容纳 %d 个成员", federation.MembersMax)
	}
	if err := checkNotLeft(d, m.Code); err != nil {
		return err
	}
	for _, alias := range m.Aliases {
		if err := checkSpecialAlias(d, m, alias); err != nil {
			return err
		}
	}
	m.State = cmp.Or(m.State, federation.MemberPilot)
	d.Members = append(d.Members, m)
	slices.SortFunc(d.Members, func(a, b federation.Member) int { return cmp.Compare(a.Code, b.Code) })
	return nil
}

// Rotate lists a member's new keys beside the old ones, and lets the old ones of the same uses end at a moment; the
// zero time leaves them. Keys that are listed already stay as they are. Parcels under way are signed with old keys and
// sealed to them, so the end should lie days after the new keys are known everywhere.
func Rotate(d *federation.DirectoryData, code federation.Region, keys []federation.Key, end time.Time) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	var fresh []federation.Key
	for _, k := range keys {
		if !hasKey(m.Keys, k.ID) {
			fresh = append(fresh, k)
		}
	}
	if len(fresh) == 0 {
		return fmt.Errorf("%w: the offer contains no new key for %s", ErrDraft, code)
	}
	if err = makeRoom(m, len(fresh)); err != nil {
		return err
	}
	for i := range m.Keys {
		old := &m.Keys[i]
		replaced := slices.ContainsFunc(fresh, func(k federation.Key) bool { return k.Use == old.Use })
		if replaced && !end.IsZero() && end.Before(old.NotAfter) {
			if !toSecond(end).After(old.NotBefore) {
				return fmt.Errorf("%w: key %s would expire before it becomes valid", ErrDraft, old.ID)
			}
			old.NotAfter = toSecond(end)
		}
	}
	m.Keys = append(m.Keys, fresh...)
	sortKeys(m)
	return nil
}

func sortKeys(m *federation.Member) {
	slices.SortFunc(m.Keys, func(a, b federation.Key) int { return cmp.Compare(a.ID, b.ID) })
}

// SetState pauses, resumes or closes a member: one that is paused or closed takes no new hold and ends what has begun.
// The clearing center cannot be closed, and a member that has a successor cannot be reopened.
func SetState(d *federation.DirectoryData, code federation.Region, state federation.MemberState) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	if m.State == state {
		return fmt.Errorf("%w: %s is already %s", ErrDraft, code, state)
	}
	if state == federation.MemberClosed {
		err = releaseCenter(d, code)
	} else {
		err = checkNotLeft(d, code)
	}
	if err != nil {
		return err
	}
	m.State = state
	return nil
}

// Revoke marks one key of a member, or all of them if id is empty: from the moment at which a region applies this
// version, nothing signed with it counts there. The key loses its certificate, so the directory becomes smaller.
func Revoke(d *federation.DirectoryData, code federation.Region, id string) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	found := false
	for i := range m.Keys {
		if k := &m.Keys[i]; (id == "" || k.ID == id) && !k.Revoked {
			k.Revoked, k.Certificate, found = true, []byte{}, true
		}
	}
	if !found {
		return fmt.Errorf("%w: %s has no key %s, or the key is already revoked; for a key that has been removed, pass an "+
			"older version with --from", ErrDraft, code, id)
	}
	return nil
}

// Certify lists the certificate of a member's key.
func Certify(d *federation.DirectoryData, code federation.Region, id string, der []byte) error {
	m, err := findMember(d, code)
	if err != nil {
		return err
	}
	for i := range m.Keys {
		if m.Keys[i].ID == id {
			m.Keys[i].Certificate = der
			return nil
		}
	}
	return fmt.Errorf("%w: %s has no key %s", ErrDraft, code, id)
}

// Trust lists certificates of authorities, and revocation lists, beside those that are there.
func Trust(d *federation.DirectoryData, authorities, lists [][]byte) {
	add := func(to *[][]byte, from [][]byte) {
		for _, der := range from {
			if !slices.ContainsFunc(*to, func(o []byte) bool { return bytes.Equal(o, der) }) {
				*to = append(*to, der)
			}
		}
		slices.SortFunc(*to, bytes.Compare)
	}
	add(&d.Authorities, authorities)
	add(&d.RevocationLists, lists)
}
