//go:build integration && unix

package scenario_test

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/internal/freeport"
	"gongji/testnet/hostile"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

var revocationsFlag = flag.Int("revocations", 3, "so many keys are revoked without payments, and as many with them")

// Sizes of checkRevokedHold.
const (
	holdEvery   = 40 * time.Millisecond
	holdsBefore = 12 // hold requests with tickets from before the revocation
	holdsPlaced = 3  // how many of them are sent before it
)

// TestRevocationOfProcesses: nine gateway processes on a real Kafka. Each new directory revokes the key
// that one region signs with, and lists a spare one. Measured is the time from its publication until all nine nodes
// use it, and until both other regions have refused a message signed with the revoked key. Payments under way lose
// nothing. The goal is 5 s for the 99th percentile, which is printed and not asserted. At the end checkRevokedHold
// shows that no hold is placed for a revoked key.
func TestRevocationOfProcesses(t *testing.T) {
	broker := startKafka(t)
	dir := filepath.Join(t.TempDir(), "net")
	plan := topology.Plan{BasePort: freeport.Base(t), Kafka: broker.Addr(), LoadAccounts: loadPairs}
	if err := topology.Make(dir, plan, time.Now()); err != nil {
		t.Fatal(err)
	}
	o := newOffice(t, dir, broker.Addr())
	spareKeys := 2*(*revocationsFlag/3+1) + 1 // a region's share of both rounds, and one for checkRevokedHold
	spares := map[string][]federation.Key{}
	for _, r := range topology.Regions() {
		spares[r.Code] = o.makeSpareKeys(t, r.Code, federation.UseSign, spareKeys)
	}
	r := startTestnet(t, dir, "--processes")
	w := &revocationTest{testnetProcess: r, o: o, spares: spares, thieves: map[string]*hostile.Insider{}}
	for _, region := range r.session.Regions { // while the keys of the first greetings are valid
		w.thieves[region.Code] = r.openInsider(t, region.Code)
	}
	w.revokeKeys(t, *revocationsFlag, "no payments under way")
	d, stop := startDrive(t, r.testFederation, r.pairs)
	d.awaitCaptured(t, loadRate)
	w.revokeKeys(t, *revocationsFlag, fmt.Sprintf("%d payments a second", loadRate))
	stop()
	d.checkNothingLost(t)
	r.mustCheck(t)
	w.checkRevokedHold(t, r.pairs[0])
}

// revocationTest is a federation whose keys are revoked one after another.
type revocationTest struct {
	*testnetProcess

	o       *office
	spares  map[string][]federation.Key
	thieves map[string]*hostile.Insider // by region; each has the region's keys and the secrets for its tags
}

// takeSpareKey returns a region's next spare key.
func (w *revocationTest) takeSpareKey(t *testing.T, code string) federation.Key {
	t.Helper()
	if len(w.spares[code]) == 0 {
		t.Fatalf("%s has no spare key left", code)
	}
	k := w.spares[code][0]
	w.spares[code] = w.spares[code][1:]
	return k
}

// revokeKeys revokes n keys in turn, and prints how long each took.
func (w *revocationTest) revokeKeys(t *testing.T, n int, while string) {
	t.Helper()
	var inForce, refused []time.Duration
	regions := topology.Regions()
	for i := range n {
		one, other := w.revokeKey(t, regions[i%len(regions)].Code)
		inForce, refused = append(inForce, one), append(refused, other)
	}
	what := fmt.Sprintf("a key revoked, nine processes, Apache Kafka, %s: in force on every node", while)
	printDurations(t, what, inForce)
	printDurations(t, fmt.Sprintf("a key revoked, nine processes, Apache Kafka, %s: refused by both peers", while),
		refused)
}

// revokeKey revokes a region's signing key. It returns the time until every node uses the new directory, and until both
// peers have refused a parcel that was signed with the revoked key.
func (w *revocationTest) revokeKey(t *testing.T, code string) (time.Duration, time.Duration) {
	t.Helper()
	thief := w.thieves[code] // signs with the old key also after the revocation
	thief.Directory = w.o.directory
	before := map[string]float64{}
	for _, peer := range w.session.Regions {
		before[peer.Code] = w.countRefusals(t.Context(), peer.Code, code)
	}
	spare := w.takeSpareKey(t, code)
	version, began := w.o.publishDirectory(t, func(d *federation.DirectoryData) error {
		old, err := replaceKey(d, code, spare)
		thief.Key = old
		return err
	})
	var group sync.WaitGroup
	var mu sync.Mutex
	var refused time.Time
	for _, peer := range w.session.Regions {
		if peer.Code == code {
			continue
		}
		group.Go(func() {
			w.sendUntilRefused(t, thief, federation.Region(peer.Code), before[peer.Code])
			mu.Lock()
			defer mu.Unlock()
			refused = time.Now()
		})
	}
	last := w.awaitVersion(t, version)
	group.Wait()
	return last.Sub(began), refused.Sub(began)
}

// countRefusals is how many parcels of a region another one has refused because the key was revoked.
func (f *testFederation) countRefusals(ctx context.Context, at, from string) float64 {
	return f.sumMetric(ctx, at, fmt.Sprintf(`gongji_parcels_refused_total{peer="%s",reason="key_revoked"}`, from))
}

// sendUntilRefused sends parcels until the region refuses one.
func (w *revocationTest) sendUntilRefused(t *testing.T, thief *hostile.Insider, to federation.Region, before float64) {
	ctx, cancel := context.WithTimeout(t.Context(), waitMax)
	defer cancel()
	done := pollUntil(ctx, func(ctx context.Context) bool {
		parcel, err := thief.Pack(to, federation.Content{Epoch: 1})
		if err == nil {
			_, err = thief.Bus.Put(ctx, federation.Inbox(to), thief.Wrap(to, parcel))
		}
		if err != nil {
			t.Errorf("%s: %v", federation.Inbox(to).Topic(), err)
			return true
		}
		return w.countRefusals(ctx, string(to), string(thief.Self)) > before
	})
	if !done {
		t.Errorf("%s has refused nothing that the revoked key of %s has signed", to, thief.Self)
	}
}

// checkRevokedHold sends hold requests with genuine tickets while the region's key is revoked. Once the directory is in
// force at the payer's home, they are refused and change nothing; signed with the region's new key the same messages
// place their holds.
func (w *revocationTest) checkRevokedHold(t *testing.T, pair topology.Pair) {
	t.Helper()
	w.mustCapture(t, pair, "1.00") // after the last revocation, so that everybody can read the last records in the inboxes
	awaitCondition(t, "the outboxes are empty", w.allDelivered)
	grant := w.findGrant(t, pair)
	w.o.writeDirectory(t)
	w.thieves[pair.Visit].Directory = w.o.directory
	x := takeOver(t, w.testFederation, w.thieves[pair.Visit])
	x.Key = signKeyID(w.o, pair.Visit)
	home, payerHome := federation.Region(pair.Beneficiary.Region), federation.Region(pair.Payer.Region)
	var holds []hostile.Hold
	var said []federation.Message // made once: the same number with another salt would fork the link
	for range holdsBefore {
		h := x.NewHold(grant, hostile.ClearPerson(pair.Beneficiary))
		h.Amount = fenEach
		var err error
		if h.Ticket, err = x.LookUp(t.Context(), home, h.Payment, h.Persons, time.Now().Add(time.Hour)); err != nil {
			t.Fatal(err)
		}
		holds, said = append(holds, h), append(said, x.NewNumbered(payerHome, h.Body(), h.Persons))
	}
	send := func(n int) { x.send(t, payerHome, said[n]) }
	for n := range holdsPlaced {
		send(n)
		if amount, code := x.awaitHoldAnswer(t, payerHome, holds[n].ID); amount != fenEach || code != "" {
			t.Fatalf("before the revocation: %d fen held, code %q", amount, code)
		}
	}
	spare := w.takeSpareKey(t, pair.Visit)
	version, began := w.o.publishDirectory(t, func(d *federation.DirectoryData) error {
		_, err := replaceKey(d, pair.Visit, spare)
		return err
	})
	for n := holdsPlaced; n < holdsBefore-1; n++ {
		send(n)
		_ = poll.Pause(t.Context(), holdEvery)
	}
	took := w.awaitVersion(t, version, string(home), string(payerHome)).Sub(began)
	before := w.countRefusals(t.Context(), string(payerHome), pair.Visit)
	send(holdsBefore - 1)
	awaitCondition(t, "it is refused", func(ctx context.Context) bool {
		return w.countRefusals(ctx, string(payerHome), pair.Visit) > before
	})
	placed := 0
	known := w.readBooks(t.Context(), t, pair.Payer.Region).holds
	for n, h := range holds {
		_, ok := known[h.ID]
		if ok && n != placed {
			t.Errorf("hold %d is known, and hold %d is not", n, placed)
		}
		if ok {
			placed++
		}
	}
	if placed == len(holds) {
		t.Error("a hold was placed for a revoked key")
	}
	t.Logf("in force at both homes after %s; %d of %d holds were placed before", took.Round(time.Millisecond), placed,
		len(holds))
	// Signed with the new key the same messages count; holds that were placed before stay as they are.
	x.Key, x.Directory = spare.ID, w.o.directory
	for n := 1; n < len(holds); n++ {
		send(n)
	}
	awaitCondition(t, "the holds are placed under the new key", func(ctx context.Context) bool {
		known = w.readBooks(ctx, t, pair.Payer.Region).holds
		return known[holds[len(holds)-1].ID].State == "placed"
	})
}

// fenEach is the amount of each hold.
const fenEach = 100

// signKeyID is the id of the key that a region signs with, by the newest directory.
func signKeyID(o *office, code string) string {
	k, _ := o.directory.SignKey(federation.Region(code), time.Now())
	return k.ID
}

// findGrant finds the grant of a pair that has one.
func (f *testFederation) findGrant(t *testing.T, pair topology.Pair) string {
	t.Helper()
	who := pair.Beneficiary.ForAPI()
	list, err := f.regions[who.Region].SearchGrants(t.Context(), client.GrantSearch{Beneficiary: &who})
	if err != nil || len(list.Grants) == 0 {
		t.Fatalf("%+v, %v", list, err)
	}
	return list.Grants[0].GrantID
}
