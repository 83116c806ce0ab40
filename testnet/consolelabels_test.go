//go:build integration && unix

package main_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"

	"github.com/chromedp/chromedp"
)

// findUnexplainedLabels is a script that searches for labels and for the titles of problems, in one language. A
// title must lead first to its runbook. One of a label's first three results must define or quote exactly that label,
// in the reader's language and outside the decision records. No title of a result may be a code block.
const findUnexplainedLabels = `(async (labels, language) => {
	const { listPassages, searchManual } = await import("./pages/manualsearch.js");
	const { problemTitles } = await import("./problems_gen.js");
	const { locateRunbook } = await import("./parts.js");
	const { nameTerm, terms } = await import("./words.js");
	const { state } = await import("./state.js");
	const load = async language => (await (await fetch("manual/" + language + "/text")).json()).flatMap(listPassages);
	const zh = await load("zh"), en = await load("en"), missed = [];
	const english = state.english;
	for (const word of terms.keys()) {
		const [zh, en] = [false, true].map(wanted => (state.english = wanted, nameTerm(word)));
		labels.push({ zh, en });
	}
	state.english = english;
	const [own, other] = language == "zh" ? [zh, en] : [en, zh];
	for (const label of new Set(labels.map(l => l[language]))) {
		const explains = p => p.page.language == language && !p.page.page.startsWith("adr/") &&
			[...p.names, ...p.quoted].includes(label.normalize("NFKC").toLowerCase());
		if (!searchManual(own, other, label).slice(0, 3).some(explains)) missed.push(label);
	}
	for (const problem of problemTitles) {
		const title = problem[language].replace("{}", "42"), [page, anchor] = locateRunbook(problem.manual);
		const [p] = searchManual(own, other, title);
		const isThere = p?.page.page == page && (anchor ? p.page.headings[p.section].anchors[0] == anchor : !p.section);
		if (!isThere || p.page.language != language) missed.push(title);
	}
	const hasCodeTitle = p => p.title && (p.part.tag == "pre" || p.title.split("\n").length > 2);
	missed.push(...own.filter(hasCodeTitle).map(p => "a code block is a title in " + p.page.page));
	return missed.join("\n");
})(%s, %q)`

// The patterns of a label in the console's scripts and in the gateway's code.
const (
	scriptLabel = `t\("(?<zh>[^"]+)", "(?<en>[^"]+)"\)`
	goLabel     = `"(?<en>[^"]+)", "(?<zh>[^"]+)"\)`
)

// labelSources says where the labels are defined. Each pattern is applied to the parts of the files that match within.
var labelSources = []struct{ files, within, pattern string }{
	{"ops/console/web/pages/*.js", `title: \(\) => .*`, scriptLabel},
	{"ops/console/web/pages/*.js", `(?m)(?:^ +label: |drawPause\(|propose\(|drawChoice\(|offerReversal\b).*`, scriptLabel},
	{"ops/console/web/pages/moneybank.js", `(?s)function judgeTransfer.*?\n}`, scriptLabel},
	{"ops/console/web/pages/moneybank.js", `(?s)const describe = \(o, x\).*?\n  };`, scriptLabel},
	{"ops/console/web/pages/*.js", `"button",\n +\{ id: .*\n +t\(.*`, scriptLabel},
	{"ops/console/web/pages/moneydecide.js", `(?s)const nameDecision.*?;`, scriptLabel},
	{"ops/console/web/pages/neighbours.js", `(?:open|paused|closed): .*`, scriptLabel},
	{"serving/search/*.go", `(?:newOffer\(|Label: ).*`, `say\(` + goLabel},
	{"serving/search/work.go", `range \[\]\[3\]string.*`, `\{"\w+", "(?<zh>[^"]+)", "(?<en>[^"]+)"\}`},
	{"ops/overview/*.go", `(?:return |= |, )(?:rate|m\.judgeCheck)\(.*`, `(?:\(|Level\w+, )` + goLabel},
}

// restartAdvice matches the sentences about restarting a node, which state their own reason and are not labels.
var restartAdvice = regexp.MustCompile(`.*"(?:Start this node|Do not restart:|Safe to restart:).*`)

// listLabels returns the names of pages, actions and states. The script adds those in words.js.
func listLabels(b *browser) []map[string]string {
	b.t.Helper()
	var labels []map[string]string
	for _, source := range labelSources {
		files, err := filepath.Glob("../gateway/internal/" + source.files)
		must(b.t, err)
		before, pattern := len(labels), regexp.MustCompile(source.pattern)
		for _, file := range files {
			text, err := os.ReadFile(file)
			must(b.t, err)
			for _, part := range regexp.MustCompile(source.within).FindAllString(string(text), -1) {
				for _, found := range pattern.FindAllStringSubmatch(restartAdvice.ReplaceAllString(part, ""), -1) {
					zh, en := found[pattern.SubexpIndex("zh")], found[pattern.SubexpIndex("en")]
					labels = append(labels, map[string]string{"zh": zh, "en": en})
				}
			}
		}
		if len(labels) == before {
			b.t.Errorf("%s has no labels in %s", source.files, source.within)
		}
	}
	return labels
}

// checkLabelsAreExplained: the words that the console shows lead to their explanations.
func checkLabelsAreExplained(b *browser, admin string) {
	b.t.Helper()
	b.open(admin + "/console/#/manual")
	labels, err := json.Marshal(listLabels(b))
	must(b.t, err)
	for _, language := range []string{"zh", "en"} {
		script := fmt.Sprintf(findUnexplainedLabels, labels, language)
		missed, err := runAction(b, chromedp.Evaluate[string](script, chromedp.EvalAwaitPromise))
		if err != nil || missed != "" {
			b.t.Errorf("explain these labels in docs/reference/console.md, or use the manual's words (%v):\n%s", err, missed)
		}
	}
	b.searchManual("节点 bj1 已排空")
	b.see("#results a b", "节点 … 已排空")
	b.takePictures("manual-search-problem")
	b.click("#results a")
	b.await(`location.hash.endsWith("nodes.md&at=hand-over-and-drain") && $(".prose")`)
}

// checkFindingIsFound: the title of a node's finding leads to the same section as its button.
func checkFindingIsFound(b *browser) {
	b.t.Helper()
	b.visit("now")
	b.await(`$("[data-trouble^=check_]")`)
	shown, err := runAction(b, chromedp.Evaluate[[]string](`(f => [f.querySelector("h3").innerText,
		f.querySelector(".runbook").hash])(document.querySelector("[data-trouble^=check_]"))`))
	must(b.t, err)
	b.visit("manual")
	b.searchManual(shown[0])
	b.await(`$("#results a")?.hash == %q`, shown[1])
}
