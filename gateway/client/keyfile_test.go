package client_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
)

func writeKeyFile(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "key.pem")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// TestLoadKey loads the key of the signing vector, which is in the format of "openssl genpkey".
func TestLoadKey(t *testing.T) {
	t.Parallel()
	v := readVector(t)
	public, errPublic := base64.StdEncoding.DecodeString(v["public_key"])
	verifier, err := emm.New().Verifier(public)
	if err = errors.Join(errPublic, err); err != nil {
		t.Fatal(err)
	}
	for _, lineEnd := range []string{"\n", "\r\n"} {
		file := writeKeyFile(t, strings.ReplaceAll(v["private_key_pem"], "\n", lineEnd))
		sign, failure := client.LoadKey("hospital-1", file)
		if failure != nil {
			t.Fatal(failure)
		}
		keyID, signature, failure := sign([]byte("text"))
		if failure != nil || keyID != "hospital-1" || verifier.Verify([]byte("text"), signature) != nil {
			t.Errorf("key %q has not signed the text: %v", keyID, failure)
		}
	}
}

func TestLoadKeyRejectsOtherFiles(t *testing.T) {
	t.Parallel()
	other, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	private, errPrivate := x509.MarshalPKCS8PrivateKey(other)
	public, errPublic := x509.MarshalPKIXPublicKey(other.Public())
	if err = errors.Join(errPrivate, errPublic); err != nil {
		t.Fatal(err)
	}
	v := readVector(t)
	own, _ := pem.Decode([]byte(v["private_key_pem"]))
	for name, text := range map[string]string{
		"a P-256 key":     encodePEM("PRIVATE KEY", private),
		"a public key":    encodePEM("PUBLIC KEY", public),
		"a truncated key": encodePEM("PRIVATE KEY", own.Bytes[:len(own.Bytes)-1]),
		"a key in hex":    v["private_key_hex"],
		"an empty file":   "",
	} {
		file := writeKeyFile(t, text)
		sign, failure := client.LoadKey("hospital-1", file)
		if sign != nil || !errors.Is(failure, client.ErrOptions) || !strings.Contains(failure.Error(), file) {
			t.Errorf("%s: %v", name, failure)
		}
	}
	_, err = client.LoadKey("hospital-1", filepath.Join(t.TempDir(), "missing.pem"))
	if !errors.Is(err, client.ErrOptions) || !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: %v", err)
	}
}

// TestNoticeCheckDefaults checks that the built-in SM2 and SM3 are used unless the program has its own.
func TestNoticeCheckDefaults(t *testing.T) {
	t.Parallel()
	suite := emm.New()
	key, err := suite.Generate()
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	sent := client.FormatTime(now)
	body := []byte(`{"platform":"hospital","notices":[{"number":7}]}`)
	signature, err := key.Sign(client.NoticeText(sent, suite.Sum(body)))
	if err != nil {
		t.Fatal(err)
	}
	header := http.Header{
		"Gongji-Key": {"region-1"}, "Gongji-Time": {sent},
		"Gongji-Signature": {base64.StdEncoding.EncodeToString(signature)},
	}
	keys := []client.RegionKey{{KeyID: "region-1", Public: base64.StdEncoding.EncodeToString(key.Public())}}
	check := client.NoticeCheck{Platform: "hospital", Keys: client.RegionKeys{Keys: keys}}
	if list, failure := check.Read(header, body, now); failure != nil || len(list.Notices) != 1 {
		t.Errorf("a signed notice: %v, %v", list, failure)
	}
	changed := []byte(strings.Replace(string(body), "7", "8", 1))
	if _, err = check.Read(header, changed, now); !errors.Is(err, client.ErrNotice) {
		t.Errorf("a changed notice: %v", err)
	}
	ownHash := check
	ownHash.Hash = noHash
	ownVerify := check
	ownVerify.Verify = func(_, _, _ []byte) error { return errors.New("the device is unavailable") }
	for _, own := range []client.NoticeCheck{ownHash, ownVerify} {
		if _, err = own.Read(header, body, now); !errors.Is(err, client.ErrNotice) {
			t.Errorf("the program's own function was not used: %v", err)
		}
	}
}
