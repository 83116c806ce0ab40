//go:build integration && unix

package main_test

// This file settles and reverses bills while a federation leaves release 0.5.0, which has neither call.

import (
	"bytes"
	"encoding/json"
	"os/exec"
	"path/filepath"

	"gongji/gateway/client"
	"gongji/testnet/topology"
)

const (
	smallAmount = "0.10"
	nonMember   = "440100"
)

// mixedDesk is a hospital's cashier.
type mixedDesk struct {
	*mixedFederation

	release string
	pair    topology.Pair
	paid    []client.PaymentRequest // The first was paid at the release.
}

// openDesk settles the first bills, while all nodes run the release.
func (f *mixedFederation) openDesk(release string, pair topology.Pair) *mixedDesk {
	d := &mixedDesk{mixedFederation: f, release: release, pair: pair}
	d.settleAtOlderRegion()
	return d
}

// newBills returns a bill that a relative pays, one of a patient without grants, and one of a non-member's patient.
func (d *mixedDesk) newBills() (client.PaymentRequest, client.PaymentRequest, client.PaymentRequest) {
	alone := topology.Pair{Beneficiary: d.relative("310000", topology.Resident), Visit: d.pair.Visit}
	payable, declined, foreign := paymentRequest(d.pair), paymentRequest(alone), paymentRequest(d.pair)
	payable.Amount = smallAmount
	foreign.Beneficiary.Region = nonMember
	return payable, declined, foreign
}

// settleAtOlderRegion uses today's client at each node of a region that has not raised its effects version.
func (d *mixedDesk) settleAtOlderRegion() {
	for _, node := range apiAddresses(d.session, d.pair.Visit, "") {
		c := newClient(d.t, node)
		var payable, declined, foreign client.PaymentRequest
		var paid client.Settlement
		d.await(node+" settles a bill as paid", func() bool { // The release declines some while a leader changes.
			payable, declined, foreign = d.newBills()
			paid = d.awaitFinal(func() client.Settlement { return c.Settle(d.t.Context(), payable) })
			return paid.Result == client.ResultPaid
		})
		if paid.State != client.Paid || paid.CashDue != "0.00" || paid.RelativesPaid != smallAmount {
			d.t.Errorf("a paid bill at %s: %+v", node, paid)
		}
		d.paid = append(d.paid, payable)
		if s := d.settleUnpaid(c, declined); s.Payment == nil || s.Payment.Status != client.PaymentDeclined {
			d.t.Errorf("a declined bill at %s has the payment %+v", node, s.Payment)
		}
		if s := d.settleUnpaid(c, foreign); s.Reason != "invalid_region" {
			d.t.Errorf("a non-member's bill at %s: %+v", node, s)
		}
		if s := c.Reverse(d.t.Context(), payable); s.Final || s.Reason != "not_supported" {
			d.t.Errorf("a reversal at %s must stay pending: %+v", node, s)
		}
	}
}

func (d *mixedDesk) settleUnpaid(c *client.Client, bill client.PaymentRequest) client.Settlement {
	s := d.awaitFinal(func() client.Settlement { return c.Settle(d.t.Context(), bill) })
	if s.State != client.NotPaid || s.Result != client.ResultNotPaid || s.CashDue != bill.Amount {
		d.t.Errorf("the whole bill must be due in cash: %+v", s)
	}
	return s
}

func (d *mixedDesk) awaitFinal(call func() client.Settlement) client.Settlement {
	var s client.Settlement
	d.await("a final result", func() bool {
		if s = call(); !s.Final {
			d.t.Logf("pending: %s, %v", s.Reason, s.Cause)
		}
		return s.Final
	})
	return s
}

// finish needs an upgraded federation. It reverses a bill that the release has paid, and runs the release's cashier.
// A nil desk does nothing.
func (d *mixedDesk) finish() {
	if d == nil {
		return
	}
	c := d.clientOf(d.pair.Visit)
	s := d.awaitFinal(func() client.Settlement { return c.Reverse(d.t.Context(), d.paid[0]) })
	if s.Result != client.ResultReversed || s.Payment == nil || s.Payment.Refunded != smallAmount {
		d.t.Errorf("the reversal of a bill from before the upgrade: %+v, %+v", s, s.Payment)
	}
	source, err := filepath.Abs(filepath.Join("testdata", "cashier", "main.go"))
	d.must(err)
	older, newer := filepath.Join(d.t.TempDir(), "older"), filepath.Join(d.t.TempDir(), "newer")
	d.runCommand(nil, "bash", filepath.Join("..", ".ci", "releases", "build"), d.release, older, source)
	d.runCommand(nil, "go", "build", "-ldflags=-s -w", "-o", newer, source)
	d.runReleasedCashier(older, "pending\n") // The release's client has never ended the bill of a non-member.
	d.runReleasedCashier(newer, "not paid, cash 80.00\n")
}

// runReleasedCashier gives a program one bill from before the upgrade, one that was given up, and three new ones.
func (d *mixedDesk) runReleasedCashier(program, forNonMember string) {
	givenUp := paymentRequest(d.pair)
	d.awaitFinal(func() client.Settlement { return d.clientOf(d.pair.Visit).Reverse(d.t.Context(), givenUp) })
	payable, declined, foreign := d.newBills()
	bills, err := json.Marshal([]client.PaymentRequest{d.paid[1], givenUp, payable, declined, foreign})
	d.must(err)
	const paid = "paid " + smallAmount + " cash 0.00\n"
	want := paid + "pending\n" + paid + "not paid, cash 80.00\n" + forNonMember
	if got := d.runCommand(bills, program, apiAddresses(d.session, d.pair.Visit, "")...); got != want {
		d.t.Errorf("the cashier with the %s client has printed:\n%swant:\n%s", filepath.Base(program), got, want)
	}
}

func (d *mixedDesk) runCommand(input []byte, program string, args ...string) string {
	cmd := exec.CommandContext(d.t.Context(), program, args...)
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stderr = d.t.Output()
	out, err := cmd.Output()
	d.must(err)
	return string(out)
}
