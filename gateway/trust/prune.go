package trust

// This file removes the revocation lists and certificate authorities that a draft no longer needs.

import (
	"slices"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/federation"
)

// DropOldLists keeps only the revocation list with the highest number of each authority, because a node rejects a
// directory with two. A list that cannot be read or verified stays, so that CheckDirectory reports it.
func DropOldLists(suite crypto.Suite, d *federation.DirectoryData) {
	for _, der := range d.Authorities {
		lists := listsOf(suite, der, d.RevocationLists)
		slices.SortStableFunc(lists, func(a, b *cert.List) int { return b.Number.Cmp(a.Number) })
		dropLists(d, lists[min(len(lists), 1):])
	}
}

// DropExpiredAuthorities removes the authorities that expired before the draft was issued and that no remaining
// certificate needs, with their revocation lists. The last authority stays.
func DropExpiredAuthorities(suite crypto.Suite, d *federation.DirectoryData) {
	for _, der := range slices.Clone(d.Authorities) {
		a, err := cert.Parse(der)
		if err != nil || !a.NotAfter.Before(d.Issued) || len(d.Authorities) == 1 || isNeeded(d, a) {
			continue
		}
		dropLists(d, listsOf(suite, der, d.RevocationLists))
		d.Authorities = slices.DeleteFunc(d.Authorities, func(o []byte) bool { return slices.Equal(o, der) })
	}
}

// isNeeded reports whether another certificate in the directory names the authority as its issuer.
func isNeeded(d *federation.DirectoryData, a *cert.Certificate) bool {
	all := slices.Clone(d.Authorities)
	for _, m := range d.Members {
		for _, k := range m.Keys {
			all = append(all, k.Certificate)
		}
	}
	return slices.ContainsFunc(all, func(der []byte) bool {
		c, err := cert.Parse(der)
		return err == nil && c.Issuer == a.Subject && c.Subject != a.Subject && c.NotBefore.Before(a.NotAfter)
	})
}

// listsOf returns the lists that an authority has signed.
func listsOf(suite crypto.Suite, authority []byte, lists [][]byte) []*cert.List {
	a, err := cert.Parse(authority)
	if err != nil {
		return nil
	}
	var signed []*cert.List
	for _, der := range lists {
		if l, failed := cert.ParseList(der); failed == nil && l.Verify(suite, a) == nil {
			signed = append(signed, l)
		}
	}
	return signed
}

func dropLists(d *federation.DirectoryData, lists []*cert.List) {
	d.RevocationLists = slices.DeleteFunc(d.RevocationLists, func(der []byte) bool {
		return slices.ContainsFunc(lists, func(l *cert.List) bool { return slices.Equal(l.Raw, der) })
	})
}
