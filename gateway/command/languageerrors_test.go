//go:build !race

package command_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gongji/gateway/client"
)

// expectEachLanguage runs a command that fails, once for each value of --lang. Its error or its standard error must
// have the text for that value.
func expectEachLanguage(t *testing.T, want map[string]string, args ...string) {
	t.Helper()
	for language, text := range want {
		_, stderr, err := run(t, append([]string{"--lang", language}, args...)...)
		if err == nil {
			t.Fatalf("%s: %q has succeeded", language, args)
		}
		if got := stderr + err.Error() + "\n"; !strings.Contains(got, text+"\n") {
			t.Errorf("%s: got %q, want %q", language, got, text)
		}
	}
}

func TestErrorOfAnotherPackageFollowsLangFlag(t *testing.T) {
	t.Parallel()
	const en, zh = "no such backup: see gateway backup list", "没有该备份：请查看 gateway backup list"
	folder := t.TempDir()
	expectEachLanguage(t, map[string]string{
		"en": folder + "/: " + en, "zh": folder + "/: " + zh, "both": folder + "/: " + en + " / " + zh,
	}, "backup", "verify", "--from", folder)
}

func TestNestedErrorsFollowLangFlag(t *testing.T) {
	t.Parallel()
	const en = "the file must be YAML with endpoint, access_key and secret_key, and optionally region, ca_file and " +
		"virtual_host"
	const zh = "请用 YAML 写明前三项，后三项可选"
	file := writeFile(t, "s3.yaml", "x")
	expectEachLanguage(t, map[string]string{
		"en":   "S3 settings: " + file + ": " + en,
		"zh":   "S3 设置: " + file + ": endpoint、access_key、secret_key、region、ca_file、virtual_host: " + zh,
		"both": "S3 settings / S3 设置: " + file + ": " + en + " / " + zh,
	}, "backup", "list", "--from", "s3://b/p", "--s3-file", file)
}

func TestErrorOfConfigurationFollowsLangFlagAndKeepsItsLine(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "gateway.yaml", "sweep:\n  from_hour: 1.5\n")
	const en, zh = "line 2: sweep.from_hour is 1.5: use a whole number, or put text in quotes", "请使用整数，文本请加引号"
	expectEachLanguage(t, map[string]string{
		"en": en, "zh": "line 2: sweep.from_hour: 1.5: " + zh, "both": en + " / " + zh,
	}, "core", "migrate", "--config", file)
}

func TestErrorInResponseOfNodeFollowsLangFlag(t *testing.T) {
	t.Parallel()
	const en, zh = "institutions: list at most 9 codes, or all", "最多列出 9 个代码，或填写 all"
	const joined = en + " / " + zh
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusUnprocessableEntity)
		problem := client.Problem{Code: "invalid_request", Detail: joined, DetailZH: "内容不正确：" + joined}
		if err := json.NewEncoder(w).Encode(problem); err != nil {
			t.Error(err)
		}
	}))
	defer node.Close()
	expectEachLanguage(t, map[string]string{
		"en":   "invalid_request: " + en,
		"zh":   "invalid_request: 内容不正确：institutions: " + zh,
		"both": "invalid_request: " + joined + " / 内容不正确：" + joined,
	}, "links", "list", "--session", writeFile(t, "session", ""), "--admin", node.URL)
}

func TestUnknownKeyFollowsLangFlagAndNamesItsPage(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "region.yaml", "oficers: []\n")
	const en, zh = "Compare the file with docs/operations/setup.md.", "请对照该页更正。"
	expectEachLanguage(t, map[string]string{
		"en":   "line 1: unknown key: oficers\n" + en,
		"zh":   "line 1: 未知配置项: oficers\n" + zh + "（docs/operations/setup.md）",
		"both": "line 1: unknown key / 未知配置项: oficers\n" + en + " / " + zh,
	}, "region", "create", file, "--dir", t.TempDir())
}

func TestCheckKeepsTheCauseInEachLanguage(t *testing.T) {
	t.Parallel()
	file := writeFile(t, "gateway.yaml", "kafka:\n  brokers: {a: b}\n")
	for _, language := range []string{"en", "zh", "both"} {
		out, _, err := run(t, "--lang", language, "check", "--config", file)
		if err == nil || !strings.Contains(out, "must be an array or slice") {
			t.Errorf("%s: %v\n%s", language, err, out)
		}
	}
}
