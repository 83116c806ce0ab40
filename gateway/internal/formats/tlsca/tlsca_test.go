package tlsca_test

import (
	"bytes"
	"crypto/x509"
	"testing"
	"time"

	"gongji/gateway/internal/formats/tlsca"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func TestRenewalKeepsKeyAndNames(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	root := must(tlsca.NewRoot("110000 ca", now))
	online := must(root.Online(now))
	_, public, _ := tlsca.NewKey()
	leaf := tlsca.Leaf{Name: "bj1", Hosts: []string{"bj1.example", "10.0.0.1"}, Public: public}
	first := must(tlsca.ParseChain(must(online.Issue(leaf, now))))
	later := now.AddDate(9, 0, 0)
	if online.IsRoot() || !must(root.Online(later)).HasIssued(first) {
		t.Fatal("the next online CA does not recognize an expired certificate of its root")
	}
	if must(tlsca.NewRoot("110000 ca", now)).HasIssued(first) {
		t.Error("another root with the same name recognizes the certificate")
	}
	next := must(tlsca.ParseChain(must(online.Renew(first[0], later))))
	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: later, DNSName: "10.0.0.1",
	}
	options.Roots.AppendCertsFromPEM(root.Root)
	options.Intermediates.AddCert(next[1])
	if _, err := next[0].Verify(options); err != nil || !bytes.Equal(next[0].RawSubjectPublicKeyInfo, public) {
		t.Errorf("the renewed certificate is invalid, or has another key: %v", err)
	}
	if !next[0].NotAfter.Equal(next[1].NotAfter) {
		t.Error("the certificate outlives its CA")
	}
	if _, err := online.Renew(first[0], now.AddDate(11, 0, 0)); err == nil {
		t.Error("an expired CA issues a certificate")
	}
}

func TestExtendNeverNarrowsTheValidity(t *testing.T) {
	t.Parallel()
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	ca := must(must(tlsca.NewLoneRoot("110000 ca", now)).Online(now))
	_, public, _ := tlsca.NewKey()
	old := must(tlsca.ParseChain(must(ca.Issue(tlsca.Leaf{Name: "bj1", Public: public}, now.AddDate(2, 0, 0)))))[0]
	for _, years := range []int{0, 3, 7} {
		at := now.AddDate(years, 0, 0)
		chain := must(tlsca.ParseChain(must(ca.Extend(old, at))))
		next := chain[0]
		if next.NotBefore.After(old.NotBefore) || next.NotBefore.After(at) || next.NotAfter.Before(old.NotAfter) {
			t.Errorf("in year %d, it is valid from %s to %s", years, next.NotBefore, next.NotAfter)
		}
		if !ca.IsRoot() || !ca.HasIssued(chain) || tlsca.IsHalfSpent(next, at.AddDate(0, 11, 0)) {
			t.Errorf("in year %d, it is foreign or due again", years)
		}
	}
	if _, err := ca.Extend(old, now.AddDate(-1, 0, 0)); err == nil {
		t.Error("a CA that is not valid yet issues a certificate")
	}
}
