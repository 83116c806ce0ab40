//go:build integration && !race

package node_test

import (
	"encoding/json"
	"net/http"
	"os"
	"slices"
	"testing"

	"gongji/gateway/command"
)

// TestTwoOfficers: two officers can change their own cards, and can replace one of them. A request that nobody
// could approve is rejected immediately, with the remedy.
func TestTwoOfficers(t *testing.T) {
	t.Parallel()
	r := startUpkeptRegion(t)
	p, own, other := r.nodes[0], r.writeCard(r.one, r.one), r.writeCard(r.two, r.two)
	r.byOfficers(r.upkeep(r.safe, "--officers", own+","+other)...)
	r.f.require(os.WriteFile(own, append([]byte("\ufeff"), must(os.ReadFile(own))...), 0o600)) // as an editor saves it
	const role = "--role=security_officer"
	r.run(command.ErrRefused, "officer.two must propose the card", "operators", "add", other, role)
	r.run(command.ErrRefused, "add a third first", "operators", "add", own, "--role=auditor")
	r.run(command.ErrRefused, "after 30 minutes", "operators", "unlock", r.two.name)
	r.run(command.ErrRefused, "no such operator", "operators", "unlock", "nobody")
	r.byOfficers("operators", "add", r.writeCard(r.one, r.one), role)
	p.logIn(r.one)
	r.catchUp(r.nodes...)
	r.openKit(r.one.name)

	r.run(nil, "", "operators", "lock", r.two.name)
	third := newMember(t, "officer.three")
	card := r.writeCard(third, third)
	r.run(command.ErrRefused, "operators.file", "operators", "unlock", r.two.name)
	r.run(command.ErrRefused, "operators.file", "operators", "add", card, role)
	r.run(command.ErrRefused, "operators.file", "keys", "renew", "--reason", "early")
	r.f.writeJSON(p.cfg.Operators.File, map[string]any{"officers": []any{
		map[string]any{"registration": json.RawMessage(must(os.ReadFile(other))), "role": "security_officer"},
		json.RawMessage(must(os.ReadFile(card))),
	}})
	for _, n := range r.nodes {
		n.stop()
	}
	startAll(t, r.nodes...)
	p.logIn(third)
	r.catchUp(r.nodes...)
	if _, holders, _ := r.openKit(third.name); slices.Contains(holders, r.two.name) {
		t.Errorf("the file has unlocked an officer: %q", holders)
	}

	id, digest := p.propose(r.one, "/admin/v1/operators/officer.two/unlock", "")
	p.approve(third, id, digest)
	p.logIn(r.two)
	act := approvalPattern.FindStringSubmatch(r.run(command.ErrWaits, "", "operators", "add", other, role))
	p.want(r.two, http.MethodPost, "/admin/v1/acts/"+act[1]+"/approve", `{"digest":"`+act[2]+`"}`, http.StatusForbidden)
	if done := p.approve(third, act[1], act[2]); done.Status != http.StatusNoContent {
		t.Errorf("the third officer's approval: %+v", done)
	}
	r.run(nil, "", "operators", "remove", r.two.name)
	r.run(command.ErrRefused, "removed permanently", "operators", "add", other, role)
}
