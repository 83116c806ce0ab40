package exchange

// This file derives the salts of numbered messages. A salt depends only on the evidence key and the message's place in
// its link, so that it is the same on every resend.

import (
	"encoding/binary"
	"slices"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/fsm/vault"
)

// saltsAhead is how many salts one call derives. It saves most parcels a round trip to a key module.
const saltsAhead = 32

// saltWindow has the salts of consecutive messages to one peer.
type saltWindow struct {
	key          string
	epoch, first uint64
	salts        [][crypto.HashSize]byte
}

// setSalt moves the window if it does not have the salt of m. link is the sender's code followed by the receiver's.
func (w *saltWindow) setSalt(ring crypto.KeyRing, key, link string, epoch uint64, m *federation.Message) error {
	if w.key != key || w.epoch != epoch || m.Number < w.first || m.Number-w.first >= uint64(len(w.salts)) {
		prefix, places := slices.Clip(binary.BigEndian.AppendUint64([]byte(link), epoch)), make([][]byte, saltsAhead)
		for i := range uint64(saltsAhead) {
			places[i] = binary.BigEndian.AppendUint64(prefix, m.Number+i)
		}
		salts, err := vault.MACs(ring, key, places)
		if err != nil {
			return err
		}
		*w = saltWindow{key, epoch, m.Number, salts}
	}
	copy(m.Salt[:], w.salts[m.Number-w.first][:])
	return nil
}
