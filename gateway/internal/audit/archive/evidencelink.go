package archive

// This file reads the messages of a link in their order, from the archives and then from the state. A peer that was
// restored from a backup needs them.

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// ErrMissing means that an archive which may contain the requested messages is not in the folder. The text names it.
var ErrMissing = bilingual.Errorf(
	"an evidence archive is missing from this node: copy it from another node or a backup",
	"本节点缺少证据归档：请从其他节点或备份复制")

// SentAfter visits the messages that were sent to a peer after a place. It may stop at the end of an archive, so call
// it again until it visits nothing. Errors: ErrMissing, ErrArchive.
func (r *Reader) SentAfter(
	after ledger.MessagePlace, visit func(epoch, number uint64, m *ledger.OutMessage) bool,
) error {
	after.Sent = true
	found, err := r.visitLink(after, func(l *evidenceLine) (bool, error) {
		m, failed := l.sentMessage()
		return failed == nil && visit(l.Epoch, l.Number, m), failed
	})
	if found || err != nil {
		return err
	}
	return r.View.SentAfter(after, visit)
}

// ReceivedAfter is SentAfter for the messages that were received, each as an index into its parcel.
func (r *Reader) ReceivedAfter(after ledger.MessagePlace, visit func(e *ledger.Evidence, index int) bool) error {
	after.Sent = false
	found, err := r.visitLink(after, func(l *evidenceLine) (bool, error) {
		e, failed := l.receivedParcel()
		for i := 0; failed == nil && i < len(l.Messages); i++ {
			if (l.Epoch > after.Epoch || l.Messages[i].Number > after.Number) && !visit(e, i) {
				return false, nil
			}
		}
		return failed == nil, failed
	})
	if found || err != nil {
		return err
	}
	return r.View.ReceivedAfter(after, visit)
}

// linkCursor is a place in an archive, as a position in the lines of its index.
type linkCursor struct {
	file *evidenceFile
	at   int
	// first is the first line after the place, or nil. before is true if the archive has earlier lines of the link.
	first  *evidenceLine
	before bool
}

func linkKey(after ledger.MessagePlace) []byte {
	kind := lineReceived
	if after.Sent {
		kind = lineSent
	}
	return lineKey(kind, after.Peer, after.Epoch, after.Number+1)
}

// visitLink visits the lines after a place in the first archive that has any, and reports whether there is one.
func (r *Reader) visitLink(after ledger.MessagePlace, visit func(*evidenceLine) (bool, error)) (bool, error) {
	dropped, err := r.HasDroppedAfter(after)
	if err != nil || !dropped {
		return false, err
	}
	c, err := r.searchLink(after)
	if err != nil || c == nil {
		return false, err
	}
	for l := c.first; l != nil; c.at++ {
		var more bool
		if more, err = visit(l); err != nil || !more {
			break
		}
		l, err = c.file.linkLine(linkKey(after), c.at+1)
	}
	return true, errors.Join(err, c.file.close())
}

// searchLink finds the first archive with a message after a place, or returns nil. It is a binary search that skips
// archives which are missing, are corrupted or have no line of the link. The caller closes the file.
func (r *Reader) searchLink(after ledger.MessagePlace) (*linkCursor, error) {
	candidates, err := r.listCandidates(linkSubject(linkKey(after)), 1)
	s := &linkSearch{Reader: r, after: after, candidates: candidates, hi: len(candidates)}
	for err == nil && s.lo < s.hi {
		err = s.halveRange()
	}
	if err == nil && !s.isContiguous() {
		for _, skipped := range s.skipped {
			if i := skipped.candidate; i >= s.lo && (s.best == nil || candidates[i] < s.best.file.no) {
				err = skipped.err
			}
		}
	}
	if err != nil {
		return nil, errors.Join(err, s.replaceBest(nil))
	}
	return s.best, nil
}

// linkSearch is one run of searchLink.
type linkSearch struct {
	*Reader

	after      ledger.MessagePlace
	candidates []uint64
	lo, hi     int // the candidates that are still to be searched
	skipped    []skippedArchive
	best       *linkCursor
}

// skippedArchive is a candidate that cannot be read. That matters only if it may contain the requested messages.
type skippedArchive struct {
	candidate int
	err       error
}

func (s *linkSearch) halveRange() error {
	mid := (s.lo + s.hi) / 2
	for i := mid; i < s.hi; i++ {
		c, err := s.openCursor(s.candidates[i])
		switch {
		case errors.Is(err, ErrMissing), errors.Is(err, ErrArchive):
			s.skipped = append(s.skipped, skippedArchive{i, err})
			continue
		case err != nil:
			return err
		case c.first != nil:
			s.hi = mid
			return s.replaceBest(c)
		}
		if err = c.file.close(); err != nil || c.before {
			s.lo = i + 1
			return err
		}
	}
	s.hi = mid
	return nil
}

func (s *linkSearch) openCursor(no uint64) (*linkCursor, error) {
	f, err := s.openArchive(no)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s: %w", EvidenceName(no), ErrMissing)
	}
	if err != nil {
		return nil, err
	}
	c, err := f.seekLink(s.after)
	if err != nil {
		return nil, errors.Join(err, f.close())
	}
	return c, nil
}

func (s *linkSearch) replaceBest(c *linkCursor) error {
	var err error
	if s.best != nil {
		err = s.best.file.close()
	}
	s.best = c
	return err
}

// isContiguous reports whether no other archive can have a message between the place and the line that was found.
func (s *linkSearch) isContiguous() bool {
	return s.best != nil &&
		(s.best.before || s.best.first.Epoch == max(s.after.Epoch, 1) && s.best.first.Number <= s.after.Number+1)
}

func (f *evidenceFile) seekLink(after ledger.MessagePlace) (*linkCursor, error) {
	key := linkKey(after)
	c := &linkCursor{file: f, at: f.index.searchLines(key)}
	previous, err := f.linkLine(key, c.at-1)
	if c.before = previous != nil; c.before && previous.Epoch == after.Epoch && len(previous.Messages) > 0 &&
		previous.Messages[len(previous.Messages)-1].Number > after.Number { // the place is inside this parcel
		c.at, c.first = c.at-1, previous
		return c, nil
	}
	var failed error
	c.first, failed = f.linkLine(key, c.at)
	return c, cmp.Or(err, failed)
}

// linkLine reads the line at a position of the index. It returns nil unless the line is of the same link as a key.
func (f *evidenceFile) linkLine(key []byte, at int) (*evidenceLine, error) {
	found, offset := f.index.entryAt(at)
	if found == nil || !bytes.Equal(found[:linkBytes], key[:linkBytes]) {
		return nil, f.index.err
	}
	return f.lineAt(offset)
}
