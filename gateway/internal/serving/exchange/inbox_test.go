package exchange_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// tianjin is a member without nodes, which the tests play.
const tianjin federation.Region = "120000"

func withInboxes(t *testing.T, c regiontest.Config, act func(w *restoretest.ThreeRegions)) {
	t.Helper()
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c.Codes = []federation.Region{beijing, shanghai, fuzhou}
		f, err := regiontest.New(c)
		if err != nil {
			t.Fatal(err)
		}
		act(restoretest.StartThreeRegions(t, f))
	})
}

// inboxCount is the number of records with one result, on all nodes of a region.
func inboxCount(t *testing.T, r *regiontest.Region, result string) int {
	t.Helper()
	sum := 0.0
	for _, n := range r.Nodes {
		families, err := n.Registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				if f.GetName() == "gongji_inbox_records_total" && m.GetLabel()[0].GetValue() == result {
					sum += m.GetCounter().GetValue()
				}
			}
		}
	}
	return int(sum)
}

// recordsFrom returns what one region has written to another's inbox.
func recordsFrom(f *regiontest.Federation, from, to federation.Region) []federation.Record {
	return slices.DeleteFunc(f.Bus.Records(federation.Inbox(to)), func(rec federation.Record) bool {
		r, err := federation.ReadInboxRecord(rec.Value)
		return err != nil || r.Header.From != from
	})
}

// secretFor reads the secret that Beijing has offered to a member without nodes.
func secretFor(t *testing.T, f *regiontest.Federation, member federation.Region) []byte {
	t.Helper()
	const from = beijing
	records := recordsFrom(f, from, member)
	if len(records) == 0 {
		t.Fatalf("%s has not greeted %s", from, member)
	}
	o, err := federation.Unpack(f.Directory, f.Regions[member].Sealer, federation.Lane{From: from, To: member},
		time.Now(), records[len(records)-1].Value[federation.TagSize:])
	if err != nil {
		t.Fatal(err)
	}
	secret, _ := federation.ReadGreeting(o.Messages[0].Body)
	return secret
}

// writeAs writes a parcel of a member without nodes to an inbox.
func writeAs(t *testing.T, f *regiontest.Federation, member federation.Region, secret []byte, c federation.Content) {
	t.Helper()
	c.Epoch = 1
	parcel, err := f.PackParcel(member, c)
	if err != nil {
		t.Fatal(err)
	}
	f.Bus.Inject(federation.Inbox(c.To), federation.TagRecord(f.Root.MAC, secret, parcel))
}

// payWithoutDelay makes a payment that involves Fuzhou and Beijing, and fails if anything had to be sent again.
func payWithoutDelay(w *restoretest.ThreeRegions) {
	w.T.Helper()
	began := time.Now()
	if p := w.PayVisit(fuzhou, w.Child); p.Status != client.PaymentHeld || time.Since(began) >= time.Second {
		w.T.Fatalf("after %s of virtual time: %+v", time.Since(began), p)
	}
}

// wantNoBlame checks that Beijing has reported nothing under a peer's name.
func wantNoBlame(w *restoretest.ThreeRegions, peer federation.Region) {
	w.T.Helper()
	for _, line := range w.Regions[beijing].Audits.List() {
		if strings.Contains(line, "refused") && strings.Contains(line, "peer="+string(peer)) {
			w.T.Fatalf("%s blames %s: %s", beijing, peer, line)
		}
	}
}

// TestIdleInboxesAreQuiet: idle peers exchange one probe and one response in ten minutes.
func TestIdleInboxesAreQuiet(t *testing.T) {
	withInboxes(t, regiontest.Config{}, func(w *restoretest.ThreeRegions) {
		payWithoutDelay(w)
		passTime(10 * time.Minute) // the payment expires
		count := func() int {
			return len(recordsFrom(w.Federation, beijing, shanghai)) + len(recordsFrom(w.Federation, shanghai, beijing))
		}
		before := count()
		passTime(20 * time.Minute)
		if n := count() - before; n < 4 || n > 6 {
			t.Errorf("%d records in 20 minutes", n)
		}
		if !w.Regions[beijing].Exchange.IsReachable(shanghai) {
			t.Error("an idle peer is unreachable")
		}
	})
}

// TestDeadPeerIsFoundOnDemand: a peer is unreachable 3 s after an unanswered message, or after the idle probe.
// One response makes it reachable again.
func TestDeadPeerIsFoundOnDemand(t *testing.T) {
	withInboxes(t, regiontest.Config{}, func(w *restoretest.ThreeRegions) {
		reachable := func(at federation.Region) bool { return w.Regions[at].Exchange.IsReachable(beijing) }
		w.Regions[beijing].Group.SetLeader(-1)
		passTime(time.Minute)
		if !reachable(fuzhou) {
			t.Fatal("unreachable before anything was asked")
		}
		if p := w.PayVisit(fuzhou, w.Child); p.Status != client.PaymentDeclined {
			t.Fatalf("%+v", p)
		}
		passTime(100 * time.Millisecond)
		if reachable(fuzhou) || !reachable(shanghai) {
			t.Fatalf("from Fuzhou: %v, from Shanghai: %v", reachable(fuzhou), reachable(shanghai))
		}
		passTime(9*time.Minute + 4*time.Second)
		if reachable(shanghai) {
			t.Fatal("the idle probe found nothing")
		}
		w.Regions[beijing].Group.SetLeader(0)
		passTime(6 * time.Second)
		if !reachable(fuzhou) || !reachable(shanghai) {
			t.Fatal("still unreachable")
		}
		payWithoutDelay(w)
	})
}

// TestUnansweredQueryIsNotADeadPeer: a peer that drops a query responds to the probe, and stays reachable.
func TestUnansweredQueryIsNotADeadPeer(t *testing.T) {
	withInboxes(t, regiontest.Config{}, func(w *restoretest.ThreeRegions) {
		x := w.Regions[fuzhou].Exchange
		if _, err := x.Ask(w.T.Context(), beijing, &wirepb.Body{}, w.Father.Identity()); err == nil {
			t.Fatal("an empty query got a response")
		}
		if !x.IsReachable(beijing) {
			t.Error("unreachable")
		}
	})
}

// TestForgedRecordsDelayNobody: records in an honest peer's name, without its tag, get 5% of a processor and are
// never reported under that name. The same holds for replays of the peer's own records.
func TestForgedRecordsDelayNobody(t *testing.T) {
	withInboxes(t, regiontest.Config{}, func(w *restoretest.ThreeRegions) {
		sent := recordsFrom(w.Federation, fuzhou, beijing)
		last := sent[len(sent)-1].Value
		r, err := federation.ReadInboxRecord(last)
		w.Must(err)
		id := bytes.Index(last, r.Header.ParcelID[:])
		for range 4 {
			for range 2500 {
				forged := bytes.Clone(last)
				_, _ = rand.Read(forged[id : id+federation.IDSize])
				w.Bus.Inject(federation.Inbox(beijing), forged)
			}
			w.Bus.Inject(federation.Inbox(beijing), last)
			w.Bus.Inject(federation.Inbox(beijing), []byte("junk"))
			payWithoutDelay(w)
		}
		passTime(time.Minute)
		bj := w.Regions[beijing]
		for result, want := range map[string]int{"forged": 10_000, "replayed": 4, "malformed": 4, "dropped": 0} {
			if got := inboxCount(t, bj, result); got != want {
				t.Errorf("%s: %d, want %d", result, got, want)
			}
		}
		wantNoBlame(w, fuzhou)
		if n := sumMetric(t, bj.Registry, "gongji_lane_delays_total"); n > 0 {
			t.Errorf("a peer was delayed %v times", n)
		}
	})
}

// TestTaggedFloodCostsOnlyItsSender: a member's own flood is charged to it and dropped. It does not hold back
// the stored offset, so a new leader does not read it again.
func TestTaggedFloodCostsOnlyItsSender(t *testing.T) {
	withInboxes(t, regiontest.Config{Absent: []federation.Region{tianjin}}, func(w *restoretest.ThreeRegions) {
		secret := secretFor(t, w.Federation, tianjin)
		parcel, err := w.PackParcel(tianjin, federation.Content{To: beijing, Epoch: 1})
		w.Must(err)
		r, err := federation.ReadInboxRecord(federation.TagRecord(nil, nil, parcel))
		w.Must(err)
		id := bytes.Index(parcel, r.Header.ParcelID[:])
		for range 8 {
			for range 1500 {
				_, _ = rand.Read(parcel[id : id+federation.IDSize])
				w.Bus.Inject(federation.Inbox(beijing), federation.TagRecord(w.Root.MAC, secret, parcel))
			}
			payWithoutDelay(w)
			passTime(100 * time.Millisecond)
		}
		passTime(10 * time.Second)
		bj := w.Regions[beijing]
		dropped, delays := inboxCount(t, bj, "dropped"), sumMetric(t, bj.Registry, "gongji_lane_delays_total")
		if !w.HasAudit(beijing, "parcel_refused peer="+string(tianjin)) || dropped == 0 || delays == 0 {
			t.Errorf("the flood was not audited, or %d records were dropped after %v delays", dropped, delays)
		}
		wantNoBlame(w, fuzhou)
		w.Must(bj.ReadState(func(v ledger.View) error {
			stored, err := v.Inbox()
			if stored.NextOffset < 12_000 {
				t.Errorf("the stored offset is %d", stored.NextOffset)
			}
			return err
		}))
	})
}

// TestTagDoesNotAuthenticate: a member's valid tag does not make another's parcel count, and a stolen secret
// does not make a wrong signature count.
func TestTagDoesNotAuthenticate(t *testing.T) {
	withInboxes(t, regiontest.Config{Absent: []federation.Region{tianjin}}, func(w *restoretest.ThreeRegions) {
		secret := secretFor(t, w.Federation, tianjin)
		hash, body := w.Root.Hash, []byte("message")
		chain := federation.Out{}.Next(hash, federation.ContentDigest(hash, body, [federation.HashSize]byte{})).Chain
		c := federation.Content{To: beijing, Epoch: 1, Messages: []federation.Message{
			{Class: federation.Numbered, Number: 1, Chain: chain, Body: body},
		}}
		parcel, err := w.PackParcel(shanghai, c)
		w.Must(err)
		renamed := bytes.Replace(parcel, []byte(shanghai), []byte(tianjin), 1)
		w.Bus.Inject(federation.Inbox(beijing), federation.TagRecord(w.Root.MAC, secret, renamed))
		parcel, err = w.PackParcel(tianjin, c)
		w.Must(err)
		renamed = bytes.Replace(parcel, []byte(tianjin), []byte(shanghai), 1)
		w.Bus.Inject(federation.Inbox(beijing), federation.TagRecord(w.Root.MAC, secret, renamed))
		passTime(time.Second)
		if w.LinkRecord(beijing, tianjin).In.Applied+w.LinkRecord(beijing, shanghai).In.Applied != 0 {
			t.Fatal("a forged message was applied")
		}
		wantNoBlame(w, shanghai)
		writeAs(t, w.Federation, tianjin, nil, c) // a first contact needs no tag
		passTime(time.Second)
		if w.LinkRecord(beijing, tianjin).In.Applied != 1 {
			t.Error("an authentic message without a tag was not applied")
		}
	})
}

// TestNewLeaderSkipsTheBacklog: a new leader has the stored secrets, and verifies only a few of the records that
// piled up. A peer whose clock is far behind still gets a message through.
func TestNewLeaderSkipsTheBacklog(t *testing.T) {
	c := regiontest.Config{Nodes: 2, Absent: []federation.Region{tianjin}}
	withInboxes(t, c, func(w *restoretest.ThreeRegions) {
		secret, bj := secretFor(t, w.Federation, tianjin), w.Regions[beijing]
		untagged := inboxCount(t, w.Regions[fuzhou], "untagged")
		bj.Group.SetLeader(-1)
		for range 100 {
			writeAs(t, w.Federation, tianjin, secret, federation.Content{To: beijing})
			passTime(time.Second)
		}
		passTime(time.Minute)
		bj.Group.SetLeader(1)
		passTime(100 * time.Millisecond)
		payWithoutDelay(w)
		if n := inboxCount(t, bj, "stale"); n < 90 {
			t.Errorf("%d stale records were skipped", n)
		}
		if n := inboxCount(t, w.Regions[fuzhou], "untagged"); n != untagged {
			t.Errorf("the new leader sent %d records without a tag", n-untagged)
		}
		passTime(time.Second)
		hash, body := w.Root.Hash, []byte("message")
		chain := federation.Out{}.Next(hash, federation.ContentDigest(hash, body, [federation.HashSize]byte{})).Chain
		writeAs(t, w.Federation, tianjin, secret, federation.Content{
			To: beijing, Time: time.Now().Add(-time.Hour),
			Messages: []federation.Message{{Class: federation.Numbered, Number: 1, Chain: chain, Body: body}},
		})
		passTime(time.Second)
		if w.LinkRecord(beijing, tianjin).In.Applied != 1 {
			t.Error("the message of a peer with a wrong clock was not applied")
		}
	})
}

// TestSecretsFollowKeyRotations: after the evidence key and the data key are rotated, no record lacks a
// valid tag, and the state has the secrets only under the new data key.
func TestSecretsFollowKeyRotations(t *testing.T) {
	withInboxes(t, regiontest.Config{Nodes: 2, OwnRings: true}, func(w *restoretest.ThreeRegions) {
		bj, fz := w.Regions[beijing], w.Regions[fuzhou]
		untagged := func() int { return inboxCount(t, bj, "untagged") + inboxCount(t, fz, "untagged") }
		before := untagged()
		for _, use := range []crypto.Use{crypto.UseEvidence, crypto.UseData} {
			w.Must(bj.Rotator.Start(w.T.Context(), ledger.KeyUse(use), "li"))
			id := bj.Ledger.InForce().Keys.Rotation.New
			w.Must(regiontest.CopyKeys(bj.Nodes[1].Ring, bj.Nodes[0].Ring))
			for range 10 {
				payWithoutDelay(w)
				passTime(3 * time.Second)
			}
			if keys := bj.Ledger.InForce().Keys; keys.InForce(ledger.KeyUse(use)) != id {
				t.Fatalf("the %s key was not rotated", use)
			}
		}
		w.Must(bj.ReadState(func(v ledger.View) error {
			s, err := v.PeerSecret(fuzhou)
			if s.Secret.Key != bj.Ledger.InForce().Keys.Data || bytes.Contains(s.Secret.Sealed, bj.Vault.OpenSecret(&s)) {
				t.Errorf("the secret is stored under %q, or in the clear", s.Secret.Key)
			}
			return err
		}))
		bj.Group.SetLeader(1)
		passTime(time.Second)
		payWithoutDelay(w)
		if n := untagged() - before; n > 0 {
			t.Errorf("%d records had no valid tag", n)
		}
	})
}

// TestIdlePeersHaveNoGoroutines: a leader with 100 idle peers has as many goroutines as one with two. The test
// is not parallel, because it counts the goroutines of the process.
func TestIdlePeersHaveNoGoroutines(t *testing.T) { //nolint:paralleltest // see above
	count := func(peers int) int {
		goroutines := 0
		synctest.Test(t, func(t *testing.T) {
			c := regiontest.Config{Codes: []federation.Region{beijing}}
			for i := range peers {
				c.Absent = append(c.Absent, federation.Region(fmt.Sprint(400000+i)))
			}
			f, err := regiontest.New(c)
			if err != nil {
				t.Fatal(err)
			}
			before := runtime.NumGoroutine()
			f.Start(t)
			passTime(joining)
			for _, member := range c.Absent {
				writeAs(t, f, member, secretFor(t, f, member), federation.Content{
					To: beijing, Messages: []federation.Message{
						{Class: federation.Answer, Body: federation.Greeting(make([]byte, federation.SecretSize))},
					},
				})
			}
			passTime(time.Minute)
			goroutines = runtime.NumGoroutine() - before - peers // regiontest has one for each member
		})
		return goroutines
	}
	if few, many := count(2), count(100); many > few+5 {
		t.Errorf("%d goroutines with 2 peers, and %d with 100", few, many)
	}
}

// TestFirstProbesMakeNoSeries: a leader probes its peers before the node's check of the bus has declared them.
// Even then, 100 idle peers have no series of their own, and every probe is counted.
func TestFirstProbesMakeNoSeries(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := regiontest.Config{Codes: []federation.Region{beijing}}
		for i := range 100 {
			c.Absent = append(c.Absent, federation.Region(fmt.Sprint(400000+i)))
		}
		f, err := regiontest.New(c)
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		passTime(joining)
		if got := gauges(t, f.Regions[beijing].Registry, "gongji_parcels_total"); len(got) != 1 || got["out other"] < 100 {
			t.Errorf("%d series count the parcels, and %v parcels are under the peer other", len(got), got["out other"])
		}
	})
}
