package midnight_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/internal/midnight"
)

func TestOnlyTheEndOfBeijingsDayIsSkipped(t *testing.T) {
	t.Parallel()
	for before, want := range map[time.Duration]time.Duration{time.Minute: time.Minute, time.Hour: 0, 0: 0} {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(16*time.Hour - before) // The clock starts at 08:00 in Beijing.
			began := time.Now()
			if got := midnight.Avoid(time.Now).Sub(began); got != want {
				t.Errorf("%s before midnight, the wait is %s", before, got)
			}
		})
	}
}
