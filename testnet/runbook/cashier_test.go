//go:build integration && linux

package runbook_test

// This file takes a cashier through a restore. It uses only the client's Settle and Reverse, and the rules of "After a
// restore" in docs/api.md. It is judged by the payer's balance in the core system.

import (
	"crypto/tls"
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/gateway/client"
)

// platformOptions returns the options of a client with the keys and certificates in a platform's folder.
func platformOptions(t *testing.T, folder string, now func() time.Time) client.Options {
	t.Helper()
	name := filepath.Base(folder)
	sign, err := client.LoadKey(name, filepath.Join(folder, name+".pem"))
	must(t, err)
	return client.Options{
		Clock: now, Sign: sign,
		HTTP: &http.Client{Transport: &http.Transport{ // Each call needs certificates that are valid now.
			DisableKeepAlives: true, TLSClientConfig: &tls.Config{MinVersion: tls.VersionTLS13, Time: now},
		}},
		Certificate: &client.CertificateFiles{
			Cert: filepath.Join(folder, name+".crt"), Key: filepath.Join(folder, name+".key"),
			CA: filepath.Join(folder, "ca.crt"),
		},
	}
}

// cashDesk pays one patient's bills from a wallet in Beijing.
type cashDesk struct {
	*federation

	patient      person
	wallet       string
	paid         []client.Payment        // in Beijing
	withNoResult []client.PaymentRequest // in Beijing
	toReverse    []client.PaymentRequest // in Beijing
}

func (f *federation) openCashDesk() *cashDesk {
	f.t.Helper()
	payer := person{"110000197001010102", "王建国", f.beijing.code}
	d := &cashDesk{federation: f, patient: person{"310000197001010118", "王老", f.shanghai.code}}
	f.importPeople(f.shanghai, d.patient.name+","+d.patient.number+",390,1,,\n")
	f.changeCoreRows(insertInsured+"(4, '%s', '%s', '310', '1', 5000, 5000, 5000)", payer.number, payer.name)
	d.wallet = f.openWallet(payer, d.patient)
	return d
}

// connect returns a new client, as after a restart of the cashier's program.
func (d *cashDesk) connect(at *region) *client.Client { return d.connectAs(at, "hospital") }

func (d *cashDesk) connectAs(at *region, platform string) *client.Client {
	d.t.Helper()
	o := platformOptions(d.t, d.path(at.code, platform), d.now)
	for _, n := range at.nodes {
		o.Nodes = append(o.Nodes, n.api)
	}
	c, err := client.New(o)
	must(d.t, err)
	return c
}

func (d *cashDesk) newBill(at *region, amount string) client.PaymentRequest {
	d.t.Helper()
	var bill client.PaymentRequest
	must(d.t, json.Unmarshal([]byte(d.bill(at, d.patient, amount, "manual")), &bill))
	return bill
}

// settle calls Settle until the result is final. It must be paid, apart from the given cash.
func (d *cashDesk) settle(at *region, bill client.PaymentRequest, cash string) client.Payment {
	d.t.Helper()
	var s client.Settlement
	await(d.t, "a settlement", func() error {
		if s = d.connect(at).Settle(d.t.Context(), bill); !s.Final {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	if s.Result != client.ResultPaid || s.CashDue != cash {
		d.t.Fatalf("a bill of %s should be paid with %s in cash: %+v", bill.Amount, cash, s)
	}
	must(d.t, d.journal.AddPayment(at.code, s.Payment))
	return *s.Payment
}

// reverse calls Reverse in Beijing until the result is final. A late call of Settle must then pay nothing.
func (d *cashDesk) reverse(bill client.PaymentRequest) {
	d.t.Helper()
	var s client.Settlement
	await(d.t, "a reversal", func() error {
		if s = d.connect(d.beijing).Reverse(d.t.Context(), bill); !s.Final {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	late := d.connect(d.beijing).Settle(d.t.Context(), bill)
	if s.Result != client.ResultReversed || s.RelativesPaid != "0.00" || late.Result != client.ResultReversed {
		d.t.Fatalf("a bill of %s should be reversed: %+v, and then %+v", bill.Amount, s, late)
	}
}

func (d *cashDesk) topUp() client.TopUp {
	d.t.Helper()
	var got client.TopUp
	await(d.t, "the top-up", func() error {
		var err error
		got, err = d.connectAs(d.beijing, "app").CreateTopUp(d.t.Context(), d.wallet,
			client.TopUpRequest{RequestID: "top-up", Amount: "50.00"})
		if err == nil && got.Status != "done" {
			return fmt.Errorf("%+v", got)
		}
		return err
	})
	return got
}

// workUntilLoss raises the wallet to 150.00 and spends 31.00 of it. Of two more bills, one is paid and one is not sent.
// The cashier has no result for either. It also cancels a paid bill, gives up one that was not sent, and decides to
// cancel a third just before the loss.
func (d *cashDesk) workUntilLoss() {
	d.t.Helper()
	d.topUp()
	d.paid = append(d.paid, d.settle(d.beijing, d.newBill(d.beijing, "31.00"), "0.00"))
	d.withNoResult = append(d.withNoResult, d.newBill(d.beijing, "42.00"), d.newBill(d.beijing, "17.00"))
	d.settle(d.beijing, d.withNoResult[0], "0.00")

	canceled, givenUp, last := d.newBill(d.beijing, "8.00"), d.newBill(d.beijing, "7.00"), d.newBill(d.beijing, "9.00")
	d.toReverse = append(d.toReverse, canceled, givenUp, last)
	d.settle(d.beijing, canceled, "0.00")
	d.reverse(canceled)
	d.reverse(givenUp)
	d.settle(d.beijing, last, "0.00")
}

// followRules repeats the reversals, resends the top-up, retries the open bills and compares the daily bill. After a
// change of leader, a bill in Shanghai gets exactly the rest of the wallet.
func (d *cashDesk) followRules() {
	d.t.Helper()
	for _, bill := range d.toReverse {
		d.reverse(bill)
	}
	must(d.t, d.journal.AddTopUp(d.beijing.code, new(d.topUp())))
	for _, bill := range d.withNoResult {
		d.paid = append(d.paid, d.settle(d.beijing, bill, "0.00"))
	}
	for _, p := range d.paid {
		await(d.t, "the daily bill", func() error { return d.findInDailyBill(&p) })
	}
	d.changeLeader(d.beijing)
	d.awaitLinks(d.shanghai)
	d.settle(d.shanghai, d.newBill(d.shanghai, "100.00"), "40.00")
	await(d.t, "the payer's balance", func() error {
		if fen := d.readBalance(4); fen != 4850_00 {
			return fmt.Errorf("the payer has put in 150.00 of 5000.00, and has %d fen left", fen)
		}
		return nil
	})
}

// findInDailyBill expects one row for a payment, on its day or after midnight.
func (d *cashDesk) findInDailyBill(p *client.Payment) error {
	rows, day := 0, p.Created[:len(time.DateOnly)]
	for day := range map[string]bool{day: true, d.today(): true} {
		bill, err := d.connect(d.beijing).DailyBill(d.t.Context(), client.BillQuery{Day: day})
		if err != nil {
			return err
		}
		rows += strings.Count(string(bill.CSV), ","+p.Amount+",0.00,"+p.PaymentID+",")
	}
	if rows != 1 {
		return fmt.Errorf("%s has %d rows", p.PaymentID, rows)
	}
	return nil
}
