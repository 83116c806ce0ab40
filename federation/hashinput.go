package federation

// This file hashes short inputs without allocating. Go moves the arguments of a function value to the heap, and a
// payment needs about a hundred hashes.

import "sync"

//nolint:gochecknoglobals // it keeps nothing from one use to the next
var hashInputs = sync.Pool{New: func() any { return new([1][]byte) }}

// sumCopy returns the digest of the parts, computed with h.
func (h Hash) sumCopy(parts ...[]byte) [HashSize]byte {
	input, _ := hashInputs.Get().(*[1][]byte)
	defer hashInputs.Put(input)
	input[0] = input[0][:0]
	for _, part := range parts {
		input[0] = append(input[0], part...)
	}
	defer clear(input[0]) // the input may contain an identity
	return h(input[:]...)
}
