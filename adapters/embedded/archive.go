package embedded

// This file names the keys of a Book's records, so that the owner of the state can move old ones to an archive.
//
// A Book treats a reference whose record has left as unknown. The owner must therefore put the record back before it
// uses that reference again. Balances do not depend on records that have left, because each account stores its own.

import (
	"encoding/binary"

	"gongji/adapters"
)

// HoldKey returns the key of the record of a hold. The reference must be valid.
func (b *Book) HoldKey(ref string) []byte { return appendName([]byte{b.prefix, keyHold}, ref) }

// RefundKey returns the key of the record of a refund. The reference must be valid.
func (b *Book) RefundKey(ref string) []byte { return appendName([]byte{b.prefix, keyRefund}, ref) }

// PostingKey returns the key of the record of an office entry. The reference must be valid.
func (b *Book) PostingKey(ref string) []byte { return appendName([]byte{b.prefix, keyPosting}, ref) }

// MovementPrefix returns the prefix of the keys of all movements. The keys of one account differ only in their last
// eight bytes, and are in the order of time.
func (b *Book) MovementPrefix() []byte { return []byte{b.prefix, keyMovement} }

// DecodeMovement decodes a record under MovementPrefix, or returns ErrCorrupt.
func (b *Book) DecodeMovement(key, value []byte) (adapters.Movement, error) {
	if len(key) < len(b.MovementPrefix())+8 {
		return adapters.Movement{}, corruptError("movement", "key")
	}
	return decodeMovement(binary.BigEndian.Uint64(key[len(key)-8:]), value)
}
