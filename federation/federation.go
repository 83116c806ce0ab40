// Package federation defines the contract for communication between regions. Messages are delivered exactly once, over
// a bus that may lose, duplicate, delay or reorder records, lose all its data, or be hostile.
//
// A region is a member of a federation. The Directory is the member list, signed by the federation's root keys. It says
// which regions may communicate with each other, and with which keys. Each ordered pair of regions has a link. The
// messages on a link are numbered 1, 2, 3, … and covered by a chained digest. Acknowledgments are cumulative. The
// sender retransmits from the first unacknowledged number until the messages are in the receiver's log (go-back-N).
// Messages that wait for the same peer are sent as one parcel. A parcel is signed once and encrypted once. It has a
// Merkle tree over its messages, so each message can be proven on its own.
//
// This package is deterministic. It uses no clock, no randomness and no I/O. It carries bytes and knows nothing about
// payments. A Sealer provides the cryptography, and a Bus provides the transport. Packages kafkabus and membus
// implement Bus, and the contract test is in federationtest.
package federation

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Limits.
const (
	ParcelMessagesMax = 512       // messages in one parcel
	ParcelBytesMax    = 512 << 10 // bytes of the messages in one parcel (a larger message is sent alone)
	BodyMax           = 64 << 10  // bytes of one message's body
	PersonsMax        = 4 << 10   // bytes of one message's persons
	RecordMax         = 900 << 10 // bytes of one record on the bus
	DirectoryMax      = RecordMax // bytes of a signed directory, which must fit one bus record and one log command
	DirectoryTextMax  = 16 << 20  // bytes of a directory's content before compression
	MembersMax        = 512
	HashSize          = 32
	SaltSize          = 16
	IDSize            = 16
)

// Version is the newest parcel format that this program supports.
const Version = 1

// ProtocolWallet is the first protocol version in which a region also understands the messages about wallet top-ups,
// a beneficiary's summary and life events.
const ProtocolWallet = 4

// ProtocolInbox is the first protocol version in which a region can read an inbox, closes only days with movements, and
// clears by net positions. A member with this protocol in the directory does read its inbox. The gateway
// speaks only this version. The lower ones remain in directories, and in stored links and tickets.
const ProtocolInbox = 5

// Suite identifies the algorithms of a parcel, and is part of the signed data. They are SM2 with SM3 for signatures,
// SM2 for key wrapping, SM4-GCM for the content, and SM3 for trees and chains. There is no other suite and no
// negotiation. A header that names a different suite is rejected.
const Suite = 1

// Limits on a parcel's time, which the receiver compares with its own clock.
const (
	// ClockSkewMax is how far in the future a parcel may be dated. Old parcels are valid. After an outage, a parcel that
	// is hours old is still applied.
	ClockSkewMax = 5 * time.Minute
	// LiveWindow is how far from the current time a parcel may be dated and still show that its sender is running.
	LiveWindow = 30 * time.Second
)

// Region is the six-digit administrative code of a pooling region, such as 110000.
type Region string

// Valid reports whether the code has six digits.
func (r Region) Valid() bool { return len(r) == 6 && strings.Trim(string(r), "0123456789") == "" }

// Lane is one direction between two regions. All lanes to a region share one topic, its Inbox.
type Lane struct{ From, To Region }

// DirectoryTopic is the compacted topic to which the federation authority publishes directories. All members read it,
// and only the authority writes to it.
const DirectoryTopic = "gongji.directory"

// Topic returns the topic of the receiver's inbox, gongji.in.<to>. For the zero Lane it returns DirectoryTopic.
func (l Lane) Topic() string {
	if l == (Lane{}) {
		return DirectoryTopic
	}
	return InboxPrefix + string(l.To)
}

// Record is one record of a lane.
type Record struct {
	Offset int64
	Value  []byte
}

// Errors of a Bus.
var (
	// ErrBus means that the bus was unreachable or did not acknowledge. A published record may or may not have been
	// stored. Publish it again, because links drop duplicates.
	ErrBus = errors.New("federation: the message bus (Kafka) is unavailable")
	// ErrRewound means that the lane now ends before the requested offset, because the bus has lost data. Read again from
	// offset 0. The links drop old messages and request the missing ones.
	ErrRewound = errors.New("federation: the lane ends before the offset")
	// ErrRecordTooLarge means that the record is larger than RecordMax. It was not sent.
	ErrRecordTooLarge = errors.New("federation: record too large")
	// ErrClosed means that the Bus was closed.
	ErrClosed = errors.New("federation: bus closed")
)

// Bus transports records, in one order for each lane. A record may be delivered more than once, or be lost. A Bus is
// safe for concurrent use.
type Bus interface {
	// Publish appends value to the lane and returns once every in-sync replica has it. Errors: ErrBus, ErrRecordTooLarge,
	// ErrClosed, the context's error.
	Publish(ctx context.Context, lane Lane, value []byte) error
	// Fetch returns the records of the lane, starting at offset. If there are none, it waits for at most a second, and
	// longer under a quota. An empty batch is neither an error nor a proof of the lane's end. next is the offset for the
	// next call. If the records at offset have been deleted, Fetch continues at the lane's first remaining record.
	// Errors: ErrRewound, ErrBus, ErrClosed, the context's error.
	Fetch(ctx context.Context, lane Lane, offset int64) (records []Record, next int64, err error)
	// Ready returns nil if the bus is reachable and has the lanes.
	Ready(ctx context.Context, lanes []Lane) error
	// Close releases all resources. Calls in progress fail with ErrClosed or ErrBus.
	Close() error
}

// Pipeline is implemented by a Bus that can have several records of a lane in flight. It is safe for concurrent use.
type Pipeline interface {
	// Send appends value to the lane, behind the records of earlier calls. It returns when the next record may follow,
	// which can be before the bus has confirmed this one. The Bus decides this, and so limits the rate and the number of
	// unconfirmed records. If Send returns nil, done is called once with the result that Publish would have had. The
	// calls for one lane are in order and must not block. They may happen before Send returns. Ending ctx ends the
	// attempts. After an error of the bus, a record may also be stored a second time, ahead of its predecessor. The errors
	// are those of Publish.
	Send(ctx context.Context, lane Lane, value []byte, done func(error)) error
}

// Board distributes directories to all members. It is one topic that is compacted by key, so the newest record of each
// key is kept regardless of its age. Each version has its own key (DirectoryKey). Junk under other keys therefore
// removes no version, and a region that was disconnected finds the versions that it missed. A record may be trusted
// only after ReadDirectory has verified it. A Bus that has such a topic also implements Board. Without a Board,
// directories are distributed as files. A Board is safe for concurrent use.
type Board interface {
	// Post publishes a record under a key, and returns once every in-sync replica has it. A record without a value
	// deletes the key. The errors are those of Publish.
	Post(ctx context.Context, key string, value []byte) error
	// Posted returns the records starting at offset, as Fetch does for a lane. Offsets have gaps where older records of a
	// key were removed. A record without a value means that its key was deleted.
	Posted(ctx context.Context, offset int64) (records []Record, next int64, err error)
}

// DirectoryKey returns the key of a directory version on the Board.
func DirectoryKey(version uint64) string { return fmt.Sprintf("v%020d", version) }

// DirectoriesKept is the number of versions that stay on the Board. The publisher of version n deletes version n -
// DirectoriesKept.
const DirectoriesKept = 64

// Class determines how a message is delivered.
type Class uint8

// The classes. The numbers are wire values and are never reused.
const (
	Numbered Class = 1 // sent on the link, delivered exactly once, changes state
	Query    Class = 2 // not numbered, changes nothing, retried on timeout
	Answer   Class = 3 // the response to a Query, matched by ID
)

// Message is one message between two regions. Its body is opaque to this package.
type Message struct {
	Class  Class
	Number uint64         // on the link, from 1 (0 for Query and Answer)
	Chain  [HashSize]byte // the link's chain at Number (zero for Query and Answer)
	ID     [IDSize]byte   // of a Query and its Answer (zero for Numbered)
	Salt   [SaltSize]byte // of the leaf, so that the digests of sibling leaves reveal nothing
	Body   []byte
	// Persons contains clear-text identities. They exist only in memory and inside an encrypted parcel.
	Persons []byte
	// PersonsSalt and PersonsDigest are a commitment to Persons: digest = H(0x02 ‖ PersonsSalt ‖ Persons). Both are zero
	// if there are no persons.
	PersonsSalt   [SaltSize]byte
	PersonsDigest [HashSize]byte
}

// Ack reports how far the sender of a parcel has applied the reverse link. It is part of the signed header, and the
// chain covers every message up to Number. A signed header is therefore a receipt. It proves that the signer has these
// messages, with this content, in its log.
type Ack struct {
	Epoch  uint64
	Number uint64
	Chain  [HashSize]byte // of the reverse link at Number (zero if Number is 0)
}

// Content is the input for one parcel to one region.
type Content struct {
	To       Region
	Epoch    uint64 // of the sender's link to To
	Ack      Ack
	Time     time.Time
	ParcelID [IDSize]byte
	Protocol uint16    // the highest protocol version that the sender supports
	Messages []Message // at most ParcelMessagesMax (a parcel without messages is only an acknowledgment)
}

// Header is the signed part of a parcel.
type Header struct {
	Version  uint16
	Suite    uint8 // the algorithm suite
	From, To Region
	Epoch    uint64
	ParcelID [IDSize]byte
	Time     time.Time // microseconds
	SignKey  string    // ID of the sender's signing key in the directory
	SealKey  string    // ID of the receiver's encryption key (empty if nothing is encrypted)
	Ack      Ack
	Count    uint32
	Root     [HashSize]byte // Merkle root over the leaves (zero if Count is 0)
	Protocol uint16         // the highest protocol version that the sender supports
}

// Opened is a decrypted parcel that passed every check.
type Opened struct {
	Header    Header
	Raw       []byte // the header's signed bytes, as evidence
	Signature []byte
	Messages  []Message
	Leaves    [][HashSize]byte
}

// Proof shows that a region signed one message, without revealing the other messages of the parcel. It contains the
// header and its signature, the leaf's position and path, and the inputs of the leaf. PersonsDigest takes the place of
// the persons.
type Proof struct {
	Header        []byte // signed bytes
	Signature     []byte
	Index, Count  uint32
	Path          [][HashSize]byte
	Class         Class
	Number        uint64
	Chain         [HashSize]byte
	ID            [IDSize]byte
	Salt          [SaltSize]byte
	Body          []byte
	PersonsSalt   [SaltSize]byte // may be zero (see Blind)
	PersonsDigest [HashSize]byte
}

// Sealer provides the cryptography for parcels and directories. The region's own keys are identified by ID, and public
// keys are those that the directory lists. A Sealer is safe for concurrent use.
type Sealer interface {
	// Hash returns the SM3 digest of the concatenation of parts.
	Hash(parts ...[]byte) [HashSize]byte
	// Sign signs with this region's current signing key and returns that key's ID.
	Sign(message []byte) (keyID string, signature []byte, err error)
	// Verify verifies a signature with a public key. It returns nil, ErrDisagreement, ErrKeysUnavailable, or an opaque
	// error.
	Verify(public, message, signature []byte) error
	// Seal encrypts content with a fresh content key. Only the owner of public can recover that key from wrapped.
	// additional is authenticated.
	Seal(public, content, additional []byte) (wrapped, sealed []byte, err error)
	// Open decrypts the output of Seal with this region's key keyID, or returns ErrKeysUnavailable or an opaque error.
	Open(keyID string, wrapped, sealed, additional []byte) ([]byte, error)
}

// Refusal is the reason why a parcel or directory was rejected. The values are stable, because metrics and the audit
// log use them.
type Refusal string

// The reasons, in the order in which a parcel is checked.
const (
	RefusedMalformed     Refusal = "malformed"
	RefusedVersion       Refusal = "version"
	RefusedAlgorithm     Refusal = "algorithm" // a suite other than Suite
	RefusedSenderUnknown Refusal = "sender_unknown"
	RefusedReflected     Refusal = "reflected"  // this region's own parcel, sent back
	RefusedLane          Refusal = "lane"       // the parcel arrived on another sender's lane
	RefusedDowngrade     Refusal = "downgrade"  // a lower protocol than the directory announces for the sender
	RefusedClockSkew     Refusal = "clock_skew" // dated more than ClockSkewMax ahead
	RefusedReplayed      Refusal = "replayed"   // this parcel was already accepted
	RefusedKeyUnknown    Refusal = "key_unknown"
	RefusedKeyRevoked    Refusal = "key_revoked"
	RefusedKeyNotYet     Refusal = "key_not_yet_valid"
	RefusedKeyExpired    Refusal = "key_expired"
	RefusedSignature     Refusal = "signature"
	RefusedDisagreement  Refusal = "signature_disagreement" // see ErrDisagreement
	// RefusedRecipient means that the parcel is signed for another region, or encrypted to a key that does not belong to
	// this region.
	RefusedRecipient   Refusal = "recipient"
	RefusedEpoch       Refusal = "epoch" // the link's epoch has ended
	RefusedSeal        Refusal = "seal"
	RefusedRoot        Refusal = "root"
	RefusedProof       Refusal = "proof"
	RefusedDirExpired  Refusal = "directory_expired"
	RefusedDirOlder    Refusal = "directory_older"
	RefusedDirUnsigned Refusal = "directory_unsigned"
	RefusedDirForked   Refusal = "directory_forked"
)

// ErrDisagreement is returned by a Sealer whose two engines disagree on a signature. It is unknown which engine is
// wrong. The signed data is neither accepted nor permanently rejected. It is not acknowledged, so it is sent again.
var ErrDisagreement = errors.New("federation: the engines disagree on a signature")

// ErrKeysUnavailable is wrapped by a Sealer that cannot reach its keys or its device. It says nothing about the input,
// so the functions that verify parcels, headers and proofs return it instead of a *RefusedError.
var ErrKeysUnavailable = errors.New("federation: this region's keys are unavailable")

// RefusedError is an error with a Refusal. Detail never contains personal data or key material.
type RefusedError struct {
	Why    Refusal
	Detail string
}

// Error returns a message with the reason and the detail.
func (e *RefusedError) Error() string {
	if e.Detail == "" {
		return "federation: refused: " + string(e.Why)
	}
	return "federation: refused: " + string(e.Why) + ": " + e.Detail
}
