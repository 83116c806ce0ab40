package cli

// This file runs a program that may prompt on the terminal.

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"golang.org/x/sys/unix"

	"gongji/gateway/internal/support/textfile"
)

// runInteractive runs c in this process group, because only that group may read the terminal. If c is canceled, it
// also ends the descendants and restores the terminal. A leftover prompt would take the next typed line for a PIN.
func runInteractive(c *exec.Cmd) error {
	restore := func() {}
	if tty, err := os.OpenFile(terminal, os.O_RDWR, 0); err == nil {
		defer func() { _ = tty.Close() }()
		if before, failed := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS); failed == nil {
			restore = func() { restoreTerminal(int(tty.Fd()), before) }
		}
	}
	defer restore()
	c.Cancel = func() error {
		if err := c.Process.Signal(unix.SIGSTOP); err != nil {
			return err
		}
		killDescendants(c.Process.Pid)
		return c.Process.Kill()
	}
	return c.Run()
}

// restoreTerminal also discards a half-typed PIN. A background job leaves the terminal alone.
func restoreTerminal(fd int, before *unix.Termios) {
	group, _ := unix.IoctlGetUint32(fd, unix.TIOCGPGRP)
	if now, err := unix.IoctlGetTermios(fd, unix.TCGETS); err == nil && *now != *before && int(group) == unix.Getpgrp() {
		_ = unix.IoctlSetTermios(fd, unix.TCSETSF, before)
	}
}

// killDescendants needs a stopped parent, which neither starts children nor frees their IDs.
func killDescendants(parent int) {
	files, _ := filepath.Glob("/proc/[0-9]*/status")
	for _, file := range files {
		status, _ := textfile.Read(file, textfile.SmallMax) // The process may have ended.
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if err == nil && bytes.Contains(status, []byte("\nPPid:\t"+strconv.Itoa(parent)+"\n")) {
			_ = unix.Kill(pid, unix.SIGSTOP)
			killDescendants(pid)
			_ = unix.Kill(pid, unix.SIGKILL)
		}
	}
}
