package node

// This file has what a node does when it shares its process, or its CA, with nodes of other regions.

import (
	"context"
	"crypto/tls"
	"net"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"
)

// Host is a process with nodes of many regions, as one of them sees it. Package host has it.
type Host interface {
	// Listen opens a listener for platforms, fronts or operators. The node does its own TLS on it.
	Listen(ctx context.Context, addr string) (net.Listener, error)
	// OfferToLead returns how many regions the process leads, and whether this node may be given one more.
	OfferToLead() (int, bool)
}

// askLeaders asks for Host.OfferToLead; the answer is the number. A node without a host refuses it in words.
const askLeaders = `{"ask":"leaders"}`

// Gatherer has the node's metrics.
func (n *Node) Gatherer() prometheus.Gatherer { return n.registry }

// AskOffer returns how many regions the host of the member at addr leads; false if that member does not answer, has no
// host, or should not lead now.
func (n *Node) AskOffer(ctx context.Context, addr string) (int, bool) {
	answer, err := n.log.AskNode(ctx, addr, []byte(askLeaders))
	if err != nil {
		return 0, false
	}
	leaders, err := strconv.Atoi(string(answer))
	return leaders, err == nil
}

// offerToLead offers nothing while this node might serve worse than the present leader does.
func (n *Node) offerToLead(ctx context.Context) []byte {
	leaders, ok := n.deps.Host.OfferToLead()
	if !ok || n.rankSelf(ctx).Rank != rankFit {
		return nil
	}
	return []byte(strconv.Itoa(leaders))
}

func (n *Node) openListener(ctx context.Context, addr string) (net.Listener, error) {
	if n.deps.Host != nil {
		return n.deps.Host.Listen(ctx, addr)
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", addr)
}

// verifyPeerRegion runs after crypto/tls has verified the chain, which both sides must show.
func (n *Node) verifyPeerRegion(s tls.ConnectionState) error {
	return n.cfg.CheckNodeNames(s.PeerCertificates[0].DNSNames)
}
