// Package gentest keeps files and parts of the manual equal to the Go tables that they are generated from. It imports
// no package that generated code belongs to, so a generator still runs while that code does not compile.
package gentest

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/internal/bilingual"
)

// Generator checks or rewrites the files that are generated from one table.
type Generator struct {
	Package string // the folder of the table, relative to the repository's root
	Rewrite bool   // the value of the test's -rewrite flag
}

// CheckFile fails the test unless a file has the given content. The name is relative to the repository's root.
func (g Generator) CheckFile(t *testing.T, name, want string) {
	t.Helper()
	path := locate(t, name)
	if got, err := os.ReadFile(path); err == nil && string(got) == want {
		return
	}
	if !g.Rewrite {
		t.Errorf("%s is out of date: run go generate ./%s", name, g.Package)
	} else if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
		t.Error(err)
	}
}

// CheckBlock is CheckFile for the part of an English page and of its Chinese version that lies between the comments
// "BEGIN block" and "END block".
func (g Generator) CheckBlock(t *testing.T, page, block string, want bilingual.Text) {
	t.Helper()
	begin := "<!-- BEGIN " + block + ": do not edit, run go generate ./" + g.Package + " -->\n"
	end := "<!-- END " + block + " -->\n"
	for name, text := range map[string]string{page: want.EN, strings.TrimSuffix(page, ".md") + ".zh-CN.md": want.ZH} {
		data, err := os.ReadFile(locate(t, name))
		before, rest, _ := strings.Cut(string(data), begin)
		_, after, found := strings.Cut(rest, end)
		if !found {
			t.Fatalf("%s needs these two lines (%v):\n%s%s", name, err, begin, end)
		}
		g.CheckFile(t, name, before+begin+"\n"+strings.TrimSpace(text)+"\n\n"+end+after)
	}
}

var operationsLink = regexp.MustCompile(`\]\((\w[\w./-]*\.md)`)

// MoveLinks makes links that are relative to docs/operations work on a page in docs/reference. The Go tables link as
// the console's runbooks do.
func MoveLinks(text bilingual.Text) bilingual.Text {
	const moved = "](../operations/$1"
	return bilingual.Text{
		EN: operationsLink.ReplaceAllString(text.EN, moved), ZH: operationsLink.ReplaceAllString(text.ZH, moved),
	}
}

// Labels is a JavaScript constant that maps words of the API to their labels in the console.
type Labels struct {
	Constant string
	rows     string
}

// Add appends a label. The word must be valid as a name in JavaScript.
func (l *Labels) Add(word string, label bilingual.Text) {
	l.rows += fmt.Sprintf("  %s: { zh: %q, en: %q },\n", word, label.ZH, label.EN)
}

// CheckLabels is CheckFile for a module of the console that exports the labels.
func (g Generator) CheckLabels(t *testing.T, module string, l Labels) {
	t.Helper()
	g.CheckFile(t, "gateway/internal/ops/console/web/"+module, fmt.Sprintf(
		"// Code generated from %s; DO NOT EDIT.\n\nexport const %s = {\n%s};\n", g.Package, l.Constant, l.rows))
}

// locate returns the path of a file of the repository.
func locate(t *testing.T, name string) string {
	t.Helper()
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, missing := os.Stat(filepath.Join(dir, "go.mod")); missing == nil {
			return filepath.Join(dir, name)
		}
	}
	t.Fatal("the test does not run inside the repository:", err)
	return ""
}
