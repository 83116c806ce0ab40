package command_test

import (
	"context"
	"encoding/base64"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/command"
)

// runInput runs a command line and answers its questions, one after another.
func runInput(t *testing.T, answers []string, args ...string) (string, string, error) {
	t.Helper()
	var out, errs strings.Builder
	next := func(string) (string, error) {
		if len(answers) == 0 {
			return "", errors.New("nobody answers")
		}
		a := answers[0]
		answers = answers[1:]
		return a, nil
	}
	p := command.Program{
		Stdout: &out, Stderr: &errs, Ask: next,
		Secret: func(q string) ([]byte, error) { a, err := next(q); return []byte(a), err },
	}
	err := p.Run(t.Context(), args)
	return out.String(), errs.String(), err
}

// keyIDsByUse returns the ids in a printed list of keys by use, the current one first.
func keyIDsByUse(t *testing.T, list string) map[string][]string {
	t.Helper()
	out := map[string][]string{}
	for line := range strings.Lines(list) {
		f := strings.Fields(line)
		if len(f) < 4 {
			t.Fatalf("%q", line)
		}
		out[f[1]] = append(out[f[1]], f[0])
	}
	return out
}

// TestKeys: a ring from its making to the destruction of a key, its backup, its restoration, and another
// key-encryption key, by the command line alone.
func TestKeys(t *testing.T) {
	t.Parallel()
	dir, kek := filepath.Join(t.TempDir(), "keys"), filepath.Join(t.TempDir(), "kek")
	ring := []string{"--keys", dir, "--kek-file", kek}
	ok := func(answers []string, args ...string) string {
		t.Helper()
		out, errs, err := runInput(t, answers, args...)
		if err != nil {
			t.Fatalf("%q: %v\n%s", args, err, errs)
		}
		return out
	}
	on := func(args ...string) []string { return append(args, ring...) }
	made := keyIDsByUse(t, ok(nil, on("keys", "init")...))
	if len(made) != 5 {
		t.Fatalf("%v", made)
	}
	old := made["data"][0]
	fresh := keyIDsByUse(t, ok(nil, on("keys", "generate", "--use", "data", "--reason", "a new month")...))["data"][0]
	listed := keyIDsByUse(t, ok(nil, on("keys", "list")...))
	if got := listed["data"]; len(got) != 2 || got[0] != fresh {
		t.Errorf("%v", listed)
	}
	secret := writeFile(t, "backup-passphrase", "in the safe of the office\n")
	backup := filepath.Join(t.TempDir(), "backup")
	out := ok(nil, on("keys", "backup", "--out", backup, "--backup-passphrase-file", secret)...)
	if !strings.Contains(out, "6 keys") {
		t.Errorf("%q", out)
	}
	destroy := on("keys", "destroy", old, "--reason", "its month is over")
	for name, answers := range map[string][]string{"another id": {fresh}, "nobody": nil} {
		if _, _, err := runInput(t, answers, destroy...); err == nil {
			t.Errorf("%s: destroyed", name)
		}
	}
	current := on("keys", "destroy", fresh, "--reason", "x")
	if _, _, err := runInput(t, []string{fresh}, current...); !errors.Is(err, command.ErrRefused) {
		t.Errorf("the current key: %v", err)
	}
	if _, _, err := runInput(t, []string{old}, on("keys", "destroy", old)...); !errors.Is(err, command.ErrUsage) {
		t.Errorf("without a reason: %v", err)
	}
	ok([]string{old}, destroy...)
	if out = ok(nil, on("keys", "verify")...); !strings.Contains(out, "ok: 5 keys, 1 destroyed") {
		t.Errorf("%q", out)
	}
	head := strings.TrimSpace(out[strings.LastIndex(out, " ")+1:])

	// Another machine, which types its passphrase; the destroyed key is in that backup and comes with it.
	other := filepath.Join(t.TempDir(), "keys")
	restore := []string{"keys", "restore", "--in", backup, "--backup-passphrase-file", secret, "--keys", other}
	out = ok([]string{"of the new machine", "of the new machine"}, restore...)
	if strings.Count(out, "restored and verified") != 6 {
		t.Errorf("%q", out)
	}
	out = ok([]string{"of the new machine"}, restore...)
	if strings.Count(out, "already present") != 6 {
		t.Errorf("%q", out)
	}
	out = ok(nil, append(restore[:6:6], ring...)...) // and where it was destroyed it stays so
	if !strings.Contains(out, old+": not restored, because it was destroyed here") {
		t.Errorf("%q", out)
	}

	next := filepath.Join(t.TempDir(), "kek")
	ok(nil, on("keys", "rewrap", "--new-kek-file", next, "--reason", "a year is over")...)
	if _, _, err := runInput(t, nil, on("keys", "list")...); !errors.Is(err, keyfile.ErrKEK) {
		t.Errorf("the old key-encryption key: %v", err)
	}
	verify := []string{"keys", "verify", "--keys", dir, "--kek-file", next}
	ok(nil, append(verify, "--head", head)...)
	if _, errs, err := runInput(t, nil, append(verify, "--head", "00")...); !errors.Is(err, command.ErrRefused) ||
		!strings.Contains(errs, "rewritten") {
		t.Errorf("%q %v", errs, err)
	}
	if err := os.Remove(filepath.Join(dir, fresh+".key")); err != nil {
		t.Fatal(err)
	}
	if _, errs, err := runInput(t, nil, verify...); !errors.Is(err, command.ErrRefused) || !strings.Contains(errs, fresh) {
		t.Errorf("%q %v", errs, err)
	}
}

// TestKeysRefused: what is wrong is said before anything is changed, and no folder is made by mistake.
func TestKeysRefused(t *testing.T) {
	t.Parallel()
	dir, loose := filepath.Join(t.TempDir(), "keys"), writeFile(t, "loose", "a passphrase that others can read\n")
	if err := os.Chmod(loose, 0o644); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct {
		answers []string
		args    []string
		want    error
	}{
		"no ring":       {nil, []string{"keys", "list", "--keys", dir}, os.ErrNotExist},
		"nothing typed": {nil, []string{"keys", "init", "--keys", dir}, nil},
		"two passphrases": {
			[]string{"one passphrase or", "another passphrase"},
			[]string{"keys", "init", "--keys", dir},
			command.ErrRefused,
		},
		"short":    {[]string{"short", "short"}, []string{"keys", "init", "--keys", dir}, keyfile.ErrPassphrase},
		"readable": {nil, []string{"keys", "init", "--keys", dir, "--passphrase-file", loose}, keyfile.ErrPermissions},
		"both": {
			nil, []string{"keys", "init", "--keys", dir, "--passphrase-file", loose, "--kek-file", "x"}, command.ErrUsage,
		},
		"argument": {nil, []string{"keys", "init", "--keys", dir, "--passphrase", "secret"}, command.ErrUsage},
		"use":      {nil, []string{"keys", "generate", "--use", "all", "--reason", "x", "--keys", dir}, command.ErrUsage},
		"reason":   {nil, []string{"keys", "generate", "--use", "data", "--reason", "a\nb", "--keys", dir}, command.ErrUsage},
		"no backup": {
			nil, []string{"keys", "restore", "--in", filepath.Join(t.TempDir(), "none"), "--keys", dir}, os.ErrNotExist,
		},
		"pin without a ring": {nil, []string{"keys", "pin", "--role", "user", "--keys", dir}, os.ErrNotExist},
	} {
		_, _, err := runInput(t, test.answers, test.args...)
		if err == nil || (test.want != nil && !errors.Is(err, test.want)) {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s made the folder", name)
		}
	}
}

const childEnv = "GONGJI_TEST_COMMAND"

// TestMain runs a command line instead of the tests if the environment names one, for tests that need a process of
// their own.
func TestMain(m *testing.M) {
	if line := os.Getenv(childEnv); line != "" {
		p := command.Program{Stdout: os.Stdout, Stderr: os.Stderr}
		if err := p.Run(context.Background(), strings.Fields(line)); err != nil {
			_, _ = os.Stderr.WriteString(err.Error())
			os.Exit(1)
		}
		return
	}
	// Several tests mostly wait for a broker, so more of them run at once than there are processors.
	if err := flag.Set("test.parallel", strconv.Itoa(max(runtime.GOMAXPROCS(0), 4))); err != nil {
		panic(err)
	}
	os.Exit(m.Run())
}

// TestKeyModule: `gateway keys serve` is a process that has the keys; another one works with them, and the
// system writes no memory of it to disk.
func TestKeyModule(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "keys") //nolint:usetesting // t.TempDir is too long for a socket
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	keys, kek, socket := filepath.Join(dir, "k"), filepath.Join(dir, "kek"), filepath.Join(dir, "s")
	pin := writeFile(t, "pin", "a pin of some randomness\n")
	made, _, err := run(t, "keys", "init", "--keys", keys, "--kek-file", kek)
	if err != nil {
		t.Fatal(err)
	}
	line := "keys serve --keys " + keys + " --kek-file " + kek + " --socket " + socket
	if _, _, err := run(t, strings.Fields(line+" --core-dumps")...); !errors.Is(err, command.ErrRefused) {
		t.Errorf("without a PIN: %v", err)
	}
	if _, _, err := run(t, "keys", "pin", "--keys", keys, "--role", "user", "--pin-file", pin); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(context.Background(), os.Args[0])
	cmd.Env = append(os.Environ(), childEnv+"="+line)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	stop := sync.OnceFunc(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	defer stop()
	var c *hsm.Client
	deadline := time.Now().Add(time.Minute)
	for c == nil && time.Now().Before(deadline) {
		c, err = hsm.Open(hsm.Options{Socket: socket, PIN: []byte("a pin of some randomness"), Suite: emm.New()})
	}
	if err != nil {
		stop()
		t.Fatalf("%v: %s", err, &out)
	}
	id, err := c.Current(crypto.UseSign)
	if err != nil || keyIDsByUse(t, made)["sign"][0] != id {
		t.Errorf("%q, %v", id, err)
	}
	public, err := c.Public(id)
	if err != nil || !strings.Contains(made, base64.StdEncoding.EncodeToString(public)) {
		t.Errorf("%v", err)
	}
	var core unix.Rlimit
	if err := unix.Prlimit(cmd.Process.Pid, unix.RLIMIT_CORE, nil, &core); err != nil || core.Cur != 0 || core.Max != 0 {
		t.Errorf("core dumps: %+v, %v", core, err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
}
