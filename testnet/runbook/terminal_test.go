//go:build integration && linux

package runbook_test

// This file runs a command in a terminal, and answers each prompt when it appears, as a person would.

import (
	"context"
	"fmt"
	"io"
	"regexp"
	"strings"
)

var (
	safePrompt        = regexp.MustCompile(`^(Passphrase of the safe|离线目录的口令).*: $`)
	loginPrompt       = regexp.MustCompile(`^(Login passphrase|登录口令).*: $`)
	keyPrompt         = regexp.MustCompile(`^.{0,30}([Pp]assphrase|口令).{0,40}: $`)
	fingerprintPrompt = regexp.MustCompile(`(, fingerprint|reads to you|, 指纹|读出的指纹): $`)
	consoleLink       = regexp.MustCompile(`(http://127\S+#code=\S+)\s+.*Ctrl\+C`)
	// hidden matches colors, a byte order mark, and a secret that was typed before the program had switched the echo off.
	hidden = regexp.MustCompile(`\r|\x{feff}|\x1b\[[\d;]*m|` +
		keyPassphrase + "|" + loginPassphrase + "|" + safePassphrase)
)

// converse returns what the terminal shows. The person agrees to every question, and types the fingerprints in turn.
func (m *machine) converse(locale, script string, fingerprints []string) (string, error) {
	ctx, cancel := context.WithTimeout(m.net.t.Context(), 2*patience)
	defer cancel()
	script = "set -euo pipefail; stty cols 120\n" + m.net.definitions + script
	c := m.command(ctx, "script", "-qec", script, "/dev/null")
	// The locale need not be installed, which psql would report.
	c.Env = append(c.Env, personEnv+"=1", "LC_ALL=", "LANG="+locale, "PERL_BADLANG=0", "PAGER=")
	keyboard, err := c.StdinPipe()
	must(m.net.t, err)
	screen := &terminal{keyboard: keyboard, fingerprints: fingerprints, useConsole: m.useConsole}
	c.Stdout, c.Stderr = screen, screen
	err = c.Run()
	out := hidden.ReplaceAllString(screen.shown.String(), "")
	if err != nil {
		err = fmt.Errorf("on %s:\n%s\n%w:\n%s", m.name, script, err, out)
	}
	return regexp.MustCompile(`(?m) +$`).ReplaceAllString(out, ""), err
}

type terminal struct {
	keyboard     io.Writer
	fingerprints []string
	useConsole   func(link string)
	shown        strings.Builder
}

func (t *terminal) Write(text []byte) (int, error) {
	t.shown.Write(text)
	line := t.shown.String()[strings.LastIndex(t.shown.String(), "\n")+1:]
	if link := consoleLink.FindStringSubmatch(t.shown.String()); link != nil && t.useConsole != nil {
		t.useConsole(link[1])
		t.useConsole = nil
		_, err := io.WriteString(t.keyboard, "\x03") // Ctrl+C
		return len(text), err
	}
	var answer string
	switch {
	case strings.HasSuffix(line, "[y/N] "):
		answer = "y"
	case safePrompt.MatchString(line):
		answer = safePassphrase
	case loginPrompt.MatchString(line):
		answer = loginPassphrase
	case keyPrompt.MatchString(line):
		answer = keyPassphrase
	case fingerprintPrompt.MatchString(line) && len(t.fingerprints) > 0:
		answer, t.fingerprints = t.fingerprints[0], t.fingerprints[1:]
	default:
		return len(text), nil
	}
	_, err := io.WriteString(t.keyboard, answer+"\n")
	return len(text), err
}
