//go:build integration && unix

package main_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
)

// browserPatience is how long one step may take on a busy machine.
const browserPatience = 90 * time.Second

// browser is one tab of Chromium.
type browser struct {
	t        *testing.T
	tab      context.Context
	pictures string
}

// startBrowser starts a Chinese browser.
func startBrowser(t *testing.T) *browser {
	t.Helper()
	return startBrowserIn(t, "zh-CN")
}

// startBrowserIn keeps its pictures in the folder CONSOLE_PICTURES, if that is set.
func startBrowserIn(t *testing.T, language string) *browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], chromedp.DisableGPU, chromedp.StartTimeout(browserPatience),
		chromedp.Flag("disable-component-update", true), chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
		chromedp.Flag("no-sandbox", os.Geteuid() == 0), chromedp.Flag("accept-lang", language))
	ctx, stop := chromedp.NewExecAllocator(t.Context(), options...)
	t.Cleanup(stop)
	tab, closeTab := chromedp.NewContext(ctx)
	t.Cleanup(closeTab)
	b := &browser{t: t, tab: tab, pictures: cmp.Or(os.Getenv("CONSOLE_PICTURES"), t.TempDir())}
	must(t, os.MkdirAll(b.pictures, 0o755))
	must(t, chromedp.Do(tab, chromedp.EmulateViewport(1280, 800)))
	return b
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// retryStep repeats a step until it succeeds.
func retryStep(t *testing.T, step func() error) {
	t.Helper()
	began, end := time.Now(), time.After(browserPatience)
	for err := step(); err != nil; err = step() {
		select {
		case <-end:
			t.Fatal(err)
		case <-time.After(min(50*time.Millisecond+time.Since(began)/10, 250*time.Millisecond)):
		}
	}
}

func runAction[T any](b *browser, a chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.tab, browserPatience)
	defer cancel()
	return chromedp.Run(ctx, a)
}

func (b *browser) do(steps ...chromedp.Action[chromedp.Void]) {
	b.t.Helper()
	_, err := runAction(b, chromedp.Steps(steps...))
	must(b.t, err)
}

// await waits until an expression is true; $ in it finds an element.
func (b *browser) await(format string, args ...any) {
	b.t.Helper()
	expression := fmt.Sprintf(format, args...)
	script := `(async $ => (` + expression + `) ? "" : "the page says: " + document.body.innerText)` +
		`(s => document.querySelector(s))`
	retryStep(b.t, func() error {
		shown, err := runAction(b, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
		if err != nil || shown != "" {
			return fmt.Errorf("waited for %s: %s", expression, fmt.Sprint(err, shown))
		}
		return nil
	})
}

func (b *browser) see(selector string, texts ...string) {
	b.t.Helper()
	for _, text := range texts {
		b.await(`$(%q)?.innerText.includes(%q)`, selector, text)
	}
}

// click does not go by coordinates: a live page moves.
func (b *browser) click(selector string) {
	b.t.Helper()
	b.await(`$(%[1]q) && !$(%[1]q).disabled && !$(%[1]q).click()`, selector)
}

func (b *browser) open(address string) {
	b.t.Helper()
	b.do(chromedp.Navigate("about:blank"), chromedp.Navigate(address))
}

func (b *browser) visit(name string) {
	b.t.Helper()
	b.click(`nav a[href="#/` + name + `"]`)
	b.await(`$("main#%s")`, name)
}

// fillForm pastes texts into the first fields of a form, and moves on and sends it by the keyboard.
func (b *browser) fillForm(form string, texts ...string) {
	b.t.Helper()
	b.await(`$("%[1]s .primary:enabled") && !$("%[1]s input").focus()`, form)
	for i, text := range texts {
		b.await(`document.activeElement.value = %q`, text)
		if i < len(texts)-1 {
			b.do(chromedp.KeyEvent("\t"))
		}
	}
	b.do(chromedp.KeyEvent("\r"))
}

func (b *browser) act(within, name, reason string) {
	b.t.Helper()
	b.click(within + ` [data-act="` + name + `"]`)
	b.fillForm("dialog", reason)
	b.await(`!$("dialog") || $("dialog .primary").click()`) // again if it was refused, as during an election
}

// findPayment searches until the result has a text: on a busy machine a region may answer too late.
func (b *browser) findPayment(word, reason, text string) {
	b.t.Helper()
	b.visit("find")
	b.fillForm("main", word, reason)
	b.await(`$(".case")?.innerText.includes(%q) || !$("main").innerText.includes("查询中") && $(".primary").click()`, text)
}

// checkExport looks into the file that the page hands to the browser.
func (b *browser) checkExport(text string) {
	b.t.Helper()
	b.await(`URL.createObjectURL = file => { window.saved = file; throw "not onto the disk" }`)
	b.click("#export")
	b.await(`(await saved.text()).includes(%q)`, text)
}

// takePictures shows the page in both languages, at a desk and on a phone; the last one is dark.
func (b *browser) takePictures(name string) {
	b.t.Helper()
	b.takePicture(name + "-zh")
	b.click("#language")
	b.takePicture(name + "-en")
	b.do(chromedp.EmulateViewport(390, 800))
	b.takePicture(name + "-en-phone")
	b.click("#language")
	b.click("#theme")
	b.takePicture(name + "-zh-phone-dark")
	b.click("#theme")
	b.do(chromedp.EmulateViewport(1280, 800))
}

// takeDialogPictures opens the dialog of an act in both languages. Without a reason it cannot be sent.
func (b *browser) takeDialogPictures(name, act string) {
	b.t.Helper()
	for _, language := range []string{"zh", "en"} {
		b.click(`[data-act="` + act + `"]`)
		b.await(`$("dialog .primary:enabled") && !$("dialog form").checkValidity()`)
		b.takePicture(name + "-" + language)
		b.do(chromedp.KeyEvent("\x1b"))
		b.await(`!$("dialog")`)
		b.click("#language")
	}
}

func (b *browser) takePicture(name string) {
	b.t.Helper()
	b.await(`%s`, strings.Join([]string{
		`document.documentElement.scrollWidth <= innerWidth`,
		`!/undefined|NaN|\[object/.test(document.body.innerText)`,
		`[...document.querySelectorAll("a, button, input")].every(e => e.textContent || e.labels[0].textContent)`,
	}, " && "))
	picture, err := runAction(b, captureWholePage)
	must(b.t, err)
	must(b.t, os.WriteFile(filepath.Join(b.pictures, name+".png"), picture, 0o644))
}

// captureWholePage is chromedp.FullScreenshot with a quicker compression.
func captureWholePage(ctx context.Context, tab *chromedp.Target) ([]byte, error) {
	picture, err := cdp.Call(ctx, tab, page.CaptureScreenshot, page.CaptureScreenshotParams{
		CaptureBeyondViewport: new(true), OptimizeForSpeed: new(true),
	})
	if err != nil {
		return nil, err
	}
	return picture.Data, nil
}
