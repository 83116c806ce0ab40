package hsm

// This file asks the kernel which user has connected to the module's socket, so that only the gateway's gets a session.

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"syscall"
)

// sharedMode lets processes of every user connect; the server then asks the kernel which user it is.
const sharedMode os.FileMode = 0o666

// Share lets processes of other users reach the socket: those of Module.UIDs get a session, the others are closed. What
// guards the socket's folder guards it, too. Errors: those of os.
func Share(path string) error {
	if err := os.Chmod(path, sharedMode); err != nil {
		return fmt.Errorf("hsm: %w", err)
	}
	return nil
}

// peer checks that the process that has connected is of a user in Module.UIDs. The kernel tells the user.
func (s *Server) peer(c net.Conn) error {
	unix, ok := c.(*net.UnixConn)
	if !ok {
		return errors.New("not a Unix socket")
	}
	raw, err := unix.SyscallConn()
	if err != nil {
		return err
	}
	var user *syscall.Ucred
	var failed error
	err = raw.Control(func(fd uintptr) {
		user, failed = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	if err = errors.Join(err, failed); err != nil {
		return err
	}
	if !slices.Contains(s.m.UIDs, int(user.Uid)) {
		return fmt.Errorf("user %d", user.Uid)
	}
	return nil
}
