//go:build integration && unix

package main_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/testnet/topology"
)

// uploadStatement chooses a file on the Money page, and sends it.
func (b *browser) uploadStatement(text string) {
	b.t.Helper()
	b.await(`(files => (files.items.add(new File([%q], "bank.csv")), $("#statement").files = files.files))`+
		`(new DataTransfer())`, text)
	b.click("#match")
}

// clerk is the operator li on Beijing's Money page. The operator wang approves on the same page.
type clerk struct {
	*browser

	wang              *browser
	n                 *night
	today, statement  string
	january, february admin.ClearingTransfer // of 80.00 and 160.00, to the same region
}

// startClerk lets two months pass in which Beijing pays nothing. It then restarts only Beijing, with operators.
func startClerk(t *testing.T) *clerk {
	t.Helper()
	start := noonNextYear(time.January, 31)
	a := startAging(t, makeFolder(t, topology.Plan{}, start))
	makeGrant(t, a.s, a.pairs[0])
	a.pay(a.pairs[0])
	a.run("advance", "--no-upkeep", "--days", "1")
	a.pay(a.pairs[0])
	a.pay(a.pairs[0])
	a.run("advance", "--no-upkeep", "--to", fmt.Sprint(start.Year(), "-03-03"))
	a.interruptTestnet(t)
	n := &night{t: t, layout: topology.Layout{Dir: a.dir}, staff: t.TempDir(), kill: map[string]func(){}}
	officers := n.writeOfficers()
	for _, id := range n.listOthers() {
		c, err := config.Load(n.layout.Config(id))
		must(t, err)
		c.Operators.None, c.Operators.File = false, officers
		c.Timing.Election = time.Second // no election only because the browser is busy
		text, err := c.Encode()
		must(t, errors.Join(err, os.WriteFile(n.layout.Config(id), text, 0o600)))
		n.startNode(id)
	}
	for _, node := range a.s.Regions[0].Nodes {
		n.awaitReady(node)
	}
	n.desk = findLeader(t, a.s, "110000")
	n.admitStaff()
	c := &clerk{browser: startBrowser(t), n: n, today: a.s.Today, statement: "账号,记账日期,借贷标志,交易金额,流水号,对方账号,用途\n"}
	var s admin.Clearing
	must(t, json.Unmarshal([]byte(n.runGateway("li", "clearing", "show", "-o", "json")), &s))
	c.january, c.february = s.Unconfirmed[0], s.Rounds[0].Transfers[0]
	c.wang = startBrowser(t)
	for name, b := range map[string]*browser{"li": c.browser, "wang": c.wang} {
		n.enter(b, name)
		b.visit("money")
	}
	return c
}

func (b *browser) refresh() {
	b.t.Helper()
	b.await(`dispatchEvent(new Event("refresh"))`)
}

// checkWords looks for commands, mappings, entries' IDs and regions' codes in the page's messages.
func (b *browser) checkWords() {
	b.t.Helper()
	b.await(`![...document.querySelectorAll("main :is(.note, .summary, td p)")].some(e => ` +
		`/gateway |--[a-z]|映射|\bb-[0-9a-f]{16}|\b(110000|310000|350100)\b(?!-)/.test(e.textContent))`)
}

// book adds a row to the bank's statement.
func (c *clerk) book(direction, amount, serial, account, remark string) {
	own := topology.BankAccount("110000").Number
	c.statement += strings.Join([]string{own, c.today, direction, amount, serial, account, remark}, ",") + "\n"
}

// approve has the second operator read the only waiting request, and approve it.
func (c *clerk) approve(texts ...string) {
	c.t.Helper()
	c.await(`$("#step-approve [data-act=approve]:disabled")`)
	c.wang.refresh()
	c.wang.see("#step-approve", texts...)
	c.wang.checkWords()
	c.wang.act("#step-approve", "approve", "已核对")
	c.wang.see("#step-approve", "没有待复核")
	c.refresh()
	c.see("#step-approve", "没有待复核")
	shown, err := runAction(c.browser, chromedp.Evaluate[string](`document.querySelector("main").innerText`))
	if err != nil || strings.Contains(shown, "已提请复核") {
		c.t.Fatalf("the page still calls the request waiting: %v: %s", err, shown)
	}
}

// decide presses one of an open entry's choices, adds its targets, and returns the selector of its controls.
func (c *clerk) decide(serial, as string, targets ...string) string {
	c.t.Helper()
	c.await(`window.found = [...document.querySelectorAll(".decision")].find(e => `+
		`e.closest("tr").cells[0].innerText == %q)?.id`, serial)
	id, err := runAction(c.browser, chromedp.Evaluate[string]("found"))
	must(c.t, err)
	within := fmt.Sprintf("[id=%q] ", id)
	c.click(within + "button[id^=" + as + "]")
	for _, target := range targets {
		c.enterValue(within+"select", "change", target)
	}
	return within
}

func (c *clerk) enterValue(selector, event, value string) {
	c.t.Helper()
	c.await(`(e => (e.value = %q, e.value && e.dispatchEvent(new Event(%q))))($(%q))`, value, event, selector)
}

func (c *clerk) submit(texts ...string) {
	c.t.Helper()
	c.act("main", "assign", "已向银行核实")
	c.await(`!$("[aria-pressed=true]")`)
	c.approve(texts...)
}

func (c *clerk) unfold() {
	c.t.Helper()
	c.await(`$("#money-more").open = true`)
}

// confirmCopyUnpaid cancels the assumed order that a return leaves after a copy.
func (c *clerk) confirmCopyUnpaid(reference string) {
	c.t.Helper()
	c.see("#step-review", "确认副本未付")
	c.click("#cancel-" + reference + "-0")
	c.submit("批准即确认付款清单的副本均未支付")
}

// undo reverses the first row that has a text.
func (c *clerk) undo(text string) {
	c.t.Helper()
	c.unfold()
	c.await(`[...document.querySelectorAll("[data-act=reverse]:enabled")].find(e => `+
		`e.closest("tr").innerText.includes(%q) && !e.click())`, text)
	c.fillForm("dialog", "有误")
	c.approve()
}

// wantList downloads the next payment list. An empty total means that there is none.
func (c *clerk) wantList(total string, isCopy bool) {
	c.t.Helper()
	c.await(`window.savedAs = "", URL.createObjectURL = file => { window.saved = file; return "#/money" }`)
	c.await(`HTMLAnchorElement.prototype.click = function () { window.savedAs = this.download }`)
	c.click("#instruct")
	c.await(`$("#instruct:enabled")`)
	c.await(`$("#instruct").dispatchEvent(new MouseEvent("click", {detail: 2})) && $("#instruct:enabled")`)
	if isCopy {
		c.await(`$("#copy") && savedAs == ""`)
		c.click("#copy")
	}
	defer c.checkWords()
	if total == "" {
		c.see("#step-list", "未生成文件")
		return
	}
	c.await(`/^payments-\d+-\d+(-COPY)?\.xlsx$/.test(savedAs) && (await saved.text()).includes("sheet1.xml")`)
	c.await(`savedAs.includes("COPY") == %t`, isCopy)
	c.see("#step-list", "合计 ¥"+total, map[bool]string{true: "副本：", false: "清单编号"}[isCopy])
}

// TestBankStatementInBrowser: two operators settle two months on the Money page alone, from an
// account that has other business too. The payment lists order each amount once, and again only after its return.
func TestBankStatementInBrowser(t *testing.T) {
	t.Parallel()
	const debit, credit, markup, bureau = "甲类", "贷", "<marquee>B4</marquee>", "7700000000000001"
	c := startClerk(t)
	january, february, payee := c.january.Reference, c.february.Reference, topology.BankAccount(c.january.Peer).Number
	c.see("#step-review", "本区应付（1 笔）", "¥160.00", "其他月份应付（1 笔）", "¥80.00", "下一步：请下载付款清单，并按清单支付 ¥240.00")
	c.await(`!$("main .empty") && !$("main").innerText.includes("往来余额")`)
	c.takePictures("money-start")

	t.Log("an unrelated debit to the payee needs no approval, and blocks nothing")
	c.book(debit, "987654.32", "B1", payee, "异地就医清算")
	c.uploadStatement(c.statement)
	c.see("#step-upload", debit)
	c.checkWords()
	c.takePictures("money-question")
	c.click("#wrong-file")
	c.await(`!$("#answers") && !$("#statement").value`)
	c.uploadStatement(c.statement)
	c.see("#step-upload", debit)
	c.await(`!![...document.querySelectorAll("#answers button")].find(e => /借|支出|debit/.test(e.innerText) && !e.click())`)
	c.see("#step-upload", "已完成", "与清算无关 1 笔")
	c.wantList("240.00", false)
	c.refuseWrongFiles()
	c.wantList("240.00", true)

	t.Log("the finance bureau's funding is no return, and one entry pays two months")
	c.book(credit, "80.00", "B2", bureau, "财政拨款 "+january)
	c.book(debit, "240.00", "B3", payee, january+" "+february)
	c.book(debit, "5.00", markup, bureau, "")
	c.enterValue("[name=keep]", "input", "5")
	c.uploadStatement(c.statement) // the browser remembers the answer
	c.await(`$("#match:disabled") && $("#step-upload").innerText.includes("已提请复核")`)
	c.approve("新增 3 笔")
	c.await(`$("#match:enabled") && !$("#step-upload").innerText.includes("已提请复核")`)
	c.await(`$(".decision") && !$("[aria-pressed=true], [data-act=assign]:enabled, marquee")`)
	c.decide("B2", "other")
	c.decide(markup, "other")
	amount := c.decide("B3", "payment", january, february) + "input"
	c.enterValue(amount, "input", "80.00")
	c.see(".decision select", "整份付款清单")
	c.do(chromedp.Reload())
	c.await(`$(%q)?.value == "80.00"`, amount)
	c.refresh()
	c.takePictures("money-open")
	c.submit(january, february, bureau)
	c.see("#step-review", "下一步：请等待收款方确认", "途中扣费")
	c.unfold()
	c.see("main", "清算中心：北京", "副本 1 份", "已匹配的银行流水", "已付，待收款方确认", "其他业务", "往来余额")
	c.await(`!$(".decision") && !$("main").innerText.includes("撤回确认")`)
	c.wantList("", false)

	t.Log("a download without serial numbers has nothing new")
	c.uploadStatement(fmt.Sprintf("交易日期,支出,收入,余额,对方账号,摘要\n%[1]s,,80.00,1080.00,%[2]s,财政拨款 %[4]s\n"+
		"%[1]s,240.00,,840.00,%[3]s,%[4]s %[5]s\n%[1]s,5.00,,835.00,%[2]s,\n", c.today, bureau, payee, january, february))
	c.see("#step-upload", "没有新的内容", "此前已匹配 3 笔")

	t.Log("one return has no reference, and is first taken for other business; another lacks a fee")
	c.book(credit, "80.00", "B5", payee, "退汇 户名不符")
	c.book(credit, "155.00", "B6", payee, "退汇 "+february)
	c.uploadStatement(c.statement)
	c.approve("新增 2 笔")
	c.wantList("", false)
	c.see("main", "银行注明“退汇”", "来自福州的账户 "+payee, "退回：如 "+january+"-1")
	c.see(c.decide("B5", "other"), "请先向银行核实")
	c.enterValue(c.decide("B6", "return", february+"-1")+"input", "input", "5.00")
	c.takePictures("money-return")
	c.submit(payee, "¥5.00")
	c.wantList("", false)
	c.takePictures("money-copy")
	c.confirmCopyUnpaid(february)
	c.wantList("160.00", false)
	c.undo("B5")
	c.decide("B5", "return", january+"-1")
	c.submit(january)
	c.confirmCopyUnpaid(january)
	c.wantList("80.00", false)
	c.see("#step-list", february)

	c.see("#step-review", "如清单在交给银行之前丢失", "取消该指令")
	c.cancelAndUndo()
	c.decideAfterRepayment()
	c.click("#forget")
	c.uploadStatement(c.statement)
	c.await(`$("#answers")`)
}

// refuseWrongFiles uploads the list that was downloaded last, the page's export, and files that are no table.
func (c *clerk) refuseWrongFiles() {
	c.t.Helper()
	uploadSaved := func() {
		c.await(`(files => (files.items.add(new File([saved], "bank.xlsx")), $("#statement").files = files.files))` +
			`(new DataTransfer())`)
		c.click("#match")
		c.await(`$("#step-upload .note.down")?.innerText.startsWith("这是网关导出的文件") && !$("#answers")`)
	}
	uploadOther := func(text string) {
		c.uploadStatement(text)
		c.await(`$("#step-upload .note.down")?.innerText.startsWith("这不是银行对账单：请选择") && !$("#answers")`)
	}
	uploadSaved()
	c.takePictures("money-wrong-file")
	uploadOther("")
	c.click("#export")
	uploadSaved()
	uploadOther("%PDF-1.7")
}

// cancelAndUndo cancels both new orders and restores one. It then withdraws a confirmation by hand.
func (c *clerk) cancelAndUndo() {
	x := c.january
	c.unfold()
	c.click("#cancel-" + x.Reference + "-2")
	c.click("#cancel-" + c.february.Reference + "-2")
	c.submit("确认副本未付")
	c.undo(x.Reference + "-2")
	c.wantList("160.00", false)

	c.n.runGateway("li", "clearing", "confirm", x.Round, "--peer", x.Peer, "--amount", x.Amount, "--reference", "B7")
	c.n.postCorrections("li", topology.People()[2], 1) // the Money page must not show this request
	c.refresh()
	c.approve()
	c.takePicture("money-orders")
	c.undo("撤回确认")
	c.wantList("240.00", true)
}

// decideAfterRepayment uploads a statement with two equal fees under one serial number and a month's total. It also has
// a debit of a transfer with canceled orders, and a return from an unknown account.
func (c *clerk) decideAfterRepayment() {
	x := c.february
	c.uploadStatement(fmt.Sprintf("记账日期,支出,收入,流水号,对方账号,摘要\n%[1]s,1.50,,B8,,手续费\n%[1]s,1.50,,B8,,手续费\n"+
		"%[1]s,160.00,,B9,,%[2]s\n%[1]s,,33.00,B10,7700000000000002,退汇\n本月累计,163.00,33.00,,,\n", c.today, x.Reference))
	c.approve("共 4 笔流水：新增 2 笔", "B10")
	options := c.decide("B9", "payment") + "select"
	c.await(`(orders => orders.length > 2 && /^未付的指令.*-3$/.test(orders[0]) && orders.slice(1).every(o => `+
		`o.startsWith("已取消的指令")))([...$(%q).options].map(o => o.text).filter(o => o.includes(%q)))`, options, x.Reference+"-")
	c.takePictures("money-repaid")
	c.enterValue(options, "change", x.Reference+"-3")
	c.decide("B10", "other")
	c.submit("B9", "B10")
	c.await(`!$("main").innerText.includes("指令超额")`)

	c.t.Log("the bank has deducted a fee from that payment")
	c.unfold()
	c.click("#arrived-" + x.Reference + "-3")
	c.await(`$("[name=arrived]") && !$("[data-act=assign]:enabled")`)
	c.enterValue("[name=arrived]", "input", "158.00")
	c.takePictures("money-fee")
	c.submit("¥2.00 记为银行手续费")
	c.wantList("2.00", false)
}
