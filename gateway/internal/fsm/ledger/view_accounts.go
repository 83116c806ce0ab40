package ledger

// This file checks at the start that a node has the region's accounts where they are.

import (
	"errors"
	"fmt"

	"gongji/gateway/internal/fsm/state"
)

// ErrOtherAccounts means that a node looks for the region's accounts in a core system outside, and they are in the
// region's own Book, or the other way round. A node that went on could neither capture nor release what is held.
var ErrOtherAccounts = errors.New("the configuration does not match where the region's accounts are stored " +
	"/ 本统筹区账户的存放位置与配置不符")

// checkAccounts returns ErrOtherAccounts, with what an operator has to do, if the accounts are not where this node has
// them. The first grant tells: with a Book its payer has an account there. That nothing is held does not help, since a
// node that starts applies the last entries of the log again, also those about holds that are over.
func (v View) checkAccounts() error {
	var first *GrantRecord
	err := state.Each(v.State, []byte{state.KeyGrant}, func(g *GrantRecord) bool {
		first = g
		return false
	})
	if err != nil || first == nil {
		return err
	}
	payer, err := v.Person(string(first.Payer))
	switch {
	case err != nil || payer == nil || payer.InBook == (v.book != nil):
		return err
	case payer.InBook:
		return fmt.Errorf("%w: they are in the embedded account store, so set adapter.kind back to embedded on all nodes "+
			"/ 账户在内置账簿中，请将所有节点的 adapter.kind 改回 embedded", ErrOtherAccounts)
	}
	return fmt.Errorf("%w: they are in an external core system, so restore the previous value of adapter.kind on all "+
		"nodes / 账户在外部核心系统中，请将所有节点的 adapter.kind 改回原值", ErrOtherAccounts)
}
