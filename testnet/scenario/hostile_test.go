//go:build integration

package scenario_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"maps"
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
func startInProcess(t *testing.T, plan topology.Plan) *testFederation {
	t.Helper()
	plan.BasePort, plan.LoadAccounts = freeport.Base(t), 3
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

// forgery is a record that must be refused, and the reason.
type forgery struct {
	name   string
	record []byte
	why    federation.Refusal
}

// forgeries changes a parcel that was accepted before, and takes one of the opposite lane and one of the sender to
// another region. A parcel with the id of an accepted one is refused as a repeat, since that is checked first.
func forgeries(genuine, reflected, stray []byte) []forgery {
	p, flip, with := hostile.FindParts(genuine), hostile.FlipBit, hostile.ReplaceBytes
	garbage := make([]byte, 700)
	_, _ = rand.Read(garbage)           // never fails
	garbage[4], garbage[5] = 0, 1       // else the version would nearly always be unknown
	oversize := make([]byte, 1_000_000) // the broker accepts this size, a region does not
	copy(oversize, genuine)
	other := flip(genuine, p.Header+hostile.HeaderParcel)
	return []forgery{
		{"a bit of the sealed content", flip(genuine, p.End-1), federation.RefusedReplayed},
		{"a bit of the wrapped key", flip(genuine, p.Sealed-5), federation.RefusedReplayed},
		{"a bit of the signature", flip(genuine, p.Wrapped-3), federation.RefusedReplayed},
		{"a bit of the parcel's id", other, federation.RefusedSignature},
		{"a bit of the Merkle root", flip(genuine, p.Signature-6), federation.RefusedReplayed},
		{"another signing key", flip(genuine, p.Header+hostile.HeaderKey), federation.RefusedReplayed},
		{"another id and signing key", flip(other, p.Header+hostile.HeaderKey), federation.RefusedKeyUnknown},
		{"another receiver", with(genuine, p.Header+hostile.HeaderTo, "999999"), federation.RefusedReplayed},
		{"a sender that nobody knows", with(genuine, p.Header+hostile.HeaderFrom, "999999"), federation.RefusedSenderUnknown},
		{"a later version", flip(genuine, p.Header+hostile.HeaderVersion+1), federation.RefusedVersion},
		{"cut short", genuine[:p.End-1], federation.RefusedMalformed},
		{"with something behind", append(bytes.Clone(genuine), 0), federation.RefusedMalformed},
		{"garbage", garbage, federation.RefusedMalformed},
		{"nothing", nil, federation.RefusedMalformed},
		{"oversize", oversize, federation.RefusedMalformed},
		{"reflected", reflected, federation.RefusedReflected},
		{"of another lane", stray, federation.RefusedRecipient},
	}
}

// withMessages returns the first record of a lane whose parcel has messages.
func withMessages(t *testing.T, to *hostile.Member, lane federation.Lane, records []federation.Record) []byte {
	t.Helper()
	for _, r := range records {
		o, err := federation.Unpack(to.Directory, to, lane, time.Now(), r.Value)
		if err != nil {
			t.Fatalf("record %d of %s: %v", r.Offset, lane.Topic(), err)
		}
		if len(o.Messages) > 0 {
			return r.Value
		}
	}
	t.Fatalf("%s has %d records and no message", lane.Topic(), len(records))
	return nil
}

// TestPlainClientOnTheLane: a client that can write on a lane, but has no key, repeats, reorders, changes, reflects
// and invents parcels. Each is counted and audited, nothing else changes, and the next genuine parcel is accepted.
func TestPlainClientOnTheLane(t *testing.T) {
	f := startInProcess(t, topology.Plan{PairTopics: true})
	pair := f.pairs[0]
	f.makeGrant(t, pair)
	f.mustCapture(t, pair, "80.00")
	from, to := federation.Region(pair.Visit), federation.Region(pair.Payer.Region)
	lane := federation.Lane{From: from, To: to}
	client := f.openLanes(t)
	records := client.readRecords(t, lane)
	genuine := withMessages(t, f.openMember(t, string(to)), lane, records)
	back := client.readRecords(t, federation.Lane{From: to, To: from})
	stray := client.readRecords(t, federation.Lane{From: from, To: federation.Region(pair.Beneficiary.Region)})
	list := forgeries(genuine, back[0].Value, stray[0].Value)

	names := map[federation.Refusal]string{}
	want := map[federation.Refusal]float64{}
	before := map[federation.Refusal]float64{}
	for _, x := range list {
		names[x.why] = fmt.Sprintf(`gongji_parcels_refused_total{peer="%s",reason="%s"}`, from, x.why)
		want[x.why]++
		before[x.why] = f.sumMetric(t.Context(), string(to), names[x.why])
	}
	want[federation.RefusedReplayed] += float64(2 * len(records))
	rest := f.readStates(t)

	// All earlier records again, in the old and in the opposite order; then the forgeries.
	var values [][]byte
	for _, r := range records {
		values = append(values, r.Value)
	}
	client.putRecords(t, lane, values...)
	slices.Reverse(values)
	client.putRecords(t, lane, values...)
	for _, x := range list {
		client.putRecords(t, lane, x.record)
	}

	seen := map[federation.Refusal]float64{}
	awaitCondition(t, "every forgery and every repeat is counted", func(ctx context.Context) bool {
		for why, name := range names {
			seen[why] = f.sumMetric(ctx, string(to), name) - before[why]
		}
		return maps.Equal(seen, want)
	})
	awaitCondition(t, "the audit log has them all", func(ctx context.Context) bool {
		for why, n := range want {
			if f.countAuditEvents(ctx, string(to), "parcel_refused", string(from), string(why)) != n+before[why] {
				return false
			}
		}
		return true
	})
	for code, now := range f.readStates(t) {
		if now != rest[code] {
			t.Errorf("the books of %s have changed:\nbefore %+v\nafter  %+v", code, rest[code], now)
		}
	}

	f.mustCapture(t, pair, "40.00")
	l, err := f.readLinks(t.Context(), string(to))
	if err != nil || l[string(from)].Forked {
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
