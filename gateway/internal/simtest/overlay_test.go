//go:build soak

package simtest_test

// This file builds tests with the patches of testdata. A build for each patch would take longer than the tests, so one
// overlay holds them all: a patched function begins with its patched bodies, and the environment chooses among them.

import (
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

// patchEnv names the patch that is in force in a program of the shared overlay; without it none is.
const patchEnv = "GONGJI_PATCH"

// switchFile is added to each patched package.
const switchFile = "package %s\n\nimport \"os\"\n\nvar patchInForce = os.Getenv(%q)\n"

// splitFile is a Go file, cut at the braces of its functions.
type splitFile struct {
	pkg     string
	outside []string // the text before each body, and that after the last
	bodies  []string // without their braces
	results []string // as each function declares them
}

// splitSource cuts a file's text; the path is for errors.
func splitSource(t *testing.T, path, text string) splitFile {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, text, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	between := func(from, to token.Pos) string { return text[from-file.FileStart : to-file.FileStart] }
	s, at := splitFile{pkg: file.Name.Name}, file.FileStart
	for _, d := range file.Decls {
		if f, ok := d.(*ast.FuncDecl); ok && f.Body != nil {
			s.outside = append(s.outside, between(at, f.Body.Lbrace+1))
			s.bodies = append(s.bodies, between(f.Body.Lbrace+1, f.Body.Rbrace))
			s.results = append(s.results, strings.TrimSpace(between(f.Type.Params.End(), f.Body.Lbrace)))
			at = f.Body.Rbrace
		}
	}
	s.outside = append(s.outside, between(at, file.FileEnd))
	return s
}

// formatBranch is the statement that runs body i in place of the original one while a patch is in force. The function
// literal gives the body its own labels and named results.
func (s splitFile) formatBranch(i int, patch string) string {
	if s.results[i] == "" {
		return fmt.Sprintf("if patchInForce == %q { func() {%s}(); return };", patch, s.bodies[i])
	}
	return fmt.Sprintf("if patchInForce == %q { return func() %s {%s}() };", patch, s.results[i], s.bodies[i])
}

// changesOnlyBodies reports whether a patch leaves types, imports and signatures alone, so that it can be switched.
func (m mutant) changesOnlyBodies(t *testing.T) bool {
	t.Helper()
	for path, text := range m.patchSources(t) {
		if !slices.Equal(splitSource(t, path, text).outside, splitSource(t, path, readSource(t, path)).outside) {
			return false
		}
	}
	return true
}

// mergePatches returns the files, by path, that hold all these patches behind their switch.
func mergePatches(t *testing.T, patches []mutant) map[string]string {
	t.Helper()
	branches := map[string][]string{} // by file and function
	for _, m := range patches {
		for path, text := range m.patchSources(t) {
			original, patched := splitSource(t, path, readSource(t, path)), splitSource(t, path, text)
			if branches[path] == nil {
				branches[path] = make([]string, len(original.bodies))
			}
			for i, body := range patched.bodies {
				if body != original.bodies[i] {
					branches[path][i] += patched.formatBranch(i, m.path)
				}
			}
		}
	}
	files := map[string]string{}
	for path, added := range branches {
		s := splitSource(t, path, readSource(t, path))
		var text strings.Builder
		for i, body := range s.bodies {
			text.WriteString(s.outside[i] + added[i] + body)
		}
		files[path] = text.String() + s.outside[len(s.bodies)]
		files[filepath.Join(filepath.Dir(path), "patchinforce.go")] = fmt.Sprintf(switchFile, s.pkg, patchEnv)
	}
	return files
}

// overlay is a set of replaced files, and the test programs that were built with it. Safe for concurrent use.
type overlay struct {
	dir string

	mu       sync.Mutex
	programs map[string]string // by package
}

// newOverlay writes files, given by the paths that they replace, for the option -overlay of the go command.
func newOverlay(t *testing.T, files map[string]string) *overlay {
	t.Helper()
	o := &overlay{dir: t.TempDir(), programs: map[string]string{}}
	replace := map[string]string{}
	for path, text := range files {
		copied := filepath.Join(o.dir, fmt.Sprintf("%d-%s", len(replace), filepath.Base(path)))
		if err := os.WriteFile(copied, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		replace[path] = copied
	}
	raw, err := json.Marshal(map[string]any{"Replace": replace})
	if err == nil {
		err = os.WriteFile(filepath.Join(o.dir, "overlay.json"), raw, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// sharedOverlay holds every patch that can be switched. Planted bugs and removed checks are both in it, so that the
// build cache serves both tests.
func sharedOverlay(t *testing.T) *overlay {
	t.Helper()
	all := slices.Concat(mutantsOf(t, "mutants"), mutantsOf(t, "checks"))
	return newOverlay(t, mergePatches(t, slices.DeleteFunc(all, func(m mutant) bool { return !m.changesOnlyBodies(t) })))
}

// buildTests compiles the tests of a package, once, and returns the program's path. It includes the integration tests,
// because a patch may name one.
func (o *overlay) buildTests(t *testing.T, pkg string) string {
	t.Helper()
	o.mu.Lock()
	defer o.mu.Unlock()
	if program, ok := o.programs[pkg]; ok {
		return program
	}
	program := filepath.Join(o.dir, fmt.Sprintf("%d.test", len(o.programs)))
	c := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", //nolint:gosec // a patch of this folder
		"-tags=integration", "-ldflags=-s -w", "-o", program, "-overlay", filepath.Join(o.dir, "overlay.json"), pkg)
	c.Dir = moduleRoot(t)
	if out, err := c.CombinedOutput(); err != nil {
		t.Fatalf("the patched sources do not compile: %v\n%s", err, out)
	}
	o.programs[pkg] = program
	return program
}

// patchedTests are the compiled tests of a package, with one patch in force.
type patchedTests struct{ program, dir, patch string }

// compile returns the tests of a package with this patch: from the shared overlay, or else from a build of its own.
func (m mutant) compile(t *testing.T, shared *overlay, pkg string) patchedTests {
	t.Helper()
	o := shared
	if !m.changesOnlyBodies(t) {
		o = newOverlay(t, m.patchSources(t))
	}
	return patchedTests{program: o.buildTests(t, pkg), dir: filepath.Join(moduleRoot(t), pkg), patch: m.path}
}

// findFailure runs the tests. It returns "" if they pass, and otherwise what follows the first of the marks in their
// output. A failure without a mark, or one that took runLimit, shows nothing about the patch and fails t.
func (p patchedTests) findFailure(t *testing.T, marks []string, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), runLimit)
	defer cancel()
	c := exec.CommandContext(ctx, p.program, args...) //nolint:gosec // built a moment ago
	c.Dir = p.dir
	c.Env = append(c.Environ(), patchEnv+"="+p.patch)
	out, err := c.CombinedOutput()
	if err == nil {
		return ""
	}
	for line := range strings.Lines(string(out)) {
		for _, mark := range marks {
			if _, what, ok := strings.Cut(line, mark); ok && ctx.Err() == nil {
				return strings.TrimSpace(what)
			}
		}
	}
	t.Fatalf("%v ended without a word on what is wrong: %v\n%s", args, err, out[max(0, len(out)-2000):])
	return ""
}
