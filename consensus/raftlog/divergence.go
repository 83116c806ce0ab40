package raftlog

// This file handles a node whose state differs from the majority's. It stops leading, reports that through the log, and
// stops. A new leader compares its state before it serves, and all nodes compare theirs every DigestInterval entries.

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"log/slog"
	"sync"
	"time"
)

// reportLimit is how long a diverged node tries to report that. It covers a change of the leader.
const reportLimit = 10 * time.Second

// answerBarrier answers callBarrier.
func (n *Node) answerBarrier(ctx context.Context, payload []byte) ([]byte, error) {
	p, err := n.activeParts()
	if err != nil || len(payload) != 8 {
		return nil, errFrame
	}
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	index := binary.BigEndian.Uint64(payload)
	if err = p.store.WaitApplied(ctx, index); err != nil {
		return nil, err
	}
	if m := p.fsm.barrier.Load(); m != nil && m.Index == index {
		return m.Digest[:], nil
	}
	return nil, nil
}

// differsAtBarrier reports whether a majority has another state after this leader's barrier. It returns as soon as one
// member agrees.
func (n *Node) differsAtBarrier(ctx context.Context, p *nodeParts) bool {
	own := p.fsm.barrier.Load()
	var mu sync.Mutex
	var others []peerStatus
	anyPeer(ctx, n.otherMembers(p), func(ctx context.Context, peer Peer) bool {
		f, err := p.client.sendCall(ctx, peer.Addr, callBarrier, binary.BigEndian.AppendUint64(nil, own.Index))
		if err != nil || f.kind != codeOK || len(f.payload) != sha256.Size {
			return false
		}
		at := digestAt{own.Index, [sha256.Size]byte(f.payload)}
		mu.Lock()
		defer mu.Unlock()
		others = append(others, peerStatus{id: peer.ID, digests: []digestAt{at}})
		return at.digest == own.Digest
	})
	return n.compareDigests(p, &digestHistory{ring: []digestAt{{own.Index, own.Digest}}}, others)
}

// compareDigests reports whether a majority contradicts this node, which then refuses to lead.
func (n *Node) compareDigests(p *nodeParts, own *digestHistory, others []peerStatus) bool {
	index, found := own.findMajorityConflict(others, p.voterCount()/2+1)
	if found {
		err := fmt.Errorf("%w: at index %d: %s", ErrDiverged, index, own.describeAt(n.cfg.NodeID, others, index))
		n.diverged.CompareAndSwap(nil, &err)
		n.setRefusal(refusedDiverged, true)
	}
	return found
}

func (n *Node) watchDigests(ctx context.Context, p *nodeParts, others []peerStatus) {
	n.compareDigests(p, p.digests, others)
	if why := n.diverged.Load(); why != nil {
		n.reportDivergence(ctx, p.digests.findLastAgreement(others, p.voterCount()/2))
		n.endRun(*why)
		<-ctx.Done()
	}
}

func (n *Node) reportDivergence(ctx context.Context, from time.Time) {
	if n.cfg.OnDivergence == nil {
		return
	}
	until := n.cfg.Clock().Add(reportLimit) // it responds to reads until it stops
	ctx, cancel := context.WithTimeout(ctx, reportLimit)
	defer cancel()
	if retryUntilDone(ctx, func() (bool, error) { return n.cfg.OnDivergence(ctx, from, until) == nil, nil }) != nil {
		n.cfg.Logger.Error("failed to report the divergence; this node's responses in this interval may be wrong",
			slog.Time("from", from), slog.Time("until", until))
	}
}
