package cli

// This file asks for answers and secrets on the terminal.

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"os/signal"

	"golang.org/x/sys/unix"
)

const (
	terminal = "/dev/tty"
	typedMax = 1 << 10 // bytes of a line that is typed
)

// AskTerminal asks a question on the terminal and reads a line.
func AskTerminal(question string) (string, error) {
	line, err := promptTerminal(question, true)
	return string(line), err
}

// TerminalInput returns standard input if a user can see questions and type answers, and otherwise nil.
func TerminalInput() io.Reader {
	for _, fd := range []int{unix.Stdin, unix.Stderr} {
		if _, err := unix.IoctlGetTermios(fd, unix.TCGETS); err != nil {
			return nil
		}
	}
	if group, err := unix.IoctlGetUint32(unix.Stdin, unix.TIOCGPGRP); err == nil && int(group) != unix.Getpgrp() {
		return nil // a background job would be stopped if it read
	}
	return os.Stdin
}

// AskSecret asks a question on the terminal, which does not show what is typed.
func AskSecret(question string) ([]byte, error) { return promptTerminal(question, false) }

func promptTerminal(question string, shown bool) ([]byte, error) {
	tty, err := os.OpenFile(terminal, os.O_RDWR, 0)
	if err != nil && shown {
		return nil, Errorf("there is no terminal for the prompt (run this command in a terminal): %w", err)
	}
	if err != nil {
		return nil, Errorf("there is no terminal for the prompt (pass secrets in a file instead): %w", err)
	}
	defer func() { _ = tty.Close() }()
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt, unix.SIGTERM)
	defer signal.Stop(interrupted)
	if _, err = io.WriteString(tty, question); err != nil {
		return nil, err
	}
	if shown {
		return awaitAnswer(tty, interrupted)
	}
	fd := int(tty.Fd())
	before, err := unix.IoctlGetTermios(fd, unix.TCGETS)
	if err != nil {
		return nil, err
	}
	quiet := *before
	quiet.Lflag &^= unix.ECHO
	if err = unix.IoctlSetTermios(fd, unix.TCSETS, &quiet); err != nil {
		return nil, err
	}
	line, err := awaitAnswer(tty, interrupted)
	restored := unix.IoctlSetTermios(fd, unix.TCSETS, before)
	_, ended := io.WriteString(tty, "\n")
	return line, errors.Join(err, restored, ended)
}

// awaitAnswer also returns at a signal, which does not end a read. The program then exits.
func awaitAnswer(r io.Reader, interrupted <-chan os.Signal) ([]byte, error) {
	var line []byte
	read := make(chan error, 1)
	go func() {
		var err error
		line, err = readAnswer(r)
		read <- err
	}()
	select {
	case err := <-read:
		return line, err
	case <-interrupted:
		return nil, RefuseWith("the prompt was interrupted", "输入已中断")
	}
}

func readAnswer(r io.Reader) ([]byte, error) {
	line, err := bufio.NewReaderSize(r, typedMax).ReadSlice('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, Errorf("failed to read from the terminal: %w", err)
	}
	return bytes.TrimRight(bytes.Clone(line), "\r\n"), nil
}
