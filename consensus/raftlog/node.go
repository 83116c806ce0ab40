package raftlog

// This file has Node and the calls of consensus.Log on it. run.go starts and stops a node.

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"gongji/consensus"
)

// askCallsMax bounds the requests of Ask that a node handles at once; more are refused with ErrBusy. It is generous,
// because only the Handler can tell which requests must not be refused.
const askCallsMax = 8192

// Node is one member of a group: the consensus.Log on hashicorp/raft.
type Node struct {
	cfg      Config
	metrics  *metrics
	clock    *wallClock
	disk     *roomFS    // cfg.FS
	fatal    chan error // buffered 1: the reason for which Run ends
	askSlots chan struct{}
	leaving  atomic.Bool
	dialer   atomic.Pointer[mux]   // is set before the cluster has formed
	failure  atomic.Pointer[error] // the first error that no restart repairs
	lineages lineages
	diverged atomic.Pointer[error]

	clockTrusted atomic.Bool // see startclock.go
	// clockBehind is when the clock was last far behind the log, or nil if it has been set since.
	clockBehind atomic.Pointer[time.Time]

	mu                sync.Mutex
	started           bool
	stopped           bool
	diskFailed        bool       // Run has ended with ErrDisk
	parts             *nodeParts // nil until raft runs, and after Run
	elected           bool       // raft has elected this node
	electionCount     uint64     // counts raft's notices of won and lost elections
	leads             bool       // elected, and ready to serve as leader: see lead.go
	leadTerm          uint64     // in which it began to serve
	refused           map[string]bool
	leadership        consensus.Leadership
	leadershipChanged chan struct{}
	leadWake          chan struct{} // buffered 1
	bootStatus        peerStatus    // status of what is on the disk, told to others until raft runs
	repairer          *logRepairer  // while the log is repaired
	clockOffset       time.Duration
	lag               map[string]uint64
	room              Room
	roomElsewhere     bool // another member could lead, and has room
}

var _ consensus.Log = (*Node)(nil)

// New returns a node; Run starts it. Errors: whatever Validate finds, each
// wrapping ErrConfig, and metrics that do not register.
func New(cfg Config) (*Node, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg = cfg.withDefaults()
	m, err := newMetrics(cfg.Registerer)
	if err != nil {
		return nil, fmt.Errorf("%w: metrics: %w", ErrConfig, err)
	}
	disk := &roomFS{FS: cfg.FS}
	cfg.FS = disk
	return &Node{
		cfg: cfg, metrics: m, clock: &wallClock{now: cfg.Clock, mayJump: cfg.Tuning.ClockJumps},
		fatal:    make(chan error, 1),
		askSlots: make(chan struct{}, askCallsMax), refused: make(map[string]bool), leadershipChanged: make(chan struct{}),
		leadWake: make(chan struct{}, 1), disk: disk, lineages: lineages{foreign: make(map[string]bool)},
	}, nil
}

// endRun makes Run end with err. Only the first counts.
func (n *Node) endRun(err error) {
	if !callsForRestart(err) && n.failure.CompareAndSwap(nil, &err) {
		n.cfg.Logger.Error("fatal error; the node is stopping", slog.Any("error", err))
	}
	select {
	case n.fatal <- err:
	default:
	}
}

// activeParts returns the running parts, or why there are none.
func (n *Node) activeParts() (*nodeParts, error) {
	p, _, err := n.partsAndRole()
	return p, err
}

// leaderParts is activeParts on a node that leads and serves, and ErrNoLeader on any other.
func (n *Node) leaderParts() (*nodeParts, error) {
	p, leads, err := n.partsAndRole()
	if err == nil && !leads {
		return nil, consensus.ErrNoLeader
	}
	return p, err
}

// partsAndRole returns the running parts and whether this node leads and serves, or why there are none.
func (n *Node) partsAndRole() (*nodeParts, bool, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch {
	case n.stopped:
		return nil, false, consensus.ErrStopped
	case n.parts == nil:
		return nil, false, consensus.ErrNoLeader
	}
	return n.parts, n.leads, nil
}

// leaderAddr returns the address of the leader, which must be another node than self.
func (p *nodeParts) leaderAddr(self string) (string, error) {
	addr, id := p.raft.LeaderWithID()
	if addr == "" || string(id) == self {
		return "", consensus.ErrNoLeader
	}
	return string(addr), nil
}

// Propose puts a command into the log: here, or by one call to the leader.
func (n *Node) Propose(ctx context.Context, command []byte) ([]byte, error) {
	if len(command) > consensus.CommandMax {
		return nil, consensus.ErrTooLarge
	}
	p, leads, err := n.partsAndRole()
	if err != nil {
		return nil, err
	}
	if leads || p.batcher.isFrozen() {
		return p.proposeHere(ctx, command)
	}
	return n.forwardCall(ctx, p, callPropose, command)
}

type proposalResult struct {
	value []byte
	err   error
}

func (p *nodeParts) proposeHere(ctx context.Context, command []byte) ([]byte, error) {
	answer := make(chan proposalResult, 1)
	item := &proposal{command: command, done: func(value []byte, err error) { answer <- proposalResult{value, err} }}
	if err := p.batcher.submit(item); err != nil {
		return nil, err
	}
	select {
	case r := <-answer:
		return r.value, r.err
	case <-ctx.Done():
	}
	if p.batcher.withdraw(item) {
		return nil, fmt.Errorf("%w: %w", consensus.ErrNoLeader, ctx.Err())
	}
	select {
	case r := <-answer:
		return r.value, r.err
	default:
		return nil, fmt.Errorf("%w: %w", consensus.ErrUnknown, ctx.Err())
	}
}

// forwardCall makes a call to the leader that may change something. If it fails, the error is ErrNoLeader when it was
// not sent, else ErrUnknown.
func (n *Node) forwardCall(ctx context.Context, p *nodeParts, kind byte, payload []byte) ([]byte, error) {
	addr, err := p.leaderAddr(n.cfg.NodeID)
	if err != nil {
		return nil, err
	}
	f, err := p.client.sendCall(ctx, addr, kind, payload)
	switch {
	case errors.Is(err, errUnsent):
		return nil, fmt.Errorf("%w: %w", consensus.ErrNoLeader, err)
	case err != nil:
		return nil, fmt.Errorf("%w: %w", consensus.ErrUnknown, err)
	}
	return callResult(f)
}

// Read calls view with a state that has everything that was answered before.
func (n *Node) Read(ctx context.Context, view func(consensus.Reader) error) error {
	p, leads, err := n.partsAndRole()
	if err != nil {
		return err
	}
	var index uint64
	if leads {
		index, err = n.readIndexAsLeader(ctx, p)
	} else {
		index, err = p.followerReads.getIndex(ctx)
	}
	if err != nil {
		return err
	}
	if err := p.store.WaitApplied(ctx, index); err != nil {
		return err
	}
	return p.store.ViewState(ctx, view)
}

// ReadStale calls view with the state as it is on this node.
func (n *Node) ReadStale(view func(consensus.Reader) error) error {
	p, err := n.activeParts()
	if err != nil {
		return err
	}
	return p.store.ViewState(p.ctx, view)
}

// readIndexFromLeader gets the result of readIndexAsLeader from the leader.
func (n *Node) readIndexFromLeader(ctx context.Context) (uint64, error) {
	p, err := n.activeParts()
	if err != nil {
		return 0, err
	}
	addr, err := p.leaderAddr(n.cfg.NodeID)
	if err != nil {
		return 0, err
	}
	ctx, cancel := context.WithTimeout(ctx, n.cfg.Tuning.RPCTimeout)
	defer cancel()
	f, err := p.client.sendCall(ctx, addr, callIndex, nil)
	if err == nil {
		f.payload, err = callResult(f)
	}
	if err == nil && len(f.payload) != 8 {
		err = errFrame
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", consensus.ErrNoLeader, err)
	}
	return binary.BigEndian.Uint64(f.payload), nil
}

// Ask carries a request to the leader's Handler.
func (n *Node) Ask(ctx context.Context, request []byte) ([]byte, error) {
	if len(request) > consensus.AskMax {
		return nil, consensus.ErrTooLarge
	}
	p, leads, err := n.partsAndRole()
	if err != nil {
		return nil, err
	}
	if leads {
		return n.handleRequest(ctx, request)
	}
	payload := make([]byte, 0, 4+len(request))
	payload = binary.BigEndian.AppendUint32(payload, millisLeft(ctx))
	return n.forwardCall(ctx, p, callAsk, append(payload, request...))
}

// millisLeft returns the time left until ctx's deadline, at least 1; 0 means no deadline.
func millisLeft(ctx context.Context) uint32 {
	deadline, ok := ctx.Deadline()
	if !ok {
		return 0
	}
	const most = 1 << 31
	return uint32(min(max(time.Until(deadline).Milliseconds(), 1), most))
}

// handleRequest runs the Handler, unless askCallsMax requests are being handled.
func (n *Node) handleRequest(ctx context.Context, request []byte) ([]byte, error) {
	select {
	case n.askSlots <- struct{}{}:
		defer func() { <-n.askSlots }()
	default:
		return nil, consensus.ErrBusy
	}
	if n.cfg.Handler == nil {
		return nil, nil
	}
	answer := n.cfg.Handler(ctx, request)
	if len(answer) > consensus.AskMax {
		return nil, fmt.Errorf("%w: response of %d bytes", consensus.ErrUnknown, len(answer))
	}
	return answer, nil
}

// Leadership returns what this node knows, and a channel that is closed when it changes.
func (n *Node) Leadership() (consensus.Leadership, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.leadership, n.leadershipChanged
}

// Snapshot takes a snapshot now and returns when it is on disk and the log is cut.
// ErrNoLeader before raft runs; nothing new to take is no error.
func (n *Node) Snapshot() error {
	p, err := n.activeParts()
	if err != nil {
		return err
	}
	err = p.awaitCall(func() error { return p.raft.Snapshot().Error() })
	if errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return nil
	}
	return err
}

// AcknowledgeClock is called when an operator has checked the clock after a start or a jump: the
// node may lead again.
func (n *Node) AcknowledgeClock() {
	n.clock.acknowledgeJump()
	n.ConfirmClock()
	n.setRefusal(refusedClockJump, false)
}
