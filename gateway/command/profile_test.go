//go:build !race

package command_test

import (
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/command"
)

// profileHome is a home folder with profiles for two regions. Each region reports its name and the token that it got.
type profileHome struct {
	t     *testing.T
	dir   string
	words *strings.Replacer
}

func newProfileHome(t *testing.T) profileHome {
	t.Helper()
	h := profileHome{t: t, dir: filepath.Join(t.TempDir(), ".config", "gongji")}
	if err := os.MkdirAll(h.dir, 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("XDG_CONFIG_HOME", filepath.Dir(h.dir)) // for the default session file
	region := func(name string) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_ = json.NewEncoder(w).Encode(name + ":" + strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
		})
	}
	a, b := httptest.NewTLSServer(region("a")), httptest.NewServer(region("b"))
	t.Cleanup(a.Close)
	t.Cleanup(b.Close)
	h.words = strings.NewReplacer("$A", a.URL, "$B", b.URL, "$DIR", h.dir, "$EMPTY", "")
	h.write("ca.crt", string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.Certificate().Raw})), 0o600)
	for _, name := range []string{"a", "b", "env", "flag"} {
		h.write(name+".session", name, 0o600)
	}
	h.write("open.session", "open", 0o644)
	h.write("profiles.yaml", "default: a\nprofiles:\n  a: {admin: '$A', ca: ca.crt, session: a.session}\n"+
		"  b: {admin: '$B', session: ~/.config/gongji/b.session}\n  open: {admin: '$B', session: open.session}\n", 0o600)
	return h
}

func (h profileHome) write(name, text string, mode os.FileMode) {
	h.t.Helper()
	path := filepath.Join(h.dir, name)
	if err := errors.Join(os.WriteFile(path, []byte(h.words.Replace(text)), mode), os.Chmod(path, mode)); err != nil {
		h.t.Fatal(err)
	}
}

// run runs a command line, which may begin with NAME=VALUE, and returns the status and all output.
func (h profileHome) run(line string) string {
	env := map[string]string{"HOME": filepath.Dir(filepath.Dir(h.dir))}
	var args []string
	for word := range strings.FieldsSeq(line) {
		if name, value, ok := strings.Cut(h.words.Replace(word), "="); ok {
			env[name] = value
		} else {
			args = append(args, name)
		}
	}
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out, LookupEnv: func(name string) (string, bool) {
		value, set := env[name]
		return value, set
	}}
	err := p.Run(h.t.Context(), args)
	return fmt.Sprintf("%d %s%v", command.Status(err), out.String(), err)
}

func (h profileHome) expect(line, pattern string) {
	h.t.Helper()
	if got := h.run(line); !regexp.MustCompile("(?s)^" + h.words.Replace(pattern)).MatchString(got) {
		h.t.Errorf("%s: got %q, want %q", line, got, pattern)
	}
}

func TestConnectionComesFromFlagThenEnvironmentThenProfile(t *testing.T) {
	h := newProfileHome(t)
	const session = "GONGJI_SESSION=$DIR/env.session "
	for line, want := range map[string]string{
		"":                             `0 profile / 连接配置 a: $A\n"a:a"`,
		"--admin $A":                   `0 profile.*"a:a"`,
		"--profile b":                  `0 profile / 连接配置 b: $B\n"b:b"`,
		"GONGJI_PROFILE=b":             `0 profile.*"b:b"`,
		"GONGJI_PROFILE=b --profile a": `0 profile.*"a:a"`,
		"--profile b --admin $B/":      `0 profile.*"b:b"`,
		session:                        `0 profile.*"a:env"`,

		session + "--session $DIR/flag.session": `0 profile.*"a:flag"`,
		session + "GONGJI_ADMIN=$B":             `0 "b:env"`,
		session + "GONGJI_ADMIN=$B --admin $B":  `0 "b:env"`,
		"GONGJI_ADMIN=$A GONGJI_CA=$DIR/ca.crt": `0 "a:"`,

		// Settings of one node are never used with the address of another.
		"--admin $B":                            `0 "b:"`,
		"GONGJI_ADMIN=$B":                       `0 "b:"`,
		"GONGJI_PROFILE=a --admin $B":           `0 "b:"`,
		session + "GONGJI_ADMIN=$A --admin $B":  `0 "b:"`,
		session + "GONGJI_ADMIN=$A --profile b": `0 profile.*"b:b"`,
		"--profile a --admin $B":                `2 profile "a" is for $A, but --admin is $B`,
		"GONGJI_PROFILE=a GONGJI_ADMIN=$B":      `2 profile "a" is for $A, but GONGJI_ADMIN is $B`,
		"--admin $EMPTY":                        `1 cannot reach the node`,
		"GONGJI_ADMIN=":                         `2 GONGJI_ADMIN is set but empty`,
		"GONGJI_PROFILE=":                       `2 GONGJI_PROFILE is set but empty`,
		"GONGJI_ADMIN= --admin $B":              `0 "b:"`,
		session + "--profile b":                 `0 profile.*"b:b"`,
		"--profile $EMPTY":                      `2 --profile is empty`,

		"--profile c":                            `2 .*has no profile "c": choose one of \[a, b, open\].*没有`,
		"--profile open":                         `2 .*other users can access the session file`,
		"GONGJI_SESSION=$DIR/open.session":       `2 .*other users can access the session file`,
		"--admin $B --session $DIR/open.session": `0 "b:open"`,
		"GONGJI_TLS_CERT=$DIR/ca.crt":            `2 .*must be used together`,
		"XDG_CONFIG_HOME=$DIR":                   `2 no node is specified`,
		"HOME= --profile a":                      `2 the profile file .*does not exist`,
		"GONGJI_PROFILE_FILE=$DIR/none":          `2 the profile file .*does not exist`,
		"GONGJI_PROFILE_FILE=$DIR":               `2 failed to read the profile file`,
	} {
		h.expect("whoami -o json "+line, want)
	}
}

func TestInvalidProfileFileStopsOnlyCommandsThatNeedIt(t *testing.T) {
	h := newProfileHome(t)
	for text, want := range map[string]string{
		"profiles: {a: {admin: '$B', sesion: x}}": `2 invalid profile file / 连接配置文件有误.*unknown key.*: sesion\n`,
		"default: a\n---\ndefault: b":             `2 invalid profile file`,
		"profiles: {a: {ca: ca.crt}}":             `2 .*needs a name.*admin URL`,
		"profiles: {'a b': {admin: '$B'}}":        `2 .*needs a name`,
		"default: x":                              `2 .*has no profile "x"`,
		"profiles: {a: {admin: '$B'}}":            `2 no node is specified`,
		"":                                        `2 no node is specified`,
		strings.Repeat("#", 64<<10+1):             `2 .*larger than 64 KiB.*超过`,
	} {
		h.write("profiles.yaml", text, 0o600)
		h.expect("whoami -o json", want)
		h.expect("whoami -o json --admin $B", `0 "b:"`)
	}
	h.write("profiles.yaml", "default: a\nprofiles: {a: {admin: '$B'}}", 0o666)
	h.expect("whoami", `2 other users can modify the profile file`)
	h.expect("rules schema", `0 \{`)
	h.expect("book post $DIR/none.csv --dry-run", `1 .*none.csv`)
	h.expect("GONGJI_ADMIN=$B members move --offline", `2 this program does not support --offline`)
}

func TestDocumentedProfileFileIsValid(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/commands.md")
	if err != nil {
		t.Fatal(err)
	}
	h := newProfileHome(t)
	h.write("profiles.yaml", regexp.MustCompile("(?s)```yaml\n(.*?)```").FindStringSubmatch(string(page))[1], 0o600)
	h.expect("whoami --profile none", `2 .*choose one of \[beijing\]`) // so no node is called
}

func TestSuggestedCommandsUseTheSameProfile(t *testing.T) {
	h := newProfileHome(t)
	node := serveJSON(t, `{"items":[{"next":{"command":"gateway links list"}}]}`)
	h.write("profiles.yaml", "default: a\nprofiles: {a: {admin: '"+node+"'}}", 0o600)
	h.expect("payment stuck", `0 .*gateway links list --profile a\n`)
	h.expect("pause begin 350100 --reason x", `0 .*gateway pause reopen 350100 --reason TEXT --profile a`)
	h.expect("payment stuck --admin "+node, `0 .*gateway links list --admin `+node)
}

func TestHelpNeverRunsTheCommand(t *testing.T) {
	h := newProfileHome(t)
	for _, line := range []string{
		"help reconcile accept --peer 310000 --admin $B -- h-1", "reconcile help accept --peer 310000 --admin $B h-1",
		"help reconcile --peer 310000 accept --admin $B -- h-1",
	} {
		h.expect(line, `(0 Usage: gateway reconcile|2 )`)
	}
}
