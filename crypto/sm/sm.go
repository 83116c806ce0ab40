// Package sm has the input checks and helpers that both engines for Chinese commercial cryptography share
// (crypto/sm/emm and crypto/sm/gmsm). It provides strict DER parsing, checks that points are on the curve and that
// private keys are in range, digests and MACs over a correct hash.Hash, hedged randomness, and the self test.
//
// External input reaches a library only after it has passed these checks. The libraries have accepted signatures with
// trailing bytes, points that are not on the curve (which leaks the private key), and private keys that make them
// panic. Both engines use the same checks, so they reject the same inputs.
//
// Only the packages below this one may import the two libraries.
package sm

import (
	"fmt"
	"io"
)

// SecretMax is the longest secret that is wrapped, in bytes: two SM4 keys and two MAC keys would
// fit.
const SecretMax = 64

// Survives runs call and reports what it returned, or false if it panicked. The libraries panic on
// some inputs that pass every documented check; to the caller such an input is refused like any
// other.
func Survives(call func() bool) bool {
	defer func() { _ = recover() }()
	return call()
}

// fault is a parser's finding. It stays inside the engines: callers see the opaque errors of
// package crypto.
type fault string

// Error is the finding.
func (f fault) Error() string { return "sm: " + string(f) }

// Redacted is embedded by types that hold secrets, so that no format verb prints them.
type Redacted struct{}

// Format writes a placeholder for every verb.
func (Redacted) Format(f fmt.State, _ rune) { _, _ = io.WriteString(f, "(secret)") }
