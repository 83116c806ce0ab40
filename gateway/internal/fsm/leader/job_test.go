package leader_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/consensus"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

type logWithJobs struct {
	consensus.Log

	jobs leader.Jobs
}

func (l *logWithJobs) Jobs() *leader.Jobs { return &l.jobs }

// TestJobYields checks that a job pauses only for patients and for its rate, and never for long.
func TestJobYields(t *testing.T) {
	t.Parallel()
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		paying       bool
		others, rate int
		page, pause  time.Duration
	}{
		"idle":       {page: 10 * ms},
		"patients":   {paying: true, page: 10 * ms, pause: 10 * ms},
		"three jobs": {paying: true, others: 2, page: 10 * ms, pause: 30 * ms},
		"slow page":  {paying: true, page: time.Minute, pause: 2 * time.Second},
		"rate":       {paying: true, rate: 1000, page: 10 * ms, pause: 90 * ms},
	} {
		synctest.Test(t, func(t *testing.T) {
			log := new(logWithJobs)
			for range c.others {
				leader.BeginJob(log, "other", "其他")
			}
			job := leader.BeginJob(log, "export", "导出")
			job.Rate = c.rate
			job.SetProgress(50, 900)
			time.Sleep(c.page)
			log.jobs.Notify(ledger.Effects{Paying: c.paying})
			began := time.Now()
			if err := job.Yield(t.Context(), 100); err != nil || time.Since(began) != c.pause {
				t.Errorf("%s: paused for %s: %v", name, time.Since(began), err)
			}
			twin := leader.BeginJob(log, "export", "导出")
			twin.SetProgress(1, 0)
			if got := log.jobs.List(); len(got) != 1 || got[0].Done != 150 || got[0].Total != 900 {
				t.Errorf("%s: the progress is %v", name, got)
			}
			twin.End()
			if job.End(); len(log.jobs.List()) != 0 {
				t.Errorf("%s: an ended job is listed", name)
			}
		})
	}
}
