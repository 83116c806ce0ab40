package sandbox

// This file has the core system of CoreRegion: a correct book that fails for certain persons.

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/config"
)

// fault is how the core system fails for a person. No call hangs: a gateway makes one call at a time for an account,
// so a hanging one would change the outcome of the same patient's other bills.
type fault int

const (
	noFault fault = iota
	payerAway
	patientAway
	lateCapture
	refusedCapture
	refusedRefund
	closedAccount
	lateHold
	shortHold
)

// lateBy is as long as a confirm waits by default. A gateway repeats a capture after 2 s, 6 s and 14 s.
const lateBy = 5 * time.Second

// Sandbox is the core system that the nodes of CoreRegion share. It remembers every hold, in memory only. Safe for
// concurrent use.
type Sandbox struct {
	*adaptertest.SimCore

	faults   map[string]fault // by identity number; never changed
	prepared atomic.Bool      // nobody is away before, since a grant needs both persons

	mu        sync.Mutex
	holds     map[string]fault     // by reference
	lateCalls map[string]time.Time // when a late hold or capture was first asked for, by the hold's reference
}

// New opens the accounts of CoreRegion's people.
func New(people []config.Person) (*Sandbox, error) { return NewWithClock(people, time.Now) }

// NewWithClock is New for a testnet whose clock can be advanced.
func NewWithClock(people []config.Person, now func() time.Time) (*Sandbox, error) {
	s := &Sandbox{
		SimCore: adaptertest.NewCore(0, now, adaptertest.Faults{}),
		faults:  map[string]fault{}, holds: map[string]fault{}, lateCalls: map[string]time.Time{},
	}
	var failed error
	whole := func(text string) int64 { // of a code, or the fen of yuan with two places
		n, err := strconv.ParseInt(strings.Replace(text, ".", "", 1), 10, 64)
		failed = errors.Join(failed, err)
		return n
	}
	for _, p := range people {
		s.AddPerson(adapters.Person{IDType: "01", Number: p.IDNumber, Name: p.Name}, adapters.Account{
			Scheme: int(whole(p.Scheme)), Status: int(whole(p.Status)), Balance: whole(p.Balance),
			Year: adapters.BusinessYear(now()), Opening: whole(p.YearOpening),
		})
	}
	if failed != nil {
		return nil, fmt.Errorf("sandbox: people: %w", failed)
	}
	for _, b := range bills() {
		s.faults[b.payer.IDNumber], s.faults[b.patient.IDNumber] = b.fault, b.fault
	}
	for i, w := range walletPayers {
		s.faults[w.person(i).IDNumber] = w.fault
	}
	return s, nil
}

// Person tells nothing of those who are away, so that their region cannot answer the one that asks.
func (s *Sandbox) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if f := s.faults[p.Number]; (f == payerAway || f == patientAway) && s.prepared.Load() {
		return adapters.Account{}, adapters.ErrUnavailable
	}
	return s.SimCore.Person(ctx, p)
}

// Hold is late or holds only half for the payers with such a fault. It notes the fault, because later calls name only
// the hold.
func (s *Sandbox) Hold(ctx context.Context, c adapters.Call, p adapters.Person, amount, floor int64) (int64, error) {
	s.mu.Lock()
	s.holds[c.Ref] = s.faults[p.Number]
	s.mu.Unlock()
	switch f := s.faults[p.Number]; {
	case f == lateHold && time.Since(s.firstAttempt(c.Ref)) < lateBy:
		return 0, adapters.ErrUnavailable
	case f == shortHold:
		amount = max(amount/2, 1)
	}
	return s.SimCore.Hold(ctx, c, p, amount, floor)
}

// Capture is late or refused for the payers with such a fault.
func (s *Sandbox) Capture(ctx context.Context, c adapters.Call, hold string, amount int64) error {
	switch f := s.faultOf(hold); {
	case f == refusedCapture:
		return &adapters.RefusedError{Reason: adapters.ReasonBalance}
	case f == lateCapture && time.Since(s.firstAttempt(hold)) < lateBy:
		return adapters.ErrUnavailable
	}
	return s.SimCore.Capture(ctx, c, hold, amount)
}

// Refund is refused for the payers with such a fault.
func (s *Sandbox) Refund(ctx context.Context, c adapters.Call, hold string, amount int64) error {
	if s.faultOf(hold) == refusedRefund {
		return &adapters.RefusedError{Reason: adapters.ReasonStatus}
	}
	if s.faultOf(hold) == closedAccount {
		return &adapters.RefusedError{Reason: adapters.ReasonClosed}
	}
	return s.SimCore.Refund(ctx, c, hold, amount)
}

func (s *Sandbox) faultOf(hold string) fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.holds[hold]
}

func (s *Sandbox) firstAttempt(hold string) time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.lateCalls[hold].IsZero() {
		s.lateCalls[hold] = time.Now()
	}
	return s.lateCalls[hold]
}

// SetAdvancing makes the core system of a prepared sandbox respond for everyone while the clock advances. Otherwise the
// daily check of the grants would never finish.
func (s *Sandbox) SetAdvancing(advancing bool) { s.prepared.Store(!advancing) }
