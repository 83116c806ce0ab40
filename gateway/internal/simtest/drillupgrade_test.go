package simtest_test

// This file tests the gate of the data format, and then restarts a region node by node as an upgrade does.

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"time"

	"gongji/gateway/internal/fsm/ledger"
)

// startWithoutMember checks that a new region serves nothing while one member, which may come back with any program,
// is silent. That member stops because it has upgrade.hold.
func (d *drill) startWithoutMember() error {
	order := d.shuffleMachines()
	silent, present := order[0], order[1:]
	if err := d.broker.start(); err != nil {
		return err
	}
	silent.holds.Store(true)
	for _, m := range order {
		d.startMachine(m)
	}
	held := silent.currentRun()
	held.stopExpected.Store(true)
	time.Sleep(roundLength)
	select {
	case <-held.done:
	default:
		d.events.reportFailure("R-24 %s runs in a new region with upgrade.hold", silent.id)
	}
	silent.stop()
	silent.holds.Store(false)
	for _, m := range present {
		if m.askAdmin(http.MethodGet, "/readyz", "", nil) == nil || m.changeState() == nil {
			d.events.reportFailure("R-24 %s serves before all members have responded", m.id)
		}
	}
	return nil
}

func (d *drill) playUpgrade() error {
	order := d.shuffleMachines()
	last := order[len(order)-1]
	for _, m := range order {
		m.holds.Store(m == last)
		if err := d.playRound(func() error { return d.restartNode(m) }, kindLane, kindSlow, kindOneWay); err != nil {
			return err
		}
	}
	if err := d.playRound(func() error { return d.finishUpgrade(last) }, kindLane); err != nil {
		return err
	}
	return d.checkRest()
}

func (d *drill) restartNode(m *machine) error {
	time.Sleep(time.Duration(d.rng.Int64N(int64(roundLength / 4))))
	m.stop()
	d.startMachine(m)
	if err := d.awaitReady(m); err != nil {
		return err
	}
	d.books.checkRunning()
	return nil
}

// finishUpgrade removes upgrade.hold from the last node, which first crashes and comes back with it.
func (d *drill) finishUpgrade(last *machine) error {
	d.cutPower(last)
	time.Sleep(roundLength / 2)
	d.startMachine(last)
	if err := d.awaitReady(last); err != nil {
		return err
	}
	last.holds.Store(false)
	if err := d.restartNode(last); err != nil {
		return err
	}
	return d.repeatStep("the region serves its operators", last.changeState)
}

// changeState has the node propose a command. It returns nil if the ledger has applied it.
func (m *machine) changeState() error {
	const body = `{"platform":"hospital","url":"https://his.example/"}`
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
	defer cancel()
	status, text, err := m.callNode(ctx, true, http.MethodPost, "/admin/v1/notices/withdraw", body)
	if err == nil && status != http.StatusNotFound { // The ledger does not know this address.
		return fmt.Errorf("%s responds with %d %s", m.id, status, text)
	}
	return err
}

// checkFormat checks that only the upgrade is applied at a format at which nodes do not serve.
func (m *machine) checkFormat(format int, command []byte) {
	upgrade := ledger.EncodeCommand(&ledger.Upgrade{Format: ledger.FormatNewest})
	if format < ledger.FormatServed && !bytes.Equal(command, upgrade) {
		m.w.events.reportFailure("R-24 %s applies the command %.8x at format %d", m.id, command, format)
	}
}
