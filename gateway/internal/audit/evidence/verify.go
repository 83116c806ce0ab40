package evidence

// This file verifies a bundle and says in words what it proves.

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/vault"
)

// ErrDirectories: no directory that was given can answer for a signature.
var ErrDirectories = errors.New("evidence: cannot verify with these directories")

// Directories are versions of the federation's directory. Keys rotate, so each signature is judged by the version that
// was in force when it was made.
type Directories struct {
	list []*federation.Directory // by version
}

// NewDirectories takes versions, in any order, whose own signatures were checked.
func NewDirectories(list ...*federation.Directory) (*Directories, error) {
	if len(list) == 0 {
		return nil, fmt.Errorf("%w: no directory was specified", ErrDirectories)
	}
	sorted := slices.Clone(list)
	slices.SortFunc(sorted, func(a, b *federation.Directory) int { return cmp.Compare(a.Version(), b.Version()) })
	for i := 1; i < len(sorted); i++ {
		before, d := sorted[i-1], sorted[i]
		if d.Version() == before.Version() && d.Digest() != before.Digest() {
			return nil, fmt.Errorf("%w: two different directories have version %d", ErrDirectories, d.Version())
		}
		digest := before.Digest()
		if d.Version() == before.Version()+1 && d.Data().Previous != hex.EncodeToString(digest[:]) {
			return nil, fmt.Errorf("%w: version %d does not follow version %d", ErrDirectories, d.Version(), before.Version())
		}
	}
	return &Directories{sorted}, nil
}

// At is the version that was in force at a moment: the newest that was issued by then.
func (d *Directories) At(t time.Time) (*federation.Directory, error) {
	for _, dir := range slices.Backward(d.list) {
		if !dir.Issued().After(t) {
			return dir, nil
		}
	}
	return nil, fmt.Errorf("%w: the oldest one was issued on %s, after the signature time %s", ErrDirectories,
		d.list[0].Issued().Format(time.RFC3339), t.Format(time.RFC3339))
}

// Revocation reports whether a key was revoked after a signature, and says so in words.
func (d *Directories) Revocation(r federation.Region, key string, signed time.Time) (Line, bool) {
	for _, dir := range d.list {
		if k, ok := dir.Key(r, key); ok && k.Revoked && dir.Issued().After(signed) {
			return revokedKeyLine(r, key, signed, dir.Version(), dir.Issued()), true
		}
	}
	return Line{}, false
}

// Line is one sentence of a report.
type Line struct {
	Time   time.Time // when it was signed
	Region string    // who signed
	ZH, EN string
}

// Report is what a good bundle says.
type Report struct {
	Subject  string
	Region   string
	Prepared time.Time
	Lines    []Line
	Doubts   []Line // what is good, but signed with a key that was revoked afterwards
	Proofs   int
	Receipts int
	Requests int // of platforms
	Bodies   int // of them, whose body was shown
	// PersonsAll is how many messages name a person, Persons how many of them name the one that was asked about.
	Persons, PersonsAll int
}

// Verifier checks bundles. Safe for concurrent use.
type Verifier struct {
	Sealer      federation.Sealer // only Hash and Verify are used
	Directories *Directories
	// Platforms are keys of platforms by key id, from a source other than the bundle. A request must be signed with the
	// one given.
	Platforms map[string][]byte
	// Bodies are bodies of requests that somebody shows: they are compared with the digests that platforms signed.
	Bodies [][]byte
	// Person is compared with the persons whose salts the bundle has; nil: with none.
	Person *person.Person
}

// bundleCheck is one run of Verify.
type bundleCheck struct {
	*Verifier

	b   *Bundle
	out *Report
}

// Verify checks every signature, path, chain and key of a bundle, and that all of it is about its subject, and says in
// words what it proves. Errors: ErrBundle with what is wrong, ErrDirectories.
func (v *Verifier) Verify(data []byte) (*Report, error) {
	b, err := DecodeBundle(data)
	if err != nil {
		return nil, err
	}
	x := &bundleCheck{v, b, &Report{Subject: b.Subject, Region: b.Region, Prepared: b.Prepared}}
	if err := x.checkBundle(); err != nil {
		return nil, err
	}
	for i, data := range b.Proofs {
		if err := x.checkProof(data); err != nil {
			return nil, fmt.Errorf("proof %d: %w", i+1, err)
		}
	}
	for i := range b.Receipts {
		if err := x.checkReceipt(&b.Receipts[i]); err != nil {
			return nil, fmt.Errorf("receipt %d: %w", i+1, err)
		}
	}
	for i := range b.Requests {
		if err := x.checkRequest(&b.Requests[i]); err != nil {
			return nil, fmt.Errorf("request %d: %w", i+1, err)
		}
	}
	if len(b.Missing) > 0 {
		x.out.Doubts = append(x.out.Doubts, missingArchivesLine(b))
	}
	// A ticket stands in the bundle and in the hold requests that show it: it is said once.
	slices.SortFunc(x.out.Lines, func(a, c Line) int {
		return cmp.Or(a.Time.Compare(c.Time), strings.Compare(a.EN, c.EN))
	})
	x.out.Lines = slices.CompactFunc(x.out.Lines, func(a, c Line) bool { return a.Time.Equal(c.Time) && a.EN == c.EN })
	if err := x.checkClearing(); err != nil {
		return nil, fmt.Errorf("clearing: %w", err)
	}
	return x.out, nil
}

// checkBundle checks the signature of the region that made the bundle.
func (x *bundleCheck) checkBundle() error {
	dir, err := x.Directories.At(x.b.Prepared)
	if err != nil {
		return err
	}
	region := federation.Region(x.b.Region)
	key, ok := dir.Key(region, x.b.KeyID)
	switch {
	case !ok || key.Use != federation.UseSign:
		return invalidf("it is signed with key %q, which the directory does not list as a signing key of %s", x.b.KeyID,
			region)
	case key.Revoked:
		return invalidf("it is signed with key %q, which had already been revoked", x.b.KeyID)
	case !key.ValidAt(x.b.Prepared):
		return invalidf("it is signed with key %q, which was not valid at that time", x.b.KeyID)
	}
	message, err := x.b.signedBytes()
	if err != nil {
		return err
	}
	if x.Sealer.Verify(key.Public, message, x.b.Signature) != nil {
		return invalidf("it was modified after %s signed it", region)
	}
	x.noteRevokedKey(region, x.b.KeyID, x.b.Prepared)
	return nil
}

// noteRevokedKey notes that a key was revoked after it signed.
func (x *bundleCheck) noteRevokedKey(r federation.Region, key string, signed time.Time) {
	if l, revoked := x.Directories.Revocation(r, key, signed); revoked {
		x.out.Doubts = append(x.out.Doubts, l)
	}
}

// directoryFor finds the directory of a header's time.
func (x *bundleCheck) directoryFor(raw []byte) (*federation.Directory, error) {
	h, err := federation.DecodeHeader(raw)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrBundle, err)
	}
	return x.Directories.At(h.Time)
}

func (x *bundleCheck) checkProof(data []byte) error {
	p, err := federation.DecodeProof(data)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBundle, err)
	}
	dir, err := x.directoryFor(p.Header)
	if err != nil {
		return err
	}
	h, err := federation.VerifyProof(dir, x.Sealer, p)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBundle, err)
	}
	body, err := wire.Decode(p.Body)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBundle, err)
	}
	ticket := body.GetTicket()
	switch {
	case Subject(body) != x.b.Subject:
		return invalidf("the message does not refer to %s", x.b.Subject)
	case string(h.To) != x.b.Region && ticket == nil:
		return invalidf("the message was not addressed to %s", x.b.Region)
	case ticket != nil && p.Class != federation.Answer, ticket == nil && p.Class != federation.Numbered:
		return invalidf("the message has the wrong class")
	}
	x.out.Proofs++
	x.noteRevokedKey(h.From, h.SignKey, h.Time)
	x.countPerson(&p)
	x.out.Lines = append(x.out.Lines, proofLine(h.Time, string(h.From), string(h.To), body))
	return x.checkTicketIn(body)
}

// checkTicketIn checks the ticket that a hold request shows.
func (x *bundleCheck) checkTicketIn(body *wirepb.Body) error {
	data := body.GetHoldRequest().GetTicket()
	if len(data) == 0 {
		return nil
	}
	if err := x.checkProof(data); err != nil {
		return fmt.Errorf("its ticket: %w", err)
	}
	return nil
}

// countPerson compares the person that was asked about with the one of a message, if the message has the salt.
func (x *bundleCheck) countPerson(p *federation.Proof) {
	if p.PersonsDigest == (hashSum{}) {
		return
	}
	x.out.PersonsAll++
	if x.Person != nil && p.PersonsSalt != [federation.SaltSize]byte{} &&
		federation.PersonsDigest(x.Sealer.Hash, p.PersonsSalt, vault.EncodeClear(*x.Person)) == p.PersonsDigest {
		x.out.Persons++
	}
}

func (x *bundleCheck) checkReceipt(r *Receipt) error {
	dir, err := x.directoryFor(r.Header)
	if err != nil {
		return err
	}
	h, err := federation.VerifyHeader(dir, x.Sealer, r.Header, r.Signature)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrBundle, err)
	}
	if string(h.To) != x.b.Region || len(r.Before) != federation.HashSize || r.First == 0 || len(r.Contents) == 0 ||
		h.Ack.Number != r.First+uint64(len(r.Contents))-1 {
		return invalidf("the receipt is for other messages")
	}
	chain := hashSum(r.Before)
	var whole []*wirepb.Body
	for i := range r.Contents {
		content, body, err := x.checkContent(&r.Contents[i])
		if err != nil {
			return err
		}
		if body != nil {
			whole = append(whole, body)
		}
		chain = federation.Chain(x.Sealer.Hash, chain, r.First+uint64(i), content) //nolint:gosec // an index
	}
	if chain != h.Ack.Chain {
		return invalidf("%s signed a receipt for different content", h.From)
	}
	x.out.Receipts++
	x.noteRevokedKey(h.From, h.SignKey, h.Time)
	for _, body := range whole {
		x.out.Lines = append(x.out.Lines, receiptLine(h.Time, x.b.Region, string(h.From), body))
		if err := x.checkTicketIn(body); err != nil {
			return err
		}
	}
	return nil
}

// checkContent is the digest of one message of a receipt, and its body where it is about the subject.
func (x *bundleCheck) checkContent(c *Content) (hashSum, *wirepb.Body, error) {
	var persons hashSum
	if len(c.Digest) > 0 {
		if len(c.Digest) != federation.HashSize || len(c.Body) > 0 || len(c.Persons) > 0 {
			return persons, nil, invalidf("a message's digest is malformed or is combined with a body")
		}
		return hashSum(c.Digest), nil, nil
	}
	if len(c.Persons) > 0 {
		if len(c.Persons) != federation.HashSize || bytes.Equal(c.Persons, persons[:]) {
			return persons, nil, invalidf("the digest of the identities is malformed")
		}
		persons = hashSum(c.Persons)
	}
	body, err := wire.Decode(c.Body)
	if err != nil {
		return persons, nil, fmt.Errorf("%w: %w", ErrBundle, err)
	}
	if Subject(body) != x.b.Subject {
		return persons, nil, invalidf("a message does not refer to %s", x.b.Subject)
	}
	return federation.ContentDigest(x.Sealer.Hash, c.Body, persons), body, nil
}
