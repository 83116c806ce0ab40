//go:build integration && !race

package node_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/freeport"
)

// raiseAlarm has the leader among nodes store an alarm, and returns the leader's index.
func raiseAlarm(t *testing.T, nodes []*testNode, alarm *ledger.RaiseAlarm) int {
	t.Helper()
	at := -1
	until(t, "the alarm is stored", func() bool {
		at = slices.IndexFunc(nodes, func(p *testNode) bool {
			if lead, _ := p.node.Log().Leadership(); !lead.Leader {
				return false
			}
			_, err := p.node.Log().Propose(t.Context(), ledger.EncodeCommand(alarm))
			return err == nil
		})
		return at >= 0
	})
	return at
}

// TestAlarmIsOpenWorkUntilAnOperatorResolvesIt: every view shows it, also under a new leader. Only an
// operator with a reason closes it, and the audit log says who and why.
func TestAlarmIsOpenWorkUntilAnOperatorResolvesIt(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	nodes := f.newNodes(shanghai, 3)
	n := &nightShift{t: t, people: f.startWithStaff(nodes, "li", "wang", "audrey", "olga")}
	const month = "110000/2026-11"
	raiseAlarm(t, nodes, &ledger.RaiseAlarm{What: "a_later_kind", ID: "x'; y"})
	late := &ledger.RaiseAlarm{What: ledger.AlarmClearingLate, ID: month, Peer: beijing, Amount: 600_00}
	at := raiseAlarm(t, nodes, late)
	nodes[at].stop()
	desk := nodes[(at+1)%len(nodes)]
	server := httptest.NewServer(desk.node.Admin())
	defer server.Close()
	n.url = server.URL

	n.await("olga", 3, "gateway clearing show --month 2026-11", "payment", "stuck")
	n.await("olga", 3, "与对方的该月清算未按时完成", "payment", "stuck", "--overdue")
	n.await("olga", 3, `gateway alarms resolve a_later_kind 'x'\''; y' --reason TEXT --admin `+n.url, "alarms", "list")
	n.await("olga", 1, "does not respond to the leader", "status", "--ignore-money")
	startAll(t, nodes[at])
	n.await("olga", 1, "money alarms are open: 1 a_later_kind, 1 clearing_late", "status")
	n.await("olga", 0, "money alarms are open", "status", "--ignore-money")
	out := n.await("olga", 0, "Open money alarms: 2", "watch", "--once")
	if !strings.Contains(out, "clearing_late "+month+" 600.00") || !strings.Contains(out,
		"not cleared with the other region on time") {
		t.Errorf("watch lacks the alarm or its cause:\n%s", out)
	}

	resolve := []string{"alarms", "resolve", ledger.AlarmClearingLate, month, "--reason"}
	for _, who := range []string{"olga", "audrey", "officer.one"} {
		n.await(who, 1, "forbidden", append(resolve, "x")...)
	}
	for _, reason := range []string{" \u3000\t", strings.Repeat("长", 201)} {
		n.await("li", 1, "Give a reason", append(resolve, reason)...)
	}
	n.await("li", 1, "no such alarm", "alarms", "resolve", "shortfall", month, "--reason", "x")
	n.await("li", 0, "resolved", append(resolve, "cleared, ticket 7")...)
	n.await("wang", 1, "li has already resolved", append(resolve, "x")...)
	n.await("olga", 0, "cleared, ticket 7", "alarms", "show", ledger.AlarmClearingLate, month)
	n.await("audrey", 0, `"event":"alarm_resolved","operator":"li","object":"clearing_late `+month+
		`","result":"done","reason":"cleared, ticket 7"`, "audit", "export", "--person", "li", "-o", "json")
	n.await("li", 0, "resolved", "alarms", "resolve", "a_later_kind", "x'; y", "--reason", "x")
	n.await("olga", 0, "no alarm is open", "status")
	n.await("olga", 0, "0 open", "payment", "stuck")
	n.await("olga", 0, `"alarms":0`, "watch", "--once", "--output", "json")
}

// TestFirstWatchKnowsTheCoreSystem: a single look reports the result of the probe that it has caused.
func TestFirstWatchKnowsTheCoreSystem(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1)[0]
	p.deps.Silent, p.cfg.Listen.API, p.cfg.Listen.Admin = false, freeport.Addr(t), freeport.Addr(t)
	people := f.startWithStaff([]*testNode{p}, "olga")
	seen := string(p.want(people["olga"], http.MethodGet, "/admin/v1/overview", "", http.StatusOK))
	if !strings.Contains(seen, `"core":{"level":"good"`) {
		t.Error(seen)
	}
}

// TestSecondApproverReadsASummaryOfManyEntries: count, sum, the largest entries and a warning replace the raw
// request. Open work names no person, and an entry that fails at the approval is reported.
func TestSecondApproverReadsASummaryOfManyEntries(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "wang", "audrey", "olga")
	server := httptest.NewServer(p.node.Admin())
	defer server.Close()
	n := &nightShift{t: t, people: people, url: server.URL}
	them := newInsured(shanghai, 1, "郑一", "100.00")
	var text strings.Builder
	text.WriteString("业务流水号,业务类型,证件号码,姓名,金额,原流水号,事由\n")
	for i := range 99 {
		fmt.Fprintf(&text, "C-%d,更正增加,%s,郑一,1.00,opening,基数有误\n", i, them.IDNumber)
	}
	fmt.Fprintf(&text, "C-99,更正减少,%s,郑一,900.00,opening,基数有误\n", them.IDNumber)
	file := filepath.Join(t.TempDir(), "corrections.csv")
	if err := os.WriteFile(file, []byte(text.String()), 0o600); err != nil {
		t.Fatal(err)
	}
	act := approvalPattern.FindStringSubmatch(n.await("li", 0, "100 entries wait", "book", "post", file))
	for _, args := range [][]string{
		{"acts", "list"},
		{"acts", "show", act[1], "-o", "table"},
		{"payment", "stuck"},
	} {
		out := n.await("wang", 0, "count 100, sum ¥999.00", args...)
		for _, want := range []string{"100 笔，合计 ¥999.00", "largest first:\n", "95 more", "cannot be deleted"} {
			if !strings.Contains(out, want) {
				t.Errorf("%q lacks %q", args, want)
			}
		}
		largest, other := strings.Index(out, "¥900.00 downward correction, entry C-99"), strings.Index(out, "entry C-0")
		if largest < 0 || largest > other || strings.Contains(out, `{"`) {
			t.Errorf("%q has raw JSON, or does not begin with the largest entry", args)
		}
	}
	n.await("wang", 0, "entry C-98, corrects opening, 郑*", "acts", "show", act[1], "--all", "-o", "table")
	for _, path := range []string{"work", "acts", "acts/" + act[1]} {
		seen := string(p.want(people["olga"], http.MethodGet, "/admin/v1/"+path, "", http.StatusOK))
		if !strings.Contains(seen, `"sum":"999.00"`) || strings.Contains(seen, "郑") || strings.Contains(seen, "基数") {
			t.Errorf("an observer sees at %s: %s", path, seen)
		}
	}
	out := n.await("wang", 0, act[1]+": done, status 200", "acts", "approve", act[1], "--digest", act[2])
	if !strings.Contains(out, "Posted: 99, already posted: 0, rejected: 1") || !strings.Contains(out, "C-99 was not") {
		t.Errorf("the result is not explained:\n%s", out)
	}
}
