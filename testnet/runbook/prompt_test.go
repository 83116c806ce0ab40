//go:build integration && linux

package runbook_test

import (
	"bufio"
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

// typeAt runs a command in a pseudo-terminal, and types when it has shown the prompt. It returns the output up to the
// prompt, and the rest.
func typeAt(t *testing.T, dir, command, prompt, typed string) (string, string) {
	t.Helper()
	program := programs.Gateway(t)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	c := exec.CommandContext(ctx, "script", "-qec", "exec "+program+" --lang en "+command, "/dev/null")
	c.Dir, c.Env = dir, append(os.Environ(), "XDG_CONFIG_HOME="+dir)
	keyboard, err := c.StdinPipe()
	must(t, err)
	screen, err := c.StdoutPipe()
	must(t, err)
	must(t, c.Start())
	shown := bufio.NewReader(screen)
	var before strings.Builder
	for !strings.HasSuffix(before.String(), prompt) {
		next, failed := shown.ReadByte()
		if failed != nil {
			t.Fatalf("%s does not show %q:\n%s", command, prompt, &before)
		}
		before.WriteByte(next)
	}
	_, _ = io.WriteString(keyboard, typed) // A command that asks nothing may have ended.
	rest, _ := io.ReadAll(shown)
	_ = c.Wait() // The output says how it has ended.
	return before.String(), string(rest)
}

const question = "[y/N] "

// TestApprovalShowsAsksAndActs: only a yes approves in a terminal, and a script is not asked.
func TestApprovalShowsAsksAndActs(t *testing.T) {
	t.Parallel()
	var posts atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		// After a registration, the command asks whether the region issues certificates. That changes nothing.
		if q.Method == http.MethodPost && !strings.HasSuffix(q.URL.Path, "/certificate") {
			posts.Add(1)
		}
		_, _ = io.WriteString(w, `{"id":"a-1","state":"pending","digest":"ab","words":{"en":"li wants to pay"}}`)
	}))
	defer node.Close()
	dir := t.TempDir()
	typeAt(t, dir, "platforms request his", "", "")
	const approve = "acts approve a-1 --digest AB"
	const register = "platforms register --request his/his.request --platform his --new --role payments"
	for _, c := range []struct {
		line, summary, prompt, typed string
		posts                        int32
	}{
		{approve, "li wants to pay", question, "y\n", 1},
		{approve, "li wants to pay", question, "\n", 0},
		{approve, "li wants to pay", question, "\x03", 0},
		{approve, "li wants to pay", question, "\x04", 0},
		{approve + " </dev/null", "", "", "", 1},
		{approve + " >/dev/null", "", "", "", 1},
		{approve + " >out.txt", "", "", "", 1},
		{register, "his.request: fingerprint", question, "n\n", 0},
		{register, "his.request: fingerprint", question, "yes\n", 1},
	} {
		before, after := typeAt(t, dir, c.line+" --admin "+node.URL, c.prompt, c.typed)
		isStopped := strings.Contains(after, "nothing was signed or approved")
		if n := posts.Swap(0); n != c.posts || !strings.Contains(before, c.summary) || isStopped != (n == 0) {
			t.Errorf("%s, then %q: %d requests\n%s%s", c.line, c.typed, n, before, after)
		}
	}
}

// TestSignatureShowsBeforeThePassphrase signs with a CA's key.
func TestSignatureShowsBeforeThePassphrase(t *testing.T) {
	t.Parallel()
	const word = keyPassphrase + "\n"
	dir := t.TempDir()
	typeAt(t, dir, "directory root-key --keys ca", ":", word+word)
	lowerKeyCost(t, filepath.Join(dir, "ca"))
	typeAt(t, dir, "cert root --name CA --keys ca --out ca.pem", ":", word)
	typeAt(t, dir, "cert csr --authority Sub --keys ca --out sub.csr", ":", word)
	for _, c := range [][3]string{
		{"cert issue sub.csr --authority --out .", "CN=Sub", "authority.pem"},
		{"cert revoke --serial ab12 --list one.crl", "ab12 is revoked", "one.crl"},
		{"cert crl --list two.crl", "two.crl is renewed", "two.crl"},
	} {
		for i, typed := range []string{"\x03", "y\n" + word} {
			before, after := typeAt(t, dir, c[0]+" --ca ca.pem --keys ca", question, typed)
			if _, err := os.Stat(filepath.Join(dir, c[2])); (err == nil) != (i == 1) || !strings.Contains(before, c[1]) {
				t.Errorf("%s, then %q: %v\n%s%s", c[0], typed, err, before, after)
			}
		}
	}
}

// TestErrorNamesTheProxy needs a process, because net/http reads the environment only once.
func TestErrorNamesTheProxy(t *testing.T) {
	t.Parallel()
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusBadGateway)
	}))
	defer proxy.Close()
	address := proxy.Listener.Addr().String()
	for _, scheme := range []string{"http", "https"} {
		c := exec.CommandContext(t.Context(), programs.Gateway(t), "whoami", "--allow-plaintext",
			"--admin", scheme+"://node.invalid:18001")
		c.Env = []string{scheme + "_proxy=http://me:secret@" + address}
		out, _ := c.CombinedOutput()
		if find(t, "(?s)proxy "+address+".*node.invalid to no_proxy", string(out)); strings.Contains(string(out), "secret") {
			t.Errorf("the proxy's password is shown: %s", out)
		}
	}
}

// TestPromptEnds: a prompt ends at Ctrl-C, and a wrong passphrase is named as such.
func TestPromptEnds(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const create = "operators enroll --name gao"
	for _, c := range [][2]string{
		{"\x03", "the prompt was interrupted"},
		{strings.Repeat(keyPassphrase+"\n", 2) + strings.Repeat(loginPassphrase+"\n", 2), "fingerprint"},
		{"another passphrase\n", "the passphrase does not open"},
	} {
		if _, out := typeAt(t, dir, create, ":", c[0]); !strings.Contains(out, c[1]) {
			t.Errorf("after %q, want %q in %s", c[0], c[1], out)
		}
	}
}
