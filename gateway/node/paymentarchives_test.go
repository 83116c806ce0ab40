//go:build integration && !race

package node_test

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/ledger"
)

// hasArchivedPayment reports whether a payment has left the node's state.
func (p *testNode) hasArchivedPayment(id string) bool {
	var archived bool
	err := p.node.Log().ReadStale(func(r consensus.Reader) error {
		v := ledger.View{}
		v.State = r
		first, _ := v.PaymentArchive(1)
		payment, err := v.Payment(id)
		archived = first != nil && payment == nil
		return err
	})
	return err == nil && archived
}

// TestPaymentArchivesOnThreeNodes: every node writes the archive of an old payment. A backup has the file. If no
// node has it, the APIs, the metrics and the overview say so. One intact copy repairs all nodes and their indexes.
func TestPaymentArchivesOnThreeNodes(t *testing.T) {
	t.Parallel()
	nodes := newTestbed(t, beijing).newNodes(beijing, 3, newInsured(beijing, 1, "张一", "4084.00"),
		newInsured(beijing, 2, "张二", "0.00"))
	startAll(t, nodes...)
	id := payAtHome(t, nodes...).PaymentID
	d := &backupDrill{testNode: nodes[0], t: t}
	_, err := dial(t, nodes...).Confirm(t.Context(), id, client.Confirmation{RequestID: "confirm"}, time.Second)
	d.must(err)
	restart := func(age time.Duration, prepare func(folder string)) {
		for _, p := range nodes {
			d.must(p.node.Log().Snapshot()) // otherwise a node may write the file again while it replays its log
			p.stop()
			p.deps.PaymentAge, p.deps.ArchiveEvery = age, 20*time.Millisecond
			prepare(filepath.Join(p.cfg.DataDir, archive.KindPayments))
		}
		startAll(t, nodes...)
	}
	restart(time.Millisecond, func(string) {})
	until(t, "the payment has left the state", func() bool {
		return !slices.ContainsFunc(nodes, func(p *testNode) bool { return !p.hasArchivedPayment(id) })
	})
	name := filepath.Join(archive.KindPayments, archive.PaymentsName(1))
	file, path := filepath.Join(d.cfg.DataDir, name), "/v1/payments/"+id
	awaitAll := func(what, path, text string) {
		until(t, what, func() bool {
			return !slices.ContainsFunc(nodes, func(p *testNode) bool { return !bytes.Contains(p.askAPI(path), []byte(text)) })
		})
	}
	awaitAll("every node has its files", "/metrics", "gongji_payment_archives_unavailable 0")
	awaitAll("the payment is found", path, `"captured":"60.00"`)
	d.checkPaymentFolder(name)

	intact := []byte(readText(t, file))
	restart(0, func(folder string) {
		indexes, _ := filepath.Glob(filepath.Join(folder, "index-*"))
		d.must(os.WriteFile(indexes[0], nil, 0o600), os.Truncate(filepath.Join(folder, filepath.Base(name)), 99))
	})
	awaitAll("the nodes report the file", "/metrics", "gongji_payment_archives_unavailable 1")
	awaitAll("the API names the file", path, name)
	for _, call := range []string{"overview", "trace?payment=" + id, "evidence?payment=" + id} {
		until(t, call+" names the file", func() bool {
			_, body := d.askAdmin(http.MethodGet, "/admin/v1/"+call)
			return bytes.Contains(body, []byte("archive_unavailable")) && bytes.Contains(body, []byte(filepath.Base(name)))
		})
	}

	restart(0, func(string) { d.must(os.WriteFile(file, intact, 0o600)) })
	awaitAll("the payment is found again", path, `"captured":"60.00"`)
	until(t, "every node has a copy", func() bool {
		return !slices.ContainsFunc(nodes, func(p *testNode) bool {
			data, _ := os.ReadFile(filepath.Join(p.cfg.DataDir, name))
			return !bytes.Equal(data, intact)
		})
	})
	awaitAll("the nodes have their indexes", "/metrics", "gongji_payment_archives_unavailable 0")
}

// checkPaymentFolder verifies the node's folder and a corrupted copy of it, and backs the node up.
func (d *backupDrill) checkPaymentFolder(name string) {
	copied := d.t.TempDir()
	d.must(os.WriteFile(filepath.Join(copied, filepath.Base(name)),
		[]byte(readText(d.t, filepath.Join(d.cfg.DataDir, name))), 0o600))
	root := d.cfg.Directory.Roots[0]
	verify := []string{
		"evidence", "verify-archive", copied, "--directory", d.cfg.Directory.File,
		"--roots", writeRoots(d.t, root.ID, root.Public),
	}
	d.wantText(d.run(nil, verify...), "digests of payments")
	d.flipByte(copied, "*.gpa")
	d.wantText(d.run(command.ErrRefused, verify...), filepath.Base(name))
	d.useFolder()
	d.take(nil, "--now")
	d.verify(nil)
	if stored, _ := filepath.Glob(filepath.Join(d.dir, "encrypted/archives", name+".*")); len(stored) != 1 {
		d.t.Errorf("the backup has %q", stored)
	}
}
