package federation_test

import (
	"fmt"
	"testing"

	"gongji/federation"
)

// TestCountersign: three persons on three machines sign one after the other, and each sees how many are there.
func TestCountersign(t *testing.T) {
	t.Parallel()
	w := newSetup(t)
	a, b, c, x := newSealer(t, "a"), newSealer(t, "b"), newSealer(t, "c"), newSealer(t, "x")
	roots := federation.Roots{Keys: []federation.RootKey{rootKey(a), rootKey(b), rootKey(c)}, Threshold: 2}
	signed := w.signDirectory(t, w.Data)
	for i, step := range []struct {
		by   federation.SignFunc
		good string
		read bool
	}{
		{x.Sign, "[]", false}, {c.Sign, "[c-sign]", false}, {c.Sign, "[c-sign]", false}, {a.Sign, "[a-sign c-sign]", true},
	} {
		var err error
		if signed, err = federation.CountersignDirectory(w.Root.Hash, signed, step.by); err != nil {
			t.Fatal(err)
		}
		good, err := federation.DirectorySigners(w.Root, roots, signed)
		if err != nil || fmt.Sprint(good) != step.good {
			t.Errorf("step %d: %v, %v", i, good, err)
		}
		if _, err = federation.ReadDirectory(w.Root, roots, signed, nil); (err == nil) != step.read {
			t.Errorf("step %d: %v", i, err)
		}
	}
	if _, err := federation.CountersignDirectory(w.Root.Hash, []byte("{}"), a.Sign); !isRefused(err) {
		t.Errorf("%v", err)
	}
	if _, err := federation.DirectorySigners(w.Root, federation.Roots{}, signed); err == nil {
		t.Error("no roots")
	}
}
