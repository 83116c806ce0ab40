//go:build !linux

package nodecmd

// This file says that the clock cannot be judged on this system.

func isClockSynchronized() bool { return false }
