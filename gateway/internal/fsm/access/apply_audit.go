package access

// This file writes the audit log: lines in the state, each with a digest that covers all lines before it, and signed
// checkpoints. Lines are deleted once a file has them.

import (
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/record"
)

// Names under state.KeyAudit.
const (
	auditHeadKey       = "h"
	auditLineKey       = "l" // and the number
	auditCheckpointKey = "c" // and the number
)

// DirectSuffix follows the node's name in a WriteAudit that does not come from the node's audit writer.
const DirectSuffix = "/operators"

// auditBatchesMax bounds the nodes whose newest batch is stored: more than a region ever has, replaced ones included.
const auditBatchesMax = 64

// How many lines one command deletes. A DropAudit deletes a whole file, so that the next one begins behind it for every
// node, whoever leads; nearly all have a tenth of these lines.
const (
	forgetAuditMax = 4096
	dropAuditMax   = 16 * 4096
)

func auditKey(name string, number uint64) []byte {
	return binary.BigEndian.AppendUint64(state.Key(state.KeyAudit, name), number)
}

func (x *Office) auditHead() *AuditHead {
	h := x.audit.Get(auditHeadKey)
	if h == nil {
		h = &AuditHead{}
	}
	return h
}

// WriteAudit appends lines to the audit log. Each command calls it for its own lines, so that a change and its line are
// in one entry.
func (x *Office) WriteAudit(now time.Time, lines ...auditlog.Line) {
	for i := range lines {
		x.uncounted = append(x.uncounted, lines[i].Event)
	}
	x.chainLines(now, lines)
}

// TakeUncounted returns the event of each line that was written since the last call, for the metrics. It leaves out the
// batches of a node's audit writer, because that node counted their events when it saw them.
func (x *Office) TakeUncounted() []string {
	events := x.uncounted
	x.uncounted = nil
	return events
}

func (x *Office) chainLines(now time.Time, lines []auditlog.Line) {
	if len(lines) == 0 {
		return
	}
	h := x.auditHead()
	for _, l := range lines {
		l = l.Truncate()
		l.At, l.Count = now, max(l.Count, 1)
		h.Number++
		h.Digest = auditlog.ChainDigest(x.hash, h.Digest, h.Number, &l)
		x.Set(auditKey(auditLineKey, h.Number), record.Encode(&auditlog.Entry{Number: h.Number, Digest: h.Digest, Line: l}))
	}
	x.audit.Put(auditHeadKey, h)
}

// WriteAuditBatch writes a batch of lines from a node; the same batch again changes nothing.
func (x *Office) WriteAuditBatch(now time.Time, c *WriteAudit) state.Outcome {
	h := x.auditHead()
	at := slices.IndexFunc(h.Batches, func(b AuditBatch) bool { return b.Node == c.Node })
	if at >= 0 && h.Batches[at].Batch == c.Batch {
		return state.Outcome{Replay: true}
	}
	if at >= 0 {
		h.Batches = slices.Delete(h.Batches, at, at+1)
	}
	if len(h.Batches) >= auditBatchesMax {
		h.Batches = slices.Delete(h.Batches, 0, 1) // the node that has been silent longest
	}
	h.Batches = append(h.Batches, AuditBatch{c.Node, c.Batch})
	x.audit.Put(auditHeadKey, h)
	if strings.HasSuffix(c.Node, DirectSuffix) {
		x.WriteAudit(now, c.Lines...)
	} else {
		x.chainLines(now, c.Lines)
	}
	return state.Outcome{}
}

// KeepCheckpoint stores a checkpoint that is newer than all before and agrees with the chain.
func (x *Office) KeepCheckpoint(_ time.Time, c *KeepCheckpoint) state.Outcome {
	h, p := x.auditHead(), &c.Checkpoint
	e := x.auditEntry(p.Number)
	if e == nil || p.Number <= h.Checkpointed || e.Digest != p.Digest || p.Region != x.self {
		return state.Refuse(code.WrongState)
	}
	h.Checkpointed = p.Number
	x.audit.Put(auditHeadKey, h)
	x.Set(auditKey(auditCheckpointKey, p.Number), record.Encode(p))
	return state.Outcome{}
}

// auditEntry reads a line; nil when it is not in the state.
func (x *Office) auditEntry(number uint64) *auditlog.Entry {
	data, ok := x.Get(auditKey(auditLineKey, number))
	if !ok {
		return nil
	}
	e := new(auditlog.Entry)
	if err := record.Decode(data, e); err != nil {
		x.Fail(err)
		return nil
	}
	return e
}

// ForgetAudit does what earlier versions asked for: the file on the leader's disk was enough.
func (x *Office) ForgetAudit(_ time.Time, c *ForgetAudit) state.Outcome {
	h := x.auditHead()
	if c.Through <= h.Forgotten {
		return state.Outcome{Replay: true}
	}
	e := x.auditEntry(c.Through)
	if e == nil || e.Digest != c.Digest || c.Through >= h.Checkpointed || c.Through-h.Forgotten > forgetAuditMax {
		return state.Refuse(code.WrongState)
	}
	x.deleteAudit(h, e)
	return state.Outcome{}
}

// DropAudit deletes the lines of a file that enough nodes have. Lines that no checkpoint covers stay.
func (x *Office) DropAudit(_ time.Time, c *DropAudit) state.Outcome {
	h, e := x.auditHead(), x.auditEntry(c.Through)
	if e == nil || c.Through >= h.Checkpointed || c.Through-h.Forgotten > dropAuditMax ||
		x.CountFiles(state.KeyAudit, c.Through) < c.Need {
		return state.Refuse(code.WrongState)
	}
	x.deleteAudit(h, e)
	return state.Outcome{}
}

// deleteAudit deletes all lines up to one, and their checkpoints.
func (x *Office) deleteAudit(h *AuditHead, last *auditlog.Entry) {
	for n := h.Forgotten + 1; n <= last.Number; n++ {
		x.Delete(auditKey(auditLineKey, n))
		key := auditKey(auditCheckpointKey, n)
		if _, signed := x.Get(key); signed {
			x.Delete(key)
		}
	}
	h.Forgotten, h.Before = last.Number, last.Digest
	x.audit.Put(auditHeadKey, h)
}
