package ledger

import "time"

// keyHistory describes a signing key that the directory has revoked or no longer lists.
type keyHistory struct {
	Version uint64    // of the newest directory that trusted it
	Revoked time.Time // zero if it had expired when it left the directory
}
