package command_test

import (
	"encoding/pem"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

// testPKI has the files of a test federation: a root, an authority and a region, each with its own folder of keys.
type testPKI struct {
	t   *testing.T
	dir string
}

func (k testPKI) path(parts ...string) string {
	return filepath.Join(append([]string{k.dir}, parts...)...)
}

// makeRing makes a key folder.
func (k testPKI) makeRing(name string, uses ...crypto.Use) {
	k.t.Helper()
	kek, err := keyfile.CreateKEK(k.path(name + ".kek"))
	if err != nil {
		k.t.Fatal(err)
	}
	ring, err := keyfile.Open(k.path(name), kek, emm.New())
	if err != nil {
		k.t.Fatal(err)
	}
	for _, use := range uses {
		if _, err = ring.Generate(use); err != nil {
			k.t.Fatal(err)
		}
	}
	if err = ring.Close(); err != nil {
		k.t.Fatal(err)
	}
}

// must runs a command that must succeed.
func (k testPKI) must(args ...string) string {
	k.t.Helper()
	out, errs, err := run(k.t, append([]string{"cert"}, args...)...)
	if err != nil {
		k.t.Fatalf("cert %v: %v\n%s%s", args, err, out, errs)
	}
	return out
}

// mustFail runs a command that must fail with a certain reason.
func (k testPKI) mustFail(why string, args ...string) {
	k.t.Helper()
	out, errs, err := run(k.t, append([]string{"cert"}, args...)...)
	if err == nil || !strings.Contains(errs+err.Error(), why) {
		k.t.Errorf("cert %v: %v, want %q\n%s%s", args, err, why, out, errs)
	}
}

func (k testPKI) with(name string, args ...string) []string {
	return append(args, "--keys", k.path(name), "--kek-file", k.path(name+".kek"))
}

func newPKI(t *testing.T) testPKI {
	t.Helper()
	k := testPKI{t: t, dir: t.TempDir()}
	k.makeRing("root")
	k.makeRing("ca", crypto.UseSign)
	k.makeRing("region", crypto.UseSign, crypto.UseDecrypt)
	k.must(k.with("root", "root", "--name", "Pilot Root", "--out", k.path("root.pem"))...)
	k.must(k.with("ca", "csr", "--authority", "Pilot Regions", "--out", k.path("ca.csr"))...)
	k.must(k.with("root", "issue", "--ca", k.path("root.pem"), "--authority", "--days", "3650", "--out",
		k.dir, k.path("ca.csr"))...)
	k.must(k.with("region", "csr", "--region", "350100", "--organization", "福州医保", "--out", k.path("region.csr"))...)
	k.must(k.with("ca", "issue", "--ca", k.path("authority.pem"), "--region", "350100", "--out", k.dir,
		k.path("region.csr"))...)
	return k
}

// TestCert: the command line makes a federation's certificates from the root to a revocation.
func TestCert(t *testing.T) {
	t.Parallel()
	k := newPKI(t)
	sign, seal := k.path("350100-sign.pem"), k.path("350100-seal.pem")
	trusted := []string{"check", "--ca", k.path("root.pem"), "--ca", k.path("authority.pem")}
	out := k.must(append(trusted, "--region", "350100", sign, seal)...)
	if !strings.Contains(out, "for sign") || !strings.Contains(out, "for seal") {
		t.Error(out)
	}
	k.mustFail("usage", append(trusted, "--use", "seal", sign)...)
	k.mustFail("subject", append(trusted, "--region", "110000", sign)...)
	k.mustFail("validity", append(trusted, "--at", "2040-01-01T00:00:00Z", sign)...)
	k.mustFail("issuer_unknown", "check", "--ca", k.path("root.pem"), sign)

	list := []string{"--ca", k.path("authority.pem"), "--list", k.path("ca.crl")}
	k.must(k.with("ca", append([]string{"crl"}, list...)...)...)
	k.must(append(trusted, "--crl", k.path("ca.crl"), sign, seal)...)
	revoke := k.with("ca", append([]string{"revoke", "--certificate", sign, "--reason", "key_compromise"}, list...)...)
	k.must(revoke...)
	k.mustFail("revoked", append(trusted, "--crl", k.path("ca.crl"), sign)...)
	k.must(append(trusted, "--crl", k.path("ca.crl"), seal)...)
	k.mustFail("already", revoke...)
	shown := k.must("show", sign, k.path("region.csr"), k.path("ca.crl"))
	if !strings.Contains(shown, "list 2 of") || !strings.Contains(shown, "reason code 1") ||
		!strings.Contains(shown, "350100") {
		t.Error(shown)
	}
}

// TestCertRefuses: a wrong command changes nothing, and says what to do.
func TestCertRefuses(t *testing.T) {
	t.Parallel()
	k := newPKI(t)
	k.mustFail("already exists", k.with("root", "root", "--name", "x", "--out", k.path("root.pem"))...)
	k.mustFail("must match it", k.with("ca", "issue", "--ca", k.path("authority.pem"), "--region", "110000",
		"--out", k.dir, k.path("region.csr"))...)
	k.mustFail("does not contain the private key",
		k.with("region", "issue", "--ca", k.path("authority.pem"), "--region", "350100",
			"--out", k.dir, k.path("region.csr"))...)
	k.mustFail("--region", k.with("region", "csr", "--region", "3501", "--out", k.path("x"))...)
	k.mustFail("no encryption key", k.with("ca", "csr", "--region", "350100", "--out", k.path("x"))...)
	k.mustFail("--kek-file", "csr", "--keys", k.path("region"), "--region", "350100", "--out", k.path("x"))
	notes := k.path("notes.txt")
	if err := os.WriteFile(notes, []byte("no certificate\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	k.mustFail("contains no", "show", notes)
	k.mustFail("--days", k.with("ca", "crl", "--ca", k.path("authority.pem"), "--list", k.path("x"), "--days", "0")...)
	k.must(k.with("ca", "crl", "--ca", k.path("authority.pem"), "--list", k.path("ca.crl"))...)
	k.mustFail("was not issued by", k.with("root", "crl", "--ca", k.path("root.pem"), "--list", k.path("ca.crl"))...)
}

// TestCertImport: a pair from a key management centre comes into the ring, and its certificate can be issued.
func TestCertImport(t *testing.T) {
	t.Parallel()
	k := newPKI(t)
	suite := emm.New()
	raw, err := os.ReadFile(k.path("region.csr"))
	if err != nil {
		t.Fatal(err)
	}
	block, _ := pem.Decode(raw)
	r, err := cert.ParseRequest(suite, block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := suite.Generate()
	if err != nil {
		t.Fatal(err)
	}
	der, err := cert.Envelope(suite, r.Seal, pair, make([]byte, crypto.KeySize))
	if err != nil {
		t.Fatal(err)
	}
	if err = os.WriteFile(k.path("envelope"), der, 0o600); err != nil {
		t.Fatal(err)
	}
	if out := k.must(k.with("region", "import-key", k.path("envelope"))...); !strings.Contains(out, "decrypt-") {
		t.Error(out)
	}
	if err = os.Mkdir(k.path("kmc"), 0o700); err != nil {
		t.Fatal(err)
	}
	k.must(k.with("ca", "issue", "--ca", k.path("authority.pem"), "--region", "350100", "--seal-key", k.path("envelope"),
		"--out", k.path("kmc"), k.path("region.csr"))...)
	k.mustFail("no key can decrypt", k.with("ca", "import-key", k.path("envelope"))...)
}
