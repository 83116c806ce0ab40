package ledger_test

import (
	"fmt"
	"strconv"
	"testing"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

func (f *fed) countPremiumRows(at federation.Region) int {
	return len(state.Keys(f.view(at).State, []byte{state.KeyPremium}, "", ledger.PeerHintsMax))
}

// hintsLeft is how much of its limit a peer has left in these tests. Using all of it would take half a minute.
const hintsLeft = 150

// useUpHints sets the count of Beijing's hints in Shanghai's ledger.
func (f *fed) useUpHints() {
	counted := state.JoinKey("r", string(premium), strconv.Itoa(date.YearOf(f.now)), "")
	for _, n := range f.regions[shanghai].nodes {
		n.txn.Set(state.Key(state.KeyPremium, state.JoinKey("n", counted, string(beijing))),
			[]byte(strconv.Itoa(ledger.PeerHintsMax-hintsLeft)))
	}
}

func (f *fed) wantOpenAlarms(at federation.Region, want int) {
	f.t.Helper()
	if open, err := f.view(at).OpenAlarms(2 * want); err != nil || len(open) != want {
		f.t.Errorf("%d alarms are open, want %d: %v", len(open), want, err)
	}
}

// TestHintsOfAPeerAreLimited: a peer invents moves, also for years that nobody can pay anymore.
func TestHintsOfAPeerAreLimited(t *testing.T) {
	f := federationOf(t, beijing, shanghai)
	f.upgrade()
	f.useUpHints()
	before, year := f.countPremiumRows(shanghai), date.YearOf(f.now)
	send := func(year, n int) {
		f.tells(beijing, shanghai, &wirepb.Body{Kind: &wirepb.Body_EnquiryAnswer{EnquiryAnswer: &wirepb.EnquiryAnswer{
			Moved: &wirepb.PremiumHint{Purpose: string(premium), InsuredYear: int32(year), Masks: fmt.Sprintf("%08x", n)},
		}}}, nil)
	}
	for n := range hintsLeft + 50 {
		if send(year, n); n < 50 {
			send(year-2, n)
		}
	}
	f.flow()
	if rows := f.countPremiumRows(shanghai) - before; rows != hintsLeft {
		t.Errorf("the peer has added %d rows", rows)
	}
	f.wantOpenAlarms(shanghai, 1)
}
