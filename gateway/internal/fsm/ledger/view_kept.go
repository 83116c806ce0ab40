package ledger

// This file reads the messages that a link has kept, for a peer that has lost them.

import (
	"encoding/binary"

	"gongji/federation"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// eachKept visits the records of a link from an epoch and number on, until visit returns false.
func eachKept[T any, P state.Pointer[T]](
	v View, letter byte, from MessagePlace, visit func(epoch, number uint64, kept *T) bool,
) error {
	var failed error
	lo := state.Key(letter, PeerKey(from.Peer, from.Epoch, from.Number))
	v.State.Scan(lo, state.PrefixEnd(state.Key(letter, string(from.Peer))), func(key, value []byte) bool {
		kept, numbers := new(T), key[len(key)-16:]
		failed = record.Decode(value, P(kept))
		return failed == nil && visit(binary.BigEndian.Uint64(numbers), binary.BigEndian.Uint64(numbers[8:]), kept)
	})
	return failed
}

// SentAfter visits the messages that were sent to a peer after a place, acknowledged or not.
func (v View) SentAfter(after MessagePlace, visit func(epoch, number uint64, m *OutMessage) bool) error {
	after.Number++
	return eachKept(v, state.KeyOut, after, visit)
}

// ReceivedAfter visits the messages that were received from a peer after a place, each as an index into its parcel.
func (v View) ReceivedAfter(after MessagePlace, visit func(e *Evidence, index int) bool) error {
	from := after
	from.Number -= min(from.Number, federation.ParcelMessagesMax)
	return eachKept(v, state.KeyEvidence, from, func(epoch, _ uint64, e *Evidence) bool {
		for i := range e.Parcel.Messages {
			if (epoch > after.Epoch || e.Parcel.Messages[i].Number > after.Number) && !visit(e, i) {
				return false
			}
		}
		return true
	})
}
