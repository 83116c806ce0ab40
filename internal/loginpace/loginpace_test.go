package loginpace_test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"gongji/internal/loginpace"
)

// TestPauses: however often callers ask, a rejected password reaches the server only a few times.
func TestPauses(t *testing.T) {
	for hurries, want := range map[bool][]int{
		false: {0, 10, 40, 130, 400, 700}, true: {0, 1, 10, 11, 40, 41, 130, 131, 400, 401, 700, 701},
	} {
		synctest.Test(t, func(t *testing.T) {
			var g loginpace.Gate
			var tried []int
			for second := range 900 {
				if hurries {
					g.Hurry()
				}
				if g.Enter() == nil {
					tried = append(tried, second)
					g.Reject(errors.New("rejected"))
				}
				time.Sleep(time.Second)
			}
			if g.Accept(); !slices.Equal(tried, want) || g.Enter() != nil {
				t.Errorf("tried at %v, want %v and an open gate", tried, want)
			}
		})
	}
}
