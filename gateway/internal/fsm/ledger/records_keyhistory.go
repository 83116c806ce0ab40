package ledger

import "time"

// KeyHistory describes a signing key that the directory has revoked or no longer lists.
type KeyHistory struct {
	Version uint64    // of the newest directory that trusted it
	Revoked time.Time // zero if it had expired when it left the directory
	// The key as that version lists it, from FormatInbox on. It outlasts the stored version.
	Public    []byte `record:"rare"`
	NotBefore int64  `record:"rare"` // Unix time in seconds
	NotAfter  int64  `record:"rare"`
}
