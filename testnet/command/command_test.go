//go:build integration

package command_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gongji/internal/freeport"
	"gongji/testnet/command"
)

func runCommand(t *testing.T, args ...string) (string, error) {
	t.Helper()
	var out, diagnosis bytes.Buffer
	err := command.Run(t.Context(), args, &out, &diagnosis)
	return out.String(), err
}

func TestHelp(t *testing.T) {
	out, err := runCommand(t, "--help")
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{
		"check", "books", "load", "chaos",
		"--once", "--quiet", "--base-port", "--data", "--kafka", "--processes", "--report",
	} {
		if !strings.Contains(out, word) {
			t.Errorf("the help does not name %s:\n%s", word, out)
		}
	}
	if strings.Contains(out, "Run one node") {
		t.Error("the help shows the hidden command")
	}
}

func TestUsage(t *testing.T) {
	taken := t.TempDir()
	if err := os.WriteFile(filepath.Join(taken, "testnet.json"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"--no-such-flag"},
		{"dance"},
		{"--database", "mysql"},
		{"node"},
		{"load", "--rate", "0"},
		{"load", "--rate", "many"},
		{"load", "--duration", "soon"},
		{"sites", "--rounds", "0"},
		{"chaos", "--faults", "rain"},
		{"chaos", "--faults", "kill", "--hostile"},
		{"chaos", "--faults", "kill", "--lasting", "0s"},
		{"chaos", "--hostile", "--flood", "0"},
		{"chaos", "--hostile", "--clients", "0"},
		{"chaos", "--hostile", "--kinds", "rain"},
		{"bench", "--peers", "512"},
		{"bench", "--peers", "8", "--overload"},
		{"bench", "--grants", "1500"},
		{"bench", "--grants", "1000", "--season"},
		{"bench", "--data", "states"},
		{"bench", "--grants", "1000", "--runs", "2"},
		{"bench", "--grants", "1000", "--data", "bench.go"},
		{"bench", "--report", "bench.go/report.json"},
		{"bench", "--report", "."},
		{"bench", "--profiles", "bench.go"},
		{"bench", "--grants", "1000", "--data", taken},
		{"bench", "--runs", "0"},
		{"bench", "--delay", "1s"},
		{"bench", "--kafka", "127.0.0.1:9"},
		{"bench", "--delay", "30ms", "--kafka", "no-address"},
		{"bench", "--peers", "8", "--phase", "0s"},
	} {
		if _, err := runCommand(t, args...); !errors.Is(err, command.ErrUsage) {
			t.Errorf("%v: %v", args, err)
		}
	}
}

// TestHostileHelp: the help of chaos says what --hostile is and takes.
func TestHostileHelp(t *testing.T) {
	out, err := runCommand(t, "chaos", "--help")
	if err != nil {
		t.Fatal(err)
	}
	for _, word := range []string{
		"--hostile", "fourth member", "--flood", "--clients", "--kinds", "captures", "--duration",
	} {
		if !strings.Contains(out, word) {
			t.Errorf("the help does not name %s:\n%s", word, out)
		}
	}
}

// TestNobodyRuns: commands fail with a clear message when no federation runs, and never empty a folder with other
// files.
func TestNobodyRuns(t *testing.T) {
	dir := t.TempDir()
	for _, tool := range []string{"check", "books", "load", "chaos"} {
		if _, err := runCommand(t, tool, "--data", dir); err == nil ||
			!strings.Contains(err.Error(), "no testnet is running") {
			t.Errorf("%s: %v", tool, err)
		}
	}
	if _, err := runCommand(t, "chaos", "--hostile", "--data", dir); err == nil ||
		!strings.Contains(err.Error(), "no testnet is running") {
		t.Errorf("chaos --hostile: %v", err)
	}
	file := filepath.Join(dir, "thesis.txt")
	if err := os.WriteFile(file, []byte("x"), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := runCommand(t, "--once", "--data", dir, "--base-port", strconv.Itoa(freeport.Base(t))); err == nil {
		t.Error("a federation was made in a foreign folder")
	}
	if _, err := runCommand(t, "--once", "--data", filepath.Join(dir, "new"), "--base-port", "80"); err == nil {
		t.Error("a federation was made on port 80")
	}
	if left, err := os.ReadFile(file); err != nil || string(left) != "x" {
		t.Errorf("the foreign file is now %q, %v", left, err)
	}
}
