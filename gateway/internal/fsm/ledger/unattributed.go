package ledger

// This file indexes the recovered holds whose payer is not known, and counts them against the limits of the accounts
// that they may belong to. withhold.go does the same for wallets.

import (
	"cmp"
	"math"
	"slices"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// The clues by which unattributed holds are indexed.
const clueGrant, cluePatient, clueBalance, clueAccount = "g", "p", "b", "a"

// DoubtAccountsMax limits the accounts that are remembered for one hold. Further ones match only by their balance.
const DoubtAccountsMax = 16

func clueKey(parts ...string) []byte {
	return state.Key(state.KeyRecovery, partClue+state.JoinKey(parts...))
}

func (d *holdDoubt) listKeys(holdID string) [][]byte {
	var keys [][]byte
	add := func(clue, value string) {
		if value != "" {
			keys = append(keys, clueKey(clue, value, holdID))
		}
	}
	add(clueGrant, grantTagOf(d.GrantID))
	add(cluePatient, d.Patient)
	for _, b := range d.Balances {
		add(clueBalance, b.Amount.String())
	}
	for _, account := range d.Accounts {
		add(clueAccount, account)
	}
	return keys
}

func (d *holdDoubt) addAccounts(accounts ...string) {
	for _, account := range accounts {
		if len(d.Accounts) < DoubtAccountsMax {
			d.Accounts = appendOnce(d.Accounts, account)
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

// listByClue lists the unattributed holds that have a clue, oldest first for each region.
func (v View) listByClue(clue, value string) []string {
	ids := state.Keys(v.State, clueKey(clue, value), "", math.MaxInt)
	for i, key := range ids {
		ids[i] = state.SplitKey([]byte(key[len(partClue):]))[2]
	}
	return ids
}

// tracksDoubts reports whether the state can have records of unattributed holds.
func (f InForce) tracksDoubts() bool { return f.Format >= FormatRoutine && !f.History.Began.IsZero() }

// trackDoubt updates the record of a hold that is or was unattributed. addClue may be nil.
func (x *tx) trackDoubt(h *HoldRecord, addClue func(*holdDoubt)) {
	if !x.tracksDoubts() || !h.Checked {
		return
	}
	d := cmp.Or(state.Load[holdDoubt](x.Tx, state.KeyRecovery, partDoubt+h.ID), new(holdDoubt))
	for _, key := range d.listKeys(h.ID) {
		x.Delete(key)
	}
	before, taken := d.Counted, h.Captured-h.Refunded
	for i := range d.Balances {
		d.Balances[i].Amount -= taken - d.Taken
	}
	if d.Counted, d.GrantID, d.Taken = x.countDoubt(h), h.GrantID, taken; addClue != nil {
		addClue(d)
	}
	if h.IsUnattributed() {
		x.Store(state.KeyRecovery, partDoubt+h.ID, d)
		for _, key := range d.listKeys(h.ID) {
			x.Set(key, nil)
		}
	} else {
		x.Delete(state.Key(state.KeyRecovery, partDoubt+h.ID))
	}
	if d.Counted == before {
		return
	}
	total := x.readDoubtTotal()
	by := d.Counted.Used - before.Used
	total.Sum = doubtSum{total.Sum.Used + by, total.Sum.Open + d.Counted.Open - before.Open}
	x.Store(state.KeyRecovery, partDoubtTotal, total)
	if min(total.Sum.Used, total.Sum.Used-by) <= total.GapMax {
		x.adjustWallets()
	}
}

func (x *tx) countDoubt(h *HoldRecord) doubtSum {
	if !h.IsUnattributed() || !h.InCore || h.GrantID != "" {
		return doubtSum{}
	}
	if a := state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmUnattributed, h.ID)); a != nil && !a.IsOpen() {
		return doubtSum{Used: h.UsedAmount()}
	}
	return doubtSum{h.UsedAmount(), h.UsedAmount()}
}

func (x *tx) readDoubtTotal() *doubtTotal {
	return cmp.Or(state.Load[doubtTotal](x.Tx, state.KeyRecovery, partDoubtTotal), new(doubtTotal))
}

// noteResolved follows an operator who has resolved the alarm of a hold without attributing it.
func (x *tx) noteResolved(a *AlarmRecord) {
	if a.What != AlarmUnattributed || a.By == byGateway {
		return
	}
	if h := x.holds.Get(a.ID); h != nil {
		x.trackDoubt(h, nil)
	}
}

// rememberBalance notes which unattributed holds fit an account's balance, before a new payment changes it.
func (x *tx) rememberBalance(account string, f *Facts) {
	if !x.tracksDoubts() {
		return
	}
	for _, id := range x.view().listByClue(clueBalance, f.Balance.String()) {
		if h := x.holds.Get(id); h != nil {
			x.trackDoubt(h, func(d *holdDoubt) { d.addAccounts(account) })
		}
	}
}

// addDoubtfulUse extends used by the unattributed holds that may be on the account of a new hold. A core system's
// entries name no account, so the account is recognized by its balance.
func (v View) addDoubtfulUse(
	in InForce, h *HoldRecord, f *Facts, used func(string) money.Amount, failed *error,
) func(string) money.Amount {
	if !in.tracksDoubts() {
		return used
	}
	ids := append(v.listByClue(clueBalance, f.Balance.String()), v.listByClue(clueAccount, h.Account)...)
	slices.Sort(ids)
	more := map[string]money.Amount{}
	for _, id := range slices.Compact(ids) {
		lost, err := v.Hold(id)
		if *failed = cmp.Or(*failed, err); lost == nil {
			continue
		}
		more[yearUseKey(h.Account, lost.Year)] += lost.UsedAmount()
		if lost.GrantID == "" {
			more[grantUseKey(h.GrantID, lost.CalendarYear())] += lost.UsedAmount()
			more[monthUseKey(h.GrantID, lost.Month)] += lost.UsedAmount()
		}
	}
	return func(key string) money.Amount { return used(key) + more[key] }
}

// usesWithDoubts is addDoubtfulUse inside a command.
func (x *tx) usesWithDoubts(h *HoldRecord, f *Facts) func(string) money.Amount {
	x.rememberBalance(h.Account, f)
	var failed error
	used := x.view().addDoubtfulUse(x.InForce, h, f, x.amountUsed, &failed)
	x.Fail(failed)
	return used
}
