package recordgen_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/internal/support/record/recordgen"
)

var rewrite = flag.Bool("rewrite", false, "write the generated files before comparing them")

// TestGeneratedIsCurrent: the Walk methods in the repository match the current structs.
func TestGeneratedIsCurrent(t *testing.T) {
	t.Parallel()
	found, err := filepath.Glob("../../../*/*/" + recordgen.Output)
	if err != nil || len(found) == 0 {
		t.Fatalf("%d generated files: %v", len(found), err)
	}
	for _, file := range found {
		want, err := recordgen.Generate(filepath.Dir(file))
		if err == nil && *rewrite {
			err = os.WriteFile(file, want, 0o644)
		}
		if err != nil {
			t.Fatal(file, err)
		}
		if got, err := os.ReadFile(file); err != nil || string(got) != string(want) {
			t.Errorf("%s is out of date (%v): run go generate ./gateway/internal/support/...", file, err)
		}
	}
}

// TestRefusals: what has no encoding is refused with the record and the field.
func TestRefusals(t *testing.T) {
	t.Parallel()
	for source, want := range map[string]string{
		"type Price struct { Yuan float64 }":                           "Price: field Yuan",
		"type List struct { Counts []int }":                            "List: field Counts",
		"type Old struct { A bool `record:\"rare\"`; B int }":          "only the last field",
		"type Sum struct { A int; B [32]byte `record:\"rare\"` }":      "a text, a list or an optional record",
		"type Ask struct { Name map[string]string }\nfunc F() { G() }": "Ask: field Name",
	} {
		dir := t.TempDir()
		for name, text := range map[string]string{"go.mod": "module x\n", "records.go": "package x\n\n" + source + "\n"} {
			if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := recordgen.Generate(dir); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", source, err, want)
		}
	}
}
