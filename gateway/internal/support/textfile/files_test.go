package textfile_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"gongji/gateway/internal/support/textfile"
)

// TestRead: a file is read up to the bound and no further, and a secret only if it is its owner's alone.
func TestRead(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(path, []byte("12345"), 0o600); err != nil {
		t.Fatal(err)
	}
	for name, read := range map[string]func(string, int64) ([]byte, error){
		"Read": textfile.Read, "ReadInput": textfile.ReadInput, "ReadPrivate": textfile.ReadPrivate,
	} {
		if data, err := read(path, 5); err != nil || string(data) != "12345" {
			t.Errorf("%s: %q, %v", name, data, err)
		}
		if data, err := read(path, 4); err == nil || data != nil {
			t.Errorf("%s reads more than its bound: %q", name, data)
		}
		if _, err := read(path+"-none", 5); err == nil {
			t.Errorf("%s reads a file that is not there", name)
		}
	}
	if _, err := textfile.ReadCertPool(path); err == nil {
		t.Error("a file without certificates is taken")
	}
	if err := os.Chmod(path, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, err := textfile.ReadPrivate(path, 5); err == nil {
		t.Error("a secret that the group can read is taken")
	}
}

// TestEndlessFileIsRefused: no reader takes more than its limit from a file without an end.
func TestEndlessFileIsRefused(t *testing.T) {
	t.Parallel()
	const endless = "/dev/zero"
	_, pool := textfile.ReadCertPool(endless)
	_, pair := textfile.ReadKeyPair(endless, endless)
	if !errors.Is(pool, textfile.ErrTooLarge) || !errors.Is(pair, textfile.ErrTooLarge) {
		t.Errorf("%v; %v", pool, pair)
	}
	if _, err := textfile.Open(endless, 1); err == nil {
		t.Error("a device is opened")
	}
	if _, err := textfile.Open("files.go", 1); !errors.Is(err, textfile.ErrTooLarge) {
		t.Errorf("a large file: %v", err)
	}
}
