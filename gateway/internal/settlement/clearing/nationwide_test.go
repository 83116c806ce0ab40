//go:build integration

package clearing_test

// This file clears months with hundreds of regions.

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
)

// TestCountryClearsInOneRound: 400 regions close a month, and their leaders clear it in one round with
// fewer transfers than regions. A region that then loses everything gets the round and its marks back in pages.
func TestCountryClearsInOneRound(t *testing.T) {
	t.Parallel()
	withCountry(t, listCodes(400), func(w *country) {
		rng, victim := rand.New(rand.NewPCG(1, 2)), w.codes[200]
		backup := w.regions[victim].group.Backup()
		for i, home := range w.codes[1:] { // the first region has all others as peers, and those have about ten each
			peers := []federation.Region{w.codes[0]}
			for range 5 {
				peers = append(peers, w.codes[rng.IntN(i+1)])
			}
			slices.Sort(peers)
			for _, peer := range slices.Compact(peers) {
				day := w.day.AddDays(rng.IntN(18))
				w.capture(day, home, peer, money.Amount(1+rng.IntN(1e10)))
				w.owe(day, peer, home, money.Amount(1+rng.IntN(1e10)))
			}
		}
		w.runLeaders(18*time.Minute, w.codes...)
		if rounds, transfers := w.wantSettled(); rounds != 1 || transfers >= len(w.codes) {
			w.t.Fatalf("%d rounds with %d transfers", rounds, transfers)
		}
		s := w.readStatement(w.codes[0])
		for _, page := range clearing.MakeScreenTables(s) {
			if len(page.Rows) > 40 {
				w.t.Errorf("the table %s has %d rows on the screen", page.Name, len(page.Rows))
			}
		}
		paid := s.Rounds[0].Transfers[:140]
		for _, x := range paid {
			c, err := w.regions[federation.Region(x.From)].PlanConfirmation(w.t.Context(), x.Round, federation.Region(x.To),
				w.parseAmount(x.Amount), "bank")
			w.must(err)
			w.put(w.codes[0], &c.(*ledger.BookBank).Rounds[0])
		}
		w.start(victim, backup)
		w.lose(func(d *delivery) bool { return d.to != w.codes[0] && d.LinesOf == nil })
		w.clearNow(victim)
		got := w.readStatement(victim).Rounds
		if len(got) != 1 || got[0].Transfers[len(paid)-1].State != admin.TransferPaid {
			w.t.Errorf("the restored region has %d rounds, or lacks marks", len(got))
		}
	})
}

// TestSettledPeersAreNotPolled: after one comparison with each peer, a leader asks only a few in each run.
func TestSettledPeersAreNotPolled(t *testing.T) {
	t.Parallel()
	withCountry(t, listCodes(20), func(w *country) {
		w.oweAll()
		w.clearNow(w.codes[0])
		w.queries.Store(0)
		w.runLeaders(6*tickTime, w.codes[1])
		if got := w.queries.Load(); got < 19 || got > 19+6*3 {
			w.t.Errorf("%d queries in six runs", got)
		}
		x := w.readStatement(w.codes[0]).Rounds[0].Transfers[0]
		w.confirm(x.From, x.To, x)
		w.confirm(x.To, x.From, x)
		w.runLeaders(4*tickTime, w.codes...)
		for _, code := range w.codes {
			if got := w.readStatement(code).Rounds[0].Transfers[0]; got.Paid.Reference == "" || got.Received.Reference == "" {
				w.t.Errorf("%s lacks a mark", code)
			}
		}
	})
}
