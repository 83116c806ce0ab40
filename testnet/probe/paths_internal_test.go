package probe

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// TestProfiledPackagesExist fails when a package moves. A stale path would attribute its CPU time to another component
// without any error.
func TestProfiledPackagesExist(t *testing.T) {
	t.Parallel()
	for _, s := range slices.Concat(stages, causes) {
		path, ours := strings.CutPrefix(s.prefix, "gongji/")
		if !ours {
			continue
		}
		folder, _, _ := strings.Cut(path, ".")
		if files, err := filepath.Glob(filepath.Join("..", "..", folder, "*.go")); err != nil || len(files) == 0 {
			t.Errorf("%s is not a package of this module (%v)", s.prefix, err)
		}
	}
}
