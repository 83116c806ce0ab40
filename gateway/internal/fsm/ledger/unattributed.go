package ledger

// This file indexes the recovered holds whose payer is not known, and counts them against the limits of the accounts
// that they may belong to. withhold.go does the same for wallets.

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/state"
)

// The clues by which unattributed holds are indexed.
const clueGrant, cluePatient, clueBalance, clueAccount, clueMasks = "g", "p", "b", "a", "m"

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

func (d *holdDoubt) listKeys(holdID string) [][]byte {
	var keys [][]byte
	add := func(clue, value string) {
		if value != "" {
			keys = append(keys, clueKey(clue, value, holdID))
		}
	}
	add(clueGrant, grantTagOf(d.GrantID))
	add(cluePatient, d.Patient)
	add(clueMasks, d.Masks)
	if d.Counted.Named > 0 && d.Masks == "" && d.Resolved.IsZero() && !slices.ContainsFunc(d.Accounts, isPayer) {
		add(clueAccount, newWallets)
	}
	for _, b := range d.Balances {
		add(clueBalance, b.Amount.String())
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
			add(clueAccount, account)
		}
	}
	return keys
}

func (d *holdDoubt) addAccounts(accounts ...string) {
	for _, account := range accounts {
		if slices.Equal(d.Accounts, []string{LaterPayer}) {
			d.Accounts = nil // The payer has appeared.
		}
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

// findHoldDoubt returns an empty record for a hold that is not in doubt.
func (x *tx) findHoldDoubt(holdID string) *holdDoubt {
	return cmp.Or(state.Load[holdDoubt](x.Tx, state.KeyRecovery, partDoubt+holdID), new(holdDoubt))
}

// trackDoubt updates the record of a hold that is or was unattributed. addClue may be nil.
func (x *tx) trackDoubt(h *HoldRecord, addClue func(*holdDoubt)) {
	if !x.tracksDoubts() || !h.Checked {
		return
	}
	d := x.findHoldDoubt(h.ID)
	for _, key := range d.listKeys(h.ID) {
		x.Delete(key)
	}
	before, taken := d.Counted, h.Captured-h.Refunded
	for i := range d.Balances {
		d.Balances[i].Amount -= taken - d.Taken
	}
	if d.GrantID, d.Taken = h.GrantID, taken; addClue != nil {
		addClue(d)
	}
	x.countDoubt(h, d)
	if h.IsUnattributed() {
		x.Store(state.KeyRecovery, partDoubt+h.ID, d)
		for _, key := range d.listKeys(h.ID) {
			x.Set(key, nil)
		}
	} else {
		x.Delete(state.Key(state.KeyRecovery, partDoubt+h.ID))
	}
	if now := d.Counted; now != before {
		x.addToDoubts(doubtSum{now.Used - before.Used, now.Open - before.Open, now.Named - before.Named})
	}
}

// addToDoubts follows a change in what a hold counts.
func (x *tx) addToDoubts(by doubtSum) {
	total := x.readDoubtTotal()
	total.Sum = doubtSum{total.Sum.Used + by.Used, total.Sum.Open + by.Open, total.Sum.Named + by.Named}
	x.Store(state.KeyRecovery, partDoubtTotal, total)
	if total.Sum == (doubtSum{}) || by.Used != 0 && min(total.Sum.Used, total.Sum.Used-by.Used) <= total.GapMax {
		x.adjustWallets()
	}
}

// countDoubt sets what a hold counts now.
func (x *tx) countDoubt(h *HoldRecord, d *holdDoubt) {
	if d.Counted = (doubtSum{}); !h.IsUnattributed() {
		return
	}
	alarm := cmp.Or(state.Load[AlarmRecord](x.Tx, state.KeyAlarm, alarmKey(AlarmUnattributed, h.ID)), new(AlarmRecord))
	d.Resolved, d.WasResolved = alarm.Resolved, d.WasResolved || !alarm.IsOpen()
	switch unnamed := h.InCore && h.GrantID == ""; {
	case (unnamed || x.isLostWithoutTag(h.GrantID)) && alarm.IsOpen():
		d.Counted = doubtSum{Used: h.UsedAmount(), Open: h.UsedAmount()}
	case unnamed:
		d.Counted.Used = h.UsedAmount()
	case x.isLostWithoutTag(h.GrantID): // Operators have found that its grant was not created again.
	case x.isLostWallet(h.GrantID), d.WalletHome != "" && h.GrantID != "" && x.findNamedGrant(h.GrantID) == nil:
		d.Counted.Named = h.UsedAmount()
	}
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
	if !x.tracksDoubts() || f == nil {
		return
	}
	for _, id := range x.view().listByClue(clueBalance, f.Balance.String()) {
		if h := x.holds.Get(id); h != nil {
			x.trackDoubt(h, func(d *holdDoubt) { d.addAccounts(account) })
		}
	}
}

// listDoubtfulHolds lists the unattributed holds that may be those of a payer, for a grant that was created at a time.
// The result includes the holds of ids.
func (v View) listDoubtfulHolds(payer string, created time.Time, ids ...string) ([]*HoldRecord, error) {
	onlyEarlier := map[string]bool{}
	for _, id := range v.listByClue(clueAccount, LaterPayer) {
		onlyEarlier[id] = true
	}
	own, err := v.listPayersHolds(payer)
	if err != nil {
		return nil, err
	}
	for _, id := range slices.Concat(ids, own, v.listByClue(clueAccount, AnyPayer)) {
		onlyEarlier[id] = false
	}
	var list []*HoldRecord
	for _, id := range slices.Sorted(maps.Keys(onlyEarlier)) {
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

// addDoubtfulUse extends used by the unattributed holds that may be on the account of a new hold. A core system's
// entries name no account, so the account is recognized by its balance.
func (v View) addDoubtfulUse(
	in InForce, h *HoldRecord, f *Facts, used func(string) money.Amount, failed *error,
) func(string) money.Amount {
	if !in.tracksDoubts() {
		return used
	}
	var created time.Time
	g, unread := v.Grant(h.GrantID)
	if g != nil {
		created = g.CreatedAt
	}
	holds, err := v.listDoubtfulHolds(h.Account, created, v.listByClue(clueBalance, f.Balance.String())...)
	*failed = cmp.Or(*failed, unread, err)
	more := map[string]money.Amount{}
	for _, lost := range holds {
		more[yearUseKey(h.Account, lost.Year)] += lost.UsedAmount()
		if lost.GrantID == "" || !in.History.hasGrantTag(lost.GrantID) && created.After(lost.Placed) {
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
