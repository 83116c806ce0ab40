//go:build integration

package rounds_test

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
	"gongji/gateway/internal/simtest/countrytest"
)

// TestCountryClearsInOneRound: 400 regions close a month, and their leaders clear it in one round with
// fewer transfers than regions. A region that then loses everything gets the round and its marks back in pages.
func TestCountryClearsInOneRound(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, countrytest.ListCodes(400), func(w *countrytest.Country) {
		rng, victim := rand.New(rand.NewPCG(1, 2)), w.Codes[200]
		backup := w.Regions[victim].Group.Backup()
		for i, home := range w.Codes[1:] { // the first region has all others as peers, and those have about ten each
			peers := []federation.Region{w.Codes[0]}
			for range 5 {
				peers = append(peers, w.Codes[rng.IntN(i+1)])
			}
			slices.Sort(peers)
			for _, peer := range slices.Compact(peers) {
				day := w.Day.AddDays(rng.IntN(18))
				w.Capture(day, home, peer, money.Amount(1+rng.IntN(1e10)))
				w.Owe(day, peer, home, money.Amount(1+rng.IntN(1e10)))
			}
		}
		w.RunLeaders(18*time.Minute, w.Codes...)
		if rounds, transfers := w.WantSettled(); rounds != 1 || transfers >= len(w.Codes) {
			w.T.Fatalf("%d rounds with %d transfers", rounds, transfers)
		}
		s := w.ReadStatement(w.Codes[0])
		for _, page := range clearing.MakeScreenTables(s, true) {
			if len(page.Rows) > 40 {
				w.T.Errorf("the table %s has %d rows on the screen", page.Name, len(page.Rows))
			}
		}
		paid := s.Rounds[0].Transfers[:140]
		for _, x := range paid {
			c, err := w.Regions[federation.Region(x.From)].PlanConfirmation(w.T.Context(), x.Round, federation.Region(x.To),
				w.ParseAmount(x.Amount), "bank")
			w.Must(err)
			w.Put(w.Codes[0], &c.(*ledger.BookBank).Rounds[0])
		}
		w.Start(victim, backup)
		w.Lose(func(d *countrytest.Delivery) bool { return d.To != w.Codes[0] && d.LinesOf == nil })
		w.ClearNow(victim)
		got := w.ReadStatement(victim).Rounds
		if len(got) != 1 || got[0].Transfers[len(paid)-1].State != admin.TransferPaid {
			w.T.Errorf("the restored region has %d rounds, or lacks marks", len(got))
		}
	})
}

// TestSettledPeersAreNotPolled: after one comparison with each peer, a leader asks only a few in each run.
func TestSettledPeersAreNotPolled(t *testing.T) {
	t.Parallel()
	countrytest.Run(t, countrytest.ListCodes(20), func(w *countrytest.Country) {
		w.OweAll()
		w.ClearNow(w.Codes[0])
		w.Queries.Store(0)
		w.RunLeaders(6*countrytest.TickTime, w.Codes[1])
		if got := w.Queries.Load(); got < 19 || got > 19+6*3 {
			w.T.Errorf("%d queries in six runs", got)
		}
		x := w.ReadStatement(w.Codes[0]).Rounds[0].Transfers[0]
		w.Confirm(x.From, x.To, x)
		w.Confirm(x.To, x.From, x)
		w.RunLeaders(4*countrytest.TickTime, w.Codes...)
		for _, code := range w.Codes {
			if got := w.ReadStatement(code).Rounds[0].Transfers[0]; got.Paid.Reference == "" || got.Received.Reference == "" {
				w.T.Errorf("%s lacks a mark", code)
			}
		}
	})
}
