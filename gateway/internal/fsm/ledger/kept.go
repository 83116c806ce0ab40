package ledger

// This file lists the money of continuing wallets that terminated accounts have not taken back.

import (
	"math"
	"strings"

	"gongji/gateway/internal/fsm/state"
)

// KeptKey exists while a SuspenseReturn of a wallet's money is pending.
func KeptKey(wallet, item string) []byte { return state.Key(state.KeyLife, PartKept+wallet+" "+item) }

// HasKept reports whether any wallet has a pending SuspenseReturn.
func (v View) HasKept() (bool, error) {
	return len(state.Keys(v.State, state.Key(state.KeyLife, PartKept), "", 1)) > 0, nil
}

// ListKept returns the Item of each pending SuspenseReturn of a wallet.
func (v View) ListKept(wallet string) []string {
	items := state.Keys(v.State, KeptKey(wallet, ""), "", math.MaxInt)
	for i, key := range items {
		_, items[i], _ = strings.Cut(key, " ")
	}
	return items
}
