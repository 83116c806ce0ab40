package clockcheck_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/federation"
	"gongji/gateway/internal/cluster/clockcheck"
	"gongji/gateway/internal/simtest/regiontest"
)

const day = 24 * time.Hour

// coreClock is a core system whose clock is ahead by some time.
type coreClock struct {
	adapters.Core

	ahead time.Duration
}

func (c coreClock) ReadClock(context.Context) (time.Time, error) { return time.Now().Add(c.ahead), nil }

// start describes a start of Beijing. Its peers have the right time.
type start struct {
	ahead  time.Duration
	silent int  // peers that have stopped, and whose old parcels are still unread
	forged bool // no signature is valid
	core   adapters.Core
	want   string
}

// startBus is what a starting leader sees of the bus.
type startBus struct {
	federation.Bus

	silent map[federation.Region]bool
	ends   map[federation.Lane]int64
}

func (b startBus) Publish(ctx context.Context, l federation.Lane, value []byte) error {
	if b.silent[l.To] {
		return nil
	}
	return b.Bus.Publish(ctx, l, value)
}

// Fetch returns the old parcels in small batches.
func (b startBus) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	const batch = 4
	time.Sleep(200 * time.Millisecond)
	if b.silent[l.From] && offset >= b.ends[l] {
		return nil, offset, nil
	}
	records, next, err := b.Bus.Fetch(ctx, l, offset)
	if len(records) > batch {
		records, next = records[:batch], records[batch].Offset
	}
	return records, next, err
}

type rejectingSealer struct{ federation.Sealer }

func (rejectingSealer) Verify(_, _, _ []byte) error { return federation.ErrContent }

func (s start) run(t *testing.T) string {
	t.Helper()
	f, err := regiontest.New(regiontest.Config{})
	if err != nil {
		t.Fatal(err)
	}
	f.Start(t)
	last := time.Now().Add(-time.Hour)
	time.Sleep(30 * time.Second)
	bus := startBus{f.Bus, map[federation.Region]bool{}, map[federation.Lane]int64{}}
	for _, peer := range []federation.Region{regiontest.Shanghai, regiontest.Fuzhou}[:s.silent] {
		lane := federation.Lane{From: peer, To: regiontest.Beijing}
		bus.silent[peer], bus.ends[lane] = true, int64(len(f.Bus.Records(lane)))
	}
	bj := f.Regions[regiontest.Beijing]
	g := &clockcheck.Guard{Deps: clockcheck.Deps{
		Log: bj.Log, Ledger: bj.Ledger, Bus: bus, Sealer: bj.Sealer, Core: s.core,
		Now: func() time.Time { return time.Now().Add(s.ahead) }, Random: func(b []byte) { _, _ = rand.Read(b) },
		Logger: slog.New(slog.DiscardHandler),
	}}
	if s.forged {
		g.Sealer = rejectingSealer{g.Sealer}
	}
	passed := make(chan bool, 1)
	go func() { passed <- g.Check(t.Context(), last) }()
	t.Cleanup(func() { <-passed })
	time.Sleep(20 * time.Second)
	words := []string{"waits"}
	if len(passed) > 0 {
		words[0] = "serves"
	}
	for _, found := range g.ListFindings() {
		words = append(words, fmt.Sprint(found.Failed, " ", found.What.EN))
	}
	return strings.Join(words, ": ") + "."
}

// TestWitnesses checks each rule with real peers.
func TestWitnesses(t *testing.T) {
	t.Parallel()
	const outvoted, unconfirmed = "waits: true the leader waits because", "waits: true the leader waits for an operator"
	for name, s := range map[string]start{
		"right":                 {want: "serves."},
		"two peers":             {ahead: 5 * time.Minute, want: outvoted},
		"beyond all keys":       {ahead: 3650 * day, want: outvoted},
		"a peer and the core":   {ahead: day, silent: 1, core: coreClock{}, want: outvoted},
		"the core is wrong too": {ahead: day, core: coreClock{ahead: day}, want: outvoted},
		"only the core is":      {core: coreClock{ahead: -day}, want: "serves."},
		"one peer alone":        {ahead: day, silent: 1, want: "serves: false at the start"},
		"one against one":       {ahead: 9 * day, silent: 1, core: coreClock{ahead: 9 * day}, want: "serves."},
		"a short outage":        {ahead: 70 * time.Hour, silent: 2, want: "serves."},
		"a long outage":         {ahead: 72 * time.Hour, silent: 2, want: unconfirmed},
		"the core confirms":     {ahead: 9 * day, silent: 2, core: coreClock{ahead: 9 * day}, want: "serves."},
		"forged parcels":        {ahead: day, forged: true, want: "serves."},
		"behind":                {ahead: -10 * time.Minute, want: "serves: true at the start"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				if got := s.run(t); !strings.HasPrefix(got, s.want) {
					t.Errorf("got %q, want %q", got, s.want)
				}
			})
		})
	}
}
