package command

// This file asks the kernel about clock and disk.

import "golang.org/x/sys/unix"

func isClockSynchronized() bool {
	state, err := unix.Adjtimex(&unix.Timex{}) // without modes it only reads
	return err == nil && state != unix.TIME_ERROR
}

// measureDisk returns the bytes that are used and that are free, as df counts them.
func measureDisk(dir string) (uint64, uint64, error) {
	var s unix.Statfs_t
	err := unix.Statfs(dir, &s)
	return (s.Blocks - s.Bfree) * uint64(s.Frsize), s.Bavail * uint64(s.Frsize), err
}
