package keyfile

// This file keeps the journal of everything that was done to a ring. Each line has the digest of the one before, so
// that none can be taken out unnoticed.

import (
	"bytes"
	"crypto/subtle"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"gongji/crypto"
)

// The journal of a ring is one file in its folder, a line of JSON for each step: what is about to be
// done, and then what came of it. Each line has the digest of the one before it, so a line that is
// changed, left out or put in between breaks the chain; lines cut off at the end are found because
// the keys in the folder no longer agree with it.
const (
	journalName = "journal"
	// journalMax bounds the file, in bytes. The journal of a full ring whose keys are all destroyed has some five million.
	journalMax   = 64 << 20
	lineMax      = 4 << 10
	journalLabel = "gongji key journal v1"
)

// ErrJournal: the journal's chain is broken, or it does not agree with the keys.
var ErrJournal = errors.New("keyfile: the journal is corrupted or incomplete")

// Act is what was done to a ring.
type Act string

// The acts; never reused.
const (
	ActGenerate Act = "generate"
	ActImport   Act = "import"
	ActRestore  Act = "restore"
	ActDestroy  Act = "destroy"
	ActExport   Act = "export"
	ActBackup   Act = "backup"
	ActRewrap   Act = "rewrap"
)

// Phase is how far an act has come.
type Phase string

// The phases; never reused.
const (
	PhaseBegun  Phase = "begun"  // written before anything is done
	PhaseDone   Phase = "done"   // it is on disk
	PhaseFailed Phase = "failed" // nothing, or not all, was done
	// PhaseLost follows an act whose outcome was not written, since the process ended in between. The keys in the folder
	// show whether it was done.
	PhaseLost Phase = "lost"
)

// Entry is one line of a journal.
type Entry struct {
	Seq    uint64    `json:"seq"` // from 1, without gaps
	At     time.Time `json:"at"`
	Who    string    `json:"who"`
	Act    Act       `json:"act"`
	Phase  Phase     `json:"phase"`
	Key    string    `json:"key,omitempty"` // the key's id; none for acts on the whole ring
	Reason string    `json:"reason"`
	Prev   string    `json:"prev"` // digest of the line before, hexadecimal; empty in the first
	Hash   string    `json:"hash,omitempty"`
}

// computeHash is the SM3 of an entry without its own digest.
func (e Entry) computeHash(suite crypto.Digester) (string, error) {
	e.Hash = ""
	line, err := json.Marshal(e)
	if err != nil {
		return "", fmt.Errorf("keyfile: journal: %w", err)
	}
	sum := suite.Sum([]byte(journalLabel), line)
	return hex.EncodeToString(sum[:]), nil
}

func (e Entry) follows(suite crypto.Digester, last Entry) bool {
	want, err := e.computeHash(suite)
	return err == nil && e.Seq == last.Seq+1 && e.Prev == last.Hash &&
		subtle.ConstantTimeCompare([]byte(e.Hash), []byte(want)) == 1
}

// isCanonical reports whether line is exactly the encoding of the entry.
func (e Entry) isCanonical(line []byte) bool {
	want, err := json.Marshal(e)
	return err == nil && bytes.Equal(line, append(want, '\n'))
}

// recordAct writes what is about to be done, after it has marked an act without an outcome as lost; then it runs do and
// writes what came of it. The caller holds the folder's lock.
func (r *Ring) recordAct(act Act, id string, order crypto.Order, do func() error) error {
	last, err := r.dir.lastEntry()
	if err == nil && last.Phase == PhaseBegun {
		last, err = r.appendEntry(last, order, Entry{Act: last.Act, Phase: PhaseLost, Key: last.Key})
	}
	if err == nil {
		last, err = r.appendEntry(last, order, Entry{Act: act, Phase: PhaseBegun, Key: id})
	}
	if err != nil {
		return err // an act that cannot be written down is not done
	}
	phase, failed := PhaseDone, do()
	if failed != nil {
		phase = PhaseFailed
	}
	_, err = r.appendEntry(last, order, Entry{Act: act, Phase: phase, Key: id})
	return errors.Join(failed, err)
}

func (r *Ring) appendEntry(last Entry, order crypto.Order, e Entry) (Entry, error) {
	e.Seq, e.Prev, e.At = last.Seq+1, last.Hash, r.now().UTC().Truncate(time.Second)
	e.Who, e.Reason = order.Who, order.Reason
	hash, err := e.computeHash(r.suite)
	if err != nil {
		return Entry{}, err
	}
	e.Hash = hash
	line, err := json.Marshal(e)
	if err != nil {
		return Entry{}, fmt.Errorf("keyfile: journal: %w", err)
	}
	return e, r.dir.appendLine(line)
}

// lastEntry is the newest whole line; the zero entry in an empty journal.
func (d *directory) lastEntry() (Entry, error) {
	file, err := d.root.Open(journalName)
	if errors.Is(err, os.ErrNotExist) {
		return Entry{}, nil
	}
	if err != nil {
		return Entry{}, fmt.Errorf("keyfile: journal: %w", err)
	}
	_, line, err := findLastLine(file)
	if err = errors.Join(err, file.Close()); err != nil || line == nil {
		return Entry{}, err
	}
	var e Entry
	if decodeEntry(line, &e) != nil {
		return Entry{}, fmt.Errorf("%w: the last line is invalid", ErrJournal)
	}
	return e, nil
}

func decodeEntry(line []byte, e *Entry) error {
	d := json.NewDecoder(bytes.NewReader(line))
	d.DisallowUnknownFields()
	return d.Decode(e)
}

// readJournal reads a journal and checks its chain. What comes behind the last line end was never
// acknowledged to anybody, and is left out.
func readJournal(suite crypto.Digester, raw []byte) ([]Entry, error) {
	var all []Entry
	var last Entry
	for line := range bytes.Lines(raw[:bytes.LastIndexByte(raw, '\n')+1]) {
		var e Entry
		if len(line) > lineMax || decodeEntry(line, &e) != nil || !e.follows(suite, last) || !e.isCanonical(line) {
			return all, fmt.Errorf("%w: line %d", ErrJournal, len(all)+1)
		}
		all = append(all, e)
		last = e
	}
	return all, nil
}

// appendLine adds a line durably. What an ended process left behind the last line end goes first.
func (d *directory) appendLine(line []byte) error {
	file, err := d.root.OpenFile(journalName, os.O_RDWR|os.O_CREATE, fileMode)
	if err != nil {
		return fmt.Errorf("keyfile: journal: %w", err)
	}
	if err = errors.Join(appendToJournal(file, line), file.Close()); err != nil {
		return err
	}
	return d.syncFolder()
}

func appendToJournal(file *os.File, line []byte) error {
	end, _, err := findLastLine(file)
	if err != nil {
		return err
	}
	if end+int64(len(line))+1 > journalMax || len(line) >= lineMax {
		return fmt.Errorf("%w: its journal has %d bytes", ErrFull, end)
	}
	err = file.Truncate(end)
	if err == nil {
		_, err = file.WriteAt(append(bytes.Clone(line), '\n'), end)
	}
	if err = errors.Join(err, file.Sync()); err != nil {
		return fmt.Errorf("keyfile: journal: %w", err)
	}
	return nil
}

// findLastLine finds where the last whole line ends, and that line without its end.
func findLastLine(file *os.File) (int64, []byte, error) {
	info, err := file.Stat()
	if err != nil {
		return 0, nil, fmt.Errorf("keyfile: journal: %w", err)
	}
	if !isOwnerOnly(info.Mode()) {
		return 0, nil, fmt.Errorf("%w: %s", ErrPermissions, journalName)
	}
	from := max(0, info.Size()-2*lineMax)
	buffer := make([]byte, info.Size()-from)
	if _, err = file.ReadAt(buffer, from); err != nil && !errors.Is(err, io.EOF) {
		return 0, nil, fmt.Errorf("keyfile: journal: %w", err)
	}
	end := bytes.LastIndexByte(buffer, '\n') + 1
	if end == 0 {
		if from > 0 {
			return 0, nil, fmt.Errorf("%w: missing line ending", ErrJournal)
		}
		return 0, nil, nil
	}
	begin := bytes.LastIndexByte(buffer[:end-1], '\n') + 1
	return from + int64(end), buffer[begin : end-1], nil
}

// cleanText makes one clean line of a text that goes into the journal from this program itself.
func cleanText(text string) string {
	text = strings.ToValidUTF8(text, "?")
	if len(text) > crypto.OrderMax {
		text = strings.ToValidUTF8(text[:crypto.OrderMax], "")
	}
	return text
}
