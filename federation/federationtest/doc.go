// Package federationtest provides test support for the federation. It has the contract test that every Bus must pass
// (RunBusContract), a Sealer built on the standard library, and a small federation with a signed directory.
package federationtest
