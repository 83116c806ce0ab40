// Package daemon has what a long-running program does for its service manager and its own process.
package daemon

import (
	"context"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"syscall"
	"time"
)

// sendWithin limits the wait for a service manager that does not read its socket.
const sendWithin = 30 * time.Second

// IgnoreHangup keeps the process running after SIGHUP, which operators send in the hope of a reload.
func IgnoreHangup() { signal.Ignore(syscall.SIGHUP) }

// IsAwaited reports whether systemd waits for ReportStarted.
func IsAwaited() bool { return socket() != "" }

// ReportStarted lets systemctl start or restart succeed. It does nothing without systemd, or if ctx has ended. It may
// be repeated.
func ReportStarted(ctx context.Context, logger *slog.Logger) {
	if !IsAwaited() || ctx.Err() != nil {
		return
	}
	if err := send(ctx, "READY=1"); err != nil {
		logger.ErrorContext(ctx, "failed to report the start; systemd will restart this process", slog.Any("error", err))
	}
}

func send(ctx context.Context, message string) error {
	c, err := new(net.Dialer).DialContext(ctx, "unixgram", socket())
	if err != nil {
		return err
	}
	defer func() { _ = c.Close() }() // nothing is buffered
	if err = c.SetDeadline(time.Now().Add(sendWithin)); err == nil {
		_, err = c.Write([]byte(message))
	}
	return err
}

func socket() string { return os.Getenv("NOTIFY_SOCKET") } //nolint:forbidigo // systemd sets it
