package load

// This file drives payments beside other work, and keeps what became of each.

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/poll"
)

// paymentWait is how long one payment of a journal is followed. With the rate it bounds those under way.
const paymentWait = time.Minute

// Outcome is what a platform has seen of one payment.
type Outcome struct {
	VisitID      string
	Began, Ended time.Time // Ended is zero while it is under way
	Err          error     // nil if it was captured
	Declines     []client.Decline
	Unreachable  bool // a try was answered with the problem region_unreachable; see Witness
}

// Witness is the transport for the clients of a Journal or a flood. It sees the errors that their retries would hide.
type Witness struct{ http.RoundTripper }

type unreachableKey struct{}

const problemMax = 64 << 10

// RoundTrip sends a request, and notes the problem region_unreachable for its payment.
func (w Witness) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := w.RoundTripper.RoundTrip(r)
	if c, ok := r.Context().Value(callKey{}).(*call); ok {
		return c.observe(answer, err)
	}
	seen, ok := r.Context().Value(unreachableKey{}).(*bool)
	if err != nil || !ok || answer.StatusCode != http.StatusBadGateway {
		return answer, err
	}
	problem, err := io.ReadAll(io.LimitReader(answer.Body, problemMax))
	if err = errors.Join(err, answer.Body.Close()); err != nil {
		return nil, err
	}
	*seen = *seen || bytes.Contains(problem, []byte(`"region_unreachable"`))
	answer.Body = io.NopCloser(bytes.NewReader(problem))
	return answer, nil
}

// Journal makes payments by the clock and keeps all outcomes, so it is for minutes at a low rate.
type Journal struct {
	driver *driver

	mu       sync.Mutex
	outcomes []Outcome
}

// PrepareJournal makes the grants. Errors: ErrOptions, those of the API.
func PrepareJournal(ctx context.Context, o Options) (*Journal, error) {
	if o.Rate < 1 || len(o.Pairs) == 0 {
		return nil, ErrOptions
	}
	d, err := newDriver(o)
	if err != nil {
		return nil, err
	}
	return &Journal{driver: d}, d.makeGrants(ctx)
}

// Drive begins payments until stop is closed or ctx ends, and waits for the last. It is called once.
func (j *Journal) Drive(ctx context.Context, stop <-chan struct{}) {
	var paying sync.WaitGroup
	defer paying.Wait()
	every := time.Second / time.Duration(j.driver.o.Rate)
	for n, due := 0, time.Now(); poll.Pause(ctx, time.Until(due)); n, due = n+1, due.Add(every) {
		select {
		case <-stop:
			return
		default:
		}
		j.mu.Lock()
		j.outcomes = append(j.outcomes, Outcome{VisitID: j.driver.visitID(int64(n)), Began: due})
		j.mu.Unlock()
		paying.Go(func() { j.recordPayment(ctx, n) })
	}
}

func (j *Journal) recordPayment(ctx context.Context, n int) {
	ctx, cancel := context.WithTimeout(ctx, paymentWait)
	defer cancel()
	d, unreachable := j.driver, false
	ctx = context.WithValue(ctx, unreachableKey{}, &unreachable)
	declines, err := d.makePayment(ctx, d.o.Pairs[n%len(d.o.Pairs)], d.visitID(int64(n)))
	j.mu.Lock()
	defer j.mu.Unlock()
	o := &j.outcomes[n]
	o.Ended, o.Err, o.Declines, o.Unreachable = time.Now(), err, declines, unreachable
}

// Outcomes returns a copy of all outcomes, in the order in which the payments began.
func (j *Journal) Outcomes() []Outcome {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Clone(j.outcomes)
}
