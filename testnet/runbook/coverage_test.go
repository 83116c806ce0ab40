package runbook_test

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// coveredElsewhere names the pages and sections whose steps this package does not run, each with its test or reason.
var coveredElsewhere = map[string]string{
	"clearing.md":   "TestClearingRunbook",
	"bring-up.md":   "TestTrialOnOneMachine, and TestRunbooks with the Kafka settings for production",
	"inboxes.md":    "TestTwoVersions",
	"console.md":    "the browser tests of package testnet",
	"install.md":    ".ci/packages",
	"kubernetes.md": ".ci/packages, without a cluster",

	"Set up Prometheus and Grafana":          ".ci/monitoring",
	"Upgrade":                                "TestTwoVersions",
	"Upgrading from 0.3.0":                   "TestTwoVersions",
	"Verify a folder":                        "TestPaymentArchivesOnThreeNodes",
	"Root keys":                              "the same commands as in bring-up.md",
	"Low-level commands":                     "TestDirectoryStory",
	"The national mobile-payment convention": "TestNationalCalls",

	"Performance":                  "a measurement",
	"Search among many peers":      "a description",
	"What is signed":               "a description",
	"What the recovery guarantees": "a description",
	"What SIGTERM does":            "a description",
}

// TestEveryProcedureHasATest: a test reads each section of the operations manual that has numbered steps or a
// block of commands.
func TestEveryProcedureHasATest(t *testing.T) {
	var tests strings.Builder
	for _, text := range readFiles(t, "*_test.go") {
		tests.WriteString(text)
	}
	pages := readFiles(t, "../../docs/operations/*.md")
	maps.Copy(pages, readFiles(t, "../../docs/damaged-disk.md"))
	for page, text := range pages {
		if strings.Contains(page, "zh-CN") || coveredElsewhere[page] != "" {
			continue
		}
		for _, heading := range listProcedures(text) {
			if !strings.Contains(tests.String(), strconv.Quote(heading)) {
				t.Errorf("no test runs %q of %s", heading, page)
			}
		}
	}
}

func listProcedures(page string) []string {
	var found []string
	heading, fenced := "", false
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
