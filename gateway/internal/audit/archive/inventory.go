package archive

// This file says which files belong to a state, for backups. Names are not enough: a region that was restored uses
// them again for other content.

import (
	"encoding/hex"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// The kinds of archives. They name the folders below a node's data folder, if the configuration names no others.
const (
	KindEvidence = "evidence"
	KindAudit    = "audit"
)

// Identity is the place of a file in its region's history.
type Identity struct {
	Digest string `json:"digest,omitempty"` // of its last line, or of the seal of payments
	Before string `json:"before,omitempty"` // in the audit log: of the line before its first
}

// Identify reads a file, named as kind/name, and checks the digests of its lines, but no signature. Errors: ErrArchive,
// AuditError, those of in.
func Identify(name string, in io.Reader, h federation.Hash) (Identity, error) {
	if path.Dir(name) == KindPayments {
		return identifyPaymentFile(in, h)
	}
	if path.Dir(name) == KindEvidence {
		last, _, err := readLines(in, h, func(*evidenceLine) error { return nil })
		return Identity{Digest: hex.EncodeToString(last[:])}, err
	}
	var start strings.Builder // what was read for the header, which the verifier reads again
	r, err := NewAuditReader(io.TeeReader(in, &start))
	if err != nil {
		return Identity{}, err
	}
	v := AuditVerifier{Hash: auditlog.Hash(h), Check: func(*auditlog.Checkpoint) error { return nil }}
	err = v.VerifyFile(name, io.MultiReader(strings.NewReader(start.String()), in))
	return Identity{hex.EncodeToString(v.report.Digest[:]), hex.EncodeToString(r.Header.Before[:])}, err
}

// Companions returns the names of what stands beside a file. A node makes them again if they are missing.
func Companions(name string) []string {
	if number, ok := strings.CutSuffix(name, evidenceSuffix); ok {
		return []string{number + sealSuffix, number + indexSuffix}
	}
	return nil
}

// Finder looks for the file kind/name with a digest; with any, if that is empty.
type Finder func(name, digest string) (Identity, bool)

// FindFiles asks find for every closed file of a state, and returns what is missing: neither found, nor whole in the
// state. names are all that find may have, since a state does not know the files of audit lines that have left it.
// Archives that the state or a later order has deleted are not needed. That order may be nil.
func FindFiles(v ledger.View, later *DeletionOrder, names []string, find Finder) ([]string, error) {
	d, err := v.Deletion()
	if err != nil {
		return nil, err
	}
	deleted := d.Through.Max(later.Marks())
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return IsDeleted(name, deleted) })
	var missing []string
	err = v.Archives(deleted.Evidence+1, func(a *ledger.ArchiveRecord) bool {
		if !a.IsSealed() {
			return false
		}
		name := path.Join(KindEvidence, EvidenceName(a.No))
		if _, ok := find(name, hex.EncodeToString(a.Digest[:])); !ok && (a.Gone || a.Dropping) {
			missing = append(missing, name)
		}
		return true
	})
	if err != nil {
		return nil, err
	}
	lacking, err := findPaymentFiles(v, find)
	if err != nil {
		return nil, err
	}
	optional := deleted.Max(ledger.ArchiveMarks{Payments: d.Offloaded})
	missing = append(missing, slices.DeleteFunc(lacking, func(name string) bool { return IsDeleted(name, optional) })...)
	head, err := v.AuditHead()
	if err != nil {
		return nil, err
	}
	line := findDroppedLines(head.Forgotten, hex.EncodeToString(head.Before[:]), names, find)
	if line > deleted.Audit {
		missing = append(missing, fmt.Sprintf("%s/ (the file with line %d)", KindAudit, line))
	}
	s := auditSeries{lines: AuditLines}
	for first := head.Forgotten + 1; ; {
		last, err := s.lastLine(v, first, head.Checkpointed)
		if err != nil || last == nil {
			return missing, err
		}
		find(path.Join(KindAudit, auditName(first)), hex.EncodeToString(last.Digest[:]))
		first = last.Number + 1
	}
}

// findDroppedLines follows the digests from the last line that has left the state back to the first of all. It returns
// the line at which they break off, or 0.
func findDroppedLines(last uint64, digest string, names []string, find Finder) uint64 {
	var passed []string
	for _, name := range slices.Backward(lists.Distinct(names)) {
		var first uint64
		_, err := fmt.Sscanf(name, KindAudit+"/audit-%d.jsonl", &first)
		if err != nil || first == 0 || first > last || path.Base(name) != auditName(first) {
			continue
		}
		passed = append(passed, name)
		if found, ok := find(name, digest); ok {
			last, digest, passed = first-1, found.Before, nil
		}
	}
	for _, name := range passed { // files before a gap are worth keeping, though nothing ties them to the state
		find(name, "")
	}
	return last
}
