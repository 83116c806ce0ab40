package client_test

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/formats/tlsca"
)

// TestCertificateIsKeptRenewed: the first renewal returns a certificate for another key.
func TestCertificateIsKeptRenewed(t *testing.T) {
	t.Parallel()
	start, dir := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC), t.TempDir()
	var hours, renewals atomic.Int64
	clock := func() time.Time { return start.Add(time.Duration(hours.Load()) * time.Hour) }
	ca, err := tlsca.NewRoot("test", start)
	key, public, _ := tlsca.NewKey()
	_, foreign, _ := tlsca.NewKey()
	issue := func(public []byte) []byte {
		text, _ := ca.Issue(tlsca.Leaf{Name: "h", Hosts: []string{"127.0.0.1"}, Public: public}, clock())
		return text
	}
	pair, failed := tls.X509KeyPair(issue(public), key)
	reports := make(chan error, 9)
	files := &client.CertificateFiles{
		Cert: filepath.Join(dir, "crt"), Key: filepath.Join(dir, "key"), CA: filepath.Join(dir, "ca"),
		Report: func(_ client.PlatformCertificate, err error) { reports <- err },
	}
	err = errors.Join(err, failed, os.WriteFile(files.Cert, issue(public), 0o600), os.WriteFile(files.Key, key, 0o600),
		os.WriteFile(files.CA, ca.Root, 0o600))
	node := httptest.NewUnstartedServer(echoing(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Gongji-Certificate-Expires", client.FormatTime(r.TLS.PeerCertificates[0].NotAfter))
		var answer client.PlatformCertificate
		if r.URL.Path == "/v1/certificate" {
			answer.Renewed, answer.Certificate = true, string(issue([][]byte{public, foreign}[renewals.Add(1)%2]))
		}
		if unsent := json.NewEncoder(w).Encode(answer); unsent != nil {
			t.Error(unsent)
		}
	}))
	node.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequireAnyClientCert}
	node.StartTLS()
	defer node.Close()
	c, failed := client.New(client.Options{Nodes: []string{node.URL}, Clock: clock, Certificate: files})
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	callAt := func(hour int64) time.Time {
		hours.Store(hour)
		if _, unanswered := c.Info(t.Context()); unanswered != nil {
			t.Fatal(unanswered)
		}
		at, _ := c.CertificateExpiry()
		return at
	}
	callAt(300 * 24)
	callAt(400 * 24)
	if err = <-reports; !errors.Is(err, client.ErrAnswer) || !callAt(400*24).Equal(pair.Leaf.NotAfter) {
		t.Fatalf("a certificate for another key: %v", err)
	}
	callAt(401 * 24)
	err = <-reports
	stored, failed := tls.LoadX509KeyPair(files.Cert, files.Key)
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	used := callAt(402 * 24)
	if !used.Equal(stored.Leaf.NotAfter) || !used.After(pair.Leaf.NotAfter) || renewals.Load() != 2 {
		t.Errorf("after %d renewals, it uses a certificate until %s", renewals.Load(), used)
	}
}
