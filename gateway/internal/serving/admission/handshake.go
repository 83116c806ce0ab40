package admission

// This file paces TLS handshakes. A client whose requests wait opens more connections, and their handshakes make the
// requests wait longer. Without a limit, they take so much CPU time that the node misses Raft's heartbeats.

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"runtime"
	"time"
)

const (
	handshakeWait = 4 * time.Second // less than the time that the API's server allows for a handshake
	// A handshake pauses for handshakeYield times as long as other work kept it from running, but at most for
	// handshakePauseMax. A node with an idle processor therefore does not pause.
	handshakeYield    = 4
	handshakePauseMax = 20 * time.Millisecond
	// Clients lack connections if every new handshake for crowdLasts has found handshakesCrowd others waiting. A burst
	// of a few hundred connections, as after a platform's restart, is shorter.
	handshakesCrowd = 32
	crowdLasts      = 400 * time.Millisecond
)

// PaceHandshakes returns a configuration whose handshakes take turns, fairly between the clients' addresses. A
// handshake that gets no turn fails.
func (g *Gate) PaceHandshakes(config *tls.Config) *tls.Config {
	paced := config.Clone()
	paced.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		address, _, _ := net.SplitHostPort(hello.Conn.RemoteAddr().String()) // other networks share one queue
		if err := g.awaitHandshake(hello.Context(), address); err != nil {
			return nil, fmt.Errorf("too many new connections: %w", err)
		}
		if config.GetConfigForClient == nil {
			return config, nil
		}
		return config.GetConfigForClient(hello)
	}
	return paced
}

func (g *Gate) awaitHandshake(ctx context.Context, address string) error {
	g.noteHandshakes()
	place, err := g.Take(ctx, Request{Step: handshake, Platform: address}, time.Now().Add(handshakeWait))
	if err != nil {
		return err
	}
	defer place.Leave()
	began := time.Now()
	runtime.Gosched()
	if pause := min(handshakeYield*time.Since(began), handshakePauseMax); pause >= time.Millisecond {
		<-time.After(pause)
	}
	return nil
}

// noteHandshakes lowers the limit of the step Log and shortens its queues while many handshakes wait. The clients then
// lack connections, and their requests queue where no limit sees them. Only quick rejections free the connections.
func (g *Gate) noteHandshakes() {
	g.mu.Lock()
	defer g.mu.Unlock()
	waiting, now := 0, time.Now()
	for _, s := range g.limitOf(key{step: handshake}, now).shares {
		waiting += len(s.waiting)
	}
	if waiting < handshakesCrowd {
		g.uncrowded = now
	} else if now.Sub(g.uncrowded) >= crowdLasts {
		l := g.limitOf(key{step: Log}, now)
		l.rejected, l.places, l.growsFrom = now, l.least, now.Add(crowdLasts)
	}
}
