package client_test

import (
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/client"
)

func readVector(t *testing.T) map[string]string {
	t.Helper()
	var v map[string]string
	data, err := os.ReadFile("testdata/signing.json")
	if err = errors.Join(err, json.Unmarshal(data, &v)); err != nil {
		t.Fatal(err)
	}
	return v
}

// TestVector: the vector holds, and the client signs the same text, but for its own time, nonce and body.
func TestVector(t *testing.T) {
	t.Parallel()
	v, suite := readVector(t), emm.New()
	digest := func(body []byte) string {
		sum := suite.Sum(body)
		return hex.EncodeToString(sum[:])
	}
	d, errHex := hex.DecodeString(v["private_key_hex"])
	key, err := suite.Private(d)
	if err = errors.Join(errHex, err); err != nil {
		t.Fatal(err)
	}
	if base64.StdEncoding.EncodeToString(key.Public()) != v["public_key"] || digest([]byte(v["body"])) != v["body_sm3"] {
		t.Error("the public key or the digest is another one")
	}
	verifier, err := suite.Verifier(key.Public())
	if err != nil {
		t.Fatal(err)
	}
	verify := func(text, signature string) {
		der, err := base64.StdEncoding.DecodeString(signature)
		if err != nil || verifier.Verify([]byte(text), der) != nil {
			t.Errorf("%s is no signature of %q", signature, text)
		}
	}
	verify(v["text"], v["signature"])

	node := httptest.NewServer(echoing(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		own := strings.NewReplacer(
			v["time"], r.Header.Get("Gongji-Time"), v["nonce"], r.Header.Get("Gongji-Nonce"), v["body_sm3"], digest(body))
		verify(own.Replace(v["text"]), r.Header.Get("Gongji-Signature"))
		_, _ = w.Write([]byte("{}"))
	}))
	defer node.Close()
	asks, err := client.New(client.Options{
		Nodes: []string{node.URL}, Hash: func(data []byte) [32]byte { return suite.Sum(data) },
		Sign: func(message []byte) (string, []byte, error) {
			signature, err := key.Sign(message)
			return v["key_id"], signature, err
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err = asks.SearchPayments(t.Context(), client.PaymentSearch{VisitID: "visit-1"}); err != nil {
		t.Fatal(err)
	}
}

// TestVectorOnPages: the pages show this vector.
func TestVectorOnPages(t *testing.T) {
	t.Parallel()
	v := readVector(t)
	for _, name := range []string{"platforms.md", "platforms.zh-CN.md"} {
		page, err := os.ReadFile("../../docs/" + name)
		if err != nil {
			t.Fatal(err)
		}
		for _, field := range []string{"private_key_hex", "public_key", "body", "text", "signature"} {
			if !strings.Contains(string(page), v[field]) {
				t.Errorf("%s does not show the vector's %s", name, field)
			}
		}
	}
}
