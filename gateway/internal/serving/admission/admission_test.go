package admission_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/serving/admission"
)

var hold = admission.Request{Step: admission.Hold, Region: "310000"}

// server is a region that starts a number of steps a second, in the order of their arrival.
type server struct {
	rate  int
	delay time.Duration // of a step without a queue

	mu   sync.Mutex
	free time.Time
}

func (s *server) serve() {
	s.mu.Lock()
	s.free = time.Now().Add(max(time.Until(s.free), 0) + time.Second/time.Duration(s.rate))
	wait := time.Until(s.free) + s.delay
	s.mu.Unlock()
	time.Sleep(wait)
}

// tally is what one source of requests has seen.
type tally struct {
	mu               sync.Mutex
	served, rejected int
	longest          time.Duration
}

const floodTime = 40 * time.Second

// offer sends requests at a fixed rate for floodTime, whether or not earlier ones have ended.
func (c *tally) offer(
	all *sync.WaitGroup, g *admission.Gate, r admission.Request, platform string, rate int, s *server,
) {
	all.Go(func() {
		for range rate * int(floodTime.Seconds()) {
			time.Sleep(time.Second / time.Duration(rate))
			all.Go(func() { c.ask(g, r, platform, s) })
		}
	})
}

func (c *tally) ask(g *admission.Gate, r admission.Request, platform string, s *server) {
	r.Platform = platform
	place, err := g.Take(context.Background(), r, time.Now().Add(time.Second/2))
	began := time.Now()
	if err == nil {
		s.serve()
		place.Done()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.longest = max(c.longest, time.Since(began)); err == nil {
		c.served++
	} else {
		c.rejected++
	}
}

// TestFlood: at five times the capacity of a fast, slow or distant region, no step comes near its timeout, the
// region stays busy, and a quiet platform is served.
func TestFlood(t *testing.T) {
	t.Parallel()
	for name, s := range map[string]*server{
		"fast":    {rate: 200, delay: 20 * time.Millisecond},
		"slow":    {rate: 27, delay: 400 * time.Millisecond},
		"distant": {rate: 50, delay: 1300 * time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				var g admission.Gate
				var all sync.WaitGroup
				var flood, quiet tally
				flood.offer(&all, &g, hold, "flood", 5*s.rate, s)
				quiet.offer(&all, &g, hold, "quiet", 2, s)
				all.Wait()
				capacity := s.rate * int(floodTime.Seconds())
				if flood.longest > 2500*time.Millisecond || flood.served+quiet.served < capacity*8/10 || quiet.rejected > 0 {
					t.Errorf("served %d of a possible %d within %s, and rejected %d of the quiet platform",
						flood.served+quiet.served, capacity, flood.longest, quiet.rejected)
				}
			})
		})
	}
}

// TestManyRegionsShareOnePayerRegion: each region has its own gate, and all start their premium season together.
// The patients of another region still get their holds in time.
func TestManyRegionsShareOnePayerRegion(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &server{rate: 27, delay: 400 * time.Millisecond}
		var all sync.WaitGroup
		var premiums, patients tally
		for range 40 {
			premiums.offer(&all, new(admission.Gate), admission.Request{Step: admission.Premium, Region: "310000"}, "tax", 8, s)
		}
		patients.offer(&all, new(admission.Gate), hold, "hospital", 3, s)
		all.Wait()
		if patients.longest > 2500*time.Millisecond || patients.rejected > 0 || premiums.served < 600 {
			t.Errorf("patients waited up to %s, %d were rejected, and %d premiums were served",
				patients.longest, patients.rejected, premiums.served)
		}
	})
}

func takeAll(t *testing.T, g *admission.Gate, r admission.Request) ([]*admission.Place, error) {
	t.Helper()
	var places []*admission.Place
	for {
		place, err := g.Take(t.Context(), r, time.Now())
		if err != nil {
			return places, err
		}
		places = append(places, place)
	}
}

// TestOutageIsNoOverload: after many timeouts the error changes, until the region responds again.
func TestOutageIsNoOverload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var g admission.Gate
		first, err := takeAll(t, &g, hold)
		if !errors.Is(err, admission.ErrFull) {
			t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		for _, p := range first {
			p.TimedOut()
		}
		probes, err := takeAll(t, &g, hold)
		if !errors.Is(err, admission.ErrSilent) || len(probes) >= len(first) {
			t.Fatalf("%d places, then %v", len(probes), err)
		}
		probes[0].Done()
		if _, err = takeAll(t, &g, hold); !errors.Is(err, admission.ErrFull) {
			t.Errorf("after a response: %v", err)
		}
	})
}

// TestImpatientClientsDoNotHideOverload: steps that are abandoned late shrink the limit. It starts anew when idle.
func TestImpatientClientsDoNotHideOverload(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var g admission.Gate
		abandonAll := func() int {
			places, _ := takeAll(t, &g, hold)
			time.Sleep(2 * time.Second)
			for _, p := range places {
				p.Leave()
			}
			return len(places)
		}
		first, second := abandonAll(), abandonAll()
		time.Sleep(time.Minute)
		if later := abandonAll(); second >= first || later != first {
			t.Errorf("%d places, then %d, and %d after a pause", first, second, later)
		}
	})
}

// TestPlacesOfTheLogExpire: requests that wait for dead peers keep others out only briefly. Rejects is true only for
// the platform whose queue is full.
func TestPlacesOfTheLogExpire(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var g admission.Gate
		var all sync.WaitGroup
		r := admission.Request{Step: admission.Log, Platform: "hospital"}
		stuck, _ := takeAll(t, &g, r)
		for range len(stuck) / 2 {
			all.Go(func() {
				if _, err := g.Take(t.Context(), r, time.Now().Add(2*time.Second)); err != nil {
					t.Error(err)
				}
			})
		}
		if synctest.Wait(); !g.Rejects("hospital") || g.Rejects("quiet") {
			t.Error("Rejects does not tell the platforms apart")
		}
		all.Wait()
	})
}
