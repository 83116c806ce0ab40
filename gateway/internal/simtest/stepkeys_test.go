package simtest_test

// This file makes the keys of nodes unavailable, as a lost device or a failing key module does.

import (
	"errors"
	"slices"
	"time"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
)

const keyOutageAction = "keyOutage"

// keyLink is the connection from a node to its keys.
type keyLink struct {
	*keyfile.Ring

	m *machine
}

// connectKeys returns plain key files unless the plan has an outage, so that both kinds of node are simulated.
func (m *machine) connectKeys() crypto.KeyKeeper {
	if slices.ContainsFunc(m.w.plan.steps, func(s step) bool { return s.name == keyOutageAction }) {
		return keyLink{m.keyRing(), m}
	}
	return m.keyRing()
}

func useKeys[T any](k keyLink, call func() (T, error)) (T, error) {
	if fault := k.m.keyFault.Load(); fault != nil {
		var none T
		return none, *fault
	}
	return call()
}

// Health reports only a lost device. A module that rejects requests still responds to a ping.
func (k keyLink) Health() error {
	if fault := k.m.keyFault.Load(); fault != nil && errors.Is(*fault, crypto.ErrAway) {
		return *fault
	}
	return nil
}

func (k keyLink) Sign(id string, message []byte) ([]byte, error) {
	return useKeys(k, func() ([]byte, error) { return k.Ring.Sign(id, message) })
}

func (k keyLink) Unwrap(id string, wrapped []byte) ([]byte, error) {
	return useKeys(k, func() ([]byte, error) { return k.Ring.Unwrap(id, wrapped) })
}

func (k keyLink) MAC(id string, parts ...[]byte) ([crypto.HashSize]byte, error) {
	return useKeys(k, func() ([crypto.HashSize]byte, error) { return k.Ring.MAC(id, parts...) })
}

func (k keyLink) Seal(id string, plaintext, additional []byte) ([]byte, error) {
	return useKeys(k, func() ([]byte, error) { return k.Ring.Seal(id, plaintext, additional) })
}

func (k keyLink) Open(id string, sealed, additional []byte) ([]byte, error) {
	return useKeys(k, func() ([]byte, error) { return k.Ring.Open(id, sealed, additional) })
}

// loseKeys takes the keys from a leader or from all nodes of a region, in the middle of payments. The outage can last
// longer than a lane's secret. checkAuditLine fails the run if a peer is blamed for it.
func (s *swarm) loseKeys() error {
	r := pickOne(s.dice, s.regions)
	machines, cause := slices.Clone(r.machines), pickOne(s.dice, []error{crypto.ErrAway, crypto.ErrAccess, hsm.ErrRequest})
	if s.oneIn(2) {
		machines = []*machine{(&fault{region: r}).leaderMachine()}
	}
	delay, length := time.Duration(s.dice.IntN(50))*time.Millisecond, time.Duration(s.dice.IntN(25_000))*time.Millisecond
	s.tell("%d nodes of %s for %v: %v", len(machines), r.code, length, cause)
	s.faults.Add(1)
	s.work.Go(func() {
		defer s.faults.Add(-1)
		time.Sleep(delay)
		for _, m := range machines {
			m.keyFault.Store(&cause)
		}
		time.Sleep(length)
		for _, m := range machines {
			m.keyFault.Store(nil)
		}
	})
	return s.stir(s.createPayment, s.confirmPayment, s.createRefund, s.createPayment)
}
