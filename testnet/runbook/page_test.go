//go:build integration && linux

package runbook_test

// This file takes commands from the manual, and runs them in a shell.

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/testnet/poll"
	"gongji/testnet/programtest"
)

// patience limits each command and each wait. It is generous, because it only ends a test that has failed.
const patience = 2 * time.Minute

// buildPatience is the additional time of a script that builds a program, which can take minutes on a busy machine.
const buildPatience = 10 * time.Minute

// programs has the real programs for all tests of this package.
var programs programtest.Folder

// scratch is a folder with a short path that outlives each test.
var scratch string

func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "gateway" {
		runAsGateway()
	}
	var err error
	if scratch, err = os.MkdirTemp("", "gongji-runbook-"); err != nil {
		panic(err)
	}
	defer func() { _ = os.RemoveAll(scratch) }()
	defer programs.Remove()
	flag.Parse()
	if err = flag.Set("test.parallel", "64"); err != nil { // takePlace sets the limit
		panic(err)
	}
	m.Run()
}

// searchPath returns a value for PATH in which the shell finds the programs gateway and testnet.
func searchPath(t *testing.T) string {
	t.Helper()
	programs.Testnet(t)
	return filepath.Dir(programs.Gateway(t)) + ":" + os.Getenv("PATH")
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

// await retries a step until it succeeds. The pauses grow, because most steps start a program, which costs as much CPU
// time as half a second of an idle federation.
func await(t *testing.T, what string, step func() error) {
	t.Helper()
	awaitWithPauses(t, what, 200*time.Millisecond, step)
}

// watch is await for a step that starts no program.
func watch(t *testing.T, what string, step func() error) {
	t.Helper()
	awaitWithPauses(t, what, 30*time.Millisecond, step)
}

func awaitWithPauses(t *testing.T, what string, first time.Duration, step func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	began := time.Now()
	for err := step(); err != nil; err = step() {
		if !poll.Pause(ctx, min(first+time.Since(began)/4, 10*first)) {
			t.Fatalf("%s: %v", what, err)
		}
	}
}

// section is the text under one heading of the manual, up to the next heading.
type section struct {
	t          *testing.T
	name, text string
}

var fencedBlock = regexp.MustCompile("(?s)```\\w*\n(.*?)```")

func readSection(t *testing.T, page, heading string) section {
	t.Helper()
	var text strings.Builder
	inside, fenced := false, false
	for line := range strings.Lines(readFile(t, filepath.Join("..", "..", "docs", page))) {
		fenced = fenced != strings.HasPrefix(strings.TrimSpace(line), "```")
		if !fenced && strings.HasPrefix(line, "#") {
			inside = strings.Trim(line, "# \n") == heading
		} else if inside {
			text.WriteString(line)
		}
	}
	if text.Len() == 0 {
		t.Fatalf("%s has no section %q", page, heading)
	}
	return section{t, page + ", " + heading, text.String()}
}

// readExamples returns a guide as one section, without the output that it shows.
func readExamples(t *testing.T, name string) section {
	t.Helper()
	text := readFile(t, filepath.Join("..", "..", "docs", "guides", name+".md"))
	return section{t, name, regexp.MustCompile("(?s)```text\n.*?```").ReplaceAllString(text, "")}
}

// block returns the first code block that contains the words.
func (s section) block(words string) string {
	s.t.Helper()
	for _, m := range fencedBlock.FindAllStringSubmatch(s.text, -1) {
		if strings.Contains(m[1], words) {
			return m[1]
		}
	}
	s.t.Fatalf("%s has no code block with %q", s.name, words)
	return ""
}

// blocks returns the section's code blocks. Their number is checked, so that a step cannot be added without its test.
func (s section) blocks(want int) []string {
	s.t.Helper()
	var all []string
	for _, m := range fencedBlock.FindAllStringSubmatch(s.text, -1) {
		all = append(all, m[1])
	}
	if len(all) != want {
		s.t.Fatalf("%s has %d code blocks, but the test runs %d", s.name, len(all), want)
	}
	return all
}

// command returns the first line of a code block, or the first inline code, that contains the words.
func (s section) command(words string) string {
	s.t.Helper()
	var all []string
	for _, m := range fencedBlock.FindAllStringSubmatch(s.text, -1) {
		all = slices.AppendSeq(all, strings.Lines(strings.ReplaceAll(m[1], "\\\n", "")))
	}
	for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(fencedBlock.ReplaceAllString(s.text, ""), -1) {
		all = append(all, m[1])
	}
	at := slices.IndexFunc(all, func(line string) bool { return strings.Contains(line, words) })
	if at < 0 {
		s.t.Fatalf("%s has no command with %q", s.name, words)
	}
	line, _, _ := strings.Cut(all[at], " #")
	return strings.TrimSpace(line)
}

// fill replaces a page's examples, given as pairs of old and new text. Each must occur.
func fill(t *testing.T, script string, pairs ...string) string {
	t.Helper()
	for pair := range slices.Chunk(pairs, 2) {
		if !strings.Contains(script, pair[0]) {
			t.Fatalf("no %q in:\n%s", pair[0], script)
		}
	}
	return strings.NewReplacer(pairs...).Replace(script)
}

// shell runs scripts in a folder that was empty at first.
type shell struct {
	t           *testing.T
	dir         string
	base        int    // replaces port 19000 of the manual
	definitions string // of the Kafka flags; they precede each script
	used        *cpuTime
}

func (s *shell) path(names ...string) string {
	return filepath.Join(s.dir, filepath.Join(names...))
}

func (s *shell) write(name, text string) {
	s.t.Helper()
	must(s.t, os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	must(s.t, os.WriteFile(s.path(name), []byte(text), 0o600))
}

// addKEKFiles protects the authority's keys with files instead of passphrases, as the manual's trial does.
func addKEKFiles(script string) string {
	office := regexp.MustCompile(`gateway office (key|init|invite|admit|sign|renew) (.*\\\n)*.*`)
	return office.ReplaceAllStringFunc(script, func(line string) string {
		if strings.Contains(line, "--kek-file") {
			return line
		}
		return regexp.MustCompile(`--keys ([$\w]+)`).ReplaceAllString(line, "$0 --kek-file $1.kek")
	})
}

// readRootsAloud passes the fingerprints that a script's new key holders see to the command that asks for them.
func readRootsAloud(script string) string {
	script = regexp.MustCompile(`gateway office key [^;\n]*`).ReplaceAllString(script, "$0 | tee -a holders")
	return regexp.MustCompile(`gateway office (init|roots) `).ReplaceAllString(script,
		"${0}--fingerprint $$(grep -oE '([0-9a-f]{8}-){3}[0-9a-f]{8}' holders | paste -sd, -; rm holders) ")
}

// try runs a script in a subfolder until its first error, and returns all its output.
func (s *shell) try(folder, script string) (string, error) {
	script = addKEKFiles(script)
	script = regexp.MustCompile(`(127\.0\.0\.1:|--port )19(\d{3})\b`).ReplaceAllStringFunc(s.definitions+script,
		func(text string) string {
			offset, _ := strconv.Atoi(text[len(text)-3:])
			return text[:len(text)-5] + strconv.Itoa(s.base+offset)
		})
	repository, err := filepath.Abs(filepath.Join("..", ".."))
	if err != nil {
		return "", err
	}
	limit := patience
	if strings.Contains(script, "go build") {
		limit += buildPatience
	}
	ctx, cancel := context.WithTimeout(s.t.Context(), limit)
	defer cancel()
	bash := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	bash.Dir, bash.WaitDelay = s.path(folder), time.Second
	bash.Env = append(os.Environ(), "gongji="+repository, "PATH="+searchPath(s.t), "XDG_CONFIG_HOME="+s.dir)
	out, err := bash.CombinedOutput()
	s.used.addExited(bash)
	if err != nil {
		err = fmt.Errorf("in ./%s:\n%s\n%w:\n%s", folder, script, err, out)
	}
	return string(out), err
}

// run runs a script that must succeed, and whose output must match the patterns.
func (s *shell) run(folder, script string, patterns ...string) string {
	s.t.Helper()
	out, err := s.try(folder, script)
	must(s.t, err)
	return s.requireMatches(script, out, patterns)
}

func (s *shell) requireMatches(script, out string, patterns []string) string {
	s.t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(out) {
			s.t.Fatalf("%s\nprinted no %s:\n%s", script, pattern, out)
		}
	}
	return out
}

// retry is run for commands that rightly fail during an election, or while a busy broker does not respond in time.
func (s *shell) retry(folder, script string, patterns ...string) string {
	s.t.Helper()
	var out string
	await(s.t, "a command", func() error {
		var err error
		out, err = s.try(folder, script)
		return err
	})
	return s.requireMatches(script, out, patterns)
}
