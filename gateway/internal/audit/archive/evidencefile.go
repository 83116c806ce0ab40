package archive

// An archive of evidence is a file of lines: 64 hex digits, a blank, JSON. The digits are the digest over those of the
// line before and this line's JSON, so the digits of the last line stand for the whole file; the first line names those
// of the file before. The first line whose digits are wrong is the one that was changed.

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// evidenceFormat names the form of an archive, and stands before what its seal signs.
const evidenceFormat = "gongji-archive-v1"

// lineMax bounds one line: a parcel of 512 KiB in base64, its leaves and names.
const lineMax = 2 << 20

// lineDigits stand before each line's JSON.
const lineDigits = 2 * federation.HashSize

// ErrArchive: an archive is not good. The text names the file and the line.
var ErrArchive = errors.New("evidence: invalid archive")

func invalidf(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrArchive, fmt.Sprintf(format, args...))
}

var errLine = errors.New("was modified or corrupted")

// Names of the files in a folder of archives.
const (
	evidenceSuffix = ".archive"
	sealSuffix     = ".seal"
	indexSuffix    = ".index"
)

// EvidenceName is the file of an archive.
func EvidenceName(no uint64) string { return fmt.Sprintf("%08d%s", no, evidenceSuffix) }

// SealName is the file of an archive's seal.
func SealName(no uint64) string { return fmt.Sprintf("%08d%s", no, sealSuffix) }

func indexName(no uint64) string { return fmt.Sprintf("%08d%s", no, indexSuffix) }

// Kinds of lines.
const (
	lineHead     = "head"
	lineReceived = "received"
	lineSent     = "sent"
	lineReceipt  = "receipt"
	lineRequest  = "asked" // a platform's request; its peer is the region itself
	lineEnd      = "end"
)

// evidenceLine is the JSON of any line; what does not belong to its kind is left out.
type evidenceLine struct {
	Kind     string `json:"kind"`
	Format   string `json:"format,omitempty"` // head
	Region   string `json:"region,omitempty"`
	No       uint64 `json:"no,omitempty"`
	Previous string `json:"previous,omitempty"`

	Peer   federation.Region `json:"peer,omitempty"` // the others
	Epoch  uint64            `json:"epoch,omitempty"`
	Number uint64            `json:"number,omitempty"`
	At     *time.Time        `json:"at,omitempty"`

	Header    []byte        `json:"header,omitempty"`
	Signature []byte        `json:"signature,omitempty"`
	Leaves    []byte        `json:"leaves,omitempty"`
	Messages  []messageLine `json:"messages,omitempty"`

	Chain   []byte `json:"chain,omitempty"` // sent
	Body    []byte `json:"body,omitempty"`
	Persons []byte `json:"persons,omitempty"`

	From   uint64 `json:"from,omitempty"` // receipt; ByEpoch and ByNumber name the received parcel that brought it
	Forked bool   `json:"forked,omitempty"`

	ByEpoch  uint64 `json:"by_epoch,omitempty"`
	ByNumber uint64 `json:"by_number,omitempty"`

	Entries uint64 `json:"entries,omitempty"` // end

	Asked *evidence.Request `json:"asked,omitempty"`
}

// messageLine is one message that a peer signed. The persons' salt is left out, as in every proof for others.
type messageLine struct {
	Number  uint64 `json:"number"`
	Chain   []byte `json:"chain"`
	Salt    []byte `json:"salt"`
	Body    []byte `json:"body"`
	Persons []byte `json:"persons,omitempty"`
}

// evidenceWriter writes one archive, and makes its index meanwhile.
type evidenceWriter struct {
	out     *contentWriter
	hash    federation.Hash
	last    hashSum
	entries uint64
	index   indexBuilder
	line    bytes.Buffer
}

// newEvidenceWriter begins archive no of a region behind the one with the digest previous, zero for the first.
func newEvidenceWriter(
	out *contentWriter, h federation.Hash, region federation.Region, no uint64, previous hashSum,
) (*evidenceWriter, error) {
	w := &evidenceWriter{out: out, hash: h, index: indexBuilder{h: h}}
	return w, w.writeLine(&evidenceLine{
		Kind: lineHead, Format: evidenceFormat, Region: string(region), No: no, Previous: hex.EncodeToString(previous[:]),
	})
}

func (w *evidenceWriter) writeLine(l *evidenceLine) error {
	w.line.Reset()
	w.line.Write(make([]byte, lineDigits)) // filled in below
	w.line.WriteByte(' ')
	if err := json.NewEncoder(&w.line).Encode(l); err != nil {
		return err
	}
	raw := w.line.Bytes()
	w.last = w.hash(w.last[:], raw[lineDigits+1:len(raw)-1])
	hex.Encode(raw, w.last[:])
	w.index.addLine(l, w.out.position())
	_, err := w.out.Write(raw)
	return err
}

// addItem writes one record.
func (w *evidenceWriter) addItem(a *ledger.ArchiveItem) error {
	l := &evidenceLine{Peer: a.Peer, Epoch: a.Epoch, Number: a.Number}
	switch {
	case a.Received != nil:
		p := &a.Received.Parcel
		l.Kind, l.At, l.Header, l.Signature, l.Leaves = lineReceived, &a.Received.At, p.Header, p.Signature, p.Leaves
		l.Messages = make([]messageLine, len(p.Messages))
		for i := range p.Messages {
			m := &p.Messages[i]
			l.Messages[i] = messageLine{m.Number, m.Chain[:], m.Salt[:], m.Body, nonZero(&m.PersonsDigest)}
		}
	case a.Sent != nil:
		l.Kind, l.At, l.Chain, l.Body = lineSent, &a.Sent.At, a.Sent.Chain[:], a.Sent.Body
		if a.Sent.Persons != nil {
			l.Persons = nonZero(&a.Sent.Persons.Digest)
		}
	case a.Receipt != nil:
		r := a.Receipt
		l.Kind, l.At, l.From, l.Forked = lineReceipt, &r.At, r.From, r.Forked
		l.Header, l.Signature, l.ByEpoch, l.ByNumber = r.Header, r.Signature, r.Epoch, r.First
	case a.SignedRequest != nil:
		r := evidence.RequestOf(a.SignedRequest)
		l.Kind, l.Asked = lineRequest, &r
	}
	w.entries++
	return w.writeLine(l)
}

func nonZero(d *hashSum) []byte {
	if *d == (hashSum{}) {
		return nil
	}
	return d[:]
}

// writeEnd writes the last line. It returns how many records the file has, and its digest.
func (w *evidenceWriter) writeEnd() (uint64, hashSum, error) {
	err := w.writeLine(&evidenceLine{Kind: lineEnd, Entries: w.entries})
	return w.entries, w.last, errors.Join(err, w.out.endMember())
}

// scanLines visits the lines of a file in either form, numbered from 1.
func scanLines(in io.Reader, visit func(n uint64, raw []byte) error) error {
	scan := bufio.NewScanner(newContentReader(in))
	scan.Buffer(make([]byte, 64<<10), lineMax)
	n := uint64(0)
	for scan.Scan() {
		n++
		if err := visit(n, scan.Bytes()); err != nil {
			if errors.Is(scan.Err(), errCompressed) {
				return fmt.Errorf("%w: %w", err, errCompressed)
			}
			return err
		}
	}
	if err := scan.Err(); err != nil {
		return fmt.Errorf("%w: line %d: %w", ErrArchive, n+1, err)
	}
	return nil
}

// addLine is the digest of the file up to a line, behind that of the line before. Error: errLine if the line has other
// digits.
func addLine(h federation.Hash, last hashSum, raw []byte) (hashSum, error) {
	if len(raw) <= lineDigits {
		return last, errLine
	}
	digest := h(last[:], raw[lineDigits+1:])
	if hex.EncodeToString(digest[:]) != string(raw[:lineDigits]) {
		return last, errLine
	}
	return digest, nil
}

// fileDigest is the digest of a file, by its bytes alone: the caller compares it with the sealed one.
func fileDigest(in io.Reader, h federation.Hash) (hashSum, error) {
	var last hashSum
	err := scanLines(in, func(_ uint64, raw []byte) error {
		var err error
		last, err = addLine(h, last, raw)
		return err
	})
	return last, err
}

// readLines visits the lines of one file, whose digits are checked, and returns the digest and the number of records.
func readLines(
	in io.Reader, h federation.Hash, visit func(*evidenceLine) error,
) (hashSum, uint64, error) {
	var last hashSum
	var lines, entries uint64
	ended := false
	err := scanLines(in, func(n uint64, raw []byte) error {
		lines = n
		if ended {
			return invalidf("line %d comes after the end line", n)
		}
		l, err := parseLine(raw)
		if err == nil {
			last, err = addLine(h, last, raw)
		}
		switch {
		case err != nil:
			return fmt.Errorf("%w: line %d %w", ErrArchive, n, err)
		case (n == 1) != (l.Kind == lineHead):
			return invalidf("line %d is out of order", n)
		case l.Kind == lineEnd:
			if ended = true; l.Entries != entries {
				return invalidf("the end line counts %d records, but the file has %d", l.Entries, entries)
			}
			return nil
		case l.Kind != lineHead:
			entries++
		}
		if err = visit(l); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
		return nil
	})
	if err == nil && !ended {
		err = invalidf("the file is truncated after line %d", lines)
	}
	return last, entries, err
}

// parseLine reads a line in its one form; its digits are not checked.
func parseLine(raw []byte) (*evidenceLine, error) {
	l := new(evidenceLine)
	if len(raw) <= lineDigits || raw[lineDigits] != ' ' || !parseRow(raw[lineDigits+1:], l) {
		return nil, errLine
	}
	return l, nil
}

func (l *evidenceLine) timestamp() time.Time {
	if l.At == nil {
		return time.Time{}
	}
	return *l.At
}

// digestFrom reads a digest; an empty one is zero.
func digestFrom(b []byte) (hashSum, bool) {
	var out hashSum
	return out, len(b) == 0 || len(b) == len(out) && copy(out[:], b) == len(out)
}

// sentMessage makes the state's record of a message of this region again; of the persons there is only the digest.
func (l *evidenceLine) sentMessage() (*ledger.OutMessage, error) {
	chain, good := digestFrom(l.Chain)
	persons, known := digestFrom(l.Persons)
	if !good || !known {
		return nil, invalidf("message %d to %s is malformed", l.Number, l.Peer)
	}
	m := &ledger.OutMessage{Chain: chain, Body: l.Body, At: l.timestamp()}
	if persons != (hashSum{}) {
		m.Persons = &ledger.PersonBundle{Digest: persons}
	}
	return m, nil
}

// receivedParcel makes the state's record of a parcel that a peer signed again, without the salts of persons.
func (l *evidenceLine) receivedParcel() (*ledger.Evidence, error) {
	e := &ledger.Evidence{At: l.timestamp(), Parcel: ledger.Parcel{
		Epoch: l.Epoch, Header: l.Header, Signature: l.Signature, Leaves: l.Leaves,
	}}
	for _, m := range l.Messages {
		chain, good := digestFrom(m.Chain)
		persons, known := digestFrom(m.Persons)
		if !good || !known || len(m.Salt) != federation.SaltSize {
			return nil, invalidf("message %d from %s is malformed", m.Number, l.Peer)
		}
		e.Parcel.Messages = append(e.Parcel.Messages, ledger.InMessage{
			Number: m.Number, Chain: chain, Salt: [federation.SaltSize]byte(m.Salt), Body: m.Body, PersonsDigest: persons,
		})
	}
	return e, nil
}

// receipt makes the state's record of a receipt again.
func (l *evidenceLine) receipt() *ledger.Receipt {
	return &ledger.Receipt{
		At: l.timestamp(), From: l.From, Header: l.Header, Signature: l.Signature, Epoch: l.ByEpoch, First: l.ByNumber,
		Forked: l.Forked,
	}
}

// Seal is the region's signature under an archive, as it stands in a file beside it.
type Seal struct {
	Region    string    `json:"region"`
	No        uint64    `json:"no"`
	Entries   uint64    `json:"entries"`
	Digest    string    `json:"digest"`
	Time      time.Time `json:"time"`
	KeyID     string    `json:"key_id"`
	Signature []byte    `json:"signature"`
}

// sealMessage is what the leader signs.
func sealMessage(region federation.Region, no, entries uint64, digest hashSum, at time.Time) []byte {
	b := append([]byte(evidenceFormat+"\x00"), region...)
	b = binary.BigEndian.AppendUint64(b, no)
	b = binary.BigEndian.AppendUint64(b, entries)
	b = append(b, digest[:]...)
	return binary.BigEndian.AppendUint64(b, uint64(at.UnixMicro())) //nolint:gosec // after 1970
}

// errNotExact has the advice for a signed file that is not in its one valid form.
var errNotExact = bilingual.Errorf(
	"is malformed: copy the original again, and do not reformat it or change its line endings",
	"文件格式有误：请重新复制原文件，不要改动格式或换行符")

// DecodeSeal reads a seal in its one form. Error: ErrArchive.
func DecodeSeal(data []byte) (*Seal, error) {
	s := new(Seal)
	if n := len(data) - 1; n < 0 || data[n] != '\n' || !parseRow(data[:n], s) {
		return nil, fmt.Errorf("%w: the seal file %w", ErrArchive, errNotExact)
	}
	return s, nil
}
