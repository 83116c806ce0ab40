package visit_test

import (
	"fmt"
	"strconv"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/ledgertest"
)

func countPremiumRows(f *ledgertest.Federation, at federation.Region) int {
	return len(state.Keys(f.View(at).State, []byte{state.KeyPremium}, "", ledger.PeerHintsMax))
}

// hintsLeft is how much of its limit a peer has left in these tests. Using all of it would take half a minute.
const hintsLeft = 150

// useUpHints sets the count of Beijing's hints in Shanghai's ledger.
func useUpHints(f *ledgertest.Federation) {
	counted := state.JoinKey("r", string(ledgertest.Premium), strconv.Itoa(date.YearOf(f.Now)), "")
	for _, n := range f.Regions[shanghai].Nodes {
		n.Txn.Set(state.Key(state.KeyPremium, state.JoinKey("n", counted, string(beijing))),
			[]byte(strconv.Itoa(ledger.PeerHintsMax-hintsLeft)))
	}
}

func wantOpenAlarms(f *ledgertest.Federation, at federation.Region, want int) {
	f.T.Helper()
	if open, err := f.View(at).OpenAlarms(2 * want); err != nil || len(open) != want {
		f.T.Errorf("%d alarms are open, want %d: %v", len(open), want, err)
	}
}

// TestHintsOfAPeerAreLimited: a peer invents moves, also for years that nobody can pay anymore.
func TestHintsOfAPeerAreLimited(t *testing.T) {
	f := ledgertest.New(t, beijing, shanghai)
	useUpHints(f)
	before, year := countPremiumRows(f, shanghai), date.YearOf(f.Now)
	send := func(year, n int) {
		f.Tells(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{EnquiryAnswer: &wirepb.EnquiryAnswer{
			Moved: &wirepb.PremiumHint{
				Purpose: string(ledgertest.Premium), InsuredYear: int32(year), Masks: fmt.Sprintf("%08x", n),
			},
		}}}, nil)
	}
	for n := range hintsLeft + 50 {
		if send(year, n); n < 50 {
			send(year-2, n)
		}
	}
	f.Flow()
	if rows := countPremiumRows(f, shanghai) - before; rows != hintsLeft {
		t.Errorf("the peer has added %d rows", rows)
	}
	wantOpenAlarms(f, shanghai, 1)
}
