//go:build integration

package scenario_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"gongji/testnet/hostile"
	"gongji/testnet/load"
	"gongji/testnet/topology"
)

// TestFourthMember: a fourth member with valid keys is admitted, plays all attacks of package hostile,
// and is expelled. Each attack is refused, counted, and in the audit log of the attacked region; no money moves, the
// others can go on paying, and the eleven invariants hold. `testnet chaos --hostile` does the same to a federation of
// processes. Records that the member forges in an inbox are never attributed to an honest region.
func TestFourthMember(t *testing.T) {
	f := startInProcess(t)
	if err := hostile.Admit(t.Context(), f.dir, f.session); err != nil {
		t.Fatal(err)
	}
	source := f.auditSource()
	defer source.Close()
	others := &hostile.HonestMembers{Regions: map[string]load.API{}, Pairs: f.pairs, Source: source}
	for code, c := range f.regions {
		others.Regions[code] = c
	}
	facts, err := others.MakeFacts(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	awaitCondition(t, "the outboxes are empty", f.allDeliveredButFourth)
	fourth, err := hostile.NewFourthMember(f.dir, f.session.Kafka...)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = fourth.Close() }()
	before, err := others.ReadBooks(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	list, err := fourth.Attacks(t.Context(), facts)
	if err != nil {
		t.Fatal(err)
	}
	watch, seen := hostile.NewWatch(f.session), []hostile.Result(nil)
	play := func(stage hostile.Stage) {
		t.Helper()
		results, err := hostile.PlayStage(t.Context(), fourth, watch, list, stage)
		if seen = append(seen, results...); err != nil {
			t.Fatal(err)
		}
	}
	play(hostile.StageAtWork)
	play(hostile.StageLinkBreaks)
	after, err := others.ReadBooks(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for _, change := range after.ChangesSince(before) {
		t.Errorf("the books have changed: %s", change)
	}
	if err = hostile.Expel(t.Context(), f.dir, f.session); err != nil {
		t.Fatal(err)
	}
	play(hostile.StageExpelled)
	var table strings.Builder
	if err = hostile.Print(&table, seen); err != nil {
		t.Fatal(err)
	}
	t.Logf("\n%s", table.String())
	kinds := map[hostile.Kind]bool{}
	for i := range seen {
		kinds[seen[i].Kind] = true
		if !seen[i].OK() {
			t.Errorf("%s: %s: sent %v, refused %v, audited %v, blamed %v", seen[i].Kind, seen[i].Name, seen[i].Sent,
				seen[i].Refused, seen[i].Audited, seen[i].Blamed)
		}
	}
	if len(kinds) != 7 || len(seen) != len(list) {
		t.Errorf("%d of %d attacks, of the kinds %v", len(seen), len(list), kinds)
	}
	if err = others.ConfirmPayment(t.Context(), facts.Pair, facts.Open.Payment); err != nil {
		t.Errorf("the others' payment: %v", err)
	}
	for _, r := range f.session.Regions {
		f.checkNotBlamed(t, facts.Pair.Payer.Region, r.Code)
	}
	f.checkInvariants(t)
	if err = hostile.Admit(t.Context(), f.dir, f.session); !errors.Is(err, topology.ErrOther) {
		t.Errorf("a member that was expelled is let in again: %v", err)
	}
}

// allDeliveredButFourth reports whether every message between the three regions is in the receiver's log.
func (f *testFederation) allDeliveredButFourth(ctx context.Context) bool {
	for _, r := range f.session.Regions {
		links, err := f.readLinks(ctx, r.Code)
		if err != nil {
			return false
		}
		for _, l := range links {
			if l.Region != topology.FourthRegion && l.Waiting != 0 {
				return false
			}
		}
	}
	return true
}
