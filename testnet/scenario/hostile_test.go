//go:build integration

package scenario_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"io"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/internal/freeport"
	"gongji/testnet/check"
	"gongji/testnet/hostile"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// startInProcess starts a federation in this process, with the embedded broker.
func startInProcess(t *testing.T) *testFederation {
	t.Helper()
	plan := topology.Plan{BasePort: freeport.Base(t), LoadAccounts: 3}
	dir := filepath.Join(t.TempDir(), "net")
	running := runner.New(runner.Options{Dir: dir, Continue: true, Progress: io.Discard, Plan: plan})
	ctx, stop := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- running.Run(ctx) }()
	t.Cleanup(func() {
		stop()
		if err := <-done; err != nil {
			t.Errorf("the federation ended with %v", err)
		}
	})
	select {
	case <-running.Ready():
	case err := <-done:
		done <- err
		t.Fatalf("the federation did not start: %v", err)
	}
	return openFederation(t, dir)
}

// regionState is everything in a region's books that a message could change, as text.
type regionState struct {
	accounts, holds, payments string
}

func (f *testFederation) readStates(t *testing.T) map[string]regionState {
	t.Helper()
	out := map[string]regionState{}
	for _, r := range f.session.Regions {
		b := f.readBooks(t.Context(), t, r.Code)
		out[r.Code] = regionState{jsonText(t, b.accounts), jsonText(t, b.holds), jsonText(t, b.payments)}
	}
	return out
}

func jsonText(t *testing.T, v any) string {
	t.Helper()
	raw, err := json.Marshal(v) // maps are sorted by key
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

// forgeries changes the parcel of a record that was accepted before. The records keep its tag.
func forgeries(record []byte) [][]byte {
	tag, genuine := record[:federation.TagSize], record[federation.TagSize:]
	p, flip, with := hostile.FindParts(genuine), hostile.FlipBit, hostile.ReplaceBytes
	garbage := make([]byte, 700)
	_, _ = rand.Read(garbage)           // never fails
	garbage[4], garbage[5] = 0, 1       // else the version would nearly always be unknown
	oversize := make([]byte, 1_000_000) // the broker accepts this size, a region does not
	copy(oversize, genuine)
	other := flip(genuine, p.Header+hostile.HeaderParcel)
	var records [][]byte
	for _, parcel := range [][]byte{
		flip(genuine, p.End-1),       // the sealed content
		flip(genuine, p.Sealed-5),    // the wrapped key
		flip(genuine, p.Wrapped-3),   // the signature
		flip(genuine, p.Signature-6), // the Merkle root
		other, flip(other, p.Header+hostile.HeaderKey), flip(genuine, p.Header+hostile.HeaderKey),
		with(genuine, p.Header+hostile.HeaderTo, "999999"), with(genuine, p.Header+hostile.HeaderFrom, "999999"),
		flip(genuine, p.Header+hostile.HeaderVersion+1),
		genuine[:p.End-1], append(bytes.Clone(genuine), 0), garbage, nil, oversize,
	} {
		records = append(records, slices.Concat(tag, parcel))
	}
	return records
}

// listRecords returns the records that one region has written to another's inbox.
func (p laneClient) listRecords(t *testing.T, from, to string) [][]byte {
	t.Helper()
	var values [][]byte
	for _, r := range p.readRecords(t, federation.Inbox(federation.Region(to))) {
		if _, ok := hostile.ParcelFrom(federation.Region(from), r.Value); ok {
			values = append(values, r.Value)
		}
	}
	return values
}

// TestPlainClientInTheInbox: a client that can write to an inbox, but has no key, repeats, reorders, changes, reflects
// and invents parcels. Each is counted, no region is blamed, nothing else changes, and the next payment succeeds.
func TestPlainClientInTheInbox(t *testing.T) {
	f := startInProcess(t)
	pair := f.pairs[0]
	f.makeGrant(t, pair)
	f.mustCapture(t, pair, "80.00")
	from, to, client := pair.Visit, pair.Payer.Region, f.openLanes(t)
	records := client.listRecords(t, from, to)
	longest := slices.MaxFunc(records, func(a, b []byte) int { return len(a) - len(b) })
	reversed := slices.Clone(records)
	slices.Reverse(reversed)
	all := slices.Concat(records, reversed, forgeries(longest),
		client.listRecords(t, to, from)[:1], client.listRecords(t, from, pair.Beneficiary.Region)[:1])

	countRejected := func(ctx context.Context) float64 {
		return f.sumMetric(ctx, to, inboxCounter(hostile.Forged)) + f.sumMetric(ctx, to, inboxCounter(hostile.Replayed)) +
			f.sumMetric(ctx, to, inboxCounter(hostile.Malformed))
	}
	want, rest := countRejected(t.Context())+float64(len(all)), f.readStates(t)
	for _, record := range all {
		client.putRecords(t, federation.Inbox(federation.Region(to)), record)
	}
	awaitCondition(t, "every forgery and every repeat is counted", func(ctx context.Context) bool {
		return countRejected(ctx) == want
	})
	f.checkNotBlamed(t, to, from)
	for code, now := range f.readStates(t) {
		if now != rest[code] {
			t.Errorf("the books of %s have changed:\nbefore %+v\nafter  %+v", code, rest[code], now)
		}
	}

	f.mustCapture(t, pair, "40.00")
	l, err := f.readLinks(t.Context(), to)
	if err != nil || l[from].Forked {
		t.Errorf("the link: %+v, %v", l, err)
	}
	f.checkInvariants(t)
}

// checkInvariants checks the eleven invariants.
func (f *testFederation) checkInvariants(t *testing.T) {
	t.Helper()
	source := f.auditSource()
	defer source.Close()
	report, err := check.UntilQuiet(t.Context(), check.Federation{
		Regions: f.checkRegions(), Source: source, TempDir: t.TempDir(), Now: time.Now,
	})
	if err != nil {
		t.Fatal(err)
	}
	if !report.OK() {
		t.Errorf("the books do not agree: %v", report.Texts())
	}
}
