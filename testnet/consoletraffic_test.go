//go:build integration && unix

package main_test

import (
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/gateway/client"
	"gongji/testnet/topology"
)

// TestTrafficInBrowser: the Traffic page follows a load without being reloaded, shows what the hospitals were
// told, and shows the loss of the payer's region and of the quorum.
func TestTrafficInBrowser(t *testing.T) {
	t.Parallel()
	n := startNight(t)
	family := topology.People()
	pair := topology.Pair{Payer: family[1], Beneficiary: family[3], Visit: "110000"}
	n.pay(pair, func(q *client.PaymentRequest) { q.Amount, q.Confirm = "10.00", client.ConfirmAuto })
	n.admitStaff()
	b := startBrowser(t)
	n.enter(b, "li")
	b.see("#today-sum", "¥10.00")
	b.visit("traffic")

	at := newClient(t, apiAddresses(n.session, pair.Visit, "")...)
	pay := func(institution string) (client.Payment, error) {
		q := paymentRequest(pair)
		q.Amount, q.Confirm, q.Institution.Code = "1.00", client.ConfirmAuto, institution
		return at.CreatePayment(t.Context(), q)
	}
	var load sync.WaitGroup
	var paid atomic.Int64
	for i := range 3 {
		load.Go(func() {
			for range 20 {
				p, err := pay(fmt.Sprint("H1100000000", 1+i/2))
				if err != nil {
					t.Error(err)
				} else if p.Status != client.PaymentDeclined { // on a busy machine the payer's region may respond too late
					paid.Add(1)
				}
			}
		})
	}
	load.Wait()
	if _, err := pay("H11000099999"); err == nil {
		t.Fatal("an unknown institution took a payment")
	}
	count, sum := strconv.FormatInt(1+paid.Load(), 10), fmt.Sprintf("¥%d.00", 10+paid.Load())
	b.await(`$("#today-count b")?.innerText == %q && $("#today-sum b").innerText == %q`, count, sum)
	b.see("#reasons", "institution_not_designated")
	b.see("#institutions", "北京示例第一医院", "北京示例第二医院")
	b.see("#all-peers", sum)
	b.await(`$("#chart-approvals canvas")`)
	b.takePictures("traffic")
	b.click("#language")
	b.await(`(text => text.includes("P99") && !/\p{Script=Han}/u.test(text))(` +
		`[...document.querySelectorAll(".u-legend")].map(e => e.innerText).join())`)
	b.click("#language")
	b.checkExport("北京示例第二医院")
	checkResultPages(b, "H11000000001")
	b.visit("traffic")

	t.Log("the payer's region and one of this region's nodes stop")
	n.kill[pair.Payer.Region+"-1"]()
	n.kill[n.listOthers()[0]]()
	if p, err := pay("H11000000001"); err == nil && p.Status != client.PaymentDeclined {
		t.Fatalf("a stopped region has paid: %+v", p)
	}
	b.see("#reasons", "相关统筹区暂无响应")
	b.see("main", "节点 "+n.listOthers()[0]+" 未报告")
	b.await(`!addEventListener("error", e => { window.thrown = e.message })`)
	b.click(`a[href="#/traffic?span=week"]`)
	b.see("#chart-approvals .u-legend", "最低一分钟")
	b.await(`!window.thrown`)
	b.await(`$("#outages table") && JSON.parse($("#chart-failures time-chart").dataset.values)[2].some(Boolean)`)
	b.takePictures("traffic-fault")
	b.visit("now")
	b.see("#today-rate", "因故障失败")
	b.takePictures("now-traffic")

	t.Log("the page works without a leader, and counts the requests that fail for that reason")
	b.visit("traffic")
	n.kill[n.listOthers()[1]]()
	b.see("main", "没有主节点")
	brief, err := client.New(client.Options{Nodes: []string{n.desk.API}, Patience: 3 * time.Second})
	must(t, err)
	if _, err = brief.CreatePayment(t.Context(), paymentRequest(pair)); err == nil {
		t.Fatal("a region without a leader took a payment")
	}
	b.see("#reasons", "no_leader")
	b.see("#today-sum", sum)
}

// checkEarlierRefund: in both regions, the peer's row shows today's refund of 50.00 for a payment of an earlier day.
func checkEarlierRefund(b *browser, s topology.Session) {
	b.t.Helper()
	for region, peer := range map[string]string{"110000": "310000", "310000": "110000"} {
		b.open(findLeader(b.t, s, region).Admin + "/console/#/traffic")
		b.see(`tr:has(a[href$="region=`+peer+`"])`, "以往业务日的退费和更正 -¥50.00")
	}
	b.takePictures("traffic-earlier-refund")
}
