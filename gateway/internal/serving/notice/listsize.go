package notice

// This file finds how many notices a receiver can take in one call. A receiver with a body limit, or one that is slow,
// takes the short lists of everyday work but not the long list that has built up during an outage.

// probeAfter is how many full lists must be taken before a length that has failed is tried again.
const probeAfter = 32

// listSize is the length of the lists for one address. A new leader starts again with listMax.
type listSize struct {
	limit    int
	tooLong  int // a length that has failed; 0 if there is none
	taken    int // full lists since then
	failures int // in a row
}

// adjust takes the result of a call with n notices, and reports whether the next list is shorter.
func (s *listSize) adjust(n int, kind failureKind) bool {
	switch kind {
	case failureNone:
		if s.failures = 0; n == s.limit {
			s.grow()
		}
		return false
	case failureUnrelated:
		return false
	case failureUnclear:
		// One failure may be chance. If each one shortened the list, a receiver that often fails would never catch up.
		if s.failures++; s.failures == 1 {
			return false
		}
	case failureSize, failureTimeout:
	}
	if n == 1 {
		s.limit, s.tooLong = 1, 0 // the length is not the cause
		return false
	}
	s.limit, s.tooLong, s.taken = n/2, n, 0
	return true
}

func (s *listSize) grow() {
	if s.taken++; s.taken >= probeAfter {
		s.tooLong = 0
	}
	// Half of an odd length, doubled, is one less than that length.
	if longer := min(2*s.limit, listMax); s.tooLong == 0 || longer+1 < s.tooLong {
		s.limit = longer
	}
}
