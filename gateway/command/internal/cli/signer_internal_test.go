//go:build linux

package cli

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gongji/crypto/cert"
	"gongji/crypto/sm"
	"gongji/crypto/sm/emm"
)

func TestSignerOutputAndLimits(t *testing.T) {
	t.Parallel()
	key, err := emm.New().Generate()
	if err != nil {
		t.Fatal(err)
	}
	der, _ := key.Sign([]byte("message"))
	parts, _ := sm.ParseSignature(der)
	echo := func(b ...[]byte) string { return "echo " + base64.StdEncoding.EncodeToString(slices.Concat(b...)) }
	for command, want := range map[string]string{
		echo(der) + " | fold -w 64": "<nil>", echo(parts.R[:], parts.S[:]): "<nil>",
		echo(parts.S[:], parts.R[:]): "insert the token", echo(der) + "; exit 3": "exit status 3",
		"false | cat": "not retried", "echo PIN 123456": "no SM2 signature",
		"yes": "more than 64 KiB", "yes >&2": "more than 64 KiB", "sleep 600": "did not finish",
	} {
		s := tokenSigner{&cert.Certificate{Public: key.Public()}, "wu.crt", command, signerTimeout, io.Discard}
		if want == "did not finish" {
			s.timeout = 50 * time.Millisecond
		}
		got, err := s.sign(t.Context(), []byte("message"))
		if said := fmt.Sprint(err); !strings.Contains(said, want) || strings.Contains(said, "PIN 1") ||
			err == nil && !slices.Equal(got, der) {
			t.Errorf("%s: %x, %v", command, got, err)
		}
	}
}

func TestCanceledSignerLeavesNoProcess(t *testing.T) {
	t.Parallel()
	pipe := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(pipe, 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	s := tokenSigner{nil, pipe, "(sleep 600 >pipe; true) | cat", signerTimeout, io.Discard}
	go func() { _, _ = s.run(ctx, nil) }()
	held, err := os.Open(pipe)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = held.Close() }()
	cancel()
	_ = held.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err = io.ReadAll(held); err != nil {
		t.Errorf("a process still has the pipe: %v", err)
	}
}
