//go:build integration && unix

package main_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"gongji/gateway/client"
	gateway "gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/internal/freeport"
	"gongji/testnet/broker"
	"gongji/testnet/poll"
	"gongji/testnet/sandbox"
	"gongji/testnet/topology"
)

// TestConsoleInBrowser: a night at Beijing's console. Shanghai dies with a payment open; the 35 s until
// its hold is in doubt are used for all else.
func TestConsoleInBrowser(t *testing.T) {
	t.Parallel()
	const markup = `=1+1<img src="x">`
	n := startNight(t)
	family := topology.People()
	mother, aunt, son, child := family[0], family[1], family[2], family[3]
	stuck := n.pay(topology.Pair{Payer: son, Beneficiary: mother, Visit: "310000"}, func(q *client.PaymentRequest) {
		q.DecideWithinSeconds = new(5)
	})
	n.kill["310000-1"]()
	n.pay(topology.Pair{Payer: aunt, Beneficiary: child, Visit: "110000"}, func(q *client.PaymentRequest) {
		q.Confirm = client.ConfirmAuto
	})
	n.admitStaff()
	b := startBrowser(t)

	t.Log("the way in, and the language")
	b.open(n.desk.Admin)
	b.see("#door", "gateway console --admin "+n.desk.Admin)
	b.takePicture("login")
	n.enter(b, "li")
	b.await(`location.hash == "#/now" && !document.cookie`)
	b.click("#language")
	b.await(`document.documentElement.lang == "en" && $("h1").innerText == "Overview"`)
	b.click("#language")

	t.Log("a complaint takes two steps: open the page, send the form")
	b.findPayment(child.IDNumber, "投诉 17", "已从共济人")
	b.see(".case h2", "已支付 · 家庭共济支付 ¥80.00 · 应付现金 ¥0.00")
	b.see(".case .money", "¥80.00 已扣款")
	b.await(`getComputedStyle($(".case td:last-child")).textAlign == "right"`)
	b.await(`(await import("./words.js")).formatMoney("-1659.50") == "-¥1,659.50"`)
	b.see(".case .note", "未登记通知地址")
	b.await(`!(location.href + $(".case").innerText).includes(%q) && location.hash.includes("payment=p-")`, child.IDNumber)
	b.takePictures("find")
	b.checkExport("80.00")
	b.click("#persons")
	b.see(".case", child.IDNumber)

	t.Log("a killed node goes red, comes back unfit, and is repaired")
	b.visit("cluster")
	victim := n.listOthers()[0]
	n.kill[victim]()
	b.await(`$("#node-%s.down")`, victim)
	b.see("#node-"+n.desk.ID, "请勿重启")
	b.see("#node-"+n.desk.ID, "单个根密钥", "暂无估算")
	b.takePictures("cluster")
	b.checkExport("无响应")
	must(t, os.Chmod(n.layout.Config(victim), 0o666))
	n.startNode(victim)
	b.see("#node-"+victim+".warn", "未通过健康检查（files）")
	b.takePicture("cluster-unfit")
	b.visit("now")
	b.see("main", "未通过健康检查（files）")
	b.takePicture("now-unfit")
	b.visit("cluster")
	must(t, os.Chmod(n.layout.Config(victim), 0o600))
	b.see("#node-"+victim+".good", "未正常停止")
	b.see("#node-"+n.desk.ID, "可以重启")

	t.Log("it is them; the pair is closed, and the reason stays text")
	b.visit("now")
	b.see(".hero", "上海")
	b.takePictures("now")
	b.checkExport("致电")
	b.visit("neighbours")
	b.see("#region-310000.down", "对方")
	b.await(`$("#region-350100 canvas")`)
	b.takePictures("neighbours")
	b.checkExport(" ms")
	b.act("#region-310000", "pause", markup)
	b.see(`[data-trouble="pair_paused"]`, markup)
	for page, text := range map[string]string{"money": "80.00", "ends": "成员目录"} {
		b.visit(page)
		b.await(`$("main").textContent.includes(%q)`, text)
		b.takePictures(page)
		b.checkExport(text)
	}
	b.visit("money") // totals that a limit has cut are not exported.
	b.await(`((await import(new URL("state.js", $("script[type=module]").src))).state.overview.held_cut = true) &&
		!(window.saved = null) && !$("#export").click() && !saved && $("main").textContent.includes("未导出")`)
	n.enter(b, "zhao")
	b.visit("audit")
	b.see("table", markup, "投诉 17")
	b.checkExport(`"'=1+1<img src=""x"">"`)
	b.await(`$("[name=operator]").value = "li"`)
	b.click("main .primary")
	b.await(`$("table")?.innerText.includes("zhao") === false`)
	b.takePictures("audit")

	t.Log("a sent address opens in a second tab; a logout there ends both")
	tab, closeTab := chromedp.NewContext(b.tab, chromedp.WithNewWindow(true))
	must(t, chromedp.Do(tab))
	second := &browser{t: t, tab: tab}
	second.open(n.desk.Admin + "/console/#/find?payment=" + stuck)
	second.await(`$("[name=word]")?.value == %q && !$(".case")`, stuck)
	second.click("#logout")
	second.await(`$("#door")`)
	closeTab()
	b.await(`$("#door")`)

	t.Log("the console's own node is drained, then killed")
	n.enter(b, "li")
	b.visit("cluster")
	b.click("[data-act=drain]")
	b.takePicture("act")
	b.do(chromedp.KeyEvent("\x1b"))
	b.await(`!$("dialog")`)
	b.act("main", "drain", "维护")
	b.act("main", "undrain", "维护结束")
	n.kill[n.desk.ID]()
	b.see("main.old [role=alert]", n.listOthers()...)
	b.takePicture("old")
	n.startNode(n.desk.ID)
	b.see("#node-"+n.desk.ID+".good", "未正常停止")

	t.Log("the stuck payment is found by the mother's number, and two persons release it")
	b.visit("work")
	b.await(`$("[data-act=force_release]")`)
	b.findPayment(mother.IDNumber, "投诉 18", stuck)
	b.see(".case .owner", "上海")
	b.takePicture("find-stuck")
	b.act(".case", "force_release", "上海书面确认")
	n.enter(b, "wang")
	b.visit("work")
	b.see("main", "上海书面确认")
	b.takePictures("work")
	b.checkExport("存疑")
	b.act("main", "approve", "已核对")
	b.see("main", "没有此类业务")

	t.Log("the second person reads a summary of 100 entries")
	n.postCorrections("li", son, 100)
	b.see("main", "100 笔，合计 ¥5050.00", "另有 95 项", "无法删除")
	b.takePictures("work-entries")
	b.takeDialogPictures("approve", "approve")
	b.click("[data-act=approve]")
	b.see("dialog .summary", "¥100.00 更正增加，流水号 C-100", "其余 95 项", "无法删除")
	b.see("dialog .summary", "十二月<b>明细</b>", "窗口", "×100")
	b.await(`!$("dialog").textContent.includes('{"')`)
	b.fillForm("dialog", "已核对")
	b.see("main", "已登记 100 笔")

	t.Log("the console opens without a leader")
	for _, id := range n.listOthers() {
		n.kill[id]()
	}
	n.enter(b, "li")
	b.see(".hero.down", "没有主节点")
	b.click("#theme")
	b.takePicture("now-without-leader")
}

// TestShortfallInBrowser: after the sandbox's shortfall, neither region's first page is green until the money
// is settled. Resolving the alarm is not enough.
func TestShortfallInBrowser(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	startTestnet(t, dir, "--sandbox", "--load-accounts=3", "--base-port", strconv.Itoa(freeport.Base(t)))
	session, err := topology.ReadSession(dir)
	must(t, err)
	people := sandbox.People()
	at := slices.IndexFunc(people, func(p topology.Person) bool { return p.Name == "沙短款" })
	q := paymentRequest(topology.Pair{Beneficiary: people[at], Payer: people[at+1], Visit: "310000"})
	q.Confirm = client.ConfirmAuto
	var paid client.Payment
	retryStep(t, func() error {
		if paid, err = newClient(t, apiAddresses(session, "310000", "")...).CreatePayment(t.Context(), q); err != nil {
			return err
		}
		if paid.Status == client.PaymentDeclined { // on a busy machine the payer's region may answer too late
			q.RequestID = client.NewRequestID()
		}
		if paid.Status != client.PaymentCaptured {
			return fmt.Errorf("the payment is %+v", paid)
		}
		return nil
	})
	b := startBrowser(t)
	partners := map[string]string{"310000": "与共济人参保地商定", sandbox.CoreRegion: "与就医地商定"}
	for region, cause := range map[string]string{"310000": "实际扣款少于", sandbox.CoreRegion: "未能从共济人账户扣除"} {
		b.open(findLeader(t, session, region).Admin)
		b.see(".hero.warn", "资金告警未处理")
		b.takePictures("now-alarm-" + region)
		b.findPayment(paid.PaymentID, "短款", "标记为已处理")
		b.takePicture("find-alarm-" + region)
		b.visit("work")
		b.see("#alarms", cause, "80.00", "gateway clearing settle h-")
		b.see("#alarms", partners[region])
		b.takePictures("work-alarm-" + region)
		b.checkExport(cause)
		b.takeDialogPictures("resolve-"+region, "resolve_alarm")
		b.click(`#alarms [data-act="resolve_alarm"]`)
		b.fillForm("dialog", "已补收现金")
		b.await(`$("dialog").innerText.includes("尚未结清") || $("dialog .primary").click()`)
		b.takePicture("resolve-refused-" + region)
		b.do(chromedp.KeyEvent("\x1b"))
		retryStep(t, func() error {
			program := gateway.Program{Stdout: io.Discard, Stderr: io.Discard}
			return program.Run(t.Context(), []string{
				"clearing", "settle", paid.Legs[0].HoldID, "--as", "paid", "--reference", "2027-1", "--reason", "paid",
				"--admin", findLeader(t, session, region).Admin,
			})
		})
		b.await(`!$("#alarms table")`)
		b.visit("now")
		b.await(`$(".hero") && !$("[data-trouble=alarms]") && !$(".hero").innerText.includes("告警")`)
	}
}

// night is a testnet in which Beijing has operators, and the other regions one node each.
type night struct {
	t       *testing.T
	plan    topology.Plan
	layout  topology.Layout
	staff   string // the folder of their keys and sessions
	session topology.Session
	desk    topology.SessionNode // whose console is used
	kill    map[string]func()    // by node
}

func startNight(t *testing.T) *night {
	t.Helper()
	n := makeNight(t, topology.Plan{})
	n.startBroker()
	n.startRegions()
	return n
}

// makeNight makes the data folder, and starts nothing.
func makeNight(t *testing.T, plan topology.Plan) *night {
	t.Helper()
	plan.BasePort, plan.LoadAccounts = freeport.Base(t), 3
	n := &night{t: t, plan: plan, layout: topology.Layout{Dir: t.TempDir()}, staff: t.TempDir(), kill: map[string]func(){}}
	must(t, topology.Make(n.layout.Dir, plan, time.Now()))
	return n
}

func (n *night) startRegions() {
	t, officers := n.t, n.writeOfficers()
	n.session = topology.NewSession(n.plan, func(string) int { return 0 })
	var all []topology.SessionNode
	for i := range n.session.Regions {
		r := &n.session.Regions[i]
		if i > 0 {
			r.Nodes = r.Nodes[:1]
		}
		for _, node := range r.Nodes {
			c, err := config.Load(n.layout.Config(node.ID))
			must(t, err)
			if c.Peers = c.Peers[:len(r.Nodes)]; i == 0 {
				c.Operators.None, c.Operators.File = false, officers
			}
			c.Timing.Election = time.Second // no election only because the browser is busy
			text, err := c.Encode()
			must(t, errors.Join(err, os.WriteFile(n.layout.Config(node.ID), text, 0o600)))
			n.startNode(node.ID)
			all = append(all, node)
		}
	}
	for _, node := range all {
		n.awaitReady(node)
	}
	n.desk = findLeader(t, n.session, "110000")
}

func (n *night) startBroker() {
	kafka := broker.New(broker.Config{Dir: n.layout.Broker(), Addr: n.plan.Brokers()[0], Topics: topology.Topics()})
	ctx, stop := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := kafka.Run(ctx); err != nil {
			n.t.Error(err)
		}
	})
	n.t.Cleanup(func() {
		stop()
		running.Wait()
	})
}

// writeOfficers enrolls the first security officers, and returns the path of their file.
func (n *night) writeOfficers() string {
	for _, name := range []string{"wrap", "word"} {
		must(n.t, os.WriteFile(filepath.Join(n.staff, name), []byte("a synthetic passphrase: "+name), 0o600))
	}
	const officer = `{"registration": %s, "role": "security_officer"}`
	path := filepath.Join(n.staff, "officers.json")
	list := fmt.Appendf(nil, `{"officers": [`+officer+`,`+officer+`]}`, n.enroll("chen"), n.enroll("zhou"))
	must(n.t, os.WriteFile(path, list, 0o600))
	return path
}

func (n *night) awaitReady(node topology.SessionNode) {
	n.t.Helper()
	retryStep(n.t, func() error {
		body, err := poll.Get(n.t.Context(), http.DefaultClient, node.API+"/readyz")
		if err != nil {
			return err
		}
		return body.Close()
	})
}

func (n *night) startNode(id string) {
	n.t.Helper()
	cmd := exec.Command(programs.Testnet(n.t), "node", "--config", n.layout.Config(id))
	_, err := cmd.StdinPipe() // the node ends with it, even if the test is killed
	must(n.t, errors.Join(err, cmd.Start()))
	n.kill[id] = sync.OnceFunc(func() { _, _ = cmd.Process.Kill(), cmd.Wait() })
	n.t.Cleanup(n.kill[id])
}

func (n *night) listOthers() []string {
	return slices.DeleteFunc([]string{"110000-1", "110000-2", "110000-3"}, func(id string) bool { return id == n.desk.ID })
}

// pay makes a grant, and a payment that gets its money.
func (n *night) pay(pair topology.Pair, change func(*client.PaymentRequest)) string {
	n.t.Helper()
	makeGrant(n.t, n.session, pair)
	at, q := newClient(n.t, apiAddresses(n.session, pair.Visit, "")...), paymentRequest(pair)
	change(&q)
	q.Bill.ID, q.VisitID = "MZ-"+pair.Visit+"-17", "JZ-0017"
	retryStep(n.t, func() error { // until the regions hear each other
		_, err := at.Quote(n.t.Context(), q)
		return err
	})
	var p client.Payment
	retryStep(n.t, func() error {
		var err error
		p, err = at.CreatePayment(n.t.Context(), q)
		good := []string{client.PaymentHeld, client.PaymentCapturing, client.PaymentCaptured}
		if err == nil && !slices.Contains(good, p.Status) {
			if p.Status != client.PaymentRequested {
				q.RequestID = client.NewRequestID()
			}
			return fmt.Errorf("the payment is %+v", p)
		}
		return err
	})
	return p.PaymentID
}

// runGateway runs a command, in somebody's session if who is not empty.
func (n *night) runGateway(who string, args ...string) string {
	n.t.Helper()
	if who != "" {
		args = append(args, "--admin", n.desk.Admin, "--session", filepath.Join(n.staff, who+".session"))
	}
	var out, diagnosis strings.Builder
	p := gateway.Program{Stdout: &out, Stderr: &diagnosis}
	if err := p.Run(n.t.Context(), args); err != nil && !errors.Is(err, gateway.ErrWaits) {
		n.t.Fatalf("%q: %v: %s", args, err, &diagnosis)
	}
	return strings.TrimSpace(out.String())
}

// postCorrections sends corrections of 1.00, 2.00 and so on, which need a second person.
func (n *night) postCorrections(who string, to topology.Person, count int) {
	n.t.Helper()
	text := []byte("十二月<b>明细</b>\n业务流水号,业务类型,证件号码,姓名,金额,原流水号,事由,来源\n")
	for i := 1; i <= count; i++ {
		text = fmt.Appendf(text, "C-%d,更正增加,%s,%s,%[1]d.00,opening,基数有误,窗口\n", i, to.IDNumber, to.Name)
	}
	path := filepath.Join(n.staff, "corrections.csv")
	must(n.t, os.WriteFile(path, text, 0o600))
	n.runGateway(who, "book", "post", path, "--ignore-column", "来源")
}

func (n *night) addFactors(name string, args ...string) []string {
	return append(args, "--name", name, "--key", filepath.Join(n.staff, name),
		"--key-passphrase-file", filepath.Join(n.staff, "wrap"), "--passphrase-file", filepath.Join(n.staff, "word"))
}

func (n *night) enroll(name string) []byte {
	n.t.Helper()
	path := filepath.Join(n.staff, name+".json")
	n.runGateway("", n.addFactors(name, "operators", "enroll", "--out", path)...)
	card, err := os.ReadFile(path)
	must(n.t, err)
	return card
}

func (n *night) admitStaff() {
	n.t.Helper()
	for _, name := range []string{"chen", "zhou"} {
		n.runGateway(name, n.addFactors(name, "login")...)
	}
	for name, role := range map[string]string{"li": "operator", "wang": "operator", "zhao": "auditor"} {
		n.enroll(name)
		out := n.runGateway("chen", "operators", "add", filepath.Join(n.staff, name+".json"), "--role", role)
		_, approval, _ := strings.Cut(out, ": gateway ")
		n.runGateway("zhou", strings.Fields(approval)...)
		n.runGateway(name, n.addFactors(name, "login")...)
	}
}

func (n *night) enter(b *browser, name string) {
	n.t.Helper()
	b.open(n.runGateway(name, "console"))
	b.see(".settings small", name)
}
