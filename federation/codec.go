package federation

import (
	"encoding/binary"
	"strings"
	"time"
)

// This file has the binary format of all signed and encrypted data. Numbers are big endian and have a fixed width. Byte
// strings have a length prefix. Each value has exactly one encoding, and trailing bytes are not allowed. Any input that
// decodes therefore encodes to the same bytes.

// Limits of the codec.
const (
	keyIDMax     = 64   // bytes of a key ID
	signatureMax = 256  // bytes of a signature (an SM2 signature has at most 72)
	wrappedMax   = 1024 // bytes of a wrapped content key (about 160 with SM2)
	pathMax      = 9    // nodes of a path: 2^9 = ParcelMessagesMax
)

// decoder reads from the front of b. After the first error, every read returns zero and bad stays true.
type decoder struct {
	b   []byte
	bad bool
}

// take returns the next n bytes, sharing memory with the input.
func (d *decoder) take(n int) []byte {
	if d.bad || n < 0 || n > len(d.b) {
		d.bad = true
		return nil
	}
	out := d.b[:n:n]
	d.b = d.b[n:]
	return out
}

// number reads a big-endian number of size bytes.
func (d *decoder) number(size int) uint64 {
	n := uint64(0)
	for _, b := range d.take(size) {
		n = n<<8 | uint64(b)
	}
	return n
}

func (d *decoder) u8() uint8   { return uint8(d.number(1)) }
func (d *decoder) u16() uint16 { return uint16(d.number(2)) }
func (d *decoder) u32() uint32 { return uint32(d.number(4)) }
func (d *decoder) u64() uint64 { return d.number(8) }

func (d *decoder) readInto(into []byte) { copy(into, d.take(len(into))) }

// bytes16 and bytes32 read a 16-bit or 32-bit length, which must not exceed limit, and then that many bytes.
func (d *decoder) bytes16(limit int) []byte { return d.takeUpTo(int(d.u16()), limit) }

func (d *decoder) bytes32(limit int) []byte { return d.takeUpTo(int(d.u32()), limit) }

func (d *decoder) takeUpTo(n, limit int) []byte {
	if n > limit {
		d.bad = true
		return nil
	}
	return d.take(n)
}

func (d *decoder) region() Region {
	r := Region(d.take(6))
	if !r.Valid() {
		d.bad = true
	}
	return r
}

func (d *decoder) keyID() string {
	id := string(d.takeUpTo(int(d.u8()), keyIDMax))
	if id != "" && !validKeyID(id) {
		d.bad = true
	}
	return id
}

// isComplete reports whether the input was well formed and has been read completely.
func (d *decoder) isComplete() bool { return !d.bad && len(d.b) == 0 }

// validKeyID reports whether id has 1 to 64 characters from A–Z a–z 0–9 . _ : and -. Such an ID is safe in a log line,
// a file name and a label.
func validKeyID(id string) bool {
	const characters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:-"
	return id != "" && len(id) <= keyIDMax && strings.Trim(id, characters) == ""
}

func appendBytes16(b, v []byte) []byte {
	return append(binary.BigEndian.AppendUint16(b, uint16(len(v))), v...)
}

func appendBytes32(b, v []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(v))), v...)
}

func appendKeyID(b []byte, id string) []byte { return append(append(b, uint8(len(id))), id...) }

// encodeHeader writes the bytes that are signed. The header must be valid.
func encodeHeader(h *Header) []byte {
	b := make([]byte, 0, 192+len(h.SignKey)+len(h.SealKey))
	b = binary.BigEndian.AppendUint16(b, h.Version)
	b = append(b, h.Suite)
	b = append(b, h.From...)
	b = append(b, h.To...)
	b = binary.BigEndian.AppendUint64(b, h.Epoch)
	b = append(b, h.ParcelID[:]...)
	b = binary.BigEndian.AppendUint64(b, uint64(h.Time.UnixMicro()))
	b = appendKeyID(b, h.SignKey)
	b = appendKeyID(b, h.SealKey)
	b = binary.BigEndian.AppendUint64(b, h.Ack.Epoch)
	b = binary.BigEndian.AppendUint64(b, h.Ack.Number)
	b = append(b, h.Ack.Chain[:]...)
	b = binary.BigEndian.AppendUint32(b, h.Count)
	b = append(b, h.Root[:]...)
	return binary.BigEndian.AppendUint16(b, h.Protocol)
}

// DecodeHeader parses the signed bytes of a header, as stored in Opened.Raw and Proof.Header. It checks the format but
// never a signature. Errors: *RefusedError with RefusedVersion, RefusedAlgorithm or RefusedMalformed.
func DecodeHeader(raw []byte) (Header, error) {
	var h Header
	d := decoder{b: raw}
	h.Version = d.u16()
	if !d.bad && h.Version != Version {
		return Header{}, refuse(RefusedVersion, "")
	}
	h.Suite = d.u8()
	if !d.bad && h.Suite != Suite {
		return Header{}, refuse(RefusedAlgorithm, "")
	}
	h.From, h.To = d.region(), d.region()
	h.Epoch = d.u64()
	d.readInto(h.ParcelID[:])
	h.Time = time.UnixMicro(int64(d.u64())).UTC()
	h.SignKey, h.SealKey = d.keyID(), d.keyID()
	h.Ack = Ack{Epoch: d.u64(), Number: d.u64()}
	d.readInto(h.Ack.Chain[:])
	h.Count = d.u32()
	d.readInto(h.Root[:])
	h.Protocol = d.u16()
	if !d.isComplete() || !validTime(h.Time) || h.SignKey == "" || h.Count > ParcelMessagesMax ||
		(h.Count == 0) != (h.Root == [HashSize]byte{}) {
		return Header{}, refuse(RefusedMalformed, "header")
	}
	return h, nil
}

// validTime reports whether t is between 1970 and 9999, so that it has one representation both in microseconds and in
// RFC 3339.
func validTime(t time.Time) bool { return t.Unix() > 0 && t.Year() <= 9999 }

// encodeMessages encodes the content of a parcel before encryption. The number of messages is stored in the header.
func encodeMessages(messages []Message) []byte {
	size := 0
	for i := range messages {
		size += messageSize(&messages[i])
	}
	b := make([]byte, 0, size)
	for i := range messages {
		m := &messages[i]
		b = append(b, byte(m.Class))
		if m.Class == Numbered {
			b = binary.BigEndian.AppendUint64(b, m.Number)
			b = append(b, m.Chain[:]...)
		} else {
			b = append(b, m.ID[:]...)
		}
		b = append(b, m.Salt[:]...)
		b = appendBytes32(b, m.Body)
		b = appendBytes16(b, m.Persons)
		if len(m.Persons) > 0 {
			b = append(b, m.PersonsSalt[:]...)
		}
	}
	return b
}

// messageSize returns the number of bytes that encodeMessages writes for m.
func messageSize(m *Message) int {
	n := 1 + SaltSize + 4 + len(m.Body) + 2 + len(m.Persons)
	if m.Class == Numbered {
		n += 8 + HashSize
	} else {
		n += IDSize
	}
	if len(m.Persons) > 0 {
		n += SaltSize
	}
	return n
}

// decodeMessages reads exactly count messages. Their bytes share memory with raw. Each PersonsDigest is computed with
// h.
func decodeMessages(h Hash, raw []byte, count uint32) ([]Message, error) {
	d := decoder{b: raw}
	out := make([]Message, 0, min(count, ParcelMessagesMax))
	total := 0
	for range count {
		m := decodeMessage(&d)
		if d.bad {
			return nil, refuse(RefusedMalformed, "content")
		}
		if len(m.Persons) > 0 {
			m.PersonsDigest = PersonsDigest(h, m.PersonsSalt, m.Persons)
		}
		total += len(m.Body) + len(m.Persons)
		out = append(out, m)
	}
	if !d.isComplete() || (total > ParcelBytesMax && count > 1) {
		return nil, refuse(RefusedMalformed, "content")
	}
	return out, nil
}

func decodeMessage(d *decoder) Message {
	m := Message{Class: Class(d.u8())}
	switch m.Class {
	case Numbered:
		m.Number = d.u64()
		d.readInto(m.Chain[:])
		d.bad = d.bad || m.Number == 0
	case Query, Answer:
		d.readInto(m.ID[:])
	default:
		d.bad = true
	}
	d.readInto(m.Salt[:])
	m.Body = d.bytes32(BodyMax)
	if m.Persons = d.bytes16(PersonsMax); len(m.Persons) > 0 {
		d.readInto(m.PersonsSalt[:])
	} else {
		m.Persons = nil
	}
	return m
}

// envelope is a parcel as a bus record: u32 ‖ header, u16 ‖ signature, u16 ‖ wrapped key, u32 ‖ encrypted content.
type envelope struct {
	header, signature, wrapped, sealed []byte
}

func (e *envelope) encode() []byte {
	b := make([]byte, 0, 12+len(e.header)+len(e.signature)+len(e.wrapped)+len(e.sealed))
	b = appendBytes32(b, e.header)
	b = appendBytes16(b, e.signature)
	b = appendBytes16(b, e.wrapped)
	return appendBytes32(b, e.sealed)
}

// headerMax is the maximum size of a header in bytes. The fixed part has 133 bytes.
const headerMax = 133 + 2*(1+keyIDMax)

func decodeEnvelope(record []byte) (envelope, error) {
	d := decoder{b: record}
	// A later version may change everything after the length and the version.
	if len(record) >= 6 && binary.BigEndian.Uint16(record[4:]) != Version {
		return envelope{}, refuse(RefusedVersion, "")
	}
	e := envelope{
		header:    d.bytes32(headerMax),
		signature: d.bytes16(signatureMax),
		wrapped:   d.bytes16(wrappedMax),
		sealed:    d.bytes32(RecordMax),
	}
	if len(record) > RecordMax || !d.isComplete() || len(e.signature) == 0 {
		return envelope{}, refuse(RefusedMalformed, "record")
	}
	return e, nil
}

// EncodeProof returns the canonical binary form of a proof, for evidence and for messages that contain a proof (a
// ticket). It returns nil for a proof that could not be decoded again, for example because a field is too large.
func EncodeProof(p Proof) []byte {
	if !validProof(&p) {
		return nil
	}
	b := make([]byte, 0, 256+len(p.Header)+len(p.Signature)+len(p.Path)*HashSize+len(p.Body))
	b = appendBytes16(b, p.Header)
	b = appendBytes16(b, p.Signature)
	b = binary.BigEndian.AppendUint32(b, p.Index)
	b = binary.BigEndian.AppendUint32(b, p.Count)
	b = append(b, uint8(len(p.Path)))
	for i := range p.Path {
		b = append(b, p.Path[i][:]...)
	}
	b = append(b, byte(p.Class))
	b = binary.BigEndian.AppendUint64(b, p.Number)
	b = append(b, p.Chain[:]...)
	b = append(b, p.ID[:]...)
	b = append(b, p.Salt[:]...)
	b = appendBytes32(b, p.Body)
	b = append(b, p.PersonsSalt[:]...)
	return append(b, p.PersonsDigest[:]...)
}

// DecodeProof parses the output of EncodeProof. It is strict, enforces the size limits, and rejects trailing bytes. It
// checks the format but never the signature (see VerifyProof). The result shares memory with b. Error: *RefusedError
// with RefusedMalformed.
func DecodeProof(b []byte) (Proof, error) {
	var p Proof
	d := decoder{b: b}
	p.Header, p.Signature = d.bytes16(headerMax), d.bytes16(signatureMax)
	p.Index, p.Count = d.u32(), d.u32()
	nodes := int(d.u8())
	if nodes > pathMax {
		return Proof{}, refuse(RefusedMalformed, "proof")
	}
	p.Path = make([][HashSize]byte, nodes)
	for i := range p.Path {
		d.readInto(p.Path[i][:])
	}
	p.Class, p.Number = Class(d.u8()), d.u64()
	d.readInto(p.Chain[:])
	d.readInto(p.ID[:])
	d.readInto(p.Salt[:])
	p.Body = d.bytes32(BodyMax)
	d.readInto(p.PersonsSalt[:])
	d.readInto(p.PersonsDigest[:])
	if !d.isComplete() || !validProof(&p) {
		return Proof{}, refuse(RefusedMalformed, "proof")
	}
	return p, nil
}

// validProof checks the limits of a proof, and the rules that also apply to a message in a parcel.
func validProof(p *Proof) bool {
	m := p.message()
	return len(p.Header) > 0 && len(p.Header) <= headerMax &&
		len(p.Signature) > 0 && len(p.Signature) <= signatureMax &&
		len(p.Path) <= pathMax && p.Count <= ParcelMessagesMax && p.Index < p.Count &&
		validShape(&m) && (p.PersonsDigest != [HashSize]byte{} || p.PersonsSalt == [SaltSize]byte{})
}

func (p Proof) message() Message {
	return Message{
		Class: p.Class, Number: p.Number, Chain: p.Chain, ID: p.ID, Salt: p.Salt, Body: p.Body,
		PersonsSalt: p.PersonsSalt, PersonsDigest: p.PersonsDigest,
	}
}

// validShape reports whether the class is known, only the fields of that class are set, and the body is within its
// limit.
func validShape(m *Message) bool {
	if len(m.Body) > BodyMax {
		return false
	}
	switch m.Class {
	case Numbered:
		return m.Number > 0 && m.ID == [IDSize]byte{}
	case Query, Answer:
		return m.Number == 0 && m.Chain == [HashSize]byte{}
	default:
		return false
	}
}

func refuse(why Refusal, detail string) error { return &RefusedError{Why: why, Detail: detail} }
