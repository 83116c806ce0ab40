package archive

import (
	"testing"
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// TestPace: the archive of a quiet day is written slowly, that of a busy minute in a third of a minute.
func TestPace(t *testing.T) {
	for gathered, want := range map[time.Duration]int{24 * time.Hour: 2000, time.Minute: 12_000, 0: 720_000} {
		cut := time.Now()
		got := chooseRate(&ledger.ArchiveRecord{Since: cut.Add(-gathered), Cut: cut, Spans: []ledger.Span{
			{FromEpoch: 1, FromLast: 500, ToEpoch: 1, ToLast: 240_500},
		}})
		if got != want {
			t.Errorf("what came in %v is written at %d messages a second, want %d", gathered, got, want)
		}
	}
}
