//go:build integration || race

package node_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/fsm/auditlog"
)

// orphanPayment is a payment whose origin confirmed it and stopped before the payer's home region heard of that.
type orphanPayment struct {
	*household

	f       *testbed
	clock   movableClock
	people  map[string]*member
	sh, bj  *testNode
	payment string
	hold    string
}

func newOrphanPayment(t testing.TB) *orphanPayment {
	t.Helper()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(shanghai, 911, "郑一", "5000.00"), newInsured(beijing, 912, "郑二", "0.00")
	child.Scheme = "390"
	c := &orphanPayment{f: f, household: &household{payer: personOf(shanghai, payer), child: personOf(beijing, child)}}
	c.sh, c.bj = f.newNodes(shanghai, 1, payer)[0], f.newNodes(beijing, 1, child)[0]
	for _, p := range []*testNode{c.sh, c.bj} {
		p.deps.Clock = c.clock.now
	}
	f.serveOverTLS(c.sh)
	startAll(t, c.bj)
	c.people = f.startWithStaff([]*testNode{c.sh}, "li", "wang", "audrey", "olga")
	c.createGrant(t, dial(t, c.sh), c.payer)
	at := dial(t, c.bj)
	bill := c.newBill("visit-1")
	bill.Institution.Code = "H11000000001"
	var paid client.Payment
	until(t, "it is held", func() bool {
		var err error
		paid, err = at.CreatePayment(t.Context(), bill)
		return err == nil && paid.Status == client.PaymentHeld
	})
	f.bus.Cut(federation.Lane{From: beijing, To: shanghai})
	confirmed, err := at.Confirm(t.Context(), paid.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 0)
	if err != nil || confirmed.Status != client.PaymentCapturing {
		t.Fatalf("%+v, %v", confirmed, err)
	}
	c.payment, c.hold = paid.PaymentID, paid.Legs[0].HoldID
	c.bj.stop()
	return c
}

// proposeRelease proposes the forced release.
func (c *orphanPayment) proposeRelease(who *member) (string, string) {
	return c.sh.propose(who, "/admin/v1/holds/"+c.hold+"/force-release", `{"reason":"the origin lost its log, ticket 17"}`)
}

// readAccount returns the payer's account and the hold, as the home region has them.
func (c *orphanPayment) readAccount(t testing.TB) (client.AuditAccount, client.AuditHold) {
	t.Helper()
	var account client.AuditAccount
	var held client.AuditHold
	lines := bufio.NewScanner(bytes.NewReader(c.sh.want(c.people["audrey"], http.MethodGet, "/admin/v1/audit", "", 200)))
	for lines.Scan() {
		var l client.AuditLine
		if err := json.Unmarshal(lines.Bytes(), &l); err != nil {
			t.Fatal(err)
		}
		if l.Account != nil {
			account = *l.Account
		}
		if l.Hold != nil && l.Hold.ID == c.hold {
			held = *l.Hold
		}
	}
	return account, held
}

// jumpClock puts the clocks beyond the time limit for the decision. All sessions have then expired, and the leader
// stamps no entry until an operator acknowledges the jump. An expired session is still good for that, but for nothing
// that changes money.
func (c *orphanPayment) jumpClock(t testing.TB) {
	t.Helper()
	li := c.people["li"]
	old := *li
	c.clock.by.Store(int64(20 * time.Minute))
	until(t, "an operator acknowledges the jump", func() bool {
		status, _ := c.sh.callAs(li, http.MethodPost, "/admin/v1/clock/acknowledge", "")
		return status == http.StatusNoContent
	})
	until(t, "the hold is asked for with a session that is over", func() bool {
		status, _ := c.sh.callAs(&old, http.MethodGet, "/admin/v1/holds/in-doubt", "")
		return status == http.StatusUnauthorized
	})
	for _, who := range c.people {
		c.sh.logIn(who)
	}
	until(t, "the hold is in doubt", func() bool {
		status, list := c.sh.callAs(li, http.MethodGet, "/admin/v1/holds/in-doubt", "")
		return status == http.StatusOK && strings.Contains(string(list), c.hold)
	})
	c.sh.awaitStatus(li, 1, "money is stuck in overdue work: 1 hold in_doubt")
	id, digest := c.proposeRelease(li)
	c.mustRefuse(t, &old, id, digest, http.StatusUnauthorized)
	c.mustRefuse(t, nil, id, digest, http.StatusUnauthorized)
	c.sh.want(li, http.MethodPost, "/admin/v1/acts/"+id+"/reject", `{"digest":"`+digest+`"}`, http.StatusOK)
}

func (c *orphanPayment) mustRefuse(t testing.TB, who *member, id, digest string, status int) {
	t.Helper()
	c.sh.want(who, http.MethodPost, "/admin/v1/acts/"+id+"/approve", `{"digest":"`+digest+`"}`, status)
	if _, held := c.readAccount(t); held.State != "in_doubt" {
		t.Fatalf("the hold is %s", held.State)
	}
}

// TestForcedRelease: two operators can release a hold whose origin is gone, over their TLS listener and
// only once. Nobody else can. When the origin is back, it learns of the release and shows a shortfall.
func TestForcedRelease(t *testing.T) {
	t.Parallel()
	c := newOrphanPayment(t)
	li, wang := c.people["li"], c.people["wang"]
	id, digest := c.proposeRelease(li)
	if a := c.sh.approve(wang, id, digest); a.Status != http.StatusConflict || !strings.Contains(a.Result, "wrong_state") {
		t.Errorf("before it is in doubt: %+v", a)
	}
	c.jumpClock(t)
	for _, name := range []string{"olga", "audrey", "officer.one"} {
		c.sh.want(c.people[name], http.MethodPost, "/admin/v1/holds/"+c.hold+"/force-release", `{"reason":"x"}`, 403)
	}
	id, digest = c.proposeRelease(li)
	for _, name := range []string{"li", "olga", "audrey", "officer.one"} {
		c.mustRefuse(t, c.people[name], id, digest, http.StatusForbidden)
	}
	c.sh.want(c.people["officer.one"], http.MethodPost, "/admin/v1/operators/li/lock", "", http.StatusNoContent)
	c.mustRefuse(t, wang, id, digest, http.StatusForbidden) // the first one may not any more
	unlock, its := c.sh.propose(c.people["officer.one"], "/admin/v1/operators/li/unlock", "")
	c.sh.approve(c.people["officer.two"], unlock, its)
	c.sh.logIn(li)
	if a := c.sh.approve(wang, id, digest); a.Status != http.StatusNoContent {
		t.Fatalf("%+v", a)
	}
	account, held := c.readAccount(t)
	if held.State != "released" || held.CoreState != "released" || held.Captured != 0 || held.Amount != 300_00 ||
		account.Held != 0 || account.Captured != 0 || account.Balance != 5000_00 {
		t.Errorf("%+v %+v", account, held)
	}
	again, its := c.proposeRelease(li)
	if a := c.sh.approve(wang, again, its); a.Status != http.StatusConflict {
		t.Errorf("a second time: %+v", a)
	}
	c.restartOrigin(t)
	c.checkAuditLog(t)
}

// restartOrigin starts the origin again. It had decided to capture, and learns that the hold was released.
func (c *orphanPayment) restartOrigin(t testing.TB) {
	t.Helper()
	c.f.bus.Mend(federation.Lane{From: beijing, To: shanghai})
	startAll(t, c.bj)
	at := dial(t, c.bj)
	var p client.Payment
	until(t, "the origin has heard of it", func() bool {
		var err error
		p, err = at.Payment(t.Context(), c.payment)
		return err == nil && p.Status == client.PaymentCaptured
	})
	if l := p.Legs[0]; l.Status != "capture_failed" || l.Captured != "0.00" || l.Shortfall != "300.00" ||
		p.Shortfall != "300.00" {
		t.Errorf("%+v", p)
	}
	if account, held := c.readAccount(t); held.State != "released" || account.Balance != 5000_00 || account.Captured != 0 {
		t.Errorf("the capture that came late moved money: %+v %+v", account, held)
	}
}

// checkAuditLog checks the audit log of the home region: who did what, in which order.
func (c *orphanPayment) checkAuditLog(t testing.TB) {
	t.Helper()
	var got []string
	for _, l := range c.sh.auditLines(c.people["audrey"], func(l *auditlog.Line) bool {
		return strings.Contains(l.Object, c.hold)
	}) {
		second := ""
		for _, a := range l.Attrs {
			if a.Name == "second" && l.Event == "force_release" {
				second = " with " + a.Value
			}
		}
		if l.Event != "operator_act" && l.Event != "operator_refused" {
			got = append(got, l.Event+" "+l.Operator+" "+l.Result+second)
		}
	}
	want := []string{
		"act_proposed li intended", "act_approved wang done", "force_release li refused with wang", "act_ended wang refused",
		"act_proposed li intended", "act_rejected li done",
		"act_proposed li intended", "act_approved wang done", "force_release li done with wang", "act_ended wang done",
		"act_proposed li intended", "act_approved wang done", "force_release li refused with wang", "act_ended wang refused",
	}
	if !slices.Equal(got, want) {
		t.Errorf("the audit log has\n%s", strings.Join(got, "\n"))
	}
}
