package federation

// This file packs messages into a signed and encrypted parcel.

import (
	"errors"
	"fmt"
	"time"
)

// signContext is the prefix of the signed header, so that a parcel's signature is not valid in any other context.
const signContext = "gongji-parcel-v1\x00"

// Errors of packing. They are local errors of the caller and are never sent to a peer.
var (
	// ErrContent means that no receiver would accept the Content. It has too many or too large messages, a message with
	// the fields of another class, or persons that do not match their digest. It may also lack a parcel ID, a time or a
	// region.
	ErrContent = errors.New("federation: content cannot be packed")
	// ErrNoKey means that the directory has no usable key for the receiver, or does not list the key that the Sealer
	// signs with.
	ErrNoKey = errors.New("federation: no usable key in the directory")
)

// Pack builds the bus record of a parcel from self to c.To. The parcel is signed with the Sealer's current key and
// encrypted to the receiver's newest valid encryption key. The keys must be valid at c.Time. A Content without messages
// (only an acknowledgment) contains nothing secret, so it is signed but not encrypted. Errors:
// ErrContent, ErrNoKey, ErrRecordTooLarge, and the Sealer's errors.
func Pack(dir *Directory, s Sealer, self Region, c Content) ([]byte, error) {
	if self == c.To {
		return nil, fmt.Errorf("%w: a region cannot send a parcel to itself", ErrContent)
	}
	h, _, err := prepareHeader(s, self, &c)
	if err != nil {
		return nil, err
	}
	var to Key
	if h.Count > 0 {
		var ok bool
		if to, ok = dir.SealKey(c.To, c.Time); !ok {
			return nil, fmt.Errorf("%w: no encryption key for %s", ErrNoKey, c.To)
		}
		h.SealKey = to.ID
	}
	e, err := signHeader(dir, s, &h)
	if err != nil {
		return nil, err
	}
	if h.Count > 0 {
		e.wrapped, e.sealed, err = s.Seal(to.Public, encodeMessages(c.Messages), e.additionalData())
		if err != nil {
			return nil, fmt.Errorf("federation: encrypt: %w", err)
		}
	}
	record := e.encode()
	if len(record) > RecordMax || len(e.wrapped) > wrappedMax {
		return nil, ErrRecordTooLarge
	}
	return record, nil
}

// SignSingle signs a single message, as a header over a tree with one leaf, and does not encrypt it. A region uses it
// when it must prove its own message to others, such as a ticket for a payer in the same region. c must have exactly
// one message, and c.To may be self. Unpack rejects such a header as a parcel. The errors are those of Pack.
func SignSingle(dir *Directory, s Sealer, self Region, c Content) (Proof, error) {
	if len(c.Messages) != 1 {
		return Proof{}, fmt.Errorf("%w: exactly one message is required", ErrContent)
	}
	h, leaves, err := prepareHeader(s, self, &c)
	if err != nil {
		return Proof{}, err
	}
	e, err := signHeader(dir, s, &h)
	if err != nil {
		return Proof{}, err
	}
	o := Opened{Header: h, Raw: e.header, Signature: e.signature, Messages: c.Messages, Leaves: leaves}
	return o.Proof(s.Hash, 0), nil
}

// Fits returns how many messages from the start of the list fit into one parcel. The limits are ParcelMessagesMax
// messages and ParcelBytesMax bytes of bodies and persons. The result is at least 1 unless the list is empty.
func Fits(messages []Message) int {
	total := 0
	for i := range messages {
		total += len(messages[i].Body) + len(messages[i].Persons)
		if i == ParcelMessagesMax || (i > 0 && total > ParcelBytesMax) {
			return i
		}
	}
	return len(messages)
}

// prepareHeader validates c and returns the header, without key IDs, and the leaves.
func prepareHeader(s Sealer, self Region, c *Content) (Header, [][HashSize]byte, error) {
	if !self.Valid() || !c.To.Valid() || !validTime(c.Time) || c.ParcelID == [IDSize]byte{} {
		return Header{}, nil, fmt.Errorf("%w: invalid region, time or parcel ID", ErrContent)
	}
	if Fits(c.Messages) != len(c.Messages) {
		return Header{}, nil, fmt.Errorf("%w: %d messages exceed the count or size limit", ErrContent, len(c.Messages))
	}
	leaves := make([][HashSize]byte, len(c.Messages))
	for i := range c.Messages {
		m := &c.Messages[i]
		if !validShape(m) || len(m.Persons) > PersonsMax ||
			m.PersonsDigest != PersonsDigest(s.Hash, m.PersonsSalt, m.Persons) ||
			(len(m.Persons) == 0 && m.PersonsSalt != [SaltSize]byte{}) {
			return Header{}, nil, fmt.Errorf("%w: invalid message at index %d", ErrContent, i)
		}
		leaves[i] = Leaf(s.Hash, m)
	}
	return Header{
		Version: Version, Suite: Suite, From: self, To: c.To, Epoch: c.Epoch, ParcelID: c.ParcelID,
		Time: c.Time.UTC().Truncate(time.Microsecond), Ack: c.Ack, Count: uint32(len(leaves)),
		Root: Root(s.Hash, leaves), Protocol: c.Protocol,
	}, leaves, nil
}

// signHeader signs h. The header must contain the ID of the signing key, but the Sealer returns that ID only after
// signing. signHeader therefore first assumes the sender's newest key in the directory, and signs again if the Sealer
// used a different key.
func signHeader(dir *Directory, s Sealer, h *Header) (envelope, error) {
	if k, ok := dir.SignKey(h.From, h.Time); ok {
		h.SignKey = k.ID
	}
	for range 3 { // the key may change between two signatures, but hardly twice
		raw := encodeHeader(h)
		id, signature, err := s.Sign(headerMessage(raw))
		if err != nil {
			return envelope{}, fmt.Errorf("federation: sign: %w", err)
		}
		if id == h.SignKey {
			if _, err = signerOf(dir, h); err != nil { // every peer would reject it
				return envelope{}, fmt.Errorf("%w: own signing key: %w", ErrNoKey, err)
			}
			return envelope{header: raw, signature: signature}, nil
		}
		if !validKeyID(id) {
			break
		}
		h.SignKey = id
	}
	return envelope{}, fmt.Errorf("%w: own signing key", ErrNoKey)
}

func headerMessage(header []byte) []byte { return append([]byte(signContext), header...) }

// additionalData returns the additional authenticated data, which binds the encrypted content to this header and
// signature.
func (e *envelope) additionalData() []byte {
	return append(append(make([]byte, 0, len(e.header)+len(e.signature)), e.header...), e.signature...)
}
