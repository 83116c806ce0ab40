//go:build integration

package sdf_test

import (
	"os"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/sdf/sdftest"
)

// TestSpareStopsNoPairAfterARewrite: only a spare has another PIN. The operator follows the error's advice and writes
// the correct PIN to pin_file, and the renewal tries the spare again.
func TestSpareStopsNoPairAfterARewrite(t *testing.T) {
	s := newSite(t, sdftest.Build(t)).serve(3)
	ids := s.changePIN()
	expect(t, second(s.keys.Generate(crypto.UseSign)), crypto.ErrAway, "spare-sign-3", "rejected the PIN")
	s.write("pin", sdftest.PIN) // The library has one PIN, so the test switches it for each pair.
	for range s.conf.Sessions {
		must(s.keys.Sign(ids[0], []byte("m")))
	}
	expect(t, os.Chtimes(s.conf.PINFile, time.Time{}, time.Now().Add(time.Minute)), nil)
	must(s.keys.Sign(ids[0], []byte("m"))) // Its session is still logged in.
	s.write("pin", "the new PIN")
	expect(t, second(s.keys.Generate(crypto.UseSign)), crypto.ErrAway, "spare-sign-3", "rejected the PIN")
	s.write("pin", sdftest.PIN)
	if _, err := s.keys.Sign(ids[1], []byte("m")); err != nil {
		t.Errorf("a pair in use cannot log in: %v", err)
	}
	if _, err := s.open(); err != nil {
		t.Errorf("the module does not start: %v", err)
	}
}
