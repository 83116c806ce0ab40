package federation

import (
	"errors"
	"time"
)

// Receiver verifies and decrypts the parcels that arrive on one lane. Parcels are checked against its fields.
type Receiver struct {
	Directory *Directory
	Sealer    Sealer
	Lane      Lane // To is this region
	Now       time.Time
	// Epoch is the epoch of the sender's link, as this region knows it. A parcel with an older epoch is rejected. A
	// parcel with a newer epoch passes, and the link handles it. If Epoch is 0, any epoch passes.
	Epoch uint64
	// Seen has the parcels that were already accepted on this lane. If it is nil, replays are not detected.
	Seen *Seen
}

// Unpack is like Receiver.Unpack, without the epoch check and without replay detection.
func Unpack(dir *Directory, s Sealer, lane Lane, now time.Time, record []byte) (*Opened, error) {
	r := Receiver{Directory: dir, Sealer: s, Lane: lane, Now: now}
	return r.Unpack(record)
}

// Unpack verifies and decrypts a record. The checks run in this order: format, version, algorithms, sender in the
// directory, reflection, lane, downgrade, clock, replay, key, signature, recipient, epoch, decryption, format of the
// content, Merkle root. The key must be known, not revoked, and valid both at the parcel's time and now. Cheap checks
// that need no key run before the signature check, so that a flood costs little.
//
// A revoked key is rejected regardless of the parcel's time. Parcels are still accepted with an expired directory,
// because captures and releases must continue. The caller must decide whether the sender is authorized for each
// message. The result shares memory with record. Errors: *RefusedError, ErrKeysUnavailable.
func (r *Receiver) Unpack(record []byte) (*Opened, error) {
	e, err := decodeEnvelope(record)
	if err != nil {
		return nil, err
	}
	h, err := DecodeHeader(e.header)
	if err != nil {
		return nil, err
	}
	if err = r.checkBeforeSignature(&h); err != nil {
		return nil, err
	}
	key, err := signerOf(r.Directory, &h)
	if err != nil {
		return nil, err
	}
	if err = checkValidity(key, r.Now); err != nil {
		return nil, err
	}
	if err = signatureRefusal(r.Sealer.Verify(key.Public, headerMessage(e.header), e.signature), &h); err != nil {
		return nil, err
	}
	if err = r.checkRecipient(&h); err != nil {
		return nil, err
	}
	messages, err := openContent(r.Sealer, &h, &e)
	if err != nil {
		return nil, err
	}
	leaves := make([][HashSize]byte, len(messages))
	for i := range messages {
		leaves[i] = Leaf(r.Sealer.Hash, &messages[i])
	}
	if Root(r.Sealer.Hash, leaves) != h.Root {
		return nil, refuse(RefusedRoot, string(h.From))
	}
	return &Opened{Header: h, Raw: e.header, Signature: e.signature, Messages: messages, Leaves: leaves}, nil
}

// ReadSignedHeader returns the header of a parcel that was signed for a lane. It decrypts nothing and uses no clock, so
// a region that doubts its own clock can learn a peer's time. It does not detect replays. Error: *RefusedError.
func ReadSignedHeader(dir *Directory, s Sealer, lane Lane, record []byte) (Header, error) {
	e, err := decodeEnvelope(record)
	if err != nil {
		return Header{}, err
	}
	h, err := DecodeHeader(e.header)
	if err != nil {
		return Header{}, err
	}
	if lane != (Lane{From: h.From, To: h.To}) {
		return Header{}, refuse(RefusedLane, string(h.From))
	}
	signer, err := signerOf(dir, &h)
	if err != nil {
		return Header{}, err
	}
	return h, signatureRefusal(s.Verify(signer.Public, headerMessage(e.header), e.signature), &h)
}

// checkBeforeSignature runs the checks that need no key. It checks the sender's entry in the directory, the lane, the
// time, and whether the parcel was already accepted.
func (r *Receiver) checkBeforeSignature(h *Header) error {
	member, ok := r.Directory.Member(h.From)
	if !ok {
		return refuse(RefusedSenderUnknown, string(h.From))
	}
	if h.From == r.Lane.To {
		return refuse(RefusedReflected, string(h.From))
	}
	if h.From != r.Lane.From {
		return refuse(RefusedLane, string(h.From)+" to "+string(h.To))
	}
	if h.Protocol < member.Protocol {
		return refuse(RefusedDowngrade, string(h.From))
	}
	if h.Time.After(r.Now.Add(ClockSkewMax)) {
		return refuse(RefusedClockSkew, string(h.From))
	}
	if r.Seen.Has(h.ParcelID) {
		return refuse(RefusedReplayed, string(h.From))
	}
	return nil
}

// checkRecipient checks that the parcel is for this region, and that its epoch has not ended. The signature has already
// been verified.
func (r *Receiver) checkRecipient(h *Header) error {
	if h.To != r.Lane.To {
		return refuse(RefusedRecipient, string(h.To))
	}
	if h.Count > 0 {
		if k, ok := r.Directory.Key(h.To, h.SealKey); !ok || k.Use != UseSeal {
			return refuse(RefusedRecipient, h.SealKey)
		}
	}
	if h.Epoch < r.Epoch {
		return refuse(RefusedEpoch, string(h.From))
	}
	return nil
}

// signatureRefusal converts a Sealer's signature error into a *RefusedError.
func signatureRefusal(verdict error, h *Header) error {
	switch {
	case verdict == nil, errors.Is(verdict, ErrKeysUnavailable):
		return verdict
	case errors.Is(verdict, ErrDisagreement):
		return refuse(RefusedDisagreement, string(h.From))
	}
	return refuse(RefusedSignature, string(h.From))
}

// signerOf returns the header's signing key. The key must be known, not revoked, and valid at the header's time.
func signerOf(dir *Directory, h *Header) (Key, error) {
	key, ok := dir.Key(h.From, h.SignKey)
	switch {
	case !ok || key.Use != UseSign:
		return Key{}, refuse(RefusedKeyUnknown, h.SignKey)
	case key.Revoked:
		return Key{}, refuse(RefusedKeyRevoked, h.SignKey)
	}
	return key, checkValidity(key, h.Time)
}

func checkValidity(key Key, at time.Time) error {
	if at.Before(key.NotBefore) {
		return refuse(RefusedKeyNotYet, key.ID)
	}
	if !at.Before(key.NotAfter) {
		return refuse(RefusedKeyExpired, key.ID)
	}
	return nil
}

// openContent decrypts the content. A parcel without messages has no content and names no encryption key.
func openContent(s Sealer, h *Header, e *envelope) ([]Message, error) {
	if h.Count == 0 {
		if len(e.wrapped) > 0 || len(e.sealed) > 0 || h.SealKey != "" {
			return nil, refuse(RefusedMalformed, "heartbeat with content")
		}
		return nil, nil
	}
	content, err := s.Open(h.SealKey, e.wrapped, e.sealed, e.additionalData())
	if errors.Is(err, ErrKeysUnavailable) {
		return nil, err
	}
	if err != nil {
		return nil, refuse(RefusedSeal, string(h.From))
	}
	return decodeMessages(s.Hash, content, h.Count)
}

// Age compares the time of an accepted parcel with the times of the parcels that were accepted earlier.
type Age uint8

// The ages.
const (
	// Newer means that the parcel is newer than all earlier ones and is dated within LiveWindow. This shows that the
	// sender is running.
	Newer Age = iota + 1
	// Late means that the parcel is not newer, or is dated outside LiveWindow. Its messages are processed normally.
	Late
	// Old means that the parcel is older than all remembered parcels, so it may have been accepted before. The link drops
	// the messages that it already has, and queries get no second response.
	Old
)

// SeenMax is the maximum number of parcels that are remembered for one lane. Each takes 48 bytes.
const SeenMax = 4096

// Seen remembers which parcels were accepted on a lane. It detects replays, and determines whether a parcel shows that
// its sender is running. It exists only in the memory of the node that reads the lane. After a leader change, parcels
// that are dated within LiveWindow therefore count as new once more. Seen is not safe for concurrent use.
type Seen struct {
	newest time.Time
	latest time.Time // of all remembered parcels
	floor  time.Time // all parcels newer than this are remembered
	ids    map[[IDSize]byte]struct{}
	order  []parcelStamp // a ring buffer once it is full
	oldest int
}

type parcelStamp struct {
	id [IDSize]byte
	at time.Time
}

// Has reports whether a parcel is remembered.
func (s *Seen) Has(id [IDSize]byte) bool {
	if s == nil {
		return false
	}
	_, ok := s.ids[id]
	return ok
}

// Note records an accepted parcel, and returns its Age at the time now.
func (s *Seen) Note(h *Header, now time.Time) Age {
	if s.ids == nil {
		s.ids = map[[IDSize]byte]struct{}{}
	}
	old := !h.Time.After(s.floor)
	if !s.Has(h.ParcelID) {
		s.addParcel(parcelStamp{h.ParcelID, h.Time}, now)
	}
	off := now.Sub(h.Time)
	switch {
	case old:
		return Old
	case !h.Time.After(s.newest), off > LiveWindow, off < -LiveWindow:
		return Late
	}
	s.newest = h.Time
	return Newer
}

// ForgetIdle frees the memory of a sender whose newest parcel is long outside LiveWindow. All its parcels then count as
// Old.
func (s *Seen) ForgetIdle(now time.Time) {
	if len(s.order) > 0 && now.Sub(s.latest) > 2*LiveWindow {
		*s = Seen{newest: s.newest, latest: s.latest, floor: s.latest}
	}
}

func (s *Seen) addParcel(p parcelStamp, now time.Time) {
	s.ids[p.id] = struct{}{}
	if p.at.After(s.latest) && !p.at.After(now.Add(ClockSkewMax)) {
		s.latest = p.at
	}
	if len(s.order) < SeenMax {
		s.order = append(s.order, p)
		return
	}
	dropped := s.order[s.oldest]
	delete(s.ids, dropped.id)
	if dropped.at.After(s.floor) && !dropped.at.After(now) { // a future date must not raise the floor
		s.floor = dropped.at
	}
	s.order[s.oldest] = p
	s.oldest = (s.oldest + 1) % SeenMax
}
