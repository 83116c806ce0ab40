//go:build integration && linux

package runbook_test

// This file takes the guides' pictures of the console.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/chromedp/chromedp"
)

// takePicture saves a page of a person's console, once it has an element. It works only with -rewrite, because the
// browser tests of package testnet check these pages.
func (s *story) takePicture(m *machine, name, page, element string) {
	s.t.Helper()
	if !*rewrite {
		return
	}
	out, err := m.converse(s.locale, "gateway console", nil)
	must(s.t, err)
	limited, cancel := context.WithTimeout(s.t.Context(), patience)
	defer cancel()
	browser, stop := chromedp.NewExecAllocator(limited, append(chromedp.DefaultExecAllocatorOptions[:],
		chromedp.ExecPath("/usr/lib/chromium/chromium-headless-shell"), chromedp.NoSandbox, chromedp.IgnoreCertErrors,
		chromedp.Flag("no-proxy-server", true), chromedp.Flag("accept-lang", strings.Replace(s.locale[:5], "_", "-", 1)))...)
	defer stop()
	tab, closeTab := chromedp.NewContext(browser)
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
