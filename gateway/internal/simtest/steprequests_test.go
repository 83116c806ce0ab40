package simtest_test

// This file sends the platforms' requests, and keeps them for retries.

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// request is a platform's write.
type request struct {
	at           *region
	method, path string
	body         any
	record       func(response string) error
	once         requestFunc // a retry comes from the same platform

	firstSent time.Time
	lastSent  time.Time
	idUsed    time.Time // when an earlier call may have used its request ID, or zero
	isOpen    bool      // it has no final response, and will be sent again
	mayBeDone bool      // an attempt succeeded, or its outcome is unknown
	mayBeLost bool      // it was sent in an interval that a restore has lost

	declinedAs string // the ID of the declined payment that it has created, if a retry could capture that payment

	isWithheld func() bool // reports whether the platform must not send it now; it may be nil
}

func newRequest[T any](at *region, method, path string, body any, record func(*T)) *request {
	return &request{at: at, method: method, path: path, body: body, record: func(text string) error {
		var response T
		err := json.Unmarshal([]byte(text), &response)
		if err == nil {
			record(&response)
		}
		return err
	}}
}

func (s *swarm) write(at *region, method, path string, body any) error {
	return s.send(newRequest(at, method, path, body, func(*struct{}) {}))
}

func (s *swarm) send(r *request) error {
	if r.once = s.currentPlatform(); strings.HasPrefix(r.path, "/v1/notices") {
		r.once = s.requestOnce
	}
	return s.sendPrepared(r)
}

// currentPlatform returns the platform that sends new requests.
func (s *swarm) currentPlatform() requestFunc {
	if s.app != nil {
		return s.app.requestInEnvelope
	}
	return s.requestOnce
}

func (s *swarm) sendPrepared(r *request) error {
	s.requests, r.firstSent = append(s.requests, r), time.Now()
	return s.resend(r)
}

// newDice returns random numbers for work whose timing decides how many it draws.
func (s *swarm) newDice() *rand.Rand { return rand.New(rand.NewPCG(s.dice.Uint64(), 0)) }

// resend follows the API's rules for a platform. It sends nothing once the region may have forgotten the request ID,
// or if the bill was paid in cash before a restore. The lost end of a grant is safe to repeat at any age.
func (s *swarm) resend(r *request) error {
	isLostEnd := r.mayBeLost && (strings.HasSuffix(r.path, "/renounce") || strings.Contains(r.path, "request_id=revoke"))
	if currentDay() >= date.Of(cmp.Or(r.idUsed, r.firstSent)).AddDays(ledger.RequestDays-1) && !isLostEnd {
		r.isOpen = false
		return errNoEffect
	}
	if r.isWithheld != nil && r.isWithheld() {
		r.isOpen = false
		return errNoEffect
	}
	if r.declinedAs != "" && r.lastSent.Before(r.at.restoredAt) && s.mayHavePayment(s.newDice(), r.at, r.declinedAs) {
		r.isOpen = false
		return errNoEffect
	}
	got, err := s.repeatRequest(s.newDice(), "", r)
	s.tell("%s %s at %s: %d %s", r.method, r.path, r.at.code, got.status, got.problem.Code)
	r.lastSent, r.mayBeDone = time.Now(), r.mayBeDone || got.unknowns > 0
	isPending := errors.Is(err, errGaveUp) || got.problem.Code == "possible_duplicate" // That code is not a result.
	switch r.isOpen = isPending && r.mayBeDone; {
	case got.status == http.StatusInternalServerError:
		return fmt.Errorf("%s %s at %s: %s", r.method, r.path, r.at.code, got.body)
	case errors.Is(err, errGaveUp), got.problem.Code != "":
		return errNoEffect
	case err != nil:
		return err
	}
	r.mayBeDone = true
	return r.record(got.body)
}

// retryOpen sends the requests without a final response again, in their order.
func (s *swarm) retryOpen() error {
	for _, r := range s.requests {
		if !r.isOpen {
			continue
		}
		if err := s.resend(r); err != nil && !errors.Is(err, errNoEffect) {
			return err
		}
	}
	return nil
}

func (s *swarm) retryRequest() error {
	return withOne(s, s.requests, func(r *request) bool { return r.mayBeDone }, s.resend)
}

// rejectionError is the code with which a query was rejected.
type rejectionError string

func (e rejectionError) Error() string { return string(e) }

// read sends a query once. It uses GET if there is no body. A rejection is a rejectionError.
func (s *swarm) read(at *region, path string, body, out any) error {
	method, raw := http.MethodGet, ""
	if body != nil {
		method, raw = http.MethodPost, s.encode(body)
	}
	status, text, err := s.requestOnce((&fault{region: at}).leaderMachine(), method, path, raw)
	if err != nil {
		return err
	}
	if status != http.StatusOK {
		var problem client.Problem
		err = json.Unmarshal([]byte(text), &problem)
		return errors.Join(err, rejectionError(problem.Code))
	}
	return json.Unmarshal([]byte(text), out)
}

func (s *swarm) encode(body any) string {
	raw, err := json.Marshal(body)
	s.outside.expectNoError(err)
	return string(raw)
}
