package upkeep

import (
	"errors"
	"testing"

	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/cluster/kit"
)

// oneSpare has one pair for signing, and fails at the next step of a renewal.
type oneSpare struct {
	*cryptotest.Device

	public    crypto.Public
	reference []byte
}

func (d oneSpare) NewKey(use crypto.Use, isUsed func(crypto.Public) bool) (crypto.Public, []byte, error) {
	switch {
	case use != crypto.UseSign:
		return nil, nil, crypto.ErrAway
	case isUsed(d.public):
		return nil, nil, crypto.ErrFull
	}
	return d.public, d.reference, nil
}

// TestSpareSurvivesALeaderChange: the next leader continues a renewal that has taken the only spare.
func TestSpareSurvivesALeaderChange(t *testing.T) {
	t.Parallel()
	g, d := keepers{}, oneSpare{Device: cryptotest.NewDevice(emm.New(), "a")}
	d.public, d.reference, _ = d.Device.NewKey(crypto.UseSign, nil)
	ring := func() deviceModule { return deviceModule{keyfile.NewMemory(emm.New(), keyfile.WithDevice(d))} }
	from, to := ring(), ring()
	first, next := g.add(t, "one", from), g.add(t, "two", to)
	if err := first.generateKeys(t.Context(), 1); !errors.Is(err, crypto.ErrAway) {
		t.Fatal(err)
	}
	keys := must(kit.CopyKeys(from))
	must(to.CopyIn(keys.Copied, keys.Secret))
	if err := next.generateKeys(t.Context(), 1); errors.Is(err, crypto.ErrFull) {
		t.Errorf("the renewal needs a second spare: %v", err)
	}
}
