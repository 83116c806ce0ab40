//go:build !race

package node_test

import (
	"encoding/json"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/simtest/regiontest"
)

// centerDrill has Beijing's staff at the command line, and Shanghai as the center.
type centerDrill struct {
	*nightShift

	f      *testbed
	bj, sh *testNode
	center finance
	day    date.Date // on which Beijing owes Shanghai
}

// signDay returns a day on which Beijing owes Shanghai an amount, with both signatures.
func (d *centerDrill) signDay(day date.Date, amount money.Amount) ledger.Deposit {
	c := ledger.ClosedDay{A: beijing, B: shanghai, Day: day, ViaCenter: true, Chain: make([]byte, federation.HashSize)}
	c.Sum.AToB = ledger.DayTotals{Count: 1, Captured: amount}
	for _, code := range []federation.Region{beijing, shanghai} {
		d.f.require(c.Sign(code, d.f.keys.Regions[code].Sealer, time.Now()))
	}
	return ledger.Deposit{Day: c}
}

// runCenter lets the center work. It fails until a majority responds, so callers repeat it.
func (d *centerDrill) runCenter() {
	if out, err := d.center.run("clearing run"); err != nil {
		d.t.Log("the center:", out)
	}
}

func (d *centerDrill) put(at *testNode, c state.Command) {
	d.t.Helper()
	until(d.t, "the command is applied", func() bool {
		out, err := leader.Propose(d.t.Context(), at.node.Log(), c)
		if err != nil || out.Code != "" {
			d.t.Logf("%T: %s, %v", c, out.Code, err)
			d.runCenter()
		}
		return err == nil && out.Code == ""
	})
}

// awaitStatement lets the center and Beijing work until Beijing's statement of the month is as wanted.
func (d *centerDrill) awaitStatement(what string, holds func(*admin.Clearing) bool) *admin.Clearing {
	d.t.Helper()
	var s *admin.Clearing
	until(d.t, what, func() bool {
		d.runCenter()
		d.await("li", 0, "", "clearing", "run")
		s = new(admin.Clearing)
		out := d.await("li", 0, "", "clearing", "show", "--month", ledger.FormatMonth(ledger.FindMonth(d.day)), "-o", "json")
		d.f.require(json.Unmarshal([]byte(out), s))
		return holds(s)
	})
	return s
}

// acceptTogether runs gateway clearing accept, which changes nothing until a second operator has read its summary and
// approved it. That resolves the alarm.
func (d *centerDrill) acceptTogether(alarm, id, summary string) {
	d.t.Helper()
	d.await("li", 3, "gateway alarms resolve "+alarm+" "+id, "alarms", "list")
	d.await("olga", 1, "forbidden", "clearing", "accept", id)
	act := approvalPattern.FindStringSubmatch(d.await("li", 1, "waits", "clearing", "accept", id))
	approve := []string{"acts", "approve", act[1], "--digest", act[2]}
	d.await("li", 1, "cannot approve your own request", approve...)
	d.await("li", 3, "gateway alarms resolve "+alarm+" "+id, "alarms", "list")
	d.await("wang", 0, summary, "acts", "show", act[1])
	d.await("wang", 0, "done, status 204", approve...)
	d.await("li", 0, "已处理 resolved", "alarms", "show", alarm, id)
}

// disputeSettlement gives Beijing the center's receipt for a day of 9.00 that the center lacks. The center has another
// day of 1,000.00, and its settlement becomes final without Beijing's vote.
func (d *centerDrill) disputeSettlement() string {
	own := ledger.OwnDeposit{
		Deposit: d.signDay(d.day-1, 9_00),
		Receipt: ledger.DepositReceipt{Settlement: ledger.FindMonth(d.day), Center: shanghai, Epoch: 1},
	}
	id, value, err := d.f.keys.Regions[shanghai].Sealer.Sign([]byte(own.Receipt.Text(&own.Deposit)))
	d.f.require(err)
	own.Receipt.By = ledger.DaySignature{KeyID: id, At: time.Now(), Value: value}
	d.put(d.bj, &ledger.KeepDeposits{Deposits: []ledger.OwnDeposit{own}})
	d.put(d.sh, &ledger.AddDeposits{Epoch: 1, Deposits: []ledger.Deposit{d.signDay(d.day, 1000_00)}})
	return d.awaitStatement("the settlement is disputed", func(s *admin.Clearing) bool {
		return len(s.DoNotPay) == 1 && s.DoNotPay[0].Why == ledger.RoundDisputed
	}).DoNotPay[0].ID
}

// correctDay closes the settled day with 1,234.50, as two restored regions would, and approves the difference.
func (d *centerDrill) correctDay(hold string) {
	day := "310000/" + d.day.String()
	d.await("li", 1, "Specify the peer and day", "clearing", "accept", day)
	d.put(d.bj, &ledger.AmendDays{Peer: shanghai, Amendments: []ledger.Amendment{{
		Old: ledger.PairMovement{ID: hold}, New: ledger.PairMovement{ID: hold, Day: d.day, Of: d.day, Amount: 1234_50},
	}}})
	d.await("li", 0, "310000  closed", "reconcile", "close", "--peer", "310000", "--day", d.day.String())
	d.center.want("its operators must approve", "clearing accept 110000/"+d.day.String())
	d.acceptTogether(ledger.AlarmDayDiffers, day, "¥234.50 to region 310000")
	d.await("li", 1, "corrected only once", "clearing", "accept", day)
	d.awaitStatement("later settlements have the omitted day and the difference", func(s *admin.Clearing) bool {
		var net money.Amount
		for _, pair := range s.ClearedLater {
			net += must(money.Parse(pair.Sums.Payable))
		}
		return net == 9_00+234_50 && len(s.DoNotPay) == 0
	})
}

// TestCenterRunbook runs the commands of docs/operations/clearing.md for a disputed settlement and for a
// day with two versions. Then the leader changes, and a payment crosses the regions.
func TestCenterRunbook(t *testing.T) {
	t.Parallel()
	const witness, hold = federation.Region("350100"), "h-310000-a-1"
	f := newTestbedWith(t, regiontest.Config{
		Absent: []federation.Region{beijing, shanghai, witness},
		Directory: func(d *federation.DirectoryData) {
			m := &d.Members[slices.IndexFunc(d.Members, func(m federation.Member) bool { return m.Code == shanghai })]
			m.Aliases = append(m.Aliases, federation.CenterAlias(1))
		},
	})
	payer, child := newInsured(beijing, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑二", "0.00")
	child.Scheme = "390"
	homes, sh := f.newNodes(beijing, 3, payer), f.newNodes(shanghai, 1, child)[0]
	startAll(t, sh, f.newNodes(witness, 1)[0])
	people := f.startWithStaff(homes, "li", "wang", "olga")
	desk, hub := httptest.NewServer(homes[0].node.Admin()), httptest.NewServer(sh.node.Admin())
	defer desk.Close()
	defer hub.Close()
	// The day is so old that the cut-offs of its month and the next two have passed.
	day := ledger.FindMonth(date.Of(time.Now())-100) - 1
	d := &centerDrill{&nightShift{t, people, desk.URL}, f, homes[0], sh, finance{t, hub.URL}, day}
	sh.countClaim(t, hold, day)

	id := d.disputeSettlement()
	d.await("li", 1, "must not be paid", "clearing", "confirm", id, "--peer=310000", "--amount=1000.00",
		"--reference=B-1")
	d.acceptTogether(ledger.AlarmExtractWrong, id, "¥1000.00 from 110000 to 310000")
	d.await("li", 1, "Specify a settlement", "clearing", "accept", id)
	d.awaitStatement("the center's amount is due", func(s *admin.Clearing) bool {
		return len(s.Rounds) == 1 && s.Rounds[0].Transfers[0].State == admin.TransferDue &&
			s.Rounds[0].Transfers[0].Amount == "1000.00"
	})
	d.correctDay(hold)

	led := slices.IndexFunc(homes, func(p *testNode) bool { lead, _ := p.node.Log().Leadership(); return lead.Leader })
	old := httptest.NewServer(homes[max(led, 0)].node.Admin())
	defer old.Close()
	(&nightShift{t, people, old.URL}).await("li", 0, "主节点: ", "leadership", "hand-over", "--reason", "drill")
	m := &household{sh: dial(t, sh), child: personOf(shanghai, child)}
	m.createGrant(t, dial(t, homes...), personOf(beijing, payer))
	var p client.Payment
	until(t, "a hold is placed", func() bool {
		p, _ = m.sh.CreatePayment(t.Context(), m.newBill(client.NewRequestID())) // a leader may still be joining
		return p.Status == client.PaymentHeld
	})
	until(t, "the payment is captured", func() bool {
		paid, _ := m.sh.Confirm(t.Context(), p.PaymentID, client.Confirmation{RequestID: "c"}, time.Second)
		if paid.Status != client.PaymentCaptured {
			paid, _ = m.sh.Payment(t.Context(), p.PaymentID)
		}
		return paid.Status == client.PaymentCaptured
	})
}
