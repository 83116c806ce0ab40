package cert

// This file combines authorities with revocation lists that come from local files.

import "slices"

// WithLists returns a Trust with the same authorities and only these lists. A list counts whatever its dates are, and
// for every certificate of its authority, so that a renewed CA revives nothing. Errors: *RefusedError.
func (t *Trust) WithLists(lists []*List) (*Trust, error) {
	out := &Trust{suite: t.suite}
	for _, a := range t.authorities {
		out.authorities = append(out.authorities, &authority{Certificate: a.Certificate, root: a.root})
	}
	for _, l := range lists {
		for _, a := range out.authorities {
			if l.Verify(t.suite, a.Certificate) != nil {
				continue
			}
			if a.list != nil {
				return nil, refuse(ReasonTwice, "%s has two revocation lists", a.Subject)
			}
			a.list = l
		}
		if !slices.Contains(out.Lists(), l) {
			return nil, refuse(ReasonList, "the revocation list of %s is not signed by any listed authority", l.Issuer)
		}
	}
	return out, nil
}

// ListOf returns the revocation list of the authority with the subject and the key of c, or nil.
func (t *Trust) ListOf(c *Certificate) *List {
	for _, a := range t.authorities {
		if a.Subject == c.Subject && slices.Equal(a.Public, c.Public) {
			return a.list
		}
	}
	return nil
}
