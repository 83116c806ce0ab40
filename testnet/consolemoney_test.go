//go:build integration && unix

package main_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"gongji/gateway/client/admin"
	"gongji/testnet/topology"
)

// uploadStatement chooses a file on the Money page, and sends it.
func (b *browser) uploadStatement(text string) {
	b.t.Helper()
	b.await(`(files => (files.items.add(new File([%q], "bank.csv")), $("#statement").files = files.files))`+
		`(new DataTransfer())`, text)
	b.click("#match")
}

// checkApprovalStep gives the page two waiting requests, because a testnet has no operators who could make them.
func (b *browser) checkApprovalStep() {
	b.t.Helper()
	words := admin.Words{ZH: "li 申请匹配银行对账单。", EN: "li wants to match a bank statement."}
	item := admin.WorkItem{Kind: "act", ID: "a-1", Target: "/admin/v1/clearing/match", Next: admin.Step{
		Cause: words, Offers: []admin.Offer{{Act: "approve", Label: admin.Words{ZH: "批准", EN: "Approve"}}},
	}}
	other := item
	other.ID, other.Target = "a-2", "/admin/v1/operators"
	work, err := json.Marshal(admin.Work{Items: []admin.WorkItem{item, other}})
	must(b.t, err)
	b.await(`window.fetch = (real => (to, how) => to.endsWith("/work") ? Promise.resolve(new Response(%q)) : `+
		`real(to, how))(fetch)`, work)
	b.await(`dispatchEvent(new Event("refresh"))`)
	b.await(`$("#step-approve #a-1 [data-act=approve]:enabled") && !$("#a-2")`)
}

// TestBankStatementInBrowser follows a payment to its settlement, the payment list and a matched bank statement.
func TestBankStatementInBrowser(t *testing.T) {
	t.Parallel()
	start := noonNextYear(time.January, 31)
	a := startAging(t, makeFolder(t, topology.Plan{}, start))
	pair := a.pairs[slices.IndexFunc(a.pairs, func(p topology.Pair) bool { return p.Payer.Region != p.Visit })]
	makeGrant(t, a.s, pair)
	a.pay(pair)
	a.run("advance", "--to", fmt.Sprint(start.Year(), "-02-03"))
	at := slices.IndexFunc(a.s.Regions, func(r topology.SessionRegion) bool { return r.Code == pair.Payer.Region })
	node, b := a.s.Regions[at].Nodes[0].Admin, startBrowser(t)
	b.open(node + "/console/#/money")
	b.see("#step-review", "应付：1 笔，¥80.00", "清算中心：北京")

	b.await(`URL.createObjectURL = file => { window.saved = file; return "#/money" }`)
	b.await(`document.createElement = (create => tag => Object.assign(create(tag), tag == "a" && ` +
		`{ click() { window.savedAs = this.download } }))(document.createElement.bind(document))`)
	b.click("#instruct")
	b.await(`(await saved.text()).includes("sheet1.xml") && /^payments-\d+-\d+\.xlsx$/.test(savedAs)`)
	b.see("main", "已下载 1 笔，合计 ¥80.00", "已列入清单")
	b.click("#instruct")
	b.see("#step-list", "副本")
	b.await(`savedAs.endsWith("-COPY.xlsx")`)

	var list admin.PaymentList
	response, err := http.Post(node+"/admin/v1/clearing/instruct", "", nil)
	must(t, err)
	must(t, json.NewDecoder(response.Body).Decode(&list))
	must(t, response.Body.Close())
	paid := list.Payments[0]
	row := func(serial, amount, remark string) string {
		return fmt.Sprintf("%s,%s,甲类,%s,%s,%s,%s\n", list.Account, a.s.Today, amount, serial, paid.Account, remark)
	}
	const header, markup = "账号,记账日期,借贷标志,交易金额,流水号,对方账号,用途\n", "<marquee>B2</marquee>"
	statement := header + row("B1", "80.00", paid.Reference) + row(markup, "5.00", "")
	b.uploadStatement(statement)
	b.see("#step-upload", "甲类")
	b.takePictures("money-question")
	b.await(`!![...document.querySelectorAll("#answers button")].find(e => /借|支出|debit/.test(e.innerText) && !e.click())`)
	b.see("#step-upload", "已完成", "新增 2 笔")
	b.see("main", "已匹配的银行流水", paid.Reference, "已付，待收款方确认", "无法识别的银行流水", markup, "往来余额")
	b.see("#step-review", "尚未匹配完毕：0 笔")
	b.await(`!$("marquee")`)
	b.takePictures("money-matched")

	b.open(node + "/console/#/money") // the browser remembers the answer
	b.uploadStatement(statement)
	b.see("#step-upload", "第 2 行", "此前已匹配")
	b.act(`table:has(.mark.down)`, "reverse", "与清算无关")
	b.await(`!$("main").innerText.includes("无法识别的银行流水")`)
	b.click("#forget")
	b.uploadStatement(statement)
	b.await(`$("#answers")`)
	b.checkApprovalStep()
	a.interruptTestnet(t)
}
