package hsm_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/hsm"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
)

// moduleEnv names the folder of a module: the test's program is then that module.
const moduleEnv = "GONGJI_TEST_MODULE"

// invertBits is a secret with every bit inverted. So the test's process can search for a secret without having it in
// its memory.
func invertBits(secret []byte) []byte {
	out := make([]byte, len(secret))
	for i, b := range secret {
		out[i] = ^b
	}
	return out
}

// childModule serves a ring with known keys until its standard input ends, and tells the keys' ids and their mirrored
// secrets on its standard output.
func childModule(dir string) error {
	kek, err := keyfile.RawKEK(bytes.Repeat([]byte{7}, keyfile.KEKSize))
	if err != nil {
		return err
	}
	ring, err := keyfile.Open(filepath.Join(dir, "keys"), kek, emm.New())
	if err != nil {
		return err
	}
	access, err := hsm.OpenAccess(filepath.Join(dir, "access"), emm.New(), time.Now)
	if err != nil {
		return err
	}
	err = errors.Join(access.SetPIN(hsm.RoleUser, []byte(userPIN)), access.SetPIN(hsm.RoleOfficer, []byte(officerPIN)))
	if err != nil {
		return err
	}
	told := map[string]string{}
	for _, use := range []crypto.Use{
		crypto.UseSign, crypto.UseDecrypt, crypto.UseToken, crypto.UseEvidence, crypto.UseData,
	} {
		private, err := emm.New().Generate()
		if err != nil {
			return err
		}
		secret := private.Bytes()
		if use == crypto.UseData {
			secret = secret[:crypto.KeySize]
		}
		id, err := ring.Import(use, secret)
		if err != nil {
			return err
		}
		told[id] = hex.EncodeToString(invertBits(secret))
	}
	server, err := hsm.NewServer(hsm.Module{
		Keys: ring, Access: access, Now: time.Now, Logger: slog.New(slog.NewJSONHandler(os.Stderr, nil)),
	})
	if err != nil {
		return err
	}
	l, err := hsm.Listen(context.Background(), filepath.Join(dir, "s"))
	if err != nil {
		return err
	}
	if err = json.NewEncoder(os.Stdout).Encode(told); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin)
		cancel()
	}()
	return server.Serve(ctx, l)
}

// child is a module in a process of its own.
type child struct {
	socket  string
	secrets map[string][]byte // by id, mirrored
	errs    *bytes.Buffer
	stop    func()
}

func startChild(t *testing.T) *child {
	t.Helper()
	dir := shortDir(t)
	cmd := exec.CommandContext(context.Background(), os.Args[0])
	cmd.Env = append(os.Environ(), moduleEnv+"="+dir)
	c := &child{socket: filepath.Join(dir, "s"), secrets: map[string][]byte{}, errs: &bytes.Buffer{}}
	cmd.Stderr = c.errs
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	c.stop = sync.OnceFunc(func() {
		_ = in.Close()
		if err := cmd.Wait(); err != nil {
			t.Errorf("the module ended: %v: %s", err, c.errs)
		}
	})
	t.Cleanup(c.stop)
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err != nil {
		t.Fatalf("the module said nothing: %v", err)
	}
	told := map[string]string{}
	if err := json.Unmarshal(line, &told); err != nil {
		t.Fatal(err)
	}
	for id, text := range told {
		if c.secrets[id], err = hex.DecodeString(text); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// TestKeeperInAnotherProcess signs in a real process, and verifies here.
func TestKeeperInAnotherProcess(t *testing.T) {
	m := startChild(t)
	c := openClient(t, clientOptions(m.socket))
	suite := emm.New()
	id, err := c.Current(crypto.UseSign)
	if err != nil {
		t.Fatal(err)
	}
	public, err := c.Public(id)
	if err != nil {
		t.Fatal(err)
	}
	v, err := suite.Verifier(public)
	if err != nil {
		t.Fatal(err)
	}
	sig, err := c.Sign(id, []byte("message"))
	if err != nil || v.Verify([]byte("message"), sig) != nil {
		t.Errorf("%v", err)
	}
}

func BenchmarkModule(b *testing.B) {
	dir := shortDir(b)
	access, err := hsm.OpenAccess(filepath.Join(dir, "access"), emm.New(), time.Now)
	if err != nil {
		b.Fatal(err)
	}
	if err := access.SetPIN(hsm.RoleUser, []byte(userPIN)); err != nil {
		b.Fatal(err)
	}
	s, err := hsm.NewServer(hsm.Module{Keys: keyfile.NewMemory(emm.New()), Access: access, Now: time.Now})
	if err != nil {
		b.Fatal(err)
	}
	l, err := hsm.Listen(b.Context(), filepath.Join(dir, "s"))
	if err != nil {
		b.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- s.Serve(ctx, l) }()
	c, err := hsm.Open(hsm.Options{Socket: filepath.Join(dir, "s"), PIN: []byte(userPIN), Suite: emm.New()})
	if err != nil {
		b.Fatal(err)
	}
	cryptotest.RunRingBenchmarks(b, c)
	cancel()
	if err := errors.Join(<-done, c.Close()); err != nil {
		b.Error(err)
	}
}
