//go:build integration && !race

package node_test

import (
	"fmt"
	"os"
	"testing"

	"gongji/gateway/internal/cluster/backup"
	"gongji/internal/freeport"
)

// TestRejectedCopyInABucketIsFollowedByTheFolder: the error says to restore from backup.target, and the manual
// says to repeat the command.
func TestRejectedCopyInABucketIsFollowedByTheFolder(t *testing.T) {
	t.Parallel()
	y := typist{t, t.TempDir()}
	y.foundRegion(y.dir+"/backup", "").stop()
	bucket := &backupDrill{t: t}
	bucket.useBucket()
	must(0, os.CopyFS(bucket.dir, os.DirFS(y.dir+"/backup")))
	store := must(backup.Open(y.dir+"/backup", "", backup.Deps{}))
	copied := must(store.ReadMark(t.Context())).Index
	old := y.start("n1")
	y.await(old, func() bool {
		_, _ = y.try("whoami") // It adds an entry once the node listens.
		return must(store.ReadMark(t.Context())).Index > copied
	})
	old.stop()
	restore := func(from string) typedNode {
		port := freeport.Base(t)
		own := y.run(fmt.Sprintf("region restore --from %s --dir @new --nodes r1=127.0.0.1 --port %d", from, port))
		n := y.start("new")
		y.approve(n, port, own...)
		return n
	}
	y.awaitEnd(restore(bucket.target+" --s3-file "+bucket.flags[1]), "backup.target has newer data")
	y.await(restore("@backup"), func() bool { return y.has("new/data/observer*") })
}
