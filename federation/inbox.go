package federation

// This file defines a region's inbox: its topic, the tag of its records, and the greeting that carries the secret.

import (
	"bytes"
	"crypto/subtle"
)

// InboxPrefix is the prefix of every inbox topic. All members may write to these topics.
const InboxPrefix = "gongji.in."

// Sizes of an inbox record's tag, and of the secret that it is computed with.
const (
	TagSize    = 16
	SecretSize = HashSize
)

// Inbox returns the lane that all members write to, and that only r reads.
func Inbox(r Region) Lane { return Lane{To: r} }

// OfficeInbox returns the lane on which members report to the federation authority. No region has its code, and the
// members' permission to write to all inboxes covers it.
func OfficeInbox() Lane { return Inbox("000000") }

// MAC is the function for tags (HMAC-SM3). It is a parameter because this package imports only the standard library.
type MAC func(key []byte, parts ...[]byte) [HashSize]byte

// TagRecord returns the inbox record of a parcel, which is the tag followed by the parcel. secret is the one that the
// receiver gave this sender. Without a secret, the tag is all zeros.
func TagRecord(mac MAC, secret, parcel []byte) []byte {
	record := make([]byte, TagSize, TagSize+len(parcel))
	if len(secret) > 0 {
		sum := mac(secret, parcel)
		copy(record, sum[:TagSize])
	}
	return append(record, parcel...)
}

// InboxRecord is a record of an inbox. Nothing in it has been verified.
type InboxRecord struct {
	Header Header
	Parcel []byte

	tag []byte
}

// ReadInboxRecord splits a record and decodes its header. The result shares memory with record. Error: *RefusedError.
func ReadInboxRecord(record []byte) (InboxRecord, error) {
	if len(record) < TagSize {
		return InboxRecord{}, refuse(RefusedMalformed, "tag")
	}
	r := InboxRecord{tag: record[:TagSize], Parcel: record[TagSize:]}
	e, err := decodeEnvelope(r.Parcel)
	if err == nil {
		r.Header, err = DecodeHeader(e.header)
	}
	return r, err
}

// HasTag reports whether the record was tagged with secret. A tag only decides whose budget pays for the record. The
// parcel's signature decides whether it is believed.
func (r *InboxRecord) HasTag(mac MAC, secret []byte) bool {
	if len(secret) == 0 {
		return false
	}
	sum := mac(secret, r.Parcel)
	return subtle.ConstantTimeCompare(sum[:TagSize], r.tag) == 1
}

// greetingPrefix starts with a zero byte, which no protobuf message does.
const greetingPrefix = "\x00greeting"

// Greeting returns the body of a message that hands over the secret for the sender's inbox. As a Query it is also a
// probe, and the receiver responds with its own greeting as an Answer.
func Greeting(secret []byte) []byte { return append([]byte(greetingPrefix), secret...) }

// ReadGreeting returns the secret in a body, and whether the body is a greeting.
func ReadGreeting(body []byte) ([]byte, bool) {
	secret, ok := bytes.CutPrefix(body, []byte(greetingPrefix))
	return secret, ok && len(secret) == SecretSize
}
