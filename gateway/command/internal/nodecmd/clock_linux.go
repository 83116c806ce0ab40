package nodecmd

// This file asks the kernel about the clock.

import "golang.org/x/sys/unix"

func isClockSynchronized() bool {
	state, err := unix.Adjtimex(&unix.Timex{}) // without modes it only reads
	return err == nil && state != unix.TIME_ERROR
}
