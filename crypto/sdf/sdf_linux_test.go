//go:build integration

package sdf_test

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/sdf"
	"gongji/crypto/sdf/sdftest"
	"gongji/crypto/sm/emm"
)

var (
	otherLibrary = flag.String("library", "",
		"run TestDeviceContract with this library: a test device with KEK 1, key pairs 1 to 4 and the PIN "+sdftest.PIN)
	otherDecrypt = flag.String("decrypt", sdf.DecryptSoftware, "the setting decrypt for -library")
)

func TestDeviceContract(t *testing.T) {
	type variant struct{ defines, decrypt string }
	variants := map[string]variant{
		"2012": {"ONLY_WRAP=SM4_ECB", sdf.DecryptSoftware},
		"2023": {"ONLY_WRAP=SM4_CBC DECRYPT_INDEX_ALG", sdf.DecryptIndexAlg},
	}
	if *otherLibrary != "" {
		variants = map[string]variant{"other": {"", *otherDecrypt}}
	}
	for name, v := range variants {
		t.Run(name, func(t *testing.T) {
			library := cmp.Or(*otherLibrary, sdftest.Build(t, strings.Fields(v.defines)...))
			cryptotest.RunKeeperContract(t, emm.New(), func(t *testing.T) crypto.KeyKeeper {
				t.Helper()
				s := newSite(t, library)
				s.conf.Decrypt = v.decrypt
				return s.serve(4).keys
			})
		})
	}
}

func TestConfiguredWrapModeIsKept(t *testing.T) {
	s := newSite(t, sdftest.Build(t, "ONLY_WRAP=SM4_ECB"))
	s.conf.Algorithms.KEK = 0x402
	expect(t, second(s.open()), crypto.ErrAway, "algorithms.kek")
	s.conf.Algorithms.KEK, s.conf.KEKIndex = 0, 9
	expect(t, second(s.open()), crypto.ErrAway, "in CBC mode", "in ECB mode", "kek_index 9")
}

func TestDeviceOutages(t *testing.T) {
	s := newSite(t, sdftest.Build(t, "DECRYPT_ALG_INDEX"))
	s.conf.Decrypt = sdf.DecryptAlgIndex
	operations := s.serve(1).operations()
	for fault, failing := range map[string]string{
		"lost": "unwrap verify open sign seal token", "bad-signature": "sign", "bad-cipher": "open seal token",
	} {
		s.write("fault", fault)
		for name := range strings.FieldsSeq(failing) {
			expect(t, operations[name](), crypto.ErrAway, s.conf.Library, "testsdf 0001")
		}
		await(t, fault, func() bool { return s.keys.Health() != nil })
		expect(t, s.keys.Health(), crypto.ErrAway, s.conf.Library)
		s.write("fault", "")
		await(t, "the end of "+fault, func() bool { return s.keys.Health() == nil })
		for _, operation := range operations {
			expect(t, operation(), nil)
		}
	}
}

func TestHungDevice(t *testing.T) {
	s := newSite(t, sdftest.Build(t, "DECRYPT_INDEX"))
	s.conf.Decrypt, s.conf.Sessions, s.conf.Timeout = sdf.DecryptIndex, 2, 3*time.Second
	operations := s.serve(1).operations()
	s.write("fault", "hang")
	results := make(chan error)
	for _, operation := range operations {
		go func() { results <- operation() }()
	}
	for range operations {
		expect(t, <-results, crypto.ErrAway, s.conf.Library, "timeout")
	}
	expect(t, <-s.watched, crypto.ErrAway, s.conf.Library, "all sessions hang")
	// The input checks come before the device.
	expect(t, second(s.keys.Unwrap(must(s.keys.Current(crypto.UseDecrypt)), []byte{0x30, 0})), crypto.ErrOpen)
	expect(t, second(s.keys.Open(must(s.keys.Current(crypto.UseData)), []byte{2}, nil)), crypto.ErrOpen)
	expect(t, s.keys.Verify(make([]byte, crypto.PublicSize), []byte("m"), nil), crypto.ErrSignature)
}

func TestChangedPINIsTriedOnce(t *testing.T) {
	s := newSite(t, sdftest.Build(t)).serve(2)
	ids := []string{must(s.keys.Generate(crypto.UseSign)), must(s.keys.Generate(crypto.UseSign))}
	s.write("fault", "lost")
	await(t, "the outage", func() bool { return s.keys.Health() != nil })
	s.write("pin", "the new PIN")
	s.write("fault", "")
	await(t, "the device", func() bool { return s.keys.Health() == nil })
	var signers sync.WaitGroup
	for i := range 32 {
		signers.Go(func() { _, _ = s.keys.Sign(ids[i%2], []byte("m")) })
	}
	signers.Wait()
	await(t, "the report", func() bool { return s.keys.Health() != nil })
	expect(t, s.keys.Health(), crypto.ErrAway, "rejected the PIN")
	expect(t, second(s.open()), sdf.ErrSetup, "rejected the PIN") // A restart does not try it either.
	s.write("device-pin", "the new PIN")
	await(t, "the new PIN", func() bool { return s.keys.Health() == nil })
	expect(t, second(s.keys.Sign(ids[0], []byte("m"))), nil)
	if n := s.countWrongPINs(); n != 1 {
		t.Errorf("the device has seen %d wrong PINs", n)
	}
}

func TestSparePairs(t *testing.T) {
	s := newSite(t, sdftest.Build(t)).serve(1)
	first := must(s.keys.Generate(crypto.UseSign))
	expect(t, s.keys.Destroy(first, crypto.Order{Who: "an officer", Reason: "stolen"}), nil)
	for range 40 { // A node's retries must not use up the module's hourly limit.
		expect(t, second(s.keys.Generate(crypto.UseSign)), crypto.ErrFull, "gateway-sdf adopt --use sign")
	}
	expect(t, second(s.device.Adopt(crypto.UseSign, 65)), sdf.ErrSetup, "no sign key at index 65")
	expect(t, second(s.device.Adopt(crypto.UseDecrypt, 2)), sdf.ErrSetup, "the setting decrypt")
	spare := must(s.device.Adopt(crypto.UseSign, 2))
	id := must(s.keys.Generate(crypto.UseSign))
	if !bytes.Equal(must(s.keys.Public(id)), spare.Public) {
		t.Error("the new key is not the spare")
	}
	sig := must(s.keys.Sign(id, []byte("m")))
	expect(t, s.keys.Verify(spare.Public, []byte("other"), sig), crypto.ErrSignature)
	s.write("replaced-2", "")
	expect(t, second(s.keys.Sign(id, []byte("m"))), crypto.ErrAway, "another public key at index 2")
	await(t, "the report", func() bool { return s.keys.Health() != nil })
	expect(t, s.keys.Destroy(id, crypto.Order{Who: "an officer", Reason: "lost"}), nil)
	expect(t, s.keys.Health(), nil)
}

func TestMoreKeysThanHandles(t *testing.T) {
	s := newSite(t, sdftest.Build(t))
	s.conf.Sessions = 1
	ring, long := must(s.open()), bytes.Repeat([]byte("identity"), 4000)
	sealed := map[string][]byte{}
	for range 20 {
		id := must(ring.Generate(crypto.UseData))
		sealed[id] = must(ring.Seal(id, long, nil))
	}
	s.conf.KEKIndex = 2 // Each key remembers its own.
	ring = must(s.open())
	for id, value := range sealed {
		if !bytes.Equal(must(ring.Open(id, value, nil)), long) {
			t.Errorf("%s returns other data", id)
		}
	}
	s.write("seed", "another device")
	expect(t, second(s.open()), sdf.ErrSetup, "key-encryption key at index 1")
}

// The file has synthetic keys of the test library's default device. Every later release must open it.
func TestStoredDeviceKeys(t *testing.T) {
	var stored map[string][]byte
	expect(t, json.Unmarshal(must(os.ReadFile("testdata/format15.json")), &stored), nil)
	ring := must(newSite(t, sdftest.Build(t)).open())
	ids := must(ring.CopyIn(stored["copy"], make([]byte, 32)))
	opened := must(ring.Open(must(ring.Current(crypto.UseData)), stored["sealed"], []byte("row")))
	mac := must(ring.MAC(must(ring.Current(crypto.UseToken)), opened))
	if problems := must(ring.Check()).Problems; len(ids) != 5 || !bytes.Equal(mac[:], stored["mac"]) || problems != nil {
		t.Errorf("%v, %q, %v", ids, opened, problems)
	}
}
