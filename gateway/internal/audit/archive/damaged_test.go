package archive_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/domain/code"
)

// dropArchives makes one payment for each archive, and lets the archives leave the state of the first node.
func (r *archivingRegion) dropArchives(count int) {
	a := r.earlyArchivist(r.sh, 0, r.dirs[0], "a")
	for range count {
		r.payBill()
		<-time.After(keep / 2)
		synctest.Wait()
		r.must(a.Update(r.t.Context()))
	}
}

func (r *archivingRegion) replaceArchive(no uint64, data []byte) {
	r.must(os.WriteFile(filepath.Join(r.dirs[0], archive.EvidenceName(no)), data, 0o600))
}

// TestIncompleteArchiveIsAnError: a file whose lines are all intact can still lack evidence. Neither a bundle
// nor the recovery of a peer may take it for the whole archive.
func TestIncompleteArchiveIsAnError(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.dropArchives(2)
		id := r.listPayments()[1]
		head, _, _ := bytes.Cut(unzip(r.t, r.readFile(0, archive.EvidenceName(2))), []byte("\n"))
		for name, data := range map[string][]byte{
			"empty": nil, "truncated": append(head, '\n'), "misnamed": unzip(r.t, r.readFile(0, archive.EvidenceName(1))),
		} {
			r.replaceArchive(2, data)
			r.readEvidence(r.sh, r.dirs[0], func(reader *archive.Reader) {
				if messages, err := reader.Messages(id, ""); !errors.Is(err, archive.ErrArchive) {
					r.t.Errorf("%s: the payment has %d messages: %v", name, len(messages), err)
				}
			})
			if numbers, err := r.listLink(false, 1); !errors.Is(err, archive.ErrArchive) {
				r.t.Errorf("%s: a restored peer gets %v: %v", name, numbers, err)
			}
		}
	})
}

// TestOlderDamageDoesNotStopRecovery: a restored peer gets its messages although an archive that it does
// not need is corrupted.
func TestOlderDamageDoesNotStopRecovery(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.dropArchives(4)
		r.replaceArchive(3, []byte("corrupted\n"))
		for _, sent := range []bool{true, false} {
			if numbers, err := r.listLink(sent, 3); err != nil || !slices.Equal(numbers, []uint64{4}) {
				r.t.Errorf("sent %t: %v, %v", sent, numbers, err)
			}
			if numbers, err := r.listLink(sent, 2); !errors.Is(err, archive.ErrArchive) {
				r.t.Errorf("sent %t, from the corrupted archive: %v, %v", sent, numbers, err)
			}
		}
	})
}

// TestOldDamageDoesNotStopArchiving: a node that cannot index an old archive asks for another copy, and
// continues to write and confirm new archives.
func TestOldDamageDoesNotStopArchiving(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.dropArchives(1)
		r.replaceArchive(1, []byte("corrupted\n"))
		r.must(os.Remove(filepath.Join(r.dirs[0], "00000001.index")))
		r.payBill()
		<-time.After(2 * keep)
		d, fetched := r.depsOf(r.sh.Nodes[0], r.dirs[0]), false
		d.Fetch = func() { fetched = true }
		restarted, err := archive.NewEvidence(d, 1, nil)
		r.must(err)
		r.updateNodes(restarted)
		names, err := restarted.ListFiles()
		if err != nil || !fetched || !slices.Equal(names, []string{archive.EvidenceName(2)}) {
			r.t.Errorf("the node has %v, and asked for a copy: %t, %v", names, fetched, err)
		}
	})
}

// TestCorruptedIndexHidesNothing: a corrupted index is an error that names the file. An index of an earlier
// release, which has no checksums, is still read.
func TestCorruptedIndexHidesNothing(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.dropArchives(1)
		const name, magic, head = "00000001.index", "gongji-archive-index-v1\n", 48
		id, index := r.listPayments()[0], r.readFile(0, name)
		read := func(data []byte) []error {
			r.must(os.WriteFile(filepath.Join(r.dirs[0], name), data, 0o600))
			numbers, ofLink := r.listLink(false, 0)
			if ofLink == nil && len(numbers) != 1 {
				r.t.Errorf("a restored peer gets %v", numbers)
			}
			var ofBundle error
			r.readEvidence(r.sh, r.dirs[0], func(reader *archive.Reader) { _, ofBundle = reader.Messages(id, "") })
			return []error{ofLink, ofBundle}
		}
		old := append([]byte(magic), index[len(magic):head]...)
		for at, lines := head, int(index[head-9]); at < len(index); lines-- {
			size := 28 // of a subject
			if lines > 0 {
				size = 31
			}
			old, at = append(old, index[at:at+size]...), at+size+2
		}
		r.must(errors.Join(read(old)...))
		clear(index[head:])
		for _, err := range read(index) {
			if !errors.Is(err, archive.ErrArchive) || !strings.Contains(err.Error(), name) ||
				code.Of(err) != code.ArchiveUnavailable {
				r.t.Errorf("with a corrupted index: %v", err)
			}
		}
	})
}

// TestRunningNodeNoticesLostEvidence: a node that is not restarted reports an archive that was removed or
// corrupted, even if nobody reads it. It asks for a copy, and it verifies a file that an operator puts in its place.
func TestRunningNodeNoticesLostEvidence(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.dropArchives(1)
		name := archive.EvidenceName(1)
		intact, d, fetches := r.readFile(0, name), r.depsOf(r.sh.Nodes[0], r.dirs[0]), 0
		d.Fetch, d.Faults = func() { fetches++ }, new(archive.Faults)
		a, err := archive.NewEvidence(d, 1, nil)
		r.must(err)
		r.updateNodes(a)
		for _, step := range []struct {
			what string
			data []byte
			wait time.Duration
			lost bool
		}{
			{"removed", nil, time.Minute, true},
			{"replaced by a wrong file", []byte("wrong\n"), time.Minute, true},
			{"replaced by an intact copy", intact, time.Minute, false},
			{"corrupted", intact[:len(intact)/2], 10 * time.Minute, true},
		} {
			if r.replaceArchive(1, step.data); step.data == nil {
				r.must(os.Remove(filepath.Join(r.dirs[0], name)))
			}
			fetches = 0
			<-time.After(step.wait)
			r.updateNodes(a)
			if lost := d.Faults.ListUnavailable(); slices.Contains(lost, name) != step.lost || step.lost && fetches == 0 {
				r.t.Errorf("%s: the node reports %v, and asked for %d copies", step.what, lost, fetches)
			}
		}
	})
}
