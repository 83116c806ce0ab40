package admin

import (
	"context"
	"errors"
	"io"
	"log/slog"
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

// TestFailedExportIsBrokenOff: a client that ignores trailers, as curl does, must not see an orderly end either.
func TestFailedExportIsBrokenOff(t *testing.T) {
	t.Parallel()
	s := &Server{Deps: Deps{Log: emptyLog{}, Logger: slog.New(slog.DiscardHandler)}}
	for _, isHTTP2 := range []bool{false, true} {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
			err := s.exportView(w, q, time.Minute, func(_ context.Context, _ consensus.Reader, out io.Writer) error {
				if q.URL.Path == "/early" {
					return context.Canceled
				}
				_, failed := io.WriteString(out, "a whole line\n")
				if q.URL.Path == "/late" {
					return context.Canceled
				}
				return failed
			})
			if _, err = s.endExport(q, err); err != nil {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		server.EnableHTTP2 = isHTTP2
		server.StartTLS()
		t.Cleanup(server.Close)
		for path, wantWhole := range map[string]bool{"/whole": true, "/early": false, "/late": false} {
			q, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, server.URL+path, nil)
			response, err := server.Client().Do(q)
			if err == nil {
				_, err = io.ReadAll(response.Body)
				err = errors.Join(err, response.Body.Close())
			}
			if isWhole := err == nil && response.StatusCode == http.StatusOK; isWhole != wantWhole {
				t.Errorf("%s, HTTP/2 %t: the response is whole: %t (%v)", path, isHTTP2, isWhole, err)
			}
		}
	}
}
