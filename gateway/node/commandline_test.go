//go:build integration && !race

package node_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command"
	"gongji/gateway/internal/domain/operator"
)

// console is the command line of one operator, with a home folder of its own.
type console struct {
	t    testing.TB
	home string
	name string
}

func (c *console) run(args ...string) (string, error) {
	c.t.Helper()
	c.t.Setenv("XDG_CONFIG_HOME", filepath.Join(c.home, "config"))
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out}
	err := p.Run(c.t.Context(), args)
	return out.String(), err
}

// must runs a command and checks its error, which may be nil.
func (c *console) must(want error, args ...string) string {
	c.t.Helper()
	out, err := c.run(args...)
	if !errors.Is(err, want) {
		c.t.Fatalf("%s: %q: %v, %s", c.name, args, err, out)
	}
	return out
}

// keyFlags are the flags of an operator's key and passphrases.
func (c *console) keyFlags() []string {
	return []string{
		"--name", c.name, "--key", filepath.Join(c.home, "key"), "--key-passphrase-file", filepath.Join(c.home, "wrap"),
		"--passphrase-file", filepath.Join(c.home, "word"),
	}
}

func newConsole(t testing.TB, name string) *console {
	t.Helper()
	c := &console{t: t, home: t.TempDir(), name: name}
	for file, text := range map[string]string{"wrap": "the wrapping of " + name, "word": "the word of " + name} {
		if err := os.WriteFile(filepath.Join(c.home, file), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	c.must(nil, append([]string{"operators", "enroll", "--out", filepath.Join(c.home, "card.json")}, c.keyFlags()...)...)
	// A test repeats a login until its region is ready, and each attempt opens the key.
	cheap := must(keyfile.PassphraseKEK([]byte("the wrapping of "+name),
		keyfile.Cost{Time: 1, MemoryKiB: 8 << 10, Threads: 1}))
	if err := keyfile.Rewrap(filepath.Join(c.home, "key"), cheap, cheap, emm.New()); err != nil {
		t.Fatal(err)
	}
	return c
}

// writeOfficers writes the operators' file with the first officers.
func writeOfficers(f *testbed, officers ...*console) string {
	f.t.Helper()
	list := []any{}
	for _, c := range officers {
		card, err := os.ReadFile(filepath.Join(c.home, "card.json"))
		if err != nil {
			f.t.Fatal(err)
		}
		list = append(list, map[string]any{"registration": jsonOf(card), "role": operator.RoleSecurity})
	}
	path := filepath.Join(f.dir, "operators.json")
	f.writeJSON(path, map[string]any{"officers": list})
	return path
}

// TestCommandLine: two officers and an auditor work with the command line. They enroll, log in, carry out an act of two
// persons, export the audit log, and verify it without the gateway.
func TestCommandLine(t *testing.T) { //nolint:paralleltest // the folder of sessions is the process's environment
	one, two, audrey := newConsole(t, "officer.one"), newConsole(t, "officer.two"), newConsole(t, "audrey")
	f := newTestbed(t, shanghai)
	p := f.newNodes(shanghai, 1, newInsured(shanghai, 1, "郑一", "100.00"))[0]
	p.cfg.Operators.None, p.cfg.Operators.File = false, writeOfficers(f, one, two)
	startAll(t, p)
	server := httptest.NewServer(p.node.Admin())
	defer server.Close()
	admin := []string{"--admin", server.URL}
	at := func(args ...string) []string { return append(args, admin...) }

	one.must(command.ErrRefused, at("whoami")...)
	for _, c := range []*console{one, two} {
		until(t, c.name+" is logged in", func() bool {
			_, err := c.run(append(at("login"), c.keyFlags()...)...)
			return err == nil
		})
	}
	card := filepath.Join(audrey.home, "card.json")
	out := one.must(command.ErrWaits, at("operators", "add", card, "--role", "auditor")...)
	m := approvalPattern.FindStringSubmatch(out)
	one.must(command.ErrRefused, at("acts", "approve", m[1], "--digest", m[2])...)
	two.must(nil, at("acts", "approve", m[1], "--digest", m[2])...)
	if list := one.must(nil, at("operators", "list")...); !strings.Contains(list, `"audrey"`) {
		t.Errorf("%s", list)
	}
	audrey.must(nil, append(at("login"), audrey.keyFlags()...)...)
	if who := audrey.must(nil, at("whoami")...); !strings.HasPrefix(who, "audrey, auditor") {
		t.Errorf("%s", who)
	}
	checkAuditLog(t, f, audrey, at)
	one.must(nil, at("logout")...)
	one.must(command.ErrRefused, at("acts", "list")...)
	wrong := append(at("login"), one.keyFlags()...)
	wrong[len(wrong)-1] = filepath.Join(two.home, "word")
	one.must(command.ErrRefused, wrong...)
}

// checkAuditLog exports the audit log, and verifies it as it is and with a changed line.
func checkAuditLog(t testing.TB, f *testbed, audrey *console, at func(...string) []string) {
	t.Helper()
	directory, whole := filepath.Join(f.dir, "directory.json"), ""
	root := f.keys.Roots.Keys[0]
	roots := writeRoots(t, root.ID, base64Of(root.Public))
	until(t, "the region has signed its log", func() bool {
		whole = filepath.Join(t.TempDir(), "log.jsonl")
		audrey.must(nil, at("audit", "export", "--out", whole)...)
		_, err := audrey.run("audit", "verify", whole, "--directory", directory, "--roots", roots)
		return err == nil
	})
	if show := audrey.must(nil, "audit", "show", whole); !strings.Contains(show, `"login" by "officer.one"`) {
		t.Errorf("%s", show)
	}
	data, err := os.ReadFile(whole)
	if err != nil {
		t.Fatal(err)
	}
	spoilt := filepath.Join(t.TempDir(), "spoilt.jsonl")
	bad := strings.Replace(string(data), `"operator":"officer.one"`, `"operator":"officer.two"`, 1)
	if err := os.WriteFile(spoilt, []byte(bad), 0o600); err != nil {
		t.Fatal(err)
	}
	audrey.must(command.ErrRefused, "audit", "verify", spoilt, "--directory", directory, "--roots", roots)
	other, err := emm.New().Generate()
	if err != nil {
		t.Fatal(err)
	}
	audrey.must(command.ErrRefused, "audit", "verify", whole, "--directory", directory,
		"--roots", writeRoots(t, root.ID, base64Of(other.Public())))
}

// writeRoots returns a roots file with one key.
func writeRoots(t testing.TB, id, public string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "roots.yaml")
	text := "threshold: 1\nroots: [{id: '" + id + "', public: '" + public + "'}]\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func jsonOf(data []byte) json.RawMessage { return data }

func base64Of(data []byte) string { return base64.StdEncoding.EncodeToString(data) }
