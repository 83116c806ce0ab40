//go:build integration && !race

package command

import (
	"strings"
	"testing"
)

func TestEveryCommandHasAnExampleThatParses(t *testing.T) {
	t.Parallel()
	parsed := map[string]bool{}
	for _, n := range listNodes(t) {
		help := readHelp(t, strings.Fields("help "+n.Path())...)
		_, section, _ := strings.Cut(help, "\nExamples:\n")
		lines := commandLines(section)
		if len(lines) == 0 {
			t.Errorf("%[1]s has no example: add a line that begins with \"gateway %[1]s\" to examples.txt", n.Path())
		}
		for _, args := range lines {
			if line := strings.Join(args, " "); !parsed[line] {
				parsed[line] = true
				if err := parseLine(t.Context(), args); err != nil {
					t.Errorf("gateway %s: %v", line, err)
				}
			}
		}
	}
}
