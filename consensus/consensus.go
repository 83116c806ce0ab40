// Package consensus defines the contract for a replicated log with a key-value state.
//
// A region is one group (cluster) of nodes. The nodes agree on one order of entries, and each node applies the entries
// in that order to a state of ordered keys and values. A StateMachine interprets the commands. This package treats them
// as bytes. It gives these guarantees:
//
//   - A result is returned only after its entry is committed (durable on a majority) and applied on the node that
//     responds.
//   - All nodes apply the same commands in the same order with the same timestamps, so their states are equal at equal
//     indexes. A node stops itself if its state differs from the state of the majority.
//   - The leader gives each command a timestamp. Timestamps always increase, and a StateMachine has no other clock.
//
// The implementations are raftlog (hashicorp/raft, Pebble, TLS) and the in-memory Log of consensustest. Both pass the
// contract test in consensustest.
package consensus

import (
	"context"
	"errors"
	"time"
)

// Limits that every Log enforces. A command larger than CommandMax is rejected with ErrTooLarge before anything is
// written. The leader batches several commands into one log entry (a pack), up to PackMax and PackBytesMax.
const (
	CommandMax     = 1 << 20                // bytes of one command
	PackMax        = 256                    // commands in one log entry
	PackBytesMax   = 512 << 10              // bytes of the commands in one entry (a larger command is sent alone)
	AskMax         = 1 << 20                // bytes of a request or a response of Ask
	WaitingMax     = 8192                   // commands waiting at the leader (more are rejected with ErrBusy)
	ClockOffMax    = 500 * time.Millisecond // offset between the leader's clock and the clocks of a majority
	ClockJumpMax   = 60 * time.Second       // wall clock jump against the monotonic clock (more needs an operator)
	KeyMax         = 1 << 10                // bytes of a key
	DigestInterval = 256                    // entries between two comparisons of the replicas' state digests
)

// Errors of a Log. Each comment says what the caller may do next.
var (
	// ErrNoLeader means that there is currently no leader, or that the leader could not be reached and the command did
	// not leave this node. Nothing was proposed, and the caller may retry the same call.
	ErrNoLeader = errors.New("consensus: no leader")
	// ErrUnknown means that the command was sent to the log, but it is unknown whether it was applied. Leadership was
	// lost, the response was lost, or the context ended. The command may still be applied later. The caller retries with
	// the same ID inside the command, and gets the first result.
	ErrUnknown = errors.New("consensus: outcome unknown")
	// ErrBusy means that WaitingMax commands are already waiting. Nothing was proposed.
	ErrBusy = errors.New("consensus: too many commands are waiting")
	// ErrTooLarge means that the command or request exceeds its size limit. Nothing was proposed.
	ErrTooLarge = errors.New("consensus: the command or request is too large")
	// ErrStopped means that the Log was stopped or has stopped itself. Nothing was proposed.
	ErrStopped = errors.New("consensus: the log is stopped")
)

// Reader reads the state at one applied index. It is valid only during the call that it was passed to.
type Reader interface {
	// Get returns the value of key, and whether the key exists. The slice must not be modified. It is valid until the
	// call that received the Reader returns.
	Get(key []byte) (value []byte, ok bool)
	// Scan calls visit for each key with lo <= key < hi in ascending order until visit returns false. A nil hi means no
	// upper bound. The slices are valid only inside visit. visit must not write to the Txn that is being scanned.
	Scan(lo, hi []byte, visit func(key, value []byte) bool)
}

// Txn gives Apply access to the state. Reads see the earlier writes of the same entry. All writes of one entry become
// visible to other readers atomically, together with the applied index. Keys have 1 to KeyMax bytes. The caller may
// reuse the slices that it passed after a call returns.
type Txn interface {
	Reader
	Set(key, value []byte)
	Delete(key []byte)
}

// Command is a proposed command, as the state machine receives it.
type Command struct {
	Index uint64    // of the log entry that contains it (the same for all commands of a pack)
	Stamp time.Time // the leader's time in UTC microseconds, strictly greater than all earlier stamps
	Data  []byte    // owned by the log and valid until Apply returns
}

// StateMachine interprets commands. Only one goroutine calls it at a time.
type StateMachine interface {
	// Apply must be a deterministic function of the state and the command. It must not use a clock, randomness, I/O or
	// map iteration order. Its result is returned by Propose on the node that proposed the command. A rejected command is
	// a result, not an error. Apply returns an error for a command that it cannot decode, or for a violated invariant.
	// The node then stops, and never skips the command.
	Apply(txn Txn, c Command) (result []byte, err error)
	// Applied reports that everything applied since the last call is committed on this node and visible to readers.
	// Others may be notified of these changes only after this call.
	Applied(index uint64)
	// Reset reports that the whole state was replaced, at startup or by a snapshot. The state machine must reload from r
	// everything that it keeps outside the state.
	Reset(r Reader) error
}

// Leadership is a node's view of the leadership of its group.
type Leadership struct {
	Term uint64 // increases with each change of leader
	// Leader is true if this node is the leader, has applied all entries that were committed earlier, and has a clock
	// that agrees with a majority.
	Leader   bool
	LeaderID string // the leader's ID, or empty if it is unknown
}

// Handler responds to a request that Ask sent to the leader. It runs on the leader in its own goroutine. The response
// has at most AskMax bytes.
type Handler func(ctx context.Context, request []byte) []byte

// Log is one node's view of its group's log. It is safe for concurrent use.
type Log interface {
	// Run serves the log and blocks until ctx ends or the node must stop. It returns nil if ctx ended. Otherwise it
	// returns the reason, such as a failed disk, a diverged state, or an entry that could not be decoded. The other
	// methods may be called before Run, and then return ErrNoLeader.
	Run(ctx context.Context) error
	// Propose appends a command to the log and returns the result of Apply for it. A node that is not the leader forwards
	// the command to the leader. Errors: ErrNoLeader, ErrUnknown, ErrBusy, ErrTooLarge, ErrStopped.
	Propose(ctx context.Context, command []byte) (result []byte, err error)
	// Read is a linearizable read, and works on any node. It calls view with a state that includes every command whose
	// result was returned to any caller before Read was called. view is called once, and may run concurrently with other
	// views. Errors: ErrNoLeader, ErrStopped, the context's error, and any error that view returns.
	Read(ctx context.Context, view func(Reader) error) error
	// ReadStale calls view with this node's current state, which may be out of date.
	ReadStale(view func(Reader) error) error
	// Ask sends a request to the leader's Handler and returns the response. On the leader it is a direct call. Errors:
	// ErrNoLeader (definitely not handled), ErrUnknown (possibly handled), ErrTooLarge, ErrStopped, ErrBusy.
	Ask(ctx context.Context, request []byte) (answer []byte, err error)
	// Leadership returns this node's current view, and a channel that is closed when the view changes.
	Leadership() (Leadership, <-chan struct{})
	// Status describes this node for operators.
	Status() Status
}

// Status describes one node for operators.
type Status struct {
	ID           string            `json:"id"`
	State        string            `json:"state"` // leader, follower, candidate, stopped
	Term         uint64            `json:"term"`
	LastIndex    uint64            `json:"last_index"` // of the last entry in this node's log
	CommitIndex  uint64            `json:"commit_index"`
	AppliedIndex uint64            `json:"applied_index"`
	LastStamp    time.Time         `json:"last_stamp"`
	Snapshot     uint64            `json:"snapshot"`     // index of the newest snapshot
	Snapshots    uint64            `json:"snapshots"`    // snapshots installed from another node since start
	Digest       string            `json:"digest"`       // hex, of the state at AppliedIndex
	ClockOffset  time.Duration     `json:"clock_offset"` // of this node from the median of the group
	Lag          map[string]uint64 `json:"lag"`          // on the leader: entries each follower is behind
	Peers        []string          `json:"peers"`
	Commands     uint64            `json:"commands"` // applied since start
	Entries      uint64            `json:"entries"`  // applied since start
	// Refused is the reason why the node refuses to lead: clock_off, clock_jump, disk_slow, log_damaged, state_damaged,
	// other_history or diverged. Later versions may add reasons.
	Refused string `json:"refused"`
}
