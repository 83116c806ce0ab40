//go:build integration

package exchange_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/simtest/regiontest"
)

// blindBus gives Beijing some empty results for Shanghai's lane, then some errors, and then its records.
type blindBus struct {
	federation.Bus

	empty, failed int64
	calls         atomic.Int64
}

func (b *blindBus) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	if l != (federation.Lane{From: shanghai, To: beijing}) {
		return b.Bus.Fetch(ctx, l, offset)
	}
	n := b.calls.Add(1)
	if n > b.empty+b.failed {
		return b.Bus.Fetch(ctx, l, offset)
	}
	select {
	case <-time.After(time.Second):
	case <-ctx.Done():
		return nil, 0, ctx.Err()
	}
	if n <= b.empty {
		return nil, offset, nil
	}
	return nil, 0, federation.ErrBus
}

// retryAfterBlindScan is TestPaymentMadeTwiceRaisesAlarm, except that Kafka loses nothing.
func retryAfterBlindScan(t *testing.T, empty, failed int64) {
	t.Helper()
	withLostRegion(t, true, true, func(w *lostRegion) {
		ctx := w.t.Context()
		_, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece)
		w.must(err)
		w.takeBackup()
		paid := w.pay(beijing, w.niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.readPayment(paid).Legs[0].GrantID)
		w.must(err)
		passTime(3 * time.Second)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.restore() // no lane is read until the recovery begins
		w.Regions[beijing].Exchange.Bus = &blindBus{Bus: w.Bus, empty: empty, failed: failed}
		w.begin()
		w.finish()
		_, err = w.request(beijing, w.niece, "lost", "70.00")
		w.wantCode(err, code.RegionRecovering)
	})
}

func TestErrorsAloneDoNotEndTheScan(t *testing.T) { retryAfterBlindScan(t, 0, 15) }

// TestEmptyFetchBeforeErrorsDoesNotEndTheScan: kafkabus returns two empty results before errStuck.
func TestEmptyFetchBeforeErrorsDoesNotEndTheScan(t *testing.T) { retryAfterBlindScan(t, 2, 15) }

// TestIsolatedBrokerDoesNotEndTheScan: the reader leaves a stale leader after two refreshes.
func TestIsolatedBrokerDoesNotEndTheScan(t *testing.T) { retryAfterBlindScan(t, 20, 0) }
