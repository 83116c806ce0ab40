package machine

// This file adds what FormatRoutine keeps about older records: the doubts of an earlier recovery, and the lists
// of padded bills.

import (
	"slices"
	"strings"

	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/apply/payer"
	"gongji/gateway/internal/fsm/apply/visit"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// listRoutineSteps lists the ranges that are left after a key. Each range has its own letter.
func listRoutineSteps(x *journal.Tx, after string) []oldKeys {
	steps := []oldKeys{
		keysUnder(state.KeyHold, "", doubtOldHold),
		keysUnder(state.KeyCover, "", doubtOldWallet),
		keysUnder(state.KeyGrant, "", continueOldGrant),
		keysUnder(state.KeyRecovery, ledger.PartLost, relistLostPayment),
		keysUnder(state.KeyBill, ledger.BillMark, listOldPadding), // convertBill lists those with older keys
	}
	switch {
	case after != "":
		steps = steps[slices.IndexFunc(steps, func(s oldKeys) bool { return s.lo[0] == after[0] }):]
		steps[0].lo = after + "\x00"
	case !x.TracksDoubts():
		steps = steps[len(steps)-1:]
	}
	return steps
}

// convertForRoutine looks at no more than PageMax keys, and reports whether none is left.
func convertForRoutine(x *journal.Tx) bool {
	f, err := state.Value[ledger.FormatRecord](x.Txn, state.KeyMeta, ledger.MetaRoutine)
	x.Fail(err)
	if x.ReplaysBefore(ledger.FormatRoutine) || f.Done {
		return true
	}
	left := ledger.PageMax
	for _, step := range listRoutineSteps(x, f.After) {
		left -= convertRange(x, step, left, &f)
	}
	f.Done = left > 0
	if f.Done {
		f.After = ""
	}
	x.Store(state.KeyMeta, ledger.MetaRoutine, &f)
	return f.Done
}

// doubtOldHold also opens a resolved alarm again, because wallets now withhold money for the hold.
func doubtOldHold(x *journal.Tx, id string) {
	h := x.Holds.Get(id)
	if h == nil || !h.IsUnattributed() {
		return
	}
	var d ledger.HoldDoubt
	payer.CountDoubt(x, h, &d)
	if d.Counted.Used > d.Counted.Open {
		x.OpenAlarm(&ledger.AlarmRecord{
			What: ledger.AlarmUnattributed, ID: id, Peer: ledger.RegionOfID(id), Amount: d.Counted.Used,
		})
	}
	payer.TrackDoubt(x, h, nil)
}

// doubtOldWallet doubts all that is left, because an older format has not kept what the core system held. A wallet that
// has needed no new backing hold since its first recovery had no gap.
func doubtOldWallet(x *journal.Tx, id string) {
	c, g := x.Covers.Get(id), x.Grants.Get(id)
	if c == nil || g == nil || g.Status.Final() || !g.CreatedAt.Before(x.History.Began) ||
		payer.FindWalletDoubt(x, id) != nil {
		return
	}
	isNew := func(h ledger.CoverHold) bool { return h.Number > ledger.CoverNumberSkip }
	d := &ledger.WalletDoubt{Cover: ledger.CoverFacts{GrantID: id}, Gap: g.Reserve.Left}
	switch {
	case !c.Short && !slices.ContainsFunc(c.Holds, isNew):
	case payer.ReadDoubtTotal(x).Sum.Used == 0 && !slices.Contains(x.History.Pending, x.Self):
	case x.History.IsPending(x.Self): // measureGaps withholds the money
		payer.KeepWalletDoubt(x, d)
	default:
		payer.Withhold(x, g, d)
	}
}

// continueOldGrant handles a grant that may repeat a lost one, and that was created before the upgrade.
func continueOldGrant(x *journal.Tx, id string) {
	g := x.Grants.Get(id)
	if g == nil {
		return
	}
	if len(x.History.Unsettled) > 0 && g.CreatedAt.After(x.History.LostFrom) {
		x.Set(payer.RemadeKey(id), []byte(id))
	}
	payer.BookNamedHolds(x, g)
	payer.DoubtLaterWallet(x, g)
}

func relistLostPayment(x *journal.Tx, key string) {
	if p := x.Payments.Get(ledger.LastPart(key[len(ledger.PartLost):])); p != nil && p.Recovery != nil && p.Recovery.Lost {
		x.Set(visit.LostKey(x, p), nil)
		visit.NoteLostBill(x, p, ledger.BillTagOf(p.ID))
		visit.ListByAmount(x, p)
	}
}

func listOldPadding(x *journal.Tx, key string) {
	if parts := state.SplitKey([]byte(key[len(ledger.BillMark):])); len(parts) == 2 &&
		parts[0] != strings.TrimSpace(parts[0]) {
		visit.ListPaddedBill(x, parts[1], parts[0], visit.FindBill(x, parts[1], parts[0]).Used > 0)
	}
}
