package simtest_test

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

var (
	mutantsFlag     = flag.Bool("mutants", false, "plant the bugs of testdata/mutants, one at a time")
	mutantFlag      = flag.String("mutant", "", "plant only those whose name has this in it")
	mutantSeedsFlag = flag.Int("mutantseeds", 20, "so many seeds may look for a bug")
	mutantShareFlag = flag.String("share", "0/1", "K/N: plant every Nth bug, beginning with number K")
)

// runLimit bounds one seed with a planted bug, or the tests of one removed check. Either takes seconds of CPU time, but
// CI runs them at the lowest priority, where they can wait for a processor for many minutes.
const runLimit = 30 * time.Minute

// sourceEdit is one change of one file: before, which must stand in the file exactly once, is replaced by after.
type sourceEdit struct{ file, before, after string }

// mutant is a planted bug, or a removed check: a patch of testdata.
type mutant struct {
	name, about string
	test        string // the package and tests that must fail; empty: the simulation must
	drill       string // the drill that must fail; empty: the storm must
	steps       string // the text that the steps of a seed must report; empty: the patch is for a drill
	invariant   string // that the months drill must report; empty: the patch is for another test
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

// searchBug runs the simulation with the patch's own seeds and then with 1 to last, until one fails. It returns the
// first thing that was wrong, or "". A seed does not fix the order of goroutines, so a second try of it may find more.
func (m mutant) searchBug(t *testing.T, shared *overlay, last int) string {
	t.Helper()
	tests := m.compile(t, shared, "./gateway/internal/simtest")
	seeds := slices.Clone(m.seeds)
	for i := range last {
		seeds = append(seeds, strconv.Itoa(i+1))
	}
	drill, marks := cmp.Or(m.drill, "storm"), []string{"wrong: ", "panic: "}
	if m.invariant != "" {
		drill, marks = "months", []string{"wrong: " + m.invariant + " "}
	}
	if m.requirement != "" {
		marks = []string{": " + m.requirement + " "}
	}
	families := "-families=" + strconv.FormatBool(m.requirement != "")
	if m.steps != "" {
		drill, marks = "", []string{m.steps}
	}
	for i, seed := range seeds {
		// One simulation runs for each processor. With more threads each would spend a fifth of its time waking them.
		args := append([]string{"-test.run=^TestSim$", "-test.cpu=1", "-seed", seed, "-drill", drill, families}, m.flags...)
		if wrong := tests.findFailure(t, marks, args...); wrong != "" {
			return fmt.Sprintf("run %d, seed %s: %s", i+1, seed, wrong)
		}
	}
	return ""
}

// TestMutants shows that the simulation finds bugs: it fails with each planted one, and passes without.
func TestMutants(t *testing.T) {
	t.Parallel()
	if !*mutantsFlag {
		return // TestPatches checks in every run that the patches still fit
	}
	var first, step int
	if _, err := fmt.Sscanf(*mutantShareFlag, "%d/%d", &first, &step); err != nil || first < 0 || first >= step {
		t.Fatalf("-share %s: write K/N, where K is from 0 to N-1", *mutantShareFlag)
	}
	shared := sharedOverlay(t)
	// Bugs that need a seed of their own take longest, so they begin first and do not run alone at the end.
	all := mutantsOf(t, "mutants")
	slices.SortStableFunc(all, func(a, b mutant) int { return len(b.seeds) - len(a.seeds) })
	var group sync.WaitGroup
	slots := make(chan struct{}, runtime.GOMAXPROCS(0))
	for i, m := range all {
		if i%step == first && strings.Contains(m.name, *mutantFlag) {
			slots <- struct{}{}
			group.Go(func() {
				defer func() { <-slots }()
				m.runSearch(t, shared)
			})
		}
	}
	group.Wait()
}

func (m mutant) runSearch(t *testing.T, shared *overlay) {
	t.Helper()
	t.Run(m.name, func(t *testing.T) {
		wrong := m.searchBug(t, shared, *mutantSeedsFlag)
		if wrong == "" {
			t.Fatalf("not found in %d seeds", *mutantSeedsFlag)
		}
		t.Logf("%s: %s", m.name, wrong)
		// TestSim shows that the usual runs find nothing without a bug. For other flags it is shown here.
		if len(m.flags) == 0 {
			return
		}
		if wrong = (mutant{drill: m.drill, flags: m.flags}).searchBug(t, shared, 1); wrong != "" {
			t.Errorf("without the bug: %s", wrong)
		}
	})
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
