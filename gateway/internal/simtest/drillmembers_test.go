package simtest_test

// This file replaces a member while one node fails, which a region of three has to bear at any moment.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"gongji/consensus"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/state"
)

// The faults of a replacement, which the seeds take in turn. Each lasts until the change has ended.
const (
	otherIsDown   = iota // a member that stays is down before the order
	leaderCrashes        // somewhere between the steps
	otherIsBehind        // a member that stays is cut off somewhere between the steps
	memberFaults
)

// stepsLength is about how long the steps of a replacement take without a fault.
const stepsLength = 2 * time.Second

func (d *drill) playReplacement() error {
	if err := d.archiveEvidence(); err != nil {
		return err
	}
	r, order := d.subject, d.shuffleMachines()
	old, other := order[0], order[1]
	fresh := &machine{
		w: d.world, region: r, id: r.code + "-4", addr: strings.Replace(r.machines[0].addr, ".1:", ".4:", 1),
		disk: vfs.NewCrashableMem(),
	}
	r.machines = append(r.machines, fresh) // between rounds nobody else reads them
	d.startMachine(fresh)
	stopWatch := d.watchInvariant(d.checkVoters)
	err := d.playRound(func() error { return d.replaceMember(old, fresh, other) }, kindLane)
	stopWatch()
	if err != nil {
		return err
	}
	r.machines = slices.DeleteFunc(r.machines, func(m *machine) bool { return m == old })
	if err = d.checkRest(); err != nil {
		return err
	}
	return d.checkEvidence(fresh)
}

// replaceMember orders the change, injects the seed's fault, and switches the old member off when the change is done.
func (d *drill) replaceMember(old, fresh, other *machine) error {
	time.Sleep(time.Duration(d.rng.Int64N(int64(roundLength / 4))))
	kind := d.seed % memberFaults
	if kind == otherIsDown {
		d.cutPower(other)
	}
	body := fmt.Sprintf(`{"id":%q,"peer":%q}`, fresh.id, fresh.addr)
	if d.seed%2 == 1 {
		if err := d.repeatStep(fresh.id+" is invited", func() error { return old.inviteNode(fresh) }); err != nil {
			return err
		}
		body = fmt.Sprintf(`{"id":%q,"fingerprint":%q}`, fresh.id, invitedFingerprint)
	}
	err := d.repeatStep(fresh.id+" is ordered to replace "+old.id, func() error {
		return old.askAdmin(http.MethodPost, "/admin/v1/members/"+old.id+"/replace", body, nil)
	})
	if err != nil {
		return err
	}
	time.Sleep(time.Duration(d.rng.Int64N(int64(stepsLength))))
	switch kind {
	case leaderCrashes:
		other = (&fault{region: d.subject}).leaderMachine()
		if other == fresh { // a change cannot end without its new member
			other = old
		}
		d.cutPower(other)
	case otherIsBehind:
		d.events.addEvent("FAULT", "", "%s is cut off", other.id)
		d.changeRoutes(other, d.net.cutRoute, d.net.cutRoute)
	}
	if err = d.repeatStep("the change is done", func() error { return fresh.checkSuccession(old) }); err != nil {
		return err
	}
	d.net.restoreAllRoutes()
	d.startMachine(other)
	d.cutPower(old)
	return nil
}

const invitedFingerprint = "01234567-89abcdef-01234567-89abcdef"

// inviteNode writes an invitation and its claim to the log, because simulated nodes have no TLS for a token to pin.
func (m *machine) inviteNode(fresh *machine) error {
	run := m.currentRun()
	if run == nil {
		return errors.New("the node is down")
	}
	ctx, cancel := context.WithTimeout(context.Background(), auditTimeout)
	defer cancel()
	token := [32]byte{1}
	for _, c := range []state.Command{
		&access.SetUpkeep{}, &access.InviteNode{ID: fresh.id, Peer: fresh.addr, Token: token},
		&access.ClaimInvitation{Token: token, Fingerprint: invitedFingerprint},
	} {
		if out, err := leader.Propose(ctx, run.node.Log(), c); err != nil || out.Code != "" {
			return errors.Join(err, fmt.Errorf("%T: %+v", c, out))
		}
	}
	return nil
}

// checkSuccession returns nil if the change is done, and the machine has the place of the old one.
func (m *machine) checkSuccession(old *machine) error {
	var got admin.Members
	if err := m.askAdmin(http.MethodGet, "/admin/v1/members", "", &got); err != nil {
		return err
	}
	if got.Change == nil || got.Change.Result != "done" {
		return fmt.Errorf("the change is %+v, the members are %v", got.Change, got.States)
	}
	if got.States[old.id] != "" || got.States[m.id] == "" {
		return fmt.Errorf("it says so, and the members are %v", got.States)
	}
	return nil
}

// checkVoters checks that the region can bear the loss of a node, as it could before the change.
func (d *drill) checkVoters() {
	for _, m := range d.subject.machines {
		l := m.currentRun()
		if l == nil {
			continue
		}
		voters := slices.DeleteFunc(l.node.Log().Members(), func(x consensus.Member) bool { return !x.Voter })
		if len(voters) > 0 && len(voters) < nodesEach { // none: it has no log yet
			d.events.reportFailure("%s could not bear the loss of a node: its voters are %v", d.subject.code, voters)
		}
	}
}
