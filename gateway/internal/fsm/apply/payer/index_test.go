package payer_test

import (
	"fmt"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/ledgertest"
)

// forgets takes the whole index out of a region's state, as a backup from before would.
func forgets(f *ledgertest.Federation, at federation.Region) {
	f.T.Helper()
	for _, n := range f.Regions[at].Nodes {
		for _, prefix := range []byte("xAj") {
			var keys [][]byte
			n.Txn.Scan([]byte{prefix}, []byte{prefix + 1}, func(key, _ []byte) bool {
				keys = append(keys, append([]byte(nil), key...))
				return true
			})
			for _, key := range keys {
				n.Txn.Delete(key)
			}
		}
		if err := n.Machine.Reset(n.Txn); err != nil {
			f.T.Fatal(err)
		}
	}
}

// rebuilds asks everybody, and goes through the own pages.
func rebuilds(f *ledgertest.Federation, at federation.Region) {
	f.T.Helper()
	for _, r := range f.Order {
		after := ""
		for more := true; more; more = after != "" {
			after = f.Must(at, &ledger.RebuildIndex{Peer: r, After: after}).ID
		}
	}
	f.Flow()
	list, err := f.View(at).Rebuilds()
	if err != nil || len(list) != len(f.Order)-1 {
		f.T.Fatalf("%+v, %v", list, err)
	}
	for _, r := range list {
		if r.Ended.IsZero() {
			f.T.Fatalf("%s has not told all: %+v", r.Peer, r)
		}
	}
}

// TestRebuildIndex: an index that was lost is whole again after all regions were asked, page by page, with every
// grant once, as it is now; asking again changes nothing.
func TestRebuildIndex(t *testing.T) {
	t.Parallel()
	f, id := newGrantPair(t)
	const kin = ledger.PageMax + 20 // of the same payer: two pages
	people := []ledgertest.Someone{f.Mother}
	last := ""
	for n := range kin {
		people = append(people, f.Live(fmt.Sprintf("K%d", n), fuzhou, ledgertest.Resident()))
		terms := f.Terms(beijing)
		last = f.Must(beijing, f.GrantCommand(f.Son, people[n+1], terms)).ID
	}
	brother := f.Live("Brother", fuzhou, ledgertest.Employee(500000, 500000))
	own := f.Grants(brother, f.Mother)
	f.Must(beijing, &ledger.RevokeGrant{Request: f.Request(), GrantID: last})
	f.Flow()
	forgets(f, fuzhou)
	if rec, err := f.View(fuzhou).IndexRecord(id); rec != nil || err != nil {
		t.Fatal(rec, err)
	}
	rebuilds(f, fuzhou)
	wantGrant(f, id, grant.StatusActive, "")
	wantGrant(f, own, grant.StatusActive, "")
	wantGrant(f, last, grant.StatusRevoked, grant.CausePayer)
	for _, who := range people {
		list, err := f.View(fuzhou).Index(f.Number(fuzhou, who))
		if want := map[bool]int{true: 2, false: 1}[who == f.Mother]; err != nil || len(list) != want {
			t.Fatalf("%s has %d grants, %v", who.Name, len(list), err)
		}
	}
	before := f.Regions[fuzhou].Nodes[0].Txn.Clone()
	rebuilds(f, fuzhou)
	for _, prefix := range []byte("xAj") {
		got, want := "", ""
		f.Regions[fuzhou].Nodes[0].Txn.Scan([]byte{prefix}, []byte{prefix + 1}, func(k, v []byte) bool {
			got += fmt.Sprintf("%x %x,", k, v)
			return true
		})
		before.Scan([]byte{prefix}, []byte{prefix + 1}, func(k, v []byte) bool {
			want += fmt.Sprintf("%x %x,", k, v)
			return true
		})
		if got != want {
			t.Errorf("asking again has changed %c", prefix)
		}
	}
}

// TestRebuildRefused: one at a time of each region; pages that nobody asked for, or that lead back, change nothing.
func TestRebuildRefused(t *testing.T) {
	t.Parallel()
	f, _ := newGrantPair(t)
	f.Cut(beijing, fuzhou)
	f.Must(fuzhou, &ledger.RebuildIndex{Peer: beijing})
	f.Refuses(fuzhou, &ledger.RebuildIndex{Peer: beijing}, code.WrongState)
	f.Refuses(fuzhou, &ledger.RebuildIndex{Peer: "999999"}, code.InvalidRegion)
	f.Pass(time.Hour)
	f.Must(fuzhou, &ledger.RebuildIndex{Peer: beijing}) // that one has been lost
	for _, next := range []string{"g-310000-0001", "x", ""} {
		f.Say(shanghai, fuzhou, &wirepb.Body{Kind: &wirepb.Body_IndexPage{
			IndexPage: &wirepb.IndexPage{Next: next, Count: 5},
		}}, nil)
	}
	f.Say(beijing, fuzhou, &wirepb.Body{Kind: &wirepb.Body_IndexPage{
		IndexPage: &wirepb.IndexPage{Next: "g-310000-0001", Count: 5}, // another region's
	}}, nil)
	list, err := f.View(fuzhou).Rebuilds()
	if err != nil || len(list) != 1 || list[0].Count != 0 || list[0].After != "" {
		t.Errorf("%+v, %v", list, err)
	}
	f.Heal()
	f.Flow()
	if list, err = f.View(fuzhou).Rebuilds(); err != nil || list[0].Ended.IsZero() || list[0].Count == 0 {
		t.Errorf("%+v, %v", list, err)
	}
	// Shanghai is told of nobody whose home is Fuzhou.
	f.Must(shanghai, &ledger.RebuildIndex{Peer: beijing})
	f.Flow()
	if list, err = f.View(shanghai).Rebuilds(); err != nil || list[0].Ended.IsZero() || list[0].Count != 0 {
		t.Errorf("%+v, %v", list, err)
	}
}

// TestInterruptedRebuildContinues: a new request skips the finished pages, unless they are an hour old.
func TestInterruptedRebuildContinues(t *testing.T) {
	t.Parallel()
	f, _ := newGrantPair(t)
	last := ""
	for n := range ledger.PageMax + 20 {
		kin := f.Live(fmt.Sprintf("K%d", n), beijing, ledgertest.Resident())
		last = max(last, f.Must(beijing, f.GrantCommand(f.Son, kin, f.Terms(beijing))).ID)
	}
	forgets(f, beijing)
	request := func() string { return f.Must(beijing, &ledger.RebuildIndex{Peer: beijing}).ID }
	first := request()
	if second := request(); first == "" || second != "" {
		t.Fatalf("the pages end at %q and %q", first, second)
	}
	if rec, err := f.View(beijing).IndexRecord(last); rec == nil || err != nil {
		t.Fatalf("the index lacks the last grant: %v", err)
	}
	if request() != first {
		t.Error("a finished rebuild did not start again")
	}
	if f.Pass(time.Hour); request() != first {
		t.Error("an abandoned rebuild did not start again")
	}
}
