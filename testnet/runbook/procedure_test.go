//go:build integration && linux

package runbook_test

// This file runs independent procedures on one federation.

import (
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"
)

type procedure struct {
	name string
	run  func(*federation)
}

// runProcedures verifies the federation after each procedure. The flag -run can select single procedures.
func (f *federation) runProcedures(procedures []procedure) {
	parent := f.t
	for _, p := range procedures {
		passed := parent.Run(p.name, func(t *testing.T) {
			f.t = t
			f.keepSessions()
			p.run(f)
			f.verify(p.name)
		})
		if f.t = parent; !passed {
			parent.FailNow() // The next procedure would only wait for a broken federation.
		}
	}
}

// keepSessions uses the sessions that verify does not use, so that they do not expire on a slow machine.
func (f *federation) keepSessions() {
	for _, who := range []string{"chen", "lin"} {
		f.awaitResponse(who, f.beijing.nodes[0], "/admin/v1/whoami", isOK)
	}
	for _, r := range f.regions {
		f.retry("", f.as(secondOperator, r.nodes[0], "gateway whoami"))
	}
}

func (f *federation) page(page, heading string) section {
	f.t.Helper()
	return readSection(f.t, "operations/"+page, heading)
}

// do runs a command in Beijing with a person's session.
func (f *federation) do(who, command string, patterns ...string) {
	f.t.Helper()
	f.run("", f.as(who, f.beijing.nodes[0], command), patterns...)
}

// awaitOutput repeats a command in Beijing until its output matches a pattern, and returns the last group.
func (f *federation) awaitOutput(who, command, pattern string) string {
	f.t.Helper()
	var found []string
	await(f.t, command, func() error {
		out, _ := f.try("", f.as(who, f.beijing.nodes[0], command))
		if found = regexp.MustCompile(pattern).FindStringSubmatch(out); found == nil {
			return fmt.Errorf("no %s in:\n%s", pattern, out)
		}
		return nil
	})
	return found[len(found)-1]
}

const approveAct = "gateway acts approve ACT --digest DIGEST"

func (f *federation) byOfficers(command string) {
	f.t.Helper()
	f.withApproval(f.beijing, "chen", "lin", command, approveAct)
}

func (f *federation) byOperators(r *region, command string) {
	f.t.Helper()
	f.withApproval(r, operator, secondOperator, command, approveAct)
}

// importAs runs a script of imports as an operator, line by line. The second operator approves what waits, and the line
// is then repeated if it asks for that.
func (f *federation) importAs(r *region, n node, script string, patterns ...string) {
	f.t.Helper()
	all := ""
	for line := range strings.Lines(script) {
		out, err := f.try("", f.as(operator, n, line))
		if act := regexp.MustCompile(`gateway acts approve \S+ --digest [0-9a-f]+`).FindString(out); act != "" {
			if _, err = f.try("", f.as(secondOperator, n, "gateway whoami")); err != nil {
				f.logIn(r, secondOperator)
			}
			f.run("", f.as(secondOperator, n, act))
			if strings.Contains(out, "run the same command again") {
				out += f.run("", f.as(operator, n, line))
			}
		} else if err != nil {
			f.t.Fatalf("%s: %v\n%s", line, err, out)
		}
		all += out
	}
	for _, pattern := range patterns {
		find(f.t, "("+pattern+")", all)
	}
}

// curlAs runs a curl command of the manual against a node, with a person's session.
func (f *federation) curlAs(who string, n node, command string) {
	f.t.Helper()
	f.retry("", fill(f.t, command, "curl", "curl --fail-with-body", "https://bj1.example:18001", n.admin,
		"cat session", "cat "+f.sessionFile(who, n)))
}

func (f *federation) stopNodes(nodes ...node) {
	for _, n := range nodes {
		f.end(filepath.Join(n.folder, "gateway.pid"), syscall.SIGTERM)
	}
}

func (f *federation) startNodes(nodes ...node) {
	f.t.Helper()
	for _, n := range nodes {
		f.run(n.folder, oneProcessor+" "+f.server+" --config gateway.yaml >> gateway.log 2>&1 & echo $! > gateway.pid")
	}
}

// whileStopped stops a node of Beijing, runs a script in its folder, and waits until the region is ready again.
func (f *federation) whileStopped(n node, script string) {
	f.t.Helper()
	f.stopNodes(n)
	f.run(n.folder, script)
	f.startNodes(n)
	f.awaitReady(f.beijing)
}

// configure replaces the matches of a pattern in the configuration of nodes. The pattern \z appends.
func (f *federation) configure(pattern, text string, nodes ...node) {
	f.t.Helper()
	for _, n := range nodes {
		file, match := filepath.Join(n.folder, "gateway.yaml"), regexp.MustCompile("(?m)"+pattern)
		before := readFile(f.t, f.path(file))
		if !match.MatchString(before) {
			f.t.Fatalf("%s has no %s", file, pattern)
		}
		f.write(file, match.ReplaceAllLiteralString(before, text))
	}
}

// addSettings merges a block of settings into the sections that the configuration of nodes already has.
func (f *federation) addSettings(block string, nodes ...node) {
	f.t.Helper()
	var added map[string]map[string]any
	must(f.t, yaml.Unmarshal([]byte(block), &added))
	for _, n := range nodes {
		var all map[string]any
		file := filepath.Join(n.folder, "gateway.yaml")
		must(f.t, yaml.Unmarshal([]byte(readFile(f.t, f.path(file))), &all))
		for name, settings := range added {
			maps.Copy(all[name].(map[string]any), settings)
		}
		text, err := yaml.Marshal(all)
		must(f.t, err)
		f.write(file, string(text))
	}
}

// trustFlags returns the flags with which an auditor verifies signatures offline.
func (f *federation) trustFlags() string {
	f.t.Helper()
	var flags strings.Builder
	versions, err := filepath.Glob(f.path("office", "versions", "*.json"))
	must(f.t, err)
	for _, file := range versions {
		flags.WriteString(" --directory " + file)
	}
	return flags.String() + " --roots " + f.path("office", "roots.yaml")
}

// withTrust replaces the example directories and root keys of a command.
func (f *federation) withTrust(command string) string {
	f.t.Helper()
	return regexp.MustCompile(` --(directory|roots) \S+`).ReplaceAllString(command, "") + f.trustFlags()
}
