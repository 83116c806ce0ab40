package simtest_test

// This file moves the date. Idle nodes cost computing time, so they are stopped until the day has almost come.

import (
	"sync"
	"time"

	"gongji/gateway/internal/domain/date"
)

// dailyWorkWait is long enough for the daily insurance check and the premiums to start.
const dailyWorkWait = 12 * time.Second

func currentDay() date.Date { return date.Of(time.Now()) }

func (s *swarm) passMidnight() error    { return s.passInto(currentDay().AddDays(1).Start()) }
func (s *swarm) passNewYear() error     { return s.passFirstOf(time.January) }
func (s *swarm) passSeasonStart() error { return s.passFirstOf(time.September) }

func (s *swarm) passMonthEnd() error {
	return s.passFirstOf(time.Now().In(date.Beijing()).Month()%12 + 1)
}

func (s *swarm) passBenefitYear() error {
	hasJulyYear := func(r regionPlan) bool { return r.julyYear }
	return withOne(s, s.plan.regions, hasJulyYear, func(regionPlan) error { return s.passFirstOf(time.July) })
}

func (s *swarm) passFirstOf(month time.Month) error {
	next := time.Date(date.YearOf(time.Now()), month, 1, 0, 0, 0, 0, date.Beijing())
	if !next.After(time.Now()) {
		next = next.AddDate(1, 0, 0)
	}
	if next.AddDate(0, 3, 0).After(s.firstDirectory.Expires()) { // nobody renews it
		return errNoEffect
	}
	return s.passInto(next)
}

// passInto lets a day begin, either during the next steps or before them.
func (s *swarm) passInto(midnight time.Time) error {
	if err := s.skipTo(midnight.Add(-6 * time.Second)); err != nil || s.oneIn(3) {
		return err
	}
	time.Sleep(dailyWorkWait)
	s.checkDue = true
	return nil
}

func (s *swarm) skipTo(at time.Time) error {
	if s.awaitFaults(); time.Until(at) < time.Minute {
		return nil
	}
	var stopping sync.WaitGroup
	for _, m := range s.allMachines() {
		stopping.Go(m.stop)
	}
	stopping.Wait()
	s.broker.stop()
	time.Sleep(time.Until(at))
	s.outside.federation.Started = time.Now()
	return s.start()
}
