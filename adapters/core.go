package adapters

import (
	"context"
	"log/slog"
	"time"
)

// Person is a clear-text identity that is sent to a core system. It is never logged or stored.
type Person struct {
	IDType string // 01
	Number string
	Name   string
}

// String hides the identity, so that no log line can show it by accident.
func (Person) String() string { return "person(hidden)" }

// GoString hides the identity too.
func (Person) GoString() string { return "person(hidden)" }

// LogValue hides the identity from every slog handler.
func (Person) LogValue() slog.Value { return slog.StringValue("person(hidden)") }

// Capabilities lists the features of a core system. The gateway reads them once at startup.
type Capabilities struct {
	NativeHolds       bool // the core system supports holds (otherwise the adapter stores them)
	RemembersRefusals bool // contract rule 1, for rejections
	ReleaseIsFinal    bool // contract rule 2
	Premiums          bool // the core system implements Premiums
}

// Admitted reports whether a gateway can work with the core system. If a core system neither remembers rejections nor
// makes releases final, a delayed call could undo a settled outcome.
func (c Capabilities) Admitted() bool { return c.RemembersRefusals || c.ReleaseIsFinal }

// Call has the fields that every call to a Core includes if it changes data.
type Call struct {
	// Ref is the caller's reference, 1 to RefMax bytes. The reference of a Hold call identifies the hold.
	Ref string
	// NotAfter is the call's deadline. After this time the core system rejects the call with ReasonLate and never
	// executes it, because this rejection is remembered like any other. The zero time means no deadline. NotAfter is not
	// part of the content, so a retry may use a different value. If an operation was executed in time, its retries get
	// the original response at any time.
	NotAfter time.Time
}

// Core is an external core system. Every method may fail with ErrUnavailable, ErrUnknown or *RefusedError. Use
// errors.Is and errors.As to distinguish them. If the context ends before the response arrives, the error is
// ErrUnknown, or ErrUnavailable if the call was definitely not sent. The conformance test in adaptertest checks five
// rules:
//
//  1. The same reference always gets the same response, including a rejection, even after a capture or release. (A
//     retried Hold may get ReasonReleased instead if the hold has been released since.)
//  2. A confirmed Release invalidates the hold's reference, even if that reference was never seen. A Hold or Capture
//     that arrives later is rejected. Void does the same for a Refund.
//  3. A Capture releases the rest of its hold in the same operation.
//  4. References are remembered for longer than any call can be delayed.
//  5. The core system never lets a hold expire by its own clock.
//
// A core system may lack either rule 1 for rejections or rule 2, but never both. It declares this in Capabilities.
// Invalid arguments are rejected with ReasonInvalid. Implementations must be safe for concurrent use.
type Core interface {
	// Capabilities returns the features of the core system. The result never changes.
	Capabilities() Capabilities
	// Person verifies the identity and returns the account. It changes nothing. An unknown identity number is rejected
	// with ReasonUnknownPerson, and a name that does not match with ReasonIdentity.
	Person(ctx context.Context, p Person) (Account, error)
	// Hold may hold less than amount. floor is the minimum balance. The rejections are those of Book.Hold, plus
	// ReasonIdentity and ReasonLate.
	Hold(ctx context.Context, c Call, p Person, amount, floor int64) (held int64, err error)
	// Capture debits amount from a hold and releases the rest. The rejections are those of Book.Capture, plus ReasonLate.
	// A capture of a hold that was never seen is rejected with ReasonNotHeld under c.Ref. This does not have to
	// invalidate the hold's own reference.
	Capture(ctx context.Context, c Call, hold string, amount int64) error
	// Release releases a hold and invalidates its reference. Rejections: ReasonCaptured, ReasonLate.
	Release(ctx context.Context, c Call, hold string) error
	// Refund returns amount from a captured hold. The rejections are those of Book.Refund, plus ReasonLate, and
	// ReasonReleased if the refund's reference was invalidated.
	Refund(ctx context.Context, c Call, hold string, amount int64) error
	// Void invalidates the reference of a refund or debit, as Release does for a hold. If the operation was already
	// executed, Void is rejected with ReasonCaptured and the amount.
	Void(ctx context.Context, c Call, ref string) error
	Records
}

// Prober is implemented by a Core that can report whether it is able to take money, and not only whether it responds.
type Prober interface {
	// Probe returns nil if a hold or capture could be executed and confirmed now. Otherwise it returns an ErrUnavailable
	// that names the cause. It moves no money, and is cheap enough to be called every few seconds.
	Probe(ctx context.Context) error
}

// FieldLister is implemented by a Core that knows which fields of an account it returns, without looking a person up.
type FieldLister interface {
	// ListFields returns their names, such as "opening". It may fail with ErrUnsupported.
	ListFields(ctx context.Context) ([]string, error)
}

// Clock is implemented by a Core that can report its own time. A gateway compares its clock with it after a start.
type Clock interface {
	// ReadClock returns the core system's time, with a precision of a second or better. It changes nothing.
	ReadClock(ctx context.Context) (time.Time, error)
}

// Records has the methods that query the history of a Core.
type Records interface {
	// Status returns the record of a hold. HoldNone is never final, because a delayed call may still arrive.
	Status(ctx context.Context, hold string) (Hold, error)
	// Entries returns one page of the movements of a day in Beijing time, oldest first. A page has at most EntriesMax
	// movements. Pass "" as the cursor for the first page. next is "" after the last page. Seq is counted separately for
	// each account.
	Entries(ctx context.Context, day time.Time, cursor string) (entries []Movement, next string, err error)
}
