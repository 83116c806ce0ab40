//go:build !linux

package hsm

import (
	"errors"
	"net"
)

// Share returns an error: on this system the kernel does not tell which user has connected.
func Share(string) error {
	return errors.New("hsm: on this system, the key module serves only processes of the same user")
}

// peer accepts everybody: only the permissions of the socket guard it here.
func (*Server) peer(net.Conn) error { return nil }
