package client

import (
	"context"
	"errors"
	"math/rand/v2"
	"net"
	"net/http"
	"time"
)

// waitBeforeRepeat waits before the repeat after try n: twice as long each time, anywhere between nothing and that, so
// that many clients do not come back together.
func waitBeforeRepeat(ctx context.Context, n int) error {
	most := backoffMax
	if n < 7 { // 20 ms << 7 is above the most
		most = min(backoffFirst<<n, backoffMax)
	}
	timer := time.NewTimer(rand.N(most) + time.Millisecond) //nolint:gosec // spreads load, hides nothing
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-timer.C:
		return nil
	}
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
