package device

import "syscall"

// processAttributes keeps Ctrl-C from stopping a module before its nodes, and kills it if the testnet is killed.
func processAttributes() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
