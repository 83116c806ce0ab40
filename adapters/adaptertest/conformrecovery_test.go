package adaptertest_test

import (
	"context"
	"testing"
	"testing/synctest"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
)

type emptyListCore struct{ *adaptertest.SimCore }

func (emptyListCore) OpenHolds(context.Context, string) ([]adapters.OpenHold, string, error) {
	return nil, "", nil
}

type anyHistoryCore struct{ *adaptertest.SimCore }

func (anyHistoryCore) RaiseGeneration(context.Context, adapters.Generation) error { return nil }

// TestConformityOfOptionalCalls: a core without the calls for recovery conforms, one with faulty calls does not,
// and the run records no generation of its own.
func TestConformityOfOptionalCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		without := runConformance(t, newTestCore(adaptertest.SimOptions{Claims: keepAll, NoRecovery: true}))
		if !without.OK() || !hasVerdict(without, "recover", adaptertest.Absent) {
			t.Errorf("a core without the calls:\n%s", without)
		}
		listing, fenced := newTestCore(adaptertest.SimOptions{Claims: keepAll}), newTestCore(adaptertest.SimOptions{})
		adaptertest.RunFenceContract(t, fenced)
		for _, core := range []adapters.Core{emptyListCore{listing}, anyHistoryCore{fenced}} {
			if report := runConformance(t, core); !hasVerdict(report, "recover", adaptertest.Broken) {
				t.Errorf("%T:\n%s", core, report)
			}
		}
		if g, err := listing.Generation(t.Context()); g.History != "" || err != nil {
			t.Errorf("the run has recorded %v, %v", g, err)
		}
	})
}
