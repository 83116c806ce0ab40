package servercert_test

import (
	"crypto/tls"
	"crypto/x509"
	"testing"
	"testing/synctest"
	"time"

	"gongji/internal/servercert"
)

// expiringIn returns a chain whose certificates expire in these years.
func expiringIn(years ...int) []*x509.Certificate {
	var chain []*x509.Certificate
	for _, year := range years {
		chain = append(chain, &x509.Certificate{NotAfter: time.Date(year, 1, 1, 0, 0, 0, 0, time.UTC)})
	}
	return chain
}

// TestRenewalsAndInstances: a renewal ends the warning, but a second instance does not hide the first.
func TestRenewalsAndInstances(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		list, config := new(servercert.List), new(tls.Config)
		list.Watch("core", config)
		for i, step := range []struct {
			after       time.Duration
			shown, want int // 0 is no handshake, or no entry
		}{
			{0, 0, 0},
			{0, 2030, 2030},
			{time.Minute, 2031, 2031}, // a renewal
			{time.Minute, 2030, 2030}, // another instance still has the old certificate
			{time.Minute, 2031, 2030},
			{time.Hour, 2031, 2031}, // it has got the new one
			{2 * time.Hour, 0, 0},   // the server was removed
		} {
			time.Sleep(step.after)
			if step.shown != 0 {
				if err := config.VerifyConnection(tls.ConnectionState{PeerCertificates: expiringIn(step.shown)}); err != nil {
					t.Fatal(err)
				}
			}
			got := 0
			list.Each(func(_ string, expires time.Time) { got = expires.Year() })
			if got != step.want {
				t.Errorf("step %d: the certificate expires in %d, want %d", i, got, step.want)
			}
		}
	})
}

// TestOnlyAnOutageCounts: a CA can end a chain early, and neither a spare chain nor an unverified certificate
// stops a connection.
func TestOnlyAnOutageCounts(t *testing.T) {
	t.Parallel()
	chains := [][]*x509.Certificate{expiringIn(2035, 2030), expiringIn(2035, 2032, 2040)}
	if got := servercert.FindExpiry(tls.ConnectionState{VerifiedChains: chains}); got.Year() != 2032 {
		t.Errorf("the connection works until %s, want 2032", got)
	}
	unverified := &tls.Config{InsecureSkipVerify: true}
	if new(servercert.List).Watch("core", unverified); unverified.VerifyConnection != nil {
		t.Error("an unverified certificate is tracked")
	}
}
