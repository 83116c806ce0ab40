package ledger_test

import (
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestOutcomeTextsAreUnchanged guards the texts that an approval request may store in the replicated state. Nodes of
// different releases must store the same bytes. Before you edit testdata/outcome-texts.txt, check that the command is
// not under dual control, or that the new text waits for a new effects version.
func TestOutcomeTextsAreUnchanged(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("../*/*.go")
	writers, failed := filepath.Glob("../apply/*/*.go")
	if err = errors.Join(err, failed); err != nil {
		t.Fatal(err)
	}
	files = append(files, writers...)
	var source strings.Builder
	for _, file := range slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") }) {
		text, failed := os.ReadFile(file)
		if failed != nil {
			t.Fatal(failed)
		}
		source.Write(text)
	}
	joined := regexp.MustCompile(`" \+\s+"`).ReplaceAllString(source.String(), "")
	pinned, err := os.ReadFile("testdata/outcome-texts.txt")
	if err != nil || len(pinned) == 0 {
		t.Fatal("the list of texts is missing or empty:", err)
	}
	for line := range strings.Lines(string(pinned)) {
		if !strings.Contains(joined, strings.TrimSpace(line)) {
			t.Errorf("this text of an outcome has changed: %s", line)
		}
	}
}
