package rest_test

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gongji/adapters"
	"gongji/adapters/rest"
)

// balancer is a TCP balancer in memory. It sends new connections to one of two instances, and the first can freeze.
type balancer struct {
	accepted         chan net.Conn
	closed           chan struct{}
	frozen, switched atomic.Bool
	handshakes       atomic.Int32
	core             *rest.Core
}

// firstInstance is the server's end of a connection. While it is frozen, it receives bytes but processes none.
type firstInstance struct {
	net.Conn

	frozen *atomic.Bool
}

func (c firstInstance) Read(p []byte) (int, error) {
	for {
		if n, err := c.Conn.Read(p); err != nil || !c.frozen.Load() {
			return n, err
		}
	}
}

func (b *balancer) Accept() (net.Conn, error) {
	select {
	case c := <-b.accepted:
		return c, nil
	case <-b.closed:
		return nil, net.ErrClosed
	}
}

func (b *balancer) Close() error { close(b.closed); return nil }

func (*balancer) Addr() net.Addr { return new(net.TCPAddr) }

func (b *balancer) dial(context.Context, string, string) (net.Conn, error) {
	near, far := net.Pipe()
	if !b.switched.Load() {
		far = firstInstance{far, &b.frozen}
	}
	b.accepted <- far
	return near, nil
}

// newBalancer needs virtual time. Each call takes 100 ms.
func newBalancer(t *testing.T) *balancer {
	t.Helper()
	key := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	der, err := x509.CreateCertificate(rand.Reader, new(x509.Certificate), new(x509.Certificate), key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	b := &balancer{accepted: make(chan net.Conn), closed: make(chan struct{})}
	quiet := slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server := &http.Server{ErrorLog: quiet, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		time.Sleep(100 * time.Millisecond)
		_, _ = io.WriteString(w, `{"result":"done","ref":"h-1","state":"none"}`)
	})}
	go func() {
		_ = server.Serve(tls.NewListener(b, &tls.Config{
			Certificates: []tls.Certificate{{Certificate: [][]byte{der}, PrivateKey: key}}, SessionTicketsDisabled: true,
			VerifyConnection: func(tls.ConnectionState) error { b.handshakes.Add(1); return nil },
		}))
	}()
	client, err := rest.NewClient(rest.Options{
		URL: "https://core.invalid", Dial: b.dial,
		TLS: func() (*tls.Config, error) { return &tls.Config{InsecureSkipVerify: true}, nil },
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_, _ = client.Close(), server.Close()
		time.Sleep(time.Minute) // The last handshakes end.
	})
	b.core = rest.NewCore(client, adapters.Capabilities{NativeHolds: true})
	return b
}

// call makes calls at the same time, and returns how many have failed.
func (b *balancer) call(ctx context.Context, count int) int32 {
	var calls sync.WaitGroup
	var failed atomic.Int32
	for range count {
		calls.Go(func() {
			if _, err := b.core.Status(ctx, "h-1"); err != nil {
				failed.Add(1)
			}
		})
	}
	calls.Wait()
	return failed.Load()
}

// TestFrozenInstance: calls succeed soon after a balancer has stopped using a frozen instance.
func TestFrozenInstance(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ before, during int }{
		"silent handshakes": {0, 16}, "idle connections": {16, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				b := newBalancer(t)
				if b.call(t.Context(), c.before) > 0 {
					t.Fatal("a call to the healthy instance failed")
				}
				b.frozen.Store(true)
				b.call(t.Context(), c.during)
				b.switched.Store(true)
				for end := time.Now().Add(15 * time.Second); b.call(t.Context(), 1) > 0; time.Sleep(time.Second) {
					if time.Now().After(end) {
						t.Fatal("calls still fail after 15 seconds of virtual time")
					}
				}
				if failed := b.call(t.Context(), 16); failed > 0 {
					t.Errorf("%d later calls failed", failed)
				}
			})
		})
	}
}

// TestBusyClientConnectsAgain: only a new handshake shows that the server's certificate has changed.
func TestBusyClientConnectsAgain(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		b := newBalancer(t)
		for range 15 {
			if b.call(t.Context(), 1) > 0 {
				t.Fatal("a call failed")
			}
			time.Sleep(10 * time.Second)
		}
		if n := b.handshakes.Load(); n != 3 {
			t.Errorf("%d handshakes in 150 seconds, want one each minute", n)
		}
	})
}
