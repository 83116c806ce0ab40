//go:build integration && unix

package main_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	gateway "gongji/gateway/command"
	"gongji/internal/freeport"
	"gongji/testnet/cores"
	"gongji/testnet/topology"
)

// agingTestnet is a running testnet whose clock a test advances.
type agingTestnet struct {
	*testnetProcess

	t     *testing.T
	s     topology.Session
	pairs []topology.Pair

	season int // the insured year that the rules state
}

func startAging(t *testing.T, dir string, flags ...string) *agingTestnet {
	t.Helper()
	a := &agingTestnet{testnetProcess: startTestnet(t, dir, flags...), t: t}
	var err error
	a.s = a.readSession(t)
	a.pairs, err = topology.ReadLoadPairs(dir)
	must(t, err)
	return a
}

func (a *agingTestnet) run(args ...string) string {
	a.t.Helper()
	out, err := runTestnet(a.t, append(args, "--data", a.dir)...)
	if err != nil {
		a.t.Fatalf("%v after %s: %v\n%s", args, a.s.Today, err, out)
	}
	a.s = a.readSession(a.t)
	return out
}

func (a *agingTestnet) today() time.Time {
	today, err := time.Parse(time.DateOnly, a.s.Today)
	must(a.t, err)
	return today
}

func (a *agingTestnet) readAdmin(region topology.SessionRegion, path string, into any) {
	a.t.Helper()
	response, err := http.Get(region.Nodes[0].Admin + "/admin/v1/" + path)
	must(a.t, err)
	must(a.t, json.NewDecoder(response.Body).Decode(into))
	if must(a.t, response.Body.Close()); response.StatusCode != http.StatusOK {
		a.t.Fatalf("%s: %s", path, response.Status)
	}
}

func (a *agingTestnet) status(region topology.SessionRegion) error {
	var out bytes.Buffer
	program := gateway.Program{Stdout: &out, Stderr: &out}
	if err := program.Run(a.t.Context(), []string{"status", "--admin", region.Nodes[0].Admin}); err != nil {
		return fmt.Errorf("%s: %w\n%s", a.s.Today, err, &out)
	}
	return nil
}

// wantHealthy expects that no operator has anything to do, and that all invariants hold.
func (a *agingTestnet) wantHealthy() {
	a.t.Helper()
	for _, region := range a.s.Regions {
		var days admin.Days
		a.readAdmin(region, "reconcile", &days)
		if i := slices.IndexFunc(days.Days, func(d admin.Day) bool { return d.Overdue || d.Found > 0 }); i >= 0 {
			a.t.Fatalf("%s on %s: %+v", region.Code, a.s.Today, days.Days[i])
		}
		retryStep(a.t, func() error { return a.status(region) })
	}
	if out := a.run("check"); out != allOK {
		a.t.Fatal(out)
	}
}

// hold requests a payment of 80.00 from the given grants, or from any.
func (a *agingTestnet) hold(pair topology.Pair, grants ...string) (*client.Client, client.Payment) {
	a.t.Helper()
	visit, request := newClient(a.t, apiAddresses(a.s, pair.Visit, "")...), paymentRequest(pair)
	request.VisitDate, request.Grants = a.s.Today, grants
	p, err := visit.CreatePayment(a.t.Context(), request)
	for err == nil && p.Status == client.PaymentRequested {
		p, err = visit.Payment(a.t.Context(), p.PaymentID)
	}
	if err != nil || p.Held != request.Amount {
		a.t.Fatalf("%s: %+v, %v", a.s.Today, p, err)
	}
	return visit, p
}

func (a *agingTestnet) pay(pair topology.Pair, grants ...string) {
	a.t.Helper()
	visit, p := a.hold(pair, grants...)
	p, err := visit.Confirm(a.t.Context(), p.PaymentID, client.Confirmation{RequestID: client.NewRequestID()}, 0)
	retryStep(a.t, func() error {
		if must(a.t, err); p.Status == client.PaymentCaptured {
			return nil
		}
		p, err = visit.Payment(a.t.Context(), p.PaymentID)
		return fmt.Errorf("%s: %+v", a.s.Today, p)
	})
}

// makeWallets gives each pair a wallet with a premium mandate. The pairs have payers in every kind of core system.
func (a *agingTestnet) makeWallets() []string {
	var ids []string
	for _, pair := range a.pairs {
		ctx, home := a.t.Context(), newClient(a.t, apiAddresses(a.s, pair.Payer.Region, "")...)
		text, err := home.Commitment(ctx)
		must(a.t, err)
		g, err := home.CreateGrant(ctx, client.GrantRequest{
			RequestID: client.NewRequestID(), Payer: pair.Payer.ForAPI(), Beneficiary: pair.Beneficiary.ForAPI(),
			Relation: "parent", Channel: "portal", ValidFrom: a.s.Today, Funding: client.FundingVirtualLimit,
			Limit: "2000.00", Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c3ludGhldGlj"},
		})
		must(a.t, err)
		_, err = home.CreateMandate(ctx, g.GrantID,
			client.MandateRequest{RequestID: client.NewRequestID(), Purpose: "resident_premium"})
		must(a.t, err)
		ids = append(ids, g.GrantID)
	}
	return ids
}

func (a *agingTestnet) operateFuzhou(args ...string) { a.operate(a.s.Regions[2], args...) }

func (a *agingTestnet) operate(region topology.SessionRegion, args ...string) {
	a.t.Helper()
	var out bytes.Buffer
	program := gateway.Program{Stdout: &out, Stderr: &out}
	if err := program.Run(a.t.Context(), append(args, "--admin", region.Nodes[0].Admin)); err != nil {
		a.t.Fatalf("%v: %v\n%s", args, err, &out)
	}
}

// contribute credits a month's contribution in Beijing's table and in Fuzhou's embedded store. Another account in the
// table pays its owner's own bill.
func (a *agingTestnet) contribute() {
	db, err := cores.OpenDatabase(a.s.Cores[0])
	must(a.t, err)
	for _, pair := range a.pairs {
		_, err = db.ExecContext(a.t.Context(), "UPDATE insured SET balc = balc + 412.30 WHERE certno = $1",
			pair.Payer.IDNumber)
		if must(a.t, err); pair.Payer.Region == a.s.Regions[2].Code {
			file := filepath.Join(a.t.TempDir(), "month.csv")
			must(a.t, os.WriteFile(file, fmt.Appendf(nil, "number,kind,id_number,name,amount\nm%s,credit,%s,%s,412.30\n",
				a.s.Today, pair.Payer.IDNumber, pair.Payer.Name), 0o600))
			a.operateFuzhou("book", "post", file)
		}
	}
	_, err = db.ExecContext(a.t.Context(), "UPDATE insured SET balc = balc - 1 WHERE psn_name = '林建国'")
	must(a.t, errors.Join(err, db.Close()))
}

// changeFloor changes Fuzhou's minimum balance in the middle of the day.
func (a *agingTestnet) changeFloor(floor string) {
	var sample strings.Builder
	must(a.t, (&gateway.Program{Stdout: &sample}).Run(a.t.Context(), []string{"rules", "show", a.s.Regions[2].Code}))
	text, file := sample.String(), filepath.Join(a.t.TempDir(), "rules.yaml")
	for key, value := range map[string]string{"effective_from": a.s.Today, "retained_floor": floor} {
		text = regexp.MustCompile(`(?m)^`+key+`:.*`).ReplaceAllString(text, "") + fmt.Sprintf("%s: %q\n", key, value)
	}
	must(a.t, os.WriteFile(file, []byte(a.withSeason(text)), 0o600))
	a.operateFuzhou("rules", "apply", file)
}

func (a *agingTestnet) withSeason(rules string) string {
	return regexp.MustCompile(`(insured_year"?: *)\d+`).ReplaceAllString(rules, "${1}"+strconv.Itoa(a.season))
}

// stateSeason makes every region's rules state the premium for an insured year.
func (a *agingTestnet) stateSeason(year int) {
	a.season = year
	for _, region := range a.s.Regions {
		rules, err := os.ReadFile(filepath.Join(topology.Layout{Dir: a.dir}.Region(region.Code), "rules.json"))
		text := regexp.MustCompile(`("effective_from": *")[^"]+`).ReplaceAllString(string(rules), "${1}"+a.s.Today)
		file := filepath.Join(a.t.TempDir(), "rules.json")
		must(a.t, errors.Join(err, os.WriteFile(file, []byte(a.withSeason(text)), 0o600)))
		a.operate(region, "rules", "apply", file)
	}
}

// wantOpenings expects that Beijing's agency has carried its balances over into the present year.
func (a *agingTestnet) wantOpenings() {
	book, err := cores.ReadBook(a.t.Context(), a.s.Cores[0])
	must(a.t, err)
	for _, account := range book.Accounts() {
		if account.Year != a.today().Year() || account.Captured == 0 && account.Credits == 0 &&
			account.YearOpening != account.Balance {
			a.t.Fatalf("%s: %+v", a.s.Today, account)
		}
	}
}

// TestFederationStillPaysAfter400Days passes New Year, a premium season, thirteen months of
// clearing and contributions, changed rules and a renewal of the directory, with real core systems.
// It continues until payments are archived.
func TestFederationStillPaysAfter400Days(t *testing.T) {
	t.Parallel()
	a := startAging(t, playWithCores(t).Dir, "--cores")
	a.pairs = a.pairs[:3]
	wallets := a.makeWallets()
	season := a.today().AddDate(0, 0, 400).AddDate(0, -8, -3).Year() + 1 // the last one that will have begun
	a.stateSeason(season)
	a.changeFloor("3000000.00") // It is above the balance that backs the wallet.
	for _, days := range []int{1, 99, 150, 150} {
		for ; days > 0; days -= 30 {
			a.contribute()
			a.run("advance", "--days", strconv.Itoa(min(days, 30)))
		}
		for i, pair := range a.pairs {
			a.pay(pair, wallets[i])
		}
		a.wantHealthy()
		a.changeFloor("2000.00")
	}
	a.wantOpenings()
	for i, pair := range a.pairs {
		list, err := newClient(t, apiAddresses(a.s, pair.Payer.Region, "")...).Mandates(t.Context(), wallets[i])
		if must(t, err); !slices.ContainsFunc(list.Mandates[0].Results, func(r client.PremiumResult) bool {
			return r.Year == season && r.Status == client.PremiumPaid
		}) {
			t.Errorf("the premium for %d is not paid: %+v", season, list)
		}
	}
	a.run("load", "--rate", "5", "--duration", "1s")

	a.run("advance", "--days", "15")
	if files, _ := filepath.Glob(filepath.Join(a.dir, "nodes", "*", "data", "payment*", "*")); len(files) < 9 {
		t.Errorf("payment archives: %v", files)
	}
	a.wantHealthy()
	a.run("books")
	plan, _, err := topology.ReadPlan(a.dir)
	must(t, err)
	base := plan.BasePort
	for _, script := range []string{readCurlBlock(t, "../README.md", base), firstPaymentScript(t, base)} {
		cmd := exec.CommandContext(t.Context(), "bash", "-euc", script)
		cmd.Dir = t.TempDir()
		if out, err := cmd.CombinedOutput(); err != nil || !strings.Contains(string(out), `"status":"captur`) {
			t.Errorf("%v\n%s", err, out)
		}
	}
	a.interruptTestnet(t)
	a.run("--once", "--cores") // the demo scenario, after a restart with the renewed certificates
}

// makeFolder creates a federation whose first start is on a later day.
func makeFolder(t *testing.T, plan topology.Plan, start time.Time) string {
	t.Helper()
	l := topology.Layout{Dir: filepath.Join(t.TempDir(), "net")}
	t.Cleanup(func() { _ = cores.RemoveDatabase(l) })
	plan.BasePort, plan.LoadAccounts = freeport.Base(t), 3
	must(t, topology.Make(l.Dir, plan, time.Now()))
	must(t, topology.Clock{Ahead: time.Until(start)}.Write(l.Dir))
	return l.Dir
}

func noonNextYear(month time.Month, day int) time.Time {
	return time.Date(time.Now().In(topology.Beijing()).Year()+1, month, day, 12, 0, 0, 0, topology.Beijing())
}

// TestAdvanceMovesProcessesAndMySQL starts on New Year's Day. Expiry, closing and clearing are done when the command
// returns, the clock does not go backward, and the date survives a restart.
func TestAdvanceMovesProcessesAndMySQL(t *testing.T) {
	t.Parallel()
	start := noonNextYear(time.January, 1)
	dir := makeFolder(t, topology.Plan{Cores: true, Database: topology.DatabaseMySQL}, start)
	if out, err := runTestnet(t, "--once", "--cores", "--data", dir); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	a := startAging(t, dir, "--cores", "--processes")
	a.wantOpenings()
	makeGrant(t, a.s, a.pairs[0])
	visit, held := a.hold(a.pairs[0])
	first, date := a.s.Today, start.AddDate(0, 1, 2).Format(time.DateOnly)
	if out := a.run("advance", "--to", date); a.s.Today != date || !strings.Contains(out, date) {
		t.Fatalf("today is %s: %s", a.s.Today, out)
	}
	if p, err := visit.Payment(t.Context(), held.PaymentID); err != nil || p.Status != client.PaymentExpired {
		t.Errorf("%+v, %v", p, err)
	}
	for _, region := range a.s.Regions {
		var statement admin.Clearing
		if a.readAdmin(region, "clearing", &statement); len(statement.Rounds) != 1 ||
			statement.Rounds[0].Settlement != 1 || statement.Center != topology.CenterRegion {
			t.Errorf("%+v", statement)
		}
	}
	for _, flag := range []string{"--to=" + first, "--days=-1", "--days=3661", "--to=2030-02-30", "--no-upkeep"} {
		if _, err := runTestnet(t, "advance", flag, "--data", dir); err == nil {
			t.Errorf("%s was accepted", flag)
		}
	}
	a.interruptTestnet(t)
	if _, err := runTestnet(t, "advance", "--days=1", "--data", dir); err == nil {
		t.Error("a stopped testnet was advanced")
	}
	if a = startAging(t, dir, "--cores"); a.s.Today != date {
		t.Errorf("after a restart, today is %s", a.s.Today)
	}
	a.pay(a.pairs[0])
	a.wantHealthy()
	a.interruptTestnet(t)
}

// TestDirectoryExpiresWithoutUpkeep starts shortly before the end of the directory. The next upkeep repairs it.
func TestDirectoryExpiresWithoutUpkeep(t *testing.T) {
	t.Parallel()
	a := startAging(t, makeFolder(t, topology.Plan{}, time.Now().AddDate(0, 0, 728)))
	makeGrant(t, a.s, a.pairs[0])
	a.pay(a.pairs[0])
	a.run("advance", "--days", "4", "--no-upkeep")
	if err := a.status(a.s.Regions[0]); err == nil || !strings.Contains(err.Error(), "FAIL  directory") {
		t.Errorf("status with an expired directory: %v", err)
	}
	a.run("advance", "--days", "1")
	a.pay(a.pairs[0])
	a.wantHealthy()
	a.interruptTestnet(t)
}

func TestSandboxCanBeAdvanced(t *testing.T) {
	t.Parallel()
	a := startAging(t, filepath.Join(t.TempDir(), "net"), "--sandbox", "--load-accounts", "3", "--base-port",
		strconv.Itoa(freeport.Base(t)))
	date := a.today().AddDate(0, 0, 2).Format(time.DateOnly)
	if a.run("advance", "--to", date); a.s.Today < date {
		t.Errorf("today is %s", a.s.Today)
	}
	a.interruptTestnet(t)
}

// payTransfer records that a region has paid last month's transfer.
func (a *agingTestnet) payTransfer(region topology.SessionRegion) {
	var statement admin.Clearing
	a.readAdmin(region, "clearing", &statement)
	due := statement.Rounds[0].Transfers[0]
	body, err := json.Marshal(admin.ClearingConfirmation{
		Round: due.Round, Peer: due.Peer, Amount: due.Amount, Reference: "BANK-1",
	})
	must(a.t, err)
	response, err := http.Post(findLeader(a.t, a.s, region.Code).Admin+"/admin/v1/clearing/confirm", "application/json",
		bytes.NewReader(body))
	must(a.t, err)
	if must(a.t, response.Body.Close()); response.StatusCode != http.StatusNoContent {
		a.t.Fatalf("the confirmation of %+v: %s", due, response.Status)
	}
}

// TestNextMonthInBrowser pays on the demo page, sees the closed day and the statement, and pays again. The calendar
// stays current without a reload.
func TestNextMonthInBrowser(t *testing.T) {
	t.Parallel()
	start := noonNextYear(time.January, 30)
	a := startAging(t, makeFolder(t, topology.Plan{}, start))
	b, year := startBrowser(t), strconv.Itoa(start.Year())
	pay := func() {
		b.click("#bill .primary")
		b.awaitBill("paid", "captured")
	}
	b.open(a.s.Demo + "/?lang=zh")
	b.see("#today", year+"-01-30")
	b.click("#bind")
	b.finishBinding("balance")
	b.click("#finish")
	pay()
	b.click("#next-month")
	b.see("#today", year+"-02-03")
	b.see("#closed-days", year+"-01-30", "北京应付", "2 方已签名", "¥360.00")
	b.see("#statement", year+"-01 清算单", "待付款", "¥360.00")
	b.takeDemoPictures("month")
	a.payTransfer(a.s.Regions[0])
	b.see("#statement", "已付款")
	b.click("#refund")
	b.click("#refund-form .primary")
	b.see(".refund", "¥50.00", "已完成")
	b.click("#language")
	b.see("#calendar", "Next month", "Closed days", "Beijing owes", "Clearing report for "+year+"-01")
	b.click("#new-bill")
	pay()
	b.click("#tab-statement")
	b.see(".rows", "01-30", "02-03")
	b.click("#check")
	b.see(".check", "All eleven checks passed")
	b.click("#language")
	checkUnfinishedMonth(b, year)
	checkEarlierRefund(b, a.s)
	a.interruptTestnet(t)
}

// checkUnfinishedMonth gives the page the responses of an advance during which Fuzhou was stopped. A real one takes a
// minute, and ends either way, because the region starts again just when the advance gives up.
func checkUnfinishedMonth(b *browser, year string) {
	b.t.Helper()
	b.await(`window.fetch = (send => async (url, options) => {
		const detail = "350100-1: the node is not ready";
		if (url == "demo/advance") return Response.json({moved: true, detail, detail_zh: detail});
		return url == "demo/clearing" && !window.cleared ? Response.json(window.early = [{}]) : send(url, options);
	})(fetch)`)
	b.click("#next-month")
	b.see("#calendar .note.warn", "仍有工作未完成")
	b.await(`window.early && !$("#statement") && !/350100|没有已清算/.test($("#calendar").innerText)`)
	b.await(`window.cleared = true`)
	b.see("#statement", year+"-01 清算单")
	b.takeDemoPictures("month-unfinished")
}
