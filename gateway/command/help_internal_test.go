//go:build !race

package command

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/kong"
	"go.yaml.in/yaml/v3"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/internal/simtest/gentest"
	"gongji/gateway/usage"
	"gongji/internal/bilingual"
)

// listNodes returns every command of the program, including the old forms.
func listNodes(t *testing.T) []*kong.Node {
	t.Helper()
	parser, err := describe(t.Context(), &cli.Program{}).NewParser(&commandLine{})
	if err != nil {
		t.Fatal(err)
	}
	all := slices.Clone(parser.Model.Children)
	for i := 0; i < len(all); i++ {
		all = append(all, all[i].Children...)
	}
	return all
}

func readHelp(t *testing.T, args ...string) string {
	t.Helper()
	var out strings.Builder
	if err := (&Program{Stdout: &out, Stderr: io.Discard}).Run(t.Context(), args); err != nil {
		t.Fatalf("%q: %v", args, err)
	}
	return out.String()
}

func TestOverviewIsShortAndComplete(t *testing.T) {
	t.Parallel()
	help := readHelp(t, "--help")
	lines := strings.Split(help, "\n")
	if strings.Count(help, "\n  ") > 25 || help != readHelp(t, "help") || !strings.Contains(help, "help --all") {
		t.Errorf("%d lines:\n%s", len(lines), help)
	}
	all, completion := readHelp(t, "help", "--all"), readHelp(t, "completion", "bash")
	for _, n := range listNodes(t) {
		advanced := n.Tag.Has("advanced")
		if n.Depth() == 0 && strings.Contains(help, "\n  "+n.Name+" ") == (n.Hidden || advanced) {
			t.Errorf("%s is hidden: %t, but the overview disagrees", n.Name, n.Hidden || advanced)
		}
		if advanced && (!strings.Contains(all, "\n  "+n.Path()) || !strings.Contains(completion, n.Name)) {
			t.Errorf("help --all or the completion lacks %s", n.Path())
		}
	}
}

// TestReferenceIsCurrent also rewrites the page, with the flag -rewrite that directory_test.go defines.
func TestReferenceIsCurrent(t *testing.T) {
	t.Parallel()
	program := describe(t.Context(), &cli.Program{})
	en, errEN := program.FormatReference(&commandLine{}, usage.English)
	zh, errZH := program.FormatReference(&commandLine{}, usage.Chinese)
	if err := errors.Join(errEN, errZH); err != nil {
		t.Fatal(err)
	}
	page := bilingual.Concat(describeVariables(t), describeStatuses(), bilingual.Text{EN: en, ZH: zh})
	g := gentest.Generator{Package: "gateway/command", Rewrite: flag.Lookup("rewrite").Value.String() == "true"}
	g.CheckBlock(t, "docs/reference/commands.md", "commands", page)
}

func describeVariables(t *testing.T) bilingual.Text {
	t.Helper()
	var variables map[string]string // by the key of a profile
	text, err := yaml.Marshal(cli.Connection{
		Admin: cli.EnvAdmin, CA: cli.EnvCA, TLSCert: cli.EnvTLSCert, TLSKey: cli.EnvTLSKey, Session: cli.EnvSession,
	})
	if err = errors.Join(err, yaml.Unmarshal(text, &variables)); err != nil {
		t.Fatal(err)
	}
	rows := ""
	for _, key := range slices.Sorted(maps.Keys(variables)) {
		rows += fmt.Sprintf("| `%s` | `--%s` | `%s` |\n", variables[key], strings.ReplaceAll(key, "_", "-"), key)
	}
	rows += fmt.Sprintf("| `%s` | `--profile` | |\n", cli.EnvProfile)
	return bilingual.Format(
		"## Environment variables\n\n| Variable | Flag | Key in a profile |\n| --- | --- | --- |\n%s\n"+
			"`%s` replaces the path of the profile file, and `XDG_CONFIG_HOME` replaces `~/.config`.\n"+
			"The profile file may have at most %d KiB.\n\n"+
			"An empty `%s` or `%s` is an error unless a flag selects the node.\nAny other empty variable counts as unset.\n",
		"## 环境变量\n\n| 变量 | 选项 | 连接配置的键 |\n| --- | --- | --- |\n%s\n"+
			"`%s` 可替换连接配置文件的路径，`XDG_CONFIG_HOME` 可替换 `~/.config`。\n连接配置文件最大为 %d KiB。\n\n"+
			"`%s` 或 `%s` 为空时会报错，除非已用选项指定节点。\n其他变量为空则视为未设置。\n",
		rows, cli.EnvProfileFile, cli.ProfileFileMax>>10, cli.EnvAdmin, cli.EnvProfile)
}

func describeStatuses() bilingual.Text {
	table := bilingual.Text{
		EN: "\n## Exit statuses\n\n| Status | Meaning |\n| --- | --- |\n",
		ZH: "\n## 退出码\n\n| 退出码 | 含义 |\n| --- | --- |\n",
	}
	for status, meaning := range []bilingual.Text{
		StatusGood: {EN: "The command succeeded.", ZH: "命令成功。"},
		StatusRefused: {
			EN: "The command failed, a check failed, or the operation is waiting for a second person's approval.",
			ZH: "命令失败、检查未通过，或操作正在等待第二人复核。",
		},
		StatusUsage: {EN: "The command line or the profile is invalid.", ZH: "命令行或连接配置有误。"},
		StatusDoubtful: {
			EN: "The command succeeded with a warning, such as overdue work, an open money alarm, or a key that was " +
				"revoked later.",
			ZH: "命令成功但有警告，如有逾期事项、未处理的资金告警，或密钥后来被吊销。",
		},
		StatusUnjudged: {
			EN: "Evidence cannot be verified with the signed member lists given in `--directory`.",
			ZH: "无法用 `--directory` 提供的已签名成员目录验证证据。",
		},
		StatusPending: {
			EN: "The operation is waiting for approval, and `" + cli.EnvPending + "=1` is set. This replaces status 1.",
			ZH: "操作正在等待复核，且设置了 `" + cli.EnvPending + "=1`。它取代退出码 1。",
		},
	} {
		table = bilingual.Concat(table, bilingual.Format("| %d | %s |\n", "| %d | %s |\n", status, meaning))
	}
	return table
}
