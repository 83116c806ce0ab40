package simtest_test

// This file plays a busy hour, in which more payments arrive at once than a region admits.

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/gateway/client"
)

// crowdSize is more than the look-ups and the holds that a new leader admits for one region.
const crowdSize = 44

// queuedBill is one bill of a busy hour. Its first attempts run beside those of the other bills.
type queuedBill struct {
	*bill

	request  *request
	node     *machine
	retries  bool // after a rejection; otherwise the patient pays cash
	rejected bool

	// The last response.
	status int
	text   string
	err    error
}

// playBusyHour sends many small bills to one region. It has an effect only if the region rejects some as overload.
func (s *swarm) playBusyHour() error {
	isSlow := func(b *binding) bool { return b.isLive() && (b.payer.home.core != nil || b.patient.home.core != nil) }
	if !slices.ContainsFunc(s.bindings, isSlow) { // embedded accounts take no time, so only a fault can cause a queue
		isSlow = func(b *binding) bool { return b.isLive() && s.faults.Load() > 0 }
	}
	return withOne(s, s.bindings, isSlow, func(b *binding) error {
		crowd := s.drawCrowd(pickOne(s.dice, s.regions), b.patient)
		s.sendCrowd(crowd)
		for _, q := range crowd {
			if err := s.finishQueued(q); err != nil && !errors.Is(err, errNoEffect) {
				return err
			}
		}
		s.later("checkAbandoned", func() error { return s.checkAbandoned(crowd) })
		if !slices.ContainsFunc(crowd, func(q *queuedBill) bool { return q.rejected }) {
			return errNoEffect
		}
		return nil
	})
}

// drawCrowd draws the bills. Most are for one patient, so that they wait for the same regions.
func (s *swarm) drawCrowd(at *region, usual *citizen) []*queuedBill {
	crowd := make([]*queuedBill, crowdSize)
	for i := range crowd {
		patient := usual
		if other := pickOne(s.dice, s.citizens); other.isPatient() && s.oneIn(4) {
			patient = other
		}
		b := s.newBill(at, patient, 1+s.dice.Int64N(3_00))
		b.platform = s.requestOnce
		r := s.newBillRequest(b, "", b.form)
		r.once, r.firstSent = s.requestOnce, time.Now()
		crowd[i] = &queuedBill{bill: b, request: r, node: at.pickMachine(s.dice), retries: s.oneIn(2)}
	}
	return crowd
}

// sendCrowd sends all bills at once. It slows down the core systems, unless a fault may be changing them.
func (s *swarm) sendCrowd(crowd []*queuedBill) {
	for _, r := range s.regions {
		if r.core != nil && s.faults.Load() == 0 {
			r.core.SetFaults(adaptertest.Faults{SlowBefore: 1000, SlowMax: time.Second})
			defer r.core.SetFaults(normalCore())
		}
	}
	var all sync.WaitGroup
	for _, q := range crowd {
		body := s.encode(q.form)
		send := func() { q.status, q.text, q.err = s.requestOnce(q.node, http.MethodPost, q.request.path, body) }
		all.Go(func() {
			send()
			if q.rejected = q.isOverload(); q.rejected && q.retries {
				time.Sleep(time.Second)
				send()
			}
		})
	}
	all.Wait()
}

func (q *queuedBill) isOverload() bool {
	return q.err == nil && q.status == http.StatusTooManyRequests && strings.Contains(q.text, "Too many payments")
}

func (q *queuedBill) isAbandoned() bool { return q.rejected && !q.retries }

// finishQueued turns a bill into an ordinary request, whose first response is the one that it has got in the crowd.
func (s *swarm) finishQueued(q *queuedBill) error {
	if q.isAbandoned() {
		s.tell("%s is rejected, and paid in cash", q.form.RequestID)
		return nil
	}
	r := q.request
	r.once = func(*machine, string, string, string) (int, string, error) {
		r.once = s.requestOnce
		return q.status, q.text, q.err
	}
	s.bills, s.requests = append(s.bills, q.bill), append(s.requests, r)
	return s.resend(r)
}

// checkAbandoned checks that a rejection has left no payment behind.
func (s *swarm) checkAbandoned(crowd []*queuedBill) error {
	for _, q := range crowd {
		var list client.PaymentList
		search := client.PaymentSearch{RequestID: q.form.RequestID}
		if q.isAbandoned() && s.read(q.at, "/v1/payments/search", search, &list) == nil && len(list.Payments) > 0 {
			return fmt.Errorf("R-41 %s was rejected with 429, but is payment %s", search.RequestID, list.Payments[0].PaymentID)
		}
	}
	return nil
}
