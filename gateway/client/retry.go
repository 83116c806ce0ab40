package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"strconv"
	"time"
)

// waitBeforeRepeat waits before the repeat after try n: twice as long each time, anywhere between nothing and that, so
// that many clients do not come back together. It waits at least as long as the node has asked, and reports false
// without waiting if that is beyond the deadline.
func waitBeforeRepeat(ctx context.Context, n int, asked time.Duration) bool {
	if deadline, _ := ctx.Deadline(); asked > 0 && asked >= time.Until(deadline) {
		return false
	}
	most := backoffMax
	if n < 7 { // 20 ms << 7 is above the most
		most = min(backoffFirst<<n, backoffMax)
	}
	timer := time.NewTimer(max(asked, rand.N(most)+time.Millisecond)) //nolint:gosec // spreads load, hides nothing
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// retryAfter reads Retry-After, as seconds or as a date; 0 or less if there is none. A date counts from the response's
// Date, since the two clocks may differ.
func retryAfter(h http.Header, now time.Time) time.Duration {
	value := h.Get("Retry-After")
	if seconds, err := strconv.ParseUint(value, 10, 32); err == nil || errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second
	}
	until, err := http.ParseTime(value)
	if err != nil {
		return 0
	}
	if sent, missing := http.ParseTime(h.Get("Date")); missing == nil {
		now = sent
	}
	return until.Sub(now)
}

// mayHaveEffect reports whether a try that has failed may have been carried out all the same.
func mayHaveEffect(err error) bool {
	if p, ok := errors.AsType[*ProblemError](err); ok {
		return p.Problem.Outcome == OutcomeUnknown
	}
	op, ok := errors.AsType[*net.OpError](err)
	return !ok || op.Op != "dial"
}

// keepDoubt adds ErrUnanswered to a failure that says nothing of an earlier try whose outcome is not known: a gateway
// refuses a key before it looks for the request id, and a signer that fails sends nothing.
func keepDoubt(err error, inDoubt bool) error {
	p, refused := errors.AsType[*ProblemError](err)
	if !inDoubt || refused && p.Problem.Status != http.StatusUnauthorized && p.Problem.Status != http.StatusForbidden {
		return err
	}
	if refused {
		p.Problem.Outcome = OutcomeUnknown
	}
	return errors.Join(ErrUnanswered, err)
}
