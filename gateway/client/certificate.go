package client

// This file keeps a platform's client certificate renewed.

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"
)

const (
	certificatePath = "/v1/certificate"
	headerExpires   = "Gongji-Certificate-Expires"
	renewEvery      = time.Hour // between automatic attempts
)

// PlatformCertificate is the client certificate that a platform should use.
type PlatformCertificate struct {
	Certificate string `json:"certificate"` // PEM: the platform's certificate, followed by those of its CAs
	CA          string `json:"ca"`          // PEM: the CAs of the region's nodes
	NotAfter    string `json:"not_after"`
	Renewed     bool   `json:"renewed"` // it replaces the certificate of the connection
}

// PlatformTLSKey requests a certificate on the admin API.
type PlatformTLSKey struct {
	TLSPublic []byte `json:"tls_public"` // a DER-encoded SubjectPublicKeyInfo
}

// CertificateFiles are the PEM files of a platform's TLS. The client must be able to write to the folder of Cert.
type CertificateFiles struct {
	Cert, Key string
	CA        string // of the nodes; empty: those of Options.HTTP, or the system's. The client never changes this file.
	// Manual switches the automatic renewal off. Otherwise, once half of the certificate's validity has passed, a call
	// starts RenewCertificate in the background, at most once an hour. That ends within Options.Patience.
	Manual bool
	// Report gets the result of each automatic renewal. It may be nil.
	Report func(PlatformCertificate, error)
}

// certifiedTransport connects with the newest certificate.
type certifiedTransport struct {
	files    CertificateFiles
	base     *http.Transport
	current  atomic.Pointer[http.Transport]
	triedAt  atomic.Int64 // Unix time
	renewing chan struct{}
}

// useCertificate keeps the settings of a given transport, including those of TLS.
func (c *Client) useCertificate(files CertificateFiles) error {
	given := c.http.Transport
	if given == nil {
		given = http.DefaultTransport
	}
	base, ok := given.(*http.Transport)
	if !ok {
		return errors.New("a certificate needs an *http.Transport")
	}
	t := &certifiedTransport{files: files, base: base.Clone(), renewing: make(chan struct{}, 1)}
	if t.base.TLSClientConfig == nil {
		t.base.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS13}
	}
	config := t.base.TLSClientConfig
	config.GetClientCertificate, config.ClientSessionCache = nil, nil // either would keep an old certificate
	if config.Time == nil {
		config.Time = c.clock
	}
	if files.CA != "" {
		text, err := os.ReadFile(files.CA)
		if config.RootCAs = x509.NewCertPool(); !config.RootCAs.AppendCertsFromPEM(text) {
			return errors.Join(fmt.Errorf("%s has no PEM certificate", files.CA), err)
		}
	}
	c.certified, c.http.Transport = t, t
	return t.load()
}

// RoundTrip implements http.RoundTripper.
func (t *certifiedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return t.current.Load().RoundTrip(r)
}

// CloseIdleConnections is for http.Client.
func (t *certifiedTransport) CloseIdleConnections() { t.current.Load().CloseIdleConnections() }

func (t *certifiedTransport) leaf() *x509.Certificate {
	return t.current.Load().TLSClientConfig.Certificates[0].Leaf
}

// load reads the files. If the certificate has changed, later requests use new connections.
func (t *certifiedTransport) load() error {
	pair, err := tls.LoadX509KeyPair(t.files.Cert, t.files.Key)
	if err != nil || t.current.Load() != nil && pair.Leaf.Equal(t.leaf()) {
		return err
	}
	next := t.base.Clone()
	next.TLSClientConfig.Certificates = []tls.Certificate{pair}
	if old := t.current.Swap(next); old != nil {
		old.CloseIdleConnections()
	}
	return nil
}

// store checks a renewed certificate, and replaces the file in one step.
func (t *certifiedTransport) store(text []byte) error {
	key, err := os.ReadFile(t.files.Key)
	if err != nil {
		return err
	}
	defer clear(key)
	pair, err := tls.X509KeyPair(text, key)
	if err != nil || !pair.Leaf.NotAfter.After(t.leaf().NotAfter) {
		return fmt.Errorf("%w: the certificate is for another key, or expires no later", ErrAnswer)
	}
	path, err := filepath.EvalSymlinks(t.files.Cert)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(filepath.Clean(path))
	info, failed := os.Stat(path)
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	if bytes.Contains(old, []byte("PRIVATE KEY")) {
		return errors.New("the file also contains a private key: store the key in a separate file")
	}
	f, err := os.CreateTemp(filepath.Dir(path), "."+filepath.Base(path)+".*")
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, f.Chmod(info.Mode().Perm()), f.Sync(), f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return t.load()
}

// Certificate returns the certificate that the platform should use, and stores nothing.
func (c *Client) Certificate(ctx context.Context) (PlatformCertificate, error) {
	return get[PlatformCertificate](ctx, c, certificatePath)
}

// RenewCertificate reads the files of Options.Certificate again, and calls Certificate. It checks that a renewed
// certificate is for the same key, replaces the file atomically, and uses it for all later requests. The region renews
// a certificate only after half of its validity, so the call may be made at any time.
func (c *Client) RenewCertificate(ctx context.Context) (PlatformCertificate, error) {
	t := c.certified
	if t == nil {
		return PlatformCertificate{}, fmt.Errorf("%w: no certificate files", ErrOptions)
	}
	select {
	case t.renewing <- struct{}{}:
		defer func() { <-t.renewing }()
	case <-ctx.Done():
		return PlatformCertificate{}, errors.Join(ErrUnanswered, ctx.Err())
	}
	if err := t.load(); err != nil {
		return PlatformCertificate{}, fmt.Errorf("client: read the certificate: %w", err)
	}
	got, err := c.Certificate(ctx)
	if err != nil || !got.Renewed {
		return got, err
	}
	if err = t.store([]byte(got.Certificate)); err != nil {
		return PlatformCertificate{}, fmt.Errorf("client: store %s: %w", t.files.Cert, err)
	}
	c.expires.Store(nil)
	return got, nil
}

// renewIfDue never delays the call that it accompanies.
func (c *Client) renewIfDue(ctx context.Context, path string) {
	t := c.certified
	if t == nil || t.files.Manual || path == certificatePath {
		return
	}
	leaf, now, tried := t.leaf(), c.clock(), t.triedAt.Load()
	if leaf.NotAfter.Sub(now) >= now.Sub(leaf.NotBefore) || now.Sub(time.Unix(tried, 0)).Abs() < renewEvery ||
		!t.triedAt.CompareAndSwap(tried, now.Unix()) {
		return
	}
	go func() {
		if got, err := c.RenewCertificate(context.WithoutCancel(ctx)); t.files.Report != nil {
			t.files.Report(got, err)
		}
	}()
}

// CertificateExpiry returns when the client certificate expires, if the last response has warned of that. A region
// warns during the last 60 days.
func (c *Client) CertificateExpiry() (time.Time, bool) {
	if at := c.expires.Load(); at != nil {
		return *at, true
	}
	return time.Time{}, false
}

func (c *Client) noteExpiry(h http.Header) {
	var expires *time.Time
	if text := h.Get(headerExpires); text != "" {
		if at, err := time.Parse(time.RFC3339, text); err == nil {
			expires = &at
		}
	}
	c.expires.Store(expires)
}
