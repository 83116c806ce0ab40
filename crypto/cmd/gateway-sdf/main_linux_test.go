//go:build integration

package main_test

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sdf/sdftest"
	"gongji/crypto/sm/emm"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

type machine struct {
	t            *testing.T
	dir, library string
}

func (m machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m machine) write(name, text string) { must(0, os.WriteFile(m.path(name), []byte(text), 0o600)) }

func (m machine) configure(library, more string) {
	m.write("sdf.yaml", "library: "+library+"\npin_file: device-pin\nkeys: keys\nkek_file: kek\nsocket: s\n"+more)
}

func (m machine) command(args string) *exec.Cmd {
	all := append(strings.Fields(args), "--config", m.path("sdf.yaml"))
	c := exec.CommandContext(m.t.Context(), m.path("gateway-sdf"), all...)
	c.Env = append(os.Environ(), sdftest.EnvDir+"="+m.dir)
	return c
}

func (m machine) expect(args string, status int, words ...string) {
	m.t.Helper()
	c := m.command(args)
	out, _ := c.CombinedOutput()
	for _, word := range words {
		if c.ProcessState.ExitCode() != status || !strings.Contains(string(out), word) {
			m.t.Fatalf("%s: %v, want status %d and %q:\n%s", args, c.ProcessState, status, word, out)
		}
	}
}

func TestModuleProgram(t *testing.T) {
	m := machine{t, t.TempDir(), sdftest.Build(t)}
	if out, err := exec.CommandContext(t.Context(), "go", "build", "-o", m.dir, ".").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	m.write("device-pin", sdftest.PIN)
	m.configure(m.library, "")
	m.expect("check", 78, "the key folder cannot be opened")
	must(0, os.Mkdir(m.path("keys"), 0o700))
	for _, bad := range []struct{ library, more, cause string }{
		{"absent.so", "", "absent.so"},
		{m.library, "gcm: ecb\nsm4_gcm: 1", "field sm4_gcm not found"}, // It is retired only in algorithms.
		{m.library, "gcm: ecb\nsessions: 0", "sessions must be"},
		{m.library, "decrypt: index", "does not export SDF_InternalDecrypt_ECC"},
		{m.library, "decrypt: auto", "decrypt must be"},
		{m.library, "session: 4", "field session not found"},
		{m.library, "passphrase_file: “phrase”", "line 6 has the character “"},
		{m.library, "timeout: 2", "needs a unit"},
		{m.library, "timeout: 1m", "timeout must be"},
		{sdftest.Build(t, "LEFT_ALIGNED"), "", "structures of GM/T 0018"},
	} {
		m.configure(bad.library, bad.more)
		m.expect("serve", 78, bad.cause)
	}
	m.configure(m.library, "kek_index: 9")
	m.expect("serve", 1, "kek_index 9") // A device that is still locked fails alike, so a restart may help.
	m.configure(m.library, "sessions: 1\ntimeout: 3s\ngcm: auth_enc\nalgorithms: {sm4_gcm: 1}")
	ring := must(keyfile.Open(m.path("keys"), must(keyfile.ReadKEK(m.path("kek"))), emm.New()))
	old := must(ring.Generate(crypto.UseData))
	m.expect("check", 0, "PIN for signing is not tested", "未受设备保护的密钥: 1\n  "+old)
	m.expect("adopt --index 3 --use sign", 0, "is a spare")
	m.expect("adopt --files", 0, ": 1")
	m.expect("check", 0, "ok  SM2 sign", "sign [3]", "文件由设备加密的密钥: 1\n  "+old)
	m.expect("serve", 78, "gateway keys pin")
	id := m.serveUntilItHangs()

	m.write("fault", "lost")
	m.expect("serve", 1, m.library, "SDF_OpenDevice")
	m.write("fault", "")
	m.expect("check", 0, "在设备中的密钥: 1\n  "+id, "needs a spare")
	m.write("device-pin", "a wrong PIN")
	for _, args := range []string{"serve", "serve", "check"} {
		m.expect(args, 78, "rejected the PIN")
	}
	if tries := string(must(os.ReadFile(m.path("pin-failures")))); tries != "index 3\nindex 3\n" {
		t.Errorf("the attempts with two wrong PINs: %q", tries)
	}
	m.write("device-pin", sdftest.PIN)
	m.write("replaced-3", "")
	m.expect("serve", 78, id, "another public key at index 3")
}

// serveUntilItHangs returns the ID of a signing key that the module has generated.
func (m machine) serveUntilItHangs() string {
	pin := []byte("a PIN for this test")
	must(0, must(hsm.OpenAccess(m.path("keys/access"), emm.New(), time.Now)).SetPIN(hsm.RoleUser, pin))
	m.write("device-pin", "wrong for the spare")
	m.expect("serve", 78, "rejected the PIN")
	m.write("device-pin", sdftest.PIN)
	c, failure := m.command("serve"), new(strings.Builder)
	c.Stderr = failure
	lines := bufio.NewScanner(must(c.StdoutPipe()))
	must(0, c.Start())
	for lines.Scan() && !strings.Contains(lines.Text(), "key module started") {
		m.t.Log(lines.Text())
	}
	client := must(hsm.Open(hsm.Options{Socket: m.path("s"), PIN: pin, Suite: emm.New()}))
	id := must(client.Generate(crypto.UseSign))
	m.write("fault", "hang")
	if _ = c.Wait(); c.ProcessState.ExitCode() != 1 || !strings.Contains(failure.String(), "all sessions hang") {
		m.t.Fatalf("%v: %s", c.ProcessState, failure)
	}
	if err := client.Health(); err == nil || !strings.Contains(err.Error(), m.library) {
		m.t.Errorf("the error does not name the device of the module that has exited: %v", err)
	}
	return must(id, client.Close())
}
