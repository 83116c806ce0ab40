//go:build !race

package command_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"gongji/gateway/command"
)

// openScreen returns the end of a pseudo-terminal that a program writes to, and the end that shows its output.
func openScreen(t *testing.T) (*os.File, *os.File) {
	t.Helper()
	screen, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err == nil {
		err = unix.IoctlSetPointerInt(int(screen.Fd()), unix.TIOCSPTLCK, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	number, err := unix.IoctlGetInt(int(screen.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _, _ = tty.Close(), screen.Close() })
	return tty, screen
}

func lookUpIn(variables string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		for variable := range strings.FieldsSeq(variables) {
			if value, found := strings.CutPrefix(variable, name+"="); found {
				return value, true
			}
		}
		return "", false
	}
}

func TestLocaleSelectsTheLanguageOfATerminalButNotOfAPipe(t *testing.T) {
	t.Parallel()
	const both, zh, en = "没有暂停 / nothing is paused", "没有暂停", "nothing is paused"
	line := "pause list --session " + writeFile(t, "session", "") + " --admin " + serveJSON(t, "{}")
	tty, screen := openScreen(t)
	fromPipe, pipe, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = pipe.Close(), fromPipe.Close() }()
	for _, c := range []struct{ variables, flag, onTerminal, inPipe string }{
		{"LANG=zh_CN.UTF-8", "", zh, both},
		{"LANG=en_US.UTF-8", "", en, both},
		{"LC_ALL= LC_MESSAGES=zh_CN LANG=en_US", "", zh, both},
		{"LC_ALL=C.UTF-8 LC_MESSAGES=zh_CN LANG=zh_CN", "", both, both},
		{"LANG=zh_CN.UTF-8", " --lang en", en, en},
		{"LANG=zh_CN.UTF-8", " --lang both", both, both},
		{"", " --lang zh", zh, zh},
	} {
		for _, stream := range []struct {
			to, from *os.File
			want     string
		}{{tty, screen, c.onTerminal}, {pipe, fromPipe, c.inPipe}} {
			p := command.Program{Stdout: stream.to, Stderr: tty, LookupEnv: lookUpIn(c.variables)}
			if err = p.Run(t.Context(), strings.Fields(line+c.flag)); err != nil {
				t.Fatal(err)
			}
			if got, _ := bufio.NewReader(stream.from).ReadString('\n'); strings.TrimSpace(got) != stream.want {
				t.Errorf("%s%s to %s: %q, want %q", c.variables, c.flag, stream.to.Name(), got, stream.want)
			}
		}
	}
}

func TestErrorsFollowTheLocaleOnlyIfStandardErrorIsATerminal(t *testing.T) {
	t.Parallel()
	tty, _ := openScreen(t)
	for want, p := range map[string]command.Program{
		"未指定节点":                {Stdout: io.Discard, Stderr: tty},
		"no node is specified": {Stdout: tty, Stderr: io.Discard},
	} {
		p.LookupEnv = lookUpIn("LANG=zh_CN.UTF-8")
		if err := p.Run(t.Context(), []string{"status"}); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("want %q, got %v", want, err)
		}
	}
}
