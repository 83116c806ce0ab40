package daemon

import "testing"

func TestLargeHeapGrowsLess(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		percent, want int
		liveMiB       uint64
	}{{400, 400, 0}, {400, 400, 256}, {400, 200, 512}, {400, 100, 8192}, {800, 400, 512}, {50, 50, 8192}} {
		if got := choosePercent(c.percent, c.liveMiB<<20); got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
