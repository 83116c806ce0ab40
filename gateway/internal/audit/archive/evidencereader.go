package archive

// This file reads evidence from the state and, where it has left the state, from this node's archives.

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/fsm/ledger"
)

// missingMax bounds the missing archives that are named one by one.
const missingMax = 1000

// Folder is a node's folder of archives of evidence. The zero value has none.
type Folder struct {
	Dir  string
	Hash federation.Hash
	// Region and Node name the folder in errors. Faults receives the files that cannot be read, and may be nil.
	Region federation.Region
	Node   string
	Faults *Faults
}

// refuseFile adds the code archive_unavailable to the error of an archive or its index, and has both files checked.
func (f Folder) refuseFile(no uint64, name string, cause error) error {
	if f.Faults != nil {
		f.Faults.addSuspect(EvidenceName(no))
	}
	return errors.Join(cause, explainFault(f.Region, f.Node, path.Join(KindEvidence, name), cause))
}

// Reader reads the state and, for what has left it, the archives of a folder. Close it. It is for one goroutine and
// one subject: read its messages or requests first, since that finds the archives in which the other methods look.
type Reader struct {
	ledger.View

	folder Folder
	root   *os.Root
	// The archives up to last have left the state, in whole or in part. Those before first are older than the subject.
	first, last uint64
	subject     string
	files       []*evidenceFile // that have something about the subject
	missing     []string
	places      map[ledger.MessagePlace]*evidenceFile
}

var _ evidence.Source = (*Reader)(nil)

// evidenceFile is an open archive with its index.
type evidenceFile struct {
	no        uint64
	data      *io.SectionReader
	members   *memberReader // nil if the file is not compressed
	index     *index
	madeIndex []byte // nil if the index on the disk is valid
	close     func() error
}

// Open makes a Reader of what was said since a moment; zero: since the first archive. Archives that the state still has
// whole are not looked at, so that a young payment costs nothing.
func (f Folder) Open(v ledger.View, since time.Time) (*Reader, error) {
	r := &Reader{View: v, folder: f, first: 1, places: map[ledger.MessagePlace]*evidenceFile{}}
	var err error
	if r.last, err = v.LastDroppedArchive(); err != nil || r.last == 0 {
		return r, err
	}
	d, unread := v.Deletion()
	r.first, err = v.FirstArchiveSince(since)
	if r.first, err = max(r.first, d.Through.Evidence+1), errors.Join(err, unread); err != nil || f.Dir == "" {
		return r, err
	}
	r.root, err = os.OpenRoot(f.Dir)
	if errors.Is(err, os.ErrNotExist) {
		err = nil // all of them are missing
	}
	return r, err
}

// Close closes the files.
func (r *Reader) Close() error {
	var err error
	for _, f := range r.files {
		err = errors.Join(err, f.close())
	}
	if r.root != nil {
		err = errors.Join(err, r.root.Close())
	}
	return err
}

// MissingArchives are the archives that were needed and are not in the folder, and other parts that were not read.
func (r *Reader) MissingArchives() []string { return r.missing }

func (r *Reader) noteMissing(name string) {
	switch {
	case len(r.missing) > missingMax || slices.Contains(r.missing, name):
	case len(r.missing) == missingMax:
		r.missing = append(r.missing, "…")
	default:
		r.missing = append(r.missing, name)
	}
}

// noteCut reports that a part has more records about the subject than are read.
func (r *Reader) noteCut(part string, read, limit int) {
	if read >= limit {
		r.noteMissing(fmt.Sprintf("%s (>%d)", part, limit))
	}
}

// openFilesAbout opens the archives that have something about a subject. It considers every archive since the subject
// began, oldest first, because a refund can come years later.
func (r *Reader) openFilesAbout(subject string) error {
	if r.subject == subject {
		return nil
	}
	r.subject = subject
	candidates, err := r.listCandidates(subject, r.first)
	if err != nil {
		return err
	}
	for _, no := range candidates {
		f, err := r.openArchive(no)
		if errors.Is(err, os.ErrNotExist) {
			r.noteMissing(EvidenceName(no))
			continue
		}
		if err != nil {
			return err
		}
		if n := len(f.index.findSubject(r.folder.Hash, subject)); n > 0 {
			r.noteCut(EvidenceName(no), n, subjectMax)
			r.files = append(r.files, f)
			continue
		}
		if err = errors.Join(f.index.err, f.close()); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reader) openArchive(no uint64) (*evidenceFile, error) {
	if r.root == nil {
		return nil, os.ErrNotExist
	}
	f, err := openEvidence(r.root, r.folder.Hash, no)
	switch {
	case err == nil:
		f.index.folder = r.folder
	case !errors.Is(err, os.ErrNotExist):
		err = r.folder.refuseFile(no, EvidenceName(no), err)
	}
	return f, err
}

// openEvidence opens an archive with its index, which is made in memory if it is missing or belongs to another file.
func openEvidence(root *os.Root, h federation.Hash, no uint64) (*evidenceFile, error) {
	data, size, err := openSized(root, EvidenceName(no))
	if err != nil {
		return nil, err
	}
	f := &evidenceFile{no: no, data: io.NewSectionReader(data, 0, size), close: data.Close}
	if isCompressed(data) {
		f.members = new(memberReader)
	}
	if beside, length, failed := openSized(root, indexName(no)); failed == nil {
		if f.index, err = openIndex(beside, no, length, size); err == nil {
			f.close = func() error { return errors.Join(data.Close(), beside.Close()) }
			return f, nil
		}
		_ = beside.Close() // it is made again
	}
	if f.madeIndex, err = makeIndex(f.data, h, no); err == nil {
		f.index, err = openIndex(bytes.NewReader(f.madeIndex), no, int64(len(f.madeIndex)), size)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", EvidenceName(no), errors.Join(err, f.close()))
	}
	return f, nil
}

func openSized(root *os.Root, name string) (*os.File, int64, error) {
	f, err := root.Open(name)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}

// lineAt reads the line at a position.
func (f *evidenceFile) lineAt(position int64) (*evidenceLine, error) {
	var l *evidenceLine
	raw, err := f.readLine(position)
	if err == nil {
		raw, _, _ = bytes.Cut(raw, []byte("\n"))
		l, err = parseLine(raw)
	}
	if err != nil {
		return nil, f.refuse(fmt.Errorf("%w: %s at %d: %w", ErrArchive, EvidenceName(f.no), position, err))
	}
	return l, nil
}

func (f *evidenceFile) refuse(cause error) error {
	return f.index.folder.refuseFile(f.no, EvidenceName(f.no), cause)
}

// readLine returns content that begins with the line at a position.
func (f *evidenceFile) readLine(position int64) ([]byte, error) {
	if f.members == nil {
		return bufio.NewReaderSize(io.NewSectionReader(f.data, position, lineMax), 16<<10).ReadBytes('\n')
	}
	content, err := f.members.readMember(f.data, position>>memberBits)
	return content[min(int(position&(memberBytes-1)), len(content)):], err
}

// eachLine visits the lines of the archives about a subject, with the number of the message that is about it.
func (r *Reader) eachLine(subject string, visit func(f *evidenceFile, l *evidenceLine, number uint64) error) error {
	if err := r.openFilesAbout(subject); err != nil {
		return err
	}
	for _, f := range r.files {
		for _, m := range f.index.findSubject(r.folder.Hash, subject) {
			l, err := f.lineAt(m.offset)
			if err != nil {
				return err
			}
			if err = visit(f, l, m.number); err != nil {
				return f.refuse(err)
			}
		}
		if f.index.err != nil {
			return f.index.err
		}
	}
	return nil
}

// Messages is what was said, in the state and in the archives. Error: what a damaged archive gives.
func (r *Reader) Messages(subject string, peer federation.Region) ([]ledger.MessageEvidence, error) {
	said, err := r.View.Messages(subject, peer)
	if err != nil {
		return nil, err
	}
	perLink := map[ledger.MessagePlace]int{}
	for i := range said {
		link := ledger.MessagePlace{Sent: said[i].MessagePlace.Sent, Peer: said[i].Peer}
		perLink[link]++
		r.noteCut("messages/"+string(link.Peer), perLink[link], ledger.PlacesMax)
	}
	err = r.eachLine(subject, func(f *evidenceFile, l *evidenceLine, number uint64) error {
		s, failed := l.messageEvidence(number)
		if failed != nil || s == nil || peer != "" && s.Peer != peer {
			return failed
		}
		r.places[s.MessagePlace] = f
		if slices.ContainsFunc(said, func(x ledger.MessageEvidence) bool { return x.MessagePlace == s.MessagePlace }) {
			return nil
		}
		if s.Evidence != nil && s.Evidence.Parcel.Messages[s.Index].PersonsDigest != (hashSum{}) {
			s.Evidence.Parcel.Messages[s.Index].PersonsSalt = r.PersonsSalt(f.no, s.MessagePlace)
		}
		said = append(said, *s)
		return nil
	})
	slices.SortFunc(said, func(a, b ledger.MessageEvidence) int {
		return ledger.ComparePlaces(a.MessagePlace, b.MessagePlace)
	})
	return said, err
}

// messageEvidence is the message of a line with a number; nil for a line that is no message.
func (l *evidenceLine) messageEvidence(number uint64) (*ledger.MessageEvidence, error) {
	s := &ledger.MessageEvidence{MessagePlace: ledger.MessagePlace{
		Sent: l.Kind == lineSent, Peer: l.Peer, Epoch: l.Epoch, Number: number,
	}}
	var err error
	switch l.Kind {
	case lineSent:
		s.Sent, err = l.sentMessage()
		return s, err
	case lineReceived:
		if s.Evidence, err = l.receivedParcel(); err != nil {
			return nil, err
		}
		s.Index = slices.IndexFunc(s.Evidence.Parcel.Messages, func(x ledger.InMessage) bool { return x.Number == number })
		if s.Index < 0 {
			return nil, invalidf("message %d from %s is not at the position that the index gives", number, l.Peer)
		}
		return s, nil
	}
	return nil, nil //nolint:nilnil // nothing of this kind is an answer here
}

// SignedRequests are the requests of platforms, oldest first.
func (r *Reader) SignedRequests(subject string) ([]*ledger.SignedRequestRecord, error) {
	out, err := r.View.SignedRequests(subject)
	if err != nil {
		return nil, err
	}
	r.noteCut("requests", len(out), ledger.PlacesMax)
	err = r.eachLine(subject, func(_ *evidenceFile, l *evidenceLine, _ uint64) error {
		if l.Kind == lineRequest && l.Asked != nil {
			out = append(out, l.Asked.Record())
		}
		return nil
	})
	order := func(a, b *ledger.SignedRequestRecord) int {
		return cmp.Or(a.At.Compare(b.At), bytes.Compare(a.Request.Signature, b.Request.Signature))
	}
	slices.SortStableFunc(out, order)
	// One may stand in the state and in an archive.
	return slices.CompactFunc(out, func(a, b *ledger.SignedRequestRecord) bool { return order(a, b) == 0 }), err
}

// Receipt is found where the message is: an archive has the receipts for all that it has.
func (r *Reader) Receipt(peer federation.Region, epoch, number uint64) (uint64, *ledger.Receipt, error) {
	f := r.places[ledger.MessagePlace{Sent: true, Peer: peer, Epoch: epoch, Number: number}]
	if f == nil {
		return r.View.Receipt(peer, epoch, number)
	}
	for {
		from := lineKey(lineReceipt, peer, epoch, number)
		key, offset := f.index.firstFrom(from)
		if f.index.err != nil || key == nil || !bytes.Equal(key[:15], from[:15]) {
			return 0, nil, f.index.err
		}
		l, err := f.lineAt(offset)
		if err != nil {
			return 0, nil, err
		}
		if !l.Forked {
			return l.Number, l.receipt(), nil
		}
		number = binary.BigEndian.Uint64(key[15:]) + 1 // one of another content covers nothing
	}
}

// SentMessage reads a message, also the last one of the archive before.
func (r *Reader) SentMessage(peer federation.Region, epoch, number uint64) (*ledger.OutMessage, error) {
	m, err := r.View.SentMessage(peer, epoch, number)
	if err != nil || m != nil {
		return m, err
	}
	l, err := r.findLine(lineSent, peer, epoch, number)
	if err != nil {
		return nil, err
	}
	if l != nil {
		return l.sentMessage()
	}
	before := ledger.MessagePlace{Peer: peer, Epoch: epoch, Number: number - 1}
	err = r.SentAfter(before, func(e, n uint64, next *ledger.OutMessage) bool {
		if e == epoch && n == number {
			m = next
		}
		return false
	})
	if errors.Is(err, ErrMissing) {
		name, _, _ := strings.Cut(err.Error(), ":")
		r.noteMissing(name)
		err = nil
	}
	return m, err
}

// EvidenceAt reads a parcel.
func (r *Reader) EvidenceAt(peer federation.Region, epoch, first uint64) (*ledger.Evidence, error) {
	e, err := r.View.EvidenceAt(peer, epoch, first)
	if err != nil || e != nil {
		return e, err
	}
	l, err := r.findLine(lineReceived, peer, epoch, first)
	if err != nil || l == nil {
		return nil, err
	}
	return l.receivedParcel()
}

// findLine finds the line of a place in the archives that were opened; nil where none has it.
func (r *Reader) findLine(kind string, peer federation.Region, epoch, number uint64) (*evidenceLine, error) {
	key := lineKey(kind, peer, epoch, number)
	for _, f := range r.files {
		found, offset := f.index.firstFrom(key)
		if f.index.err != nil {
			return nil, f.index.err
		}
		if bytes.Equal(found, key) {
			return f.lineAt(offset)
		}
	}
	return nil, nil //nolint:nilnil // as ledger.View
}
