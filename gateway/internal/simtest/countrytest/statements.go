package countrytest

// This file reads and checks monthly statements and alarms.

import (
	"maps"
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/settlement/clearing"
)

// ReadStatement returns a region's statement of the month of Day, without detail.
func (w *Country) ReadStatement(at federation.Region) *admin.Clearing {
	w.T.Helper()
	s, err := w.Regions[at].MakeStatement(w.T.Context(), ledger.FindMonth(w.Day), false)
	w.Must(err)
	return s
}

// ParseAmount parses an amount that must be valid.
func (w *Country) ParseAmount(yuan string) money.Amount {
	w.T.Helper()
	amount, err := money.Parse(yuan)
	w.Must(err)
	return amount
}

// WantSettled checks that each region's statement has it pay and receive exactly what it owes and is owed, that the
// other side of each transfer lists it too, and that nothing is left. It returns the numbers of rounds and transfers.
func (w *Country) WantSettled() (int, int) {
	w.T.Helper()
	rounds, sides := map[string]bool{}, map[[4]string]int{}
	for _, code := range w.Codes {
		s := w.ReadStatement(code)
		var got money.Amount
		for _, r := range s.Rounds {
			rounds[r.ID] = true
			for _, x := range r.Transfers {
				if sign := map[string]money.Amount{x.From: -1, x.To: 1}[s.Region]; sign != 0 {
					got += sign * w.ParseAmount(x.Amount)
					sides[[4]string{x.Round, x.From, x.To, x.Amount}]++
				}
			}
		}
		if got != w.Owed[code] || s.Uncleared != nil || s.WaitsFor != "" {
			w.T.Fatalf("%s gets %s, want %s; uncleared %+v, waits for %q", code, got, w.Owed[code], s.Uncleared, s.WaitsFor)
		}
	}
	if slices.ContainsFunc(slices.Collect(maps.Values(sides)), func(n int) bool { return n != 2 }) {
		w.T.Fatalf("a transfer is known to only one side: %v", sides)
	}
	return len(rounds), len(sides)
}

// WantUnpayable checks that regions have no payable round, and one that must not be paid for a reason. It returns that.
func (w *Country) WantUnpayable(why string, codes ...federation.Region) admin.ClearingRound {
	w.T.Helper()
	var s *admin.Clearing
	for _, code := range codes {
		if s = w.ReadStatement(code); len(s.Rounds) != 0 || len(s.DoNotPay) != 1 || s.DoNotPay[0].Why != why {
			w.T.Fatalf("%s should only have a round that is %s: %+v", code, why, s)
		}
	}
	return s.DoNotPay[0]
}

// WantAlarms lets a region raise its alarms, and compares the sorted kinds of those that are open.
func (w *Country) WantAlarms(at federation.Region, want ...string) {
	w.T.Helper()
	r := w.Regions[at]
	w.Must(r.RaiseAlarms(w.T.Context()))
	got, err := leader.ReadState(w.T.Context(), r.Log, r.Ledger, func(v ledger.View) ([]string, error) {
		var kinds []string
		v.VisitOpenAlarms(func(a ledger.Alarm) bool {
			kinds = append(kinds, a.What)
			return true
		})
		return kinds, nil
	})
	if slices.Sort(got); err != nil || !slices.Equal(slices.Compact(got), want) {
		w.T.Fatalf("%s has the alarms %q, want %q: %v", at, got, want, err)
	}
}

func (w *Country) parseSigned(yuan string) money.Amount {
	if rest, negative := strings.CutPrefix(yuan, "-"); negative {
		return -w.ParseAmount(rest)
	}
	return w.ParseAmount(yuan)
}

// ReadMonth returns a region's detailed statement of a month.
func (w *Country) ReadMonth(at federation.Region, month date.Date) *admin.Clearing {
	w.T.Helper()
	s, err := w.Regions[at].MakeStatement(w.T.Context(), month, true)
	w.Must(err)
	return s
}

// WantExported expects texts in the CSV file of a statement.
func (w *Country) WantExported(s *admin.Clearing, texts ...string) {
	w.T.Helper()
	var file strings.Builder
	w.Must(clearing.WriteCSV(&file, s))
	for _, text := range texts {
		if !strings.Contains(strings.ReplaceAll(file.String(), "\t", ""), text) {
			w.T.Errorf("the file lacks %q:\n%s", text, &file)
		}
	}
}

// WantRounds is WantSettled with an expected number of rounds.
func (w *Country) WantRounds(want int) {
	w.T.Helper()
	if got, _ := w.WantSettled(); got != want {
		w.T.Fatalf("%d rounds, want %d", got, want)
	}
}
