package raftlog

// This file sends a snapshot of the state to a member that has lost its own, and receives one. The
// member that asks opens a stream for it:
//
//	asked    8 bytes, big endian: the snapshot has to reach this index
//	answer   the length of its metadata in 4 bytes, big endian, the metadata (meta.json), the tar
//
// If the newest snapshot does not reach that index, the other member takes a new one first. If it
// cannot, it closes the stream.

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// stateIdleTimeout is how long the stream may be without a byte until it is closed.
const stateIdleTimeout = 30 * time.Second

// serveState sends the newest snapshot.
func (n *Node) serveState(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	if err := n.sendState(conn); err != nil {
		n.cfg.Logger.Warn("failed to send the state to another member", slog.Any("error", err))
	}
}

func (n *Node) sendState(conn net.Conn) error {
	p, err := n.activeParts()
	if err != nil {
		return err
	}
	if err = conn.SetDeadline(time.Now().Add(stateIdleTimeout)); err != nil {
		return err
	}
	var head [8]byte
	if _, err = io.ReadFull(conn, head[:]); err != nil {
		return err
	}
	reach := binary.BigEndian.Uint64(head[:])
	newest, err := p.snapshots.newestMeta()
	if err == nil && (newest.ID == "" || newest.Index < reach) {
		if err = n.Snapshot(); err == nil {
			newest, err = p.snapshots.newestMeta()
		}
	}
	if err != nil {
		return err
	}
	if newest.ID == "" || newest.Index < reach {
		return fmt.Errorf("%w: no snapshot reaches index %d", ErrSnapshot, reach)
	}
	r, err := p.snapshots.openReader(newest.ID)
	if err != nil {
		return err
	}
	text, err := r.meta.encode()
	if err == nil {
		_, err = conn.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
	}
	if err == nil {
		_, err = io.Copy(idleLimitConn{conn}, r)
	}
	return errors.Join(err, r.Close())
}

// idleLimitConn is a connection whose deadline is stateIdleTimeout after the last read or write.
type idleLimitConn struct{ net.Conn }

func (p idleLimitConn) Write(b []byte) (int, error) {
	if err := p.SetDeadline(time.Now().Add(stateIdleTimeout)); err != nil {
		return 0, err
	}
	return p.Conn.Write(b)
}

func (p idleLimitConn) Read(b []byte) (int, error) {
	if err := p.SetDeadline(time.Now().Add(stateIdleTimeout)); err != nil {
		return 0, err
	}
	return p.Conn.Read(b)
}

// fetchState gets a snapshot of at least index reach from another member and stores it here.
func (n *Node) fetchState(ctx context.Context, p *nodeParts, c *client, peers []Peer, reach uint64) error {
	var errs []error
	for _, peer := range peers {
		meta, err := n.receiveState(ctx, p, c, peer, reach)
		if err == nil {
			n.cfg.Logger.Warn("copied the state from another member", slog.String("peer", peer.ID),
				slog.Uint64("index", meta.Index))
			return nil
		}
		errs = append(errs, fmt.Errorf("%s: %w", peer.ID, err))
	}
	return fmt.Errorf("raftlog: failed to fetch the state from any member: %w", errors.Join(errs...))
}

func (n *Node) receiveState(ctx context.Context, p *nodeParts, c *client, peer Peer, reach uint64) (snapMeta, error) {
	conn, err := c.connect(ctx, peer.Addr, streamState)
	if err != nil {
		return snapMeta{}, err
	}
	defer conn.Close()
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	defer stop()
	stream := idleLimitConn{conn}
	if _, err = stream.Write(binary.BigEndian.AppendUint64(nil, reach)); err != nil {
		return snapMeta{}, err
	}
	meta, err := receiveMeta(stream)
	if err != nil {
		return snapMeta{}, err
	}
	if meta.Index < reach {
		return snapMeta{}, fmt.Errorf("%w: it only reaches index %d", ErrSnapshot, meta.Index)
	}
	sink, err := p.snapshots.Create(raft.SnapshotVersionMax, meta.Index, meta.Term,
		raft.DecodeConfiguration(meta.Configuration), meta.ConfigurationIndex, nil)
	if err != nil {
		return snapMeta{}, err
	}
	if _, err = io.CopyN(sink, stream, meta.Size); err != nil {
		return snapMeta{}, errors.Join(err, sink.Cancel())
	}
	// A snapshot of a term that the log has not seen would look like a lost log.
	if err = p.raiseTerm(meta.Term); err != nil {
		return snapMeta{}, errors.Join(err, sink.Cancel())
	}
	return meta, sink.Close()
}

func receiveMeta(r io.Reader) (snapMeta, error) {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return snapMeta{}, err
	}
	size := binary.BigEndian.Uint32(head[:])
	if size > snapMetaMax {
		return snapMeta{}, fmt.Errorf("%w: metadata of %d bytes", ErrSnapshot, size)
	}
	text := make([]byte, size)
	if _, err := io.ReadFull(r, text); err != nil {
		return snapMeta{}, err
	}
	return decodeSnapMeta(text)
}
