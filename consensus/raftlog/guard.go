package raftlog

import (
	"context"
	"io"
	"time"

	"github.com/hashicorp/raft"
)

// voteGuard is raft's transport, and keeps the node from voting or from standing for election when
// it must not. A node that has lost its disk and has not caught up does neither (mustNotVote). A
// node whose disk hangs votes but does not stand (mustNotStand): it may have the longest log, win
// every election, and lose its leadership at the first write. Heartbeats of newer terms are refused,
// see SetHeartbeatHandler. So are all calls between an old group and the one that was restored from it.
type voteGuard struct {
	*raft.NetworkTransport
	mustNotVote  func() bool
	mustNotStand func() bool
	currentTerm  func() uint64
	consumer     chan raft.RPC
	proof        *leadProof
	moves        moves // not raft's ServerAddressProvider, which warns at each call to a member that stayed
}

var (
	_ raft.Transport   = (*voteGuard)(nil)
	_ raft.WithPreVote = (*voteGuard)(nil)
	_ raft.WithClose   = (*voteGuard)(nil)
)

// newVoteGuard wraps t.
func newVoteGuard(t *raft.NetworkTransport, silent, weak func() bool, term func() uint64) *voteGuard {
	return &voteGuard{
		NetworkTransport: t, mustNotVote: silent, mustNotStand: weak, currentTerm: term, consumer: make(chan raft.RPC),
	}
}

// SetHeartbeatHandler takes raft's shortcut for heartbeats, which does not go through its main loop. A heartbeat of a
// newer term would raise the term there while the main loop still appends as leader: its next entry would get the new
// leader's term without being the new leader's (raft issue 695). So the new term has to come with another call.
func (g *voteGuard) SetHeartbeatHandler(handle func(raft.RPC)) {
	g.NetworkTransport.SetHeartbeatHandler(func(call raft.RPC) {
		if err := g.checkCall(call); err != nil {
			call.Respond(nil, err)
			return
		}
		if a, ok := call.Command.(*raft.AppendEntriesRequest); ok && a.Term > g.currentTerm() {
			call.Respond(nil, errNewerTerm)
			return
		}
		handle(call)
	})
}

// Consumer is where raft reads incoming calls.
func (g *voteGuard) Consumer() <-chan raft.RPC { return g.consumer }

// run passes incoming calls to raft until ctx ends, except those that checkCall refuses.
func (g *voteGuard) run(ctx context.Context) {
	for {
		select {
		case call := <-g.NetworkTransport.Consumer():
			if err := g.checkCall(call); err != nil {
				if call.Reader != nil { // a snapshot, which the transport would take for the next call
					_, _ = io.Copy(io.Discard, call.Reader)
				}
				call.Respond(nil, err)
				continue
			}
			select {
			case g.consumer <- call:
			case <-ctx.Done():
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// checkCall returns why raft must not see a call. A refusal has no term, so an old group never learns the new era.
func (g *voteGuard) checkCall(call raft.RPC) error {
	if term, ok := termOf(call); ok && isOtherEra(g.currentTerm(), term) {
		return errOtherEra
	}
	if asksForVote(call) && g.mustNotVote() {
		return errRejoining
	}
	return nil
}

func termOf(call raft.RPC) (uint64, bool) {
	switch c := call.Command.(type) {
	case *raft.AppendEntriesRequest:
		return c.Term, true
	case *raft.InstallSnapshotRequest:
		return c.Term, true
	case *raft.RequestVoteRequest:
		return c.Term, true
	case *raft.RequestPreVoteRequest:
		return c.Term, true
	}
	return 0, false
}

func asksForVote(call raft.RPC) bool {
	switch call.Command.(type) {
	case *raft.RequestVoteRequest, *raft.RequestPreVoteRequest, *raft.TimeoutNowRequest:
		return true
	}
	return false
}

// candidacyError returns why this node must not stand for election, nil if it may.
func (g *voteGuard) candidacyError() error {
	switch {
	case g.mustNotVote():
		return errRejoining
	case g.mustNotStand():
		return errDiskSlow
	}
	return nil
}

// RequestVote asks for a vote, unless this node must not stand for election. The vote counts when the leader before has
// no lease any more.
func (g *voteGuard) RequestVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestVoteRequest,
	resp *raft.RequestVoteResponse,
) error {
	if err := g.candidacyError(); err != nil {
		return err
	}
	err := g.NetworkTransport.RequestVote(id, g.moves.resolveAddr(id, to), args, resp)
	if err == nil && resp.Granted {
		<-time.After(g.proof.voteDelay)
	}
	return err
}

// RequestPreVote asks whether a vote would be given, unless this node must not stand.
func (g *voteGuard) RequestPreVote(id raft.ServerID, to raft.ServerAddress, args *raft.RequestPreVoteRequest,
	resp *raft.RequestPreVoteResponse,
) error {
	if err := g.candidacyError(); err != nil {
		return err
	}
	return g.NetworkTransport.RequestPreVote(id, g.moves.resolveAddr(id, to), args, resp)
}

// AppendEntries sends entries or a heartbeat to where a member is now.
func (g *voteGuard) AppendEntries(id raft.ServerID, to raft.ServerAddress, args *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse,
) error {
	call := g.proof.beginCall(args.Term)
	err := g.NetworkTransport.AppendEntries(id, g.moves.resolveAddr(id, to), args, resp)
	if err != nil {
		g.proof.recordSilence(id)
	} else if resp.Success {
		g.proof.recordAnswer(id, call)
	}
	return err
}

// AppendEntriesPipeline opens a pipeline to where a member is now.
func (g *voteGuard) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	return g.NetworkTransport.AppendEntriesPipeline(id, g.moves.resolveAddr(id, to))
}

// InstallSnapshot sends a snapshot to where a member is now.
func (g *voteGuard) InstallSnapshot(id raft.ServerID, to raft.ServerAddress, args *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	return g.NetworkTransport.InstallSnapshot(id, g.moves.resolveAddr(id, to), args, resp, data)
}

// TimeoutNow hands leadership to where a member is now.
func (g *voteGuard) TimeoutNow(id raft.ServerID, to raft.ServerAddress, args *raft.TimeoutNowRequest,
	resp *raft.TimeoutNowResponse,
) error {
	return g.NetworkTransport.TimeoutNow(id, g.moves.resolveAddr(id, to), args, resp)
}
