package archive

// This file defines the signed order by which two officers delete expired archives. Each folder of archives and
// each backup store has a copy. It shows an auditor where the remaining chain begins, and it survives a restore.

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

// DeletionName is the name of the newest order in a folder of archives.
const DeletionName = "deletion.json"

const deletionContext = "gongji-deletion-v1\x00"

// ErrDeletion means that an order is not valid, or does not match its folder.
var ErrDeletion = bilingual.Errorf("the check of the deletion order failed", "删除指令核对未通过")

// DeletionOrder says that the archives up to certain numbers were deleted, and who approved that.
type DeletionOrder struct {
	Region    string        `json:"region"`
	Ordered   time.Time     `json:"ordered"`
	Before    time.Time     `json:"before"`
	Officers  [2]string     `json:"officers"`
	Evidence  DeletedSeries `json:"evidence"`
	Audit     DeletedSeries `json:"audit"`
	Payments  DeletedSeries `json:"payments"`
	Signed    time.Time     `json:"signed"`
	KeyID     string        `json:"key_id"`
	Signature []byte        `json:"signature"`
}

// DeletedSeries is the last deleted archive of a series, or the last deleted line of the audit log.
type DeletedSeries struct {
	Through uint64 `json:"through"`
	Digest  string `json:"digest"`
}

// NewDeletionOrder converts the order of a state.
func NewDeletionOrder(region string, d *ledger.Deletion) *DeletionOrder {
	return &DeletionOrder{
		Region: region, Ordered: d.Ordered.UTC(), Before: d.Before.UTC(), Officers: [2]string{d.Operator, d.Second},
		Evidence: DeletedSeries{d.Through.Evidence, hex.EncodeToString(d.EvidenceDigest[:])},
		Audit:    DeletedSeries{d.Through.Audit, hex.EncodeToString(d.AuditDigest[:])},
		Payments: DeletedSeries{d.Through.Payments, hex.EncodeToString(d.PaymentsDigest[:])},
		Signed:   d.Signed.UTC(), KeyID: d.KeyID, Signature: d.Signature,
	}
}

// Marks returns what the order deletes. A nil order deletes nothing.
func (o *DeletionOrder) Marks() ledger.ArchiveMarks {
	if o == nil {
		return ledger.ArchiveMarks{}
	}
	return ledger.ArchiveMarks{Evidence: o.Evidence.Through, Audit: o.Audit.Through, Payments: o.Payments.Through}
}

// Repeat returns the command that applies the order to a restored state.
func (o *DeletionOrder) Repeat() *ledger.OrderDeletion {
	c := &ledger.OrderDeletion{
		Before: o.Before, Through: o.Marks(), Operator: o.Officers[0], Second: o.Officers[1], Ordered: o.Ordered,
	}
	parseDigest(o.Audit.Digest, &c.AuditDigest)
	return c
}

// Encode returns the content of the order's file.
func (o *DeletionOrder) Encode() []byte {
	data, _ := json.Marshal(o) //nolint:errchkjson // it has only strings, numbers and times of this century
	return append(data, '\n')
}

// Message returns what the region signs.
func (o *DeletionOrder) Message() []byte {
	unsigned := *o
	unsigned.KeyID, unsigned.Signature = "", nil
	return append([]byte(deletionContext), unsigned.Encode()...)
}

// Verify checks the signature with the newest of some directories that lists the key. They come newest first, and may
// be nil. Error: ErrDeletion.
func (o *DeletionOrder) Verify(s federation.Sealer, directories ...*federation.Directory) error {
	for _, d := range directories {
		if d == nil {
			continue
		}
		key, listed := d.Key(federation.Region(o.Region), o.KeyID)
		if !listed {
			continue
		}
		if key.Use == federation.UseSign && !key.Revoked && key.ValidAt(o.Signed) &&
			s.Verify(key.Public, o.Message(), o.Signature) == nil {
			return nil
		}
		break
	}
	return bilingual.Errorf("%w: it has no valid signature by a trusted key %q of region %s",
		"缺少本统筹区可信密钥的有效签名", ErrDeletion, o.KeyID, o.Region)
}

// CheckStart checks that a folder begins where the deletion of its series ends. first is its first archive or line, and
// previous is the digest that this one continues. A node that has not removed its files yet begins earlier.
func (s DeletedSeries) CheckStart(first uint64, previous string) error {
	switch {
	case first > s.Through+1:
		return bilingual.Errorf(
			"%w: numbers %d to %d are missing and were not deleted by an order: copy them from another node or a backup",
			"第 %[2]d 至 %[3]d 号缺失且不在删除指令之内：请从其他节点或备份复制", ErrDeletion, s.Through+1, first-1)
	case first == s.Through+1 && s.Through > 0 && previous != s.Digest:
		return bilingual.Errorf("%w: number %d does not continue the deleted chain", "第 %[2]d 号与已删除的链不衔接",
			ErrDeletion, first)
	}
	return nil
}

// DecodeDeletion reads what Encode has written. Error: ErrDeletion.
func DecodeDeletion(data []byte) (*DeletionOrder, error) {
	o := new(DeletionOrder)
	if !parseRow(bytes.TrimSpace(data), o) {
		return nil, fmt.Errorf("%w: %s %w", ErrDeletion, DeletionName, errNotExact)
	}
	return o, nil
}

// ReadDeletion returns the order in a folder without checking its signature, or nil if the folder has none.
func ReadDeletion(dir string) (*DeletionOrder, error) {
	data, err := textfile.Read(filepath.Join(dir, DeletionName), textfile.SmallMax)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil //nolint:nilnil // most folders have no order
	}
	if err != nil {
		return nil, err
	}
	return DecodeDeletion(data)
}

// Save writes the order into a folder, unless it is already there.
func (o *DeletionOrder) Save(dir string) error {
	if there, _ := ReadDeletion(dir); there != nil && bytes.Equal(there.Encode(), o.Encode()) {
		return nil
	}
	if err := os.MkdirAll(dir, folderMode); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	return errors.Join(writeBytes(root, DeletionName, o.Encode()), root.Close())
}

// numberedPattern matches an archive, the files beside it, and its unfinished or damaged copies.
var numberedPattern = regexp.MustCompile(`^(?:audit-|payments-)?(\d{8,16})\.`)

func markOf(kind string, m ledger.ArchiveMarks) uint64 {
	return map[string]uint64{KindEvidence: m.Evidence, KindAudit: m.Audit, KindPayments: m.Payments}[kind]
}

// IsDeleted reports whether a file, named as kind/name, belongs to an archive up to the marks.
func IsDeleted(name string, through ledger.ArchiveMarks) bool {
	found := numberedPattern.FindStringSubmatch(path.Base(name))
	if found == nil {
		return false
	}
	number, err := strconv.ParseUint(found[1], 10, 64)
	return err == nil && number > 0 && number <= markOf(path.Dir(name), through)
}

// FindExpiredAudit extends an order by the files of the audit log that end before its time, and whose lines are no
// longer in the state. It decides by the first line of the next file, so one file always remains.
func FindExpiredAudit(dir string, forgotten uint64, c *ledger.OrderDeletion) error {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		var first uint64
		if _, err = fmt.Sscanf(e.Name(), "audit-%d", &first); err != nil || e.Name() != auditName(first) ||
			first <= c.Through.Audit+1 {
			continue
		}
		h, at, failed := readAuditStart(filepath.Join(dir, e.Name()))
		if failed != nil {
			return fmt.Errorf("%s: %w", e.Name(), failed)
		}
		if h.First != first || first-1 > forgotten || !at.Before(c.Before) {
			break
		}
		c.Through.Audit, c.AuditDigest = first-1, h.Before
	}
	return nil
}

func readAuditStart(name string) (AuditHeader, time.Time, error) {
	in, err := os.Open(filepath.Clean(name))
	if err != nil {
		return AuditHeader{}, time.Time{}, err
	}
	defer in.Close() //nolint:errcheck // it is only read
	r, err := NewAuditReader(in)
	if err != nil {
		return AuditHeader{}, time.Time{}, err
	}
	item, _, err := r.Next()
	if item.Entry == nil {
		return AuditHeader{}, time.Time{}, errors.Join(err, &FormatError{r.Row})
	}
	return r.Header, item.Entry.Line.At, nil
}
