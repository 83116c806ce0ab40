package archive_test

import (
	"io"
	"os"
	"slices"
	"testing"

	"gongji/gateway/internal/audit/archive"
)

// checkCopies copies the first file of a node to one that has none: first damaged, then whole.
func checkCopies(t *testing.T, from, to *archive.Archivist) {
	t.Helper()
	names, err := from.ListFiles()
	if err != nil || len(names) == 0 {
		t.Fatalf("%q, %v", names, err)
	}
	data, err := from.ReadPart(names[0], 0, 1<<20)
	if err != nil {
		t.Fatal(err)
	}
	write := func(out io.Writer) error {
		_, failed := out.Write(data)
		return failed
	}
	if _, err = from.ReadPart(names[0]+"/../"+names[0], 0, 1); err == nil || to.TakeFile("other", write) == nil {
		t.Error("a name that is no archive's is taken")
	}
	for _, want := range [][]string{nil, names[:1]} {
		data[len(data)-6] ^= 1 // in the checksum of the last member
		err = to.TakeFile(names[0], write)
		if got, _ := to.ListFiles(); !slices.Equal(got, want) || (err == nil) != (want != nil) {
			t.Fatalf("it has %q and should have %q: %v", got, want, err)
		}
	}
}

// TestCopyEvidence: an archive that has left the state comes from another node, and proves there what it did.
func TestCopyEvidence(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		r.passDay()
		r.passDay()
		fresh := r.newEvidence(r.sh.Nodes[2], r.t.TempDir())
		r.updateNodes(fresh)
		if err := os.RemoveAll(fresh.Dir); err != nil || !r.firstArchive().Gone {
			r.t.Fatalf("the state still has the archive, or %v", err)
		}
		checkCopies(r.t, r.all[0], fresh)
		r.updateNodes(fresh)
		if report, err := r.verifyFolder(fresh.Dir, nil); err != nil || report.First != 1 {
			r.t.Errorf("%+v, %v", report, err)
		}
	})
}
