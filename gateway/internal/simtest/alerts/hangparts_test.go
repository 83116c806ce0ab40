//go:build integration && linux

package alerts_test

// This file has the parts of a node's surroundings that hang.

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"gongji/adapters"
	"gongji/crypto"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/client"
	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/internal/daemon"
	"gongji/internal/freeport"
)

// stoppedReader receives a log or a response.
type stoppedReader struct {
	http.ResponseWriter

	n *hungNode
}

func (r stoppedReader) Write(b []byte) (int, error) { return len(b), r.n.block(context.Background()) }

func hangOutput(n *hungNode) {
	opened := make(chan io.Writer)
	go func() {
		_ = daemon.WithOutput(stoppedReader{n: n}, func(w io.Writer) error {
			opened <- w
			<-n.released
			return nil
		})
	}()
	n.deps.Output = <-opened
	n.deps.Logger = slog.New(slog.NewJSONHandler(n.deps.Output, nil))
}

// hangReaders has several clients for each path, which never read their responses.
func hangReaders(isAdmin bool, paths ...string) func(*hungNode) {
	return func(n *hungNode) {
		n.onHang = func() {
			handler := n.node.Handler()
			if isAdmin {
				handler = n.node.Admin()
			}
			for i := range 20 * len(paths) {
				request := httptest.NewRequest(http.MethodGet, paths[i%len(paths)], http.NoBody)
				request.Header.Set("Gongji-Reason", "a test")
				response := httptest.NewRecorder()
				if i < len(paths) {
					if handler.ServeHTTP(response, request); response.Code != http.StatusOK {
						n.w.t.Errorf("%s: %d %s", request.URL, response.Code, response.Body)
					}
					continue
				}
				go handler.ServeHTTP(stoppedReader{response, n}, request)
			}
		}
	}
}

// hungCore has no timeout of its own.
type hungCore struct {
	adapters.Core

	n *hungNode
}

func (c hungCore) Person(ctx context.Context, p adapters.Person) (adapters.Account, error) {
	if c.n.block(ctx) != nil {
		return adapters.Account{}, adapters.ErrUnavailable
	}
	return c.Core.Person(ctx, p)
}

func (c hungCore) Status(ctx context.Context, hold string) (adapters.Hold, error) {
	if c.n.block(ctx) != nil {
		return adapters.Hold{}, adapters.ErrUnavailable
	}
	return c.Core.Status(ctx, hold)
}

func hangHTTPCore(n *hungNode) {
	n.deps.Core = hungCore{n.deps.Core, n}
	n.cfg.Adapter.Kind, n.cfg.Adapter.REST.NativeHolds = config.AdapterREST, true
}

type hungDatabase struct{ hungCore }

func (d hungDatabase) Probe(ctx context.Context) error { return d.n.block(ctx) }

func hangDatabase(n *hungNode) { n.deps.Core = hungDatabase{hungCore{n.deps.Core, n}} }

// hungLogin reads its password from a file, and that ignores the context.
type hungLogin struct{ hungDatabase }

func (d hungLogin) TryLogin(ctx context.Context) error { return d.n.block(context.WithoutCancel(ctx)) }

func hangConnectionFile(n *hungNode) { n.deps.Core = hungLogin{hungDatabase{hungCore{n.deps.Core, n}}} }

// hungBus is the bus in memory until the hang begins. Then it is the real client of Kafka, with its real timeouts.
type hungBus struct {
	federation.Bus

	kafka *kafkabus.Bus
	n     *hungNode
}

func (b hungBus) choose() federation.Bus {
	if b.n.hangs() {
		return b.kafka
	}
	return b.Bus
}

func (b hungBus) Publish(ctx context.Context, l federation.Lane, value []byte) error {
	return b.choose().Publish(ctx, l, value)
}

func (b hungBus) Fetch(ctx context.Context, l federation.Lane, offset int64) ([]federation.Record, int64, error) {
	records, next, err := b.choose().Fetch(ctx, l, offset)
	if err == nil && b.n.hangs() {
		return b.kafka.Fetch(ctx, l, offset)
	}
	return records, next, err
}

func (b hungBus) Ready(ctx context.Context, lanes []federation.Lane) error {
	return b.choose().Ready(ctx, lanes)
}

func (b hungBus) TryLogins(ctx context.Context) []kafkabus.Attempt {
	if !b.n.hangs() {
		return []kafkabus.Attempt{{Live: true}}
	}
	return b.kafka.TryLogins(ctx)
}

func (b hungBus) HasFailedWithin(d time.Duration) bool { return b.kafka.HasFailedWithin(d) }

func (n *hungNode) useKafka(dial func(context.Context, string, string) (net.Conn, error)) {
	kafka := must(kafkabus.New(kafkabus.Options{Brokers: []string{"kafka.invalid:9092"}, Dial: dial, Self: beijing}))
	n.w.t.Cleanup(func() { check(kafka.Close()) })
	n.deps.Bus = hungBus{n.deps.Bus, kafka, n}
}

func hangBrokers(n *hungNode) {
	n.useKafka(func(context.Context, string, string) (net.Conn, error) {
		here, there := net.Pipe()
		go func() { _, _ = io.Copy(io.Discard, there) }()
		return here, nil
	})
}

func hangResolver(n *hungNode) {
	n.useKafka(func(ctx context.Context, _, _ string) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	})
}

type hungKeys struct {
	crypto.KeyKeeper

	n *hungNode
}

func (k hungKeys) wait() crypto.KeyKeeper {
	check(k.n.block(context.Background()))
	return k.KeyKeeper
}

func (k hungKeys) Current(use crypto.Use) (string, error)   { return k.wait().Current(use) }
func (k hungKeys) Sign(id string, b []byte) ([]byte, error) { return k.wait().Sign(id, b) }

func (k hungKeys) MAC(id string, parts ...[]byte) ([crypto.HashSize]byte, error) {
	return k.wait().MAC(id, parts...)
}

func hangKeys(n *hungNode) { n.keys.KeyKeeper = hungKeys{n.keys.KeyKeeper, n} }

func hangDisk(n *hungNode) {
	n.deps.FS = errorfs.Wrap(n.disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind != errorfs.OpFileSync && op.Kind != errorfs.OpFileSyncData {
			return nil
		}
		return n.block(context.Background())
	}))
}

// hungListener accepts connections that neither receive nor send.
type hungListener struct {
	net.Listener

	n *hungNode
}

func (l hungListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	return silentCable{c, l.n}, err
}

// silentCable loses all packets in both directions.
type silentCable struct {
	net.Conn

	n *hungNode
}

func (c silentCable) Read(b []byte) (int, error) {
	for {
		if size, err := c.Conn.Read(b); err != nil || !c.n.hangs() {
			return size, err
		}
	}
}

func (c silentCable) Write(b []byte) (int, error) {
	if c.n.hangs() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

func hangNetwork(n *hungNode) {
	n.onLead = func() {
		n.stop()
		n.deps.Listen = func(network, address string) (net.Listener, error) {
			l, err := n.listen(network, address)
			return hungListener{l, n}, err
		}
		n.deps.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			c, err := n.dial(ctx, network, address)
			return silentCable{c, n}, err
		}
		n.node = must(node.New(n.cfg, n.deps))
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func(started *node.Node) { done <- started.Run(ctx) }(n.node)
		n.end = func() error { cancel(); return <-done }
		n.w.start()
	}
}

type hungWebhook struct{ n *hungNode }

func (h hungWebhook) RoundTrip(r *http.Request) (*http.Response, error) {
	if h.n != nil && h.n.block(r.Context()) != nil {
		return nil, r.Context().Err()
	}
	return httptest.NewRecorder().Result(), nil
}

func hangWebhook(n *hungNode) {
	const address = "https://his.invalid"
	for _, m := range n.w.machines {
		m.deps.NoticeTransport = hungWebhook{}
	}
	n.deps.NoticeTransport = hungWebhook{n}
	n.onLead = func() {
		n.askAdmin(http.MethodPost, "/admin/v1/notices/allow", `{"platform":"unsigned","url":"`+address+`"}`)
		request := client.AddressRequest{RequestID: "a", Addresses: []string{address + "/n"}}
		must(n.newClient().SetNoticeAddresses(n.w.t.Context(), request))
	}
}

// listenSilently returns the URL of a real socket that never responds.
func (n *hungNode) listenSilently() string {
	l := must(net.Listen("tcp", freeport.Addr(n.w.t)))
	n.w.t.Cleanup(func() { check(l.Close()) })
	return "http://" + l.Addr().String()
}

func hangCollector(n *hungNode) {
	n.cfg.Traces.Endpoint, n.cfg.Traces.Percent = n.listenSilently(), 100
}

// hangBackup lets the backup begin in a folder that all nodes share. The node then restarts with a silent store.
func hangBackup(n *hungNode) {
	dir := n.w.t.TempDir()
	for _, m := range n.w.machines[:3] {
		m.useRealDisk()
		m.cfg.Backup.Target = filepath.Join(dir, "backup")
	}
	n.onLead = func() {
		n.await("the backup has begun", func() bool {
			_, err := os.Stat(filepath.Join(dir, "backup", "encrypted", "log"))
			return err == nil
		})
		n.stop()
		n.cfg.Backup.Target, n.cfg.Backup.S3File = "s3://bucket/r", filepath.Join(dir, "s3.yaml")
		settings := "access_key: test\nsecret_key: synthetic\nendpoint: " + n.listenSilently()
		check(os.WriteFile(n.cfg.Backup.S3File, []byte(settings), 0o600))
		n.w.start()
	}
}

// hangMount gives the node its own path to a shared folder. That path later leads to a FUSE mount without a server,
// in which every call waits.
func hangMount(n *hungNode) {
	dir := n.w.t.TempDir()
	shared, mount, hung := filepath.Join(dir, "shared"), filepath.Join(dir, "mount"), filepath.Join(dir, "hung")
	check(errors.Join(os.Mkdir(shared, 0o700), os.Symlink(shared, mount)))
	for _, m := range n.w.machines[:3] {
		m.useRealDisk()
		m.cfg.Backup.Target = filepath.Join(shared, "backup")
	}
	n.cfg.Backup.Target = filepath.Join(mount, "backup")
	n.onLead = func() {
		n.await("the backup has begun", func() bool {
			_, err := os.Stat(filepath.Join(shared, "backup", "encrypted", "log"))
			return err == nil
		})
	}
	n.onHang = func() {
		device := must(os.OpenFile("/dev/fuse", os.O_RDWR, 0))
		check(os.Mkdir(hung, 0o700))
		check(syscall.Mount("hung", hung, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40000,user_id=0,group_id=0", device.Fd())))
		repoint := func(to string) { check(errors.Join(os.Symlink(to, mount+".new"), os.Rename(mount+".new", mount))) }
		repoint(hung)
		n.w.t.Cleanup(func() {
			repoint(shared)
			check(errors.Join(device.Close(), syscall.Unmount(hung, syscall.MNT_DETACH)))
		})
	}
}

// hangSecret replaces the node's private key with a pipe, which blocks whoever opens it.
func hangSecret(n *hungNode) {
	public, private, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true}
	for _, p := range n.cfg.Peers {
		template.DNSNames = append(template.DNSNames, p.ID)
	}
	certificate := must(x509.CreateCertificate(rand.Reader, template, template, public, private))
	for _, m := range n.w.machines[:3] {
		writePEM := func(kind string, der []byte) string {
			path := filepath.Join(n.w.t.TempDir(), "node.pem")
			check(os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
			return path
		}
		m.cfg.TLS.CertFile = writePEM("CERTIFICATE", certificate)
		m.cfg.TLS.CAFile = m.cfg.TLS.CertFile
		m.cfg.TLS.KeyFile = writePEM("PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(private)))
	}
	n.onHang = func() {
		path := n.cfg.TLS.KeyFile
		check(errors.Join(syscall.Mkfifo(path+".new", 0o600), os.Rename(path+".new", path)))
		n.w.t.Cleanup(func() {
			writer := must(os.OpenFile(path, os.O_RDWR, 0))
			check(errors.Join(os.Remove(path), writer.Close()))
		})
	}
}
