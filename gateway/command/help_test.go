//go:build !race

package command_test

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/command"
	"gongji/gateway/version"
)

func TestHelpAndVersionCommands(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"version":                  "gateway " + version.String() + "\n",
		"--version":                "gateway " + version.String() + "\n",
		"help keys cluster list":   "Usage: gateway keys cluster list",
		"keys help list":           "Usage: gateway keys list",
		"keys list --help":         "gateway keys list --keys keys --kek-file kek",
		"help backup":              `Without a command, gateway backup runs "gateway backup take".`,
		"help status":              "GONGJI_ADMIN",
		"help --all":               "\n  book export balances --out=FILE",
		"completion bash":          "'gateway keys rotation') commands='start show cancel'",
		"rules show 100000 --help": "Usage: gateway rules show",
	} {
		if out, _, err := run(t, strings.Fields(line)...); err != nil || !strings.Contains(out, want) {
			t.Errorf("%s: %v, no %q in:\n%s", line, err, want, out)
		}
	}
}

func TestMistypedCommandLineGetsASuggestion(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"stauts":                 "输入: gateway status\n",
		"help stauts":            "输入: gateway status\n",
		"payments find":          "输入: gateway payment\n",
		"keys lsit":              "输入: gateway keys list\n",
		"backup verfy":           "输入: gateway backup verify\n",
		"approve":                "输入: gateway region approve, gateway acts approve\n",
		"platform list":          "输入: gateway platforms",
		"start":                  "输入: gateway serve\n",
		"keys rotation status":   "输入: gateway keys rotation show\n",
		"status -admin x":        "输入: --admin\n",
		"--confg a":              "输入: --config\n",
		"status --admni=x":       "输入: --admin\n",
		"keys list --kek k":      "输入: --kek-file\n",
		"notices list --json":    "输入: --output json\n",
		"--admin x status":       "输入: gateway status --admin\n",
		"rules":                  "check, diff, explain",
		"dance":                  "未知命令\nFor usage and examples / 用法和示例: gateway help",
		"acts approve --admin x": "gateway help acts approve",
	} {
		_, _, err := run(t, strings.Fields(line)...)
		if command.Status(err) != command.StatusUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: no %q in: %v", line, want, err)
		}
	}
}

// serveJSON returns the address of a server that responds to every request with document.
func serveJSON(t *testing.T, document string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, document)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func TestOutputFlagPrintsJSON(t *testing.T) {
	t.Parallel()
	node := " --session " + writeFile(t, "session", "") + " --admin " + serveJSON(t, `{"day":"2026-12-18"}`)
	for line, format := range map[string]string{
		"status" + node:                                        "raw",
		"platforms list" + node:                                "json",
		"notices list" + node:                                  "json",
		"recovery show" + node:                                 "json",
		"reconcile show --peer 310000 --day today" + node:      "json",
		"reconcile explain h-1 --peer 310000" + node:           "json",
		"evidence verify-archive " + t.TempDir() + anyTrust(t): "json",
	} {
		out, _, err := run(t, strings.Fields(line+" --output "+format)...)
		if !strings.HasPrefix(out, "{") {
			t.Errorf("%s: %q, %v", line, out, err)
		}
	}
}

func TestPendingApprovalHasItsOwnStatusOnRequest(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusAccepted)
		_, _ = io.WriteString(w, `{"id":"a-1","digest":"d"}`)
	}))
	defer node.Close()
	for value, want := range map[string]int{"": command.StatusRefused, "1": command.StatusPending} {
		p := command.Program{Stdout: io.Discard, Stderr: io.Discard, LookupEnv: func(name string) (string, bool) {
			return map[string]string{"GONGJI_EXIT_PENDING": value}[name], false
		}}
		err := p.Run(t.Context(), []string{"operators", "unlock", "li", "--admin", node.URL, "--session", "none"})
		if command.Status(err) != want || !errors.Is(err, command.ErrWaits) {
			t.Errorf("with %q, the status is %d: %v", value, command.Status(err), err)
		}
	}
}

func TestRulesNeedNoInstitutions(t *testing.T) {
	t.Parallel()
	sample, err := os.ReadFile("../internal/formats/rulebook/regions/100000.yaml")
	text := regexp.MustCompile(`(?m)^ *institutions:.*\n(  - .*\n|    .*\n)*`).ReplaceAllString(string(sample), "")
	if _, errs, failed := run(t, "rules", "check", writeFile(t, "rules.yaml", text)); err != nil || failed != nil {
		t.Error(err, failed, errs)
	}
}

func TestFailedApprovalSaysWhatHappened(t *testing.T) {
	t.Parallel()
	node := serveJSON(t, `{"id":"a-1","state":"done","status":404,"result":"{\"code\":\"not_found\"}"}`)
	out, errs, err := run(t, "acts", "approve", "a-1", "--digest", "d", "--admin", node,
		"--session", writeFile(t, "session", ""))
	if !errors.Is(err, command.ErrRefused) || !strings.Contains(err.Error(), "submit the operation again") ||
		!strings.HasPrefix(out, "a-1: done, status 404\na-1: approved, but the operation failed") || !strings.Contains(errs,
		"not_found") {
		t.Errorf("%q, %q, %v", out, errs, err)
	}
}

func TestPublicKeyInAnotherFormNamesTheRightOne(t *testing.T) {
	t.Parallel()
	bundle := writeFile(t, "bundle", "{}")
	for _, key := range []string{"04" + strings.Repeat("ab", 64), strings.Repeat("ab", 64), "MFkwEwYH"} {
		roots := writeFile(t, "roots.yaml", "threshold: 1\nroots: [{id: a, public: "+key+"}]\n")
		for _, args := range [][]string{
			{"evidence", "verify", bundle, "--directory", bundle, "--roots", roots},
			{"directory", "verify", bundle, "--roots", roots},
		} {
			if _, _, err := run(t, args...); err == nil || !strings.Contains(err.Error(), "base64 of 04, x and y") {
				t.Errorf("%q: %v", args, err)
			}
		}
	}
}
