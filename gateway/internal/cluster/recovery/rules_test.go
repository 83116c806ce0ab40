//go:build integration

package recovery_test

// This file restores Beijing in random sequences of requests, and judges the money from outside: by what the platform
// was told, the cash that it collected, and the core systems' own books.

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/simtest/regiontest"
	"gongji/gateway/internal/simtest/restoretest"
)

var sequencesFlag = flag.Uint64("sequences", 20, "random sequences of TestPlatformRulesAfterRestore")

// cashierPatience is how long the platform retries a request in one attempt.
const cashierPatience = 30 * time.Second

// rulesDrill is one sequence. Beijing and Shanghai have payers, hospitals, and core systems like the SQL adapters.
type rulesDrill struct {
	rulesPlatform
	*regiontest.Federation

	w         *restoretest.LostRegion
	rng       *rand.Rand
	cores     map[federation.Region]*adaptertest.SimCore
	patients  []regiontest.Person
	backupIn  int                    // the number of Beijing's commands until its backup ends
	payments  map[*cashBill][]string // includes the IDs in lost responses
	underWay  map[*cashBill]bool     // A request that can take money had arrived when the cashier gave up.
	breakLine func() bool            // reports whether the platform's connection breaks before a response
	story     []string
	faults    []string

	late []*cashBill // A call of settle is still on its way when Beijing is restored.
}

// TestPlatformRulesAfterRestore: with a platform that follows only the manual's rules, no money
// moves twice, and each difference is in its comparison of the daily bill or has an alarm.
func TestPlatformRulesAfterRestore(t *testing.T) {
	t.Parallel()
	for seed := range *sequencesFlag {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			d := runRulesDrill(t, seed, "")
			for _, fault := range d.faults {
				t.Error(fault)
			}
			t.Log(strings.Join(d.story, "\n"))
		})
	}
}

// TestEachRuleAfterRestoreIsNeeded shows that the drill finds the harm if the platform omits a rule.
func TestEachRuleAfterRestoreIsNeeded(t *testing.T) {
	t.Parallel()
	for omitted, harm := range map[rule]string{
		reverseLost: "unreversed:", resendChanges: "changed:", retryOpen: "stuck:", spareSettled: "doubled:",
		compareBill: "unnoticed:",
	} {
		t.Run(string(omitted), func(t *testing.T) {
			t.Parallel()
			for seed := range uint64(100) {
				if strings.Contains(strings.Join(runRulesDrill(t, seed, omitted).faults, "\n"), harm) {
					t.Logf("sequence %d needs the rule", seed)
					return
				}
			}
			t.Error("no sequence needs the rule")
		})
	}
}

func runRulesDrill(t *testing.T, seed uint64, omitted rule) *rulesDrill {
	t.Helper()
	d := &rulesDrill{
		rng: rand.New(rand.NewPCG(seed, 0)), cores: map[federation.Region]*adaptertest.SimCore{},
		payments: map[*cashBill][]string{}, underWay: map[*cashBill]bool{},
	}
	d.omitted = omitted
	d.note = func(format string, args ...any) { d.story = append(d.story, fmt.Sprintf(format, args...)) }
	synctest.Test(t, func(t *testing.T) {
		d.start(t)
		first := date.Of(time.Now())
		d.workUntilLoss()
		d.recoverAndResend()
		d.judge(first)
	})
	return d
}

func (d *rulesDrill) must(err error) { d.w.Must(err) }

func (d *rulesDrill) start(t *testing.T) {
	t.Helper()
	config := regiontest.Config{Cores: map[federation.Region]adapters.Core{}, Watch: d.countCommand}
	for _, at := range []federation.Region{beijing, shanghai} {
		d.cores[at] = adaptertest.NewCoreWith(adaptertest.SimOptions{
			Clock: time.Now, Claims: restoretest.CoreClaims(), Notes: true,
		})
		config.Cores[at] = d.cores[at]
	}
	f, err := regiontest.New(config)
	d.Federation, d.ctx = f, t.Context()
	d.w = &restoretest.LostRegion{ThreeRegions: &restoretest.ThreeRegions{Federation: f, T: t}}
	d.must(err)
	f.Start(t)
	passTime(joining)
	d.clients = map[federation.Region]*client.Client{}
	d.connect(beijing)
	d.connect(shanghai)
	d.patients = []regiontest.Person{
		regiontest.NewResident(string(beijing), "王小刚", 1), regiontest.NewResident(string(fuzhou), "王小明", 2),
	}
	d.cores[beijing].AddPerson(regiontest.CorePersonOf(d.patients[0]),
		adapters.Account{Scheme: adapters.SchemeResident, Status: 1})
	d.must(f.Regions[fuzhou].OpenAccounts(d.ctx, d.patients[1]))
	d.w.Put(beijing, &ledger.NameHistory{ID: "history"})
	for range 4 {
		d.send(d.newGrant(), cashierPatience, true)
	}
}

// countCommand ends the backup between any two commands, as the loss of a region ends a continuous backup.
func (d *rulesDrill) countCommand(at federation.Region, _ ledger.View) {
	if at != beijing || d.backupIn == 0 {
		return
	}
	if d.backupIn--; d.backupIn == 0 {
		d.w.Backup = d.Regions[beijing].Group.Backup()
	}
}

// apiLine takes a client's requests to a region's API without a socket.
type apiLine struct {
	d      *rulesDrill
	server *api.Server
}

func (l apiLine) RoundTrip(r *http.Request) (*http.Response, error) {
	in := httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.RequestURI(), r.Body)
	in.Host, in.RemoteAddr, in.Header, in.ContentLength = r.URL.Host, "127.0.0.1:1", r.Header, r.ContentLength
	out := httptest.NewRecorder()
	if l.server.ServeHTTP(out, in); l.d.breakLine != nil && l.d.breakLine() || r.Context().Err() != nil {
		return nil, io.ErrUnexpectedEOF
	}
	return out.Result(), nil
}

func (d *rulesDrill) connect(at federation.Region) {
	r := d.Regions[at]
	server, err := api.New(api.Deps{
		Region: string(at), Service: r.Service.Service, Log: r.Log, Hasher: emm.New(), UnsignedAllowed: true,
		Clock: time.Now, Logger: r.Logger(), Metrics: r.Registry, Gatherer: r.Registry,
	})
	d.must(err)
	d.clients[at] = connectThrough(d.w, apiLine{d, server})
}

// send makes a request's first attempt. Unless it is heard, the caller stops before one of the first two responses.
func (d *rulesDrill) send(r *sentRequest, patience time.Duration, heard bool) {
	ctx, cancel := context.WithTimeout(d.ctx, patience)
	defer cancel()
	responses := pickOne(d, 0, 0, 1)
	d.breakLine = func() bool {
		if responses--; !heard && responses < 0 {
			cancel()
		}
		return ctx.Err() != nil
	}
	d.attempt(ctx, r)
	d.breakLine = nil
	passTime(100 * time.Millisecond)
	d.findPayments()
}

// findPayments notes which payments the regions have for each bill. The platform does not learn of that.
func (d *rulesDrill) findPayments() {
	for _, b := range d.bills {
		found, err := d.clients[b.at].SearchPayments(d.ctx, client.PaymentSearch{RequestID: b.id})
		if d.must(err); len(found.Payments) > 0 && !slices.Contains(d.payments[b], found.Payments[0].PaymentID) {
			d.payments[b] = append(d.payments[b], found.Payments[0].PaymentID)
		}
	}
}

// workUntilLoss sends requests before and after the end of the backup. The last ones meet an outage, and may get no
// response. Some of their patients do not wait, and pay cash.
func (d *rulesDrill) workUntilLoss() {
	for range d.rng.IntN(6) {
		d.send(d.chooseRequest(), cashierPatience, true)
	}
	d.w.Backup, d.backupIn = d.Regions[beijing].Group.Backup(), d.rng.IntN(8)
	d.note("the backup ends after %d more commands", d.backupIn)
	for range 2 + d.rng.IntN(10) {
		d.send(d.chooseRequest(), cashierPatience, d.rng.IntN(8) > 0)
	}
	outage := pickOne(d, "none", "core", "outbound", "inbound")
	d.note("outage: %s", outage)
	switch outage {
	case "core":
		d.cores[beijing].SetFaults(adaptertest.Faults{Down: true})
	case "outbound":
		d.Bus.Cut(federation.Lane{From: beijing, To: shanghai})
	case "inbound":
		d.Bus.Cut(federation.Lane{From: shanghai, To: beijing})
	}
	for range 1 + d.rng.IntN(4) {
		d.send(d.chooseRequest(), pickOne(d, time.Second, cashierPatience), d.rng.IntN(3) > 0)
	}
	for _, r := range d.journal {
		if r.takes && !r.hasResult && d.rng.IntN(3) == 0 {
			d.underWay[r.bill] = r.reverse == nil
			d.giveUp(r)
		}
	}
	for _, r := range []*sentRequest{d.chooseRequest(), d.newPayment()} { // These do not arrive before the loss.
		if r.takes && d.rng.IntN(3) > 0 {
			d.giveUp(r)
		}
	}
}

// giveUp collects cash. A cashier who can reverse the request does that, although it may still be on its way.
func (d *rulesDrill) giveUp(r *sentRequest) {
	d.note("%s is paid in cash", r.id)
	r.bill.settle(0)
	if r.reverse != nil {
		d.late = append(d.late, r.bill)
		r.turnToReversal()
		d.send(r, time.Second, true)
	}
}

// recoverAndResend restores Beijing. Its operators only begin and finish the recovery. New bills can come before the
// platform has followed the rules, and other work comes afterward.
func (d *rulesDrill) recoverAndResend() {
	d.note("Beijing is restored")
	d.backupIn = 0
	d.must(d.Restore(d.ctx, beijing, d.w.Backup.Then(ledger.EncodeCommand(&ledger.Restored{}))))
	d.connect(beijing)
	d.cores[beijing].SetFaults(adaptertest.Faults{})
	d.w.ChangeLanes(shanghai, d.Bus.Mend)
	passTime(joining)
	d.w.Begin()
	d.w.Finish()
	d.note("alarms %q, differences %q", d.w.OpenAlarms(), d.w.Differences(beijing, shanghai))
	info, err := d.clients[beijing].Info(d.ctx)
	d.must(err)
	lostFrom, err := time.Parse(time.RFC3339, info.LostFrom)
	d.must(err)
	if d.rng.IntN(3) == 0 {
		d.send(d.newPayment(), cashierPatience, true)
	}
	d.reverseUnpaid(lostFrom)
	for _, b := range d.late {
		d.note("%s arrives late: %s", b.id, d.clients[b.at].Settle(d.ctx, *b.form).Result)
	}
	d.resend(lostFrom)
	for range 4 {
		d.send(d.chooseRequest(), cashierPatience, true)
	}
	d.decideHeld()
	d.note("two days pass")
	d.SkipDays(2)
	d.resend(time.Now())
	d.decideHeld()
	d.findPayments()
}

func (d *rulesDrill) decideHeld() {
	for r := d.newDecision(); r != nil; r = d.newDecision() {
		d.send(r, cashierPatience, true)
	}
}

func (d *rulesDrill) fail(format string, args ...any) {
	d.faults = append(d.faults, fmt.Sprintf(format, args...))
}

// readCores returns what the core systems have moved for each payment, and what each payer has spent.
func (d *rulesDrill) readCores() (map[string]billedSums, map[string]money.Amount) {
	moved, spent := map[string]billedSums{}, map[string]money.Amount{}
	for _, core := range d.cores {
		d.must(core.Check())
		for _, h := range core.Holds() {
			d.note("core: %+v", h)
			if h.Hold.Captured > 0 {
				id, _ := payment.OfHold(h.Ref)
				paid, refunded := money.Amount(h.Hold.Captured), money.Amount(h.Hold.Refunded)
				moved[id] = billedSums{moved[id].paid + paid, moved[id].refunded + refunded}
				spent[h.Number] += paid - refunded
			}
		}
	}
	return moved, spent
}

func (d *rulesDrill) judge(first date.Date) {
	moved, spent := d.readCores()
	billed, err := d.downloadBills(first)
	d.must(err)
	reported, alarms := d.compare(billed), strings.Join(d.w.OpenAlarms(), ", ")
	d.note("reported %v, alarms %s", reported, alarms)
	hasAlarm := func(id string) bool { return strings.Contains(alarms, strings.TrimPrefix(id, "p")) }
	for id, sums := range moved {
		if billed[id] != sums && !hasAlarm(id) {
			d.fail("misbilled: the cores have moved %v for %s, and the daily bill has %v", sums, id, billed[id])
		}
	}
	for _, b := range d.bills {
		var sum billedSums
		for _, id := range d.payments[b] {
			sum = billedSums{sum.paid + moved[id].paid, sum.refunded + moved[id].refunded}
			delete(moved, id)
		}
		d.judgeBill(b, sum, slices.ContainsFunc(d.payments[b], func(id string) bool { return reported[id] || hasAlarm(id) }))
	}
	if len(moved) > 0 {
		d.fail("doubled: no bill has the payments %v", moved)
	}
	for _, r := range d.journal {
		awaitsOperators := r.rejected == "possible_duplicate" && strings.Contains(alarms, r.rejected)
		if !r.hasResult && !awaitsOperators && !slices.ContainsFunc(d.payments[r.bill], hasAlarm) {
			d.fail("stuck: %s has no result and no alarm: %s", r.id, r.rejected)
		}
	}
	for _, g := range d.grants {
		d.judgeGrant(g, spent[g.payer.IDNumber])
	}
}

// judgeBill compares a bill with what the cores have moved for it. A cashier who takes cash while a request is under
// way, and cannot reverse it, can collect twice without any restore. So that must only be named.
func (d *rulesDrill) judgeBill(b *cashBill, moved billedSums, named bool) {
	switch {
	case b.reversed && moved.paid != moved.refunded:
		d.fail("unreversed: the cores have moved %v for %+v", moved, b)
	case moved.paid > b.amount,
		!b.reversed && (moved.paid+b.cash > b.amount && !d.underWay[b] || moved.refunded > b.refundsSent):
		d.fail("doubled: the cores have moved %v for %+v", moved, b)
	case moved != billedSums{b.paid, b.refunded} && !named:
		d.fail("unnoticed: the cores have moved %v for %+v", moved, b)
	}
}

// judgeGrant checks that a grant is as the payer has left it, and that its account holds only the wallet's money.
func (d *rulesDrill) judgeGrant(g *toldGrant, spent money.Amount) {
	home := federation.Region(g.payer.Region)
	var left, toppedUp money.Amount
	if g.id != "" {
		got, err := d.clients[home].Grant(d.ctx, g.id)
		if err != nil || got.Status != g.status || g.status != "revoked" && got.PerPaymentLimit != g.limit {
			d.fail("changed: %+v is %s with the limit %q: %v", g, got.Status, got.PerPaymentLimit, err)
		}
		if got.Status != "revoked" {
			left = parseYuan(got.LimitLeft)
		}
	}
	for _, amount := range g.toppedUp {
		toppedUp += amount
	}
	switch {
	case g.wallet && left+spent > g.putIn:
		d.fail("doubled: %+v has spent %s and offers %s", g, spent, left)
	case g.wallet && g.id != "" && g.status != "revoked" && left+spent != toppedUp:
		d.fail("wallet: %+v has spent %s and offers %s", g, spent, left)
	}
	for _, a := range d.cores[home].Accounts() {
		if a.Person == regiontest.CorePersonOf(g.payer) && a.Account.Held != left.Fen() {
			d.fail("held: the account of %+v holds %d fen for a wallet of %s", g, a.Account.Held, left)
		}
	}
}
