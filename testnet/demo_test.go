//go:build integration && unix

package main_test

import (
	"bufio"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"gongji/internal/freeport"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// TestDemoInBrowser follows a newcomer: the closing block, then the demo page from binding to reversal, with a lost
// response, a stopped node and a stopped region, and finally the invariant check.
func TestDemoInBrowser(t *testing.T) {
	t.Parallel()
	const markup = `<img src="x"><b>&amp;`
	dir := filepath.Join(t.TempDir(), "net")
	output := startNarrating(t, dir)
	b := startBrowser(t)
	address := tryClosingBlock(b, output)

	t.Log("the son binds his mother in three steps; a name with markup stays text")
	b.open(address)
	b.see(".account", "¥6,036.86")
	b.takeDemoPictures("start")
	b.click("#bind")
	b.typeInto("relative-name", markup)
	b.takeDemoPictures("bind")
	b.typeInto("relative-id", "310101194912292451")
	b.click("#bind-1 .primary")
	b.see("#phone .note.down", "身份证号无效")
	b.typeInto("relative-id", "３１０１０１ 19491229 245x")
	b.click("#bind-1 .primary")
	b.click("#bind-2 .primary")
	b.see("#bind-3", markup, "自愿授权")
	b.click("#bind-3 .primary")
	b.see("#phone .note.down", "查无此人")
	b.click("#back")
	b.click("#back")
	b.typeInto("relative-name", "梁静")
	b.finishBinding("virtual_limit")

	t.Log("a double click and a lost response top up once")
	b.click("#top-up-now")
	b.await(`$("#top-up input").value >= 2 * 360`) // the README's steps pay the prefilled bill twice
	b.typeInto("top-up", "abc")
	b.click("#top-up .primary")
	b.see("#phone .note.down", "金额无效")
	b.typeInto("top-up", "３００")
	b.loseResponses("/top-ups", 1)
	b.await(`$("#top-up .primary").click() || $("#top-up .primary").click() || true`)
	b.see(".result", "已追加 ¥300.00")
	b.await(`$("#finish").dispatchEvent(new MouseEvent("click", {detail: 2, bubbles: true})) && $(".result")`)
	b.click("#phone-calls")
	b.see("dialog .call", "/top-ups", `"request_id"`, "无响应", "Idempotent-Replay", `"status": "done"`)
	b.takeDemoPictures("calls")
	b.click("#close")
	b.click("#finish")
	b.see("#phone .left", "¥300.00")
	b.click("#limits-0")
	b.typeInto("per_payment_limit", "100")
	b.click("#limits .primary")
	b.see("#phone .minor", "¥100.00")

	t.Log("the daughter binds her too, and the mother changes the order")
	b.click("#owner-1")
	b.click("#bind")
	b.finishBinding("balance")
	b.click("#finish")
	b.click("#limits-0")
	b.typeInto("per_payment_limit", "200")
	b.click("#limits .primary")
	b.see("#phone .minor", "¥200.00")
	b.click("#owner-2")
	b.click("#first-1")
	b.see("#phone .card", "1. 梁** · 福州")

	t.Log("a bill is split over both payers and cash, also if the page is reloaded while its outcome is unknown")
	b.loseResponses("/v1/payments/settle", 1000)
	b.click("#bill .primary")
	b.see("#receipt[data-result=pending]", "正在重试", "请勿收款")
	b.see(".share.cash", "—")
	b.takeDemoPictures("pending")
	b.open(address)
	b.awaitBill("paid", "captured")
	b.see(".share.payer-0", "福州", "¥200.00", "单笔限额")
	b.see(".share.payer-1", "北京", "¥100.00")
	b.see(".relatives", "¥300.00")
	b.see(".share.cash", "应付现金", "¥60.00")
	b.see("#phone .left", "¥200.00")
	b.awaitMessages(".good[data-kind=hold_request]", 2)
	b.awaitMessages(".good[data-kind=outcome]", 2)
	b.takeDemoPictures("paid")

	t.Log("a refund returns to the last payer, and its reason stays text")
	b.click("#refund")
	b.typeInto("reason", markup)
	b.click("#refund-form .primary")
	b.see(".refund", markup, "¥50.00", "已完成")
	b.see(".kept", "退费后家庭共济实付", "¥250.00")
	b.await(`!$("main img")`)
	b.awaitMessages(".good[data-kind=refund_answer]", 1)
	b.see("#phone .left", "¥250.00")
	b.click("#tab-statement")
	b.see(".rows", "上海示例第一医院", "¥100.00", "已退费 ¥50.00", "追加额度")
	b.await(`$(".rows").children.length == 2`)
	b.takeDemoPictures("refunded")

	t.Log("without the visit region's leader, a bill is held and given up")
	b.click(`#region-310000 [data-role=leader] button`)
	b.await(`$("#region-310000 li.down")`)
	b.click("#new-bill")
	b.click("#hold")
	b.awaitBill("pending", "held")
	b.click("#give-up")
	b.see(".share.cash", "应付现金", "¥360.00")
	b.awaitBill("reversed", "released")
	b.awaitMessages(".good[data-kind=release]", 2)
	b.click("#region-310000 li.down button")

	t.Log("a bill is paid while its capture waits for a stopped region, which completes it later")
	b.click("#new-bill")
	b.click("#hold")
	b.awaitBill("pending", "held")
	b.click("#switch-110000")
	b.await(`document.querySelectorAll("#region-110000.down li.down").length == 3`)
	b.click("#settle")
	b.awaitBill("paid", "capturing")
	b.awaitMessages(".warn[data-kind=capture]", 1)
	b.takeDemoPictures("outage")
	b.click("#switch-110000")
	b.awaitBill("paid", "captured")
	b.awaitMessages(".good[data-kind=capture]", 2)
	b.click("#tab-home")
	b.see("#phone .left", "¥150.00")

	cancelAndDecline(b)

	t.Log("unbinding returns the rest, and the invariants hold")
	b.see("#phone .left", "¥250.00")
	b.click("#unbind-0")
	b.click("#unbind .primary")
	b.see(".account", "¥5,986.86", "¥0.00")
	b.click("#check")
	b.see(".check", "十一项检查全部通过")
	if out, err := runTestnet(t, "check", "--data", dir); err != nil || out != allOK {
		t.Errorf("%v\n%s", err, out)
	}
}

// cancelAndDecline cancels the paid bill that the page shows, and settles one that the gateway rejects.
func cancelAndDecline(b *browser) {
	b.t.Helper()
	b.t.Log("a canceled bill is refunded, also if the page is reloaded meanwhile")
	b.loseResponses("/v1/payments/reverse", 1000)
	b.click("#cancel")
	b.see("#receipt[data-result=pending]", "正在冲正")
	b.do(chromedp.Reload())
	b.awaitBill("reversed", "captured")
	b.see(".relatives", "¥0.00")
	b.see(".share.cash", "应退现金", "¥60.00")
	b.see(".refund", "¥300.00", "已完成")
	b.takeDemoPictures("canceled")

	b.t.Log("a rejected bill is due in cash")
	b.click("#new-bill")
	b.typeInto("patient-name", "梁安")
	b.click("#bill .primary")
	b.see("#receipt[data-result=not_paid] .share.cash", "应付现金", "¥360.00")
}

// TestDemoRestartsNodeProcesses stops every node of a resumed testnet through the demo server. The data folder stays
// protected meanwhile, and a check waits for the nodes.
func TestDemoRestartsNodeProcesses(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "net")
	args := []string{"--processes", "--base-port", strconv.Itoa(freeport.Base(t)), "--load-accounts", "3"}
	startTestnet(t, dir, args...).interruptTestnet(t)
	r := startTestnet(t, dir, args...)
	address := r.readSession(t).Demo
	switchAll := func(action string) {
		for _, region := range topology.Regions() {
			response, err := http.Post(address+"/demo/"+action+"/"+region.Code, "", nil)
			must(t, err)
			must(t, response.Body.Close())
		}
	}
	switchAll("stop")
	retryStep(t, func() error {
		for _, region := range r.readSession(t).Regions {
			if slices.ContainsFunc(region.Nodes, func(n topology.SessionNode) bool { return n.PID != 0 }) {
				return fmt.Errorf("a node of %s still runs", region.Code)
			}
		}
		return nil
	})
	if err := runner.CheckNotRunning(t.Context(), dir); !errors.Is(err, runner.ErrRunning) {
		t.Errorf("a second start could empty the folder: %v", err)
	}
	path := programs.Testnet(t)
	var out strings.Builder
	check := exec.CommandContext(t.Context(), path, "check", "--data", dir)
	check.Stdout = &out
	notes, err := check.StderrPipe()
	must(t, errors.Join(err, check.Start()))
	note, _ := bufio.NewReader(notes).ReadString('\n')
	switchAll("start")
	if err = check.Wait(); err != nil || out.String() != allOK || !strings.Contains(note, "Waiting") {
		t.Errorf("%v\n%s%s", err, note, &out)
	}
	r.interruptTestnet(t)
}

// startNarrating starts a testnet in Chinese, and returns its output up to the end of the closing block.
func startNarrating(t *testing.T, dir string) string {
	t.Helper()
	path := programs.Testnet(t)
	cmd := exec.Command(path, "--lang", "zh", "--data", dir, "--base-port", strconv.Itoa(freeport.Base(t)),
		"--load-accounts", "30")
	cmd.Stderr = t.Output()
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { must(t, errors.Join(cmd.Process.Signal(os.Interrupt), cmd.Wait())) })
	var text strings.Builder
	for lines := bufio.NewScanner(out); lines.Scan() && !strings.Contains(lines.Text(), "Ctrl-C"); {
		text.WriteString(lines.Text() + "\n")
	}
	narration, _, found := strings.Cut(text.String(), "session: ")
	narration = regexp.MustCompile(`.*evidence.*`).ReplaceAllString(narration, "") // the gateway's command and its output
	if english := regexp.MustCompile(`[a-z]+ [a-z]+ [a-z]+`).FindString(narration); !found || english != "" {
		t.Fatalf("the narration is incomplete, or %q is not translated:\n%s", english, &text)
	}
	return text.String()
}

// tryClosingBlock runs each suggested command and opens each address. It returns the address of the demo page.
func tryClosingBlock(b *browser, output string) string {
	t := b.t
	_, block, _ := strings.Cut(output, "session: ")
	path := programs.Testnet(t)
	commands := regexp.MustCompile(`(?m)^  ((?:curl|go run) .*)`).FindAllStringSubmatch(block, -1)
	results := []string{`"hotline"`, `"status":"captured"`, "I-10", "笔支付"}
	addresses := regexp.MustCompile(`(?m)^  \p{Han}\S* +(http\S+)`).FindAllStringSubmatch(block, -1)
	if len(commands) != len(results) || len(addresses) != 5 {
		t.Fatalf("the closing block is incomplete:\n%s", block)
	}
	for i, command := range commands {
		out, err := exec.Command("bash", "-c", strings.Replace(command[1], "go run ./testnet", path, 1)).CombinedOutput()
		if err != nil || !strings.Contains(string(out), results[i]) {
			t.Errorf("%s: %v\n%s", command[1], err, out)
		}
	}
	for i, region := range topology.Regions() {
		b.open(addresses[1+i][1])
		b.await(`$("main#now") && document.body.innerText.includes(%q)`, region.NameZH)
	}
	b.open(addresses[4][1])
	b.see("body", "/v1/payments")
	return addresses[0][1]
}

// typeInto replaces the text of a field, as typing does.
func (b *browser) typeInto(name, value string) {
	b.t.Helper()
	b.await(`Object.assign($("[name=%s]"), {value: %q}).dispatchEvent(new Event("input", {bubbles: true}))`, name, value)
}

func (b *browser) finishBinding(funding string) {
	b.t.Helper()
	b.click("#bind-1 .primary")
	b.typeInto("funding", funding)
	b.click("#bind-2 .primary")
	b.click("#bind-3 .primary")
	b.see(".result", "绑定成功")
}

// loseResponses lets the next requests for a path reach the gateway, but discards their responses.
func (b *browser) loseResponses(path string, count int) {
	b.t.Helper()
	b.await(`window.fetch = ((send, left) => async (url, options) => {
		const response = await send(url, options);
		if (url.endsWith(%q) && left-- > 0) throw new TypeError("lost");
		return response;
	})(fetch, %d)`, path, count)
}

// awaitBill waits until the receipt shows a result, and a payment with a status.
func (b *browser) awaitBill(result, status string) {
	b.t.Helper()
	b.await(`$("#receipt[data-result=%s][data-status=%s]") && $("#cashier fieldset:enabled")`, result, status)
}

// awaitMessages waits until messages of a kind are shown for so many pairs of regions. A message may be repeated.
func (b *browser) awaitMessages(selector string, count int) {
	b.t.Helper()
	b.await(`new Set([...document.querySelectorAll(".message%s b .unseen")].map((e) => e.textContent)).size == %d`,
		selector, count)
}

// takeDemoPictures saves the page in both languages at both widths.
func (b *browser) takeDemoPictures(name string) {
	b.t.Helper()
	b.await(`document.getAnimations().length == 0`)
	for _, width := range []int64{390, 1280} {
		b.do(chromedp.EmulateViewport(width, 800))
		for _, language := range []string{"zh", "en"} {
			b.takePicture(fmt.Sprintf("demo-%s-%s-%d", name, language, width))
			b.click("#language")
		}
	}
}
