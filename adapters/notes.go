package adapters

// This file lets a core system store what a restored region needs to recognize its lost holds and refunds.

import "context"

// Note describes a hold or a refund. It names no person, and each field has at most RefMax bytes. It is not part of a
// call's content, so the note of a retry is ignored.
type Note struct {
	Grant  string // under which a hold was placed
	Digest string // of the bill of a hold, or of the request of a refund
}

// NoteKeeper is implemented by a Core that stores the note of each Hold and Refund atomically with the operation. Both
// calls may fail with ErrUnsupported.
type NoteKeeper interface {
	// Note returns the note of a reference, or the zero value. kind is KindHold or KindRefund.
	Note(ctx context.Context, kind Kind, ref string) (Note, error)
	// IsHoldOf reports whether a hold was placed on a person's account. The rejections are those of Core.Person, and
	// ReasonNotHeld for a hold that has no account.
	IsHoldOf(ctx context.Context, hold string, p Person) (bool, error)
}

type noteKey struct{}

// WithNote returns a context that passes a note to Hold or Refund.
func WithNote(ctx context.Context, n Note) context.Context {
	return context.WithValue(ctx, noteKey{}, n)
}

// NoteOf returns the note that was set by WithNote, and whether there is a valid one that is not empty.
func NoteOf(ctx context.Context) (Note, bool) {
	n, _ := ctx.Value(noteKey{}).(Note)
	return n, n != Note{} && len(n.Grant) <= RefMax && len(n.Digest) <= RefMax
}
