package main_test

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

// TestLinkedModulesAreExplained: the dependency record names every module that a released gateway links.
func TestLinkedModulesAreExplained(t *testing.T) {
	const page = "docs/adr/0006-dependencies.md"
	record, err := os.ReadFile("../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	// Reading go.mod makes Go discard the cached test result when a dependency changes.
	if _, err = os.ReadFile("../../go.mod"); err != nil {
		t.Fatal(err)
	}
	var modules []string
	for _, arch := range []string{"amd64", "arm64", "loong64"} {
		list := exec.CommandContext(t.Context(), "go", "list", "-deps",
			"-f={{with .Module}}{{if not .Main}}{{.Path}}{{end}}{{end}}", "gongji/gateway")
		list.Env = append(os.Environ(), "GOOS=linux", "GOARCH="+arch, "CGO_ENABLED=0")
		list.Stderr = os.Stderr
		out, err := list.Output()
		if err != nil {
			t.Fatal(err)
		}
		modules = append(modules, strings.Fields(string(out))...)
	}
	slices.Sort(modules)
	words := strings.FieldsFunc(string(record), func(r rune) bool { return strings.ContainsRune(" \n,|`()", r) })
	var parsers []string
	for _, module := range slices.Compact(modules) {
		if !slices.Contains(words, module) {
			t.Errorf("the gateway links %s, which %s does not explain", module, page)
		}
		// koanf's module only calls the YAML library.
		if strings.Contains(module, "yaml") && module != "github.com/knadh/koanf/parsers/yaml" {
			parsers = append(parsers, module)
		}
	}
	if len(parsers) != 1 {
		t.Errorf("the gateway must link exactly one YAML library, but it links %q", parsers)
	}
}
