package directorywatch_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/internal/cluster/directorywatch"
)

// TestRetiredRootCannotWin: regions follow a new root key, and then reject the old one under any version.
// A region that knows only the new key does not report the old key's own versions.
func TestRetiredRootCannotWin(t *testing.T) {
	t.Parallel()
	withWatches(t, nil, func(t *testing.T, w *fixture) {
		key, err := emm.New().Generate()
		if err != nil {
			t.Fatal(err)
		}
		next := federation.Roots{Keys: []federation.RootKey{{ID: "next", Public: key.Public()}}, Threshold: 1}
		sign := func(message []byte) (string, []byte, error) {
			signature, failed := key.Sign(message)
			return "next", signature, failed
		}
		first := w.Directory
		second := w.next(first, func(d *federation.DirectoryData) {
			err = errors.Join(root.ChangeRoots(d, nil, w.Roots, next), root.SignSuccession(d, w.Root.Sign),
				root.SignSuccession(d, sign))
		}, sign)
		if err != nil {
			t.Fatal(err)
		}
		w.post(federation.DirectoryKey(2), second)
		passTime(time.Second)
		w.wantVersion(2, w.bj, w.sh, w.fz)
		forged := w.next(first, func(d *federation.DirectoryData) { d.Version = 9 })
		w.post(federation.DirectoryKey(9), forged)
		passTime(time.Second)
		w.wantVersion(2, w.bj, w.sh, w.fz)
		if countAudits(w.bj, "directory_refused", "directory_unsigned") != 1 {
			t.Errorf("%v", w.bj.Audits.List())
		}

		w.post(federation.DirectoryKey(1), first.Signed())
		passTime(time.Second)
		before := countAudits(w.fz, "directory_refused")
		deps := w.watches[fuzhou].Deps
		deps.Roots = next
		joined, err := directorywatch.New(deps)
		if err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if err = joined.Run(ctx); err != nil || countAudits(w.fz, "directory_refused") != before+1 { // only the forgery
			t.Errorf("%v: %v", err, w.fz.Audits.List())
		}
	})
}
