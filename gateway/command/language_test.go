//go:build !race

package command_test

import (
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gongji/gateway/command"
	"gongji/gateway/usage"
)

func TestLangFlagTranslatesHelpWhereverItStands(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--lang zh help":                 "监控和修复支付：\n  status ",
		"help --lang=zh keys list":       "列出密钥目录中的密钥。",
		"keys --lang zh list --help":     "用法：gateway keys list",
		"keys --help --lang zh":          "其余子命令只操作一个密钥目录。\n\n命令：\n",
		"help --all --lang zh":           "\n      运行一个节点。\n",
		"help status --lang zh":          "示例：\n  gateway status",
		"help acts approve --lang zh":    "# 请从 gateway acts show 复制",
		"--lang zh help check --lang en": "Usage: gateway check",
	} {
		if out, _, err := run(t, strings.Fields(line)...); err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, no %q in:\n%s", line, err, want, out)
		}
	}
}

func TestChineseHelpFitsEightyColumns(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"", "region restore", "payment find", "directory alias", "people event", "kafka needs"} {
		out, _, err := run(t, strings.Fields("--lang zh help "+name)...)
		text, _, _ := strings.Cut(out, "示例：")
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range strings.Split(text, "\n")[1:] { // the first line is the command line
			if usage.CountColumns(line) > 80 || strings.HasPrefix(strings.TrimSpace(line), "。") {
				t.Errorf("help %s is wrapped badly: %q", name, line)
			}
		}
	}
}

func TestCommandLineErrorsFollowLangFlag(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--lang zh stauts":                       "未知命令 \"stauts\"\n是否要输入: gateway status\n用法和示例: gateway help",
		"--lang en stauts":                       "unknown command \"stauts\"\nDid you mean: gateway status\nFor usage and",
		"status --admni=x --lang zh":             "未知选项 --admni\n是否要输入: --admin\n",
		"--lang en members list --json":          "unknown flag --json\nDid you mean: --output json\n",
		"--lang zh clearing show --json":         "未知选项 --json\n是否要输入: --output json\n",
		"--lang zh console --json":               "未知选项 --json\n此命令也不支持 --output json。\n",
		"--lang zh rules":                        "\"rules\" 需要子命令",
		"--lang zh backup take":                  "缺少选项：--out=DIR\n",
		"--lang zh rules show":                   "缺少参数 \"<region>\"\n",
		"--lang zh status -o xml":                "--output 应为 \"table\",\"json\",\"raw\" 之一，实际为 \"xml\"\n",
		"--lang zh status --admin":               "--admin: 缺少取值\n",
		"--lang zh status extra":                 "多余的参数 extra\n",
		"--lang zh recovery show --wait 3":       "--wait: 应为时长",
		"--lang zh audit export --from x":        "--from: 应为范围内的非负整数，实际为 \"x\"\n",
		"--lang zh directory revoke 1 --draft d": "请用 --key 指定密钥，或使用 --all",
		"--lang en recovery show --wait=-1s":     "no node is specified: use --admin URL, GONGJI_ADMIN or a profile (docs",
		"status --lang fr":                       "unknown language \"fr\": use --lang zh, --lang en or --lang both / 未知语言",
		"help --lang":                            "unknown language \"\"",
	} {
		_, _, err := run(t, strings.Fields(line)...)
		if command.Status(err) != command.StatusUsage || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: want %q, got: %v", line, want, err)
		}
	}
}

// pauses has a reason that looks like a message in both languages and like a format string.
const pauses = `{"pauses":[{"region":"310000","since":"2026-12-18T00:00:00Z","by":"active","reason":"%d open / 检修"}]}`

func TestTableIsTranslatedAndAlignedButUsersTextIsNot(t *testing.T) {
	t.Parallel()
	line := "pause list --session " + writeFile(t, "session", "") + " --admin " + serveJSON(t, pauses)
	for flag, want := range map[string]string{
		" --lang zh": "统筹区  范围      开始                 操作员  理由\n" +
			"310000  两地之间  2026-12-18 08:00:00  active  %d open / 检修\n",
		" --lang en": "REGION  WHAT      SINCE                BY      REASON\n" +
			"310000  the pair  2026-12-18 08:00:00  active  %d open / 检修\n",
		"": "统筹区 REGION  范围 WHAT          开始 SINCE           操作员 BY  理由 REASON\n" +
			"310000         两地之间 the pair  2026-12-18 08:00:00  active     %d open / 检修\n",
	} {
		if out, _, err := run(t, strings.Fields(line+flag)...); err != nil || out != want {
			t.Errorf("%q: %v\n%s", flag, err, out)
		}
	}
}

func TestJSONIsTheSameInEveryLanguage(t *testing.T) {
	t.Parallel()
	node := " -o json --session " + writeFile(t, "session", "") + " --admin " + serveJSON(t, pauses)
	for _, line := range []string{
		"pause list" + node, "pause begin 310000 --reason r" + node, "alarms list" + node, "watch --once" + node,
		"members list --wait" + node, "payment find b-1 --reason r" + node, "recovery show" + node,
		"evidence verify-archive -o json " + t.TempDir() + anyTrust(t), "rules schema",
	} {
		want, _, wantErr := run(t, strings.Fields(line)...)
		for _, flag := range []string{" --lang zh", " --lang en"} {
			out, _, err := run(t, strings.Fields(line+flag)...)
			if !strings.HasPrefix(out, "{") || out != want || command.Status(err) != command.Status(wantErr) {
				t.Errorf("%s: %q, %v, but without --lang %q, %v", line+flag, out, err, want, wantErr)
			}
		}
	}
}

func TestNodesProblemIsPrintedInTheSelectedLanguage(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		http.Error(w, `{"code":"unauthenticated","detail":"no session","detail_zh":"没有会话"}`, http.StatusUnauthorized)
	}))
	defer node.Close()
	for language, want := range map[string]string{
		"zh": "unauthenticated: 没有会话\n会话不存在或已失效，请先执行 gateway login。\n节点未接受请求：原因见上",
		"en": "unauthenticated: no session\nYou are not logged in, or your session has expired. Run gateway login.\n" +
			"the node did not accept the request: see the reason above",
	} {
		_, errs, err := run(t, "status", "--lang", language, "--admin", node.URL, "--session", writeFile(t, "session", ""))
		if !errors.Is(err, command.ErrRefused) || errs+err.Error() != want {
			t.Errorf("%s: %s%v", language, errs, err)
		}
	}
}

func TestLibraryErrorKeepsItsCauseAfterAChineseSentence(t *testing.T) {
	t.Parallel()
	missing := t.TempDir() + "/missing"
	for line, want := range map[string]string{
		"keys list --keys " + missing:                      "无法使用密钥目录 " + missing + "：stat ",
		"evidence verify-archive " + missing + anyTrust(t): "命令 evidence verify-archive 执行失败：open ",
	} {
		_, _, err := run(t, strings.Fields(line+" --lang zh")...)
		if !errors.Is(err, fs.ErrNotExist) || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: %v", line, err)
		}
	}
}
