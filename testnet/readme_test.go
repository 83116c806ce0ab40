//go:build integration && unix

package main_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/internal/freeport"
	"gongji/testnet/topology"
)

// readCurlBlock reads the README's commands, for a testnet with another base port.
func readCurlBlock(t *testing.T, path string, base int) string {
	t.Helper()
	raw, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	_, rest, found := strings.Cut(string(raw), "```sh\nid=")
	block, _, closed := strings.Cut(rest, "\n```")
	if !found || !closed {
		t.Fatal("the block of curl is not there")
	}
	return withBasePort(t, "id="+block, base)
}

// withBasePort replaces the ports in the commands of a page by those of another base port.
func withBasePort(t *testing.T, block string, base int) string {
	t.Helper()
	return regexp.MustCompile(`127\.0\.0\.1:\d+`).ReplaceAllStringFunc(block, func(address string) string {
		_, port, _ := strings.Cut(address, ":")
		n, err := strconv.Atoi(port)
		if err != nil {
			t.Fatal(err)
		}
		return "127.0.0.1:" + strconv.Itoa(n-topology.BasePort+base)
	})
}

// firstPaymentScript reads the commands that docs/platforms.md has integrators type while the testnet runs.
func firstPaymentScript(t *testing.T, base int) string {
	t.Helper()
	raw, err := os.ReadFile(filepath.Join("..", "docs", "platforms.md"))
	if err != nil {
		t.Fatal(err)
	}
	blocks := regexp.MustCompile("(?s)```sh\n(.*?)\n```").FindAllStringSubmatch(string(raw), -1)
	if len(blocks) != 4 {
		t.Fatalf("%d blocks", len(blocks))
	}
	typed := withBasePort(t, blocks[1][1]+"\n"+blocks[2][1], base)
	return strings.Replace(typed, "go run ./gateway", "'"+programs.Gateway(t)+"'", 1)
}

// TestREADME runs the commands of the README, which are the same in both languages, and those of docs/platforms.md: an
// integrator makes a key, and a first payment with signed requests.
func TestREADME(t *testing.T) {
	t.Parallel()
	base := freeport.Base(t)
	block := readCurlBlock(t, filepath.Join("..", "README.md"), base)
	if other := readCurlBlock(t, filepath.Join("..", "README.zh-CN.md"), base); other != block {
		t.Error("the two READMEs differ in their curl")
	}
	firstPayment := firstPaymentScript(t, base)
	r := startTestnet(t, filepath.Join(t.TempDir(), "net"), "--base-port", strconv.Itoa(base), "--load-accounts", "3",
		"--quiet=false") // The README's payment uses the grants of the demo scenario.
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	reversal := strings.Replace(block[strings.LastIndex(block, "\ncurl "):], "/settle", "/reverse", 1)
	out, err := exec.CommandContext(ctx, "bash", "-euc", block+reversal).CombinedOutput()
	text := string(out)
	for _, want := range []string{
		`"result":"paid","final":true,"cash_due":"0.00"`, `"region":"110000"`, "retained_floor",
		`"result":"reversed"`, `"refunded":"40.00"`,
	} {
		if err != nil || !strings.Contains(text, want) {
			t.Errorf("no %s: %v\n%s", want, err, text)
		}
	}
	cmd := exec.CommandContext(ctx, "bash", "-euc", firstPayment)
	cmd.Dir = t.TempDir() // the commands write the key there
	out, err = cmd.CombinedOutput()
	text = string(out)
	if err != nil || !strings.Contains(text, `"status":"captur`) || strings.Contains(text, `"origin"`) {
		t.Errorf("%v\n%s", err, text)
	}
	r.interruptTestnet(t)
}
