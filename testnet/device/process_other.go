//go:build !linux

package device

import "syscall"

// processAttributes has no settings outside Linux.
func processAttributes() *syscall.SysProcAttr { return nil }
