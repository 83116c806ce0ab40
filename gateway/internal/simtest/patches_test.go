package simtest_test

// This file reads the patches of testdata, which are planted bugs and removed checks.

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// sourceEdit is one change of one file: before, which must stand in the file exactly once, is replaced by after.
type sourceEdit struct{ file, before, after string }

// mutant is a planted bug, or a removed check: a patch of testdata.
type mutant struct {
	name, about string
	test        string // the package and tests that must fail; empty: the simulation must
	drill       string // the drill that must fail; empty: the storm must
	steps       string // the text that the steps of a seed must report; empty: the patch is for a drill
	invariant   string // that the months drill, or else drill, must report; empty: the patch is for another test
	requirement string // that the families must report; empty: the run has no families
	path        string
	seeds       []string // known to find the bug, and so tried first
	flags       []string // of the simulation, for a bug that the usual mix of faults meets too seldom
	edits       []sourceEdit
}

var errMutant = errors.New("not a mutant")

// readMutant reads a patch: a sentence about it, the lines "test PACKAGE TESTS", "drill NAME", "months INVARIANT",
// "steps TEXT", "families REQUIREMENT", "seeds N…" and "flags …" if it has them, then "file PATH" and changes between
// <<<<<<<, ======= and >>>>>>>.
func readMutant(path string) (mutant, error) {
	raw, err := os.ReadFile(filepath.Clean(path))
	if err != nil {
		return mutant{}, err
	}
	m := mutant{path: path, name: strings.TrimSuffix(filepath.Base(path), ".patch")}
	var file string
	var part *string
	for text := range strings.Lines(string(raw)) {
		word := strings.TrimRight(text, "\n")
		switch {
		case word == "<<<<<<<" && part == nil && file != "":
			m.edits = append(m.edits, sourceEdit{file: file})
			part = &m.edits[len(m.edits)-1].before
		case word == "=======" && part != nil:
			part = &m.edits[len(m.edits)-1].after
		case word == ">>>>>>>" && part != nil:
			part = nil
		case part != nil:
			*part += text
		case strings.HasPrefix(word, "test "):
			m.test = strings.TrimPrefix(word, "test ")
		case strings.HasPrefix(word, "drill "):
			m.drill = strings.TrimPrefix(word, "drill ")
		case strings.HasPrefix(word, "steps "):
			m.steps = strings.TrimPrefix(word, "steps ")
		case strings.HasPrefix(word, "months "):
			m.invariant = strings.TrimPrefix(word, "months ")
		case strings.HasPrefix(word, "families "):
			m.requirement = strings.TrimPrefix(word, "families ")
		case strings.HasPrefix(word, "seeds "):
			m.seeds = strings.Fields(word)[1:]
		case strings.HasPrefix(word, "flags "):
			m.flags = strings.Fields(word)[1:]
		case strings.HasPrefix(word, "file "):
			file = strings.TrimPrefix(word, "file ")
		case word != "" && file == "":
			m.about += word
		case word != "":
			return m, fmt.Errorf("%w: %s: %q", errMutant, path, word)
		}
	}
	if m.about == "" || len(m.edits) == 0 || part != nil {
		return m, fmt.Errorf("%w: %s is not complete", errMutant, path)
	}
	return m, nil
}

// patchSources returns the changed files by path. A text that does not stand in its file exactly once fails the test,
// so that a patch is updated together with the code.
func (m mutant) patchSources(t *testing.T) map[string]string {
	t.Helper()
	changed := map[string]string{}
	for _, e := range m.edits {
		source := filepath.Join(moduleRoot(t), filepath.FromSlash(e.file))
		text, ok := changed[source]
		if !ok {
			text = readSource(t, source)
		}
		before, after := strings.TrimSuffix(e.before, "\n"), strings.TrimSuffix(e.after, "\n")
		if before == "" || strings.Count(text, before) != 1 {
			t.Fatalf("%s: its text stands %d times in %s", m.name, strings.Count(text, before), e.file)
		}
		changed[source] = strings.Replace(text, before, after, 1)
	}
	return changed
}

func readSource(t *testing.T, path string) string {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(raw)
}

// TestPatches checks that every patch fits the sources, so that a change of the code that a patch needs to follow is
// noticed at once.
func TestPatches(t *testing.T) {
	for _, m := range slices.Concat(mutantsOf(t, "mutants"), mutantsOf(t, "checks")) {
		t.Run(m.name, func(t *testing.T) { m.patchSources(t) })
	}
}

func moduleRoot(t *testing.T) string {
	t.Helper()
	root, err := filepath.Abs(filepath.Join("..", "..", ".."))
	if err != nil {
		t.Fatal(err)
	}
	return root
}

func mutantsOf(t *testing.T, folder string) []mutant {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join("testdata", folder, "*.patch"))
	if err != nil || len(paths) == 0 {
		t.Fatalf("no mutants: %v", err)
	}
	all := make([]mutant, 0, len(paths))
	for _, path := range paths {
		m, err := readMutant(path)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, m)
	}
	return all
}
