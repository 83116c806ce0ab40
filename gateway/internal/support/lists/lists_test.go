package lists_test

import (
	"slices"
	"strconv"
	"testing"

	"gongji/gateway/internal/support/lists"
)

func TestMap(t *testing.T) {
	t.Parallel()
	if got := lists.Map([]int{2, 1, 2}, strconv.Itoa); !slices.Equal(got, []string{"2", "1", "2"}) {
		t.Errorf("got %q, want 2, 1, 2", got)
	}
	if got := lists.Map(nil, strconv.Itoa); got == nil || len(got) != 0 {
		t.Errorf("got %#v for nil, want an empty list that is not nil", got)
	}
}

func TestDistinct(t *testing.T) {
	t.Parallel()
	list := []int{3, 1, 3, 2}
	if got := lists.Distinct(list); !slices.Equal(got, []int{1, 2, 3}) {
		t.Errorf("got %v, want 1, 2, 3", got)
	}
	if !slices.Equal(list, []int{3, 1, 3, 2}) {
		t.Errorf("the argument was changed to %v", list)
	}
	if got := lists.Distinct([]int{}); got != nil {
		t.Errorf("got %#v for an empty list, want nil", got)
	}
}
