package exchange_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// addWaiters makes requests wait at Shanghai's leader until the test ends.
func (p *fakePeer) addWaiters(count int) {
	for range count {
		go func() {
			_ = p.sh.Exchange.WaitForChange(p.t.Context(), "p-x", func() (bool, error) { return false, nil })
		}()
	}
	synctest.Wait()
}

// startQueries makes Shanghai ask Beijing, one query after another. No virtual time passes.
func (p *fakePeer) startQueries(count int) {
	ctx, cancel := context.WithCancel(p.t.Context())
	p.t.Cleanup(cancel)
	for range count {
		go func() { _, _ = p.sh.Exchange.Ask(ctx, beijing, checkPerson(), beneficiary().Identity()) }()
		synctest.Wait()
	}
}

// wantSent checks how many parcels and messages Shanghai has published since the last check.
func (p *fakePeer) wantSent(when string, parcels, messages int) {
	p.t.Helper()
	sent, count := p.sentParcels(), 0
	for _, o := range sent {
		count += len(o.Messages)
	}
	if len(sent) != parcels || count != messages {
		p.t.Errorf("%s: %d parcels with %d messages, want %d with %d", when, len(sent), count, parcels, messages)
	}
}

// TestSingleClientNeverWaitsForAParcel checks that pacing adds no latency without concurrent requests.
func TestSingleClientNeverWaitsForAParcel(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(_ *testing.T, p *fakePeer) {
		p.addWaiters(1)
		p.requestHold()
		p.wantSent("a hold request", 1, 1)
		p.startQueries(1)
		p.wantSent("a query after it", 1, 1)
	})
}

// TestBusyLeaderSendsOneParcelForEachEntry checks that the number of parcels, and therefore of signatures and Kafka
// records, follows the number of log entries and not the number of queries.
func TestBusyLeaderSendsOneParcelForEachEntry(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(t *testing.T, p *fakePeer) {
		p.addWaiters(20)
		p.startQueries(1)
		p.wantSent("a query on an idle link", 1, 1)
		for range 4 {
			p.startQueries(8)
			p.wantSent("queries before an entry", 0, 0)
			p.requestHold()
			p.wantSent("an entry with a hold request", 1, 9)
		}
		p.startQueries(8)
		if _, err := p.sh.Put(t.Context(), &ledger.Tick{}); err != nil {
			t.Fatal(err)
		}
		p.wantSent("an entry without a message", 1, 8)
	})
}

// TestQueriesDoNotWaitLongForAnEntry checks the limit of the pause, which grows with the number of waiting requests.
// The queries count as waiting requests too.
func TestQueriesDoNotWaitLongForAnEntry(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(_ *testing.T, p *fakePeer) {
		for _, step := range []struct {
			moreWaiters int
			pause       time.Duration
		}{{2, 16 * time.Millisecond}, {100, 40 * time.Millisecond}} {
			p.addWaiters(step.moreWaiters)
			p.requestHold()
			p.wantSent("a hold request", 1, 1)
			p.startQueries(2)
			passTime(step.pause - time.Millisecond)
			p.wantSent("before the limit", 0, 0)
			passTime(time.Millisecond)
			p.wantSent("at the limit", 1, 2)
		}
	})
}

// TestLookUpsOfOneParcelAreAnsweredInOne checks that their tickets share one signature, which a payer's region then
// verifies only once.
func TestLookUpsOfOneParcelAreAnsweredInOne(t *testing.T) {
	withFakePeer(t, regiontest.Config{}, func(_ *testing.T, p *fakePeer) {
		lookUps := make([]federation.Message, 32)
		for i := range lookUps {
			lookUps[i] = p.query()
			lookUps[i].Body = wire.Encode(&wirepb.Body{Kind: &wirepb.Body_LookUp{
				LookUp: &wirepb.LookUp{Credential: "e_credential"},
			}})
		}
		p.sendParcel(federation.Content{Messages: lookUps})
		p.wantSent("the answers", 1, len(lookUps))
	})
}
