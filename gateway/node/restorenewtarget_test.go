//go:build integration && !race

package node_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"gongji/gateway/internal/cluster/backup"
	"gongji/internal/freeport"
)

// TestOldCopyIsRefusedWithANewTargetToo: the former target is available, and reaches further than the copy.
func TestOldCopyIsRefusedWithANewTargetToo(t *testing.T) {
	t.Parallel()
	y := typist{t, t.TempDir()}
	old := y.foundRegion(y.dir+"/backup", "")
	old.stop()
	must(0, os.CopyFS(y.dir+"/copy", os.DirFS(y.dir+"/backup")))
	store := must(backup.Open(y.dir+"/backup", "", backup.Deps{}))
	copied := must(store.ReadMark(t.Context())).Index
	old = y.start("n1")
	y.await(old, func() bool {
		_, _ = y.try("whoami") // It adds an entry once the node listens.
		return must(store.ReadMark(t.Context())).Index > copied
	})
	old.stop()
	y.write("new/.keep", "")
	nodes := map[string]typedNode{} // Both wait at the same time for the copy to stay unchanged.
	for dir, flags := range map[string]string{"same-target": "", "new-target": " --backup-target @new"} {
		port := freeport.Base(t)
		own := y.run(fmt.Sprintf("region restore --from @copy --dir @%s --nodes r1=127.0.0.1 --port %d%s",
			dir, port, flags))
		nodes[dir] = y.start(dir)
		y.approve(nodes[dir], port, own...)
	}
	for dir, n := range nodes {
		until(t, "the restore ends or continues", func() bool { return len(n.ended) > 0 || y.has(dir+"/data/observer*") })
		if len(n.ended) == 0 {
			t.Fatalf("%s: the region runs without the entries after %d", dir, copied)
		}
		if err := <-n.ended; !strings.Contains(fmt.Sprint(err), "backup.target has newer data") {
			t.Fatalf("%s: the node ends with %v", dir, err)
		}
	}
}
