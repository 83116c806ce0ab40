//go:build linux || darwin

package scratch

// This file locks and measures folders.

import (
	"os"
	"syscall"
)

// lockFolder takes a lock that ends with the process at the latest, and returns the function that releases it.
func lockFolder(dir string, wait bool) (func(), bool) {
	file, err := os.Open(dir) //nolint:gosec // the folder is only locked
	if err != nil {
		return nil, false
	}
	unlock, how := func() { _ = file.Close() }, syscall.LOCK_EX
	if !wait {
		how |= syscall.LOCK_NB
	}
	if syscall.Flock(int(file.Fd()), how) != nil { //nolint:gosec // a descriptor fits
		unlock()
		return nil, false
	}
	return unlock, true
}

// measureFree returns 0 for a folder that cannot be measured.
func measureFree(dir string) uint64 {
	var disk syscall.Statfs_t
	if syscall.Statfs(dir, &disk) != nil {
		return 0
	}
	return disk.Bavail * uint64(max(disk.Bsize, 0))
}
