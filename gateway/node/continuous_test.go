//go:build !race

package node_test

// This file tests continuous backup with real nodes and the real commands.

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/generation"
	"gongji/gateway/internal/fsm/ledger"
)

// shippingRegion is a region that backs itself up. Its drill runs commands for the first node.
type shippingRegion struct {
	*backupDrill

	nodes  []*testNode
	family household
	paid   []string
}

func newShippingRegion(t *testing.T, size int, useTarget func(*backupDrill)) *shippingRegion {
	t.Helper()
	f := newTestbed(t, shanghai)
	payer, child := newInsured(shanghai, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑二", "0.00")
	child.Scheme = "390"
	r := &shippingRegion{nodes: f.newNodes(shanghai, size, payer, child)}
	r.backupDrill = &backupDrill{testNode: r.nodes[0], t: t}
	useTarget(r.backupDrill)
	for _, p := range r.nodes {
		p.cfg.Backup.Target, p.deps.Tuning.TrailingLogs = r.target, 10_000
		if len(r.flags) > 0 {
			p.cfg.Backup.S3File = r.flags[1]
		}
	}
	startAll(t, r.nodes...)
	r.family = household{payer: personOf(shanghai, payer), child: personOf(shanghai, child)}
	r.family.createGrant(t, dial(t, r.nodes...), r.family.payer)
	awaitShipped(t, r.nodes)
	return r
}

func (r *shippingRegion) pay(nodes []*testNode) {
	r.t.Helper()
	bill := r.family.newBill(client.NewRequestID())
	bill.Amount, bill.Confirm = "1.00", client.ConfirmAuto
	paid, err := dial(r.t, nodes...).CreatePayment(r.t.Context(), bill)
	r.must(err)
	r.paid = append(r.paid, paid.PaymentID)
}

// readShipping returns the leader and its status, or nil.
func readShipping(nodes []*testNode) (*testNode, *admin.ContinuousBackup) {
	for _, p := range nodes {
		var status admin.Status
		if _, body := p.askAdmin(http.MethodGet, "/admin/v1/status"); json.Unmarshal(body, &status) == nil &&
			status.ContinuousBackup != nil {
			return p, status.ContinuousBackup
		}
	}
	return nil, nil
}

// awaitShipped waits until a restore would have all that is applied now, and returns the leader.
func awaitShipped(t testing.TB, nodes []*testNode) *testNode {
	t.Helper()
	var (
		applied uint64
		leads   *testNode
	)
	for _, p := range nodes {
		applied = max(applied, p.node.Log().Status().AppliedIndex)
	}
	until(t, "the log is shipped", func() bool {
		var status *admin.ContinuousBackup
		leads, status = readShipping(nodes)
		return status != nil && status.Index >= applied
	})
	return leads
}

func (r *shippingRegion) loseAll() {
	for _, p := range r.nodes {
		p.stop()
		r.must(os.RemoveAll(p.cfg.DataDir))
	}
}

// restoreNode restores a node from the target of its configuration.
func (r *shippingRegion) restoreNode(p *testNode, want error, more ...string) string {
	r.t.Helper()
	d := &backupDrill{testNode: p, t: r.t}
	return d.run(want, append([]string{"restore", "--config", d.saveConfig()}, more...)...)
}

// checkRestore restores all nodes to the same index, and checks that they have every payment.
func (r *shippingRegion) checkRestore() {
	r.t.Helper()
	r.wantText(r.run(nil, "backup", "verify", "--config", r.saveConfig()), "A restore reaches entry ")
	index := regexp.MustCompile(`--index \d+`).FindString(r.restoreNode(r.nodes[0], nil))[len("--index "):]
	for _, p := range r.nodes[1:] {
		r.restoreNode(p, nil, "--index", index)
	}
	for _, p := range r.nodes {
		p.start()
	}
	for _, p := range r.nodes {
		until(r.t, "a restored node has a leader", func() bool {
			return p.node.Log().Read(r.t.Context(), func(consensus.Reader) error { return nil }) == nil
		})
		r.must(p.node.Log().ReadStale(func(state consensus.Reader) error {
			var v ledger.View
			v.State = state
			h, err := v.History()
			if h.Stage != ledger.StageRestored {
				r.t.Errorf("%s is not in recovery: %+v", p.cfg.NodeID, h)
			}
			for _, id := range r.paid {
				if found, failed := v.Payment(id); found == nil {
					r.t.Errorf("%s lacks payment %s: %v", p.cfg.NodeID, id, failed)
				}
			}
			return err
		}))
	}
}

// TestUnavailableTargetStopsNoPayment: the log is truncated meanwhile, and a snapshot closes the gap.
func TestUnavailableTargetStopsNoPayment(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	r.stop()
	r.deps.Tuning.TrailingLogs = 1
	above := filepath.Dir(r.dir)
	r.must(os.Rename(above, above+".away"), os.WriteFile(above, nil, 0o600))
	startAll(t, r.testNode)
	for range 3 {
		r.pay(r.nodes)
	}
	r.must(r.node.Log().Snapshot())
	until(t, "the status shows the failure and the lag", func() bool {
		_, status := readShipping(r.nodes)
		return status != nil && status.Problem != "" && status.LagMS > time.Second.Milliseconds()
	})
	r.must(os.Remove(above), os.Rename(above+".away", above))
	if !regexp.MustCompile(`gongji_backup_gaps_total [1-9]`).Match(awaitShipped(t, r.nodes).askAPI("/metrics")) {
		t.Error("the gap is not counted")
	}
	r.loseAll()
	r.checkRestore()
}

// TestRestoreFromElsewhereIsComparedWithTheTarget: it reaches further, is missing, or has another history.
func TestRestoreFromElsewhereIsComparedWithTheTarget(t *testing.T) {
	t.Parallel()
	began := time.Now().Add(-time.Second)
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	elsewhere := t.TempDir()
	r.run(nil, "backup", "--now", "--config", r.saveConfig(), "--out", elsewhere)
	r.pay(r.nodes)
	awaitShipped(t, r.nodes)
	restore := func(want error, more ...string) string {
		r.loseAll()
		return r.restoreNode(r.testNode, want, more...)
	}
	restore(backup.ErrOutdated, "--from", elsewhere)
	m := must(r.openTarget(elsewhere).Find(t.Context(), ""))
	chosen := restore(nil, "--from", elsewhere, "--name", m.Name, "--index", strconv.FormatUint(m.Index, 10))
	for _, text := range []string{restore(nil), chosen} {
		shown := regexp.MustCompile(`Its time .*: (\S+Z)`).FindStringSubmatch(text)
		if len(shown) == 0 || must(time.Parse(time.RFC3339, shown[1])).Before(began) {
			t.Errorf("the time of the last entry is missing or wrong: %s", text)
		}
	}
	r.wantText(chosen, "backup.target has newer data")
	r.must(os.RemoveAll(r.dir))
	r.wantText(restore(nil, "--from", elsewhere), "not compared with backup.target")
	r.must(must(backup.Open(r.dir, "", backup.Deps{})).RaiseGeneration(t.Context(), adapters.Generation{History: "x"}))
	restore(backup.ErrNotOfTarget, "--from", elsewhere)
}

// TestRestoreRefusesBadLogAndLeavesFolderUsable: a changed or missing segment, and another region.
func TestRestoreRefusesBadLogAndLeavesFolderUsable(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 1, (*backupDrill).useFolder)
	for range 3 {
		r.pay(r.nodes)
		awaitShipped(t, r.nodes)
	}
	r.loseAll()
	segments, err := filepath.Glob(r.dir + "/encrypted/log/*/*/*-*-????????????????")
	r.must(err)
	middle := segments[len(segments)-2]
	r.flipByte("", middle)
	r.run(backup.ErrDamaged, "backup", "verify", "--config", r.saveConfig())
	r.restoreNode(r.testNode, backup.ErrDamaged)
	r.flipByte("", middle)
	r.must(os.Rename(middle, r.dir+"/aside"))
	r.restoreNode(r.testNode, backup.ErrGap)
	r.wantText(r.restoreNode(r.testNode, nil, "--incomplete"), "the log ends at entry")
	r.must(os.Rename(r.dir+"/aside", middle), os.RemoveAll(r.cfg.DataDir))
	r.restoreNode(r.testNode, nil, "--practice")
	_, err = os.Stat(filepath.Join(r.cfg.DataDir, generation.PracticeFile))
	if _, h := r.readSnapshot(r.cfg.DataDir + "/state/checkpoints/*"); err != nil || !h.Practice {
		t.Errorf("a practice is not marked: %v, %+v", err, h)
	}
	r.must(os.RemoveAll(r.cfg.DataDir))
	r.restoreNode(r.testNode, backup.ErrBeyondEnd, "--index=1000000")
	r.cfg.Keys = r.locateKeys()
	r.cfg.Region = string(beijing)
	r.restoreNode(r.testNode, backup.ErrOtherRegion)
	r.cfg.Region = string(shanghai)
	r.checkRestore()
}
