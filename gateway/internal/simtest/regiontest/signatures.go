package regiontest

// This file remembers the signatures that a federation's regions have made. Verifying them again took almost a third of
// the tests' CPU time. Any other combination of key, message and signature is still verified by the crypto engine.

import "sync"

// signaturesMax bounds the memory. A parcel is usually verified at once, and an older one merely takes longer.
const signaturesMax = 4096

// signature is valid, because the private key of public has made it for the message.
type signature struct{ public, message, value string }

// signatures is a set that is safe for concurrent use. The zero value is empty.
type signatures struct {
	mu   sync.Mutex
	made map[signature]bool
}

func (s *signatures) add(public, message, value []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.made == nil || len(s.made) == signaturesMax {
		s.made = map[signature]bool{}
	}
	s.made[signature{string(public), string(message), string(value)}] = true
}

func (s *signatures) has(public, message, value []byte) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.made[signature{string(public), string(message), string(value)}]
}
