package raftlog

// This file answers the calls of other members. client.go makes them.

import (
	"bufio"
	"context"
	"encoding/binary"
	"encoding/json"
	"log/slog"
	"net"
	"sync"
	"time"

	"gongji/consensus"
)

// callStream is a stream from another member, and its calls under way.
type callStream struct {
	node      *Node
	from      *caller
	ctx       context.Context //nolint:containedctx // ends with the stream
	out       *frameWriter
	work      sync.WaitGroup
	callSlots chan struct{} // one for each call that has a goroutine
}

// callsMax bounds the calls of one stream that have a goroutine each. At the limit the stream is
// not read.
const callsMax = 2048

// serveCalls answers the calls on a stream until it ends.
func (n *Node) serveCalls(ctx context.Context, conn net.Conn, from *caller) {
	ctx, cancel := context.WithCancel(ctx)
	c := &callStream{node: n, from: from, ctx: ctx, out: newFrameWriter(conn), callSlots: make(chan struct{}, callsMax)}
	c.work.Go(c.out.run)
	r := bufio.NewReaderSize(conn, streamBuffer)
	// A refused stream ends, because its node may have renewed its key and must dial again. The delay lets the calls in
	// progress finish, and limits how often a removed node dials.
	endSoon := sync.OnceFunc(func() { _ = conn.SetReadDeadline(time.Now().Add(recheckInterval)) })
	for {
		f, err := readFrame(r)
		if err != nil {
			n.cfg.Logger.Debug("stream of calls ended", slog.Any("error", err))
			break
		}
		if f.kind == callStatus {
			from.findAmong(n.loggedPeers()) // ties the stream to its member before that member renews its key
		}
		// Any node gets the status: one that is not added yet must learn that the group exists.
		if f.kind == callStatus || f.kind == callRestorePoint || from.isMember() {
			err = c.handleCall(f)
		} else if !c.handleGuest(f) {
			from.mux.logRefusal(conn)
			endSoon()
			err = consensus.ErrNoLeader // the caller knows that the call had no effect
		}
		if err != nil {
			c.sendAnswer(f.id, nil, err)
		}
	}
	cancel()
	c.out.close()
	c.work.Wait()
}

// startCall runs a call in a goroutine of its own, and sends its answer.
func (c *callStream) startCall(id uint64, run func() ([]byte, error)) {
	select {
	case c.callSlots <- struct{}{}:
	case <-c.ctx.Done():
		return
	}
	c.work.Go(func() {
		defer func() { <-c.callSlots }()
		payload, err := run()
		c.sendAnswer(id, payload, err)
	})
}

func (c *callStream) sendAnswer(id uint64, payload []byte, err error) {
	c.out.queueFrame(&outFrame{data: encodeFrame(frame{id: id, kind: errorCode(err), payload: payload})})
}

// handleCall starts one call and does not wait for its end. It returns why a call is refused at once.
func (c *callStream) handleCall(f frame) error {
	switch f.kind {
	case callPropose:
		return c.handlePropose(f)
	case callAsk:
		return c.handleAsk(f)
	case callIndex:
		return c.handleIndex(f)
	case callStatus:
		c.sendAnswer(f.id, c.node.peerStatus().encode(), nil)
		return nil
	case callEntry:
		return c.handleEntry(f)
	case callPresence:
		c.startCall(f.id, func() ([]byte, error) { return json.Marshal(c.node.describePresence()) })
		return nil
	case callNode:
		c.startCall(f.id, func() ([]byte, error) { return answerWith(c.ctx, c.node.cfg.NodeHandler, f.payload) })
		return nil
	case callRestorePoint:
		c.startCall(f.id, c.node.readRestorePoint)
		return nil
	case callBarrier:
		c.startCall(f.id, func() ([]byte, error) { return c.node.answerBarrier(c.ctx, f.payload) })
		return nil
	case callFollows:
		c.sendAnswer(f.id, c.from.mux.answerFollows(f.payload), nil)
		return nil
	}
	return errFrame
}

// handleGuest starts a call that a node may make without being a member, and reports whether it is one.
func (c *callStream) handleGuest(f frame) bool {
	handler := c.node.cfg.GuestHandler
	if handler != nil && f.kind == callNode {
		c.startCall(f.id, func() ([]byte, error) { return answerWith(c.ctx, handler, f.payload) })
		return true
	}
	return handler != nil && f.kind == callPresence && c.handleCall(f) == nil
}

// handlePropose takes a command that another node forwarded. It is not forwarded again: if this
// node does not lead, the caller gets ErrNoLeader and tries the next leader.
func (c *callStream) handlePropose(f frame) error {
	if len(f.payload) > consensus.CommandMax {
		return consensus.ErrTooLarge
	}
	p, err := c.node.activeParts() // the batcher knows whether this node leads
	if err != nil {
		return err
	}
	done := func(value []byte, err error) { c.sendAnswer(f.id, value, err) }
	return p.batcher.submit(&proposal{command: f.payload, done: done})
}

func (c *callStream) handleAsk(f frame) error {
	const head = 4
	if len(f.payload) < head {
		return errFrame
	}
	millis, request := binary.BigEndian.Uint32(f.payload), f.payload[head:]
	if len(request) > consensus.AskMax {
		return consensus.ErrTooLarge
	}
	if _, err := c.node.leaderParts(); err != nil {
		return consensus.ErrNoLeader
	}
	c.startCall(f.id, func() ([]byte, error) {
		ctx := c.ctx
		if millis > 0 {
			limited, cancel := context.WithTimeout(ctx, time.Duration(millis)*time.Millisecond)
			defer cancel()
			ctx = limited
		}
		return c.node.handleRequest(ctx, request)
	})
	return nil
}

// handleEntry reads the disk, so it runs in its own goroutine.
func (c *callStream) handleEntry(f frame) error {
	if len(f.payload) != 8 {
		return errFrame
	}
	c.startCall(f.id, func() ([]byte, error) { return c.node.findEntry(binary.BigEndian.Uint64(f.payload)).encode(), nil })
	return nil
}

func (c *callStream) handleIndex(f frame) error {
	p, err := c.node.leaderParts()
	if err != nil {
		return consensus.ErrNoLeader
	}
	c.startCall(f.id, func() ([]byte, error) {
		index, err := c.node.readIndexAsLeader(c.ctx, p)
		return binary.BigEndian.AppendUint64(nil, index), err
	})
	return nil
}
