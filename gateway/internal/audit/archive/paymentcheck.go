package archive

// This file keeps a node's folder of payment archives complete. It finds missing and corrupted files, asks for copies,
// and builds the indexes.

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"time"

	"gongji/gateway/internal/audit/archive/table"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

const (
	checkEvery = time.Minute      // a check lists the folder and reads the header of each index
	scrubEvery = 10 * time.Minute // ten years of a large region have 7,000 archives, which takes seven weeks
)

// checkFolder compares the folder with the state. It reports whether the Archivist should look at all files
// again, because a missing one can be written from the state or has been restored.
func (s *paymentSeries) checkFolder(ctx context.Context, root *os.Root, changed bool) (bool, error) {
	now, suspects, known := s.Now(), s.folder.faults.listSuspects(), s.folder.ListUnavailable()
	if !changed && len(known) == 0 && now.Sub(s.checked).Abs() < checkEvery {
		return false, nil
	}
	c, err := leader.ReadOwnState(s.Log, s.Ledger, readCatalog)
	if err != nil {
		return false, err
	}
	var unavailable []string
	for _, name := range slices.Concat(known, s.chooseScrub(now, c.retained)) {
		if s.examineFile(root, name, c.retained, slices.Contains(known, name)) != nil {
			unavailable = append(unavailable, name)
		}
	}
	entries, err := fs.ReadDir(root.FS(), ".")
	if err != nil {
		return false, err
	}
	present, rewrite := map[string]bool{}, false
	for _, e := range entries {
		present[e.Name()] = true
	}
	for _, a := range c.retained {
		if name := PaymentsName(a.No); !present[name] && a.No > c.offloaded {
			unavailable, rewrite = append(unavailable, name), rewrite || !hasLeftState(a)
		}
	}
	unindexed, err := s.updateIndexes(ctx, root, c, present)
	unavailable = lists.Distinct(append(unavailable, unindexed...))
	s.folder.faults.recordCheck(suspects, unavailable)
	s.requestCopies(ctx, now, unavailable)
	if err == nil {
		s.checked = now
	}
	return rewrite || len(known) > 0 && len(unavailable) == 0, err
}

// requestCopies asks the other nodes for missing files, at most once a minute.
func (s *paymentSeries) requestCopies(ctx context.Context, now time.Time, unavailable []string) {
	if len(unavailable) == 0 || now.Sub(s.requested).Abs() < checkEvery {
		return
	}
	s.requested = now
	s.Logger.WarnContext(ctx, "payment archives are unavailable; trying to copy them from the other nodes",
		slog.String("file", unavailable[0]), slog.Int("files", len(unavailable)), slog.String("folder", s.Dir))
	if s.Fetch != nil {
		s.Fetch()
	}
}

// chooseScrub returns the archive and the index that are due to be read.
func (s *paymentSeries) chooseScrub(now time.Time, retained []*ledger.PaymentArchive) []string {
	i, due := s.scrub.chooseNext(now, len(retained))
	if !due {
		return nil
	}
	a := retained[i]
	return []string{PaymentsName(a.No), monthIndexName(a)}
}

// examineFile reads a whole file, and renames it if it is corrupted. It returns an error if the file stays in the
// folder but cannot be read. The digests of an archive are computed only for a suspect, because checksums cost less.
func (s *paymentSeries) examineFile(root *os.Root, name string, retained []*ledger.PaymentArchive, suspect bool) error {
	files := s.folder.newOpener()
	t, err := files.openTable(name)
	if err == nil {
		for _, err = range t.Scan(nil, nil) { // reading the rows checks their blocks
		}
	}
	i := slices.IndexFunc(retained, func(a *ledger.PaymentArchive) bool { return PaymentsName(a.No) == name })
	if err == nil && i >= 0 {
		var f *paymentFile
		if f, err = files.openArchive(retained[i]); err == nil && suspect {
			err = f.verify(s.Sealer.Hash)
		}
	}
	files.closeAll()
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case !errors.Is(err, table.ErrCorrupted):
		return err
	case i < 0:
		return root.Remove(name)
	}
	s.Audit("archive_differs", slog.Uint64("archive", retained[i].No), slog.String("reason", "file"),
		slog.String("file", name))
	return root.Rename(name, name+".bad")
}

// updateIndexes makes each index cover exactly the retained archives of its month, newest month first. It returns the
// files that prevent this.
func (s *paymentSeries) updateIndexes(
	ctx context.Context, root *os.Root, c catalog, present map[string]bool,
) ([]string, error) {
	months := map[string][]*ledger.PaymentArchive{}
	for name := range present {
		if strings.HasPrefix(name, "index-") && strings.HasSuffix(name, monthIndexSuffix) {
			months[name] = nil
		}
	}
	for _, a := range c.retained {
		months[monthIndexName(a)] = append(months[monthIndexName(a)], a)
	}
	var blocking []string
	for _, name := range slices.Backward(lists.Keys(months)) {
		files, err := s.updateIndex(ctx, root, name, months[name], func(a *ledger.PaymentArchive) bool {
			return present[PaymentsName(a.No)] || a.No <= c.offloaded && s.fetchOffloaded(a) == nil
		})
		if blocking = append(blocking, files...); err != nil {
			return blocking, err
		}
	}
	return blocking, nil
}

// updateIndex is updateIndexes for one month. obtain reports whether an archive is in the folder or could be fetched.
func (s *paymentSeries) updateIndex(
	ctx context.Context, root *os.Root, name string, month []*ledger.PaymentArchive,
	obtain func(*ledger.PaymentArchive) bool,
) ([]string, error) {
	uncovered, stale := s.compareIndex(name, month)
	if stale || len(month) == 0 {
		if err := s.rewriteIndex(ctx, root, name, month, nil); err != nil {
			return []string{name}, err
		}
	}
	var blocking []string
	for _, a := range uncovered {
		if !obtain(a) {
			blocking = append(blocking, PaymentsName(a.No))
		} else if err := s.rewriteIndex(ctx, root, name, month, a); err != nil {
			if errors.Is(err, errArchiveUnread) {
				err = s.examineFile(root, PaymentsName(a.No), month, true)
			}
			return append(blocking, PaymentsName(a.No)), errors.Join(errArchiveUnread, err)
		}
	}
	return blocking, nil
}

// compareIndex returns the archives that an index lacks, and whether it must be written again without them. That is so
// if it covers other archives, or if it lacks the trimmed bill IDs.
func (s *paymentSeries) compareIndex(name string, month []*ledger.PaymentArchive) ([]*ledger.PaymentArchive, bool) {
	files := s.folder.newOpener()
	defer files.closeAll()
	index, _ := files.openIndex(name) // an unreadable index covers nothing
	uncovered := slices.DeleteFunc(slices.Clone(month), index.covers)
	return uncovered, index.countCovered() > len(month)-len(uncovered) || index.lacksTrimmedBills()
}

func (s *paymentSeries) fetchOffloaded(a *ledger.PaymentArchive) error {
	files := s.folder.newOpener()
	defer files.closeAll()
	_, err := files.fetchArchive(a)
	return err
}
