package rotate

// This file reports people who are stored twice, under two forms of one travel permit (R-38, ADR 28). No other document
// has ever had two tokens. Each node checks once after it has started, while it is the leader.

import (
	"context"
	"errors"
	"fmt"

	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

// duplicateCheck is the progress of the check.
type duplicateCheck struct {
	from string
	done bool
	// holders has the first person number for the digest of each permit. It has at most one entry for each stored holder,
	// and is dropped when the check ends.
	holders map[[32]byte]string
}

// checkDuplicates checks one page. A page that fails is repeated, and raising an alarm again changes nothing.
func (r *Rotator) checkDuplicates(ctx context.Context) error {
	c, in := &r.duplicates, r.Ledger.InForce()
	if c.done || in.History.InRecovery() {
		return nil
	}
	page, err := leader.FindInOwnState(r.Log, r.Ledger, findPermitHolders, c.from)
	for i := 0; i < len(page.Holders) && err == nil; i++ {
		err = r.checkHolder(ctx, string(page.Holders[i].Key), page.Holders[i].Sealed)
	}
	if err != nil {
		return fmt.Errorf("rotate: check for duplicate people: %w", err)
	}
	if c.from, c.done = page.Next, page.Next == ""; c.done {
		c.holders = nil
	}
	return nil
}

// checkHolder raises the alarm if an earlier person has the same document.
func (r *Rotator) checkHolder(ctx context.Context, no string, sealed []byte) error {
	owner, err := leader.FindInOwnState(r.Log, r.Ledger, ledger.View.CurrentPerson, no)
	if err != nil || owner != no { // The record of a replaced number has no money.
		return err
	}
	who, err := r.Vault.Open(sealed)
	if errors.Is(err, vault.ErrSealed) { // Its key has been destroyed.
		return nil
	}
	if err != nil {
		return err
	}
	c, key := &r.duplicates, r.Vault.Hash([]byte(person.DocumentKey(who.IDType, who.Number.Clear())))
	if c.holders == nil {
		c.holders = map[[32]byte]string{}
	}
	first := c.holders[key]
	if first == "" || first == no {
		c.holders[key] = no
		return nil
	}
	_, err = leader.Propose(ctx, r.Log, &ledger.RaiseAlarm{What: ledger.AlarmPersonDuplicate, ID: first + "/" + no})
	return err
}
