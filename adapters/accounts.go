package adapters

import "context"

// Accounts is an external core system that does not support holds. It reports an account's balance, and it debits and
// credits money immediately. Package adapters/postgres stores the holds separately and combines the two into a Core.
// Money that is held in this way is not protected from the region's other programs, so a capture may find the account
// empty.
//
// Like the methods of a Core, every method may fail with ErrUnavailable, ErrUnknown or *RefusedError. Take and Give
// have separate namespaces of references, and each reference is remembered permanently. A retry changes nothing and
// gets the first response, even if that was a rejection (except ReasonInvalid). A call that reuses a reference with
// different content is rejected with ReasonConflict. Implementations must be safe for concurrent use.
type Accounts interface {
	// Find verifies the identity and returns the account, with the name that identifies it in Take and Give. The name has
	// 1 to RefMax bytes and never changes. It must not be an identity number, because it is stored with the hold. Held is
	// the part of the balance that the core system itself blocks, which is usually 0. Find changes nothing. Its
	// rejections are those of Core.Person.
	Find(ctx context.Context, p Person) (name string, a Account, err error)
	// Take debits the whole amount. Rejections: ReasonInvalid, ReasonConflict, ReasonUnknownPerson (no account has this
	// name), ReasonBalance (the balance would go below zero), ReasonStatus, ReasonClosed.
	Take(ctx context.Context, t Transfer) error
	// Give credits the amount, regardless of the insurance status. Rejections: ReasonInvalid, ReasonConflict,
	// ReasonUnknownPerson, ReasonClosed.
	Give(ctx context.Context, t Transfer) error
	// Transferred returns the state of a reference of Take or Give. TransferNone is never final, because a delayed call
	// may still arrive.
	Transferred(ctx context.Context, d Direction, ref string) (TransferState, error)
}

// AccountsUser is implemented by a Core that can keep its holds apart from the accounts. Either system can then lose
// data without the other.
type AccountsUser interface {
	// OutsideAccounts returns the system that has the accounts, or nil if the Core has them itself.
	OutsideAccounts() Accounts
}

// Transfer is the argument of Take and Give.
type Transfer struct {
	Ref     string // 1 to RefMax bytes
	Account string // the name that Find returned
	Amount  int64  // fen, 1 to AmountMax
}

// Direction distinguishes Take from Give.
type Direction int

// The directions.
const (
	Taken Direction = 1 // out of the account
	Given Direction = 2 // into the account
)

// TransferState is the state of a transfer's reference.
type TransferState int

// The states.
const (
	TransferNone    TransferState = 0 // never seen
	TransferDone    TransferState = 1
	TransferRefused TransferState = 2
)
