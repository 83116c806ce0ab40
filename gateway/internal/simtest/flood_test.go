package simtest_test

// This file lets the fourth member flood the inboxes, and checks that no honest member is blamed for it.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
)

const (
	floodBurst   = 40  // records that are published together
	floodRecords = 400 // of a flood among other faults
	tapMax       = 64  // true records that are kept of each inbox
)

// wiretap keeps the newest true records of each inbox. A member cannot read them, but the broker's operator can.
type wiretap struct {
	mu      sync.Mutex
	records map[federation.Region][][]byte
}

func (t *wiretap) keep(to federation.Region, record []byte) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.records == nil {
		t.records = map[federation.Region][][]byte{}
	}
	kept := t.records[to]
	t.records[to] = append(kept[max(0, len(kept)+1-tapMax):], record)
}

// pick returns a copy of a true record, or zeros if there is none yet.
func (t *wiretap) pick(rng *rand.Rand, to federation.Region) []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.records[to]) == 0 {
		return make([]byte, 2*federation.TagSize)
	}
	return bytes.Clone(pickOne(rng, t.records[to]))
}

// forger signs with the fourth member's key, and names a key of an honest member.
type forger struct {
	*regionSealer

	keyID string
}

func (f forger) Sign(message []byte) (string, []byte, error) {
	_, signature, err := f.regionSealer.Sign(message)
	return f.keyID, signature, err
}

// flood is what the fourth member writes to one inbox.
type flood struct {
	w      *world
	rng    *rand.Rand
	victim federation.Region
	named  []federation.Region // honest members
	forged [][]byte            // parcels in their names
}

func (w *world) newFlood(rng *rand.Rand, victim *region) (*flood, error) {
	f, dir := &flood{w: w, rng: rng, victim: federation.Region(victim.code)}, w.directory.Load()
	for _, r := range w.regions {
		if r == victim {
			continue
		}
		from := federation.Region(r.code)
		key, _ := dir.SignKey(from, time.Now())
		parcel, err := federation.Pack(dir, forger{&regionSealer{emm.New(), w.lostRegionRing}, key.ID}, from,
			federation.Content{
				To: f.victim, Epoch: 1, Time: time.Now(), Protocol: federation.ProtocolInbox,
				ParcelID: [federation.IDSize]byte{1}, Messages: []federation.Message{makeGreeting()},
			})
		if err != nil {
			return nil, err
		}
		f.named, f.forged = append(f.named, from), append(f.forged, parcel)
	}
	return f, nil
}

// makeGreeting hands over the secret that the fourth member has chosen.
func makeGreeting() federation.Message {
	return federation.Message{
		Class: federation.Answer, ID: [federation.IDSize]byte{2},
		Body: federation.Greeting(bytes.Repeat([]byte{0x66}, federation.SecretSize)),
	}
}

// drawRecord returns junk, a replay, a damaged or misdirected true record, or a forgery.
func (f *flood) drawRecord() []byte {
	record := f.w.tap.pick(f.rng, f.victim)
	switch f.rng.IntN(10) {
	case 0:
		record = make([]byte, 1+f.rng.IntN(600))
		randomBytes(f.rng.Uint64())(record)
	case 1: // a replay
	case 2:
		record[0] ^= 1 // a replay with a wrong tag
	case 3:
		record[f.rng.IntN(len(record))] ^= 0x10
	case 4:
		record = f.w.tap.pick(f.rng, pickOne(f.rng, f.named))
	default:
		guess := pickOne(f.rng, [][]byte{nil, []byte("a guessed secret")})
		record = federation.TagRecord(emm.New().MAC, guess, pickOne(f.rng, f.forged))
	}
	return record
}

// floodInbox writes so many records to a region's inbox within a time.
func (w *world) floodInbox(rng *rand.Rand, victim *region, records int, during time.Duration) error {
	inbox := federation.Inbox(federation.Region(victim.code))
	f, err := w.newFlood(rng, victim)
	if err != nil {
		return err
	}
	end := newEndpoint(lostRegionCode)
	bus, err := w.newBus(end, lostRegionCode, slog.New(slog.DiscardHandler), w.seed)
	if err != nil {
		return err
	}
	w.events.addEvent("FAULT", "", "%s gets a flood of %d records within %v", victim.code, records, during)
	ctx, cancel := context.WithTimeout(context.Background(), during+time.Minute)
	defer cancel()
	var writers sync.WaitGroup
	for sent := 0; sent < records && !w.stopped.Load(); sent += floodBurst {
		for range floodBurst {
			record := f.drawRecord()
			writers.Go(func() { _ = bus.inner.Publish(ctx, inbox, record) }) // the broker may be down
		}
		time.Sleep(during * floodBurst / time.Duration(records))
	}
	writers.Wait()
	w.net.killEndpoint(end)
	return bus.Close()
}

// playFloods floods each region's inbox once, at a random moment.
func (w *world) playFloods(during time.Duration) {
	var floods sync.WaitGroup
	defer floods.Wait()
	for _, r := range w.regions {
		rng := w.newStream("flood" + r.code)
		floods.Go(func() {
			time.Sleep(time.Duration(rng.Int64N(int64(during * 9 / 10))))
			w.outside.expectNoError(w.floodInbox(rng, r, floodRecords, during/10))
		})
	}
}

// checkAuditLine fails the run if a region blames a peer for a record that the peer has not written.
func (w *world) checkAuditLine(r *region, attrs map[string]string) {
	peer, reason := attrs["peer"], federation.Refusal(attrs["reason"])
	if attrs["event"] != "parcel_refused" {
		return
	}
	// These reasons come from an honest sender's wrong clock, its restore, and its start before the first upgrade.
	own := []federation.Refusal{federation.RefusedClockSkew, federation.RefusedEpoch, federation.RefusedDowngrade}
	if !slices.Contains(own, reason) {
		w.events.reportFailure("R-35 %s has audited a parcel under the honest name %s as %s", r.code, peer, reason)
	}
}

// drillFloodRecords is enough to use up a peer's budget, if the forgeries in its name were charged to it.
const drillFloodRecords = 8000

// keepOneMachine makes the subject as cheap as the other regions.
func (d *drill) keepOneMachine() error {
	d.subject.machines = d.subject.machines[:1]
	return nil
}

// playFlood floods the subject's inbox during payments. No other fault occurs, so no honest peer may be blamed or
// slowed down for any reason.
func (d *drill) playFlood() error {
	time.Sleep(roundLength / 4) // the regions exchange their secrets
	m := d.subject.machines[0]
	before, err := m.readCounters()
	if err != nil {
		return err
	}
	work := func() error { return d.floodInbox(d.newRandom(), d.subject, drillFloodRecords, roundLength/4) }
	if err = d.playRound(work, kindFlood); err != nil {
		return err
	}
	after, err := m.readCounters()
	for _, result := range []string{"forged", "malformed", "replayed"} {
		if name := "gongji_inbox_records_total " + result; after[name] == before[name] {
			err = errors.Join(err, d.plan.reportGap("no record was counted as "+result+", so the drill would show nothing"))
		}
	}
	for name, count := range after {
		if count > before[name] && isBlame(name) {
			err = errors.Join(err, fmt.Errorf("R-35 the flood has raised %s by %v", name, count-before[name]))
		}
	}
	if err != nil {
		return err
	}
	return d.checkRest()
}

// isBlame reports whether a series counts a peer's rejected, dropped or delayed traffic.
func isBlame(series string) bool {
	return slices.ContainsFunc([]string{
		"gongji_parcels_refused_total", "gongji_messages_refused_total", "gongji_lane_delays_total",
		"gongji_queries_dropped_total", "gongji_messages_repeated_total", "gongji_inbox_records_total dropped",
	}, func(prefix string) bool { return strings.HasPrefix(series, prefix) })
}

// readCounters returns a node's counters by their name and their label values.
func (m *machine) readCounters() (map[string]float64, error) {
	families, err := m.currentRun().node.Gatherer().Gather()
	counters := map[string]float64{}
	for _, family := range families {
		for _, series := range family.GetMetric() {
			words := []string{family.GetName()}
			for _, label := range series.GetLabel() {
				words = append(words, label.GetValue())
			}
			counters[strings.Join(words, " ")] = series.GetCounter().GetValue()
		}
	}
	return counters, err
}
