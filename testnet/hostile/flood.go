package hostile

// This file floods the other regions with records that cost them as much as possible.

import (
	"context"
	"crypto/rand"
	"errors"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/federation"
)

// FloodPlan says what a flood consists of.
type FloodPlan struct {
	Rate    int           `json:"rate"`      // records a second in each inbox, by the clock
	Length  time.Duration `json:"length_ns"` // for how long new parcels are made in advance
	Kinds   []string      `json:"kinds"`     // some of FloodKinds, in turn; empty: all
	Regions []string      `json:"regions"`   // the flooded regions
}

// FloodResult is the size of a flood that has ended.
type FloodResult struct {
	Records map[federation.Region]int64 `json:"records"` // by flooded region
	Bytes   int64                       `json:"bytes"`
	Seconds float64                     `json:"seconds"`
}

// Kinds of records of a flood. The first three can be repeated, each of the others has to be made anew.
const (
	FloodNoise    = "noise"    // random bytes
	FloodReplay   = "replays"  // repeats of a parcel that was accepted
	FloodTampered = "bent"     // a valid signature over content that cannot be decrypted: it costs most to refuse
	FloodEmpty    = "empty"    // valid parcels without messages
	FloodAsk      = "look_ups" // without a credential
	FloodLie      = "captures" // for another's hold: numbered, so each goes through the log
	FloodHold     = "holds"    // for its own payments, without a ticket: each is kept and answered
	FloodEnd      = "releases" // for holds that were never requested: each is kept and answered
)

// FloodKinds are all kinds.
func FloodKinds() []string {
	return []string{FloodTampered, FloodReplay, FloodEmpty, FloodNoise, FloodAsk, FloodLie, FloodHold, FloodEnd}
}

// Sizes of a flood.
const (
	floodEvery  = 100 * time.Millisecond // one write an inbox: more would slow down the broker
	noiseSize   = 2048
	perParcel   = 8 // messages in each parcel that has any
	poolMax     = 60_000
	putWait     = 5 * time.Second
	floodKindOf = "hostile: unknown kind of flood: "
)

// errFloodRuns: a flood runs already.
var errFloodRuns = errors.New("hostile: a flood is already running")

// flood is a running flood.
type flood struct {
	stop    context.CancelFunc
	done    chan error
	began   time.Time
	bytes   atomic.Int64
	records map[federation.Region]*atomic.Int64
	pools   []*floodPool
}

// Flood floods the plan's regions until the flood is ended by another call. Records that cannot be repeated are made
// before it begins; when they are used up, repeatable ones follow. Numbered messages are made for the present state of
// the links, so nothing else may be sent during a flood.
func (x *FourthMember) Flood(ctx context.Context, plan FloodPlan) error {
	if x.flood != nil {
		return errFloodRuns
	}
	if len(plan.Kinds) == 0 {
		plan.Kinds = FloodKinds()
	}
	f := &flood{done: make(chan error, 1), records: map[federation.Region]*atomic.Int64{}}
	for _, r := range plan.Regions {
		to := federation.Region(r)
		p, err := x.makePool(to, plan)
		if err != nil {
			return err
		}
		f.pools, f.records[to] = append(f.pools, p), &atomic.Int64{}
	}
	ctx, stop := context.WithCancel(context.WithoutCancel(ctx)) // the flood goes on when the caller's context ends
	f.stop, f.began = stop, time.Now()
	var group errgroup.Group
	for _, p := range f.pools {
		group.Go(func() error { return x.writeFlood(ctx, f, p, plan.Rate) })
	}
	go func() { f.done <- group.Wait() }() // read when the flood is ended
	x.flood = f
	return nil
}

// EndFlood ends the flood and returns its size; zero if there was none.
func (x *FourthMember) EndFlood(context.Context) (FloodResult, error) { return x.stopFlood() }

func (x *FourthMember) stopFlood() (FloodResult, error) {
	f := x.flood
	if f == nil {
		return FloodResult{}, nil
	}
	x.flood = nil
	f.stop()
	err := <-f.done
	for _, p := range f.pools {
		x.SentLinks[p.to] = p.linkState() // messages that were made and not sent do not count
	}
	out := FloodResult{
		Records: map[federation.Region]int64{}, Bytes: f.bytes.Load(), Seconds: time.Since(f.began).Seconds(),
	}
	for to, n := range f.records {
		out.Records[to] = n.Load()
	}
	return out, err
}

// floodPool has the records for one region, in order, and those that are repeated after them.
type floodPool struct {
	to         federation.Region
	records    [][]byte
	links      []federation.Out // state of the link after each record
	repeatable [][]byte
	at         int
	begin      federation.Out
}

// linkState is the state of the link after the records that were sent.
func (p *floodPool) linkState() federation.Out {
	if p.at == 0 || len(p.links) == 0 {
		return p.begin
	}
	return p.links[min(p.at, len(p.links))-1]
}

func (p *floodPool) nextRecord() []byte {
	n := p.at
	p.at++
	if n < len(p.records) {
		return p.records[n]
	}
	return p.repeatable[n%len(p.repeatable)]
}

func (x *FourthMember) makePool(to federation.Region, plan FloodPlan) (*floodPool, error) {
	noise := make([]byte, noiseSize)
	_, _ = rand.Read(noise) // never fails
	empty, err := x.NewParcel(to)
	if err != nil {
		return nil, err
	}
	who := ClearPerson(x.facts.Pair.Beneficiary)
	sealed, err := x.NewParcel(to, x.NewMessage(federation.Query, EncodeBody(KindLookUp, nil), who))
	if err != nil {
		return nil, err
	}
	again := map[string][]byte{FloodNoise: noise, FloodReplay: empty, FloodTampered: FlipBit(sealed, len(sealed)-1)}
	p := &floodPool{to: to, begin: x.SentLinks[to], repeatable: [][]byte{again[FloodTampered], empty, noise}}
	for n := range min(int(float64(plan.Rate)*plan.Length.Seconds()), poolMax) {
		record, ok := again[plan.Kinds[n%len(plan.Kinds)]]
		if !ok {
			if record, err = x.makeRecord(to, plan.Kinds[n%len(plan.Kinds)], who); err != nil {
				return nil, err
			}
		}
		p.records, p.links = append(p.records, record), append(p.links, x.SentLinks[to])
	}
	return p, nil
}

// makeRecord makes a record that can be sent only once.
func (x *FourthMember) makeRecord(to federation.Region, kind string, who []byte) ([]byte, error) {
	var messages []federation.Message
	for range perParcel {
		switch kind {
		case FloodAsk:
			messages = append(messages, x.NewMessage(federation.Query, EncodeBody(KindLookUp, EncodeFields(FieldValues{
				1: x.NewID("p"), 2: int64(HoldFen), 3: int64(HoldFen), 5: "none", 9: time.Now().Add(time.Hour).UnixMicro(),
			})), who))
		case FloodLie:
			messages = append(messages, x.NewNumbered(to, EncodeBody(KindCapture, EncodeFields(FieldValues{
				1: x.facts.Open.Hold, 2: x.facts.Open.Payment, 3: x.NewID("a"), 4: int64(HoldFen),
			})), nil))
		case FloodHold:
			messages = append(messages, x.NewNumbered(to, x.NewHold(x.facts.Grant, nil).Body(), who))
		case FloodEnd:
			messages = append(messages, x.NewNumbered(to, EncodeBody(KindRelease, EncodeFields(FieldValues{
				1: x.NewID("h"), 2: x.NewID("p"), 3: x.NewID("a"),
			})), nil))
		case FloodEmpty:
		default:
			return nil, errors.New(floodKindOf + kind)
		}
	}
	return x.NewParcel(to, messages...)
}

// writeFlood writes records at the planned rate until ctx ends. After a delay it catches up by at most one second.
func (x *FourthMember) writeFlood(ctx context.Context, f *flood, p *floodPool, rate int) error {
	tick := time.NewTicker(floodEvery)
	defer tick.Stop()
	sent := int64(0)
	for {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return nil
		}
		due := int64(time.Since(f.began).Seconds()*float64(rate)) - sent
		due = min(due, int64(rate)) // a second's worth
		if due < 1 {
			continue
		}
		batch := make([][]byte, due)
		for i := range batch {
			batch[i] = x.Wrap(p.to, p.nextRecord())
			f.bytes.Add(int64(len(batch[i])))
		}
		// A write that has begun is finished, so that the count is exact.
		within, cancel := context.WithTimeout(context.WithoutCancel(ctx), putWait)
		_, err := x.Bus.Put(within, federation.Inbox(p.to), batch...)
		cancel()
		if err != nil {
			return err
		}
		sent += due
		f.records[p.to].Add(due)
	}
}
