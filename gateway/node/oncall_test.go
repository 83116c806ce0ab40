//go:build !race

package node_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/domain/date"
)

// nightShift is the staff of a region at the command line.
type nightShift struct {
	t      *testing.T
	people map[string]*member
	url    string
}

// await repeats a command until it ends with a status and prints a text: on a busy machine leaders change.
func (n *nightShift) await(who string, status int, text string, args ...string) string {
	n.t.Helper()
	session := filepath.Join(n.t.TempDir(), "session")
	if err := os.WriteFile(session, []byte(n.people[who].token), 0o600); err != nil {
		n.t.Fatal(err)
	}
	var out strings.Builder
	defer func() { n.t.Logf("%q\n%s", args, &out) }()
	until(n.t, "it says "+text, func() bool {
		out.Reset()
		p := command.Program{Stdout: &out, Stderr: &out}
		err := p.Run(n.t.Context(), append(args, "--admin", n.url, "--session", session))
		return command.Status(err) == status && strings.Contains(fmt.Sprint(&out, err), text)
	})
	return out.String()
}

// checkFreeText checks that texts are in no process log or metric, and not in another region's audit log.
func checkFreeText(t *testing.T, region []*testNode, other *testNode, texts ...string) {
	t.Helper()
	_, elsewhere := other.askAdmin(http.MethodGet, "/admin/v1/audit/log")
	elsewhere = append(elsewhere, other.f.log.bytes()...)
	for _, p := range append(region, other) {
		elsewhere = append(elsewhere, p.askAPI("/metrics")...)
	}
	for _, text := range texts {
		if bytes.Contains(elsewhere, []byte(text)) {
			t.Errorf("%q has left the audit log", text)
		}
	}
}

// TestOnCall: at a node that does not lead, operators find a payment, open its persons and
// pause a pair, each behind role and reason; an auditor finds all of it. Without a leader the node still tells what it
// has.
func TestOnCall(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(shanghai, 921, "郑一", "5000.00"), newInsured(shanghai, 922, "郑二", "0.00")
	child.Scheme = "390"
	home := &household{payer: personOf(shanghai, payer), child: personOf(shanghai, child)}
	sh, bj := f.newNodes(shanghai, 3, payer, child), f.newNodes(beijing, 1)[0]
	startAll(t, bj)
	n := &nightShift{t: t, people: f.startWithStaff(sh, "li", "wang", "audrey", "olga")}
	li := n.people["li"]
	if bytes.Contains(sh[0].want(li, http.MethodGet, "/admin/v1/status", "", 200), []byte(`"leader":"310000-1"`)) {
		sh[0], sh[1] = sh[1], sh[0]
	}
	server := httptest.NewServer(sh[0].node.Admin())
	defer server.Close()
	n.url = server.URL
	home.createGrant(t, dial(t, sh...), home.payer)
	var paid client.Payment
	pay := func() error {
		bill := home.newBill(client.NewRequestID())
		bill.Institution.Code, bill.Amount = "H11000000001", "3.00"
		var err error
		paid, err = dial(t, bj).CreatePayment(t.Context(), bill)
		return err
	}
	until(t, "it is held", func() bool { return pay() == nil && paid.Status == client.PaymentHeld })
	id, hold := paid.PaymentID, paid.Legs[0].HoldID

	reason := strings.Repeat("投诉", 80) + " 100% + "
	find := []string{"payment", "find", child.IDNumber, "--reason", reason + child.IDNumber}
	n.await("olga", 1, "forbidden", find...)
	n.await("officer.one", 1, "forbidden", find...)
	sh[0].want(li, http.MethodGet, "/admin/v1/payments/"+id, "", http.StatusBadRequest)
	if out := n.await("li", 0, paid.BillID+"  visit", find...); strings.Contains(out, payer.Name) {
		t.Error("a name is not masked")
	}
	n.await("li", 1, "", "payment", "find", "no-such-bill", "--reason", "x")
	spaced := child.IDNumber[:6] + " " + child.IDNumber[6:14] + " " + child.IDNumber[14:]
	n.await("li", 0, id, "payment", "find", spaced, "--reason", "call from "+spaced)
	n.await("li", 1, "it has 17 characters instead of 18", "payment", "find", child.IDNumber[1:], "--reason", "x")
	checkCitizenCall(t, n, spaced, hold)
	checkNewestPayments(t, n, id)
	n.await("olga", 0, `"reachable":true`, "status", "-o", "raw")
	var status admin.Status
	f.require(json.Unmarshal(sh[0].want(li, http.MethodGet, "/admin/v1/status", "", http.StatusOK), &status))
	if status.Peers[0].ReachabilityUnknown == (status.Leader == status.Log.ID) {
		t.Errorf("only the leader knows whether a peer is reachable: %+v", status)
	}
	n.await("li", 2, "", "payment", "show", child.IDNumber, "--reason", "x")
	var found admin.Findings
	out := n.await("li", 0, payer.IDNumber, "payment", "show", hold, "--open", "--reason", "call back", "--output", "json")
	if err := json.Unmarshal([]byte(out), &found); err != nil || found.Payments[0].Patient.Name != child.Name {
		t.Fatal(err, found)
	}
	day := date.Of(found.Payments[0].Created)
	n.await("audrey", 0, id, "payment", "find", "--institution=H11000000001", "--day", day.String(), "--amount=3",
		"--reason=x")
	n.await("li", 1, "not in doubt", "holds", "ask-again", hold, "--reason", "ticket 5")
	n.await("li", 1, "has no pending refund", "refunds", "retry", "r"+hold[1:], "--reason", "x")
	n.await("li", 1, `{"digest"`, "holds", "force-release", hold, "--reason", "letter 7", "--output", "json")
	n.await("olga", 0, "li wants to force the release of hold "+hold+" (¥3.00). Reason: letter 7", "payment", "stuck")

	n.await("olga", 0, "active", "links", "list")
	n.await("audrey", 1, "forbidden", "pause", "begin", "110000", "--reason", "refused call")
	n.await("li", 0, "paused", "pause", "begin", "110000", "--reason", "wrong bills")
	n.await("olga", 0, "wrong bills", "pause", "list")
	n.await("olga", 0, "paused", "links", "list")
	until(t, "the other region hears of the pause", func() bool {
		err := pay()
		return err != nil && strings.Contains(err.Error(), "region_pair_closed")
	})
	act := approvalPattern.FindStringSubmatch(n.await("li", 1, "waits", "pause", "reopen", "110000", "--reason", "mended"))
	n.await("wang", 0, "done", "acts", "approve", act[1], "--digest", act[2])
	until(t, "payments go on", func() bool { return pay() == nil })
	sh[0].callAs(nil, http.MethodPost, "/admin/v1/sessions", `{"name":"typed by a stranger"}`)
	texts := []string{"call back", "ticket 5", "letter 7", "refused call", "wrong bills", "typed by a stranger"}
	for _, text := range texts {
		until(t, "the audit log has "+text, func() bool {
			_, lines := sh[0].callAs(n.people["audrey"], http.MethodGet, "/admin/v1/audit/log", "")
			return bytes.Contains(lines, []byte(text))
		})
	}
	checkFreeText(t, sh, bj, texts...)

	n.await("audrey", 0, `"event":"reopened","operator":"li","object":"110000","result":"done","reason":"mended"`,
		"audit", "export", "--person", "wang", "--output", "json")
	n.await("audrey", 1, "Give a reason", "audit", "export", "--person", payer.IDNumber)
	byPerson := []string{"audit", "export", "--person", payer.IDNumber, "--reason", "x"}
	if out = n.await("audrey", 0, "ticket 5", byPerson...); strings.Contains(out, "more payments") {
		t.Error("a complete search is called partial")
	}
	if out = n.await("audrey", 0, reason, "audit", "export", "--payment", id); strings.Contains(out, "wrong bills") {
		t.Error("lines about something else")
	}
	n.await("audrey", 0, `"number"`, "audit", "export", "--day", day.String(), "-o", "json")
	for _, off := range []int{-2, 2} {
		n.await("audrey", 0, `"lines":[]`, "audit", "export", "--day", day.AddDays(off).String(), "-o", "json")
	}
	checkAuditPages(t, n, spaced)
	all := sh[0].want(n.people["audrey"], http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK)
	if bytes.Contains(append(all, f.log.bytes()...), []byte("19700101")) {
		t.Error("an identity number stands in a log")
	}

	bj.stop()
	n.await("li", 3, "Region 110000 did not respond", "payment", "find", "no-such-bill", "--reason", "x")
	n.await("audrey", 3, "more payments than were searched", byPerson...)
	n.await("olga", 0, "unreachable", "links", "list")
	sh[1].stop()
	sh[2].stop()
	if out = n.await("li", 0, "no leader, showing this node's state", find...); !strings.Contains(out, id) {
		t.Error("the payment is not found without a leader")
	}
}

var approvalPattern = regexp.MustCompile(`approve (\S+) --digest (\S+)`)
