//go:build integration && !race

package node_test

// This file lets a real core system lose one write of each kind. The core systems are in lostwritescores_test.go.

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
)

// lossyCore is Beijing's core system.
type lossyCore interface {
	backUp()
	// lose returns to the backup. It starts the other people's bills as soon as they cannot be lost too.
	lose(others *otherBills)
	readTables() coreTables
	setPayerStatus(status string)
}

// coreTables is what the core system's own tables say.
type coreTables struct {
	payer, otherPayer int64 // the fen that each can spend
	premiums          int64
}

const firstBalance = 5000_00

// listLossPeople returns the payer whose write is lost, that payer's child, another payer and child, and the child
// who gets the first payer's wallet.
func listLossPeople() []config.Person {
	people := []config.Person{
		newInsured(beijing, 1, "甲一", "5000.00"), newInsured(beijing, 2, "甲二", "0.00"),
		newInsured(beijing, 3, "乙一", "5000.00"), newInsured(beijing, 4, "乙二", "0.00"),
		newInsured(beijing, 5, "甲三", "0.00"),
	}
	people[1].Scheme, people[3].Scheme, people[4].Scheme = "390", "390", "390"
	return people
}

// writeKind is one kind of write. prepare does what precedes the backup, and returns the write. Both keep
// lossCase.want up to date.
type writeKind struct {
	name      string
	prepare   func(c *lossCase) func()
	needsPeer bool
	needsSQL  bool // Only a SQL core system keeps the money of a hold that is released to a closed account.
}

var writeKinds = []writeKind{
	{name: "hold", prepare: func(c *lossCase) func() { return func() { c.hold() } }},
	{name: "capture", prepare: func(c *lossCase) func() {
		id := c.hold().PaymentID
		return func() { c.capture(id) }
	}},
	{name: "release", prepare: func(c *lossCase) func() {
		id := c.hold().PaymentID
		return func() {
			c.cancel(id)
			c.want.payer += 300_00
		}
	}},
	{name: "first refund", prepare: func(c *lossCase) func() {
		id := c.capture(c.hold().PaymentID)
		return func() { c.want.payer += c.refund(id, 50) }
	}},
	{name: "smaller second refund", prepare: func(c *lossCase) func() {
		id := c.capture(c.hold().PaymentID)
		c.want.payer += c.refund(id, 50)
		return func() { c.want.payer += c.refund(id, 20) }
	}},
	{name: "backing hold", prepare: func(c *lossCase) func() {
		wallet := c.createWallet()
		return func() { c.topUp(wallet) }
	}},
	{name: "release of a backing hold", prepare: func(c *lossCase) func() {
		wallet := c.createWallet()
		c.topUp(wallet)
		return func() {
			must(c.bj.RevokeGrant(c.t.Context(), wallet, client.NewRequestID()))
			c.want.payer += 100_00
		}
	}},
	{name: "premium", needsPeer: true, prepare: func(c *lossCase) func() {
		grant := c.createGrant(c.t, c.sh, c.remote)
		return func() { c.collectPremium(grant) }
	}},
	{name: "return of a refund", prepare: func(c *lossCase) func() {
		id := c.capture(c.hold().PaymentID)
		return c.openSuspense(50_00, func() { c.refund(id, 50) })
	}},
	{name: "return of a release", needsSQL: true, prepare: func(c *lossCase) func() {
		id := c.hold().PaymentID
		return c.openSuspense(300_00, func() { c.cancel(id) })
	}},
}

// TestPostgresLosesOneWrite restores a base backup that lacks exactly one write of each region. The status must
// fail within a minute, and the repair must make the accounts' own table exact.
func TestPostgresLosesOneWrite(t *testing.T) {
	t.Parallel()
	server := startSharedPostgres(t)
	var cases []func()
	for _, kind := range writeKinds {
		for _, isBusy := range []bool{false, true} {
			member := server.join()
			cases = append(cases, func() {
				defer member.leave()
				loseWrite(t, kind, isBusy, member.connect)
			})
		}
	}
	runTogether(cases)
}

// TestShardLosesOneWrite does the same behind a router. One of two shards fails over to a copy that lacks the
// write. In a busy region, the other shard has made newer movements by then, and continues to pay.
func TestShardLosesOneWrite(t *testing.T) {
	t.Parallel()
	var cases []func()
	for _, kind := range writeKinds {
		for _, isBusy := range []bool{false, true} {
			if !kind.needsSQL {
				cases = append(cases, func() { loseWrite(t, kind, isBusy, connectShards) })
			}
		}
	}
	runTogether(cases)
}

// runTogether is not limited by the flag -parallel, because the cases wait for each other or for the same timer.
func runTogether(cases []func()) {
	var running sync.WaitGroup
	for _, run := range cases {
		running.Go(run)
	}
	running.Wait()
}

// lossCase is a region that loses one write.
type lossCase struct {
	household

	t    *testing.T
	p    *testNode
	core lossyCore
	want coreTables // according to the responses to the platform
}

type coreConnector func(t *testing.T, adapter *config.Adapter) lossyCore

func loseWrite(t *testing.T, kind writeKind, isBusy bool, connect coreConnector) {
	t.Helper()
	t.Run(kind.name+map[bool]string{false: ", quiet", true: ", busy"}[isBusy], func(t *testing.T) {
		c := newLossCase(t, kind, connect)
		others := newOtherBills(c, isBusy)
		c.capture(c.hold().PaymentID)
		others.start()
		others.awaitMore()
		c.want.otherPayer -= others.stop()
		write := kind.prepare(c)
		c.awaitTables()
		c.awaitVerdict("passes before the loss", func(err error, _ string) bool { return err == nil })
		older := c.want

		c.core.backUp()
		write()
		c.awaitTables()
		c.core.lose(others)
		c.awaitVerdict("asks for the repair", func(err error, out string) bool {
			return err != nil && strings.Contains(out, "gateway core repair")
		})
		if got := c.core.readTables(); got.payer != older.payer || got.premiums != older.premiums {
			t.Fatalf("the write is not lost: the tables have %+v, and the backup had %+v", got, older)
		}

		if code, body := c.p.callAs(nil, http.MethodPost, "/admin/v1/core/repair", "{}"); code != http.StatusNoContent {
			t.Fatalf("the repair gets %d: %s", code, body)
		}
		c.awaitVerdict("passes after the repair", func(err error, _ string) bool { return err == nil })
		others.awaitMore()
		c.want.otherPayer -= others.stop()
		c.awaitTables()
	})
}

func newLossCase(t *testing.T, kind writeKind, connect coreConnector) *lossCase {
	t.Helper()
	f, people := newTestbed(t, beijing, shanghai), listLossPeople()
	c := &lossCase{t: t, p: f.newNodes(beijing, 1)[0], want: coreTables{payer: firstBalance, otherPayer: firstBalance}}
	c.p.cfg.Adapter, c.p.cfg.RulesFile = config.Default().Adapter, allYear(t, f.dir)
	ownRules := strings.ReplaceAll(string(must(os.ReadFile(c.p.cfg.RulesFile))), "示例", "第一")
	f.require(os.WriteFile(c.p.cfg.RulesFile, []byte(ownRules), 0o600))
	c.core = connect(t, &c.p.cfg.Adapter)
	startAll(t, c.p)
	c.bj, c.payer, c.child = dial(t, c.p), personOf(beijing, people[0]), personOf(beijing, people[1])
	c.createGrant(t, c.bj, c.payer)
	if kind.needsPeer {
		remote := newInsured(shanghai, 1, "丙一", "5000.00")
		peer := f.newNodes(shanghai, 1, remote)
		startAll(t, peer...)
		c.sh, c.remote = dial(t, peer...), personOf(shanghai, remote)
	}
	return c
}

// await waits for a minute at most. Its pauses are long, because many regions wait at the same time.
func (c *lossCase) await(what string, step func() error) {
	c.t.Helper()
	began := time.Now()
	for err := step(); err != nil; err = step() {
		if time.Since(began) > time.Minute {
			c.t.Fatalf("waited in vain until %s: %v", what, err)
		}
		<-time.After(min(100*time.Millisecond+time.Since(began)/2, 3*time.Second))
	}
	c.t.Logf("after %.1f s, %s", time.Since(began).Seconds(), what)
}

// awaitVerdict waits for a result of gateway status.
func (c *lossCase) awaitVerdict(what string, isWanted func(err error, out string) bool) {
	c.t.Helper()
	c.await("the status "+what, func() error {
		var status admin.Status
		var out strings.Builder
		_, body := c.p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask")
		c.p.f.require(json.Unmarshal(body, &status))
		if err := (&command.Program{Stdout: &out}).ReportStatus(status); !isWanted(err, out.String()) {
			return fmt.Errorf("it says:\n%s", &out)
		}
		return nil
	})
}

// awaitTables also waits until the gateway has logged the last responses of the core system.
func (c *lossCase) awaitTables() {
	c.t.Helper()
	c.await("the tables are exact", func() error {
		if got := c.core.readTables(); got != c.want {
			return fmt.Errorf("they have %+v, want %+v", got, c.want)
		}
		return nil
	})
	c.p.awaitQuiet()
}

func newLocalBill(h *household) client.PaymentRequest {
	bill := h.newBill(client.NewRequestID())
	bill.Institution.Code = "H11000000001"
	return bill
}

// hold holds 300.00. Like a cashier, it tries again if a busy core system has not responded in time.
func (c *lossCase) hold() client.Payment {
	var p client.Payment
	c.await("the payment is held", func() error {
		var err error
		if p.PaymentID == "" || p.Status == client.PaymentDeclined {
			p, err = c.bj.CreatePayment(c.t.Context(), newLocalBill(&c.household))
		} else {
			p, err = c.bj.Payment(c.t.Context(), p.PaymentID)
		}
		c.p.f.require(err)
		if p.Status == client.PaymentHeld {
			return nil
		}
		for _, d := range p.Declines {
			if d.Code != "core_unavailable" && d.Code != "region_unreachable" {
				c.t.Fatalf("the payment is declined: %+v", p)
			}
		}
		c.t.Logf("the payment is %s: %+v", p.Status, p.Declines)
		return fmt.Errorf("%+v", p)
	})
	c.want.payer -= 300_00
	return p
}

// capture takes only 200.00 of a hold, so that the capture changes the accounts' own table.
func (c *lossCase) capture(id string) string {
	_, err := c.bj.Confirm(c.t.Context(), id, client.Confirmation{RequestID: client.NewRequestID(), Amount: "200.00"}, 0)
	c.p.f.require(err)
	awaitPaymentStatus(c.t, c.p, id, client.PaymentCaptured)
	c.want.payer += 100_00
	return id
}

func (c *lossCase) cancel(id string) {
	_, err := c.bj.Cancel(c.t.Context(), id, client.NewRequestID())
	c.p.f.require(err)
	awaitPaymentStatus(c.t, c.p, id, client.PaymentReleased)
}

// refund returns the refunded amount in fen.
func (c *lossCase) refund(id string, yuan int64) int64 {
	request := client.RefundRequest{RequestID: client.NewRequestID(), Amount: fmt.Sprint(yuan, ".00"), Reason: "returned"}
	until(c.t, "the refund is done", func() bool {
		r, err := c.bj.CreateRefund(c.t.Context(), id, request)
		return err == nil && r.Status == client.RefundDone
	})
	return yuan * 100
}

// createWallet returns the ID of a grant with an empty wallet.
func (c *lossCase) createWallet() string {
	text, err := c.bj.Commitment(c.t.Context())
	c.p.f.require(err)
	g, err := c.bj.CreateGrant(c.t.Context(), client.GrantRequest{
		RequestID: client.NewRequestID(), Payer: c.payer, Beneficiary: personOf(beijing, listLossPeople()[4]),
		Relation: "child", Channel: "portal", Funding: "virtual_limit", Proofs: []client.Proof{},
		Consent:   client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
		ValidFrom: c.newBill("").VisitDate,
	})
	c.p.f.require(err)
	return g.GrantID
}

func (c *lossCase) topUp(wallet string) {
	request := client.TopUpRequest{RequestID: client.NewRequestID(), Amount: "100.00"}
	until(c.t, "the top-up is done", func() bool {
		made, err := c.bj.CreateTopUp(c.t.Context(), wallet, request)
		return err == nil && made.Status == "done"
	})
	c.want.payer -= 100_00
}

// collectPremium lets Shanghai's payer pay, so that the registration is Beijing's only write.
func (c *lossCase) collectPremium(grant string) {
	request := client.MandateRequest{RequestID: client.NewRequestID(), Purpose: "resident_premium"}
	_, err := c.sh.CreateMandate(c.t.Context(), grant, request)
	c.p.f.require(err)
	c.await("the premium is paid", func() error {
		list, err := c.sh.Mandates(c.t.Context(), grant)
		c.p.f.require(err)
		if results := list.Mandates[0].Results; len(results) == 0 || results[0].Status != client.PremiumPaid {
			return fmt.Errorf("%+v", list)
		}
		return nil
	})
	c.want.premiums++
}

// openSuspense sends money to the payer's account while that is closed. It returns the write that returns the item.
func (c *lossCase) openSuspense(fen int64, send func()) func() {
	c.core.setPayerStatus("4")
	send()
	c.core.setPayerStatus("1")
	item := c.awaitSuspense("open")
	return func() {
		order := must(json.Marshal(admin.Settlement{ID: item, As: "returned", Reference: "DECISION-1"}))
		if code, body := c.p.callAs(nil, http.MethodPost, "/admin/v1/clearing/settle", string(order)); code >= 300 {
			c.t.Fatalf("the return gets %d: %s", code, body)
		}
		c.awaitSuspense("returned")
		c.want.payer += fen
	}
}

// awaitSuspense returns the ID of the region's only suspense item.
func (c *lossCase) awaitSuspense(state string) string {
	var list struct{ Irregular []admin.Irregular }
	c.await("the suspense item is "+state, func() error {
		_, body := c.p.askAdmin(http.MethodGet, "/admin/v1/clearing?month="+c.newBill("").VisitDate[:7])
		if json.Unmarshal(body, &list) != nil || len(list.Irregular) != 1 || list.Irregular[0].State != state {
			return fmt.Errorf("%s", body)
		}
		return nil
	})
	return list.Irregular[0].ID
}

// otherBills makes a region busy. A cashier settles another family's bills of 1.00, and reverses every second one. In a
// quiet region, it does nothing.
type otherBills struct {
	c       *lossCase
	family  *household // nil in a quiet region
	running sync.WaitGroup
	isEnded atomic.Bool
	bills   atomic.Int64 // that were paid
	paid    atomic.Int64 // fen, after the reversals
}

func newOtherBills(c *lossCase, isBusy bool) *otherBills {
	o, people := &otherBills{c: c}, listLossPeople()
	if isBusy {
		o.family = &household{child: personOf(beijing, people[3])}
		o.family.createGrant(c.t, c.bj, personOf(beijing, people[2]))
		c.t.Cleanup(func() { o.stop() })
	}
	return o
}

func (o *otherBills) start() {
	o.isEnded.Store(o.family == nil)
	o.running.Go(func() {
		for ; !o.isEnded.Load(); <-time.After(500 * time.Millisecond) {
			bill := newLocalBill(o.family)
			bill.Amount = "1.00"
			if o.finish(o.c.bj.Settle, bill) != client.ResultPaid {
				continue
			}
			if o.bills.Add(1)%2 == 1 {
				o.paid.Add(1_00)
			} else if result := o.finish(o.c.bj.Reverse, bill); result != client.ResultReversed && !o.c.t.Failed() {
				o.c.t.Errorf("a reversal ends with %s", result)
			}
		}
	})
}

type billCall func(ctx context.Context, bill client.PaymentRequest) client.Settlement

// finish repeats a call until its result is final, or the test has ended.
func (o *otherBills) finish(call billCall, bill client.PaymentRequest) string {
	ctx, cancel := context.WithTimeout(o.c.t.Context(), 3*patience)
	defer cancel()
	for ; ; <-time.After(500 * time.Millisecond) {
		if s := call(ctx, bill); s.Final || ctx.Err() != nil {
			return s.Result
		}
	}
}

// awaitMore waits until a further bill has been paid and another one has been reversed.
func (o *otherBills) awaitMore() {
	enough := o.bills.Load() + 3
	until(o.c.t, "other bills are paid", func() bool { return o.family == nil || o.bills.Load() >= enough })
}

// stop returns the fen that were paid since the start.
func (o *otherBills) stop() int64 {
	o.isEnded.Store(true)
	o.running.Wait()
	return o.paid.Swap(0)
}
