package load

// This file sends new payments without retries, and counts what becomes of them.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gongji/gateway/client"
)

// reverseEvery is the number of held payments of a flood among which one is cancelled and one is refunded.
const reverseEvery = 50

// Counts has the outcomes of payments that were sent once. Each is rejected, failed or succeeded.
type Counts struct {
	Sent      int            `json:"sent"`
	Succeeded int            `json:"succeeded"`          // captured, or cancelled or refunded as intended
	Rejected  int            `json:"rejected"`           // with 429
	Failed    int            `json:"failed"`             // declined, or ended by any other error
	Failures  map[string]int `json:"failures,omitempty"` // by cause

	WithoutRetryAfter int     `json:"rejected_without_retry_after"`
	RejectionP95      float64 `json:"rejection_p95_ms"`
	RejectionMax      float64 `json:"rejection_max_ms"`

	Confirmations FollowUps `json:"confirmations"`
	Cancellations FollowUps `json:"cancellations"`
	Refunds       FollowUps `json:"refunds"`
}

// FollowUps counts the calls of one kind for payments that were held. These calls are retried.
type FollowUps struct {
	Calls int `json:"calls"`
	Shed  int `json:"shed"` // got 429 at least once
}

// reverser has the calls of client.Client that undo a payment.
type reverser interface {
	Cancel(ctx context.Context, id, requestID string) (client.Payment, error)
	CreateRefund(ctx context.Context, paymentID string, r client.RefundRequest) (client.Refund, error)
}

type callKey struct{}

// call is what a Witness has seen of one call. It belongs to the goroutine that makes the call.
type call struct {
	end        context.CancelFunc // ends the call at its first error; nil: the client retries
	keep       func()             // is called while the response still occupies its connection; may be nil
	status     int                // of the last error response
	shed       bool               // a response was 429
	retryAfter bool               // and had Retry-After
}

func (c *call) attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, callKey{}, c)
}

// observe notes the result of one request.
func (c *call) observe(response *http.Response, err error) (*http.Response, error) {
	if c.keep != nil {
		c.keep()
	}
	// After 401 the client signs the request again, which a new leader requires. That is not a retry after overload.
	if err == nil && (response.StatusCode < http.StatusBadRequest || response.StatusCode == http.StatusUnauthorized) {
		return response, nil
	}
	if c.end != nil {
		defer c.end()
	}
	if err != nil {
		return nil, err
	}
	if c.status = response.StatusCode; c.status == http.StatusTooManyRequests {
		c.shed, c.retryAfter = true, response.Header.Get("Retry-After") != ""
	}
	// The body is read first, because ending the call would otherwise close the connection.
	body, err := io.ReadAll(io.LimitReader(response.Body, problemMax))
	if err = errors.Join(err, response.Body.Close()); err != nil {
		return nil, err
	}
	response.Body = io.NopCloser(bytes.NewReader(body))
	return response, nil
}

// stream has the payments of one platform in one phase of a flood.
type stream struct {
	d           *driver
	regions     map[string]API
	reverses    bool      // Some payments are cancelled or refunded.
	from, until time.Time // of the captures that paidInTime counts
	turn, held  atomic.Int64

	mu                  sync.Mutex
	counts              Counts
	paidInTime          int
	latency, rejections histogram
}

func (d *driver) newStream(regions map[string]API) *stream {
	return &stream{d: d, regions: regions, counts: Counts{Failures: map[string]int{}}}
}

func (s *stream) update(change func(c *Counts)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.counts)
}

// summarize must be called after the last payment has ended.
func (s *stream) summarize() Counts {
	c := s.counts
	c.RejectionP95, c.RejectionMax = s.rejections.quantile(0.95), s.rejections.max()
	return c
}

// pay makes the next payment, and reports whether it succeeded.
func (s *stream) pay(ctx context.Context) bool {
	d, began := s.d, time.Now()
	// Each stream goes through the routes in turn.
	pair, id := d.o.Pairs[int(s.turn.Add(1))%len(d.o.Pairs)], d.visitID(d.next.Add(1))
	region := s.regions[pair.Visit]
	once, end := context.WithCancel(ctx)
	defer end()
	first := &call{end: end}
	p, err := region.CreatePayment(first.attach(once), PaymentRequest(pair, id, d.today, d.o.Amount))
	if err == nil {
		p, err = d.awaitHold(ctx, region, p)
	}
	cause := ""
	if err != nil {
		cause = nameFailure(&p, first, err)
	} else if err = s.finish(ctx, region, p.PaymentID, id); err != nil {
		cause = "unfinished after the hold"
	}
	s.update(func(c *Counts) {
		c.Sent++
		switch {
		case first.shed:
			c.Rejected++
			s.rejections.add(time.Since(began))
			if !first.retryAfter {
				c.WithoutRetryAfter++
			}
		case err != nil:
			c.Failed++
			c.Failures[cause]++
		default:
			c.Succeeded++
			s.latency.add(time.Since(began))
		}
	})
	return err == nil
}

// nameFailure returns the cause of a payment that was not held. The causes are few, because they are codes.
func nameFailure(p *client.Payment, first *call, err error) string {
	if problem, ok := errors.AsType[*client.ProblemError](err); ok {
		return strconv.Itoa(problem.Problem.Status) + " " + problem.Problem.Code
	}
	switch {
	case len(p.Declines) > 0:
		return "declined " + p.Declines[0].Code
	case p.Status != "":
		return p.Status
	case first.status != 0:
		return strconv.Itoa(first.status)
	}
	return "no response"
}

// finish confirms a held payment, and cancels or refunds some.
func (s *stream) finish(ctx context.Context, region API, paymentID, id string) error {
	undo, ok := region.(reverser)
	turn := int64(0)
	if ok && s.reverses {
		turn = s.held.Add(1) % reverseEvery
	}
	if turn == 1 {
		return s.followUp(ctx, &s.counts.Cancellations, func(ctx context.Context) error {
			_, err := undo.Cancel(ctx, paymentID, "x"+id)
			return err
		})
	}
	err := s.followUp(ctx, &s.counts.Confirmations, func(ctx context.Context) error {
		return s.d.capturePayment(ctx, region, paymentID, id)
	})
	if now := time.Now(); err == nil && now.After(s.from) && !now.After(s.until) {
		s.update(func(*Counts) { s.paidInTime++ })
	}
	if err != nil || turn != 2 {
		return err
	}
	return s.followUp(ctx, &s.counts.Refunds, func(ctx context.Context) error {
		request := client.RefundRequest{RequestID: "r" + id, Amount: s.d.o.Amount, Reason: "load"}
		refund, failed := undo.CreateRefund(ctx, paymentID, request)
		if failed == nil && refund.Status == client.RefundFailed {
			return fmt.Errorf("%w: the refund failed with %s", errOther, refund.Code)
		}
		return failed
	})
}

// followUp makes a call with the client's retries, and counts it.
func (s *stream) followUp(ctx context.Context, kind *FollowUps, do func(context.Context) error) error {
	var seen call
	err := do(seen.attach(ctx))
	s.update(func(*Counts) {
		if kind.Calls++; seen.shed {
			kind.Shed++
		}
	})
	return err
}
