//go:build integration && linux

package runbook_test

// This file loses Beijing, restores it from a backup that is older than its last payments, and judges the recovery from
// outside: by the responses to platforms and by the core system's own tables.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"

	"gongji/gateway/client"
)

const backupPage = "operations/backup.md"

// lostWork is what Beijing did after its last backup.
type lostWork struct {
	grant                      string // for a parent in Shanghai: created before the backup, and revoked after it
	parent                     person
	remote, local, unconfirmed client.Payment // from Beijing's account: in Shanghai, in Beijing, and only held
	inbound                    client.Payment // in Beijing, from Shanghai's account
	localBill, inboundBill     string
}

// loseBeijing backs Beijing up, lets it work on, and then loses all its data folders and one node's keys.
func (f *federation) loseBeijing() lostWork {
	f.t.Helper()
	bj, sh := f.beijing, f.shanghai
	w := lostWork{parent: person{"310101195001010030", "林老", sh.code}}
	f.importPeople(sh, w.parent.name+","+w.parent.number+",390,1,,\n")
	w.grant = f.grant(bj, "parent", w.parent)
	f.pay(sh, f.bill(sh, w.parent, "5.00", "auto"), "captured")
	f.backUp()
	f.deleteExpiredData()

	w.localBill, w.inboundBill = f.bill(bj, bj.child, "70.00", "auto"), f.bill(bj, sh.child, "40.00", "auto")
	w.remote = f.pay(sh, f.bill(sh, bj.child, "300.00", "auto"), "captured")
	w.local = f.pay(bj, w.localBill, "captured")
	f.dropNote(w.local)
	w.inbound = f.pay(bj, w.inboundBill, "captured")
	w.unconfirmed = f.pay(bj, f.bill(bj, bj.child, "25.00", "manual"), "held")
	var g client.Grant
	must(f.t, f.call(bj, http.MethodDelete, "/v1/grants/"+w.grant+"?request_id=revocation", "", &g))
	f.pay(sh, f.bill(sh, w.parent, "5.00", "auto"), "declined")

	f.loseSinceBackup()
	return w
}

// backUp backs up the keys, and sets aside a copy of the target as it is now.
func (f *federation) backUp() {
	f.t.Helper()
	first := f.beijing.nodes[0]
	f.write(filepath.Join(first.folder, "phrase"), "the passphrase of the key backup")
	f.run(first.folder, "gateway keys backup"+ownKeys+" --backup-passphrase-file phrase --out keys.backup")
	f.awaitBackup()
	f.retry("", "rm -rf older-backup; cp -a backup/110000 older-backup")
}

// awaitBackup waits until the target has all that Beijing has applied, and verifies it.
func (f *federation) awaitBackup() {
	f.t.Helper()
	var applied uint64
	for _, n := range f.beijing.nodes {
		applied = max(applied, f.status(n).Log.AppliedIndex)
	}
	await(f.t, "the backup", func() error {
		for _, n := range f.beijing.nodes {
			if b := f.status(n).ContinuousBackup; b != nil && b.Index >= applied {
				return nil
			}
		}
		return fmt.Errorf("entry %d is not shipped", applied)
	})
	f.run(f.beijing.nodes[0].folder, readSection(f.t, backupPage, "Verify").blocks(1)[0])
}

func (f *federation) startBeijing() { f.startNodes(f.beijing.nodes...) }

// loseSinceBackup loses Beijing's data folders, one node's keys, and all that the target has received since backUp.
func (f *federation) loseSinceBackup() {
	f.t.Helper()
	f.killRegion(f.beijing)
	f.run("", "rm -r 110000/*/data 110000/bj3/keys backup/110000; mv older-backup backup/110000")
}

// restoreWithTokens runs steps 1 to 5 of a restore. The nodes' folders must not exist.
func (f *federation) restoreWithTokens(from string, nodes ...node) {
	f.t.Helper()
	restore := fill(f.t, readExamples(f.t, "restore").command("region restore"),
		"/backup/110000", from, "bj7.example,bj8.example,bj9.example", listNodes(nodes))
	f.joinAndApprove(nodes, f.run("", fmt.Sprint(restore, " --dir ", nodes[0].folder, " --port ", nodes[0].port())))
}

func (f *federation) beginRecovery() {
	f.t.Helper()
	steps := f.page("recovery.md", "Recover a region").blocks(5)
	f.withApproval(f.beijing, operator, secondOperator, steps[0], steps[1])
}

// finishRecovery waits for the comparison, and returns Beijing to service.
func (f *federation) finishRecovery() {
	f.t.Helper()
	steps := f.page("recovery.md", "Recover a region").blocks(5)
	f.retry("", f.as(operator, f.beijing.nodes[0], steps[2]))
	f.withApproval(f.beijing, operator, secondOperator, steps[3], steps[4])
	f.renewCenter()
}

// restoreBeijing restores the nodes, which a supervisor has meanwhile restarted with empty folders.
func (f *federation) restoreBeijing() {
	f.t.Helper()
	f.run("110000", "cp -a bj1/phrase bj1/keys.backup bj3")
	f.run("110000/bj3", f.page("backup.md", "Restore each node").command("keys restore"))
	f.startBeijing()
	for _, n := range f.beijing.nodes {
		f.awaitText(n, "/readyz", "gateway restore")
	}
	f.killRegion(f.beijing)
	for _, n := range f.beijing.nodes {
		f.run(n.folder, f.page("backup.md", "Restore each node").command("gateway restore"))
	}
	f.startBeijing()
	f.logIn(f.beijing, operator, secondOperator, auditor)
}

// recoverBeijing runs the recovery, and attributes the legs whose holds have no note. The peers' operators do
// nothing.
func (f *federation) recoverBeijing(legs ...client.Leg) {
	f.t.Helper()
	steps := readSection(f.t, "operations/recovery.md", "Recover a region")
	blocks := steps.blocks(5)
	f.withApproval(f.beijing, operator, secondOperator, blocks[0], blocks[1])
	f.run("", f.as(operator, f.beijing.nodes[0], blocks[2]), "hold_unattributed "+legs[0].HoldID)
	f.withApproval(f.beijing, operator, secondOperator, blocks[3], blocks[4])
	f.renewCenter()
	f.run("", f.as(operator, f.beijing.nodes[0], steps.command("gateway clearing run")))
	attribute := readSection(f.t, "reference/alarms.md", "Recovery after a restore").command("recovery attribute HOLD")
	var pairs []string
	for _, l := range legs {
		pairs = append(pairs, l.HoldID, l.GrantID)
	}
	f.withApproval(f.beijing, operator, secondOperator,
		fill(f.t, attribute, "HOLD GRANT", strings.Join(pairs, " ")), blocks[4])
}

// queryCore returns the number that a query of Beijing's core system selects.
func (f *federation) queryCore(query string, args ...any) int {
	f.t.Helper()
	conn, err := pgx.Connect(f.t.Context(), f.database.Postgres)
	must(f.t, err)
	var n int
	err = conn.QueryRow(f.t.Context(), query, args...).Scan(&n)
	must(f.t, errors.Join(err, conn.Close(context.WithoutCancel(f.t.Context()))))
	return n
}

// judgeRecovery checks what became of the work that the backup lacked.
func (f *federation) judgeRecovery(w lostWork) {
	f.t.Helper()
	f.refund(f.shanghai, w.remote)
	if n := f.queryCore("SELECT count(*) FROM flow WHERE kind = 'back refund' AND amt = 300"); n != 1 {
		f.t.Errorf("the payer got %d refunds of the cross-region payment, want 1", n)
	}

	f.retryLost(w.localBill, w.local)
	f.retryLost(w.inboundBill, w.inbound)
	if n := f.queryCore("SELECT count(*) FROM flow WHERE amt = -70"); n != 1 {
		f.t.Errorf("the retried local payment was debited %d times", n)
	}

	f.refund(f.beijing, w.local)
	f.refund(f.beijing, w.inbound)

	var canceled client.Payment
	must(f.t, f.call(f.beijing, http.MethodPost, "/v1/payments/"+w.unconfirmed.PaymentID+"/cancel",
		fmt.Sprintf(`{"request_id":%q}`, f.newRequestID()), &canceled))
	await(f.t, "the unconfirmed hold", func() error {
		if f.queryCore("SELECT count(*) FROM flow WHERE kind = 'back release' AND amt = 25") != 1 {
			return fmt.Errorf("%s is not released", w.unconfirmed.Legs[0].HoldID)
		}
		return nil
	})

	var g client.Grant
	must(f.t, f.call(f.beijing, http.MethodGet, "/v1/grants/"+w.grant, "", &g))
	if g.Status != "revoked" {
		f.t.Errorf("the revoked grant is %s", g.Status)
	}
	for _, at := range f.regions {
		f.pay(at, f.bill(at, w.parent, "5.00", "auto"), "declined")
	}
}

// retryLost retries a request that Beijing has lost. It must return the original payment or a specific error.
func (f *federation) retryLost(bill string, original client.Payment) {
	f.t.Helper()
	p, err := f.send(f.beijing, bill)
	if problem, ok := errors.AsType[*client.ProblemError](err); ok && problem.Problem.Code == "possible_duplicate" {
		return
	}
	if err != nil || p.PaymentID != original.PaymentID {
		f.t.Errorf("the retry of %s returned %+v, %v", original.PaymentID, p, err)
	}
}

// refund refunds a whole payment, and waits until that is done.
func (f *federation) refund(at *region, p client.Payment) {
	f.t.Helper()
	path := "/v1/payments/" + p.PaymentID + "/refunds"
	var r client.Refund
	must(f.t, f.call(at, http.MethodPost, path,
		fmt.Sprintf(`{"request_id":%q,"amount":%q,"reason":"returned"}`, f.newRequestID(), p.Captured), &r))
	await(f.t, "the refund", func() error {
		if err := f.call(at, http.MethodGet, path+"/"+r.RefundID, "", &r); err != nil || r.Status == "done" {
			return err
		}
		return fmt.Errorf("%+v", r)
	})
	must(f.t, f.journal.AddRefund(at.code, &r))
}
