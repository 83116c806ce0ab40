package leader

// This file paces all long work of a node, so that it yields to payments, and keeps its progress for the status.

import (
	"context"
	"slices"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	payingLasts = 2 * time.Second // Jobs yield for this long after a step of a payment.
	yieldMax    = 2 * time.Second // A page that took longer has mostly waited for another system.
)

// Jobs has the jobs that run on one node. The node's log provides it through a method Jobs. The zero value is ready for
// use. It is safe for concurrent use.
type Jobs struct {
	mu      sync.Mutex
	running []*Job // one for each goroutine that works on a job
	paid    time.Time
}

// Job is one run of work that has many pages. It belongs to one goroutine.
type Job struct {
	Rate int // the most records in a second, or 0 for no limit

	jobs      *Jobs
	progress  admin.Job // protected by jobs.mu
	pageBegan time.Time
}

// JobsOf returns the jobs of a log's node. With a log that provides none, jobs never see a payment.
func JobsOf(log consensus.Log) *Jobs {
	if node, ok := log.(interface{ Jobs() *Jobs }); ok {
		return node.Jobs()
	}
	return new(Jobs)
}

// Notify receives the effects of applied commands on every node.
func (s *Jobs) Notify(e ledger.Effects) {
	if e.Paying {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.paid = time.Now()
	}
}

// List returns the progress of the jobs that have any, the oldest first, and each name once.
func (s *Jobs) List() []admin.Job {
	s.mu.Lock()
	defer s.mu.Unlock()
	var all []admin.Job
	for _, j := range s.running {
		isSame := func(listed admin.Job) bool { return listed.Name == j.progress.Name }
		if j.progress.Done+j.progress.Total > 0 && !slices.ContainsFunc(all, isSame) {
			all = append(all, j.progress)
		}
	}
	return all
}

// BeginJob begins the first page of a job, which has a name in English and in Chinese. The caller must call End.
func BeginJob(log consensus.Log, en, zh string) *Job {
	j := &Job{jobs: JobsOf(log), progress: admin.Job{Name: admin.Words{EN: en, ZH: zh}}, pageBegan: time.Now()}
	j.jobs.mu.Lock()
	defer j.jobs.mu.Unlock()
	j.jobs.running = append(j.jobs.running, j)
	return j
}

// End removes the job from the status.
func (j *Job) End() {
	j.jobs.mu.Lock()
	defer j.jobs.mu.Unlock()
	j.jobs.running = slices.DeleteFunc(j.jobs.running, func(other *Job) bool { return other == j })
}

// SetProgress is for a job that knows its total, or that continues an earlier run.
func (j *Job) SetProgress(done, total int64) {
	j.jobs.mu.Lock()
	defer j.jobs.mu.Unlock()
	j.progress.Done, j.progress.Total = done, total
}

// Yield counts the records of a finished page, and waits until the next page may begin. While patients pay, it waits as
// long as the page took, once for each running job. All jobs together then work less than all of the time, and slow
// down with the node, but none starves. The caller must not hold a lock. The error is that of the context.
func (j *Job) Yield(ctx context.Context, records int) error {
	took, pause := time.Since(j.pageBegan), time.Duration(0)
	j.jobs.mu.Lock()
	j.progress.Done += int64(records)
	if time.Since(j.jobs.paid) < payingLasts {
		pause = min(took*time.Duration(len(j.jobs.running)), yieldMax)
	}
	j.jobs.mu.Unlock()
	if j.Rate > 0 {
		pause = max(pause, time.Duration(records)*time.Second/time.Duration(j.Rate)-took)
	}
	Pause(ctx, pause)
	j.pageBegan = time.Now()
	return ctx.Err()
}
