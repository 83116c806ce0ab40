//go:build integration && unix

package main_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/testnet/topology"
)

func (n *night) backUp(id, saved string) {
	n.t.Helper()
	backup := exec.CommandContext(n.t.Context(), programs.Gateway(n.t), // Only the program can read a node's folder.
		"backup", "--now", "--config", n.layout.Config(id), "--out", saved)
	if out, err := backup.CombinedOutput(); err != nil {
		n.t.Fatalf("%v: %s", err, out)
	}
}

// restore kills all nodes of a region, and starts them from a backup.
func (n *night) restore(saved string, nodes ...string) {
	n.t.Helper()
	for _, id := range nodes {
		n.kill[id]()
	}
	for _, id := range nodes {
		c, err := config.Load(n.layout.Config(id))
		must(n.t, err)
		must(n.t, os.RemoveAll(c.DataDir))
		n.runGateway("", "restore", "--config", n.layout.Config(id), "--from", saved)
	}
	for _, id := range nodes {
		n.startNode(id)
	}
}

// TestRecoveryInBrowser: two operators take a restored region back to payments in the console, while one peer
// is down.
func TestRecoveryInBrowser(t *testing.T) {
	t.Parallel()
	n := startNight(t)
	n.admitStaff()
	saved := filepath.Join(t.TempDir(), "backup")
	n.backUp(n.desk.ID, saved)
	family := topology.People()
	n.pay(topology.Pair{Payer: family[4], Beneficiary: family[3], Visit: "110000"}, func(q *client.PaymentRequest) {
		q.Confirm = client.ConfirmAuto
	})
	n.kill["350100-1"]()
	n.restore(saved, append(n.listOthers(), n.desk.ID)...)
	n.awaitReady(n.desk)

	b := startBrowser(t)
	n.enter(b, "li")
	b.see(".hero.down", "恢复处理尚未开始")
	b.takePicture("now-restored")
	b.visit("work")
	b.see("[role=alert]", "灾后恢复")
	takeStep := func(step string) {
		b.visit("recovery")
		b.await(`$("#step-%s button")`, step)
		b.takePictures("recovery-" + step)
		b.act("#step-"+step, step+"_recovery", "机房火灾")
		b.see("#step-"+step, "li 申请")
		n.enter(b, "wang")
		b.visit("recovery")
		b.takeDialogPictures("approve-"+step, "approve")
		b.act("#step-"+step, "approve", "已核实")
		b.await(`$("#step-%s.good")`, step)
		n.enter(b, "li")
	}
	takeStep("begin")
	b.visit("recovery")
	b.see("#peers tbody tr:first-child", "350100", "无响应")
	b.see("#peers tbody tr:last-child", "310000", "已完成", "分项 1")
	b.checkExport("310000")
	takeStep("finish")
	b.see("[data-trouble=recovery_peers]", "尚有 1 个统筹区")
	b.takePicture("now-peers-left")
	n.startNode("350100-1")
	b.visit("recovery")
	b.await(`$("#summary.good")`)
	b.takePicture("recovery-done")
}
