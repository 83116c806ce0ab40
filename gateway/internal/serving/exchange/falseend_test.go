//go:build integration

package exchange_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// blindBus gives Beijing the records of Shanghai's lane before an offset, then some empty results, then some errors,
// and then the rest.
type blindBus struct {
	federation.Bus

	from, empty, failed int64
	calls               atomic.Int64
}

func (b *blindBus) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	if l != (federation.Lane{From: shanghai, To: beijing}) {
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
	canPublish    bool
	ahead         time.Duration // the reader first gets a heartbeat that is dated so far ahead
}

// retryAfterBlindScan is TestPaymentMadeTwiceRaisesAlarm, except that Kafka loses nothing.
func retryAfterBlindScan(t *testing.T, scan blindScan) {
	t.Helper()
	withLostRegion(t, true, true, func(w *lostRegion) {
		ctx, lane := w.t.Context(), federation.Lane{From: shanghai, To: beijing}
		bus := &blindBus{Bus: w.Bus, empty: scan.empty, failed: scan.failed}
		_, err := w.Regions[beijing].MakeGrant(ctx, w.father, w.niece)
		w.must(err)
		w.takeBackup()
		if scan.ahead > 0 {
			var heartbeat []byte
			heartbeat, err = w.PackParcel(shanghai, federation.Content{To: beijing, Epoch: 1, Time: time.Now().Add(scan.ahead)})
			w.must(err)
			w.Bus.Inject(lane, heartbeat)
			bus.from = int64(len(w.Bus.Records(lane)))
		}
		paid := w.pay(beijing, w.niece, "lost", "70.00")
		_, _, err = w.Regions[shanghai].Service.RevokeGrant(ctx, regiontest.RequestKey("revoke"),
			w.readPayment(paid).Legs[0].GrantID)
		w.must(err)
		passTime(3 * time.Second)
		if !scan.canPublish {
			w.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
		}
		w.restore() // no lane is read until the recovery begins
		w.Regions[beijing].Exchange.Bus = bus
		w.begin()
		w.finish()
		for range 10 {
			_, err = w.request(beijing, w.niece, "lost", "70.00")
			w.wantCode(err, code.RegionRecovering)
			passTime(3 * time.Second)
		}
	})
}

func TestBlindScanDoesNotEnd(t *testing.T) {
	for name, scan := range map[string]blindScan{
		"errors":                             {failed: 15},
		"empty results before errStuck":      {empty: 2, failed: 15},
		"a stale broker for two refreshes":   {empty: 20, failed: 60, canPublish: true},
		"only a stale broker can be reached": {empty: 600},
		"a parcel that is dated ahead":       {failed: 600, ahead: 4 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) { retryAfterBlindScan(t, scan) })
	}
}

// After a changeover to inboxes, the peer responds at once, but only silence shows the end of its old pair topic.
func TestPeerIsScannedAfterAChangeover(t *testing.T) {
	withLostRegion(t, true, true, func(w *lostRegion) {
		w.pay(beijing, w.niece, "on the pair topic", "1.00")
		for i := range w.Data.Members {
			w.Data.Members[i].Protocol = federation.ProtocolInbox
		}
		w.must(w.UpdateDirectory(w.t.Context()))
		passTime(10 * time.Second)
		w.takeBackup()
		w.restore()
		w.begin()
		passTime(time.Minute)
		x := w.Regions[beijing].Exchange
		s, err := leader.ReadOwnState(x.Log, x.Ledger, func(v ledger.View) (ledger.Source, error) {
			return v.Source(shanghai)
		})
		w.must(err)
		if !s.Scanned || s.Rebuilt.IsZero() {
			w.t.Errorf("the peer must be read and scanned: %+v", s)
		}
	})
}
