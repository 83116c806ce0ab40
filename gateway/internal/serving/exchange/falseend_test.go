//go:build integration

package exchange_test

import (
	"cmp"
	"context"
	"sync/atomic"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

// blindBus gives Beijing the records of its inbox before an offset, then some empty results, then some errors,
// and then the rest.
type blindBus struct {
	federation.Bus

	from, empty, failed   int64
	calls                 atomic.Int64
	hangsFrom, hangsUntil time.Time // in between, publishing fails after a long wait
}

func (b *blindBus) Publish(ctx context.Context, l federation.Lane, value []byte) error {
	if now := time.Now(); now.Before(b.hangsFrom) || now.After(b.hangsUntil) {
		return b.Bus.Publish(ctx, l, value)
	}
	leader.Pause(ctx, 17*time.Second)
	return federation.ErrBus
}

func (b *blindBus) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	if l != federation.Inbox(beijing) {
		return b.Bus.Fetch(ctx, l, offset)
	}
	if offset < b.from {
		records, next, err := b.Bus.Fetch(ctx, l, offset)
		if err == nil && next > b.from {
			records, next = records[:b.from-offset], b.from
		}
		return records, next, err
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

// blindScan describes what a restored Beijing gets from Kafka.
type blindScan struct {
	empty, failed int64
	publishesFor  time.Duration
	hangsFor      time.Duration // 0: an hour
	resend        time.Duration // 0: the default
	ahead         time.Duration // the reader first gets a parcel that is dated so far ahead
}

// retryAfterBlindScan is TestPaymentMadeTwiceRaisesAlarm, except that Kafka loses nothing.
func retryAfterBlindScan(t *testing.T, scan blindScan) {
	t.Helper()
	restoretest.With(t, true, true, func(w *restoretest.LostRegion) {
		ctx, lane := w.T.Context(), federation.Lane{From: shanghai, To: beijing}
		bus := &blindBus{Bus: w.Bus, empty: scan.empty, failed: scan.failed}
		_, err := w.Regions[beijing].MakeGrant(ctx, w.Father, w.Niece)
		w.Must(err)
		w.TakeBackup()
		if scan.ahead > 0 {
			var parcel []byte
			parcel, err = w.PackParcel(shanghai, federation.Content{To: beijing, Epoch: 1, Time: time.Now().Add(scan.ahead)})
			w.Must(err)
			w.Must(w.PublishParcel(ctx, lane, parcel))
			bus.from = int64(len(w.Bus.Records(federation.Inbox(beijing))))
		}
		paid := w.Pay(beijing, w.Niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.ReadPayment(paid).Legs[0].GrantID)
		w.Must(err)
		passTime(3 * time.Second)
		w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		w.RestoreBeijing() // the inbox is not read until the recovery begins
		bus.hangsFrom = time.Now().Add(scan.publishesFor)
		bus.hangsUntil = bus.hangsFrom.Add(cmp.Or(scan.hangsFor, time.Hour))
		x := w.Regions[beijing].Exchange
		x.Bus, x.Timing.Resend = bus, cmp.Or(scan.resend, x.Timing.Resend)
		w.Begin()
		w.Finish()
		for range 10 {
			_, err = w.Request(beijing, w.Niece, "lost", "70.00")
			w.WantCode(err, code.RegionRecovering)
			passTime(3 * time.Second)
		}
	})
}

func TestBlindScanDoesNotEnd(t *testing.T) {
	for name, scan := range map[string]blindScan{
		"errors":                             {failed: 15, publishesFor: time.Hour},
		"empty results before errStuck":      {empty: 2, failed: 15, publishesFor: time.Hour},
		"a stale broker for two refreshes":   {empty: 20, publishesFor: time.Hour},
		"only a stale broker can be reached": {empty: 600},
		"only a stale broker remains":        {empty: 600, publishesFor: 14 * time.Second},
		"a parcel that is dated ahead":       {failed: 600, publishesFor: time.Hour, ahead: 4 * time.Minute},
		"an outage within slow settings": {
			empty: 45, publishesFor: 3 * time.Second, hangsFor: 30 * time.Second, resend: 10 * time.Second,
		},
	} {
		t.Run(name, func(t *testing.T) { retryAfterBlindScan(t, scan) })
	}
}
