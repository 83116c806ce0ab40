package kv

import (
	"testing"
	"testing/synctest"

	"gongji/consensus"
)

func TestViewLearnsOfItsReplacement(t *testing.T) {
	withStore(t, func(t *testing.T, s *Store) {
		replaced := make(chan error)
		failOn(t, s.ViewState(t.Context(), func(r consensus.Reader) error {
			view, ok := r.(interface{ IsReplaced() bool })
			if !ok || view.IsReplaced() {
				t.Fatal("a new view does not report that it is current")
			}
			go func() { replaced <- s.ReplaceLive(t.Context(), func() error { return nil }) }()
			if synctest.Wait(); !view.IsReplaced() {
				t.Error("the view does not report that the node waits for it")
			}
			return nil
		}))
		failOn(t, <-replaced)
	})
}
