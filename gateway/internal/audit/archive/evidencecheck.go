package archive

// This file finds the evidence archives that disappear or become corrupted while the node runs.

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"slices"
	"time"

	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// evidenceWatch compares a folder of evidence with what its Archivist has written.
type evidenceWatch struct {
	*Archivist

	evidence *evidenceSeries
	checked  time.Time // when the folder was last listed
	scrub    scrubTimer
}

// scrubTimer chooses the files that are read in turns to find corruption.
type scrubTimer struct {
	last time.Time
	turn int64
}

// chooseNext returns the position of the file that is due among count files. None is due when a node starts.
func (s *scrubTimer) chooseNext(now time.Time, count int) (int, bool) {
	if s.last.IsZero() {
		s.last, s.turn = now, now.Unix()/int64(scrubEvery/time.Second) // a restart continues the rotation
	}
	if count == 0 || now.Sub(s.last).Abs() < scrubEvery {
		return 0, false
	}
	s.last, s.turn = now, s.turn+1
	return int(s.turn % int64(count)), true
}

// checkFolder reports whether the Archivist must look at all files again, to write, copy or index some of them.
func (w *evidenceWatch) checkFolder(_ context.Context, root *os.Root, _ bool) (bool, error) {
	now, suspects := w.Now(), w.Faults.listSuspects()
	w.Faults.recordCheck(nil, slices.Clone(w.lost))
	if len(suspects) == 0 && now.Sub(w.checked).Abs() < checkEvery {
		return false, nil
	}
	w.checked = now
	names, err := w.ListFiles()
	if err != nil {
		return false, err
	}
	// A file that was lost and is now present has been copied manually, so nothing has verified it yet.
	examined := slices.DeleteFunc(slices.Concat(suspects, w.lost), func(name string) bool {
		_, present := slices.BinarySearch(names, name)
		return !present
	})
	again := len(examined) > 0 || w.hasNewGap(names)
	for _, name := range examined {
		_, failed := w.examineFile(root, name, true)
		err = errors.Join(err, failed)
	}
	if i, due := w.scrub.chooseNext(now, len(names)); due {
		good, failed := w.examineFile(root, names[i], false)
		// Looking at all files also asks the backup stores for the lost ones again.
		again, err = again || !good || len(w.lost) > 0, errors.Join(err, failed)
	}
	w.Faults.recordCheck(suspects, slices.Clone(w.lost))
	return again, err
}

// hasNewGap reports whether a file is missing that is not known to be lost.
func (w *evidenceWatch) hasNewGap(names []string) bool {
	expected := w.written - min(w.absent.Load(), w.written)
	written, _ := slices.BinarySearch(names, EvidenceName(w.written+1))
	return uint64(written+len(w.lost)) < expected //nolint:gosec // these are counts
}

// examineFile reads a whole archive, and renames it if it does not match its seal. It removes the index of a corrupted
// or suspect archive, so that the index is rebuilt.
func (w *evidenceWatch) examineFile(root *os.Root, name string, suspect bool) (bool, error) {
	no, _ := w.parseName(name)
	a, err := leader.FindInOwnState(w.Log, w.Ledger, ledger.View.Archive, no)
	if err != nil || a == nil || a.No != no || !a.IsSealed() {
		return true, err
	}
	good, err := w.findFile(root, w.evidence.fileOf(a), true)
	if err == nil && (suspect || !good) {
		if err = root.Remove(indexName(no)); errors.Is(err, fs.ErrNotExist) {
			err = nil
		}
	}
	return good, err
}
