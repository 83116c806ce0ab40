package archive

// This file closes files of the audit log. The region's checkpoints are their seals (package auditwriter makes them): a
// file has at least a number of lines and ends with the next checkpoint, so that it is signed to its last line. If
// nothing could be signed for long, it ends without one after filesMax times as many lines: the next files continue its
// digests, and the first checkpoint behind signs them all.

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// AuditLines is the least number of lines in a file of the audit log.
const AuditLines = 4096

// filesMax bounds the lines of one file, in the least numbers of lines. access.DropAudit takes as many out at once.
const filesMax = 16

// auditSeries is the series of the files of the audit log. The number of a file is that of its last line.
type auditSeries struct {
	Deps

	lines uint64
}

// NewAudit makes the Archivist of the audit log. Its files have at least so many lines, AuditLines mostly.
func NewAudit(d Deps, lines uint64) (*Archivist, error) {
	return newArchivist(d, &auditSeries{d, max(lines, 1)})
}

// auditName names a file by its first line; the names sort as the numbers do.
func auditName(first uint64) string { return fmt.Sprintf("audit-%016d.jsonl", first) }

// closeNext has nothing to do: a checkpoint closes the file.
func (*auditSeries) closeNext(context.Context, *os.Root) error { return nil }

func (s *auditSeries) visitFiles(v ledger.View, behind uint64, visit func(*file) bool) error {
	head, err := v.AuditHead()
	if err != nil {
		return err
	}
	if behind < head.Forgotten {
		// The state does not know which files these lines are in: the first of them stands for all.
		if !visit(&file{name: auditName(behind + 1), number: head.Forgotten, gone: true}) {
			return nil
		}
		behind = head.Forgotten
	}
	for {
		last, err := s.lastLine(v, behind+1, head.Checkpointed)
		if err != nil || last == nil || !visit(s.fileOf(behind+1, last)) {
			return err
		}
		behind = last.Number
	}
}

// lastLine returns the last line of the file that begins with a line; nil while it is not closed. Where it ends depends
// on the checkpoints alone, and none is ever added before a newer one: so every node ends it at the same line. The
// newest checkpoint stays in the state, and so does the file that it ends.
func (s *auditSeries) lastLine(v ledger.View, first, newest uint64) (*auditlog.Entry, error) {
	var end uint64
	err := v.AuditCheckpoints(first+s.lines-1, func(p *auditlog.Checkpoint) bool {
		end = min(p.Number, first+filesMax*s.lines-1)
		return false
	})
	if err != nil || end == 0 || end >= newest {
		return nil, err
	}
	var last *auditlog.Entry
	err = v.AuditLines(end, func(e *auditlog.Entry) bool {
		last = e
		return false
	})
	return last, err
}

func (s *auditSeries) fileOf(first uint64, last *auditlog.Entry) *file {
	write := func(out io.Writer) error {
		return s.readState(func(v ledger.View) error { return WriteAudit(out, string(s.Region), v, first, last.Number) })
	}
	return &file{
		name: auditName(first), mode: 0o600, number: last.Number, closed: last.Line.At, whole: true,
		write: func(_ context.Context, out io.Writer) error {
			content := newContentWriter(out)
			return errors.Join(write(content), content.endMember())
		},
		isGood: func(in io.Reader) (bool, error) {
			var want bytes.Buffer
			if err := write(&want); err != nil {
				return false, err
			}
			have, err := io.ReadAll(io.LimitReader(newContentReader(in), int64(want.Len())+1))
			return err == nil && bytes.Equal(have, want.Bytes()), nil
		},
	}
}

// WriteAudit writes lines that the state has as a file, from one number to another, each checkpoint behind its line.
func WriteAudit(out io.Writer, region string, v ledger.View, first, last uint64) error {
	head, err := v.AuditHead()
	if err != nil {
		return err
	}
	h := AuditHeader{Region: region, First: first, Before: head.Before}
	if first > head.Forgotten+1 {
		if err = v.AuditLines(first-1, func(e *auditlog.Entry) bool {
			h.Before = e.Digest
			return false
		}); err != nil {
			return err
		}
	}
	points := map[uint64]*auditlog.Checkpoint{}
	if err = v.AuditCheckpoints(first, func(p *auditlog.Checkpoint) bool {
		points[p.Number] = p
		return p.Number < last
	}); err != nil {
		return err
	}
	buffer := bufio.NewWriter(out)
	rows := json.NewEncoder(buffer)
	if err = rows.Encode(headerRowOf(h)); err != nil {
		return err
	}
	next := first
	failed := v.AuditLines(first, func(e *auditlog.Entry) bool {
		if e.Number != next || e.Number > last {
			return false
		}
		next++
		err = rows.Encode(entryRowOf(e))
		if p := points[e.Number]; p != nil && err == nil {
			err = rows.Encode(checkpointRowOf(p))
		}
		return err == nil
	})
	if err = errors.Join(failed, err); err == nil && next <= last {
		err = errDropped
	}
	return errors.Join(err, buffer.Flush())
}

func (*auditSeries) confirmations(v ledger.View) (map[string]uint64, error) { return v.AuditNodes() }

func (s *auditSeries) confirm(through uint64) state.Command {
	return &access.ConfirmAudit{Node: s.Node, Through: through}
}

func (*auditSeries) drop(number uint64, need int) state.Command {
	return &access.DropAudit{Through: number, Need: need}
}
