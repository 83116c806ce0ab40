package search

import (
	"strings"
	"testing"

	"gongji/gateway/internal/fsm/ledger"
)

// TestShortfallAdviceNamesTheOtherRegion: without its alarm, the item still has advice for this region's role.
func TestShortfallAdviceNamesTheOtherRegion(t *testing.T) {
	t.Parallel()
	item := &ledger.Irregular{Kind: ledger.IrregularShortfall, ID: "h-310000-1mbzdkg10r0tkga9b4eevq3m85yy-1"}
	for self, want := range map[string]string{"310000": "with the payer's region", "350100": "with the visit region"} {
		if got := (Judge{Self: self}).judgeIrregular(item).What.EN; !strings.Contains(got, want) {
			t.Errorf("%s is told %q, want %q", self, got, want)
		}
	}
}
