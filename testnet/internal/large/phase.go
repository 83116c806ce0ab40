package large

// This file measures one phase of the scenario, and waits for the region's jobs.

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"gongji/internal/bilingual"
	"gongji/testnet/internal/large/family"
	"gongji/testnet/poll"
)

const (
	stallMax    = 2 * time.Minute // without progress
	reportEvery = 30 * time.Second
	// A wait pauses for pollPause, or for pollRest times as long as its last query took, so that it adds little load.
	pollPause = 200 * time.Millisecond
	pollRest  = 20
)

// The jobs that the region starts automatically. They overlap, so each phase records the progress of all.
const (
	walletsJob  = "wallets returned"
	checkJob    = "grants checked" // once for the payer, and once for a local beneficiary
	premiumsJob = "premiums paid"
	checkEnded  = "daily check ended" // 1 when the check of the new year has ended
)

func (s *side) countJobs(ctx context.Context) (map[string]int, error) {
	var wallets int
	metrics, err := readPage(ctx, s.node().APIURL()+"/metrics")
	err = errors.Join(err, s.db.QueryRowContext(ctx, countReturned, family.NewYear()).Scan(&wallets))
	counts := map[string]int{
		walletsJob:  wallets,
		checkJob:    int(findNumber(metrics, `gongji_sweep_grants_total{what="seen"}`)),
		premiumsJob: int(findNumber(metrics, `gongji_premiums{purpose="resident_premium",state="paid"}`)),
	}
	if int64(findNumber(metrics, "\ngongji_sweep_finished_timestamp_seconds")) >= family.NewYear().Unix() {
		counts[checkEnded] = 1
	}
	return counts, err
}

// await calls look until it returns true or an error. It fails if the progress that look returns stops changing.
func await(ctx context.Context, what string, look func() (int, bool, error)) error {
	for last, changed := 0, time.Now(); ; {
		began := time.Now()
		progress, done, err := look()
		if done || err != nil {
			return err
		}
		if progress != last {
			last, changed = progress, time.Now()
		}
		if time.Since(changed) > stallMax {
			return bilingual.Parenthesized.Errorf("%s: no progress for %s", "长时间没有进展", what, stallMax)
		}
		if !poll.Pause(ctx, min(max(pollPause, pollRest*time.Since(began)), pollRest*pollPause)) {
			problem := bilingual.Parenthesized.Errorf("%s: stopped waiting", "等待中止", what)
			return fmt.Errorf("%w: %w", problem, ctx.Err())
		}
	}
}

// watchJob waits until a job has reached its total, or has run for limit since it was first seen. 0 means no limit.
func (s *side) watchJob(ctx context.Context, job string, total int, limit time.Duration) error {
	began := time.Now()
	return await(ctx, job, func() (int, bool, error) {
		counts, err := s.countJobs(ctx)
		if counts[job] == 0 {
			began = time.Now()
		}
		done := counts[job] >= total || job == checkJob && counts[checkEnded] > 0
		return counts[job], done || limit > 0 && time.Since(began) > limit, err
	})
}

// measurePhase runs work while patients pay. A failure is reported at the end of the run, so that the later phases are
// still measured.
func (s *side) measurePhase(ctx context.Context, name string, work func() error) {
	if ctx.Err() != nil {
		return
	}
	s.say("Phase %q begins.", name)
	before, err := s.countJobs(ctx)
	err = errors.Join(err, s.profile("profile", name))
	told := s.platform.payDuring(ctx, func() {
		began := time.Now()
		err = errors.Join(err, s.withProgress(ctx, work))
		took := time.Since(began).Seconds()
		after, failed := s.countJobs(ctx)
		if err = errors.Join(err, failed, s.profile("save", name)); err == nil {
			s.record(name, "duration, s", took)
		}
		for _, job := range []string{walletsJob, checkJob, premiumsJob} {
			if n := float64(after[job] - before[job]); n > 0 {
				s.record(name, job, n)
				s.record(name, job+" a second", n/took)
			}
		}
	})
	if ctx.Err() != nil {
		return
	}
	s.recordBills(name, told)
	s.recordMemory(name)
	if err != nil {
		s.say("Phase %q failed: %v", name, err)
		s.failed = errors.Join(s.failed, fmt.Errorf("%s: %w", name, err))
	}
}

// withProgress prints a line from time to time while work runs.
func (s *side) withProgress(ctx context.Context, work func() error) error {
	var reporter sync.WaitGroup
	defer reporter.Wait()
	ctx, done := context.WithCancel(ctx)
	defer done()
	reporter.Go(func() {
		for began := time.Now(); poll.Pause(ctx, reportEvery); {
			n, _ := s.countJobs(ctx) // The node is down during a restore.
			s.say("  After %.0f s: %d SQL round trips, %d %s, %d %s, %d %s.", time.Since(began).Seconds(),
				s.relay.Trips.Load(), n[walletsJob], walletsJob, n[checkJob], checkJob, n[premiumsJob], premiumsJob)
		}
	})
	return work()
}

// measureLoad measures the cost of a payment from an account or from a wallet, for beneficiaries of the large region.
func (s *side) measureLoad(ctx context.Context, name string, clients int, wallet bool) error {
	fits := func(g family.Grant) bool { return g.HasWallet() == wallet && !g.Ends() && !g.IsCrossRegion() }
	p, clients := s.platform, min(clients, s.ClientsMax)
	first := len(p.told)
	p.payBusily(ctx, clients, s.Window/4, fits) // This opens the connections.
	unprofiled := s.profile("profile", name)
	node, database, unread := s.readCPUs()
	warm, trips, began := len(p.told), s.relay.Trips.Load(), time.Now()
	p.payBusily(ctx, clients, s.Window, fits)
	paid, took := float64(len(selectPaid(p.told[warm:]))), time.Since(began)
	nodeAfter, databaseAfter, err := s.readCPUs()
	if err = errors.Join(err, unread, unprofiled, ctx.Err()); err == nil && paid > 0 {
		node, database = (nodeAfter-node)*1000/paid, (databaseAfter-database)*1000/paid
		s.record(name, "SQL round trips of a payment", float64(s.relay.Trips.Load()-trips)/paid)
		s.record(name, "payments a second", paid/took.Seconds())
		s.record(name, "CPU of a payment, ms", node+database)
		s.record(name, "of which the node, ms", node)
	}
	if ctx.Err() == nil {
		s.recordBills(name, p.told[first:])
	}
	return errors.Join(err, s.profile("save", name))
}
