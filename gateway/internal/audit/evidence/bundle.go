package evidence

// This file has the form of a bundle: what it contains, and how it is signed and read.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"gongji/federation"
)

// Format names the form of a bundle. Another form gets another name.
const Format = "gongji-evidence-v1"

// Bounds of a bundle, since it may come from anybody.
const (
	BundleMax   = 64 << 20 // bytes of the file
	proofsMax   = 1 << 14
	receiptsMax = 1 << 14
	claimsMax   = 1 << 12
	missingMax  = 1 << 12
)

const bundleContext = "gongji-evidence-v1\x00"

// ErrBundle: what was read is no whole bundle. The text says what is wrong with it.
var ErrBundle = errors.New("evidence: invalid bundle")

func invalidf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrBundle, fmt.Sprintf(format, args...))
}

// Bundle is everything that proves what regions told each other about one payment, grant or mandate, put together by
// one of them. Its JSON has one form, and that region signs the whole, so that nothing can be changed or left out
// afterwards. What the region says of itself stands apart (OwnClaims), since nobody else has signed it.
type Bundle struct {
	Format    string    `json:"format"`
	Subject   string    `json:"subject"`
	Region    string    `json:"region"`
	Prepared  time.Time `json:"prepared"`
	Proofs    [][]byte  `json:"proofs"`   // federation.EncodeProof: what others signed, oldest first
	Receipts  []Receipt `json:"receipts"` // what this region sent, as far as the receivers signed for it
	OwnClaims []Claim   `json:"own_word"`
	Requests  []Request `json:"requests,omitempty"` // what platforms asked of this region, oldest first
	Missing   []string  `json:"missing,omitempty"`  // archives that were not there when it was made
	Clearing  *Clearing `json:"clearing,omitempty"` // only in an auditor's export of a payment
	KeyID     string    `json:"key_id"`
	Signature []byte    `json:"signature"`
}

// Receipt proves that the signer of the header has the messages of Contents in its log, in this order and with this
// content: from the chain before them they lead to the chain in the header's ack.
type Receipt struct {
	Header    []byte    `json:"header"`
	Signature []byte    `json:"signature"`
	First     uint64    `json:"first"`  // number of the first content
	Before    []byte    `json:"before"` // the chain before it
	Contents  []Content `json:"contents"`
}

// Content is one message of a receipt: whole where it is about the bundle's subject, by its digest where it is about
// something else.
type Content struct {
	Digest  []byte `json:"digest,omitempty"`
	Body    []byte `json:"body,omitempty"`
	Persons []byte `json:"persons,omitempty"` // digest of the persons, where there are any
}

// Claim is one change of state that the region has recorded itself.
type Claim struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	What string    `json:"what"`
	From string    `json:"from_state"`
	To   string    `json:"to_state"`
}

// Add puts a proof in, without the salt of its persons unless opening is wanted.
func (b *Bundle) Add(p federation.Proof, opening bool) {
	if !opening {
		p = p.Blind()
	}
	if data := federation.EncodeProof(p); data != nil {
		b.Proofs = append(b.Proofs, data)
	}
}

// Sign puts the bundle in order and signs it, at b.Prepared.
func (b *Bundle) Sign(s federation.Sealer) ([]byte, error) {
	b.Format, b.Prepared, b.Signature = Format, b.Prepared.UTC().Truncate(time.Microsecond), []byte{}
	if b.Proofs == nil {
		b.Proofs = [][]byte{}
	}
	if b.Receipts == nil {
		b.Receipts = []Receipt{}
	}
	if b.OwnClaims == nil {
		b.OwnClaims = []Claim{}
	}
	slices.SortFunc(b.Proofs, compareProofs)
	b.Proofs = slices.CompactFunc(b.Proofs, bytes.Equal)
	slices.SortFunc(b.Receipts, compareReceipts)
	for range 3 { // the key is named only after it has signed, and may change between two signatures
		message, err := b.signedBytes()
		if err != nil {
			return nil, err
		}
		id, signature, err := s.Sign(message)
		if err != nil {
			return nil, fmt.Errorf("evidence: sign: %w", err)
		}
		if id == b.KeyID {
			b.Signature = signature
			return json.Marshal(b)
		}
		b.KeyID = id
	}
	return nil, invalidf("the signing key changed during signing")
}

// signedBytes is what is signed: the bundle without its signature.
func (b *Bundle) signedBytes() ([]byte, error) {
	plain := *b
	plain.Signature = []byte{}
	data, err := json.Marshal(&plain)
	return append([]byte(bundleContext), data...), err
}

// compareProofs orders by the time at which they were signed, then by their bytes.
func compareProofs(a, b []byte) int {
	return cmp.Or(proofTime(a).Compare(proofTime(b)), bytes.Compare(a, b))
}

func proofTime(data []byte) time.Time {
	p, err := federation.DecodeProof(data)
	if err != nil {
		return time.Time{}
	}
	h, err := federation.DecodeHeader(p.Header)
	if err != nil {
		return time.Time{}
	}
	return h.Time
}

func compareReceipts(a, b Receipt) int {
	x, errX := federation.DecodeHeader(a.Header)
	y, errY := federation.DecodeHeader(b.Header)
	if errX != nil || errY != nil {
		return bytes.Compare(a.Header, b.Header)
	}
	return cmp.Or(cmp.Compare(x.From, y.From), cmp.Compare(x.Ack.Epoch, y.Ack.Epoch), cmp.Compare(a.First, b.First),
		cmp.Compare(x.Ack.Number, y.Ack.Number), bytes.Compare(a.Header, b.Header))
}

// DecodeBundle reads a bundle in its one form; a line feed may follow it. It checks no signature. Error: ErrBundle.
func DecodeBundle(data []byte) (*Bundle, error) {
	data = bytes.TrimSuffix(data, []byte("\n"))
	if len(data) > BundleMax {
		return nil, invalidf("the file is too large (%d bytes)", len(data))
	}
	var b Bundle
	if err := json.Unmarshal(data, &b); err != nil {
		return nil, invalidf("the file is not a bundle in JSON format")
	}
	again, err := json.Marshal(&b)
	switch {
	case err != nil || !bytes.Equal(again, data):
		return nil, invalidf("the file is not in canonical form")
	case b.Format != Format:
		return nil, invalidf("the format is %q, but this program reads %s", b.Format, Format)
	case b.Proofs == nil || b.Receipts == nil || b.OwnClaims == nil || len(b.Proofs) > proofsMax ||
		len(b.Receipts) > receiptsMax || len(b.OwnClaims) > claimsMax || len(b.Requests) > requestsMax ||
		len(b.Missing) > missingMax:
		return nil, invalidf("a list is missing or too long")
	case !slices.IsSortedFunc(b.Proofs, compareProofs) || !slices.IsSortedFunc(b.Receipts, compareReceipts):
		return nil, invalidf("the proofs or receipts are out of order")
	}
	return &b, nil
}
