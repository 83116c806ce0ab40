//go:build integration && linux

package runbook_test

// This file runs docs/operations/clearing.md. Procedures that need months to pass use a testnet's folder.

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/testnet/topology"
)

const (
	clearingPage = "clearing.md"
	netFolder    = "net"
)

// calendar is a testnet's folder, whose clock the test moves. Its nodes need no login.
type calendar struct {
	*federation

	layout  topology.Layout
	session topology.Session
	pairs   []topology.Pair // one for each region's payer
	first   time.Time       // 1 p.m. on the first day of the test's first month
}

func newCalendar(t *testing.T) *calendar {
	t.Helper()
	c := &calendar{federation: newFederation(t)}
	year, month, _ := time.Now().In(topology.Beijing()).Date()
	c.layout = topology.Layout{Dir: c.path(netFolder)}
	c.first = time.Date(year, month+1, 1, 13, 0, 0, 0, topology.Beijing())
	return c
}

// setClock chooses a day of one of the test's months, which count from 0.
func (c *calendar) setClock(month, day int) {
	c.ahead = time.Until(c.first.AddDate(0, month, day-1)).Truncate(time.Second)
	must(c.t, topology.Clock{Ahead: c.ahead}.Write(c.layout.Dir))
}

func (c *calendar) readFolder() {
	var err error
	c.session, err = topology.ReadSession(c.layout.Dir)
	must(c.t, err)
	c.pairs, err = topology.ReadLoadPairs(c.layout.Dir)
	must(c.t, err)
	c.pairs = slices.Delete(c.pairs, 1, 2)
}

// in makes a script's commands go to a region's first node.
func (c *calendar) in(code, script string) string {
	r, _ := c.session.Region(code)
	return setVariable(c.t, script, "GONGJI_ADMIN="+r.Nodes[0].Admin)
}

func (c *calendar) connect(code string) *client.Client {
	var nodes []string
	r, _ := c.session.Region(code)
	for _, n := range r.Nodes {
		nodes = append(nodes, n.API)
	}
	api, err := client.New(client.Options{Nodes: nodes})
	must(c.t, err)
	return api
}

func (c *calendar) grantAll() {
	for _, pair := range c.pairs {
		home, id := c.connect(pair.Payer.Region), client.NewRequestID()
		await(c.t, "a grant", func() error {
			text, err := home.Commitment(c.t.Context())
			if err == nil {
				_, err = home.CreateGrant(c.t.Context(), client.GrantRequest{
					RequestID: id, Payer: pair.Payer.ForAPI(), Beneficiary: pair.Beneficiary.ForAPI(), Relation: "parent",
					Channel: "portal", ValidFrom: c.today(),
					Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c3ludGhldGlj"},
				})
			}
			return err
		})
	}
}

// payBill sends a new request after a decline, because the regions may still be connecting.
func (c *calendar) payBill(pair topology.Pair, amount string) client.Payment {
	visit := c.connect(pair.Visit)
	var p client.Payment
	var id string
	await(c.t, "a payment in "+pair.Visit, func() error {
		if id == "" || p.Status == client.PaymentDeclined {
			id = client.NewRequestID()
		}
		var err error
		p, err = visit.CreatePayment(c.t.Context(), client.PaymentRequest{
			RequestID: id, Beneficiary: pair.Beneficiary.ForAPI(), Purpose: "outpatient", Confirm: client.ConfirmAuto,
			Credential:  client.Credential{Type: client.CredentialECredential, HolderIDNumber: pair.Beneficiary.IDNumber},
			Institution: client.Institution{Code: "H" + pair.Visit + "00001", Kind: "hospital"}, VisitID: id,
			VisitDate: c.today(), Bill: client.Bill{ID: id, Total: amount, FundPaid: "0.00", SelfBorne: amount}, Amount: amount,
		})
		if err == nil && p.Status != client.PaymentCaptured {
			err = fmt.Errorf("%+v", p)
		}
		return err
	})
	return p
}

// payAll makes one payment between each two regions. The amounts do not cancel out.
func (c *calendar) payAll() {
	for i, pair := range c.pairs {
		c.payBill(pair, []string{"10.00", "30.00", "4000.00"}[i])
	}
}

// readStatement returns a region's statement of one of the test's months, with its days.
func (c *calendar) readStatement(code string, month int) admin.Clearing {
	var s admin.Clearing
	r, _ := c.session.Region(code)
	url := r.Nodes[0].Admin + "/admin/v1/clearing?detail&month=" + c.first.AddDate(0, month, 0).Format("2006-01")
	must(c.t, json.Unmarshal([]byte(c.retry("", "curl -sS --fail-with-body '"+url+"'")), &s))
	return s
}

// publishInFolder runs a page's changes of the directory, signs them with the testnet's root key, and waits until the
// nodes use the new version.
func (c *calendar) publishInFolder(changes string) {
	c.t.Helper()
	settings, err := config.Load(c.layout.Config(c.session.Regions[0].Nodes[0].ID))
	must(c.t, err)
	root := settings.Directory.Roots[0]
	c.write("roots.yaml", fmt.Sprintf("threshold: 1\nroots: [{id: %q, public: %q}]\n", root.ID, root.Public))
	c.run(netFolder, fill(c.t, changes, "office/directory.json", "directory.json")+`
		gateway directory sign office/draft.json --previous directory.json --keys office/keys --kek-file office/kek \
			--roots ../roots.yaml --out signed.json
		mv signed.json directory.json; rm -f office/draft.json`)
	for _, r := range c.session.Regions {
		for _, n := range r.Nodes {
			c.retry(netFolder, "cmp directory.json nodes/"+n.ID+"/data/directory-in-force.json")
		}
	}
}

func (c *calendar) advance(flags string) {
	c.t.Helper()
	c.run("", "testnet advance --data net "+flags)
	clock, err := topology.ReadClock(c.layout.Dir)
	must(c.t, err)
	c.ahead = clock.Ahead
}

// TestMonthOnTheTestnet follows the manual from a payment to the matched bank statements, with the
// default configuration. Fuzhou pays the center, which passes the money on to Shanghai. Fuzhou then leaves.
func TestMonthOnTheTestnet(t *testing.T) {
	c := newCalendar(t)
	must(t, topology.Make(c.layout.Dir, topology.Plan{BasePort: c.base, LoadAccounts: 3}, time.Now()))
	c.setClock(1, 0)
	t.Cleanup(func() { c.end("testnet.pid", syscall.SIGINT) })
	c.run("", "testnet --quiet --data net > testnet.log 2>&1 & echo $! > testnet.pid")
	c.retry("", "cat testnet.log; grep -q '^session: ' testnet.log")
	c.readFolder()
	c.grantAll()
	paid := c.payBill(c.pairs[2], "4000.00")
	c.advance("--days 3")

	c.payList("350100", c.beijing.code)
	c.payList(c.beijing.code, "310000")
	for _, r := range c.session.Regions {
		c.run("", c.in(r.Code, c.page(clearingPage, "Payment lists and transfers").command("clearing run")))
	}
	for _, r := range c.session.Regions {
		c.wantSettled(r.Code)
	}
	c.run("", c.in("310000", "gateway payment show "+paid.PaymentID+" --reason drill"), `GJ\d{18}`, "TN000002")
	c.run("", c.in("310000", c.page(clearingPage, "The clearing report").blocks(1)[0])+"cat movements.csv", paid.PaymentID)
	c.run("", c.in("310000", fill(t, c.page(clearingPage, "Split a month's claim by institution").blocks(1)[0],
		"2026-11", c.first.Format("2006-01"))), `gross receivable [4-9]\d{3}\.`)
	c.reverseAndConfirm()

	for _, r := range c.session.Regions {
		var attempts []string // Only the leader accepts it.
		for _, n := range r.Nodes {
			handOver := c.page("nodes.md", "Hand over and drain").command("hand-over")
			attempts = append(attempts, setVariable(t, handOver, "GONGJI_ADMIN="+n.Admin))
		}
		c.retry("", strings.Join(attempts, " || "))
	}
	c.payAll()
	c.run("", "testnet check --data net")
	c.mergeFuzhou()
}

// payList has a region pay its list through the testnet's bank. Both sides then match their statements.
func (c *calendar) payList(payer, payee string) {
	c.t.Helper()
	steps := readExamples(c.t, "clearing")
	c.run("", c.in(payer, steps.command("clearing show")), "Next step: Run gateway clearing instruct")
	c.run("", c.in(payer, steps.command("clearing instruct"))+"\nrm payments.xlsx", "transfers 1,")
	c.advance("--days 1")
	for _, code := range []string{payer, payee} {
		c.run(filepath.Join(netFolder, "regions", code), c.in(code, steps.command("clearing match")), "1 are new")
	}
}

// wantSettled expects that bank entries have settled all of a region's transfers, and returns the first one.
func (c *calendar) wantSettled(code string) admin.ClearingTransfer {
	c.t.Helper()
	s := c.readStatement(code, 0)
	if len(s.Rounds) != 1 || s.Rounds[0].Settlement != 1 || len(s.Rounds[0].Transfers) == 0 ||
		slices.ContainsFunc(s.Balances, func(b admin.ClearingBalance) bool { return b.Closing != "0.00" }) ||
		slices.ContainsFunc(s.Rounds[0].Transfers, func(x admin.ClearingTransfer) bool {
			return x.State != admin.TransferConfirmed || len(x.Entries) != 1 || x.Entries[0].Void || x.Settled != x.Amount
		}) {
		c.t.Fatalf("%s: %+v", code, s)
	}
	return s.Rounds[0].Transfers[0]
}

// reverseAndConfirm takes back Shanghai's match twice. It assigns the entry by its ID, and then by its serial number.
func (c *calendar) reverseAndConfirm() {
	const code = "310000"
	page, x := c.page(clearingPage, "Bank entries that need work"), c.wantSettled(code)
	reverse := c.in(code, fill(c.t, page.command("clearing reverse"), "ENTRY", x.Entries[0].ID))
	c.run("", reverse)
	c.run("", c.in(code, fill(c.t, page.command("clearing assign"), "ENTRY", x.Entries[0].ID, "REFERENCE", x.Reference)))
	c.wantSettled(code)
	c.run("", reverse)
	if now := c.readStatement(code, 0).Rounds[0].Transfers[0]; now.State != admin.TransferPaid || now.Settled != "0.00" {
		c.t.Errorf("after the reversal: %+v", now)
	}
	c.run("", c.in(code, fill(c.t, page.command("clearing confirm"),
		"ROUND", x.Round, code, x.Peer, "1234.50", x.Amount, "SERIAL", x.Entries[0].Serial)))
	c.wantSettled(code)
}

// mergeFuzhou moves one of Fuzhou's payers to its successor Shanghai, where the grant then pays.
func (c *calendar) mergeFuzhou() {
	steps, pair := c.page(clearingPage, "A region leaves"), c.pairs[2]
	blocks := steps.blocks(3)
	c.publishInFolder(blocks[0])
	c.advance("--days 1")
	c.write("people.csv", fmt.Sprintf("name,id_number,scheme,status,balance,year_opening\n%s,%s,310,1,20000.00,20000.00\n",
		pair.Payer.Name, pair.Payer.IDNumber))
	c.run("", c.in("310000", "gateway people import people.csv"))
	c.run("", c.in("350100", steps.command("grants export")))
	c.write("grants.csv", strings.Join(
		regexp.MustCompile(`(?m)^.*(payer_name|`+pair.Payer.IDNumber+`).*\n`).
			FindAllString(readFile(c.t, c.path("grants.csv")), -1), ""))
	c.run("", c.in("310000", fill(c.t, steps.command("grants import"), "2026-12-01", c.today())), "imported.*: 1")
	c.publishInFolder(blocks[2])
	if p := c.payBill(pair, "5.00"); p.Legs[0].Region != "310000" {
		c.t.Errorf("the successor has not paid: %+v", p)
	}
	for _, code := range []string{"110000", "310000"} {
		c.retry("", c.in(code, "gateway clearing run\ngateway status"))
	}
}

// publish has two key holders sign a page's changes of the directory, and waits until all nodes use them.
func (f *federation) publish(changes string) {
	f.t.Helper()
	f.run("", changes+"\nfor who in wang li; do gateway office sign --keys $who --kek-file $who.kek; done")
	f.retry("", "gateway office publish $kafka")
	f.awaitVersion()
}

// awaitCenter waits until the center's epoch has begun. Before that, a restore would not halt it.
func (f *federation) awaitCenter() {
	f.t.Helper()
	f.retry("", f.as(operator, f.beijing.nodes[0], "gateway clearing run"))
}

// renewCenter follows each recovery of Beijing, which is the center.
func (f *federation) renewCenter() {
	f.t.Helper()
	page := f.page(clearingPage, "A restored or new center")
	run := f.page(clearingPage, "Clearing after a restore").command("gateway clearing run")
	f.awaitOutput(operator, run, "The center was restored")
	f.awaitOutput(operator, "gateway alarms list", "center_halted")
	f.publish(page.blocks(1)[0])
	f.retry("", f.as(operator, f.beijing.nodes[0], page.command("gateway clearing run")))
}

// matchUnderDualControl keeps a row that a match has skipped, and then calls it other business.
func (f *federation) matchUnderDualControl() {
	steps, work := readExamples(f.t, "clearing"), f.page(clearingPage, "Bank entries that need work")
	f.write("bank-statement.csv", "记账日期,交易流水号,支出,收入,对方账号,附言\n"+f.today()+",S1,,12.00,9999000000310000,往来款\n")
	f.awaitOutput(operator, steps.command("clearing match"), "nothing new")
	f.withApproval(f.beijing, operator, secondOperator, fill(f.t, work.command("--keep"), "12", "2"),
		steps.command("acts approve"))
	entry := f.awaitOutput(operator, steps.command("clearing show"), `assign (b-\w+)=other`)
	f.byOperators(f.beijing, fill(f.t, work.command("clearing assign"), "ENTRY=payment:REFERENCE", entry+"=other"))
	f.awaitOutput(operator, "gateway clearing show --all", "(?s)other business.*"+entry)
	f.do(operator, "gateway clearing run")
}

// nameAgent routes the transfers of Shanghai's province through it.
func (f *federation) nameAgent() {
	f.publish(fill(f.t, f.page(clearingPage, "Transfers through provinces").blocks(1)[0],
		"350000", "310000", "clearing:35", "clearing:31"))
	f.run("", "gateway directory show office/directory.json", "clearing:31")
}
