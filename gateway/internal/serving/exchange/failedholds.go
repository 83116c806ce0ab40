package exchange

// This file notices a core system that responds to probes and lookups, but places no hold.

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

const (
	failedPayersMax = 2               // in a row, so that one broken account does not count
	failedHoldsFor  = 5 * time.Minute // how long the last failure counts if no hold is requested
)

var errWalletNotFreed = errors.New("the backing hold of a wallet could not be replaced; see the leader's log")

// failedHolds remembers whose holds have failed since the last one was placed.
type failedHolds struct {
	mu     sync.Mutex
	payers []person.Person
	at     time.Time
	cause  error
}

// holdInCore requests a hold, and notes the result.
func (s *Exchange) holdInCore(
	ctx context.Context, call adapters.Call, who person.Person, amount, floor money.Amount,
) (int64, error) {
	held, err := s.Core.Hold(ctx, call, ledger.CorePerson(who), amount.Fen(), floor.Fen())
	s.noteHoldCall(ctx, who, err)
	return held, err
}

// noteHoldCall ignores a rejection, which says nothing about the core system's ability to move money.
func (s *Exchange) noteHoldCall(ctx context.Context, who person.Person, err error) {
	if isRefusal(err) || errors.Is(ctx.Err(), context.Canceled) {
		return
	}
	f, now := &s.failedHolds, s.Now()
	f.mu.Lock()
	defer f.mu.Unlock()
	if err == nil || now.Sub(f.at) > failedHoldsFor {
		f.payers = nil
	}
	f.at, f.cause = now, err
	if err != nil && len(f.payers) < failedPayersMax && !slices.ContainsFunc(f.payers, who.Equal) {
		f.payers = append(f.payers, who)
	}
}

// CheckHolds returns an error if the last holds that this node has requested from the core system have all failed.
func (s *Exchange) CheckHolds() error {
	f := &s.failedHolds
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.payers) < failedPayersMax || s.Now().Sub(f.at) > failedHoldsFor {
		return nil
	}
	return bilingual.Errorf("the core system has failed to place the last holds: check its triggers, constraints and "+
		"locks, and then make a payment", "核心系统未能完成最近的冻结：请检查其触发器、约束和锁，然后办理一笔支付: %w",
		f.cause)
}
