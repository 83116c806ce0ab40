//go:build integration && linux

package runbook_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// TestOfficeProcedures runs the procedures of operators, security officers and auditors.
func TestOfficeProcedures(t *testing.T) {
	f := newTrial(t)
	f.runProcedures([]procedure{
		{"access", (*federation).manageAccess},
		{"reverse proxy", (*federation).useReverseProxy},
		{"tokens", (*federation).changeOverToTokens},
		{"rules and entries", (*federation).changeRulesAndAccounts},
		{"complaint", (*federation).investigatePayment},
		{"pause and link", (*federation).pauseAndRestartLink},
		{"hold in doubt", (*federation).releaseHoldInDoubt},
	})
	day := f.today()
	f.pay(f.shanghai, f.bill(f.shanghai, f.beijing.child, "2.00", "auto"), "captured")
	f.startFromScratch()
	f.payWithNextLeader()
	f.removeForeignFolder()
	f.resolveDifferences(day)
	f.payWithNextLeader()
}

func (f *federation) manageAccess() {
	staff := f.page("operators.md", "Add, lock and remove operators")
	f.byOfficers(fill(f.t, staff.command("operators add"), "card.json", "staff/he/card.json"))
	f.logIn(f.beijing, secondOperator)
	f.do("lin", fill(f.t, staff.command("operators lock"), "NAME", auditor))
	f.do("lin", staff.command("operators list"), auditor+".*locked")
	f.byOfficers(fill(f.t, staff.command("operators unlock"), "NAME", auditor))
	f.do("lin", f.page("operators.md", "Dual control").command("gateway acts list"))
	f.logIn(f.beijing, auditor)

	keys := f.page("operators.md", "Register, list and revoke keys")
	f.byOfficers(newPlatformKey("office-1") + keys.command("register office-1"))
	f.do("lin", keys.command("platforms list"), "office-1")
	call := f.callWithKey("office-1.pem", f.beijing.nodes[0]) + " GET /v1/info"
	f.retry("", call)
	f.do("lin", fill(f.t, keys.command("platforms revoke"), "hospital-1", "office-1"))
	f.retry("", "! "+call)

	// The platform does not register the address, so nothing calls it.
	allow := f.page("operators.md", "Allow an address")
	f.byOfficers(allow.command("notices allow"))
	f.do(operator, f.page("operators.md", "Troubleshoot failed deliveries").command("notices list"), "his.example")
	f.do("lin", allow.command("notices withdraw"))
}

func (f *federation) changeRulesAndAccounts() {
	write, apply := readSection(f.t, "rules.md", "Write a version"), readSection(f.t, "rules.md", "Apply a version")
	day := f.now().In(topology.Beijing()).AddDate(0, 0, 2).Format(time.DateOnly)
	f.run("", fill(f.t, write.command("rules show"), "100000", "110000")+`; cp rules.yaml old.yaml
		sed -i 's/^effective_from:.*/effective_from: `+day+`/' rules.yaml; `+write.command("rules check"))
	f.importAs(f.beijing, f.beijing.nodes[0], fill(f.t, apply.blocks(1)[0], "2027-01-01", day), "waits", day+".*to_come")

	entries := fill(f.t, readSection(f.t, "embedded-store.md", "Post entries").blocks(1)[0], "go run ./gateway", "gateway",
		"110105199412083943,张国庆", f.beijing.payer.number+","+f.beijing.payer.name)
	post, _, _ := strings.Cut(entries, "gateway book export")
	f.byOperators(f.beijing, post)
	list := "name,id_number,scheme,status,balance,year_opening\n王九,110101197707070096,310,1,9000.00,"
	correct := readSection(f.t, "embedded-store.md", "Correct opening balances").blocks(1)[0]
	f.write("people.csv", list+"900.00")
	f.importAs(f.beijing, f.beijing.nodes[0], "gateway people import people.csv", "waits", "imported 1 persons")
	f.write("people.csv", list+"9000.00")
	f.do(operator, strings.TrimSpace(correct)+" --dry-run", "900.00 to 9000.00")
	f.byOperators(f.beijing, correct)
	f.do(operator, correct, "opening balances to correct: 0")
	export := readSection(f.t, "embedded-store.md", "Export balances and movements").command("export balances")
	f.do(auditor, fill(f.t, export, "go run ./", "")+"; cat balances.csv", f.beijing.payer.number)
	f.connectTaxOffice()
}

func (f *federation) investigatePayment() {
	id := f.pay(f.shanghai, f.bill(f.shanghai, f.beijing.child, "3.00", "auto"), "captured").PaymentID
	f.retry("", fill(f.t, f.page("README.md", "Find a request").command("journalctl"),
		"journalctl -u gongji-gateway -o cat", "cat 310000/*/gateway.log", "PAYMENT_ID", id)+` | grep '"msg":"request"'`)
	find := f.page("payments.md", "Find a payment")
	f.do(operator, fill(f.t, find.command("find WORD"), "WORD", f.beijing.child.number), id)
	f.do(operator, fill(f.t, find.command("payment show"), "PAYMENT", id), f.beijing.payer.name)
	f.awaitOutput(auditor, fill(f.t, f.page("payments.md", "Search the audit log").command("--payment"), "PAYMENT", id),
		"call back")
	f.do(operator, f.page("console.md", "List the links").command("links list"), "310000")
	f.awaitOutput(operator, f.page("console.md", "Watch from a terminal").command("gateway watch")+" --once", "bj1")

	f.curlAs(auditor, f.beijing.nodes[0],
		fill(f.t, f.page("evidence.md", "Export a bundle").command("curl"), "p-310000-…", id))
	explain := readSection(f.t, "rules.md", "Explain a decision")
	f.curlAs(auditor, f.beijing.nodes[0], fill(f.t, explain.command("curl"), "p-310000-…", id))
	f.run("", explain.command("rules explain"), `3\.00`)
	f.run("", f.withTrust(f.page("evidence.md", "Verify a bundle").command("evidence verify")), id)
	log := f.page("operators.md", "The audit log")
	f.do(auditor, log.command("audit export")+"; "+log.command("audit show"), "call back")
	f.run("", f.withTrust(log.command("audit verify")))
}

func (f *federation) pauseAndRestartLink() {
	page := f.page("payments.md", "Retry, release or pause")
	f.do(operator, page.command("pause begin")+"; "+page.command("pause list"), "ticket 12")
	if p, err := f.send(f.beijing, f.bill(f.beijing, f.beijing.child, "1.00", "auto")); err == nil {
		f.t.Errorf("a paused region accepted %+v", p)
	}
	f.byOperators(f.beijing, page.command("pause reopen"))
	f.restartLink()
}

func (f *federation) restartLink() {
	page := f.page("recovery.md", "Restart a single link")
	f.byOperators(f.beijing, page.command("links begin"))
	f.retry("", f.as(operator, f.shanghai.nodes[0], "{ gateway status || true; } | grep 'FAIL *link'"))
	resume := f.page("recovery.md", "Another region was restored").command(page.command("links resume"))
	f.byOperators(f.shanghai, resume)
}

func (f *federation) releaseHoldInDoubt() {
	bill := strings.Replace(f.bill(f.shanghai, f.beijing.child, "7.00", "manual"), "{", `{"decide_within_seconds":10,`, 1)
	p := f.pay(f.shanghai, bill, "held")
	f.killRegion(f.shanghai)
	page, hold := f.page("payments.md", "Holds in doubt"), p.Legs[0].HoldID
	f.awaitOutput(operator, page.command("holds in-doubt"), hold)
	f.awaitOutput(operator, f.page("payments.md", "Open work").command("payment stuck"), hold)
	f.do(operator, fill(f.t, f.page("payments.md", "Retry, release or pause").command("ask-again"), "HOLD", hold))
	f.byOperators(f.beijing, fill(f.t, page.command("force-release"), "h-310000-…-1", hold))
	f.startNodes(f.shanghai.nodes...)
	await(f.t, "the end of the payment", func() error {
		err := f.call(f.shanghai, http.MethodGet, "/v1/payments/"+p.PaymentID, "", &p)
		if err == nil && p.Status != client.PaymentExpired {
			err = fmt.Errorf("%+v", p)
		}
		return err
	})
	f.resolveAlarms()
}

func (f *federation) resolveAlarms() {
	page := f.page("payments.md", "Money alarms")
	for _, r := range f.regions {
		list := f.retry("", f.as(operator, r.nodes[0], page.command("alarms list")+" || test $? = 3"))
		for _, m := range regexp.MustCompile(`alarms resolve (\S+ \S+)`).FindAllStringSubmatch(list, -1) {
			f.run("", f.as(operator, r.nodes[0], fill(f.t, page.command("alarms resolve")+"; "+page.command("alarms show"),
				"refund_waits ID", m[1])), "ticket 12")
		}
	}
}

// startFromScratch discards Beijing's payments, so the invariants no longer cover the earlier ones.
func (f *federation) startFromScratch() {
	r := f.beijing
	f.stopNodes(r.nodes...)
	f.run("", "mv 110000/bj3/{data,earlier}; rm -r 110000/*/data; mkdir backup/fresh")
	f.configure("backup/110000", "backup/fresh", r.nodes...)
	setting := f.page("recovery.md", "Start a region from scratch").command("fresh_start")
	f.configure(`\z`, fill(f.t, setting, "2026-12-01", f.findLastingDay())+"\n", r.nodes...)
	f.startNodes(r.nodes...)
	f.logIn(r, operator, secondOperator, auditor)
	f.restartLink()
	page := f.page("recovery.md", "Differences")
	for _, pair := range [][2]*region{{r, f.shanghai}, {f.shanghai, r}} {
		peer := pair[1].code
		list := fill(f.t, page.command("links differences"), "310000", peer)
		f.retry("", f.as(operator, pair[0].nodes[0], list)+" | grep h-")
		f.byOperators(pair[0], fill(f.t, page.command("links accept"), "310000", peer))
	}
	f.grant(r, "child", r.child)
}

func (f *federation) payWithNextLeader() {
	r := f.beijing
	f.changeLeader(r)
	f.awaitOutput(operator, "gateway status", `ok +link`)
	f.pay(f.shanghai, f.bill(f.shanghai, r.child, "1.00", "auto"), "captured")
}

// resolveDifferences closes a day whose first payments Beijing has discarded, by accepting Shanghai's records.
func (f *federation) resolveDifferences(day string) {
	f.passMidnight(f.today())
	f.logIn(f.beijing, secondOperator)
	page := f.page("reconcile.md", "Differences")
	closeDay := page.command("reconcile close") + " --day " + day
	listed := f.awaitOutput(operator, closeDay, `(?s)differing.*`)
	var ids []string
	for _, m := range regexp.MustCompile(`"(h-.*?)": here`).FindAllStringSubmatch(listed, -1) {
		ids = append(ids, m[1])
	}
	f.do(operator, fill(f.t, page.command("reconcile explain"), "ID", ids[0]), `there \d+\.00 on `+day)
	f.byOperators(f.beijing, fill(f.t, page.command("reconcile accept"), "ID…", strings.Join(ids, " ")))
	f.awaitOutput(operator, closeDay, `310000  closed .* 0 differences`)
	f.run("", f.as(operator, f.shanghai.nodes[0], closeDay), `110000  closed .* 0 differences`)
}

func (f *federation) reconcileWithCore(day string) {
	f.do(operator, fill(f.t, f.page("reconcile.md", "Reconcile with the core system").command("--peer core"),
		"2026-12-24", day), "0 differences")
}

// repairArchive loses Shanghai's first evidence archive on every node, and puts one copy back.
func (f *federation) repairArchive() {
	const file = "data/evidence/00000001"
	for _, n := range f.shanghai.nodes {
		f.retry(n.folder, "test -f "+file+".seal")
	}
	f.page("evidence.md", "Repair a missing or corrupted file").blocks(0)
	f.run("310000", fmt.Sprintf(`cp sh1/%[1]s.seal newest.seal; cp -p sh1/%[1]s.archive saved; rm sh?/%[1]s.archive
		mv saved sh2/%[1]s.archive`, file))
	verify := f.page("evidence.md", "Verify evidence archives").command("verify-archive")
	for _, n := range f.shanghai.nodes {
		f.retry(n.folder, "test -f "+file+".archive")
		f.retry("310000", f.withTrust(fill(f.t, verify, "data/110000-1", n.id+"/data")))
	}
}
