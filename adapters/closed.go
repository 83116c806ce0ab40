package adapters

// This file lets a caller say how a Core should treat an account that is closed, missing or moved. A Core may ignore
// it.

import (
	"context"
	"sync/atomic"
)

type (
	unreturnedKey struct{}
	expectedKey   struct{}
	ownerKey      struct{}
)

// WithUnreturned is for a Core that takes held money out of the account. With the returned context, Release and Capture
// do not give such money back to a terminated account, because its balance may have been paid out. They succeed and
// store the amount in the returned value, and the caller owes it to the owner. Retries and Status store it too.
func WithUnreturned(ctx context.Context) (context.Context, *atomic.Int64) {
	fen := new(atomic.Int64)
	return context.WithValue(ctx, unreturnedKey{}, fen), fen
}

// UnreturnedOf returns the value of WithUnreturned, or nil if the caller cannot keep money.
func UnreturnedOf(ctx context.Context) *atomic.Int64 {
	fen, _ := ctx.Value(unreturnedKey{}).(*atomic.Int64)
	return fen
}

// WithAccountExpected says that a missing account may come back, for example after its table has been reloaded. Capture
// and Refund then fail with ErrUnavailable instead of a permanent rejection.
func WithAccountExpected(ctx context.Context) context.Context {
	return context.WithValue(ctx, expectedKey{}, true)
}

// IsAccountExpected reports whether the context comes from WithAccountExpected.
func IsAccountExpected(ctx context.Context) bool { return ctx.Value(expectedKey{}) != nil }

// WithOwner names the person whose hold a Capture, Release or Refund concerns. A Core that has stored the key of the
// account can then move the money on that person's present account, if a reloaded table has changed the keys.
func WithOwner(ctx context.Context, p Person) context.Context {
	return context.WithValue(ctx, ownerKey{}, p)
}

// OwnerOf returns the value of WithOwner, and whether there is one.
func OwnerOf(ctx context.Context) (Person, bool) {
	p, ok := ctx.Value(ownerKey{}).(Person)
	return p, ok
}

// Returner is implemented by a Core that reports money through WithUnreturned, and can give it back later.
type Returner interface {
	// Return credits a hold's account with the whole amount that it has not taken back. That happens at most once: a call
	// with another reference then succeeds without moving money, and the amount is no longer reported as unreturned.
	// Entries has no movement for it, because it lists the release. Rejections are remembered: ReasonClosed, and
	// ReasonAbove for any other amount.
	Return(ctx context.Context, c Call, hold string, amount int64) error
	// IsReturned reports whether Return has succeeded for a hold.
	IsReturned(ctx context.Context, hold string) (bool, error)
}
