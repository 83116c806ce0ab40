package vault

import (
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// FirstIDAt sorts behind all ids that IDAt made before a time, and before all others.
func (v *Vault) FirstIDAt(prefix string, at time.Time) string {
	return v.IDAt(prefix, at)[:len(prefix)+1+ledger.TimeLetters]
}
