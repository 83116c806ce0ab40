//go:build !race

package command_test

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/command"
	"gongji/gateway/config"
)

// serveProblem returns the connection flags for a server that rejects every request but a challenge with an error code.
func serveProblem(t *testing.T, code string) string {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/admin/v1/challenges" {
			w.WriteHeader(http.StatusBadRequest)
		}
		_, _ = fmt.Fprintf(w, `{"code":%q}`, code)
	}))
	t.Cleanup(server.Close)
	return " --session " + writeFile(t, "session", "") + " --admin " + server.URL
}

func TestRejectionGetsAHintForItsCommand(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ line, code, want string }{
		{"whoami", "unauthenticated", "Run gateway login"},
		{"status", "not_found", "--admin is the node's admin listener"},
		{"acts show 99", "not_found", "gateway acts list"},
		{"acts approve 1 --digest abc", "invalid_request", "Check --digest"},
		{"acts approve 1 --digest abc", "wrong_state", "no longer pending"},
		{"links resume 310000", "wrong_state", "gateway links list"},
		{"platforms revoke nope --reason r", "not_found", "gateway platforms list"},
	} {
		_, errs, err := run(t, strings.Fields(c.line+serveProblem(t, c.code))...)
		if command.Status(err) != command.StatusRefused || !strings.Contains(errs, c.want) {
			t.Errorf("%s: %v, no %q in %q", c.line, err, c.want, errs)
		}
	}
}

func TestFailedLoginSaysWhatToCheck(t *testing.T) {
	t.Parallel()
	factors := " --name li --key " + filepath.Join(t.TempDir(), "key") +
		" --passphrase-file " + writeFile(t, "word", "the login passphrase") + " --key-passphrase-file "
	right := factors + writeFile(t, "wrap", "the key passphrase")
	enroll := "operators enroll" + right + " --out " + filepath.Join(t.TempDir(), "li.card")
	if _, _, err := run(t, strings.Fields(enroll)...); err != nil {
		t.Fatal(err)
	}
	node := serveProblem(t, "unauthenticated")
	_, errs, err := run(t, strings.Fields("login"+right+node)...)
	if command.Status(err) != command.StatusRefused || !strings.Contains(errs, "The login failed") ||
		strings.Contains(errs, "Run gateway login") {
		t.Errorf("%q, %v", errs, err)
	}
	_, _, err = run(t, strings.Fields("login"+factors+writeFile(t, "wrap", "another passphrase")+node)...)
	if command.Status(err) != command.StatusRefused || !strings.Contains(err.Error(), "check --key-passphrase-file") {
		t.Error(err)
	}
}

// TestEnrollingAfterAForgottenPassphrase: the command says how to do without the passphrase, and that works.
func TestEnrollingAfterAForgottenPassphrase(t *testing.T) {
	t.Parallel()
	const advice = "--key with a new folder"
	dir, word := t.TempDir(), writeFile(t, "word", "the login passphrase")
	for _, c := range []struct {
		folder, passphrase string
		fails              bool
	}{{"first", "the forgotten one", false}, {"first", "a new passphrase", true}, {"second", "a new passphrase", false}} {
		_, errs, err := run(t, "operators", "enroll", "--name", "li", "--key", filepath.Join(dir, c.folder), "--out",
			filepath.Join(dir, "card"), "--passphrase-file", word, "--key-passphrase-file", writeFile(t, "wrap", c.passphrase))
		if (err != nil) != c.fails || strings.Contains(errs, advice) != c.fails {
			t.Errorf("%+v: %q, %v", c, errs, err)
		}
	}
}

func TestFirstMistakesSayWhatToDo(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	ring := " --keys " + filepath.Join(dir, "root") + " --kek-file " + filepath.Join(dir, "root.kek")
	p := command.Program{Stdout: io.Discard, Stderr: io.Discard, Serve: func(_ context.Context, path string) error {
		_, err := config.Load(path)
		return err
	}}
	for _, c := range []struct {
		line, want string
		status     int
	}{
		{"", "--config FILE", command.StatusRefused},
		{"--config " + writeFile(t, "a.yaml", "datadir: x"), "a.yaml: unknown key / 未知配置项: datadir$", command.StatusRefused},
		{"--config " + writeFile(t, "b.yaml", "listen: {a: x, b: x}"), ": listen.a, listen.b$", command.StatusRefused},
		{"--config " + writeFile(t, "c.yaml", "region: 110000"), "put codes in quotes", command.StatusRefused},
		{"status --admin 127.0.0.1:25101", "http:// or https://", command.StatusUsage}, // fails before any call
		{"directory root-key" + ring, "openssl rand -hex 32", command.StatusRefused},
	} {
		err := p.Run(t.Context(), strings.Fields(c.line))
		if command.Status(err) != c.status || !strings.Contains(err.Error()+"$", c.want) {
			t.Errorf("%s: no %q in: %v", c.line, c.want, err)
		}
	}
}

func TestOutputExplainsEmptyAndCodedValues(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ line, response, want string }{
		{"whoami", `{"region":"310000","node":"n"}`, "this node runs without operators"},
		{"reconcile explain h-1 --peer 310000", `{"id":"h-1"}`, `"h-1": Neither region knows`},
		{"keys cluster list", `{"keys":[{"id":"k","needed_for":"listed"}]}`, "needed: listed (the directory"},
	} {
		node := " --session " + writeFile(t, "session", "") + " --admin " + serveJSON(t, c.response)
		if out, _, err := run(t, strings.Fields(c.line+node)...); err != nil || !strings.Contains(out, c.want) {
			t.Errorf("%s: %v, no %q in %q", c.line, err, c.want, out)
		}
	}
}
