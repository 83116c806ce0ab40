//go:build integration && unix

package main_test

import (
	"testing"
	"time"
)

// TestPeerHealthInBrowser: without any bill, the page names each cause that stops bills, and clears after it.
func TestPeerHealthInBrowser(t *testing.T) {
	t.Parallel()
	n := startNight(t)
	n.admitStaff()
	b, peer := startBrowser(t), startBrowser(t)
	n.enter(b, "li")
	const healthy = `$(".hero")?.innerText.includes("2 个对端统筹区中 2 个正常") && !$(".hero.down, .tile.down")`
	b.await(healthy)

	peer.open(findLeader(t, n.session, "310000").Admin + "/console/#/neighbours")
	followFault := func(trouble, headline string, begin, end func()) {
		begin()
		began := time.Now()
		b.await(`$("[data-trouble^=%s]") && $(".hero.down")?.innerText.includes(%q)`, trouble, headline)
		shown := time.Since(began)
		b.takePictures("now-" + trouble)
		end()
		began = time.Now()
		b.await(healthy)
		t.Logf("%s: shown after %.0f s, cleared after %.0f s", trouble, shown.Seconds(), time.Since(began).Seconds())
	}
	followFault("peer_paused", "与上海的支付中断",
		func() { peer.act("#region-110000", "pause", "核对") }, func() { peer.act("#region-110000", "reopen", "已核对") })
	followFault("peer_away", "与福州的支付中断", n.kill["350100-1"], func() { n.startNode("350100-1") })
	followFault("kafka", "跨区支付可能失败", n.kill["kafka"], n.startBroker)
	others := n.listOthers()
	followFault("no_leader", "无法支付", func() { n.kill[others[0]](); n.kill[others[1]]() },
		func() { n.startNode(others[0]); n.startNode(others[1]) })

	t.Log("a request to reopen is shown until it is decided")
	b.visit("neighbours")
	b.act("#region-310000", "pause", "核对")
	b.act("#region-310000", "reopen", "已核对")
	b.see("#region-310000", "已提请复核")
	n.enter(b, "wang")
	b.visit("neighbours")
	b.await(`$("#region-310000 [data-act=reopen]:disabled")`)
	b.takePicture("neighbours-requested")
	b.visit("work")
	b.act("main", "approve", "已核对")
	b.visit("now")
	b.await(healthy)
}
