package postgres

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"math/big"
	"os"
	"path/filepath"
	"testing"
)

// TestChangedAuthority: a new certificate file is a changed connection, and an invalid one is an error.
func TestChangedAuthority(t *testing.T) {
	path := filepath.Join(t.TempDir(), "ca.pem")
	source := &serverSource{o: Options{Connection: "host=127.0.0.1 sslmode=verify-full sslrootcert=" + path}}
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	for _, step := range []struct{ serial, servers int }{{1, 1}, {1, 0}, {0, 0}, {2, 1}} {
		template := &x509.Certificate{SerialNumber: big.NewInt(int64(step.serial))}
		der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
		text := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
		if step.serial == 0 {
			text = text[:len(text)/2]
		}
		if err = errors.Join(err, os.WriteFile(path, text, 0o600)); err != nil {
			t.Fatal(err)
		}
		if servers, failed := source.read(); len(servers) != step.servers || (failed != nil) != (step.serial == 0) {
			t.Errorf("certificate %d: %d servers, %v", step.serial, len(servers), failed)
		}
	}
}
