package adapters

import "time"

// Reader is the ordered key-value state that a Book reads.
type Reader interface {
	// Get returns the value of key, and whether the key exists. The slice must not be modified. A Book must not keep it
	// beyond its next write.
	Get(key []byte) (value []byte, ok bool)
	// Scan calls visit for each key with lo <= key < hi in ascending order until visit returns
	// false. A nil hi means no upper bound. The slices are valid only inside visit.
	Scan(lo, hi []byte, visit func(key, value []byte) bool)
}

// Txn is a Reader that can also write. Reads see all earlier writes. The caller may reuse the slices that it passed as
// soon as a call returns, so an implementation must copy the data that it keeps.
type Txn interface {
	Reader
	Set(key, value []byte)
	Delete(key []byte)
}

// Book is an account store inside the region's replicated state. Every method is a deterministic function of the Txn
// and its arguments. The argument at is the command's timestamp, which is stored with microsecond precision. The
// argument floor is the minimum balance.
//
// All operations except Open are idempotent by reference. The same reference with the same content always gets the same
// response, including a rejection, even after a capture or release. A rejection changes no account. Accounts have
// opaque IDs of 1 to RefMax bytes, which must not be an identity.
//
// The only errors are *RefusedError and an error for a state that cannot be decoded. The second kind stops the node,
// and the Txn must then be discarded.
//
// The first operation that changes an account in a new business year sets its Year and a provisional Opening, as
// described at Account.InYear. This happens before the operation takes effect.
//
// Only one goroutine writes at a time. Many goroutines may use a BookReader, each with its own Reader.
type Book interface {
	// Open creates an account or updates its person data (scheme and status). It has no reference. A call with the same
	// data changes nothing, and a call with different data is an update.
	//
	// For a new account, a.Balance is the initial balance. If it is above zero, it is recorded as a credit with the
	// reference RefOpening. a.Year and a.Opening give the published opening balance of the business year. The opening
	// balance counts as unpublished if a.Year is zero or before the current year, or if a.Provisional is set. The initial
	// balance is then used as the provisional opening balance.
	//
	// For an existing account, a.Balance is ignored. a.Opening is used only if it publishes the opening balance of the
	// current year for the first time. a.Held and a.Credited are always ignored.
	//
	// Rejection: ReasonInvalid. It is also returned for a Year after the current one, a scheme outside 0 to 65535, and a
	// status outside 0 to 255.
	Open(t Txn, at time.Time, account string, a Account) error
	// Hold holds as much of amount as it can while the balance minus all open holds stays at or above floor. It returns
	// the amount held, which is at least 1 fen. ref is a new reference or a retry, and identifies the hold from now on.
	//
	// The first rejection that applies is returned:
	//   - ReasonInvalid
	//   - ReasonReleased or ReasonNotHeld, if the reference was invalidated (by a release or a capture, whichever came
	//     first)
	//   - ReasonConflict
	//   - ReasonUnknownPerson
	//   - ReasonScheme, if the scheme is not 310
	//   - ReasonStatus, if the status is not 1
	//   - ReasonBalance, if less than 1 fen is available above floor
	Hold(t Txn, at time.Time, ref, account string, amount, floor int64) (held int64, err error)
	// Capture debits amount, which is between 1 fen and the amount held. It releases the rest of the hold in the same
	// operation.
	//
	// The first rejection that applies is returned:
	//   - ReasonInvalid
	//   - ReasonNotHeld, if the hold was rejected or was never seen (an unseen reference is then invalidated)
	//   - ReasonAbove
	//   - ReasonReleased
	//   - ReasonConflict, if the hold was captured with a different amount
	Capture(t Txn, at time.Time, ref string, amount int64) error
	// Release releases the hold. If the reference was never seen, it is invalidated, and a later Hold with it is
	// rejected. Releasing a hold that was rejected or already released succeeds and changes nothing.
	//
	// Rejections: ReasonInvalid, and ReasonCaptured with the captured amount.
	Release(t Txn, at time.Time, ref string) error
	// Refund returns amount from a captured hold to its account. The refund has its own reference. The money is added to
	// the balance immediately, regardless of the insurance status, except that an account with StatusTerminated accepts
	// no money.
	//
	// The first rejection that applies is returned:
	//   - ReasonInvalid
	//   - ReasonConflict
	//   - ReasonNotHeld, if the hold was never seen or was rejected
	//   - ReasonReleased
	//   - ReasonAbove, if amount exceeds the captured amount that is not yet refunded
	//   - ReasonClosed
	Refund(t Txn, at time.Time, ref, hold string, amount int64) error
	BookReader
}

// BookReader has the read-only methods of a Book.
type BookReader interface {
	// Account returns an account as of its last change. ok is false if the account does not exist. Its Year may be
	// earlier than the caller's (see Account.InYear).
	Account(r Reader, account string) (a Account, ok bool, err error)
	// Find returns the record of a hold. The state is HoldNone if the reference was never seen.
	Find(r Reader, ref string) (Hold, error)
	// Accounts calls visit for each account, in the order in which they were opened, until visit returns false.
	Accounts(r Reader, visit func(account string, a Account) bool) error
	// Movements calls visit for each movement of one account, oldest first, until visit returns false. It starts at the
	// sequence number from, where both 0 and 1 mean the first movement. visit must not write.
	Movements(r Reader, account string, from uint64, visit func(m Movement) bool) error
}
