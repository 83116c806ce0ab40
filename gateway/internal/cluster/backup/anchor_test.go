package backup_test

import (
	"context"
	"errors"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/gateway/internal/cluster/backup"
)

// TestStaleTargetIsFound: a copy of the target has the region's marker, but its log stands still. The node, the
// commands and the weekly verification all notice that.
func TestStaleTargetIsFound(t *testing.T) {
	withSite(t, func(s *site) {
		ctx, n := s.t.Context(), s.newNode("a", 10, generation(0)).start().advance(2)
		a := &backup.Anchor{Target: s.Target, DataDir: s.t.TempDir()}
		for _, applied := range []uint64{12, 12, 12, 20, 30} {
			must(s.t, a.Check(ctx, generation(0), applied, false))
			<-time.After(time.Minute)
		}
		running := a.Check(ctx, generation(0), 40, false)
		restarted := *s.Target
		restarted.Anchor = &backup.Anchor{Target: s.Target, DataDir: a.DataDir}
		_, weekly := restarted.VerifyNewest(ctx, 1<<30)
		for i, err := range []error{running, weekly, restarted.Anchor.Check(ctx, generation(0), 40, false)} {
			if !errors.Is(err, backup.ErrStale) {
				s.t.Errorf("%d: %v", i, err)
			}
		}
		n.advance(8)
		must(s.t, a.CheckNoted(ctx))
	})
}

// TestRestoredNodeCreatesNoTarget: the restore has read a copy, and the configured path does not exist.
func TestRestoredNodeCreatesNoTarget(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("a", 10, generation(0)).start().stop()
		m, err := s.Find(s.t.Context(), "")
		s.Anchor = &backup.Anchor{Target: s.Target, DataDir: s.t.TempDir()}
		must(s.t, errors.Join(err, backup.ExpectAfterRestore(s.Anchor.DataDir, s.dir, m), os.RemoveAll(s.dir)))
		s.newNode("b", 20, generation(1)).start().wantProblem("already has a backup")
		if _, err = os.Stat(s.dir); !errors.Is(err, os.ErrNotExist) {
			s.t.Errorf("the target was created: %v", err)
		}
	})
}

// TestProbesDoNotCollide: gateway status makes all nodes probe simultaneously.
func TestProbesDoNotCollide(t *testing.T) {
	s := newSite(t, t.TempDir(), "")
	must(t, s.RaiseGeneration(t.Context(), adapters.Generation{History: "one"}))
	var failed atomic.Int64
	var nodes sync.WaitGroup
	for range 3 {
		a := &backup.Anchor{Target: s.Target, DataDir: t.TempDir(), Second: true}
		nodes.Go(func() {
			for range 100 {
				if err := a.Check(t.Context(), generation(0), 1, false); err != nil && failed.Add(1) == 1 {
					t.Error(err)
				}
			}
		})
	}
	nodes.Wait()
}

// TestLoneNodeContinuesNoOldCopy: an old copy lies under the mount point, also after a restart.
func TestLoneNodeContinuesNoOldCopy(t *testing.T) {
	withSite(t, func(s *site) {
		s.Anchor = &backup.Anchor{
			Target: s.Target, DataDir: s.t.TempDir(),
			OthersHave: func(context.Context, uint64, uint64) (bool, bool) { return false, false },
		}
		n, old := s.newNode("a", 10, generation(0)).start(), s.t.TempDir()+"/old"
		must(s.t, os.CopyFS(old, os.DirFS(s.dir)))
		n.advance(5)
		for range 3 {
			must(s.t, s.Anchor.Check(s.t.Context(), generation(0), 15, false))
			<-time.After(time.Minute)
		}
		synctest.Wait()
		must(s.t, errors.Join(os.RemoveAll(s.dir), os.Rename(old, s.dir)))
		n.advance(5).stop()
		n.start().wantProblem("lacks the region's recent log")
		s.wantRestore("snapshot 10")
		must(s.t, s.Anchor.AcceptCopy())
		<-time.After(time.Minute)
		s.wantRestore("a 20")
	})
}

// TestFormerTargetIsFenced: the old site's share returns after the region was restored with another target.
func TestFormerTargetIsFenced(t *testing.T) {
	withSite(t, func(s *site) {
		old, away := s.newNode("a", 10, generation(0)).start(), s.t.TempDir()+"/away"
		old.stop()
		must(s.t, os.Rename(s.dir, away))
		restored := newSite(s.t, s.t.TempDir(), "").newNode("b", 20, generation(1))
		must(s.t, backup.NoteFormer(restored.shipper.Config.DataDir, []backup.Former{{Address: s.dir}}))
		restored.start()
		<-time.After(time.Minute)
		if restored.shipper.CheckFormer() == nil {
			s.t.Error("nothing shows that the target is not fenced")
		}
		must(s.t, os.Rename(away, s.dir)) // This fails if the node has written under the mount point.
		<-time.After(time.Minute)
		must(s.t, restored.shipper.CheckFormer())
		old.start().wantProblem("restored on other nodes")
	})
}
