package client

// This file chooses the node to ask. It is always one that the caller has configured: requests carry personal data, so
// no response may send them elsewhere.

import (
	"strings"
	"sync"
	"time"
)

// avoidFor is how long Gongji-Leader is ignored if it names a node that has not responded. The other nodes may reach a
// leader that this client cannot reach, and they forward to it.
const avoidFor = time.Minute

// nodeList holds the configured nodes and the one to ask next. Safe for concurrent use.
type nodeList struct {
	addresses []string // as scheme://host, each once

	mu          sync.Mutex
	preferred   int
	unreachable map[string]time.Time // when a node last failed to respond
}

func (l *nodeList) pick() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.addresses[l.preferred]
}

// leave moves on from a node that has failed.
func (l *nodeList) leave(node string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.addresses[l.preferred] == node {
		l.preferred = (l.preferred + 1) % len(l.addresses)
	}
}

// avoid moves on from a node that has not responded, and does not return to it as the leader for a while.
func (l *nodeList) avoid(node string) {
	l.leave(node)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unreachable[node] = time.Now()
}

// follow prefers the leader that a response of node has named, if it is in the list. It never changes the scheme.
func (l *nodeList) follow(node, leader string) {
	scheme, _, _ := strings.Cut(node, "://")
	leader = scheme + "://" + strings.TrimSuffix(strings.TrimPrefix(leader, scheme+"://"), "/")
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, address := range l.addresses {
		if address == leader && time.Since(l.unreachable[leader]) >= avoidFor {
			l.preferred = i
		}
	}
}
