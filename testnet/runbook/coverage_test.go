package runbook_test

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// coveredElsewhere names the pages and sections whose steps this package does not run, each with its test or reason.
var coveredElsewhere = map[string]string{
	"rounds.md":  "TestClearingRunbook",
	"console.md": "the browser tests of package testnet",
	"install.md": ".ci/packages",
	"alarms.md":  ".ci/monitoring, which sets up Prometheus and Grafana",

	"Upgrading from 0.6.0": "a list of other procedures",
	"Upgrading from 0.5.0": "a list of other procedures",
	"Upgrading from 0.4.0": "a list of other procedures",
	"Upgrading from 0.3.0": "a list of other procedures",

	"Upgrade from a release before 0.6.0": "the tests that open the recorded folders of those releases",

	"earlier-releases.md, Hosted regions with a shared CA": "TestProvince of package host",

	"clearing.md, Irregular items": "TestClearingRunbook",

	"directory.md, Exceptions": "TestRenewalExceptions and TestRenewalFromFile, which forge requests",

	"connect.md, Try the example core system":         "TestConnect",
	"connect.md, Check your own system":               "TestConnect, with the example core system",
	"connect.md, Connect the production system":       "connectPostgres, before the first payment of TestRunbooks",
	"connect.md, The five rules":                      "a description",
	"core-sql.md, Connect MySQL or MariaDB":           "the same commands as Try MariaDB",
	"core-sql.md, After a failover that lost commits": "TestRepairOfPostgres, and a list of other procedures",

	"After a start":                "a description, which repairWrongClocks checks",
	"A lost or stolen key":         "a table of other procedures",
	"Performance":                  "a measurement",
	"Search among many peers":      "a description",
	"What is signed":               "a description",
	"What the recovery guarantees": "a description",
	"What SIGTERM does":            "a description",
}

// TestEveryProcedureHasATest: a test reads each section of the operations manual that has numbered steps, a
// block of commands or settings, or a sentence that says to run a command or how to fix something.
func TestEveryProcedureHasATest(t *testing.T) {
	var tests strings.Builder
	for _, text := range readFiles(t, "*_test.go") {
		tests.WriteString(text)
	}
	pages := readFiles(t, "../../docs/operations/*.md")
	for _, page := range []string{"capacity", "connect", "core-sql", "embedded-store", "kafka", "rules", "takeover"} {
		maps.Copy(pages, readFiles(t, "../../docs/"+page+".md"))
	}
	pagesOf := map[string][]string{}
	for page, text := range pages {
		for _, heading := range listProcedures(text) {
			if !strings.Contains(page, "zh-CN") {
				pagesOf[heading] = append(pagesOf[heading], page)
			}
		}
	}
	for heading, all := range pagesOf {
		for _, page := range all {
			want := strconv.Quote(heading)
			if len(all) > 1 { // A test of one page must not count for another.
				want = page + `", ` + want
			}
			if coveredElsewhere[page]+coveredElsewhere[page+", "+heading] == "" && !strings.Contains(tests.String(), want) {
				t.Errorf("no test runs %q of %s", heading, page)
			}
		}
	}
}

// proseSteps matches a command to run, a fix, and an indented block of settings.
var proseSteps = regexp.MustCompile("\\b[Rr]uns?\\s+`gateway\\s|To\\s+fix\\s+this|\n\n    \\w+: ")

func listProcedures(page string) []string {
	var found []string
	heading, fenced := "", false
	page = proseSteps.ReplaceAllString(page, "\n1. ")
	for line := range strings.Lines(page) {
		fenced = fenced != strings.HasPrefix(strings.TrimSpace(line), "```")
		if !fenced && strings.HasPrefix(line, "#") {
			heading = strings.Trim(line, "# \n")
		} else if strings.HasPrefix(line, "1. ") || fenced && strings.Contains(line, "gateway ") {
			found = append(found, heading)
		}
	}
	return slices.Compact(found)
}

func readFiles(t *testing.T, pattern string) map[string]string {
	t.Helper()
	names, err := filepath.Glob(pattern)
	if len(names) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	files := map[string]string{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		files[filepath.Base(name)] = string(text)
	}
	return files
}
