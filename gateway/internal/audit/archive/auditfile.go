package archive

// This file writes and reads files of the audit log, which anybody with the federation's directory can verify without
// the gateway (R-28; GB/T 22239-2019, audit of security). A file is one JSON document a line: a header, then entries in
// the order of their numbers, each checkpoint behind the entry that it covers. The same entries and checkpoints give
// the same bytes.

import (
	"bufio"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"gongji/gateway/internal/fsm/auditlog"
)

const auditVersion = 1

// rowMax is how long one line of a file may be: a Line at all its bounds, with every byte escaped, is shorter.
const rowMax = 64 << 10

// AuditHeader begins a file.
type AuditHeader struct {
	Region string
	First  uint64          // number of the first entry
	Before auditlog.Digest // digest of the entry before it; zeros before the first of all
}

type headerRow struct {
	Version int    `json:"gongji_audit"`
	Region  string `json:"region"`
	First   uint64 `json:"first"`
	Before  string `json:"before"`
}

type auditRow struct {
	Entry      *entryRow      `json:"entry,omitempty"`
	Checkpoint *checkpointRow `json:"checkpoint,omitempty"`
}

type entryRow struct {
	Number   uint64          `json:"number"`
	At       time.Time       `json:"at"`
	SeenAt   time.Time       `json:"noted"`
	Node     string          `json:"node"`
	Event    string          `json:"event"`
	Operator string          `json:"operator,omitempty"`
	Object   string          `json:"object,omitempty"`
	Result   string          `json:"result,omitempty"`
	Count    int             `json:"count"`
	Attrs    []auditlog.Attr `json:"attrs,omitempty"`
	Digest   string          `json:"digest"`
}

type checkpointRow struct {
	Region    string    `json:"region"`
	Number    uint64    `json:"number"`
	Digest    string    `json:"digest"`
	At        time.Time `json:"at"`
	KeyID     string    `json:"key_id"`
	Signature []byte    `json:"signature"`
}

func headerRowOf(h AuditHeader) headerRow {
	return headerRow{auditVersion, h.Region, h.First, hex.EncodeToString(h.Before[:])}
}

func entryRowOf(e *auditlog.Entry) auditRow {
	l := &e.Line
	return auditRow{Entry: &entryRow{
		e.Number, l.At, l.SeenAt, l.Node, l.Event, l.Operator, l.Object, l.Result, l.Count, l.Attrs,
		hex.EncodeToString(e.Digest[:]),
	}}
}

func checkpointRowOf(p *auditlog.Checkpoint) auditRow {
	return auditRow{Checkpoint: &checkpointRow{
		p.Region, p.Number, hex.EncodeToString(p.Digest[:]), p.At, p.KeyID, p.Signature,
	}}
}

func (r *entryRow) toEntry() (*auditlog.Entry, bool) {
	e := &auditlog.Entry{Number: r.Number, Line: auditlog.Line{
		At: r.At, SeenAt: r.SeenAt, Node: r.Node, Event: r.Event, Operator: r.Operator, Object: r.Object, Result: r.Result,
		Count: r.Count, Attrs: r.Attrs,
	}}
	return e, parseDigest(r.Digest, &e.Digest)
}

func (r *checkpointRow) toCheckpoint() (*auditlog.Checkpoint, bool) {
	p := &auditlog.Checkpoint{Region: r.Region, Number: r.Number, At: r.At, KeyID: r.KeyID, Signature: r.Signature}
	return p, parseDigest(r.Digest, &p.Digest)
}

func parseDigest(text string, into *auditlog.Digest) bool {
	raw, err := hex.DecodeString(text)
	return err == nil && len(raw) == len(into) && copy(into[:], raw) == len(into)
}

// AuditItem is one line of a file behind the header: an entry or a checkpoint.
type AuditItem struct {
	Entry      *auditlog.Entry
	Checkpoint *auditlog.Checkpoint
}

// AuditReader reads a file, strictly: each line must be the bytes that are written for its values.
type AuditReader struct {
	Header AuditHeader
	Row    int // of the file, from 1, that was read last
	scan   *bufio.Scanner
}

// NewAuditReader reads the header of a file, which may be compressed. Errors: FormatError, those of r.
func NewAuditReader(r io.Reader) (*AuditReader, error) {
	out := &AuditReader{scan: bufio.NewScanner(newContentReader(r))}
	out.scan.Buffer(nil, rowMax)
	var h headerRow
	more, err := out.readRow(&h)
	if err != nil {
		return nil, err
	}
	out.Header = AuditHeader{Region: h.Region, First: h.First}
	if !more || h.Version != auditVersion || h.First == 0 || !parseDigest(h.Before, &out.Header.Before) {
		return nil, &FormatError{1}
	}
	return out, nil
}

// Next reads the next line; false at the end of the file. Errors: FormatError, those of the file.
func (r *AuditReader) Next() (AuditItem, bool, error) {
	var row auditRow
	more, err := r.readRow(&row)
	if err != nil || !more {
		return AuditItem{}, false, err
	}
	var item AuditItem
	good := false
	switch {
	case row.Entry != nil && row.Checkpoint == nil:
		item.Entry, good = row.Entry.toEntry()
	case row.Checkpoint != nil && row.Entry == nil:
		item.Checkpoint, good = row.Checkpoint.toCheckpoint()
	}
	if !good {
		return AuditItem{}, false, &FormatError{r.Row}
	}
	return item, true, nil
}

func (r *AuditReader) readRow(into any) (bool, error) {
	r.Row++
	if !r.scan.Scan() {
		if err := r.scan.Err(); errors.Is(err, errCompressed) {
			return false, &FormatError{r.Row}
		} else if err != nil {
			return false, fmt.Errorf("auditlog: row %d: %w", r.Row, err)
		}
		return false, nil
	}
	if !parseRow(r.scan.Bytes(), into) {
		return false, &FormatError{r.Row}
	}
	return true, nil
}

// FormatError is a line of a file that the gateway does not write.
type FormatError struct{ Row int }

// Error names the line.
func (e *FormatError) Error() string {
	return fmt.Sprintf("auditlog: line %d of the file is corrupted, truncated or in the wrong format", e.Row)
}

// EncodeCheckpoint writes a checkpoint that is kept alone, outside of any file of lines.
func EncodeCheckpoint(p *auditlog.Checkpoint) []byte {
	data, err := json.Marshal(checkpointRowOf(p))
	if err != nil { // strings, numbers and a time of this century: cannot be
		return nil
	}
	return append(data, '\n')
}

// DecodeCheckpoint reads what EncodeCheckpoint wrote. Errors: FormatError.
func DecodeCheckpoint(data []byte) (*auditlog.Checkpoint, error) {
	var row auditRow
	if json.Unmarshal(data, &row) == nil && row.Checkpoint != nil && row.Entry == nil {
		if p, ok := row.Checkpoint.toCheckpoint(); ok {
			return p, nil
		}
	}
	return nil, &FormatError{1}
}
