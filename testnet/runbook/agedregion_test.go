//go:build integration && linux

package runbook_test

// This file runs the procedures that need a region of more than a year: its directory has expired, and it has archived
// a payment.

import (
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/gateway/client"
	"gongji/testnet/runner"
)

// firstPayments is the first payment archive in a node's folder.
const firstPayments = "data/payments/payments-00000001.gpa"

// TestProceduresOfAnAgedRegion: regions that were set up by hand are 402 days old. They renew the
// expired directory, and verify and repair a payment archive. The archived bill is not paid again with other spaces
// around its ID. Beijing then opts in to the upkeep.
func TestProceduresOfAnAgedRegion(t *testing.T) {
	f := newOldFederation(t)
	f.startOldTrialBroker()
	f.createRegions()
	f.addBackupTarget()
	bj := f.beijing
	var running []*exec.Cmd
	restart := func() {
		for _, process := range running {
			_, _ = process.Process.Kill(), process.Wait()
		}
		running = nil
		for _, n := range slices.Concat(bj.nodes, f.shanghai.nodes) {
			running = append(running, f.startDisturbed(n, runner.Disturbance{ClockAhead: f.ahead}))
		}
	}
	awaitRegions := func() {
		f.awaitReady(bj)
		f.awaitReady(f.shanghai)
	}
	restart()
	awaitRegions()
	f.addPeople()
	f.grant(bj, "child", bj.child)
	billWithID := func(id string) string {
		bill := f.bill(bj, bj.child, "30.00", "auto")
		return fill(t, bill, fmt.Sprintf(`"id":"request-%d"`, f.requests.Load()), fmt.Sprintf(`"id":%q`, id))
	}
	paid := f.pay(bj, billWithID("   77    "), "captured")

	f.ahead = 402 * 24 * time.Hour
	restart()
	f.confirmClocks()
	for _, n := range bj.nodes {
		f.retry(n.folder, "ls "+firstPayments+" data/payments/index-*")
	}
	f.ahead += 2 * time.Hour // An archive stays in the state for an hour.
	restart()
	awaitRegions()
	f.renewExpiredDirectory()
	f.verify("renewing an expired directory")

	f.repairPaymentArchive(paid)
	f.awaitError(bj, http.MethodPost, "/v1/payments", billWithID("77 "), "amount_exceeds_self_borne")
	f.refund(bj, paid)
	f.optInWhilePaying()
	f.verify("repairing a payment archive, and opting in to the upkeep")
}

// confirmClocks lets the regions serve after a long stop.
func (f *federation) confirmClocks() {
	f.t.Helper()
	confirm := readSection(f.t, clockPage, "Confirm a clock").blocks(1)[0]
	for _, r := range f.regions {
		n := r.nodes[0]
		f.logIn(r, operator)
		// The confirmation makes the session expire, so a retry fails although it has worked.
		request := fill(f.t, confirm, "URL", n.admin, "cat session", "cat "+f.sessionFile(operator, n))
		f.retry("", strings.TrimSpace(request)+" || true\ncurl -sS --fail-with-body "+n.admin+"/readyz")
		f.awaitReady(r)
	}
}

// optInWhilePaying sends payments from before the opt-in until the backup has the keys, and every node has a new
// certificate. No node restarts, and no request may fail.
func (f *federation) optInWhilePaying() {
	f.t.Helper()
	bj, sh := f.beijing, f.shanghai
	f.logIn(bj, "chen", "lin")
	f.awaitLinks(sh)
	for _, n := range bj.nodes {
		f.run(n.folder, "cp node.crt old.crt")
	}
	var paying errgroup.Group
	var isDone atomic.Bool
	defer func() { isDone.Store(true); must(f.t, paying.Wait()) }()
	paying.Go(func() error {
		for tick := time.Tick(100 * time.Millisecond); !isDone.Load(); <-tick {
			p, err := f.send(sh, f.bill(sh, bj.child, "0.01", "auto"))
			if err != nil || p.Status == "declined" {
				return errors.Join(err, fmt.Errorf("a payment during the opt-in: %+v", p))
			}
		}
		return nil
	})
	f.optIn()
	for _, n := range bj.nodes {
		f.retry(n.folder, "if cmp node.crt old.crt; then exit 1; fi")
	}
}

// renewExpiredDirectory gives Beijing the next version as a file, and Shanghai through the topic.
func (f *federation) renewExpiredDirectory() {
	f.t.Helper()
	for _, r := range f.regions {
		f.logIn(r, operator, auditor)
	}
	bj := f.beijing
	f.awaitError(bj, http.MethodPost, "/v1/payments", f.bill(bj, bj.child, "1.00", "auto"), "directory")
	publish := f.page("directory.md", "Publish a new version")
	f.run("", fill(f.t, f.page("directory.md", "Age and expiry").command("renew --days"), " N", " 600")+
		" --draft office/draft.json --previous office/directory.json")
	for _, who := range []string{"wang", "zhao"} {
		f.run("", fill(f.t, publish.command("office sign"), "wang", who+" --kek-file "+who+".kek"))
	}
	f.run("", "gateway office publish --offline")
	for _, n := range bj.nodes {
		f.run(n.folder, "cp ../../office/directory.json next; mv next directory.json")
	}
	f.retry(bj.nodes[0].folder, "cmp data/directory-in-force.json directory.json")
	f.run("", publish.command("office publish"))
	f.awaitVersion()
}

// repairPaymentArchive corrupts the archive on every node of Beijing, and puts one intact copy back.
func (f *federation) repairPaymentArchive(paid client.Payment) {
	f.t.Helper()
	bj, page := f.beijing, f.page("evidence.md", "Repair a missing or corrupted file")
	verify := f.withTrust(fill(f.t, f.page("evidence.md", "Verify payment archives").command("verify-archive"),
		"data/110000-1", "data"))
	f.run(bj.nodes[0].folder, verify+"\ncp -p "+firstPayments+" ../saved")
	for _, n := range bj.nodes {
		f.run(n.folder, "truncate -s 99 "+firstPayments+"\nif "+verify+"; then exit 1; fi")
	}
	path := "/v1/payments/" + paid.PaymentID
	f.awaitError(bj, http.MethodGet, path, "", filepath.Base(firstPayments))
	f.pay(bj, f.bill(bj, bj.child, "1.00", "auto"), "captured")

	// A node finds corruption when a request fails, so each of the other two becomes the leader in turn.
	leader, metric := f.status(bj.nodes[0]).Leader, page.command("gongji_payment_archives_unavailable")
	f.run(filepath.Join(bj.code, leader), "cp -p ../saved data/payments/copy; mv data/payments/copy "+firstPayments)
	for i := range bj.nodes {
		if i > 0 {
			f.changeLeader(bj)
		}
		await(f.t, "the archived payment", func() error { return f.call(bj, http.MethodGet, path, "", &paid) })
	}
	for _, n := range bj.nodes {
		f.retry(n.folder, "cmp ../saved "+firstPayments+"\ncurl -s "+n.admin+"/metrics | grep '^"+metric+" 0'\n"+verify)
	}
}
