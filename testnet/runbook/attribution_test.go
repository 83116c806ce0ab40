//go:build integration && linux

package runbook_test

// This file restores Beijing after payments that only its database knows, and then lets that database lose a payment.

import (
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/client"
	"gongji/testnet/cores"
)

// TestLocalPaymentsAfterRestore judges by the payer's balance in PostgreSQL and in MariaDB.
func TestLocalPaymentsAfterRestore(t *testing.T) { //nolint:tparallel // newFederation makes the subtests parallel
	t.Parallel()
	for name, connect := range map[string]func(*federation){
		"postgres": (*federation).connectPostgres,
		"mariadb":  func(f *federation) { f.followMySQLGuide("go build", "ln -s $(command -v gateway) . #") },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFederation(t)
			f.startTrialBroker()
			connect(f)
			f.setUp()
			f.recoverLocalPayments()
			f.verify("recovering local payments")
			f.acceptLostCommit()
		})
	}
}

// changeCoreRows runs a statement in Beijing's database, which must change a row.
func (f *federation) changeCoreRows(format string, args ...any) {
	f.t.Helper()
	db, err := cores.OpenDatabase(f.database)
	must(f.t, err)
	defer func() { _ = db.Close() }()
	result, err := db.ExecContext(f.t.Context(), fmt.Sprintf(format, args...))
	must(f.t, err)
	if n, _ := result.RowsAffected(); n == 0 {
		f.t.Fatalf("%s has changed nothing", format)
	}
}

// dropNote makes a payment's hold look like one that release 0.3.0 has placed.
func (f *federation) dropNote(p client.Payment) {
	f.t.Helper()
	f.changeCoreRows("DELETE FROM gongji.act WHERE kind = 'hold_note' AND ref = '%s'", p.Legs[0].HoldID)
}

// openWallet gives a relative a wallet of 100.00 from an account in Beijing.
func (f *federation) openWallet(payer, beneficiary person) string {
	f.t.Helper()
	var text client.Commitment
	must(f.t, f.call(f.beijing, http.MethodGet, "/v1/commitment", "", &text))
	form := client.GrantRequest{RequestID: f.newRequestID(), Payer: client.Person{IDNumber: payer.number}, Limit: "100.00"}
	body := fmt.Sprintf(`{"request_id":%q,"relation":"parent","channel":"portal","proofs":[],"valid_from":%q,"payer":%s,
		"beneficiary":%s,"consent":{"version":"2026-01","signature":"c2lnbmVk","digest":%q},"funding":"virtual_limit",
		"limit":%q}`, form.RequestID, f.today(), payer.json(), beneficiary.json(), text.Digest, form.Limit)
	var g client.Grant
	await(f.t, "a wallet", func() error { return f.call(f.beijing, http.MethodPost, "/v1/grants", body, &g) })
	must(f.t, f.journal.AddWallet(f.beijing.code, g.GrantID, form))
	return g.GrantID
}

func (f *federation) awaitPayerBalance(fen int64) {
	f.t.Helper()
	await(f.t, "the payer's balance", func() error {
		if got := f.readPayerBalance(); got != fen {
			return fmt.Errorf("it is %d fen, want %d", got, fen)
		}
		return nil
	})
}

func (f *federation) recoverLocalPayments() {
	f.t.Helper()
	bj, before := f.beijing, f.readPayerBalance()
	parent, stranger := person{"310101195001010030", "林老", f.shanghai.code}, person{"110101199003070011", "安娜", bj.code}
	aunt := person{"31010119400101001X", "安老", f.shanghai.code}
	f.importPeople(f.shanghai, parent.name+","+parent.number+",390,1,,\n"+aunt.name+","+aunt.number+",390,1,,\n")
	f.changeCoreRows(insertInsured+"(3, '%s', '%s', '310', '1', 5000, 5000, 5000)",
		stranger.number, stranger.name)
	f.openWallet(bj.payer, parent)
	wrong := f.openWallet(stranger, f.shanghai.payer)
	desk := f.openCashDesk()
	f.backUp()

	desk.workUntilLoss()
	bill := f.bill(bj, parent, "90.00", "auto")
	paid := f.pay(bj, bill, "captured")
	refunds, refund := "/v1/payments/"+paid.PaymentID+"/refunds", `{"request_id":"back","amount":"5.00","reason":"x"}`
	var first, again client.Refund
	must(f.t, f.call(bj, http.MethodPost, refunds, refund, &first))
	var older []client.Leg
	olderBills := []string{f.bill(bj, bj.child, "33.00", "auto"), f.bill(bj, bj.child, "33.00", "auto")}
	for _, request := range olderBills {
		p := f.pay(bj, request, "captured")
		f.dropNote(p)
		older = append(older, p.Legs[0])
	}
	f.openWallet(stranger, aunt)
	lost := f.pay(f.shanghai, f.bill(f.shanghai, aunt, "90.00", "auto"), "captured")
	f.awaitPayerBalance(before - 166_00)
	f.loseSinceBackup()
	f.restoreBeijing()

	out, err := f.try("", f.as(operator, bj.nodes[0], "gateway recovery show"))
	if err != nil || !strings.Contains(out, "Call the platforms") {
		f.t.Errorf("%v\n%s", err, out)
	}
	f.recoverBeijing(older...)
	f.replaceLostWallet(stranger, aunt, lost.Legs[0].HoldID)
	desk.followRules()
	out, _ = f.try("", f.as(operator, bj.nodes[0], "gateway recovery attribute "+older[0].HoldID+" "+wrong))
	if !strings.Contains(out, "not on the account") {
		f.t.Errorf("a stranger's grant is not rejected:\n%s", out)
	}
	_, err = f.send(bj, strings.Replace(bill, `"request_id":"`, `"request_id":"again-`, 1))
	if err == nil || !strings.Contains(err.Error(), "amount_exceeds_self_borne") {
		f.t.Errorf("the same bill with a new request ID: %v", err)
	}
	if must(f.t, f.call(bj, http.MethodPost, refunds, refund, &again)); again.RefundID != first.RefundID {
		f.t.Errorf("the retry of %s has made %s", first.RefundID, again.RefundID)
	}
	f.awaitLinks(bj) // no alarm is open, although the wallet's payment was neither retried nor attributed
	if rest := f.pay(bj, f.bill(bj, parent, "20.00", "auto"), "captured"); rest.Captured != "15.00" {
		f.t.Errorf("the wallet had 15.00 left, and has paid %s", rest.Captured)
	}
	for i, request := range olderBills { // Their patient cannot pay in Beijing until the platform has retried them.
		if p := f.pay(bj, request, "captured"); p.Legs[0].HoldID != older[i].HoldID {
			f.t.Errorf("the retry of %s has placed %s", older[i].HoldID, p.Legs[0].HoldID)
		}
	}
	f.awaitPayerBalance(before - 166_00)
}

// replaceLostWallet creates a wallet with a new request, after the lost one has paid 90.00 of its 100.00.
func (f *federation) replaceLostWallet(payer, beneficiary person, hold string) {
	f.t.Helper()
	bj, page := f.beijing, readSection(f.t, "reference/alarms.md", "Recovery after a restore")
	wallet := f.openWallet(payer, beneficiary)
	f.awaitLinks(f.shanghai) // Each side compares the link by itself, and declines payments until it has finished.
	if rest := f.pay(f.shanghai, f.bill(f.shanghai, beneficiary, "50.00", "auto"), "captured"); rest.Captured != "10.00" {
		f.t.Errorf("the lost wallet had 10.00 left, and its replacement has paid %s", rest.Captured)
	}
	f.run("", f.as(operator, bj.nodes[0], fill(f.t, page.command("payment show HOLD"), "HOLD", hold)),
		payer.number[len(payer.number)-4:])
	f.byOperators(bj, fill(f.t, page.command("recovery attribute HOLD"), "HOLD GRANT", hold+" "+wallet))
}

// acceptLostCommit removes the newest hold from the running database, as a failover can.
func (f *federation) acceptLostCommit() {
	f.t.Helper()
	bj, page := f.beijing, readSection(f.t, "operations/recovery.md", "Accept a core system that has lost data")
	held := f.pay(bj, f.bill(bj, bj.child, "1.00", "manual"), "held")
	f.changeCoreRows("DELETE FROM gongji.hold WHERE ref = '%s'", held.Legs[0].HoldID)
	status := f.as(operator, bj.nodes[0], "{ "+page.command("gateway status")+" || true; } | grep -E ")
	f.retry("", status+"'FAIL +core .*outdated copy'")

	f.killRegion(bj)
	for _, n := range bj.nodes {
		file := filepath.Join(n.folder, "gateway.yaml")
		setting := fill(f.t, page.command("new_core:"), "2026-12-01", f.findLastingDay())
		f.write(file, readFile(f.t, f.path(file))+setting+"\n")
	}
	f.startBeijing()
	f.awaitReady(bj)
	f.logIn(bj, operator)
	f.retry("", status+"'ok +core'")
	f.changeLeader(bj)
	f.awaitLinks(bj)
	f.pay(f.shanghai, f.bill(f.shanghai, bj.child, "0.01", "auto"), "captured")
}
