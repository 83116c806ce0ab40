package simtest_test

// This file has a leader lose its core system during payments, so that it hands over automatically.

import (
	"errors"
	"time"
)

func (d *drill) playUnfitLeader() error {
	findLeader := (&fault{region: d.subject}).leaderMachine
	unfit := findLeader()
	defer unfit.isCutOff.Store(false)
	d.work.Go(func() {
		time.Sleep(time.Duration(d.newRandom().Int64N(int64(roundLength))))
		d.events.addEvent("FAULT", "", "%s loses its core system", unfit.id)
		unfit.isCutOff.Store(true)
	})
	for began := time.Now(); !unfit.isCutOff.Load() || findLeader() == unfit; {
		if time.Since(began) > 2*stepWaitMax {
			return errors.New("the leader without a core system has not handed over")
		}
		if err := d.playRound(d.watchBooks, kindLane); err != nil {
			return err
		}
	}
	unfit.isCutOff.Store(false)
	return d.checkRest()
}
