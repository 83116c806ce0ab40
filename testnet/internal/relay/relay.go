// Package relay puts a core system at a distance, for the benchmarks.
package relay

import (
	"context"
	"net"
	"regexp"
	"sync"
	"sync/atomic"
	"time"

	"gongji/testnet/poll"
)

// Relay carries the nodes' connections to PostgreSQL or an HTTP server. It counts their round trips, and can delay
// them.
type Relay struct {
	Trips            atomic.Int64
	TripDelay        atomic.Int64 // nanoseconds for each round trip
	TransactionDelay atomic.Int64 // nanoseconds for each transaction of PostgreSQL, however many round trips it has
}

// endOfTransaction matches PostgreSQL's CommandComplete, followed by a ReadyForQuery with the status "idle".
var endOfTransaction = regexp.MustCompile(`(COMMIT|ROLLBACK|SELECT \d+)\x00Z\x00\x00\x00\x05I$`)

// Serve relays connections to an address. It returns when the listener and all connections are closed.
func (r *Relay) Serve(ctx context.Context, l net.Listener, network, address string) {
	var all sync.WaitGroup
	defer all.Wait()
	for {
		near, err := l.Accept()
		if err != nil {
			return
		}
		far, err := new(net.Dialer).DialContext(ctx, network, address)
		if err != nil {
			_ = near.Close() // The node retries, as with an unavailable core system.
			continue
		}
		var asking atomic.Bool // A request that arrives in several chunks is one round trip.
		all.Go(func() {
			forward(ctx, far, near, func([]byte) int64 {
				if asking.Swap(true) {
					return 0
				}
				r.Trips.Add(1)
				return r.TripDelay.Load()
			})
		})
		all.Go(func() {
			forward(ctx, near, far, func(chunk []byte) int64 {
				asking.Store(false)
				return r.delayResponse(chunk)
			})
		})
	}
}

func (r *Relay) delayResponse(chunk []byte) int64 {
	if delay := r.TransactionDelay.Load(); delay > 0 && endOfTransaction.Match(chunk) {
		return delay
	}
	return 0
}

// forward copies each chunk after its delay. It closes both connections when either fails.
func forward(ctx context.Context, to, from net.Conn, delay func(chunk []byte) int64) {
	defer func() { _, _ = to.Close(), from.Close() }()
	for buffer := make([]byte, 64<<10); ; {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if wait := delay(buffer[:n]); wait > 0 {
			poll.Pause(ctx, time.Duration(wait))
		}
		if _, err = to.Write(buffer[:n]); err != nil {
			return
		}
	}
}
