//go:build integration

package sdf_test

import (
	"slices"
	"testing"

	"gongji/crypto"
	"gongji/crypto/sdf"
	"gongji/crypto/sdf/sdftest"
)

// changePIN generates two signing keys, and restarts the device with another PIN. It returns their sorted IDs.
func (s *site) changePIN() []string {
	ids := []string{must(s.keys.Generate(crypto.UseSign)), must(s.keys.Generate(crypto.UseSign))}
	s.write("fault", "lost")
	await(s.t, "the outage", func() bool { return s.keys.Health() != nil })
	s.write("pin", "the new PIN")
	s.write("fault", "")
	await(s.t, "the device", func() bool { return s.keys.Health() == nil })
	slices.Sort(ids)
	return ids
}

// TestRestartDoesNotRetryThePIN: the key that a start loads first need not be the one whose login has failed.
func TestRestartDoesNotRetryThePIN(t *testing.T) {
	s := newSite(t, sdftest.Build(t)).serve(2)
	expect(t, second(s.keys.Sign(s.changePIN()[1], []byte("m"))), crypto.ErrAway, "rejected the PIN")
	expect(t, second(s.open()), sdf.ErrSetup, "rejected the PIN")
	if n := s.countWrongPINs(); n != 1 {
		t.Errorf("the device has seen %d wrong PINs", n)
	}
}

// TestMistypedPINIsTriedOnce: all key pairs have one PIN, so it is not tried for each of them.
func TestMistypedPINIsTriedOnce(t *testing.T) {
	s := newSite(t, sdftest.Build(t)).serve(2)
	ids := s.changePIN()
	s.write("device-pin", "the new PIM")
	for _, id := range ids {
		expect(t, second(s.keys.Sign(id, []byte("m"))), crypto.ErrAway, "rejected the PIN")
	}
	if n := s.countWrongPINs(); n != 1 {
		t.Errorf("the device has seen %d wrong PINs", n)
	}
}

// TestSpareStopsNoRunningModule: the module has tested a spare. It then gets another PIN, and a renewal tries it.
func TestSpareStopsNoRunningModule(t *testing.T) {
	s := newSite(t, sdftest.Build(t)).serve(3)
	ids := s.changePIN()
	for range 2 {
		expect(t, second(s.keys.Generate(crypto.UseSign)), crypto.ErrAway, "spare-sign-3", "rejected the PIN")
	}
	s.write("pin", sdftest.PIN) // The other pairs have kept their PIN.
	expect(t, second(s.keys.Sign(ids[0], []byte("m"))), nil)
	expect(t, second(s.open()), nil)
	if n := s.countWrongPINs(); n != 1 {
		t.Errorf("the device has seen %d wrong PINs", n)
	}
}
