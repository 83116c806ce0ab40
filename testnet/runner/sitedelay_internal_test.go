//go:build integration

package runner

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/config"
	"gongji/testnet/topology"
)

// TestRoundTripBetweenSites: a round trip takes the delay of the two sites, also while other bytes are under way.
func TestRoundTripBetweenSites(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := newHooks(io.Discard)
		h.present.Store(&Disturbance{CityDelay: 6 * time.Millisecond, RemoteDelay: 30 * time.Millisecond})
		dial := h.delayBetweenSites(config.Config{NodeID: "1", Peers: []config.Peer{
			{ID: "1", Site: "east"},
			{Addr: "2", Site: "east"},
			{Addr: "3", Site: "west"},
			{Addr: "5", Site: topology.RemoteSite},
		}}, func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go func() { _, _ = io.Copy(far, far) }()
			return near, nil
		})
		for addr, want := range map[string]time.Duration{"2": 0, "3": 6 * time.Millisecond, "5": 30 * time.Millisecond} {
			conn, err := dial(t.Context(), "tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			began, echo := time.Now(), make([]byte, 3)
			go func() {
				for _, b := range []byte("abc") {
					_, _ = conn.Write([]byte{b}) // the read below fails if this does
				}
			}()
			_, err = io.ReadFull(conn, echo)
			if err = errors.Join(err, conn.Close()); err != nil || string(echo) != "abc" || time.Since(began) != want {
				t.Errorf("node %s: %q after %s, want %s: %v", addr, echo, time.Since(began), want, err)
			}
		}
	})
}
