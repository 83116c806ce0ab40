package archive_test

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"testing"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
)

// findAmong returns how many of some files of the first node belong to the state, and what is missing.
func (r *auditRegion) findAmong(names []string) (int, []string) {
	r.t.Helper()
	found := 0
	find := func(name, digest string) (archive.Identity, bool) {
		data, err := os.ReadFile(filepath.Join(r.dirs[0], path.Base(name)))
		id, failed := archive.Identify(name, bytes.NewReader(data), r.sh.Sealer.Hash)
		if err != nil || failed != nil || digest != "" && id.Digest != digest {
			return id, false
		}
		found++
		return id, true
	}
	var missing []string
	err := r.sh.ReadState(func(v ledger.View) error {
		var err error
		missing, err = archive.FindFiles(v, nil, names, find)
		return err
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return found, missing
}

// TestFindAuditFiles: whichever file of dropped lines is missing, that is told, and the others are still found.
func TestFindAuditFiles(t *testing.T) {
	t.Parallel()
	withAudit(t, func(r *auditRegion) {
		for range 4 {
			r.writeLines(auditLines)
			r.sign()
			r.passTime()
			r.updateAll()
		}
		var names []string
		for _, name := range filesIn(r.t, r.dirs[0]) {
			names = append(names, "audit/"+name)
		}
		if found, missing := r.findAmong(names); found != 3 || missing != nil {
			r.t.Fatalf("%d of %q found, missing %q", found, names, missing)
		}
		for i, name := range names {
			if found, missing := r.findAmong(slices.Delete(slices.Clone(names), i, i+1)); found != 2 || len(missing) != 1 {
				r.t.Errorf("without %s: %d found, missing %q", name, found, missing)
			}
		}
	})
}
