package ledger

// This file reads the index of recovered holds whose payer is not known.

import (
	"cmp"
	"math"
	"slices"
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// The clues by which unattributed holds are indexed.
const (
	ClueGrant   = "g"
	CluePatient = "p"
	ClueBalance = "b"
	ClueAccount = "a"
	ClueMasks   = "m"
)

// DoubtAccountsMax limits the accounts that are remembered for one hold. Further ones match only by their balance.
const DoubtAccountsMax = 16

// These names stand for the possible accounts of a hold whose balance has not identified a payer. They apply only while
// the hold's alarm is open.
const (
	AnyPayer   = "*"
	LaterPayer = "+" // The hold's grant is lost, so only a grant that was created after the hold can continue it.
	newWallets = "w" // The hold's wallet is lost and has a tag, so it concerns only a wallet that replaces it.
)

func isPayer(account string) bool { return account != AnyPayer && account != LaterPayer }

func clueKey(parts ...string) []byte {
	return state.Key(state.KeyRecovery, partClue+state.JoinKey(parts...))
}

// ListKeys returns the keys that list the hold under each of its clues.
func (d *HoldDoubt) ListKeys(holdID string) [][]byte {
	var keys [][]byte
	add := func(clue, value string) {
		if value != "" {
			keys = append(keys, clueKey(clue, value, holdID))
		}
	}
	add(ClueGrant, GrantTagOf(d.GrantID))
	add(CluePatient, d.Patient)
	add(ClueMasks, d.Masks)
	if d.Counted.Named > 0 && d.Masks == "" && d.Resolved.IsZero() && !slices.ContainsFunc(d.Accounts, isPayer) {
		add(ClueAccount, newWallets)
	}
	for _, b := range d.Balances {
		add(ClueBalance, b.Amount.String())
	}
	accounts := d.Accounts
	switch {
	case d.GrantID != "" && (len(accounts) == 0 || accounts[0] == AnyPayer):
		accounts = append([]string{LaterPayer}, accounts[min(len(accounts), 1):]...)
	case len(accounts) == 0:
		accounts = []string{AnyPayer}
	}
	for _, account := range accounts {
		if d.Counted.Open > 0 || isPayer(account) {
			add(ClueAccount, account)
		}
	}
	return keys
}

// AddAccounts adds accounts that may have paid the hold, within DoubtAccountsMax.
func (d *HoldDoubt) AddAccounts(accounts ...string) {
	for _, account := range accounts {
		if slices.Equal(d.Accounts, []string{LaterPayer}) {
			d.Accounts = nil // The payer has appeared.
		}
		if len(d.Accounts) < DoubtAccountsMax {
			d.Accounts = AppendOnce(d.Accounts, account)
		}
	}
}

// NextPayer returns the next person number that has given a grant, or "" after the last one.
func (v View) NextPayer(after string) string {
	if after != "" {
		after = state.JoinKey(after) + "\xff" // behind the length of any id
	}
	keys := state.Keys(v.State, []byte{state.KeyByPayer}, after, 1)
	if len(keys) == 0 {
		return ""
	}
	return state.SplitKey([]byte(keys[0]))[0]
}

// ListByClue lists the unattributed holds that have a clue, oldest first for each region.
func (v View) ListByClue(clue, value string) []string {
	ids := state.Keys(v.State, clueKey(clue, value), "", math.MaxInt)
	for i, key := range ids {
		ids[i] = state.SplitKey([]byte(key[len(partClue):]))[2]
	}
	return ids
}

// TracksDoubts reports whether the state can have records of unattributed holds.
func (f InForce) TracksDoubts() bool {
	return !f.ReplaysBefore(FormatRoutine) && !f.History.Began.IsZero()
}

// ListDoubtfulHolds lists the unattributed holds that may be those of a payer, for a grant that was created at a time.
// The result includes the holds of ids.
func (v View) ListDoubtfulHolds(payer string, created time.Time, ids ...string) ([]*HoldRecord, error) {
	onlyEarlier := map[string]bool{}
	for _, id := range v.ListByClue(ClueAccount, LaterPayer) {
		onlyEarlier[id] = true
	}
	own, err := v.ListPayersHolds(payer)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Concat(ids, own, v.ListByClue(ClueAccount, AnyPayer)) {
		onlyEarlier[id] = false
	}
	var list []*HoldRecord
	for _, id := range lists.Keys(onlyEarlier) {
		h, unread := v.Hold(id)
		if unread != nil {
			return nil, unread
		}
		if h != nil && (!onlyEarlier[id] || created.After(h.Placed)) {
			list = append(list, h)
		}
	}
	return list, nil
}

// AddDoubtfulUse extends used by the unattributed holds that may be on the account of a new hold. A core system's
// entries name no account, so the account is recognized by its balance.
func (v View) AddDoubtfulUse(
	in InForce, h *HoldRecord, f *Facts, used func(string) money.Amount, failed *error,
) func(string) money.Amount {
	if !in.TracksDoubts() {
		return used
	}
	var created time.Time
	g, unread := v.Grant(h.GrantID)
	if g != nil {
		created = g.CreatedAt
	}
	holds, err := v.ListDoubtfulHolds(h.Account, created, v.ListByClue(ClueBalance, f.Balance.String())...)
	*failed = cmp.Or(*failed, unread, err)
	more := map[string]money.Amount{}
	for _, lost := range holds {
		more[YearUseKey(h.Account, lost.Year)] += lost.UsedAmount()
		if lost.GrantID == "" || !in.History.HasGrantTag(lost.GrantID) && created.After(lost.Placed) {
			more[GrantUseKey(h.GrantID, lost.CalendarYear())] += lost.UsedAmount()
			more[MonthUseKey(h.GrantID, lost.Month)] += lost.UsedAmount()
		}
	}
	return func(key string) money.Amount { return used(key) + more[key] }
}

// WasCheckedHere reports whether this region's log has the check of a hold's payer. A recovered hold has none, so its
// payer may be wrong.
func (h *HoldRecord) WasCheckedHere() bool {
	return h.Verdict != nil && h.Verdict.LimitFacts.Amount > 0
}

// IsPayerCertain reports whether this region's log, its signature or its core system names the payer of a hold.
func (v View) IsPayerCertain(h *HoldRecord) bool {
	_, isUnproven := v.State.Get(state.Key(state.KeyRecovery, PartUnproven+h.ID))
	return h.WasCheckedHere() || h.Account != "" && !isUnproven
}

// IsUnattributed reports whether a recovered hold has or had money of an account that is not known.
func (h *HoldRecord) IsUnattributed() bool {
	return h.Account == "" && (h.Captured > 0 || !h.State.Final() && !h.Placed.IsZero())
}
