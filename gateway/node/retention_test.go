//go:build integration && !race

package node_test

// This file tests offloading and deletion with real nodes, stores and commands.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

const firstPayments, secondPayments = "payments/payments-00000001.gpa", "payments/payments-00000002.gpa"

// agingRegion is Shanghai with three nodes and two stores. Its payer also has a relative in Beijing.
type agingRegion struct {
	*shippingRegion

	clock    movableClock
	peer     *testNode
	relative client.Person
	second   string
}

func newAgingRegion(t *testing.T) *agingRegion {
	t.Helper()
	f := newTestbed(t, shanghai)
	var err error
	f.keys, err = regiontest.New(regiontest.Config{
		Absent: []federation.Region{beijing, shanghai},
		Directory: func(d *federation.DirectoryData) {
			d.Expires = d.Issued.AddDate(6, 0, 0)
			for _, m := range d.Members {
				for i := range m.Keys {
					m.Keys[i].NotAfter = d.Expires
				}
			}
		},
	})
	payer, child := newInsured(shanghai, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑二", "0.00")
	relative := newInsured(beijing, 3, "郑三", "0.00")
	r := &agingRegion{shippingRegion: &shippingRegion{}, relative: personOf(beijing, relative), second: t.TempDir()}
	r.backupDrill = &backupDrill{t: t}
	r.must(err)
	r.nodes, r.peer = f.newNodes(shanghai, 3, payer, child), f.newNodes(beijing, 1, relative)[0]
	r.testNode, r.family = r.nodes[0], household{payer: personOf(shanghai, payer), child: personOf(shanghai, child)}
	r.useFolder()
	r.peer.deps.Clock = r.clock.now
	for _, p := range r.nodes {
		p.deps.Clock, p.deps.ArchiveEvery, p.deps.Tuning.TrailingLogs = r.clock.now, 50*time.Millisecond, 10_000
		p.cfg.Retention.Years, p.cfg.Evidence.ArchiveMessages = 3, 1
		b := &p.cfg.Backup
		b.Target, b.SecondTarget, b.OffloadAfterDays, b.SnapshotEvery, b.KeepAll = r.target, r.second, 1, time.Second, true
	}
	startAll(t, append(r.nodes[:3:3], r.peer)...)
	return r
}

// age moves the clocks forward, and waits for a condition.
func (r *agingRegion) age(days int, what string, holds func() bool) {
	r.t.Helper()
	r.clock.by.Add(int64(time.Duration(days) * 24 * time.Hour))
	until(r.t, what, func() bool {
		for _, p := range append(r.nodes[:3:3], r.peer) {
			p.askAdmin(http.MethodPost, "/admin/v1/clock/acknowledge")
		}
		return holds()
	})
}

func (r *agingRegion) grantTo(who client.Person) string {
	r.t.Helper()
	var g client.Grant
	until(r.t, "the grant is made", func() bool {
		at := dial(r.t, r.nodes...)
		text, err := at.Commitment(r.t.Context())
		if err == nil {
			g, err = at.CreateGrant(r.t.Context(), client.GrantRequest{
				RequestID: who.Region + date.Of(r.clock.now()).String(), Payer: r.family.payer, Beneficiary: who,
				Relation: "child", Channel: "portal", Proofs: []client.Proof{}, ValidFrom: date.Of(r.clock.now()).String(),
				Consent: client.Consent{Version: text.Version, Digest: text.Digest, Signature: "c2lnbmF0dXJl"},
			})
		}
		return err == nil
	})
	return g.GrantID
}

func (r *agingRegion) payToday() string {
	r.t.Helper()
	bill := r.family.newBill(client.NewRequestID())
	bill.Amount, bill.Confirm, bill.VisitDate = "1.00", client.ConfirmAuto, date.Of(r.clock.now()).String()
	paid, err := dial(r.t, r.nodes...).CreatePayment(r.t.Context(), bill)
	r.must(err)
	return paid.PaymentID
}

// countCopies counts the nodes and the stores that have an archive.
func (r *agingRegion) countCopies(name string) string {
	nodes, _ := filepath.Glob(filepath.Join(r.f.dir, "data", "310000-*", name))
	first, _ := filepath.Glob(filepath.Join(r.target, "encrypted/archives", name+".*"))
	second, _ := filepath.Glob(filepath.Join(r.second, "encrypted/archives", name+".*"))
	return fmt.Sprintf("nodes %d, stores %d", len(nodes), min(len(first), 1)+min(len(second), 1))
}

func (r *agingRegion) hasLeftState(no uint64) bool {
	var a *ledger.PaymentArchive
	err := r.node.Log().ReadStale(func(state consensus.Reader) error {
		var v ledger.View
		var err error
		v.State = state
		a, err = v.PaymentArchive(no)
		return err
	})
	return err == nil && a != nil && a.Gone
}

func (r *agingRegion) readDeletion() admin.Deletion {
	var status admin.Retention
	if _, body := r.askAdmin(http.MethodGet, admin.RetentionPath); json.Unmarshal(body, &status) != nil ||
		status.Deletion == nil {
		return admin.Deletion{}
	}
	return *status.Deletion
}

func (r *agingRegion) awaitAnswer(payment, part string) {
	r.t.Helper()
	until(r.t, "a payment is "+part, func() bool {
		return strings.Contains(string(r.askAPI("/v1/payments/"+payment)), part)
	})
}

// verifyFolders runs the offline verifiers on the first node's folders.
func (r *agingRegion) verifyFolders(want error, part string) {
	r.t.Helper()
	root := r.cfg.Directory.Roots[0]
	for kind, args := range map[string][]string{"evidence": {"evidence", "verify-archive"}, "audit": {"audit", "verify"}} {
		r.wantText(r.run(want, append(args, filepath.Join(r.cfg.DataDir, kind), "--directory", r.cfg.Directory.File,
			"--roots", writeRoots(r.t, root.ID, root.Public))...), part)
	}
}

// TestDeletionOfExpiredData follows a region through five years. Payment archives leave the nodes for two stores
// and come back for a read and a refund. An order then deletes the expired data from all nodes and stores, and a
// restore from an older backup applies it again. An archived payment is then refunded exactly once.
func TestDeletionOfExpiredData(t *testing.T) {
	t.Parallel()
	r := newAgingRegion(t)
	r.grantTo(r.family.child)
	oldGrant := r.grantTo(r.relative)
	_, err := dial(t, r.nodes...).RevokeGrant(t.Context(), oldGrant, "revocation")
	r.must(err)
	expired := r.payToday()
	for _, batches := range []int{archive.AuditLines / 64, archive.AuditLines/64 + 1, 1} {
		r.signLines(batches)
	}
	until(t, "the evidence is in the target", func() bool { return r.countCopies(firstEvidence) == "nodes 3, stores 1" })
	r.age(1200, "the payment is archived", func() bool { return r.countCopies(firstPayments) == "nodes 3, stores 1" })
	r.age(1, "it has left the state", func() bool { return r.hasLeftState(1) })
	r.checkEvidenceRepair(oldGrant)
	kept, refunded := r.payToday(), r.payToday()
	r.age(500, "the next ones are archived", func() bool { return r.countCopies(secondPayments) == "nodes 3, stores 1" })
	r.age(2, "they are offloaded", func() bool { return r.countCopies(secondPayments) == "nodes 0, stores 2" })

	repairSecond := r.flipByte(r.second, "encrypted/archives/"+secondPayments+".*")
	repairTarget := r.flipByte(r.target, "encrypted/archives/"+secondPayments+".*")
	r.awaitAnswer(kept, "archive_unavailable")
	repairSecond()
	r.awaitAnswer(kept, "captured")
	repairTarget()
	_, err = dial(t, r.nodes...).CreateRefund(t.Context(), refunded,
		client.RefundRequest{RequestID: "late", Amount: "1.00", Reason: "returned"})
	r.must(err)
	r.awaitAnswer(refunded, `"refunded":"1.00"`)
	r.checkDeletion(expired, kept, oldGrant)
	r.checkRefundsAfterRestore(kept, refunded, oldGrant)
}

// checkEvidenceRepair corrupts an evidence archive on a running node. The error names the file, and the node copies it
// from another node.
func (r *agingRegion) checkEvidenceRepair(grant string) {
	file, path := filepath.Join(r.cfg.DataDir, firstEvidence), "/admin/v1/evidence?grant="+grant
	until(r.t, "the error names the corrupted archive", func() bool {
		r.must(os.WriteFile(file, []byte("corrupted\n"), 0o600))
		_, body := r.askAdmin(http.MethodGet, path)
		return strings.Contains(string(body), "archive_unavailable") && strings.Contains(string(body), firstEvidence)
	})
	until(r.t, "the node has repaired the archive", func() bool {
		status, body := r.askAdmin(http.MethodGet, path)
		return status == http.StatusOK && !strings.Contains(string(body), filepath.Base(file))
	})
}

// checkRefundsAfterRestore finishes the recovery. One payment is only in a restored archive. The other one was refunded
// before the backup, so its archived copy is outdated. Each is refunded exactly once.
func (r *agingRegion) checkRefundsAfterRestore(archived, refunded, oldGrant string) {
	server := httptest.NewServer(r.node.Admin())
	defer server.Close()
	ctx, url, at := r.t.Context(), server.URL, dial(r.t, r.nodes...)
	r.run(nil, "recovery", "begin", "--admin", url)
	r.run(nil, "recovery", "show", "--wait", "2m", "--admin", url)
	r.run(nil, "recovery", "finish", "--admin", url)
	for _, id := range []string{archived, refunded, archived} {
		_, err := at.CreateRefund(ctx, id, client.RefundRequest{RequestID: "late" + id, Amount: "1.00", Reason: "returned"})
		if (err == nil) != (id == archived) {
			r.t.Fatalf("the refund of %s: %v", id, err)
		}
		r.awaitAnswer(id, `"refunded":"1.00"`)
		_, err = at.CreateRefund(ctx, id, client.RefundRequest{RequestID: "more" + id, Amount: "0.01", Reason: "returned"})
		if !strings.Contains(fmt.Sprint(err), "exceeds") {
			r.t.Errorf("a second refund of %s: %v", id, err)
		}
	}
	if q, err := at.Quota(ctx, client.QuotaRequest{Person: r.family.payer}); err != nil || q.Balance != "4999.00" {
		r.t.Errorf("the balance after three payments and two refunds is %q: %v", q.Balance, err)
	}
	until(r.t, "the identities are deleted again", func() bool { return r.readDeletion().Done })
	r.wantText(string(r.askAPI("/v1/grants/"+oldGrant)), "not_found")
}

func (r *agingRegion) checkDeletion(expired, kept, oldGrant string) {
	target := r.openTarget(r.target)
	var err error
	before, older := r.clock.now(), new(backup.Manifest)
	until(r.t, "the target has a new snapshot", func() bool {
		older, err = target.Find(r.t.Context(), "")
		return err == nil && older.At.After(before)
	})
	r.nodes[2].stop()
	server := httptest.NewServer(r.node.Admin())
	defer server.Close()
	url := server.URL
	until(r.t, "the region has a leader", func() bool { return r.propose(&ledger.Tick{}) })
	r.wantText(r.run(nil, "retention", "plan", "--admin", url), "Payment archives: 1 to 1")
	r.run(nil, "retention", "delete", "--reason", "yearly", "--admin", url)
	until(r.t, "the identities are deleted", func() bool { return r.readDeletion().Finished != nil })
	r.wantText(r.run(command.ErrDoubtful, "retention", "status", "--admin", url), "waiting")
	r.nodes[2].start()
	until(r.t, "all places are done", func() bool { return r.readDeletion().Done })
	if d := r.readDeletion(); d.Persons != 1 || d.Grants != 1 || d.Places[3].Backups == 0 {
		r.t.Errorf("%+v", d)
	}
	r.awaitAnswer(expired, "payment_deleted")
	r.wantText(string(r.askAPI("/v1/grants/"+oldGrant)), "not_found")
	r.grantTo(r.relative)
	next := "evidence/" + archive.SealName(r.readDeletion().Through.Evidence+1)
	until(r.t, "there is new evidence", func() bool { return strings.HasPrefix(r.countCopies(next), "nodes 3") })
	r.verifyFolders(nil, "were deleted by the order")

	r.loseAll()
	for _, p := range r.nodes {
		r.wantText(r.restoreNode(p, nil, "--name", older.Name, "--index", fmt.Sprint(older.Index)), "deletes it again")
	}
	for _, p := range r.nodes {
		p.start()
	}
	r.awaitAnswer(expired, "payment_deleted")
	r.awaitAnswer(kept, "captured")
	for _, name := range []string{firstPayments, firstEvidence, firstAudit} {
		if got := r.countCopies(name); got != "nodes 0, stores 0" {
			r.t.Errorf("%s: %s", name, got)
		}
	}
}

// TestDeletionOrderIsChecked: an order is valid only as it was signed, and excuses only the archives it names.
func TestDeletionOrderIsChecked(t *testing.T) {
	t.Parallel()
	keys := newTestbed(t, shanghai).keys
	sealer := keys.Regions[shanghai].Sealer
	o := archive.NewDeletionOrder(string(shanghai), &ledger.Deletion{Signed: time.Now()})
	o.Evidence = archive.DeletedSeries{Through: 4, Digest: "ab"}
	var err error
	o.KeyID, o.Signature, err = sealer.Sign(o.Message())
	if err = errors.Join(err, o.Verify(sealer, keys.Directory), o.Evidence.CheckStart(5, "ab")); err != nil {
		t.Fatal(err)
	}
	gap, fork := o.Evidence.CheckStart(6, "ab"), o.Evidence.CheckStart(5, "cd")
	o.Evidence.Through++
	for _, err := range []error{gap, fork, o.Verify(sealer, keys.Directory)} {
		if !errors.Is(err, archive.ErrDeletion) {
			t.Errorf("accepted: %v", err)
		}
	}
}
