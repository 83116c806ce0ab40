//go:build unix

package chaos

import "syscall"

// Errors are ignored: a process that has ended already needs no signal.

func kill(pid int) { signal(pid, syscall.SIGKILL) }

func freeze(pid int) { signal(pid, syscall.SIGSTOP) }

func thaw(pid int) { signal(pid, syscall.SIGCONT) }

func signal(pid int, s syscall.Signal) {
	if pid <= 0 || syscall.Kill(pid, s) != nil { // 0, of a node that is down, would mean the whole process group
		return
	}
}
