// Package state is the framework of a replicated state machine. A registry defines how each command is encoded and
// applied. Tables store records by key. Deadlines expire according to the log's timestamps. The package does not
// interpret the records.
//
// Every result depends only on the state and the commands, so all nodes reach the same state.
package state

import (
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/support/record"
)

// Tx is what a machine applies a command to: the state, the command's time, and what it has changed so far. A machine
// has one, which it uses for every command. Only the deadlines stay in memory between commands.
type Tx struct {
	consensus.Txn

	Now time.Time // the command's stamp; the machine knows no other clock
	Err error     // the state is damaged, and the node must stop

	Layout Layout
	// PacesEnds keeps the ends of wallets out of the deadlines in memory, so that only a command makes them pass.
	PacesEnds bool

	used          []usedTable
	changed       []changedRow
	buf           []byte
	coder         record.Coder
	deadlines     deadlineHeap
	deadlineItems map[deadlineName]*deadlineItem // of the heap
}

// Reset drops what is kept in memory, and reads the deadlines of another state. A command that a damaged disk broke off
// may have left changed records: they belong to the state before.
func (x *Tx) Reset(r consensus.Reader) error {
	x.dropRows()
	return x.readDeadlines(r)
}

// Begin begins a command.
func (x *Tx) Begin(txn consensus.Txn, now time.Time) {
	x.Txn, x.Now, x.Err = txn, now, nil
}

// Fail stops the node after this command, since the state is damaged.
func (x *Tx) Fail(err error) {
	if x.Err == nil {
		x.Err = err
	}
}

// Store writes a record that belongs to no table.
func (x *Tx) Store(prefix byte, key string, r record.Record) {
	x.buf = x.coder.Append(append(append(x.buf[:0], prefix), key...), r)
	x.Set(x.buf[:1+len(key)], x.buf[1+len(key):])
}

// Remove deletes a record that belongs to no table.
func (x *Tx) Remove(prefix byte, key string) { x.Delete(Key(prefix, key)) }

// ListKeys returns the first stored keys that begin with prefix, without their letter.
func (x *Tx) ListKeys(prefix []byte, limit int) []string { return Keys(x.Txn, prefix, "", limit) }

// End writes the records that the command has changed, in the order in which it first did. An error means that the node
// must stop.
func (x *Tx) End() error {
	for _, r := range x.changed {
		r.write(x)
	}
	x.dropRows()
	return x.Err
}

func (x *Tx) dropRows() {
	for _, t := range x.used {
		t.dropRows()
	}
	clear(x.changed)
	x.used, x.changed = x.used[:0], x.changed[:0]
}
