//go:build integration

package sdf_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sdf"
	"gongji/crypto/sdf/sdftest"
	"gongji/crypto/sm/emm"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func second[T any](_ T, err error) error { return err }

func expect(t *testing.T, err, kind error, words ...string) {
	t.Helper()
	if !errors.Is(err, kind) {
		t.Fatalf("got %v, want %v", err, kind)
	}
	for _, word := range words {
		if !strings.Contains(err.Error(), word) {
			t.Fatalf("%q does not say %q", err, word)
		}
	}
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for limit, tick := time.After(time.Minute), time.Tick(20*time.Millisecond); !done(); {
		select {
		case <-limit:
			t.Fatal("still waiting for " + what)
		case <-tick:
		}
	}
}

// site is a device with its control files, and a key module that uses it.
type site struct {
	t       *testing.T
	dir     string
	conf    sdf.Config
	device  *sdf.Device
	keys    *hsm.Client
	watched chan error
}

func newSite(t *testing.T, library string) *site {
	t.Helper()
	s := &site{t: t, dir: t.TempDir(), conf: sdf.DefaultConfig()}
	t.Setenv(sdftest.EnvDir, s.dir)
	s.conf.Library, s.conf.Timeout = library, 8*time.Second
	s.conf.Keys, s.conf.PINFile = filepath.Join(s.dir, "keys"), filepath.Join(s.dir, "device-pin")
	s.write("device-pin", sdftest.PIN+"\r\n")
	return s
}

func (s *site) write(name, text string) {
	expect(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600), nil)
}

func (s *site) countWrongPINs() int {
	text, _ := os.ReadFile(filepath.Join(s.dir, "pin-failures"))
	return strings.Count(string(text), "\n")
}

// open does what a start of gateway-sdf does.
func (s *site) open() (*keyfile.Ring, error) {
	var err error
	if s.device, err = sdf.Open(s.conf, emm.New()); err != nil {
		return nil, err
	}
	s.t.Cleanup(s.device.Close)
	if _, err = s.device.Check(); err != nil {
		return nil, err
	}
	kek := must(keyfile.RawKEK(make([]byte, keyfile.KEKSize)))
	return keyfile.Open(s.conf.Keys, kek, emm.New(), keyfile.WithDevice(s.device))
}

func (s *site) serve(spares uint32) *site {
	ring, pin := must(s.open()), []byte("a PIN for this test")
	for _, use := range s.device.PairUses() {
		for i := range spares {
			must(s.device.Adopt(use, i+1))
		}
	}
	access := must(hsm.OpenAccess(filepath.Join(s.conf.Keys, hsm.AccessFile), emm.New(), time.Now))
	expect(s.t, errors.Join(access.SetPIN(hsm.RoleUser, pin), access.SetPIN(hsm.RoleOfficer, pin)), nil)
	ctx, stop := context.WithCancel(s.t.Context())
	socket, served, device := filepath.Join(s.dir, "s"), make(chan error), s.device
	listener := must(hsm.Listen(ctx, socket))
	server := must(hsm.NewServer(hsm.Module{Keys: ring, Access: access, Now: time.Now}))
	s.watched = make(chan error, 1)
	go func() { served <- server.Serve(ctx, listener) }()
	go func() {
		s.watched <- device.Watch(ctx, slog.New(slog.DiscardHandler))
		close(s.watched)
	}()
	s.keys = must(hsm.Open(hsm.Options{Socket: socket, PIN: pin, Officer: pin, Suite: emm.New()}))
	s.t.Cleanup(func() {
		s.write("fault", "")
		stop()
		expect(s.t, errors.Join(<-served, <-s.watched, s.keys.Close(), ring.Close()), nil)
	})
	return s
}

// operations generates keys, and returns calls with valid input for them.
func (s *site) operations() map[string]func() error {
	k, m := s.keys, []byte("message")
	sign, data := must(k.Generate(crypto.UseSign)), must(k.Generate(crypto.UseData))
	decrypt := must(k.Generate(crypto.UseDecrypt))
	public, sig, sealed := must(k.Public(sign)), must(k.Sign(sign, m)), must(k.Seal(data, m, m))
	wrapped := must(must(emm.New().Wrapper(must(k.Public(decrypt)))).Wrap(m))
	return map[string]func() error{
		"sign":   func() error { return second(k.Sign(sign, m)) },
		"verify": func() error { return k.Verify(public, m, sig) },
		"seal":   func() error { return second(k.Seal(data, m, m)) },
		"open":   func() error { return second(k.Open(data, sealed, m)) },
		"unwrap": func() error { return second(k.Unwrap(decrypt, wrapped)) },
		"token":  func() error { return second(k.Generate(crypto.UseToken)) },
	}
}
