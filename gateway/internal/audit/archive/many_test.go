//go:build integration

package archive_test

// This file has the test that needs more archives than one summary covers.

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestEvidenceIsFoundBehindManyArchives: the state does not grow with the archives. A summary leads to the
// one archive that is needed. Without a valid summary, every archive is searched and the missing ones are named. A link
// is read completely or not at all.
func TestEvidenceIsFoundBehindManyArchives(t *testing.T) {
	const archives = 130
	withArchives(t, func(r *archivingRegion) {
		a := r.earlyArchivist(r.sh, 0, r.dirs[0], "a")
		for range archives {
			r.payBill()
			<-time.After(keep / 2)
			synctest.Wait()
			r.must(a.Update(r.t.Context()))
		}
		if left := r.countEvidenceKeys(); left != keptForEver {
			r.t.Errorf("%d keys are left", left)
		}
		r.payBill() // stays in the state
		<-time.After(keep)
		for _, sent := range []bool{true, false} {
			numbers, err := r.listLink(sent, 120)
			if err != nil || len(numbers) != archives+1-120 || numbers[0] != 121 || !slices.IsSorted(numbers) {
				r.t.Errorf("sent %t: %v, %v", sent, numbers, err)
			}
		}
		if report, err := r.verifyFolder(r.dirs[0], nil); err != nil || len(report.Extra) > 0 {
			r.t.Errorf("%+v, %v", report, err)
		}
		lost := archive.EvidenceName(125)
		r.must(os.Remove(filepath.Join(r.dirs[0], lost)))
		numbers, err := r.listLink(true, 120)
		if !errors.Is(err, archive.ErrMissing) || !strings.Contains(err.Error(), lost) || len(numbers) != 4 {
			r.t.Errorf("with a missing archive: %v, %v", numbers, err)
		}
		if numbers, err = r.listLink(true, 125); err != nil || len(numbers) != archives+1-125 {
			r.t.Errorf("after a missing archive: %v, %v", numbers, err)
		}
		r.wantSecondPayment()
		r.must(os.WriteFile(filepath.Join(r.dirs[0], "00000128.summary"), make([]byte, 20_000), 0o600))
		r.wantSecondPayment(lost)
	})
}

func (r *archivingRegion) wantSecondPayment(missing ...string) {
	r.t.Helper()
	id := r.listPayments()[1]
	r.readEvidence(r.sh, r.dirs[0], func(reader *archive.Reader) {
		requests, err := reader.SignedRequests(id)
		previous, failed := reader.SentMessage(regiontest.Beijing, 1, 1) // the receipt begins with its chain
		if err != nil || failed != nil || len(requests) != 1 || previous == nil ||
			!slices.Equal(reader.MissingArchives(), missing) {
			r.t.Errorf("%d requests, missing %q: %v, %v", len(requests), reader.MissingArchives(), err, failed)
		}
	})
}
