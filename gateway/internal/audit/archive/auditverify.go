package archive

// This file verifies the audit log from its files alone.

import (
	"errors"
	"fmt"
	"io"

	"gongji/gateway/internal/fsm/auditlog"
	"gongji/internal/bilingual"
)

// What can be wrong with a log. Programs may rely on these words.
const (
	WrongFormat     = "format"     // a line of a file is damaged
	WrongRegion     = "region"     // of another region
	WrongNumber     = "number"     // a line is missing, stands twice or was moved
	WrongDigest     = "digest"     // a line was changed, or does not follow the one before
	WrongCheckpoint = "checkpoint" // a checkpoint says something else than the chain
	WrongSignature  = "signature"  // a checkpoint is not signed by the region
	WrongTail       = "tail"       // lines at the end are missing: a checkpoint covers them
	WrongUnsigned   = "unsigned"   // no checkpoint at all: nobody has signed any line
)

// AuditError names the first thing that is wrong.
type AuditError struct {
	File   string
	Row    int    // of the file, from 1
	Number uint64 // of the audit line
	What   string // one of the constants above
}

// Error says it in both languages.
func (e *AuditError) Error() string { return e.formatPlace() + e.explain().Join() }

// Describe returns the error in each language.
func (e *AuditError) Describe() bilingual.Text {
	return bilingual.Format("%s%s", "%s%s", e.formatPlace(), e.explain())
}

func (e *AuditError) formatPlace() string {
	return fmt.Sprintf("auditlog: %s, row %d, line number %d: %s: ", e.File, e.Row, e.Number, e.What)
}

func (e *AuditError) explain() bilingual.Text {
	words := map[string]bilingual.Text{
		WrongFormat:     {EN: "the file is corrupted at this position", ZH: "文件此处损坏"},
		WrongRegion:     {EN: "the file belongs to another region", ZH: "属于其他统筹区"},
		WrongNumber:     {EN: "a line is missing, duplicated or out of order", ZH: "记录缺失、重复或次序被改"},
		WrongDigest:     {EN: "a line was changed or removed", ZH: "记录被篡改或删除"},
		WrongCheckpoint: {EN: "a checkpoint does not match the lines", ZH: "检查点与记录不符"},
		WrongSignature:  {EN: "a checkpoint does not have a valid signature of the region", ZH: "检查点签名无效"},
		WrongTail:       {EN: "lines at the end were truncated", ZH: "末尾记录被截断"},
		WrongUnsigned:   {EN: "no signed checkpoint covers these lines", ZH: "没有检查点为这些记录签名"},
	}
	return words[e.What]
}

// AuditReport is what a log proves.
type AuditReport struct {
	Region      string
	First, Last uint64
	Digest      auditlog.Digest // of the last line
	Before      auditlog.Digest // of the line before the first
	Events      uint64          // that the lines stand for
	Checkpoints int
	Newest      *auditlog.Checkpoint // the last one
}

// TailLines is how many lines stand behind the newest checkpoint.
func (r *AuditReport) TailLines() uint64 {
	if r.Newest == nil {
		return r.Last + 1 - r.First
	}
	return r.Last - min(r.Last, r.Newest.Number)
}

// AuditVerifier checks files, one after the other in the order of their numbers, as one log.
type AuditVerifier struct {
	Hash auditlog.Hash
	// Check returns nil when the checkpoint's signature is the region's.
	Check func(*auditlog.Checkpoint) error
	// Line, if it is set, is called with each line that is good.
	Line func(*auditlog.Entry)

	report AuditReport
	begun  bool
	file   string
	row    int
}

// VerifyFile checks the next file. Errors: AuditError, those of r.
func (v *AuditVerifier) VerifyFile(name string, r io.Reader) error {
	v.file, v.row = name, 1
	f, err := NewAuditReader(r)
	if err != nil {
		return v.readError(err)
	}
	if err = v.verifyHeader(f.Header); err != nil {
		return err
	}
	for {
		item, more, err := f.Next()
		v.row = f.Row
		switch {
		case err != nil:
			return v.readError(err)
		case !more:
			return nil
		case item.Entry != nil:
			err = v.verifyEntry(item.Entry)
		default:
			err = v.verifyCheckpoint(item.Checkpoint)
		}
		if err != nil {
			return err
		}
	}
}

// End returns what was proven, once all files were checked. newest is a checkpoint that was kept elsewhere, or nil: a
// log that ends before it has lost lines. Errors: AuditError.
func (v *AuditVerifier) End(newest *auditlog.Checkpoint) (AuditReport, error) {
	if newest != nil {
		if err := v.verifyKept(newest); err != nil {
			return v.report, err
		}
	}
	switch {
	case v.report.Newest == nil:
		return v.report, v.errorOf(WrongUnsigned)
	case v.report.Newest.Number > v.report.Last:
		return v.report, v.errorOf(WrongTail)
	}
	return v.report, nil
}

func (v *AuditVerifier) readError(err error) error {
	if _, ok := errors.AsType[*FormatError](err); ok {
		return v.errorOf(WrongFormat)
	}
	return err
}

func (v *AuditVerifier) errorOf(what string) error {
	return &AuditError{v.file, v.row, v.report.Last + 1, what}
}

func (v *AuditVerifier) verifyHeader(h AuditHeader) error {
	if !v.begun {
		v.begun = true
		v.report = AuditReport{Region: h.Region, First: h.First, Last: h.First - 1, Digest: h.Before, Before: h.Before}
		if h.First == 1 && h.Before != (auditlog.Digest{}) {
			return v.errorOf(WrongDigest)
		}
		return nil
	}
	switch {
	case h.Region != v.report.Region:
		return v.errorOf(WrongRegion)
	case h.First != v.report.Last+1:
		return v.errorOf(WrongNumber)
	case h.Before != v.report.Digest:
		return v.errorOf(WrongDigest)
	}
	return nil
}

func (v *AuditVerifier) verifyEntry(e *auditlog.Entry) error {
	switch {
	case e.Number != v.report.Last+1:
		return v.errorOf(WrongNumber)
	case auditlog.ChainDigest(v.Hash, v.report.Digest, e.Number, &e.Line) != e.Digest:
		return v.errorOf(WrongDigest)
	}
	v.report.Last, v.report.Digest = e.Number, e.Digest
	v.report.Events += uint64(max(e.Line.Count, 0)) //nolint:gosec // not negative
	if v.Line != nil {
		v.Line(e)
	}
	return nil
}

// verifyCheckpoint checks one that stands in a file: behind its line, or at the end with lines missing before it.
func (v *AuditVerifier) verifyCheckpoint(p *auditlog.Checkpoint) error {
	if err := v.verifyCover(p, p.Number <= v.report.Last); err != nil {
		return err
	}
	v.report.Checkpoints++
	v.report.Newest = p
	return nil
}

// verifyCover checks that a checkpoint is this region's and signed, and that the log reaches its line; if exact, also
// that the chain has its digest there.
func (v *AuditVerifier) verifyCover(p *auditlog.Checkpoint, exact bool) error {
	switch {
	case p.Region != v.report.Region:
		return v.errorOf(WrongRegion)
	case v.Check(p) != nil:
		return v.errorOf(WrongSignature)
	case p.Number > v.report.Last:
		return v.errorOf(WrongTail)
	case exact && (p.Number < v.report.Last || p.Digest != v.report.Digest):
		return v.errorOf(WrongCheckpoint)
	}
	return nil
}

// verifyKept checks a checkpoint that was kept elsewhere against the end of the log.
func (v *AuditVerifier) verifyKept(p *auditlog.Checkpoint) error {
	if err := v.verifyCover(p, p.Number == v.report.Last); err != nil {
		return err
	}
	if v.report.Newest == nil && p.Number == v.report.Last {
		v.report.Newest = p
	}
	return nil
}
