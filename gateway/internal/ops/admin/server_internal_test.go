package admin

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"gongji/consensus"
)

// emptyLog is a region's log without a state.
type emptyLog struct{ Log }

func (emptyLog) Read(_ context.Context, see func(consensus.Reader) error) error { return see(nil) }

// TestExportToSlowClient checks that a client who stops reading an export does not hold the state's view for ever.
func TestExportToSlowClient(t *testing.T) {
	t.Parallel()
	ended := make(chan error, 1)
	s := &Server{Deps: Deps{Log: emptyLog{}}}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		ended <- s.exportView(w, q, 100*time.Millisecond, func(_ context.Context, _ consensus.Reader, out io.Writer) error {
			for page := make([]byte, 1<<16); ; {
				if _, err := out.Write(page); err != nil {
					return err
				}
			}
		})
	}))
	defer server.Close()
	c, err := new(net.Dialer).DialContext(t.Context(), "tcp", server.Listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	if _, err := c.Write([]byte("GET / HTTP/1.1\r\nHost: gateway\r\n\r\n")); err != nil {
		t.Fatal(err)
	}
	if err := <-ended; err == nil {
		t.Error("the export ended without an error though nobody read it")
	}
}
