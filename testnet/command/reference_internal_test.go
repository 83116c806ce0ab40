//go:build integration

package command

import (
	"flag"
	"io"
	"os"
	"strings"
	"testing"

	"gongji/gateway/usage"
)

var rewrite = flag.Bool("rewrite", false, "write the reference of the commands")

// TestReferenceIsCurrent checks the pages without package gentest, which is internal to the gateway.
func TestReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	const begin = "<!-- BEGIN commands: do not edit, run go generate ./testnet/command -->\n"
	for language, page := range map[usage.Language]string{
		usage.English: "../../docs/reference/testnet.md", usage.Chinese: "../../docs/reference/testnet.zh-CN.md",
	} {
		commands, err := describe(t.Context(), io.Discard, io.Discard).FormatReference(&commandLine{}, language)
		if err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		introduction, _, _ := strings.Cut(string(got), begin)
		want := introduction + begin + commands + "\n<!-- END commands -->\n"
		if string(got) == want {
			continue
		}
		if !*rewrite {
			t.Errorf("%s is out of date: run go generate ./testnet/command", page)
		} else if err := os.WriteFile(page, []byte(want), 0o644); err != nil {
			t.Error(err)
		}
	}
}
