//go:build integration && linux

package runbook_test

// This file follows the chapter of docs/guides/restore.md in which Beijing loses both its gateway and its database.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/poll"
)

// siteLoss is one way to lose and restore a site.
type siteLoss struct {
	isDatabaseOlder, isDatabaseFirst bool
	locale, suffix                   string
}

// TestLossOfASite loses Beijing's gateway and database during bills, refunds and reversals, with the
// default configuration. It restores them in both orders, and with either backup being the older one. No refund or
// reversal may fail, and each payer's balance in PostgreSQL must agree with what the platforms were told.
func TestLossOfASite(t *testing.T) {
	if !isolate(t) {
		return
	}
	s := newSiteStory(t)
	guides := map[string]*guide{}
	for i, l := range []siteLoss{ // The guide shows the first case of each language.
		{isDatabaseOlder: true, isDatabaseFirst: true, locale: "en_US.UTF-8"},
		{isDatabaseOlder: true, locale: "zh_CN.UTF-8", suffix: ".zh-CN"},
		{isDatabaseFirst: true, locale: "en_US.UTF-8"},
		{locale: "en_US.UTF-8"},
	} {
		t.Logf("%s: %+v", time.Now().Format(time.TimeOnly), l)
		if guides[l.suffix] == nil {
			guides[l.suffix] = readGuide(t, "restore"+l.suffix+".md")
			guides[l.suffix].leaveToOtherTest(restoreChapter, repairChapter)
		}
		s.guide, s.locale = guides[l.suffix], l.locale
		bills := s.loseSite(l)
		s.restoreSite(l, i > 0)
		s.repairSite(bills)
		s.changeLeader(s.bj, s.findFollower())
		for _, r := range s.regions() {
			s.checkBalance(r)
		}
	}
}

func newSiteStory(t *testing.T) *story {
	t.Helper()
	s := &story{country: newTrialCountry(t), database: map[*province]*database{}}
	for _, r := range s.regions() {
		s.database[r] = &database{folder: s.newSocketFolder()}
		s.startDatabase(r)
		t.Cleanup(func() { s.stopDatabase(r) })
		s.setUp(r, func(r *province) { s.fillPostgres(r, s.database[r].server) })
		s.connectPlatform(r)
		s.grant(r)
	}
	for _, who := range []string{operator, secondOperator} { // They log in after each restore.
		lowerKeyCost(t, s.bj.staff[who].path(who))
	}
	s.awaitLinks()
	s.payBothWays()
	return s
}

func (s *story) findFollower() string {
	leader := find(s.t, `ok +leader +leader: (\w+)`, s.status(s.bj, "ok +leader"))
	return s.bj.nodes[slices.IndexFunc(s.bj.nodes, func(n *machine) bool { return n.name != leader })].name + ".example"
}

// loseSite has bills before, between and after the two backups, and during the loss. It returns them all.
func (s *story) loseSite(l siteLoss) []*siteBill {
	ctx, stop := context.WithCancel(s.t.Context())
	var working sync.WaitGroup
	defer working.Wait()
	defer stop()
	cashiers := []*cashier{{at: s.bj, home: s.bj}, {at: s.sh, home: s.bj}, {at: s.bj, home: s.sh}}
	var numbering sync.Mutex
	for _, c := range cashiers {
		working.Go(func() {
			c.work(ctx, func() *siteBill {
				numbering.Lock()
				defer numbering.Unlock()
				return s.newSiteBill(c.at, c.home)
			})
		})
	}
	backups := []func(){s.copyBackup, s.backUpDatabase}
	if l.isDatabaseOlder {
		slices.Reverse(backups)
	}
	for _, backUp := range backups {
		s.awaitBills(cashiers)
		backUp()
	}
	s.awaitBills(cashiers)
	s.loseNodes()
	s.stopDatabase(s.bj)
	s.run("", "rm -r backup/110000; mv older-backup backup/110000")
	stop()
	working.Wait()
	return slices.Concat(cashiers[0].bills, cashiers[1].bills, cashiers[2].bills)
}

// copyBackup copies the gateway's backup to another site. The nodes pause, so that the copy is of one moment.
func (s *story) copyBackup() {
	s.awaitBackup()
	for _, n := range s.bj.nodes {
		must(s.t, n.process.Process.Signal(syscall.SIGSTOP))
	}
	s.run("", "cp -a backup/110000 older-backup")
	for _, n := range s.bj.nodes {
		must(s.t, n.process.Process.Signal(syscall.SIGCONT))
	}
}

// awaitBills waits until each cashier has had a further bill of each plan.
func (s *story) awaitBills(cashiers []*cashier) {
	enough := map[*cashier]int64{}
	for _, c := range cashiers {
		enough[c] = c.served.Load() + int64(plans) + 1
	}
	watch(s.t, "further bills", func() error {
		for _, c := range cashiers {
			if c.served.Load() < enough[c] {
				return fmt.Errorf("the cashier in %s waits for the payer in %s", c.at.code, c.home.code)
			}
		}
		return nil
	})
}

func (s *story) restoreSite(l siteLoss, isRepeated bool) {
	if l.isDatabaseFirst {
		s.restoreDatabase()
	}
	s.restoreFromGuide()
	if !l.isDatabaseFirst {
		s.restoreDatabase()
	}
	if isRepeated { // A peer follows only one recovery a day automatically.
		s.bj.staff[operator].retry("gateway recovery show | grep 'gateway links resume'")
		resume := readSection(s.t, "operations/recovery.md", "Another region was restored").command("links resume")
		s.byTwo(s.sh, operator, secondOperator, resume)
	}
	s.finishFromGuide()
	s.connectPlatform(s.bj)
}

func (s *story) repairSite(bills []*siteBill) {
	gao := s.bj.staff[operator]
	s.sendAll(bills, func(b *siteBill) { b.resumeAfterRecovery(s.t.Context()) })
	s.do(step{on: gao, words: "gateway status", fails: true, until: asksForRepair})
	s.repairFromGuide()
	s.do(step{on: gao, words: "gateway status", fails: true, until: `(?ms)1 center_halted.*^ok +core`})

	s.sendAll(bills, func(b *siteBill) { b.finishAfterRepair(s.t.Context()) })
	for _, b := range bills {
		b.home.paid += b.sumTold()
	}
	s.resumeClearingFromGuide()
	s.checkRepairFromGuide()
}

// sendAll handles all bills at the same time, and ends the test if one has failed.
func (s *story) sendAll(bills []*siteBill, send func(b *siteBill)) {
	var sending sync.WaitGroup
	for _, b := range bills {
		sending.Go(func() { send(b) })
	}
	sending.Wait()
	for _, b := range bills {
		if b.failure != nil {
			s.t.Errorf("%s in %s, paid from %s, plan %d: %v", b.request.RequestID, b.at.code, b.home.code, b.plan, b.failure)
		}
	}
	if s.t.Failed() {
		out, _ := s.as(s.bj, operator, "gateway status; gateway alarms list")
		s.t.Fatal(out)
	}
}

// billPlan is what happens to a bill after it is paid.
type billPlan int

const (
	keepBill    billPlan = iota
	refundSoon           // one round of bills later, so that a backup can fall between
	reverseSoon          // the same
	refundLate           // between the recovery and the repair
	reverseLate          // the same
	plans
)

// cashier settles one bill after the other.
type cashier struct {
	at, home *province
	bills    []*siteBill
	served   atomic.Int64
}

func (c *cashier) work(ctx context.Context, newBill func() *siteBill) {
	for i := 0; poll.Pause(ctx, 200*time.Millisecond); i++ {
		b := newBill()
		b.plan, c.bills = billPlan(i)%plans, append(c.bills, b)
		if repeatCall(ctx, b.settle) != nil {
			return
		}
		if earlier := i - int(plans); earlier >= 0 && (b.plan == refundSoon || b.plan == reverseSoon) {
			_ = repeatCall(ctx, c.bills[earlier].sendReturn) // The bill is continued after the recovery.
		}
		c.served.Add(1)
	}
}

// siteBill is a bill in a platform's books.
type siteBill struct {
	at, home *province
	plan     billPlan
	request  client.PaymentRequest
	fen      int

	result, paymentID string // of the last final response to Settle
	failure           error  // a response that must not occur
	isResent          bool   // under a new request ID
}

const siteRefund = 30 // fen

// newSiteBill gives each bill another amount.
func (s *story) newSiteBill(at, home *province) *siteBill {
	b := &siteBill{at: at, home: home, fen: 100 + s.visits}
	if err := json.Unmarshal([]byte(s.newBill(at, home, formatFen(b.fen))), &b.request); err != nil {
		s.t.Error(err)
	}
	return b
}

func formatFen(fen int) string { return fmt.Sprintf("%d.%02d", fen/100, fen%100) }

func (b *siteBill) isRefunded() bool { return b.plan == refundSoon || b.plan == refundLate }

func (b *siteBill) isReversed() bool { return b.plan == reverseSoon || b.plan == reverseLate }

// sumTold returns what the payer has paid in the end, according to the responses.
func (b *siteBill) sumTold() int {
	switch {
	case b.result != client.ResultPaid || b.isReversed():
		return 0
	case b.isRefunded():
		return b.fen - siteRefund
	}
	return b.fen
}

// repeatCall retries a call until it has a final result.
func repeatCall(ctx context.Context, call func(ctx context.Context) error) error {
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, 2*time.Second) {
		if err := call(ctx); err == nil || !poll.Pause(ctx, pause) {
			return err
		}
	}
}

// settle returns an error until the result is final. A paid bill must stay paid. As the guide says, one within Beijing
// needs a new request ID if the backup has only its request.
func (b *siteBill) settle(ctx context.Context) error {
	r := b.at.platform.Settle(ctx, b.request)
	switch {
	case !r.Final:
		return fmt.Errorf("the bill is pending: %+v", r)
	case r.Result == client.ResultPaid && r.RelativesPaid == b.request.Amount:
		b.paymentID = r.Payment.PaymentID
	case b.result == client.ResultPaid && b.at == b.home && r.Reason == "region_unreachable" && !b.isResent:
		b.isResent, b.request.RequestID = true, b.request.RequestID+"-again"
		return b.settle(ctx)
	case r.Result != client.ResultNotPaid || b.result == client.ResultPaid:
		b.failure = fmt.Errorf("after the result %q, the bill gets %+v", b.result, r)
	}
	b.result = r.Result
	return nil
}

// sendReturn sends the plan's reversal or refund, and returns an error until its result is final.
func (b *siteBill) sendReturn(ctx context.Context) error {
	if b.isReversed() {
		r := b.at.platform.Reverse(ctx, b.request)
		if !r.Final {
			return fmt.Errorf("the reversal is pending: %+v", r)
		}
		if r.Result != client.ResultReversed {
			b.failure = fmt.Errorf("the reversal gets %+v", r)
		}
		return nil
	}
	if !b.isRefunded() || b.result != client.ResultPaid {
		return nil
	}
	r, err := b.at.platform.CreateRefund(ctx, b.paymentID, client.RefundRequest{
		RequestID: "refund-" + b.request.RequestID, Amount: formatFen(siteRefund), Reason: "returned",
	})
	switch {
	case err == nil && r.Status == client.RefundFailed:
		b.failure = fmt.Errorf("the refund has failed: %+v", r)
	case err == nil && r.Status != client.RefundDone:
		return fmt.Errorf("the refund is pending: %+v", r)
	}
	return err
}

// resumeAfterRecovery retries a bill without a result, and sends the reversal or refund. Each may still be pending.
func (b *siteBill) resumeAfterRecovery(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	if b.result == "" && !b.isReversed() {
		_ = b.settle(ctx)
	}
	_ = b.sendReturn(ctx)
}

// finishAfterRepair retries a bill that the platform has not reversed, and then its reversal or refund.
func (b *siteBill) finishAfterRepair(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	var err error
	if !b.isReversed() && b.result != client.ResultNotPaid {
		err = repeatCall(ctx, b.settle)
	}
	if err == nil {
		err = repeatCall(ctx, b.sendReturn)
	}
	b.failure = errors.Join(b.failure, err)
}
