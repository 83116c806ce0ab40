package simtest_test

// This file has a core system lose its last seconds during payments, and an operator repair it.

import "time"

func (d *drill) playCoreLoss() error {
	if err := d.playRound(d.loseAndRepair, kindLane); err != nil {
		return err
	}
	if err := d.playRound(d.watchBooks, kindLane); err != nil {
		return err
	}
	return d.checkRest()
}

// loseAndRepair loses one shard with odd seeds, and the whole database with even ones. The leader crashes during the
// repair.
func (d *drill) loseAndRepair() error {
	r, dice := d.subject, d.newRandom()
	pause := func() { time.Sleep(time.Duration(dice.Int64N(int64(roundLength / 2)))) }
	pause()
	l := d.backUpCore(r)
	if d.seed%2 == 1 {
		l.chooseShard(dice)
	}
	time.Sleep(roundLength / 4)
	pause()
	l.restore()
	_, err := l.awaitStop(l.at)
	if err != nil {
		return err
	}
	if err = l.beginRepair(); err != nil {
		return err
	}
	pause()
	crashed := (&fault{region: r}).leaderMachine()
	d.cutPower(crashed)
	if err = crashed.start(); err != nil {
		return err
	}
	lacking, err := l.checkRepair()
	if err != nil || len(lacking) == 0 {
		return err
	}
	return l.clearAlarms()
}
