package keycmd

// This file keeps the process's memory from other programs.

import (
	"golang.org/x/sys/unix"

	"gongji/gateway/command/internal/cli"
)

// NoCoreDumps keeps the system from writing this process's memory to disk, and other programs of the same user from
// reading it: it has keys and identities in it. This cannot be undone while the process runs.
func NoCoreDumps() error {
	if err := unix.Setrlimit(unix.RLIMIT_CORE, &unix.Rlimit{}); err != nil {
		return cli.Errorf("failed to disable core dumps: %w", err)
	}
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return cli.Errorf("failed to disable core dumps: %w", err)
	}
	return nil
}
