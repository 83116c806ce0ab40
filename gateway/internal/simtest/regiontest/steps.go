package regiontest

// This file has small steps and checks that the tests of several packages share.

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// WithLimit changes a grant request to a wallet with a virtual limit.
func WithLimit(amount string) func(*client.GrantRequest) {
	return func(g *client.GrantRequest) { g.Funding, g.Limit = client.FundingVirtualLimit, amount }
}

// CorePersonOf returns a person as a core system knows them.
func CorePersonOf(p Person) adapters.Person { return ledger.CorePerson(p.Identity()) }

// WantKinds compares the sorted kinds of the differences that a comparison of a day has found.
func WantKinds(t *testing.T, found []ledger.DayDifference, err error, want ...string) {
	t.Helper()
	var got []string
	for _, d := range found {
		got = append(got, d.Kind)
	}
	if slices.Sort(got); err != nil || !slices.Equal(got, want) {
		t.Fatalf("%+v, %v; want %q", found, err, want)
	}
}

// Joining is how long a leader may take until it has seen the directory and works with every peer.
const Joining = 1100 * time.Millisecond

// PassTime lets time pass and everything be done that is due by then.
func PassTime(d time.Duration) {
	synctest.Wait()
	<-time.After(d)
	synctest.Wait()
}

// HoldOf returns the ID of the hold of a payment's first leg.
func HoldOf(payment string) string { return "h" + strings.TrimPrefix(payment, "p") + "-1" }

// SkipTime lets a long time pass without leaders, and then 30 seconds with them.
func (f *Federation) SkipTime(d time.Duration) {
	for _, r := range f.Regions {
		r.Group.SetLeader(-1)
	}
	PassTime(d)
	for _, r := range f.Regions {
		r.Group.SetLeader(0)
	}
	PassTime(30 * time.Second)
}

// SkipDays is SkipTime until the start of the day that is n days ahead.
func (f *Federation) SkipDays(n int) { f.SkipTime(time.Until(date.Of(time.Now()).AddDays(n).Start())) }
