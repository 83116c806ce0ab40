package cert

// This file checks a certificate up to a trusted root, with the revocation lists of the authorities on the way.

import (
	"bytes"
	"errors"
	"slices"
	"time"

	"gongji/crypto"
)

// Trust is what a federation trusts: its authorities and their revocation lists. It never changes; safe for concurrent
// use. It does not judge whether an authority deserves trust: in the federation, the directory signed by the root says
// so.
type Trust struct {
	suite       crypto.Suite
	authorities []*authority
}

type authority struct {
	*Certificate

	root bool  // signed by itself
	list *List // nil if there is none
}

// NewTrust takes certificates of authorities and revocation lists, in DER. Each list must be signed by one of the
// authorities. A list dated more than five minutes after now is refused. Errors: *RefusedError.
func NewTrust(suite crypto.Suite, authorities, lists [][]byte, now time.Time) (*Trust, error) {
	return newTrust(suite, authorities, lists, now, ParseList)
}

// NewLargeTrust is NewTrust for lists from local files. See ParseLargeList.
func NewLargeTrust(suite crypto.Suite, authorities, lists [][]byte, now time.Time) (*Trust, error) {
	return newTrust(suite, authorities, lists, now, ParseLargeList)
}

type listParser func(der []byte) (*List, error)

func newTrust(suite crypto.Suite, authorities, lists [][]byte, now time.Time, parse listParser) (*Trust, error) {
	if len(authorities) > AuthoritiesMax || len(lists) > ListsMax {
		return nil, refuse(ReasonTooMany, "%d authorities, %d lists", len(authorities), len(lists))
	}
	t := &Trust{suite: suite}
	for i, der := range authorities {
		c, err := Parse(der)
		if err != nil {
			return nil, withPosition(err, "authority", i)
		}
		if c.Use != UseAuthority {
			return nil, refuse(ReasonConstraints, "%s is not a CA certificate", c.Subject)
		}
		if slices.ContainsFunc(t.authorities, func(a *authority) bool { return bytes.Equal(a.Raw, der) }) {
			return nil, refuse(ReasonTwice, "the authority %s is listed twice", c.Subject)
		}
		t.authorities = append(t.authorities, &authority{Certificate: c, root: c.isIssuedBy(c) && c.verify(suite, c) == nil})
	}
	for i, der := range lists {
		if err := t.addList(der, now, parse); err != nil {
			return nil, withPosition(err, "revocation list", i)
		}
	}
	return t, nil
}

// withPosition says which one of several was refused.
func withPosition(err error, what string, i int) error {
	if refused, ok := errors.AsType[*RefusedError](err); ok {
		return refuse(refused.Reason, "%s %d: %s", what, i+1, refused.Detail)
	}
	return err
}

// clockSkewMax is how far clocks may be apart, as for parcels.
const clockSkewMax = 5 * time.Minute

func (t *Trust) addList(der []byte, now time.Time, parse listParser) error {
	l, err := parse(der)
	if err != nil {
		return err
	}
	for _, a := range t.authorities {
		if !l.isIssuedBy(a.Certificate) || l.verify(t.suite, a.Certificate) != nil {
			continue
		}
		switch {
		case !a.SignsList:
			return refuse(ReasonUsage, "%s is not allowed to sign revocation lists", a.Subject)
		case a.list != nil:
			return refuse(ReasonTwice, "%s has two revocation lists", a.Subject)
		case l.ThisUpdate.After(now.Add(clockSkewMax)):
			return refuse(ReasonList, "the revocation list of %s is dated in the future", a.Subject)
		}
		a.list = l
		return nil
	}
	return refuse(ReasonList, "the revocation list of %s is not signed by any listed authority", l.Issuer)
}

// Check returns nil if there is a path from c to a root: each link signed, valid at that moment, named by no list,
// within its path length. Errors: *RefusedError; of several candidates, the one that came farthest.
func (t *Trust) Check(c *Certificate, at time.Time) error {
	if c.Use == UseAuthority {
		return refuse(ReasonUsage, "found a CA certificate where a region's certificate is required")
	}
	return t.checkPath(c, at, 0)
}

// checkPath looks for the issuer of c, below which depth authorities stand.
func (t *Trust) checkPath(c *Certificate, at time.Time, depth int) error {
	if !c.ValidAt(at) {
		return refuse(ReasonValidity, "%s is valid from %s to %s, not at %s", c.Subject,
			c.NotBefore.Format(time.RFC3339), c.NotAfter.Format(time.RFC3339), at.UTC().Format(time.RFC3339))
	}
	err := refuse(ReasonIssuer, "the issuer %s of %s is not a trusted authority", c.Issuer, c.Subject)
	for _, a := range t.authorities {
		if !c.isIssuedBy(a.Certificate) {
			continue
		}
		if err = c.verify(t.suite, a.Certificate); err != nil {
			continue
		}
		// The signature verifies, so a is the issuer, and its error is the one to return.
		if err = t.checkLink(c, a, at, depth); err == nil {
			return nil
		}
	}
	return err
}

// checkLink checks the rest of the path above c, which a has signed: revocation, path length, and the path of a itself.
func (t *Trust) checkLink(c *Certificate, a *authority, at time.Time, depth int) error {
	if a.list != nil && a.list.Names(c.Serial) {
		return refuse(ReasonRevoked, "%s, serial number %s, is on the revocation list of %s",
			c.Subject, c.Serial, a.Subject)
	}
	if depth+2 > PathMax || (a.PathLen >= 0 && depth > a.PathLen) {
		return refuse(ReasonPath, "the chain has %d authorities below %s, which is too many", depth, a.Subject)
	}
	if !a.root {
		return t.checkPath(a.Certificate, at, depth+1)
	}
	if !a.ValidAt(at) {
		return refuse(ReasonValidity, "the root %s is not valid at %s", a.Subject, at.UTC().Format(time.RFC3339))
	}
	return nil
}

// Authorities are the authorities' certificates, in the order in which they were handed in.
func (t *Trust) Authorities() []*Certificate {
	out := make([]*Certificate, len(t.authorities))
	for i, a := range t.authorities {
		out[i] = a.Certificate
	}
	return out
}

// Lists are the revocation lists, in the order of their authorities.
func (t *Trust) Lists() []*List {
	var out []*List
	for _, a := range t.authorities {
		if a.list != nil {
			out = append(out, a.list)
		}
	}
	return out
}

// Revoked reports whether the list of an authority that signed c names it, whatever else is wrong with c.
func (t *Trust) Revoked(c *Certificate) bool {
	return slices.ContainsFunc(t.authorities, func(a *authority) bool {
		return a.list != nil && a.list.Names(c.Serial) && c.isIssuedBy(a.Certificate) &&
			c.verify(t.suite, a.Certificate) == nil
	})
}

// RevokedOnPath is Revoked for c and the CAs above it. A CA with several certificates is revoked only if all are.
func (t *Trust) RevokedOnPath(c *Certificate) bool { return t.isRevokedWithin(c, PathMax-1) }

func (t *Trust) isRevokedWithin(c *Certificate, links int) bool {
	if revoked := t.Revoked(c); revoked || links == 1 {
		return revoked
	}
	hasIssuer := false
	for _, a := range t.authorities {
		if !c.isIssuedBy(a.Certificate) || c.verify(t.suite, a.Certificate) != nil {
			continue
		}
		if a.root || !t.isRevokedWithin(a.Certificate, links-1) {
			return false
		}
		hasIssuer = true
	}
	return hasIssuer
}
