package loginpace_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/internal/loginpace"
)

// TestPauses: however often callers ask, a rejected password reaches the server only a few times.
func TestPauses(t *testing.T) {
	for hurries, want := range map[bool][]int{
		false: {0, 10, 40, 130, 400, 700}, true: {0, 1, 10, 11, 40, 41, 130, 131, 400, 401, 700, 701},
	} {
		synctest.Test(t, func(t *testing.T) {
			var g loginpace.Gate
			var tried []int
			for second := range 900 {
				if hurries {
					g.Hurry()
				}
				if leave, err := g.Enter(t.Context()); err == nil {
					tried = append(tried, second)
					g.Reject(errors.New("rejected"))
					leave()
				}
				time.Sleep(time.Second)
			}
			g.Accept()
			if _, err := g.Enter(t.Context()); !slices.Equal(tried, want) || err != nil {
				t.Errorf("tried at %v, want %v and an open gate", tried, want)
			}
		})
	}
}

// TestBurst: of 20 concurrent logins, only one sends a rejected password. A correct one costs one more round.
func TestBurst(t *testing.T) {
	const login, limit = 10 * time.Millisecond, loginpace.TurnMax * 3 / 2
	accept, reject := (*loginpace.Gate).Accept, func(g *loginpace.Gate) { g.Reject(errors.New("rejected")) }
	for name, c := range map[string]struct {
		hanging, tried int32
		respond        func(*loginpace.Gate)
		took           time.Duration
	}{
		"accepted":             {0, 20, accept, 2 * login},
		"rejected":             {0, 1, reject, login},
		"no result":            {0, 20, func(*loginpace.Gate) {}, 20 * login},
		"one connection hangs": {1, 20, accept, limit},
		"the server hangs":     {20, 2, accept, limit},
	} {
		synctest.Test(t, func(t *testing.T) {
			var g loginpace.Gate
			var tried atomic.Int32
			var all sync.WaitGroup
			g.Accept()
			ctx, cancel := context.WithTimeout(t.Context(), limit)
			defer cancel()
			began := time.Now()
			for range 20 {
				all.Go(func() {
					leave, err := g.Enter(ctx)
					if err != nil {
						return
					}
					defer leave()
					if tried.Add(1) <= c.hanging {
						<-ctx.Done()
						return
					}
					time.Sleep(login)
					c.respond(&g)
				})
			}
			if all.Wait(); tried.Load() != c.tried || time.Since(began) != c.took {
				t.Errorf("%s: %d logins in %s", name, tried.Load(), time.Since(began))
			}
		})
	}
}
