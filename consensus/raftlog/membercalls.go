package raftlog

// This file has the calls to one certain node, which need not lead and need not be a member yet.

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"gongji/consensus"
)

// ProbeNode asks who listens at an address. raft never checks that: it takes whoever answers for the member that it
// has dialled. Errors: the network's, ctx's.
func (n *Node) ProbeNode(ctx context.Context, addr string) (consensus.Presence, error) {
	if addr == n.cfg.Advertise {
		return n.describePresence(), nil
	}
	var out consensus.Presence
	data, err := n.callNode(ctx, addr, callPresence, nil)
	if err == nil {
		err = json.Unmarshal(data, &out)
	}
	return out, err
}

// TryAddress calls the node at an address on a new connection, because open ones outlive a changed name, certificate
// or firewall. It also works while the cluster is forming. The error is consensus.ErrStopped unless this node listens.
func (n *Node) TryAddress(ctx context.Context, addr string) error {
	m := n.dialer.Load()
	if m == nil {
		return consensus.ErrStopped
	}
	ctx, cancel := context.WithTimeout(ctx, handshakeLimit)
	defer cancel()
	conn, err := m.connect(ctx, addr, streamRPC)
	if err != nil {
		return err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if _, err = conn.Write(encodeFrame(frame{id: 1, kind: callStatus})); err == nil {
		_, err = readFrame(bufio.NewReader(conn))
	}
	if err != nil {
		return cmp.Or(ctx.Err(), err)
	}
	return nil
}

// AskNode carries a request to Config.NodeHandler of the node at an address. Request and answer have at most
// consensus.AskMax bytes.
func (n *Node) AskNode(ctx context.Context, addr string, request []byte) ([]byte, error) {
	if len(request) > consensus.AskMax {
		return nil, consensus.ErrTooLarge
	}
	if addr == n.cfg.Advertise {
		return answerWith(ctx, n.cfg.NodeHandler, request)
	}
	return n.callNode(ctx, addr, callNode, request)
}

func (n *Node) callNode(ctx context.Context, addr string, kind byte, payload []byte) ([]byte, error) {
	p, err := n.activeParts()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Tuning.RPCTimeout)
	defer cancel()
	f, err := p.client.sendCall(ctx, addr, kind, payload)
	if err != nil {
		return nil, fmt.Errorf("call %s: %w", addr, err)
	}
	return callResult(f)
}

func (n *Node) describePresence() consensus.Presence {
	s := n.peerStatus()
	return consensus.Presence{
		ID: n.cfg.NodeID, Addr: n.cfg.Advertise, LastIndex: s.lastIndex, Applied: s.applied, Votes: s.votes,
	}
}

func answerWith(ctx context.Context, handler consensus.Handler, request []byte) ([]byte, error) {
	if handler == nil {
		return nil, nil
	}
	answer := handler(ctx, request)
	if len(answer) > consensus.AskMax {
		return nil, consensus.ErrTooLarge
	}
	return answer, nil
}
