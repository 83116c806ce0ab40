package check_test

import (
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/check"
)

// lose makes a region report an interval of two hours as lost. The journal's responses are in it if ago is zero.
func (c *cleared) lose(region string, ago time.Duration) {
	middle := time.Now().Add(-ago)
	c.add(region, client.AuditLine{
		Recovery: &client.AuditRecovery{LostFrom: middle.Add(-time.Hour), LostUntil: middle.Add(time.Hour)},
	})
}

// tellCaptured shows a payment whose only leg has captured 7.00.
func (c *cleared) tellCaptured(request, region string) {
	c.must(c.journal.AddPayment(origin, &client.Payment{
		PaymentID: "p3", RequestID: request, Status: "captured", Amount: "7.00", Captured: "7.00", Refunded: "0.00",
		Legs: []client.Leg{{HoldID: "h3-1", Region: region, Amount: "7.00", Captured: "7.00", Refunded: "0.00"}},
	}))
}

// loseRefund shows a refund as done, and loses both regions.
func (c *cleared) loseRefund(uncredited ...string) {
	c.lose(origin, 0)
	c.lose(home, 0)
	c.must(c.journal.AddRefund(origin, &client.Refund{
		RefundID: "r1-1", PaymentID: "p1", Status: "done", Amount: "3.00",
		Legs: []client.RefundLeg{{HoldID: "h1-1", Region: home, Status: "done", Amount: "3.00"}},
	}, uncredited...))
}

// TestOnlyUnknownResponsesAreLost (R-33, I-8): a recovery excuses a response only if it is from the lost interval and
// no survivor knew it.
func TestOnlyUnknownResponsesAreLost(t *testing.T) {
	runTamperings(t, check.Responses, []tampering{
		{"a local payment of an embedded book", "", func(c *cleared) {
			c.lose(origin, 0)
			c.tellCaptured("third", origin)
		}},
		{"the same after the interval", "no longer exists", func(c *cleared) {
			c.lose(origin, 2*time.Hour)
			c.tellCaptured("third", origin)
		}},
		{"the same in another region's interval", "no longer exists", func(c *cleared) {
			c.lose(home, 0)
			c.tellCaptured("third", origin)
		}},
		{"a payment that a peer knew", "before a restore", func(c *cleared) {
			c.lose(origin, 0)
			c.tellCaptured("third", home)
		}},
		{"a payment that the lost peer's core system knew", "before a restore", func(c *cleared) {
			c.lose(origin, 0)
			c.lose(home, 0)
			c.tellCaptured("third", home)
		}},
		{"a cancelled payment is captured", "before a restore", func(c *cleared) {
			c.lose(origin, 0)
			c.raise("recovery_incomplete", "p1", true)
			c.tell("p1", "first", "released", "200.00", "0.00")
		}},
		{"a leg that was given up is captured", "before a restore", func(c *cleared) {
			c.lose(origin, 0)
			c.tell("p1", "first", "capturing", "200.00", "0.00")
		}},
		{"the same with an alarm", "", func(c *cleared) {
			c.lose(origin, 0)
			c.raise("recovery_incomplete", "p1", true)
			c.tell("p1", "first", "capturing", "200.00", "0.00")
		}},
		{"a refund that a peer has made", "before a restore", func(c *cleared) {
			c.lose(origin, 0)
			c.must(c.journal.AddRefund(origin, &client.Refund{
				RefundID: "r1-1", PaymentID: "p1", Status: "done", Amount: "3.00",
				Legs: []client.RefundLeg{{HoldID: "h1-1", Region: home, Status: "done", Amount: "3.00"}},
			}))
		}},
		{"a refund that the lost peer's core system has made", "accounts got", func(c *cleared) { c.loseRefund() }},
		{"a refund that was only a suspense item of the lost peer", "", func(c *cleared) { c.loseRefund("h1-1") }},
		{"the retry of a lost payment pays", "", func(c *cleared) {
			c.lose(origin, 0)
			c.tellCaptured("first", origin)
		}},
		{"the retry of a recovered refund pays again", "moved money as", func(c *cleared) {
			c.lose(origin, 0)
			c.tellRefund("requested")
			c.add(origin, client.AuditLine{Refund: &client.AuditRefund{ID: "r1-1", PaymentID: "p1", State: "done", Amount: 300}})
			c.addRefund("r1-17", "done")
		}},
		{"no request and no restore", "not created in a lost interval", func(c *cleared) { c.payment.RequestLost = true }},
	})
}

// TestHoldWithoutPayerNeedsAlarm (R-33, I-9): such a hold passes only as open work, and with the core system's amounts.
func TestHoldWithoutPayerNeedsAlarm(t *testing.T) {
	forgetPayer := func(c *cleared, alarm bool) {
		for _, l := range c.world.lines[home] {
			if h := l.Hold; h != nil && h.ID == "h1-1" {
				h.Account, h.Unattributed = "", true
			}
		}
		if alarm {
			c.add(home, client.AuditLine{Alarm: &client.AuditAlarm{What: "hold_unattributed", ID: "h1-1", Open: true}})
		}
	}
	runTamperings(t, check.CoreTables, []tampering{
		{"with an alarm", "", func(c *cleared) { forgetPayer(c, true) }},
		{"without an alarm", "no payer and no alarm", func(c *cleared) { forgetPayer(c, false) }},
		{"with other amounts", "the core system has", func(c *cleared) {
			forgetPayer(c, true)
			c.move(0, "refund", "h1-1/1", 300, 0)
		}},
	})
}

// TestRecoveredHoldKeepsAGrantThatWasNotLost (R-33, I-3): the leg's grant still exists, so no other grant replaces it.
func TestRecoveredHoldKeepsAGrantThatWasNotLost(t *testing.T) {
	runTamperings(t, check.LegsAndHolds, []tampering{{"another grant", "uses grant", func(c *cleared) {
		for _, l := range c.world.lines[home] {
			if h := l.Hold; h != nil && h.ID == "h1-1" {
				h.GrantID = "g2"
			}
		}
		c.add(home, client.AuditLine{Grant: &client.AuditGrant{ID: "g2", Status: "active"}})
		c.add(home, client.AuditLine{Alarm: &client.AuditAlarm{What: "hold_unattributed", ID: "h1-1"}})
		c.add(home, client.AuditLine{
			Recovery: &client.AuditRecovery{LostFrom: noon, LostUntil: noon.Add(time.Minute)},
		})
	}}})
}

// TestOnlyAnEmptyLegLosesItsHold (R-33, I-3): a restored home does not rebuild a hold that it had declined.
func TestOnlyAnEmptyLegLosesItsHold(t *testing.T) {
	addLeg := func(c *cleared, amount int64) {
		c.payment.Legs = append(c.payment.Legs,
			client.AuditLeg{HoldID: "h1-9", GrantID: "g1", Region: home, State: "released", Asked: 500, Amount: amount})
	}
	runTamperings(t, check.LegsAndHolds, []tampering{
		{"a leg that held nothing", "", func(c *cleared) {
			c.lose(home, 0)
			addLeg(c, 0)
		}},
		{"the same without a restore", "has no hold", func(c *cleared) { addLeg(c, 0) }},
		{"a leg that held money", "has no hold", func(c *cleared) {
			c.lose(home, 0)
			addLeg(c, 500)
		}},
	})
}
