//go:build integration && linux

package runbook_test

// This file opens the console in a browser, and takes the guides' pictures of it.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/chromedp/chromedp"
)

func (s *story) openBrowser(more ...chromedp.ExecAllocatorOption) (context.Context, func()) {
	limited, cancel := context.WithTimeout(s.t.Context(), patience)
	browser, stop := chromedp.NewExecAllocator(limited, slices.Concat(chromedp.DefaultExecAllocatorOptions[:], more,
		[]chromedp.ExecAllocatorOption{
			chromedp.ExecPath("/usr/lib/chromium/chromium-headless-shell"), chromedp.NoSandbox, chromedp.StartTimeout(patience),
			chromedp.Flag("no-proxy-server", true), chromedp.Flag("accept-lang", strings.Replace(s.locale[:5], "_", "-", 1)),
		})...)
	tab, closeTab := chromedp.NewContext(browser)
	return tab, func() {
		closeTab()
		stop()
		cancel()
	}
}

// useConsole opens the link in a browser that does not trust the region's CA, and then another node's console.
func (s *story) useConsole(link string) {
	const awaitOverview = `(async () => {
		while (!document.querySelector("main#now .hero")) await new Promise(done => setTimeout(done, 100));
		const { state } = await import("./state.js"), { linkNode, fillAddress } = await import("./parts.js");
		const { nodes, node } = state.overview;
		const other = linkNode(nodes.find(n => n.id != node) ?? nodes[0], "").href;
		return [document.cookie, fillAddress("--admin URL"), other].join("|");
	})()`
	tab, closeTab := s.openBrowser()
	defer closeTab()
	for range 2 {
		err := chromedp.Do(tab, chromedp.Navigate("about:blank"), chromedp.Navigate(link))
		shown, failed := chromedp.Run(tab, chromedp.Evaluate[string](awaitOverview, chromedp.EvalAwaitPromise))
		if err != nil || failed != nil || !strings.HasPrefix(shown, "|--admin https://") ||
			!strings.Contains(shown, "|http://127.0.0.1:") {
			s.t.Errorf("the console shows %q: %v, %v", shown, err, failed)
			return
		}
		link = shown[strings.LastIndex(shown, "|")+1:]
	}
}

// takePicture saves a page of a person's console, once it has an element. It works only with -rewrite, because the
// browser tests of package testnet check these pages.
func (s *story) takePicture(m *machine, name, page, element string) {
	s.t.Helper()
	if !*rewrite {
		return
	}
	out, err := m.converse(s.locale, "gateway console --print", nil)
	must(s.t, err)
	tab, closeTab := s.openBrowser(chromedp.IgnoreCertErrors)
	defer closeTab()
	must(s.t, chromedp.Do(tab, chromedp.EmulateViewport(1200, 960),
		chromedp.Navigate(find(s.t, `https://\S+#code=\S+`, out))))
	// A search needs a reason.
	script := fmt.Sprintf(`(async $ => {
		const until = async s => { while (!$(s)) await new Promise(done => setTimeout(done, 100)); };
		await until("main#now");
		location.hash = %q;
		if (location.hash.includes("find")) {
			await until("main#find [name=reason]");
			$("[name=reason]").value = "complaint 4711";
			$("main .primary").click();
		}
		await until(%q);
		await new Promise(done => setTimeout(done, 2000));
		return "";
	})(s => document.querySelector(s))`, "#/"+page, element)
	_, err = chromedp.Run(tab, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
	must(s.t, err)
	picture, err := chromedp.Run(tab, chromedp.CaptureScreenshot())
	must(s.t, err)
	must(s.t, os.WriteFile(filepath.Join(filepath.Dir(s.guide.path), name+s.suffix+".png"), picture, 0o600))
}
