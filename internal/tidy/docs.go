package tidy

// This file has the rules for what documents and comments name: dependencies, tests and pages.

import (
	"go/ast"
	"go/token"
	"path"
	"regexp"
	"slices"
	"strings"
)

const dependenciesPage = "docs/adr/0006-dependencies.md"

var requireLine = regexp.MustCompile(`^\s*(?:require )?([\w.-]+\.[\w.-]+/\S+) v\S+$`)

// checkDependencies: docs/adr/0006-dependencies.md gives a reason for each direct dependency in go.mod.
func checkDependencies(t *Tree) []Finding {
	module, page := t.Find("go.mod"), t.Find(dependenciesPage)
	if module == nil || page == nil {
		return []Finding{{dependenciesPage, 0, "or go.mod is missing"}}
	}
	var found []Finding
	for i, line := range strings.Split(string(module.Data), "\n") {
		m := requireLine.FindStringSubmatch(strings.TrimRight(line, " \t\r"))
		if m != nil && !strings.Contains(string(page.Data), m[1]) {
			found = append(found, Finding{module.Path, i + 1, m[1] + " has no reason in " + dependenciesPage})
		}
	}
	return found
}

// trustPages are the pages that list threats and standards, each entry with the test that shows it.
func trustPages() []string { return []string{"docs/threat-model.md", "docs/compliance.md"} }

// checkTrustPages: every test that these pages name exists, and each page names some.
func checkTrustPages(t *Tree) []Finding {
	tests := map[string]bool{}
	for _, f := range t.GoFiles() {
		for name := range testsOf(f) {
			tests[name] = true
		}
	}
	var found []Finding
	for _, name := range trustPages() {
		page := t.Find(name)
		if page == nil {
			found = append(found, Finding{name, 0, "is missing"})
			continue
		}
		named := 0
		for i, line := range strings.Split(string(page.Data), "\n") {
			for _, m := range testName.FindAllStringSubmatch(line, -1) {
				named++
				if !tests[m[1]] {
					found = append(found, Finding{name, i + 1, "names the test " + m[1] + ", which does not exist"})
				}
			}
		}
		if named == 0 {
			found = append(found, Finding{name, 0, "names no test"})
		}
	}
	return found
}

var (
	// namedPage finds a page in a comment or message. After "%" or "*" it is a pattern and no page.
	namedPage = regexp.MustCompile(`(?:^|[^\w./%*-])(\w[\w./-]*\.md)\b`)
	// numberedPage finds a reference to a numbered section of a page without its name: "design 5", "api section 1".
	numberedPage = regexp.MustCompile(`\b(?i:design|api) (?:section )?\d`)
)

// checkCitedPages: every page that a comment, a message of the program, the configuration or the API's description
// names exists.
func checkCitedPages(t *Tree) []Finding {
	var found []Finding
	for _, f := range t.Files {
		switch {
		case inTestdata(f.Path) || f.IsIn("internal/tidy", ".ci/releases"): // A release's files never change.
		case f.Syntax != nil:
			found = slices.Concat(found, t.checkCodeCitations(f))
		case slices.Contains([]string{".yaml", ".yml", ".json", ".proto"}, path.Ext(f.Path)):
			for i, line := range strings.Split(string(f.Data), "\n") {
				found = slices.Concat(found, t.findMissingPages(f, i+1, line))
			}
		}
	}
	return found
}

// checkCodeCitations checks the comments of a Go file, and its strings that name a page of docs.
func (t *Tree) checkCodeCitations(f *File) []Finding {
	var found []Finding
	for _, group := range f.Syntax.Comments {
		line := t.Positions.Position(group.Pos()).Line
		found = slices.Concat(found, t.findMissingPages(f, line, group.Text()))
		if text := numberedPage.FindString(group.Text()); text != "" {
			found = append(found, Finding{f.Path, line, "cites \"" + text + "\", which is no page: say the fact itself"})
		}
	}
	ast.Inspect(f.Syntax, func(n ast.Node) bool {
		if text, ok := n.(*ast.BasicLit); ok && text.Kind == token.STRING && strings.Contains(text.Value, "docs/") {
			line := t.Positions.Position(text.Pos()).Line
			found = slices.Concat(found, t.findMissingPages(f, line, strings.ReplaceAll(text.Value, "../", "")))
		}
		return true
	})
	return found
}

func (t *Tree) findMissingPages(f *File, line int, text string) []Finding {
	var found []Finding
	for _, m := range namedPage.FindAllStringSubmatch(text, -1) {
		if !t.hasPage(f.Dir(), m[1]) {
			found = append(found, Finding{f.Path, line, "cites " + m[1] + ", which is missing or has moved: state the fact"})
		}
	}
	return found
}

// hasPage looks for a page from the top of the tree, and in the folder that cites it and the ones above.
func (t *Tree) hasPage(dir, name string) bool {
	for ; dir != "."; dir = path.Dir(dir) {
		if t.Find(path.Join(dir, name)) != nil {
			return true
		}
	}
	return t.Find(name) != nil
}
