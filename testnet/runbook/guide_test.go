//go:build integration && linux

package runbook_test

// This file reads the examples of a guide, and compares the output that it shows with the real one.

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var rewrite = flag.Bool("rewrite", false, "write the real output and the pictures into the guides")

// omitted replaces the lines of an output that a guide leaves out.
const omitted = "…"

// guide is a page of docs/guides in one language.
type guide struct {
	t          *testing.T
	path, text string
	examples   []*example
}

// example is a code block, with the block of the type "text" that follows it.
type example struct {
	code       string
	chapter    int      // counts the page's headings of the second level before it
	shown      []string // the lines of the output
	start, end int      // of the output in the page, or 0 if it shows none
	isUsed     bool
}

var examplePattern = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```\n(?:\n```text\n(.*?)^```\n)?")

// readGuide returns a page, all of whose examples the test must use. With -rewrite, it is saved when the test ends.
func readGuide(t *testing.T, name string) *guide {
	t.Helper()
	g := &guide{t: t, path: filepath.Join("..", "..", "docs", "guides", name)}
	g.text = readFile(t, g.path)
	for _, at := range examplePattern.FindAllStringSubmatchIndex(g.text, -1) {
		if g.text[at[2]:at[3]] == "text" { // It is a diagram.
			continue
		}
		e := &example{code: g.text[at[4]:at[5]], start: max(at[6], 0), end: max(at[7], 0)}
		e.shown, e.chapter = splitLines(g.text[e.start:e.end]), strings.Count(g.text[:at[0]], "\n## ")
		g.examples = append(g.examples, e)
	}
	t.Cleanup(g.finish)
	return g
}

func splitLines(text string) []string {
	return slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
}

func (g *guide) finish() {
	for _, e := range slices.Backward(g.examples) {
		if !e.isUsed && !g.t.Failed() {
			g.t.Errorf("no test uses this example of %s:\n%s", g.path, e.code)
		}
		if e.start > 0 && len(e.shown) > 0 {
			g.text = g.text[:e.start] + strings.Join(e.shown, "\n") + "\n" + g.text[e.end:]
		}
	}
	if *rewrite {
		must(g.t, os.WriteFile(g.path, []byte(g.text), 0o600))
	}
}

// leaveToOtherTest counts the examples of some chapters as used. This test may repeat them.
func (g *guide) leaveToOtherTest(chapters ...int) {
	for _, e := range g.examples {
		e.isUsed = e.isUsed || slices.Contains(chapters, e.chapter)
	}
}

// take returns the first unused example that contains the words. If all are used, a second person or region repeats
// the last one, and its output is not compared.
func (g *guide) take(words string) *example {
	g.t.Helper()
	var repeated *example
	for _, e := range g.examples {
		if !strings.Contains(e.code, words) {
			continue
		}
		if !e.isUsed {
			e.isUsed = true
			return e
		}
		repeated = &example{code: e.code}
	}
	if repeated == nil {
		g.t.Fatalf("%s has no example with %q", g.path, words)
	}
	return repeated
}

var (
	// longWord matches fingerprints, keys and IDs, which differ between runs. Account numbers have only digits.
	longWord = regexp.MustCompile(`[\w/+.#-]{16,}`)
	// varying matches dates, times, the leader, its log and lists of nodes. Amounts, counts and codes must not change.
	varying = regexp.MustCompile(
		`\d{4}-\d\d(-\d\d)?|\d\d:\d\d:\d\d|(leader|主节点): .*(term|任期) \d+|(lag|滞后) .*(entry|条目) \d+|` +
			`(bj\d\.example(, |，|、)?)+`)
)

func maskVarying(line string) string {
	line = longWord.ReplaceAllStringFunc(line, func(word string) string {
		if strings.ContainsAny(word, "0123456789") && strings.Trim(word, "0123456789") != "" {
			return "#"
		}
		return word
	})
	return strings.Join(strings.Fields(varying.ReplaceAllString(line, "#")), " ")
}

// compare returns an error unless the real output has all shown lines, in their order. With -rewrite, the example
// gets those real lines instead, or the whole output if a line is missing.
func (e *example) compare(out string) error {
	if e.start == 0 {
		return nil
	}
	all := splitLines(out)
	picked, err := pickLines(all, e.shown)
	if !*rewrite {
		return err
	}
	if e.shown = picked; err != nil {
		e.shown = all
	}
	return nil
}

// pickLines returns the real lines that correspond to the shown ones, with a mark for each gap.
func pickLines(all, shown []string) ([]string, error) {
	var picked []string
	rest := all
	for _, line := range shown {
		if line == omitted {
			continue
		}
		at := slices.IndexFunc(rest, func(printed string) bool { return maskVarying(printed) == maskVarying(line) })
		if at < 0 {
			return nil, fmt.Errorf("the guide shows %q, but the output is:\n%s", line, strings.Join(all, "\n"))
		}
		if at > 0 {
			picked = append(picked, omitted)
		}
		picked, rest = append(picked, rest[at]), rest[at+1:]
	}
	if len(picked) == 0 {
		return nil, fmt.Errorf("the guide shows nothing of this output:\n%s", strings.Join(all, "\n"))
	}
	if len(rest) > 0 {
		picked = append(picked, omitted)
	}
	return picked, nil
}
