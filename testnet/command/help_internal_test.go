//go:build integration

package command

import (
	"errors"
	"io"
	"io/fs"
	"regexp"
	"strings"
	"testing"
)

func TestEveryCommandHasAnExampleThatParses(t *testing.T) {
	program := describe(t.Context(), io.Discard, io.Discard)
	parser, err := program.NewParser(&commandLine{})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range parser.Model.Leaves(true) {
		var help strings.Builder
		err = Run(t.Context(), []string{"help", n.Name}, &help, io.Discard)
		lines := regexp.MustCompile(`(?m)^  testnet ([^>\n]*)`).FindAllStringSubmatch(help.String(), -1)
		if err != nil || len(lines) == 0 {
			t.Errorf("%s has no example: %v", n.Name, err)
		}
		for _, line := range lines {
			_, _, err = program.Parse(&commandLine{}, strings.Fields(line[1]))
			if err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Errorf("%s: %v", line[0], err)
			}
		}
	}
}
