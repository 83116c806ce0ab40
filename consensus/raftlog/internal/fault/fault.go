// Package fault has the errors that both the log (package raftlog) and the state (package kv) return, and the helpers
// that recognize the failures of their libraries.
package fault

import (
	"errors"
	"fmt"
	"os"

	"github.com/cockroachdb/errors/oserror"

	"gongji/internal/bilingual"
)

var (
	// ErrDisk is raftlog.ErrDisk.
	ErrDisk = errors.New("raftlog: the disk that stores the log failed")
	// ErrSnapshot is raftlog.ErrSnapshot.
	ErrSnapshot = errors.New("raftlog: snapshot is not usable")
	// ErrClosed: the call has reached a part of the node that is closed.
	ErrClosed = errors.New("raftlog: closed")
	// ErrDamaged: a file does not hold what was written to it. The node ends raft and repairs its files.
	ErrDamaged = errors.New("raftlog: data on the disk is corrupted")
	// ErrNoRoom: the disk is full. It is an ErrDisk.
	ErrNoRoom = bilingual.Errorf("%w: the disk is full: free disk space and restart the node, no data was lost",
		"磁盘已满：请腾出空间后重新启动，数据未丢失", ErrDisk)
)

// IsNotExist reports whether an error of the system or of Pebble means that a file is missing.
func IsNotExist(err error) bool {
	return errors.Is(err, os.ErrNotExist) || oserror.IsNotExist(err)
}

// RecoverAs is deferred around a library that panics on damaged input. It sets *err to the error of the format, with
// the panic's value behind it.
func RecoverAs(err *error, format string, args ...any) {
	if v := recover(); v != nil { //nolint:revive // this function is itself deferred
		*err = fmt.Errorf("%w: %v", fmt.Errorf(format, args...), v)
	}
}
