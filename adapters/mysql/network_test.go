//go:build integration

package mysql_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/mysql"
)

// What a proxy does with the next commit.
const (
	forward int32 = iota
	dropResponse
	dropRequest
	goSilent // the server sees neither the commit nor the end of the connection
	hang     // the server neither commits nor responds
)

// proxy is an address that leads to a server. It fails the test if transactionControl is not a text of its own.
type proxy struct {
	target atomic.Pointer[string]
	fault  atomic.Int32
	garble atomic.Pointer[string] // The server gets a syntax error in place of this word.

	requests atomic.Int64 // how often the adapter has sent something
}

// responseWriter discards the server's responses when it is muted.
type responseWriter struct {
	io.Writer

	muted atomic.Bool
}

func (w *responseWriter) Write(b []byte) (int, error) {
	if w.muted.Load() {
		return len(b), nil
	}
	return w.Writer.Write(b)
}

// newProxy makes the region's later cores connect through a proxy.
func newProxy(t *testing.T, r *region) *proxy {
	t.Helper()
	p, socket := &proxy{}, filepath.Join(folder, r.name+".socket")
	p.target.Store(new(r.server.Socket()))
	listener, err := new(net.ListenConfig).Listen(t.Context(), "unix", socket)
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for client, failed := listener.Accept(); failed == nil; client, failed = listener.Accept() {
			go p.serve(t, client)
		}
	}()
	r.options.Connection = r.name + "@unix(" + socket + ")/" + r.name
	return p
}

// transactionControl matches a statement that begins or ends a transaction. A proxy that shares its connections may
// read only the first statement of a text. It would then let the adapter commit or roll back other clients' writes.
var transactionControl = regexp.MustCompile(`(?i)(^|;)\s*(start transaction|begin|commit|rollback\s*(;|$))`)

// readQuery returns the text of a packet, or nothing if it is not a query.
func readQuery(packet []byte) string {
	const header, query = 4, 3
	if len(packet) <= header || packet[header] != query {
		return ""
	}
	return string(bytes.TrimLeft(packet[header+1:], "\x00\x01")) // MySQL has an empty list of attributes first.
}

func (p *proxy) serve(t *testing.T, client net.Conn) {
	t.Helper()
	defer func() { _ = client.Close() }()
	server, err := new(net.Dialer).DialContext(t.Context(), "unix", *p.target.Load())
	if err != nil {
		return
	}
	defer func() { _ = server.Close() }()
	output := &responseWriter{Writer: client}
	responses := inBackground(func() error {
		_, _ = io.Copy(output, server)
		return client.Close()
	})
	buffer := make([]byte, 1<<16)
	for n, failed := client.Read(buffer); failed == nil; n, failed = client.Read(buffer) {
		p.requests.Add(1)
		if word := p.garble.Load(); word != nil {
			copy(buffer, bytes.Replace(buffer[:n], []byte(*word), bytes.Repeat([]byte("]"), len(*word)), 1))
		}
		text := readQuery(buffer[:n])
		if strings.Contains(text, ";") && transactionControl.MatchString(text) {
			t.Errorf("a text mixes transaction control with other statements: %s", text)
		}
		fault := forward
		if text == "commit" {
			fault = p.fault.Swap(forward)
		}
		switch fault {
		case forward:
			_, _ = server.Write(buffer[:n])
		case hang:
			output.muted.Store(true)
			_, _ = server.Write(bytes.Replace(buffer[:n], []byte("commit"), []byte("do 0  "), 1))
		case dropResponse:
			_ = client.Close()
			_, _ = server.Write(buffer[:n])
		default:
			_ = client.Close()
		}
		if fault == dropResponse || fault == goSilent {
			<-responses //nolint:errcheck // only its end matters
		}
	}
}

// TestUnsupportedServer: the server does not understand a statement of the session, or one of the check.
func TestUnsupportedServer(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		p := newProxy(t, r)
		r.options.AwaitLogin = true
		for _, connection := range []string{r.options.Connection, r.options.Connection + "\n" + r.options.Connection} {
			r.options.Connection = connection
			for _, word := range []string{"div_precision_increment", "global variables", "information_schema.engines"} {
				p.garble.Store(&word)
				_, err := mysql.Open(t.Context(), r.options, testStatements())
				for _, words := range []string{"this server is not supported", word, "error in your SQL syntax"} {
					wantError(t, err, mysql.ErrSetup, words)
				}
			}
		}
		p.garble.Store(nil)
		core := r.openCore(t, testStatements())
		must(t, holdFen(t.Context(), core, "h", 100))
		r.execSQL(t, "revoke select on "+r.options.Schema+".hold from "+r.name+"@localhost")
		err := core.Probe(t.Context())
		if wantError(t, err, adapters.ErrUnavailable, "denied"); strings.Contains(fmt.Sprint(err), "not supported") {
			t.Errorf("a missing privilege: %v", err)
		}
	})
}

// TestUnknownCommitIsResolvedByRetry: the money is taken once, whether the server received the commit or not.
// The server frees the locks of a client that has become silent, and the client those of a server that has.
func TestUnknownCommitIsResolvedByRetry(t *testing.T) {
	t.Parallel()
	onEachServer(t, func(t *testing.T, r *region) {
		r.options.Timeout = time.Second
		p, ctx := newProxy(t, r), t.Context()
		core := r.openCore(t, testStatements())
		must(t, retry(func() error { return holdFen(ctx, core, "first", 100) }))
		balance := int64(4900)
		for ref, fault := range map[string]int32{
			"response": dropResponse, "request": dropRequest, "silent": goSilent, "hang": hang,
		} {
			p.fault.Store(fault)
			var err error
			waitUntil(t, "a commit", func() bool {
				err = holdFen(ctx, core, ref, 100)
				return p.fault.Load() == forward
			})
			wantError(t, err, adapters.ErrUnknown, "did not confirm")
			if fault == dropResponse {
				r.await(t, "select count(*) from flow where ref = 'response'")
			} else {
				r.wantBalance(t, balance)
			}
			must(t, retry(func() error { return holdFen(ctx, core, ref, 100) }))
			balance -= 100
			r.wantBalance(t, balance)
		}
	})
}
