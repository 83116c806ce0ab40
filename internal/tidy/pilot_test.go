package tidy_test

import (
	"path"
	"regexp"
	"strings"
	"testing"

	"gongji/internal/tidy"
)

var codeBlock = regexp.MustCompile("(?s)```.*?```")

// TestPilotReadsLittle: until its first real payment, a pilot reads the first guide and each section that it
// links, as far as the next heading. A link without a heading leads to the introduction.
// The guide's own commands and output do not count.
func TestPilotReadsLittle(t *testing.T) {
	tree := loadHouse(t)
	guide := codeBlock.ReplaceAllString(string(tree.Find("docs/guides/pilot.md").Data), "")
	links := regexp.MustCompile(`\]\(([^)#]+)#?([^)]*)\)`).FindAllStringSubmatch(guide, -1)
	if len(links) < 5 || len(links) > 20 {
		t.Fatalf("the guide has %d links: a pilot should not need more than 20", len(links))
	}
	words, seen := len(strings.Fields(guide)), map[string]bool{}
	for _, link := range links {
		if !seen[link[0]] {
			seen[link[0]] = true
			n := countSection(t, tree.Find(path.Join("docs/guides", link[1])), link[2])
			words += n
			t.Logf("%5d %s#%s", n, link[1], link[2])
		}
	}
	if t.Logf("%5d in total", words); words > 5000 {
		t.Errorf("a pilot reads %d words: move what it needs only later to another section", words)
	}
}

func countSection(t *testing.T, page *tidy.File, anchor string) int {
	t.Helper()
	words, inside, fenced := 0, false, false
	for line := range strings.Lines(string(page.Data)) {
		fenced = fenced != strings.HasPrefix(strings.TrimSpace(line), "```")
		if !fenced && strings.HasPrefix(line, "#") {
			inside = words == 0 && (anchor == "" || tidy.HeadingAnchor(line) == anchor)
		}
		if inside {
			words += len(strings.Fields(line))
		}
	}
	if words == 0 {
		t.Fatalf("%s has no section %s", page.Path, anchor)
	}
	return words
}

// TestLimitationsAreFew: the page stays short enough to show which limitations matter.
func TestLimitationsAreFew(t *testing.T) {
	if n := strings.Count(string(loadHouse(t).Find("docs/limitations.md").Data), "\n- "); n > 40 {
		t.Errorf("the page has %d entries: move the rarest ones to their subject's page", n)
	}
}
