//go:build integration && unix

package main_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"gongji/gateway/client"
	gateway "gongji/gateway/command"
	"gongji/testnet/topology"
)

// startProxy serves each node's admin API below /admin/ID and its platform API below /api/ID, and nothing else.
func startProxy(t *testing.T, session topology.Session) string {
	t.Helper()
	mux := http.NewServeMux()
	for _, region := range session.Regions {
		for _, node := range region.Nodes {
			for prefix, address := range map[string]string{"/admin/" + node.ID: node.Admin, "/api/" + node.ID: node.API} {
				target, err := url.Parse(address)
				must(t, err)
				mux.Handle(prefix+"/", http.StripPrefix(prefix, httputil.NewSingleHostReverseProxy(target)))
			}
		}
	}
	server := httptest.NewServer(mux)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	return server.URL
}

// TestRunbooksBehindProxyInBrowser: an operator who reads Chinese follows three problems to their runbooks,
// through a reverse proxy with a path prefix.
func TestRunbooksBehindProxyInBrowser(t *testing.T) {
	t.Parallel()
	n := startNight(t)
	proxy := startProxy(t, n.session)
	n.desk.Admin = proxy + "/admin/" + n.desk.ID
	family := topology.People()
	n.pay(topology.Pair{Payer: family[2], Beneficiary: family[0], Visit: "310000"}, func(q *client.PaymentRequest) {
		q.Confirm = client.ConfirmAuto
	})
	n.kill["310000-1"]()
	n.admitStaff()
	b := startBrowser(t)
	checkManualWithoutSession(b, n.desk.Admin)
	checkManualSearch(b, n.desk.Admin)
	checkLabelsAreExplained(b, n.desk.Admin)
	checkAPIManual(b, proxy+"/api/"+n.desk.ID)

	t.Log("a session belongs to one prefix")
	n.enter(b, "li")
	b.do(chromedp.Navigate(proxy + "/admin/" + n.listOthers()[0] + "/console"))
	b.await(`$("#door") && location.pathname.endsWith("/console/")`)
	b.do(chromedp.Navigate(n.desk.Admin + "/console/#/cluster"))
	b.see(".settings small", "li")
	b.await(`$("#node-%[1]s a").href == "%[2]s/admin/%[1]s/console/#/cluster"`, n.listOthers()[0], proxy)

	t.Log("a silent peer has a contact and a runbook")
	const contact = "测试值班室 000-00310000"
	b.visit("now")
	b.see("[data-trouble=peer_away] .contact", contact)
	b.takePictures("contact")
	b.click("[data-trouble=peer_away] .runbook")
	b.see(".prose[lang=zh-CN]", "GongjiPeerUnreachable", "gateway links list")
	b.takePictures("runbook")
	if out := n.watchOnce("li"); !strings.Contains(out, contact) {
		t.Errorf("gateway watch does not show the contact:\n%s", out)
	}

	checkFindingIsFound(b)

	t.Log("buttons say why they are disabled")
	b.visit("neighbours")
	b.act("#region-310000", "pause", "对方停机")
	b.act("#region-310000", "reopen", "对方已恢复")
	b.visit("work")
	b.see(".guarded:has([data-act=approve]:disabled)", "须由另一人批准")
	b.await(`$("[data-act=reject]:enabled") && $(".covered .runbook").hash.endsWith("operators.md&at=dual-control")`)
	b.takePictures("own-request")
	n.enter(b, "zhao")
	b.visit("neighbours")
	b.see(".guarded:has([data-act=pause]:disabled)", "仅限操作员")
	b.takePictures("role")

	t.Log("runbooks open while nodes are down, and without a leader")
	n.enter(b, "li")
	for i, problem := range [][2]string{{"node_away", "GongjiNodeDown"}, {"no_leader", "GongjiNoLeader"}} {
		n.kill[n.listOthers()[i]]()
		b.visit("now")
		b.click("[data-trouble=" + problem[0] + "] .runbook")
		b.see(".prose[lang=zh-CN] h2", problem[1])
	}
	b.visit("neighbours")
	b.see(".guarded:has([data-act=pause]:disabled)", "没有主节点")
	b.visit("cluster")
	b.await(`$("[data-act=drain]:enabled")`)
	b.takePictures("cluster-without-leader")
}

func checkManualWithoutSession(b *browser, admin string) {
	b.t.Helper()
	b.open(admin + "/")
	b.see("#door", "gateway console --admin "+admin)
	b.takePictures("door")
	b.click(`#door a[href="#/manual"]`)
	b.see("#manual", "GongjiDiskFills")
	b.takePictures("manual")
	b.searchManual("[FIRING:1] GongjiPeerUnreachable <b>")
	b.click(`#results a[href$="peer-unreachable.md"]`)
	b.click(`.prose a[href*="README.md&at="]`)
	const atHeading = `$(".prose")?.lang == %q && ` +
		`Math.abs($("[data-anchor=health-endpoints]").getBoundingClientRect().top) < 40`
	for _, language := range []string{"zh-CN", "en"} {
		b.await(atHeading, language)
		b.click("#language")
	}
	b.await(atHeading, "zh-CN")
	b.open(admin + "/console/#/manual?page=reference/errors.md")
	b.see(".prose", "region_recovering")
	b.takePictures("manual-reference")
	b.open(admin + "/console/#/manual?page=adr/0011-directory.md")
	b.see("#manual .note", "没有中文版")
	b.open(admin + "/console/#/manual?page=operations/console.md")
	b.await(`$(".prose img")?.naturalWidth > 0`)
	b.takePictures("manual-page")
}

func checkAPIManual(b *browser, api string) {
	b.t.Helper()
	for language, word := range map[string]string{"en": "confirm payment", "zh": "确认扣款"} {
		for name, width := range map[string]int64{"": 1280, "-phone": 390} {
			b.do(chromedp.EmulateViewport(width, 800))
			b.open(api + "/docs?lang=" + language)
			b.await(`$(".address").innerText == %q`, api)
			b.takeWindowPicture("docs-" + language + name)
			b.await(`($("#search").value = %q) && $("#search").dispatchEvent(new Event("input"))`, word)
			b.await(`$("#results a[href='#confirmPayment']").checkVisibility()`)
			b.takeWindowPicture("docs-search-" + language + name)
			b.click("#results a[href='#confirmPayment']")
			b.await(`$("#language").hash == "#confirmPayment" && $("nav").checkVisibility() == %t`, name == "")
		}
	}
	b.do(chromedp.EmulateViewport(1280, 800))
}

// takeWindowPicture is takePicture for a page that is too long for one picture.
func (b *browser) takeWindowPicture(name string) {
	b.t.Helper()
	b.await(`document.documentElement.scrollWidth <= innerWidth`)
	picture, err := runAction(b, chromedp.CaptureScreenshot())
	must(b.t, err)
	must(b.t, os.WriteFile(filepath.Join(b.pictures, name+".png"), picture, 0o644))
}

// watchOnce returns the output of gateway watch --once, which fails while a peer is down.
func (n *night) watchOnce(who string) string {
	n.t.Helper()
	var out strings.Builder
	p := gateway.Program{Stdout: &out, Stderr: &out}
	args := []string{"watch", "--once", "--admin", n.desk.Admin, "--session", filepath.Join(n.staff, who+".session")}
	if err := p.Run(n.t.Context(), args); !errors.Is(err, gateway.ErrRefused) {
		n.t.Errorf("gateway watch returned %v", err)
	}
	return out.String()
}
