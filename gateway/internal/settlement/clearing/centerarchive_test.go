package clearing_test

// This file tests that settled days leave the state of the center and the members.

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// archiveOldRows moves what is older than 20 days into a region's first archive. It returns the keys that a query
// would find there.
func (w *country) archiveOldRows(at federation.Region) []string {
	w.t.Helper()
	for _, c := range []state.Command{
		&ledger.Upgrade{Format: ledger.FormatNewest}, &ledger.CutPayments{No: 1, Age: 20 * 24 * time.Hour},
	} {
		for done := false; !done; {
			out, err := leader.Propose(w.t.Context(), w.regions[at].Log, c)
			if done = out.Replay; err != nil || out.Code != "" {
				w.t.Fatalf("%T: %+v, %v", c, out, err)
			}
		}
	}
	w.put(at, &ledger.SealPayments{No: 1, KeyID: "key"})
	w.put(at, &ledger.ConfirmPayments{Node: "a", Through: 1})
	a := readView(w, at, func(v ledger.View) (*ledger.PaymentArchive, error) { return v.PaymentArchive(1) })
	var rows []ledger.Row
	for i := range a.Pages {
		page := readView(w, at, func(v ledger.View) (*ledger.BundlePage, error) { return v.BundlePage(1, i) })
		for _, b := range page.Bundles {
			rows = append(rows, b.Rows...)
		}
		w.put(at, &ledger.DropPayments{No: 1, Need: 1})
	}
	var keys []string
	for _, row := range rows {
		if r, ok := ledger.FindArchiveRange(row.Key, append(slices.Clone(row.Key), 0)); ok && r.CanBeIn(a) {
			keys = append(keys, string(row.Key))
		}
	}
	return keys
}

// TestSettledDaysLeaveTheState: December's deposits and receipts move to the archives. A recent day stays,
// and so does a member's old day that no settlement has yet. A restored member cannot have an archived day settled
// again.
func TestSettledDaysLeaveTheState(t *testing.T) {
	t.Parallel()
	withCenter(t, five, func(w *country) {
		w.oweAll()
		backup := w.regions[fuzhou].group.Backup()
		w.work(five...)
		w.settle(five...)
		passTime(25 * 24 * time.Hour)
		recent := date.Of(time.Now()) - 1
		w.owe(recent, fuzhou, xiamen, 7_00)
		w.owe(w.day+1, fuzhou, chengdu, 9_00)
		w.work(five...)
		atCenter := func(day date.Date) []byte {
			return state.Key(state.KeyCenter, ledger.CenterDepositKey(fuzhou, xiamen, ledger.DepositID{Day: day}))
		}
		own := func(peer federation.Region, day date.Date) []byte {
			return state.Key(state.KeySettlement, ledger.OwnDepositKey(peer, ledger.DepositID{Day: day}))
		}
		archives := map[federation.Region][]string{}
		for _, code := range five {
			archives[code] = w.archiveOldRows(code)
		}
		for name, c := range map[string]struct {
			at    federation.Region
			key   []byte
			stays bool
		}{
			"the center's settled day": {beijing, atCenter(w.day), false},
			"the center's recent day":  {beijing, atCenter(recent), true},
			"the center's own receipt": {beijing, own(fuzhou, w.day), false},
			"a settled receipt":        {fuzhou, own(xiamen, w.day), false},
			"a recent receipt":         {fuzhou, own(xiamen, recent), true},
			"an old day that waits":    {fuzhou, own(chengdu, w.day+1), true},
		} {
			inState := readView(w, c.at, func(v ledger.View) (bool, error) {
				_, has := v.State.Get(c.key)
				return has, nil
			})
			if archived := slices.Contains(archives[c.at], string(c.key)); inState != c.stays || archived == c.stays {
				w.t.Errorf("%s: in the state %t, in the archive %t", name, inState, archived)
			}
		}

		w.restore(fuzhou, backup)
		w.work(fuzhou)
		passTime(6 * 24 * time.Hour)
		w.settle(five...)
		for _, code := range five {
			if s := w.readMonth(code, ledger.FindMonth(recent)); len(s.Rounds) != 1 || s.DoNotPay != nil {
				w.t.Fatalf("%s cannot pay January: %+v, %+v", code, s.DoNotPay, s.Disputes)
			}
		}
		w.wantPaidOnce(five...)
	})
}
