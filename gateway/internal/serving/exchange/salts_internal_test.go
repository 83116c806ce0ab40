package exchange

import (
	"bytes"
	"encoding/binary"
	"testing"

	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
)

// A resend, a new epoch and a rotated key get the salts that every release derives one by one.
func TestSaltWindow(t *testing.T) {
	ring := keyfile.NewMemory(emm.New())
	old, _ := ring.Generate(crypto.UseEvidence)
	next, _ := ring.Generate(crypto.UseEvidence)
	var w saltWindow
	for _, c := range []struct {
		key           string
		epoch, number uint64
	}{{old, 1, 1}, {old, 1, saltsAhead}, {old, 1, saltsAhead + 1}, {old, 1, 7}, {old, 2, 8}, {next, 2, 9}} {
		place := binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, c.epoch), c.number)
		want, _ := ring.MAC(c.key, []byte("110000"), []byte("310000"), place)
		m := federation.Message{Number: c.number}
		if err := w.setSalt(ring, c.key, "110000310000", c.epoch, &m); err != nil || !bytes.HasPrefix(want[:], m.Salt[:]) {
			t.Errorf("%+v: %x, %v", c, m.Salt, err)
		}
	}
}
