package command_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/formats/tlsca"
)

func (r *trial) readText(name string) []byte {
	r.t.Helper()
	text, err := os.ReadFile(r.path(name))
	r.check(err)
	return text
}

func TestPlatformRequestKeepsItsKeys(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	const line = "platforms request hospital --out @h"
	first, err := r.want(line, `hospital.request: fingerprint [0-9a-f]{8}-`)
	r.check(err)
	if again, _ := r.want(line); again != first {
		t.Errorf("the second run prints %s", again)
	}
	key := string(r.readText("h/hospital.pem"))
	r.check(os.Remove(r.path("h/hospital.request"))) // as after an interruption
	if r.must(line); string(r.readText("h/hospital.pem")) != key {
		t.Error("the signing key was replaced")
	}
	r.must("platforms request other --out @h")
	r.check(os.WriteFile(r.path("h/hospital.key"), r.readText("h/other.key"), 0o600))
	forged := strings.ReplaceAll(string(r.readText("h/other.request")), "other", "third")
	r.check(os.WriteFile(r.path("h/third.request"), []byte(forged), 0o600))
	for line, why := range map[string]string{
		line: "have changed", "platforms request third --out @h": "not a valid platform request",
		"platforms request ../x --out @h": "invalid or reserved", "platforms check --key @h": "3 requests",
	} {
		if _, err = r.want(line, why); err == nil {
			t.Errorf("%s has succeeded", line)
		}
	}
}

// The node's certificate is from region cert, with a root that allows an online CA.
func TestPlatformCallNeedsOnlyTheFolder(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.must("platforms request hospital --out @h")
	root, err := tlsca.NewRoot("110000 ca", time.Now())
	r.check(err)
	var request struct{ Body papers.PlatformRequest }
	r.check(json.Unmarshal(r.readText("h/hospital.request"), &request))
	csr, err := x509.ParseCertificateRequest(request.Body.CSR)
	r.check(err)
	issued, err := root.Issue(tlsca.Leaf{Name: "hospital", Public: csr.RawSubjectPublicKeyInfo}, time.Now())
	r.check(err)
	r.check(os.Mkdir(r.path("authority"), 0o700))
	for name, text := range map[string][]byte{
		"h/hospital.crt": issued, "h/ca.crt": root.Root, "authority/ca.crt": root.Root, "authority/ca.key": root.Key,
	} {
		r.check(os.WriteFile(r.path(name), text, 0o600))
	}
	r.must("region cert @ bj1 --host 127.0.0.1 --out @bj1")
	pair, err := tls.LoadX509KeyPair(r.path("bj1/node.crt"), r.path("bj1/node.key"))
	r.check(err)
	node := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Gongji-Call", q.Header.Get("Gongji-Call"))
		_, _ = fmt.Fprintf(w, `{"region":"%s %s"}`, q.Header.Get("Gongji-Key"), q.TLS.PeerCertificates[0].Subject)
	}))
	node.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
	node.StartTLS()
	defer node.Close()
	_, err = r.want("platforms call GET /v1/info --key @h --url "+node.URL, "hospital CN=hospital")
	r.check(err)
}
