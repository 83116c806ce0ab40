package runner

// This file delays the traffic between the sites of a region, as distance would.

import (
	"context"
	"net"
	"slices"
	"time"

	"gongji/gateway/config"
	"gongji/testnet/topology"
)

// A delayed connection carries at most chunksMax chunks of chunkBytes in each direction. Then the sender waits.
const (
	chunkBytes = 64 << 10
	chunksMax  = 256
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// delayBetweenSites returns a dial whose connections to other sites pass through a delaying relay. The node that dials
// delays both directions. dial may be nil.
func (h *hooks) delayBetweenSites(c config.Config, dial dialFunc) dialFunc {
	self, _ := c.Peer(c.NodeID)
	if dial == nil {
		dial = new(net.Dialer).DialContext
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		at := slices.IndexFunc(c.Peers, func(p config.Peer) bool { return p.Addr == addr })
		if err != nil || at < 0 || c.Peers[at].Site == self.Site {
			return conn, err
		}
		oneWay := func() time.Duration {
			if self.Site == topology.RemoteSite || c.Peers[at].Site == topology.RemoteSite {
				return h.present.Load().RemoteDelay / 2
			}
			return h.present.Load().CityDelay / 2
		}
		own, relay := net.Pipe()
		go copyDelayed(conn, relay, oneWay)
		go copyDelayed(relay, conn, oneWay)
		return own, nil
	}
}

// copyDelayed writes each chunk a delay after it was read, and keeps reading meanwhile, so that the delay does not
// limit the throughput. It closes both connections when either fails, which also ends the other direction.
func copyDelayed(to, from net.Conn, delay func() time.Duration) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, chunksMax)
	go func() {
		defer close(chunks)
		buffer := make([]byte, chunkBytes)
		for {
			n, err := from.Read(buffer)
			if n > 0 {
				chunks <- chunk{slices.Clone(buffer[:n]), time.Now().Add(delay())}
			}
			if err != nil {
				return
			}
		}
	}()
	for c := range chunks {
		if wait := time.Until(c.due); wait > 0 {
			<-time.After(wait)
		}
		if _, err := to.Write(c.data); err != nil {
			_ = from.Close() // ends the reader, and so this loop
		}
	}
	_, _ = to.Close(), from.Close()
}
