// Package embedded is the embedded account store, for a region that has no core system. It implements adapters.Book in
// the region's replicated state, under keys that begin with a dedicated prefix byte.
//
// The package is deterministic. It uses no clock, no randomness and no memory outside the state, so all replicas that
// apply the same operations store the same bytes.
package embedded
