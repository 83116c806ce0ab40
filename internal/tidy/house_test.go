package tidy_test

import (
	"flag"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"gongji/internal/tidy"
)

var rewrite = flag.Bool("rewrite", false, "write the column of tests in docs/requirements.md before looking")

// TestHouse checks every rule on the whole tree.
func TestHouse(t *testing.T) {
	tree := loadHouse(t)
	if *rewrite {
		if err := os.WriteFile("../../docs/requirements.md", tidy.Requirements(tree), 0o644); err != nil {
			t.Fatal(err)
		}
		readHouse = sync.OnceValues(readTree)
		tree = loadHouse(t)
	}
	if len(tree.GoFiles()) < 10 {
		t.Fatalf("found only %d Go files: the walk is broken", len(tree.GoFiles()))
	}
	for _, rule := range tidy.Rules() {
		t.Run(rule.Name, func(t *testing.T) {
			if found := rule.Check(tree); len(found) > 0 {
				t.Errorf("%d findings:\n%s", len(found), joinFindings(found))
			}
		})
	}
}

// lintedFolders finds the folders that .golangci.yml names, as path: ^a/b/.
var lintedFolders = regexp.MustCompile(`path: \^?([a-z/]+)/,`)

// TestPlanNamesFolders: the import plan and the linter's configuration name only packages that exist. A rule for a
// folder that was moved would check nothing.
func TestPlanNamesFolders(t *testing.T) {
	tree := loadHouse(t)
	config := tree.Find(".golangci.yml")
	if config == nil {
		t.Fatal("there is no .golangci.yml")
	}
	var linted []string
	for _, m := range lintedFolders.FindAllStringSubmatch(string(config.Data), -1) {
		linted = append(linted, m[1])
	}
	if len(linted) < 8 {
		t.Fatalf("found only %q in .golangci.yml: the search is broken", linted)
	}
	for _, folder := range slices.Concat(tidy.FoldersInPlan(), linted) {
		if !slices.ContainsFunc(tree.GoFiles(), func(f *tidy.File) bool { return f.IsIn(folder) }) {
			t.Errorf("%s is named by the plan and has no package", folder)
		}
	}
}

// TestContributingSaysLimits: the limits in CONTRIBUTING.md are those that the linters and this package use.
func TestContributingSaysLimits(t *testing.T) {
	tree := loadHouse(t)
	var pages [3]string
	for i, name := range []string{"CONTRIBUTING.md", ".golangci.yml", "internal/tidy/files.go"} {
		f := tree.Find(name)
		if f == nil {
			t.Fatalf("there is no %s", name)
		}
		pages[i] = strings.Join(strings.Fields(string(f.Data)), " ")
	}
	// A setting is in backquotes and ends with its number, and perhaps a bracket.
	settings := regexp.MustCompile("`([^`|]* \\D?\\d+\\D?)`").FindAllStringSubmatch(pages[0], -1)
	if len(settings) < 8 {
		t.Fatalf("found only %q: the search is broken", settings)
	}
	for _, m := range settings {
		if !strings.Contains(pages[1], m[1]) && !strings.Contains(pages[2], m[1]) {
			t.Errorf("%q is not set so", m[1])
		}
	}
}

// TestArchitectureIsAMap: ARCHITECTURE.md can be read in ten minutes, and the files and folders that it names exist.
func TestArchitectureIsAMap(t *testing.T) {
	page := loadHouse(t).Find("ARCHITECTURE.md")
	if page == nil {
		t.Fatal("there is no ARCHITECTURE.md")
	}
	if words := len(strings.Fields(string(page.Data))); words > 1500 {
		t.Errorf("the page has %d words: move details to a design page", words)
	}
	paths := regexp.MustCompile("`([a-z_/*]+(?:\\.go)?)`").FindAllStringSubmatch(string(page.Data), -1)
	if len(paths) < 100 {
		t.Fatalf("found only %d paths: the search is broken", len(paths))
	}
	folders := []string{
		".", "gateway/internal", "gateway/internal/fsm/ledger", "gateway/internal/fsm/apply", "gateway/internal/serving",
		"gateway/internal/ops", "gateway/command/internal",
	}
	for _, m := range paths {
		if !slices.ContainsFunc(folders, func(folder string) bool {
			found, err := filepath.Glob(filepath.Join("../..", folder, m[1]))
			return err == nil && len(found) > 0
		}) {
			t.Errorf("%s does not exist", m[1])
		}
	}
}

// readHouse reads the repository once for all tests.
var readHouse = sync.OnceValues(readTree)

func readTree() (*tidy.Tree, error) { return tidy.Load(os.DirFS("../..")) }

func loadHouse(t *testing.T) *tidy.Tree {
	t.Helper()
	tree, err := readHouse()
	if err != nil {
		t.Fatal(err)
	}
	return tree
}

func joinFindings(found []tidy.Finding) string {
	lines := make([]string, len(found))
	for i, f := range found {
		lines[i] = "  " + f.String()
	}
	return strings.Join(lines, "\n")
}
