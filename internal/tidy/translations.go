package tidy

// This file checks that the Chinese manual is complete, and that it does not drift from the English one.

import (
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
)

const (
	chineseSuffix = ".zh-CN.md"
	indexPage     = "docs/README.md"
	// lastTranslatedHeading ends the part of the index whose pages must all exist in Chinese.
	lastTranslatedHeading = "\n## Internals\n"
)

var (
	inlineCode     = regexp.MustCompile("`([^`]+)`")
	trailingRemark = regexp.MustCompile(`(^|\s)(#|//|--) .*$`)
	numberedStep   = regexp.MustCompile(`^\d+\. `)
)

// pageSection is the part of a page from one heading to the next, reduced to what a translation must keep.
type pageSection struct {
	line     int
	level    int
	blocks   []string // code blocks without their comments
	prose    string
	rows     int // of tables
	numbered int // steps of numbered lists
}

// checkTranslations: a Chinese page has the same headings, code blocks, inline code, table rows and numbered steps as
// its English page. Comments in code blocks may be translated, and so may blocks of the type "text" (diagrams and
// sample output).
func checkTranslations(t *Tree) []Finding {
	found := t.findUntranslatedPages()
	for _, f := range t.Files {
		base, chinese := strings.CutSuffix(f.Path, chineseSuffix)
		if !chinese || inTestdata(f.Path) {
			continue
		}
		english := t.Find(base + ".md")
		if english == nil {
			found = append(found, Finding{f.Path, 0, "has no English page"})
			continue
		}
		found = slices.Concat(found, compareSections(f, english), t.findEnglishLinks(f, english))
	}
	return found
}

// findUntranslatedPages reports the pages that the index lists for users and that have no Chinese version.
func (t *Tree) findUntranslatedPages() []Finding {
	index := t.Find(indexPage)
	if index == nil {
		return nil
	}
	forUsers, _, _ := strings.Cut(string(index.Data), lastTranslatedHeading)
	var required []string
	for _, m := range pageLink.FindAllStringSubmatch(forUsers, -1) {
		name, _, _ := strings.Cut(m[1], "#")
		required = append(required, path.Join(index.Dir(), name))
	}
	var found []Finding
	for _, f := range t.Files {
		needed := slices.Contains(required, f.Path) || f.IsIn("docs/operations/alerts")
		if needed && path.Ext(f.Path) == ".md" && t.Find(chinesePage(f.Path)) == nil {
			found = append(found, Finding{f.Path, 0, "needs a Chinese version: " + chinesePage(f.Path)})
		}
	}
	return found
}

func chinesePage(name string) string {
	if strings.HasSuffix(name, chineseSuffix) {
		return name
	}
	return strings.TrimSuffix(name, ".md") + chineseSuffix
}

// findEnglishLinks reports the links that lead a Chinese reader to an English page although it has a translation.
func (t *Tree) findEnglishLinks(f, original *File) []Finding {
	var found []Finding
	for i, line := range strings.Split(string(f.Data), "\n") {
		for _, m := range pageLink.FindAllStringSubmatch(line, -1) {
			name, _, _ := strings.Cut(m[1], "#")
			target := path.Join(f.Dir(), name)
			if target != original.Path && chinesePage(target) != target && t.Find(chinesePage(target)) != nil {
				found = append(found, Finding{f.Path, i + 1, "links to " + name + ": link to its Chinese version"})
			}
		}
	}
	return found
}

func compareSections(chinese, english *File) []Finding {
	got, want := splitSections(chinese.Data), splitSections(english.Data)
	var found []Finding
	for i := range min(len(got), len(want)) {
		for _, difference := range got[i].differences(want[i]) {
			text := fmt.Sprintf("%s; compare %s:%d", difference, english.Path, want[i].line)
			found = append(found, Finding{chinese.Path, got[i].line, text})
		}
		if got[i].level != want[i].level {
			break // all later sections would be compared with the wrong ones
		}
	}
	if len(got) != len(want) {
		text := fmt.Sprintf("has %d headings, but %s has %d", len(got)-1, english.Path, len(want)-1)
		return append(found[:min(len(found), 1)], Finding{chinese.Path, 0, text})
	}
	return found
}

func (s *pageSection) differences(english pageSection) []string {
	if s.level != english.level {
		return []string{"the heading has another level"}
	}
	var found []string
	if !slices.Equal(s.blocks, english.blocks) {
		found = append(found, "the code blocks of this section differ")
	}
	if s.rows != english.rows || s.numbered != english.numbered {
		found = append(found, "this section has another number of table rows or numbered steps")
	}
	for _, m := range inlineCode.FindAllStringSubmatch(english.prose, -1) {
		if !strings.Contains(s.prose, m[1]) {
			found = append(found, "this section lacks "+m[0])
		}
	}
	return found
}

func splitSections(page []byte) []pageSection {
	sections := []pageSection{{line: 1}}
	fence := "" // the line that opened the current code block
	for i, line := range strings.Split(string(page), "\n") {
		text, s := strings.TrimSpace(line), &sections[len(sections)-1]
		switch {
		case fence == "" && strings.HasPrefix(text, "```"):
			fence, s.blocks = text, append(s.blocks, text)
		case text == "```":
			fence = ""
		case fence == "```text":
		case fence != "":
			if code := strings.TrimSpace(trailingRemark.ReplaceAllString(text, "")); code != "" {
				s.blocks[len(s.blocks)-1] += "\n" + code
			}
		case strings.HasPrefix(line, "#"):
			level := len(line) - len(strings.TrimLeft(line, "#"))
			sections = append(sections, pageSection{line: i + 1, level: level, prose: text})
		default:
			s.addProse(line)
		}
	}
	return sections
}

func (s *pageSection) addProse(line string) {
	text := strings.TrimSpace(line)
	s.prose += " " + text
	if strings.HasPrefix(text, "|") {
		s.rows++
	}
	if numberedStep.MatchString(line) {
		s.numbered++
	}
}
