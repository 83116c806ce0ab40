//go:build integration && unix

package main_test

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"

	"github.com/chromedp/chromedp"
)

// findUnexplained is a script that returns the names whose explanation is not the first result. If a name has several,
// such as a code of errors and of declines, they must all precede every mere mention.
const findUnexplained = `(async wanted => {
	const { listPassages, searchManual } = await import("./pages/manualsearch.js");
	const load = async language => (await (await fetch("manual/" + language + "/text")).json()).flatMap(listPassages);
	const zh = await load("zh"), en = await load("en");
	return [["zh", zh, en], ["en", en, zh]].flatMap(([language, own, other]) => wanted.filter(([name, page]) => {
		const found = searchManual(own, other, name);
		const at = found.findIndex(p => p.page.page.startsWith(page) && p.page.language == language);
		return at < 0 || at > 2 || !found.slice(0, at + 1).every(p => p.title.split(/[ ,，、:：]+/).includes(name));
	}).map(([name]) => language + " " + name)).join(", ");
})(%s)`

func (b *browser) searchManual(text string) {
	b.t.Helper()
	b.await(`$("[name=topic]") && ($("[name=topic]").value = %q)`, text)
	b.await(`$("[name=topic]").dispatchEvent(new Event("input"))`)
}

// listExplained returns each name that the product prints, with its page. The reference is generated from the
// product's tables, and other tests fail if it is outdated.
func listExplained(b *browser) [][2]string {
	b.t.Helper()
	const row, item = "(?m)^\\| `([^`]+)` \\|", "(?m)^- \\*\\*`([^`]+)`"
	var wanted [][2]string
	for _, c := range []struct{ file, pattern, page string }{
		{"docs/reference/alarms.md", item, "reference/alarms.md"},
		{"docs/reference/errors.md", row + ` (?:\d|[A-Z])`, "reference/errors.md"},
		{"docs/reference/configuration.md", row, "reference/configuration.md"},
		{"deploy/monitoring/alerts.yaml", `- alert: (\w+)`, "operations/alerts/"},
	} {
		text, err := os.ReadFile("../" + c.file)
		must(b.t, err)
		names := regexp.MustCompile(c.pattern).FindAllStringSubmatch(string(text), -1)
		if len(names) < 10 {
			b.t.Fatalf("%s has only %d names", c.file, len(names))
		}
		for _, name := range names {
			wanted = append(wanted, [2]string{name[1], c.page})
		}
	}
	return wanted
}

// checkManualSearch: every alarm, error code, configuration key and alert finds its explanation in both
// languages, and a result leads to its place.
func checkManualSearch(b *browser, admin string) {
	b.t.Helper()
	b.open(admin + "/console/#/manual")
	wanted, err := json.Marshal(listExplained(b))
	must(b.t, err)
	missed, err := runAction(b, chromedp.Evaluate[string](fmt.Sprintf(findUnexplained, wanted), chromedp.EvalAwaitPromise))
	if err != nil || missed != "" {
		b.t.Errorf("the search does not lead to the explanation of: %s (%v)", missed, err)
	}
	for _, c := range [][2]string{
		{"take_at", "adapter.postgres.take_at"},
		{`{"code":"BILL_USED"}`, "bill_used"},
		{"短款", "shortfall"},
		{"peers[2].addr", "peers[].addr"},
		{"实际扣款 医院确认的金额", "shortfall"},
		{"captured amount is less than the amount that the hospital", "shortfall"}, // only in English
		{"transfer_late", "transfer_late"},
	} {
		b.searchManual(c[0])
		b.see("#results a b", c[1])
	}
	b.takePictures("manual-search")
	b.click("#results a")
	for _, language := range []string{"zh-CN", "en"} {
		b.await(`$(".prose")?.lang == %q && $(".found")?.innerText.startsWith("transfer_late")`, language)
		b.await(`(box => box.top > 0 && box.bottom < innerHeight)($(".found").getBoundingClientRect())`)
		b.takeWindowPicture("manual-found-" + language)
		b.click("#language")
	}
}
