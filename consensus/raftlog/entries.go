package raftlog

// This file serves single log entries to members whose disk has damaged theirs, and asks for
// them. logrepair.go decides which answer is the lost entry.

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"gongji/consensus/raftlog/internal/fault"
)

// Kinds of answers to a member that asks for an entry. Numbers are on the wire.
const (
	entryUnknown   = 0 // this member cannot tell: damaged here too, or not read yet
	entryPresent   = 1
	entryCompacted = 2 // removed from the log, since a snapshot has it
	entryBeyondEnd = 3 // the log ends before it
)

// entryAnswer is such an answer. On the wire:
//
//	version  1 byte, 1
//	kind     1 byte
//	flags    1 byte: the member leads; the entry is committed
//	term     8 bytes, big endian: the member's
//	entry    its term in 8 bytes, its type in 1, its checksum's length in 1, the checksum, the data
type entryAnswer struct {
	kind      byte
	leads     bool
	committed bool
	term      uint64
	entry     *raft.Log
}

const (
	answerVersion = 1
	answerHead    = 1 + 1 + 1 + 8
	answerEntry   = 8 + 1 + 1

	answerLeads     = 1 << 0
	answerCommitted = 1 << 1
)

func (a entryAnswer) encode() []byte {
	var flags byte
	if a.leads {
		flags |= answerLeads
	}
	if a.committed {
		flags |= answerCommitted
	}
	b := binary.BigEndian.AppendUint64([]byte{answerVersion, a.kind, flags}, a.term)
	if a.kind != entryPresent {
		return b
	}
	b = binary.BigEndian.AppendUint64(b, a.entry.Term)
	b = append(b, byte(a.entry.Type), byte(len(a.entry.Extensions)))
	b = append(b, a.entry.Extensions...)
	return append(b, a.entry.Data...)
}

func decodeEntryAnswer(index uint64, b []byte) (entryAnswer, error) {
	if len(b) < answerHead || b[0] != answerVersion {
		return entryAnswer{}, fmt.Errorf("%w: response of %d bytes", errFrame, len(b))
	}
	a := entryAnswer{
		kind: b[1], leads: b[2]&answerLeads != 0, committed: b[2]&answerCommitted != 0,
		term: binary.BigEndian.Uint64(b[3:]),
	}
	if a.kind != entryPresent {
		return a, nil
	}
	b = b[answerHead:]
	if len(b) < answerEntry || len(b) < answerEntry+int(b[9]) {
		return entryAnswer{}, fmt.Errorf("%w: entry of %d bytes", errFrame, len(b))
	}
	a.entry = &raft.Log{Index: index, Term: binary.BigEndian.Uint64(b), Type: raft.LogType(b[8])}
	end := answerEntry + int(b[9])
	if end > answerEntry {
		a.entry.Extensions = b[answerEntry:end:end]
	}
	a.entry.Data = b[end:]
	return a, verifyChecksum(a.entry)
}

// findEntry returns the answer to another member that has lost an entry: from the log, or while
// this node repairs its own log from what is known of it.
func (n *Node) findEntry(index uint64) entryAnswer {
	n.mu.Lock()
	p, m, leads := n.parts, n.repairer, n.leads
	n.mu.Unlock()
	switch {
	case p != nil:
		return n.findEntryInLog(p, index, leads)
	case m != nil:
		return m.findEntry(index)
	default:
		return entryAnswer{}
	}
}

func (n *Node) findEntryInLog(p *nodeParts, index uint64, leads bool) entryAnswer {
	a := entryAnswer{term: p.raft.CurrentTerm(), committed: index <= p.raft.CommitIndex()}
	first, last, err := p.log.indexRange()
	if err != nil {
		return a
	}
	end, _ := p.lastEntry()
	// Only a leader's log says that there is no such entry, and only if it has led in this term all the time.
	a.leads = leads && p.raft.State() == raft.Leader && p.raft.CurrentTerm() == a.term
	switch {
	case index > end:
		a.kind = entryBeyondEnd
		return a
	case index < first || index > last:
		a.kind = entryCompacted
		return a
	}
	var l raft.Log
	if err = p.log.readEntry(index, &l); errors.Is(err, fault.ErrDamaged) {
		p.log.onFailure(err)
	}
	if err == nil {
		a.kind, a.entry = entryPresent, &l
	}
	return a
}

// askEntry asks some members for an entry, all at the same time. It returns the answers that
// come within statusTimeout.
func askEntry(ctx context.Context, c *client, peers []Peer, index uint64) []entryAnswer {
	return askPeers(ctx, c, peers, callEntry, binary.BigEndian.AppendUint64(nil, index),
		func(_ string, answer []byte) (entryAnswer, error) { return decodeEntryAnswer(index, answer) })
}
