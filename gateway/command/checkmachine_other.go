//go:build !linux

package command

// This file says that clock and disk cannot be judged on this system.

import "errors"

func isClockSynchronized() bool { return false }

func measureDisk(string) (uint64, uint64, error) { return 0, 0, errors.ErrUnsupported }
