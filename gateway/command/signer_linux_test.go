package command_test

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"gongji/crypto/cert"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command"
	"gongji/gateway/config"
)

// newTokenCA writes tokens-ca.der.
func (f *founding) newTokenCA() *cert.Issuer {
	key, err := emm.New().Generate()
	f.check(err)
	der, err := cert.NewRoot(key, cert.Name{Country: "CN", Common: "CA"},
		cert.Terms{NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 1, 0)}, 0)
	f.check(err)
	f.write("tokens-ca.der", string(der))
	ca, err := cert.NewIssuer(der, key)
	f.check(err)
	return ca
}

// newToken returns the flags of a token that signs through two named pipes.
func (f *founding) newToken(ca *cert.Issuer, who string) string {
	key, err := emm.New().Generate()
	f.check(err)
	der, err := cert.NewRequest(key, cert.Name{Country: "CN", Common: who}, nil)
	f.check(err)
	request, err := cert.ParseRequest(emm.New(), der)
	f.check(err)
	der, err = ca.Sign(request, cert.Terms{NotBefore: ca.Certificate().NotBefore, NotAfter: ca.Certificate().NotAfter})
	f.check(err)
	f.write(who+".cer", string(der))
	in, out := f.path(who+".in"), f.path(who+".out")
	f.check(syscall.Mkfifo(in, 0o600))
	f.check(syscall.Mkfifo(out, 0o600))
	go func() {
		for message, _ := os.ReadFile(in); len(message) > 0; message, _ = os.ReadFile(in) {
			signature, _ := key.Sign(message)
			_ = os.WriteFile(out, base64.StdEncoding.AppendEncode(nil, signature), 0o600)
		}
	}()
	f.t.Cleanup(func() { f.write(who+".in", "") })
	return fmt.Sprintf(" --name %s --certificate @%[1]s.cer --signer cat>%[1]s.in;cat<%[1]s.out --passphrase-file @two",
		who)
}

// TestSetupWithTokens: a region can require certificates from its first day.
func TestSetupWithTokens(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	ca := f.newTokenCA()
	f.write("core.yaml", "adapter: {kind: embedded}\noperators: {ca_file: tokens-ca.der, require_certificates: true}\n")
	f.write("region.yaml",
		strings.NewReplacer(", n2=127.0.0.1", "", "embedded", "core.yaml").Replace(f.read("region.yaml")))
	const create = "region create @region.yaml --dir @n1"
	for _, who := range []string{"chen", "lin"} {
		f.mustRefuse(create, who+".card: This operator needs a token")
		f.mustAs(who, fmt.Sprintf("operators enroll --officer --key @%s --out @%[1]s.card --admin https://127.0.0.1:%d "+
			"--key-passphrase-file @one", who, f.port+1)+f.newToken(ca, who))
	}
	printed := f.must(create)
	node := f.start("n1", 0)
	f.admit(printedFingerprint.FindStringSubmatch(printed)[1])
	f.must("region install --dir @n1 @office/110000.reply")
	f.approve(f.invitation, lastFingerprint(printed))
	f.check(<-node.ended)
	c, err := config.Load(f.path("n1/gateway.yaml"))
	if err != nil || !c.Operators.RequireCertificates || f.read("n1/tokens-ca.crt") != f.read("tokens-ca.der") {
		t.Errorf("%+v, %v", c.Operators, err)
	}
}

// TestTokenLogin: a node without operators.ca_file gets no certificate, and a failing signer runs once.
func TestTokenLogin(t *testing.T) {
	t.Parallel()
	f := &founding{trial: &trial{t: t, dir: t.TempDir()}}
	f.write("two", "the second passphrase")
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		isLogin := q.URL.Path == "/admin/v1/challenges" || q.URL.Path == "/admin/v1/sessions"
		if !isLogin || strings.Contains(string(body), "certificate") {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = io.WriteString(w, "{}")
	}))
	defer node.Close()
	flags := f.newToken(f.newTokenCA(), "wu") + " --admin " + node.URL
	f.mustAs("wu", "operators enroll --out @wu.card"+flags)
	said := f.mustAs("wu", "login")
	if !strings.Contains(said, "not its certificate") || !strings.Contains(said, "valid only until") {
		t.Error(said)
	}
	f.mustRefuse("login --key @wu"+flags, "omit --key")
	f.mustRefuse("login --name wu --signer true --admin "+node.URL, "needs both")
	const profiles = "home-wu/gongji/profiles.yaml"
	f.copyChanged(profiles, profiles, "cat>wu.in", "echo>>tries;exit 1")
	for i, line := range []string{"login", "status", "console", "operators add @wu.card --role auditor"} {
		if said, _ = f.as("wu", line); !strings.Contains(said, "not retried") || len(f.read("tries")) != i+1 {
			t.Errorf("%s: %d tries: %s", line, len(f.read("tries")), said)
		}
	}
}

func TestKeyFolderPrompts(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	for _, c := range []struct {
		line, typed, want string
		prompts           int
	}{
		{"directory root-key", "the first passphrase", "<nil>", 2},
		{"cert root --name CA --out " + dir + "/ca.crt", "another passphrase", "type it again", 1},
		{"cert root --name CA --out " + dir + "/ca.crt", "the first passphrase", "<nil>", 1},
	} {
		p := command.Program{Stdout: io.Discard, Stderr: io.Discard, Secret: func(string) ([]byte, error) {
			c.prompts--
			return []byte(c.typed), nil
		}}
		err := p.Run(t.Context(), strings.Fields(c.line+" --keys "+dir+"/keys"))
		if !strings.Contains(fmt.Sprint(err), c.want) || c.prompts != 0 {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
