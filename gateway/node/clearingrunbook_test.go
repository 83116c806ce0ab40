//go:build !race

package node_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// runUntil repeats a command until its output matches, and returns the match.
func (p *testNode) runUntil(t *testing.T, want, line string) string {
	t.Helper()
	listener := httptest.NewServer(p.node.Admin())
	defer listener.Close()
	var found string
	until(t, line+": "+want, func() bool {
		var out strings.Builder
		program := command.Program{Stdout: &out, Stderr: &out}
		if err := program.Run(t.Context(), strings.Fields(line+" --admin "+listener.URL)); err != nil {
			out.WriteString(err.Error())
		}
		found = regexp.MustCompile(want).FindString(out.String())
		return found != ""
	})
	return found
}

// disputeRound clears what is due, and has both regions learn that the round is disputed.
func disputeRound(t *testing.T, places ...*testNode) string {
	t.Helper()
	var s admin.Clearing
	statement := places[0].runUntil(t, `(?s)\{.*"rounds".*\}`, "clearing run -o json")
	if err := json.Unmarshal([]byte(statement), &s); err != nil {
		t.Fatal(err)
	}
	c := &ledger.JudgeRound{
		Round: ledger.Round{ID: s.Rounds[0].ID}, Verdict: ledger.RoundVerdict{Why: ledger.RoundDisputed, By: beijing},
	}
	for _, p := range places {
		until(t, "the round is disputed", func() bool {
			out, err := leader.Propose(t.Context(), p.node.Log(), c)
			return err == nil && !out.Replay
		})
		p.runUntil(t, "(?s)do not pay.*"+c.Round.ID+" +有争议 disputed", "clearing show")
	}
	return c.Round.ID
}

// settleAsPrinted runs the commands that a shortfall's alarm prints. The alarm cannot be resolved first, because the
// money is still owed.
func (p *testNode) settleAsPrinted(t *testing.T, hold string) {
	t.Helper()
	printed := func(verb, by string) string {
		line, _, _ := strings.Cut(p.runUntil(t, verb+" .* --admin http", by), " --admin")
		return line
	}
	p.runUntil(t, hold+".*短款 shortfall +未了结 open +0.00 +300.00", "clearing show")
	settle, show := printed("clearing settle "+hold, "alarms list"), printed("payment show", "alarms list")
	resolve := printed("alarms resolve", show)
	p.runUntil(t, settle, "alarms show "+strings.Join(strings.Fields(resolve)[2:4], " "))
	p.runUntil(t, "still owed.*clearing settle "+hold, resolve)
	p.runUntil(t, "(?s)alarm .*"+settle, "payment stuck")
	p.runUntil(t, settle, show)
	p.runUntil(t, "is settled in this region|of an open item", settle)
	p.runUntil(t, `shortfall "`+hold+`": 300.00, paid`, "reconcile show")
	if out := p.runUntil(t, `(?s).*\d+ open`, "payment stuck"); strings.Contains(out, hold) {
		t.Errorf("the settled item is still open work:\n%s", out)
	}
}

// TestClearingRunbook runs the commands of docs/operations/rounds.md for rounds that must not be paid and a
// removed pair, and those for a shortfall. Then the leader changes, and a payment crosses the regions.
func TestClearingRunbook(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(beijing, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑二", "0.00")
	child.Scheme = "390"
	homes, sh := f.newNodes(beijing, 3), f.newNodes(shanghai, 1, child)[0]
	core := adaptertest.NewCoreWith(adaptertest.SimOptions{
		Clock: time.Now, Claims: adapters.Capabilities{NativeHolds: true, RemembersRefusals: true},
	})
	core.AddPerson(adapters.Person{IDType: client.IDTypeResident, Number: payer.IDNumber, Name: payer.Name},
		adapters.Account{Scheme: adapters.SchemeEmployee, Status: 1, Balance: 5000_00})
	for _, p := range homes {
		p.deps.Core = core
	}
	all, bj := append(slices.Clone(homes), sh), homes[0]
	startAll(t, all...)
	day := ledger.FindMonth(findLastingDay()) - 1
	owe := func(id string, on date.Date) {
		sh.countClaim(t, id, on)
		bj.runUntil(t, "version was accepted|1 to 128", "reconcile accept --peer 310000 "+id)
		bj.runUntil(t, "310000  closed", "reconcile close --peer 310000 --day "+on.String())
	}
	owe("h-310000-a-1", day)
	round := disputeRound(t, bj, sh)
	bj.runUntil(t, "must not be paid", "clearing confirm "+round+" --peer 310000 --amount 1234.50 --reference B-1")
	for _, p := range []*testNode{bj, sh} {
		p.runUntil(t, "is rejected", "clearing reject "+round)
	}
	round = disputeRound(t, bj, sh)
	for _, p := range []*testNode{bj, sh} {
		p.runUntil(t, "is payable", "clearing accept "+round)
		p.runUntil(t, round+" +110000 +310000 +待付 due +1234.50", "clearing show --all")
	}

	m := &household{sh: dial(t, sh), child: personOf(shanghai, child)}
	m.createGrant(t, dial(t, homes...), personOf(beijing, payer))
	placeHold := func() client.Payment {
		var p client.Payment
		until(t, "a hold is placed", func() bool {
			p, _ = m.sh.CreatePayment(t.Context(), m.newBill(client.NewRequestID())) // a leader may still be joining
			return p.Status == client.PaymentHeld
		})
		return p
	}
	held := placeHold()
	hold := held.Legs[0].HoldID
	if err := core.Release(t.Context(), adapters.Call{Ref: hold + "/r"}, hold); err != nil {
		t.Fatal(err)
	}
	if _, err := m.sh.Confirm(t.Context(), held.PaymentID, client.Confirmation{RequestID: "c"}, 0); err != nil {
		t.Fatal(err)
	}
	for _, p := range []*testNode{bj, sh} {
		p.settleAsPrinted(t, hold)
	}

	owe("h-310000-b-1", day-1)
	f.publishDirectory(func(d *federation.DirectoryData) {
		d.Pairs = []federation.Pair{}
		regiontest.RemoveInboxes(d)
	}, all...)
	for p, peer := range map[*testNode]string{bj: "310000", sh: "110000"} {
		p.runUntil(t, "pair removed", "clearing show")
		p.runUntil(t, "was created|has signed but uncleared days", "clearing close-out --peer "+peer)
		p.runUntil(t, "rounds: 2", "clearing show")
	}
	f.publishDirectory(func(d *federation.DirectoryData) {
		for i := range d.Members {
			d.Members[i].Protocol = federation.ProtocolInbox
		}
	}, all...)
	if status, old := sh.askAdmin(http.MethodGet, "/admin/v1/directory/2"); !strings.Contains(string(old), "signatures") {
		t.Errorf("the replaced directory: %d %s", status, old)
	}

	led := slices.IndexFunc(homes, func(p *testNode) bool { lead, _ := p.node.Log().Leadership(); return lead.Leader })
	homes[max(led, 0)].runUntil(t, "主节点: ", "leadership hand-over --reason drill")
	held = placeHold()
	if _, err := m.sh.Confirm(t.Context(), held.PaymentID, client.Confirmation{RequestID: "d"}, 0); err != nil {
		t.Fatal(err)
	}
	until(t, "the core system has taken the payment", func() bool { return core.Accounts()[0].Account.Balance == 4700_00 })
}
