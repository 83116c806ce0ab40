package node

import (
	"errors"
	"net"
	"net/http"
	"testing"
	"time"
)

// drainedListener has been closed by a drain, but its Accept returns only when the server closes it again.
type drainedListener struct {
	net.Listener

	accepting, closed chan struct{}
}

func (l *drainedListener) Accept() (net.Conn, error) {
	close(l.accepting)
	<-l.closed
	return nil, net.ErrClosed
}

func (l *drainedListener) Close() error {
	close(l.closed)
	return &net.OpError{Op: "close", Net: "tcp", Err: net.ErrClosed}
}

// TestStopAfterDrainIsNoFailure: otherwise a planned restart on a busy machine sometimes exits with an error.
func TestStopAfterDrainIsNoFailure(t *testing.T) {
	t.Parallel()
	l := &drainedListener{accepting: make(chan struct{}), closed: make(chan struct{})}
	s, served := &http.Server{ReadHeaderTimeout: time.Second}, make(chan error)
	go func() { served <- s.Serve(l) }()
	<-l.accepting
	if err := stopServer(t.Context(), s); err != nil {
		t.Error(err)
	}
	if err := <-served; !errors.Is(err, http.ErrServerClosed) {
		t.Error(err)
	}
}
