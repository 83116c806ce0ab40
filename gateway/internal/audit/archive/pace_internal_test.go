package archive

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// TestPace: the archive of a quiet day is written slowly, that of a busy minute in a third of a minute.
func TestPace(t *testing.T) {
	const pages = 1000
	for gathered, want := range map[time.Duration]time.Duration{
		24 * time.Hour: pages * pageTimeMax, time.Minute: 20 * time.Second,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			p := newPace(&ledger.ArchiveRecord{Since: began.Add(-gathered), Cut: began, Spans: []ledger.Span{
				{FromEpoch: 1, FromLast: 500, ToEpoch: 1, ToLast: 500 + pages*pageMessages - 1},
			}})
			time.Sleep(time.Second) // a writer that is behind catches up
			for range pages + 1 {
				if err := p.awaitPage(t.Context()); err != nil {
					t.Fatal(err)
				}
			}
			if took := time.Since(began); took != want {
				t.Errorf("what came in %v takes %v of virtual time, not %v", gathered, took, want)
			}
		})
	}
}
