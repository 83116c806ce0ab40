package corecheck_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"testing"

	"gongji/gateway/corecheck"
	"gongji/gateway/internal/domain/person"
)

// TestExamplePersonsHaveValidNumbers: a core system that verifies check digits can store each person of the examples
// and the manual, and the gateway accepts their grants.
func TestExamplePersonsHaveValidNumbers(t *testing.T) {
	t.Parallel()
	root, texts := os.DirFS("../.."), map[string]string{"core check --example": corecheck.PeopleExample}
	for _, start := range []string{"docs", "examples", "adapters/rest/openapi.yaml"} {
		err := fs.WalkDir(root, start, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || !slices.Contains([]string{".md", ".json", ".sql", ".csv", ".yaml"}, path.Ext(name)) {
				return err
			}
			text, err := fs.ReadFile(root, name)
			texts[name] = string(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	identity, count := regexp.MustCompile(`\b\d{6}(19|20)\d\d[01]\d[0-3]\d{4}[\dX]\b`), 0
	for name, text := range texts {
		for _, number := range identity.FindAllString(text, -1) {
			count++
			if _, err := person.ParseNumber(number); err != nil {
				t.Errorf("%s: %s: %v", name, number, err)
			}
		}
	}
	if count == 0 {
		t.Error("no identity number was found")
	}
}
