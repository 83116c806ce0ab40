package kafkabus_test

import (
	"context"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gongji/federation/kafkabus"
)

// TestBusResumesAfterAnOutage: however long the brokers have refused connections, a record is written and read
// within 3 s of their return.
func TestBusResumesAfterAnOutage(t *testing.T) {
	t.Parallel()
	for _, outage := range []time.Duration{5 * time.Second, 47 * time.Second, 5 * time.Minute} {
		runCluster(t, func(t *testing.T, c *virtualCluster) {
			var up atomic.Bool
			dial := func(ctx context.Context, network, address string) (net.Conn, error) {
				if !up.Load() {
					return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
				}
				return c.network.DialContext(ctx, network, address)
			}
			options := kafkabus.Options{Brokers: c.ListenAddrs(), Dial: dial}
			writer, reader := newBus(t, options), newBus(t, options)
			ctx, cancel := context.WithTimeout(t.Context(), outage+3*time.Second)
			defer cancel()
			time.AfterFunc(outage, func() { up.Store(true) })
			go func() {
				for ctx.Err() == nil && writer.Publish(ctx, inbox, []byte("x")) != nil {
					<-time.After(10 * time.Millisecond)
				}
			}()
			for ctx.Err() == nil {
				if records, _, _ := reader.Fetch(ctx, inbox, 0); len(records) > 0 {
					return
				}
			}
			t.Errorf("no record has arrived 3 s after an outage of %s", outage)
		})
	}
}
