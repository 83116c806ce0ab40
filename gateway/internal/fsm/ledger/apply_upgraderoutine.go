package ledger

// This file adds what FormatRoutine keeps about older records: the doubts of an earlier recovery, and the lists
// of padded bills.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/fsm/state"
)

// metaRoutine names the FormatRecord of this conversion. Its After is the last key that was looked at, with its letter.
const metaRoutine = "routine"

// HasRoutineRecords reports whether the conversion to FormatRoutine is complete.
func (v View) HasRoutineRecords() (bool, error) {
	f, err := state.Value[FormatRecord](v.State, state.KeyMeta, metaRoutine)
	return f.Done, err
}

// listRoutineSteps lists the ranges that are left after a key. Each range has its own letter.
func (x *tx) listRoutineSteps(after string) []oldKeys {
	steps := []oldKeys{
		keysUnder(state.KeyHold, "", (*tx).doubtOldHold),
		keysUnder(state.KeyCover, "", (*tx).doubtOldWallet),
		keysUnder(state.KeyGrant, "", (*tx).continueOldGrant),
		keysUnder(state.KeyRecovery, partLost, (*tx).relistLostPayment),
		keysUnder(state.KeyBill, billMark, (*tx).listOldPadding), // convertBill lists those with older keys
	}
	switch {
	case after != "":
		steps = steps[slices.IndexFunc(steps, func(s oldKeys) bool { return s.lo[0] == after[0] }):]
		steps[0].lo = after + "\x00"
	case !x.tracksDoubts():
		steps = steps[len(steps)-1:]
	}
	return steps
}

// convertForRoutine looks at no more than PageMax keys, and reports whether none is left.
func (x *tx) convertForRoutine() bool {
	f, err := state.Value[FormatRecord](x.Txn, state.KeyMeta, metaRoutine)
	if x.Fail(err); x.Format < FormatRoutine || f.Done {
		return true
	}
	left := PageMax
	for _, step := range x.listRoutineSteps(f.After) {
		left -= x.convertRange(step, left, &f)
	}
	if f.Done = left > 0; f.Done {
		f.After = ""
	}
	x.Store(state.KeyMeta, metaRoutine, &f)
	return f.Done
}

// doubtOldHold also opens a resolved alarm again, because wallets now withhold money for the hold.
func (x *tx) doubtOldHold(id string) {
	h := x.holds.Get(id)
	if h == nil || !h.IsUnattributed() {
		return
	}
	var d holdDoubt
	if x.countDoubt(h, &d); d.Counted.Used > d.Counted.Open {
		x.openAlarm(&AlarmRecord{What: AlarmUnattributed, ID: id, Peer: regionOfID(id), Amount: d.Counted.Used})
	}
	x.trackDoubt(h, nil)
}

// doubtOldWallet doubts all that is left, because an older format has not kept what the core system held. A wallet that
// has needed no new backing hold since its first recovery had no gap.
func (x *tx) doubtOldWallet(id string) {
	c, g := x.covers.Get(id), x.grants.Get(id)
	if c == nil || g == nil || g.Status.Final() || !g.CreatedAt.Before(x.History.Began) || x.findWalletDoubt(id) != nil {
		return
	}
	isNew := func(h CoverHold) bool { return h.Number > coverNumberSkip }
	switch d := (&walletDoubt{Cover: CoverFacts{GrantID: id}, Gap: g.Reserve.Left}); {
	case !c.Short && !slices.ContainsFunc(c.Holds, isNew):
	case x.readDoubtTotal().Sum.Used == 0 && !slices.Contains(x.History.Pending, x.Self):
	case x.History.IsPending(x.Self): // measureGaps withholds the money
		x.keepWalletDoubt(d)
	default:
		x.withhold(g, d)
	}
}

// continueOldGrant handles a grant that may repeat a lost one, and that was created before the upgrade.
func (x *tx) continueOldGrant(id string) {
	g := x.grants.Get(id)
	if g == nil {
		return
	}
	if len(x.History.Unsettled) > 0 && g.CreatedAt.After(x.History.LostFrom) {
		x.Set(remadeKey(id), []byte(id))
	}
	x.bookNamedHolds(g)
	x.doubtLaterWallet(g)
}

func (x *tx) relistLostPayment(key string) {
	if p := x.payments.Get(lastPart(key[len(partLost):])); p != nil && p.Recovery != nil && p.Recovery.Lost {
		x.Set(x.lostKey(p), nil)
		x.noteLostBill(p, billTagOf(p.ID))
		x.listByAmount(p)
	}
}

func (x *tx) listOldPadding(key string) {
	if parts := state.SplitKey([]byte(key[len(billMark):])); len(parts) == 2 && parts[0] != strings.TrimSpace(parts[0]) {
		x.listPaddedBill(parts[1], parts[0], x.findBill(parts[1], parts[0]).Used > 0)
	}
}
