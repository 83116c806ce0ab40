package simtest_test

// This file has a core system lose its last seconds during payments, and an operator repair it.

import (
	"errors"
	"net/http"
	"time"

	"gongji/adapters/adaptertest"
	"gongji/gateway/client/admin"
)

func (d *drill) playCoreLoss() error {
	if err := d.playRound(d.loseAndRepair, kindLane); err != nil {
		return err
	}
	if err := d.playRound(d.watchBooks, kindLane); err != nil {
		return err
	}
	return d.checkRest()
}

func (d *drill) loseAndRepair() error {
	r, dice := d.subject, d.newRandom()
	time.Sleep(time.Duration(dice.Int64N(int64(roundLength / 2))))
	backup, since := r.core.Backup(), time.Now().Add(-time.Minute) // The nodes' clocks differ.
	time.Sleep(time.Duration(dice.Int64N(int64(roundLength / 2))))
	d.events.addEvent("FAULT", "", "the core system of %s is restored", r.code)
	r.core.SetFaults(adaptertest.Faults{Down: true})
	time.Sleep(roundLength / 2)
	r.core.RunPending()
	r.core.Restore(backup)
	r.core.SetFaults(normalCore())
	err := d.repeatStep("the repair begins", func() error {
		return r.askAnyAdmin(http.MethodPost, "/core/repair", `{"since":"`+since.Format(time.RFC3339)+`"}`, nil)
	})
	if err != nil {
		return err
	}
	time.Sleep(time.Duration(dice.Int64N(int64(roundLength / 2))))
	crashed := (&fault{region: r}).leaderMachine()
	d.cutPower(crashed)
	if err = crashed.start(); err != nil {
		return err
	}
	return d.repeatStep("the repair has ended", func() error {
		var status admin.Status
		if failed := r.askAnyAdmin(http.MethodGet, "/status?core=ask", "", &status); failed != nil {
			return failed
		}
		if status.Core.State != admin.CoreAnswers {
			return errors.New(status.Core.Cause)
		}
		return nil
	})
}
