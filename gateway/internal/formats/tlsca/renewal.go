package tlsca

// This file decides when a certificate is renewed.

import (
	"crypto/x509"
	"fmt"
	"time"
)

const day = 24 * time.Hour

// IsHalfSpent reports whether less than half of a certificate's validity is left. A validity above LeafDays counts as
// LeafDays, because Extend keeps the beginning of the first certificate.
func IsHalfSpent(leaf *x509.Certificate, now time.Time) bool {
	return leaf.NotAfter.Sub(now) < min(leaf.NotAfter.Sub(leaf.NotBefore), LeafDays*day)/2
}

// Outlasts reports whether the CA is valid for longer than a certificate, so that a renewal gains time.
func (c CA) Outlasts(leaf *x509.Certificate) bool {
	own, err := ParseChain(c.Certificate)
	return err == nil && own[0].NotAfter.After(leaf.NotAfter)
}

// HasSigned reports whether this CA signed a certificate, and not another CA of the same root.
func (c CA) HasSigned(leaf *x509.Certificate) bool {
	own, err := ParseChain(c.Certificate)
	return err == nil && leaf.CheckSignatureFrom(own[0]) == nil
}

// Extend is Renew that keeps the old validity too, as far as the CA's own covers it. So a node with a wrong clock
// cannot replace a valid certificate with one that the other nodes reject.
func (c CA) Extend(old *x509.Certificate, now time.Time) ([]byte, error) {
	own, err := ParseChain(c.Certificate)
	if err != nil {
		return nil, fmt.Errorf("CA: %w", err)
	}
	from := later(earlier(old.NotBefore, now.Add(-skew)), own[0].NotBefore)
	return c.reissue(old, now, from, later(old.NotAfter, now.AddDate(0, 0, LeafDays)))
}

func earlier(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
