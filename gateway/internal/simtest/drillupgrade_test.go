package simtest_test

// This file upgrades a region node by node. A node with upgrade.hold stands for the older program: it announces what
// that one does, and the checks fail where that one would stop. The older program cannot read an inbox, so the nodes of
// a region that has one from the start are only restarted.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
)

func (d *drill) installOlderProgram() error {
	for _, m := range d.subject.machines {
		m.older.Store(!d.firstDirectory.HasInbox(federation.Region(d.subject.code)))
	}
	return nil
}

func (d *drill) playUpgrade() error {
	stopWatch := d.watchInvariant(d.checkVersions)
	defer stopWatch()
	order := d.shuffleMachines()
	for _, m := range order[:len(order)-1] {
		if err := d.playRound(func() error { return d.upgradeNode(m) }, kindLane, kindSlow, kindOneWay); err != nil {
			return err
		}
	}
	if err := d.playRound(func() error { return d.finishUpgrade(order[len(order)-1]) }, kindLane); err != nil {
		return err
	}
	if d.routes == routesChangeover {
		if err := d.playRound(d.watchBooks, kindLane); err != nil {
			return err
		}
	}
	return d.checkRest()
}

// upgradeNode restarts a node with the newer program, and tries at once what is new, as an impatient operator does.
func (d *drill) upgradeNode(m *machine) error {
	time.Sleep(time.Duration(d.rng.Int64N(int64(roundLength / 4))))
	m.stop()
	m.older.Store(false)
	d.startMachine(m)
	if err := d.awaitReady(m); err != nil {
		return err
	}
	d.events.addEvent("operator", "", "tries what is new: %v", m.useNewCommand())
	d.books.checkRunning()
	return d.checkBillCallsWait(m)
}

// checkBillCallsWait checks that settle and reverse give no result while a member has the older program.
func (d *drill) checkBillCallsWait(m *machine) error {
	if !slices.ContainsFunc(d.subject.machines, func(other *machine) bool { return other.older.Load() }) {
		return nil
	}
	form := d.drawVisits(d.newRandom(), d.people, 0, 1, time.Second)[0].form
	form.RequestID = "too-early"
	body, err := json.Marshal(form)
	if err != nil {
		return err
	}
	for _, path := range []string{"/v1/payments/settle", "/v1/payments/reverse"} {
		status, text, failed := d.requestOnce(m, http.MethodPost, path, string(body))
		// A fault can cause another error than not_supported.
		if failed == nil && status < http.StatusInternalServerError {
			return fmt.Errorf("R-45 %s responds to %s before the upgrade has finished: %d %s", m.id, path, status, text)
		}
	}
	return nil
}

// finishUpgrade upgrades the last node, which first crashes and comes back with the older program.
func (d *drill) finishUpgrade(last *machine) error {
	d.cutPower(last)
	time.Sleep(roundLength / 2)
	d.startMachine(last)
	if err := d.awaitReady(last); err != nil {
		return err
	}
	if err := d.upgradeNode(last); err != nil {
		return err
	}
	return d.repeatStep("all nodes have the newest effects version", func() error {
		for _, m := range d.subject.machines {
			if version, err := m.readVersion(); version != ledger.FormatNewest {
				return errors.Join(fmt.Errorf("%s has %d", m.id, version), err)
			}
		}
		return last.useNewCommand()
	})
}

// useNewCommand asks for something that the older program does not know.
func (m *machine) useNewCommand() error {
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
	defer cancel()
	status, text, err := m.callNode(ctx, true, http.MethodPost, "/admin/v1/notices/withdraw",
		`{"platform":"hospital","url":"https://his.example/"}`)
	if err == nil && status != http.StatusNotFound { // what the ledger answers when it gets the command
		return fmt.Errorf("%s answers %d %s", m.id, status, text)
	}
	return err
}

// readVersion reads the effects version in a node's own state.
func (m *machine) readVersion() (int, error) {
	l := m.currentRun()
	if l == nil {
		return 0, errDown
	}
	version := 0
	err := l.node.Log().ReadStale(func(r consensus.Reader) error {
		var err error
		version, err = ledger.View{View: access.View{State: r}}.Format()
		return err
	})
	return version, err
}

// checkVersions checks that each member's program, running or not, could work with the state of each other member.
func (d *drill) checkVersions() {
	for _, m := range d.subject.machines {
		version, err := m.readVersion()
		for _, other := range d.subject.machines {
			if err == nil && version > ledger.FormatFirst && other.older.Load() {
				d.events.reportFailure("the effects version is %d while %s has the older program", version, other.id)
			}
		}
	}
}

// checkOlderCommand checks that the older program knows a command which its node is about to apply.
func (m *machine) checkOlderCommand(command []byte) {
	switch version, err := ledger.FindFormat(command); {
	case err != nil:
		m.w.events.reportFailure("%s cannot read a command: %v", m.id, err)
	case version > ledger.FormatFirst:
		m.w.events.reportFailure("%s has the older program and meets a command of effects version %d", m.id, version)
	}
}
