//go:build integration

package scenario_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"testing"

	"gongji/federation"
	"gongji/testnet/hostile"
)

// floodSize is the number of records in a flood. It exceeds every queue of an inbox.
const floodSize = 5000

func inboxCounter(result string) string {
	return fmt.Sprintf(`gongji_inbox_records_total{result="%s"}`, result)
}

// TestMemberAbusesInbox: a member writes to another member's inbox in an honest region's name. It uses no tag,
// its own tag and the honest region's tag, and it replays that region's records. It then floods the inbox with forged
// records and with correctly tagged ones. The honest region's payments succeed behind each flood, and nothing is
// counted or audited under its name.
func TestMemberAbusesInbox(t *testing.T) {
	f := startInProcess(t)
	pair := f.pairs[0]
	x := f.openInsider(t, pair.Visit)
	pair.Visit = pair.Beneficiary.Region // the payment does not need the dishonest region
	honest, at := federation.Region(pair.Visit), federation.Region(pair.Payer.Region)
	inbox, bus := federation.Inbox(at), f.openLanes(t)
	f.makeGrant(t, pair)
	f.mustCapture(t, pair, "80.00")
	rest := f.readStates(t)

	var genuine [][]byte
	for _, r := range bus.readRecords(t, inbox) {
		if _, ok := hostile.ParcelFrom(honest, r.Value); ok {
			genuine = append(genuine, r.Value)
		}
	}
	last := genuine[len(genuine)-1]
	tag, parcel := last[:federation.TagSize], last[federation.TagSize:]
	untagged := func(p []byte) []byte { return federation.TagRecord(x.MAC, nil, p) }
	for _, attempt := range []struct {
		name, result string
		records      [][]byte
	}{
		{"no tag", hostile.Forged, [][]byte{untagged(withNewID(parcel))}},
		{"the member's own tag", hostile.Forged, [][]byte{x.Wrap(at, withNewID(parcel))}},
		{"the tag of another record", hostile.Forged, [][]byte{slices.Concat(tag, withNewID(parcel))}},
		{"replays", hostile.Replayed, genuine[len(genuine)-2:]},
		{"a replay without its tag", hostile.Replayed, [][]byte{untagged(parcel)}},
		{"truncated records", hostile.Malformed, [][]byte{nil, tag, last[:len(last)-1]}},
	} {
		counter := inboxCounter(attempt.result)
		want := f.sumMetric(t.Context(), string(at), counter) + float64(len(attempt.records))
		bus.putRecords(t, inbox, attempt.records...)
		awaitCondition(t, attempt.name+" is counted as "+attempt.result, func(ctx context.Context) bool {
			return f.sumMetric(ctx, string(at), counter) >= want
		})
	}
	for code, now := range f.readStates(t) {
		if now != rest[code] {
			t.Errorf("the books of %s have changed:\nbefore %+v\nafter  %+v", code, rest[code], now)
		}
	}

	bus.flood(t, inbox, func() []byte { return untagged(withNewID(parcel)) })
	f.mustCapture(t, pair, "40.00")
	f.checkNotBlamed(t, string(at), string(x.Self)) // without its tag, the member's own name does not appear either

	own, err := x.NewParcel(at)
	if err != nil {
		t.Fatal(err)
	}
	bus.flood(t, inbox, func() []byte { return x.Wrap(at, withNewID(own)) })
	f.mustCapture(t, pair, "20.00")
	awaitCondition(t, "the tagged flood is audited under its sender's name", func(ctx context.Context) bool {
		return f.countAuditEvents(ctx, string(at), "parcel_refused", string(x.Self), string(federation.RefusedSignature)) > 0
	})
	f.checkNotBlamed(t, string(at), string(honest))
	f.checkInvariants(t)
}

// withNewID returns a parcel with a random ID. It is not a replay, and its signature is no longer valid.
func withNewID(parcel []byte) []byte {
	return hostile.ReplaceBytes(parcel, hostile.FindParts(parcel).Header+hostile.HeaderParcel, rand.Text()[:16])
}

// flood writes floodSize records, in requests that are small enough for the broker.
func (p laneClient) flood(t *testing.T, lane federation.Lane, record func() []byte) {
	t.Helper()
	records := make([][]byte, floodSize)
	for i := range records {
		records[i] = record()
	}
	for batch := range slices.Chunk(records, 250) {
		p.putRecords(t, lane, batch...)
	}
}

// checkNotBlamed checks that a region has not rejected, audited or delayed any parcel under a peer's name.
func (f *testFederation) checkNotBlamed(t *testing.T, at, peer string) {
	t.Helper()
	watch := hostile.NewWatch(f.session)
	counters, err := watch.ReadCounters(t.Context(), federation.Region(at))
	if err != nil {
		t.Fatal(err)
	}
	rejected := hostile.CountRejected(counters, federation.Region(peer))
	if delayed := counters[fmt.Sprintf(`gongji_lane_delayed_seconds_total{peer="%s"}`, peer)]; rejected+delayed > 0 {
		t.Errorf("%s has rejected %v parcels of %s, and delayed it by %v s", at, rejected, peer, delayed)
	}
	lines, err := watch.ReadNewLines(t.Context(), federation.Region(at))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range lines {
		if line.Event == "parcel_refused" && line.AttrValue("peer") == peer {
			t.Errorf("the audit log of %s blames %s: %+v", at, peer, line)
		}
	}
}
