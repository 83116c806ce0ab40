package check_test

import (
	"testing"

	"gongji/gateway/client"
	"gongji/testnet/check"
)

// inherit lets a third region take a refund of 3.00 as the home's successor. The counted regions have it in a day.
func (c *cleared) inherit(counted ...string) *client.AuditInherited {
	const successor = "350100"
	now := c.f.Now()
	r := &client.AuditInherited{
		RefundID: "r1-1", HoldID: "h1-1", PaymentID: "p1", Origin: origin, Home: home, Amount: 300, At: now,
	}
	c.f.Regions = append(c.f.Regions, check.Region{Code: successor, Nodes: []string{successor}})
	c.world.digests[successor] = map[uint64]string{1: "s"}
	c.add(successor, client.AuditLine{Rules: c.rules}, client.AuditLine{Inherited: r},
		client.AuditLine{End: &client.AuditEnd{Index: 1, Stamp: now, Complete: true}})
	day := now.Format("2006-01-02")
	for _, region := range counted {
		c.add(region, client.AuditLine{DayEntry: &client.AuditDayEntry{
			Peer: map[string]string{origin: successor, successor: origin}[region], Day: day, Of: day, ID: "h1-1/1",
			Origin: origin, Amount: -300,
		}})
	}
	c.payment.Refunded, c.payment.Legs[0].Refunded, c.bill.Used = 300, 300, c.bill.Used-300
	c.addRefund("r1-1", "done")
	c.tellRefund("done")
	return r
}

// TestSuccessorsRefundCountsOnce: a successor's refund stands for the home's, in the leg and in one day.
func TestSuccessorsRefundCountsOnce(t *testing.T) {
	runTamperings(t, check.Clearing, []tampering{
		{"counted by both", "", func(c *cleared) { c.inherit(origin, "350100") }},
		{"in no day of the successor", "exactly one day", func(c *cleared) { c.inherit(origin) }},
	})
	runTamperings(t, check.LegsAndHolds, []tampering{
		{"for another home", "was taken for", func(c *cleared) { c.inherit(origin, "350100").Home = "510100" }},
		{"twice", "twice without a warning", func(c *cleared) {
			c.add(origin, client.AuditLine{Inherited: c.inherit(origin, "350100")})
		}},
	})
}
