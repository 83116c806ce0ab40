//go:build integration

package releases_test

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gongji/federation/membus"
	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/internal/freeport"
)

const (
	beijing  = "110000"
	shanghai = "310000"
	fuzhou   = "350100"
)

// patience limits each wait. Only a failing test uses it up.
const patience = 90 * time.Second

// federation is an unpacked recording, with the nodes that have been started. Its bus begins empty, so a message that
// was not acknowledged can come only from an outbox.
type federation struct {
	t     *testing.T
	dir   string
	facts facts
	ahead time.Duration // of the machine's clock; it may be negative
	bus   *membus.Bus

	addresses map[string]string    // free ones, by the recorded address of a node
	members   map[string][]*member // by region
}

type member struct {
	*node.Node

	id, api, admin string
}

func (f *federation) must(errs ...error) {
	f.t.Helper()
	if err := errors.Join(errs...); err != nil {
		f.t.Fatal(err)
	}
}

// await repeats a step until it succeeds.
func (f *federation) await(step func() error) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), patience)
	defer cancel()
	for err := step(); err != nil; err = step() {
		select {
		case <-ctx.Done():
			f.t.Fatal(err)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func (f *federation) now() time.Time { return time.Now().Add(f.ahead) }

// openRecording unpacks a recording, and sets the clock to a minute after its nodes were killed.
func openRecording(t *testing.T, path string) *federation {
	t.Helper()
	f := &federation{
		t: t, dir: t.TempDir(), bus: membus.New(1), addresses: map[string]string{}, members: map[string][]*member{},
	}
	f.unpack(path)
	f.readJSON(filepath.Join(f.dir, "facts.json"), &f.facts)
	f.ahead = time.Until(f.facts.Killed.Add(time.Minute))
	for _, file := range f.listConfigs("*") {
		f.addresses[f.loadConfig(file).Listen.Peer] = freeport.Addr(t)
	}
	return f
}

func (f *federation) unpack(path string) {
	packed, err := os.ReadFile(path)
	f.must(err)
	plain, err := gzip.NewReader(bytes.NewReader(packed))
	f.must(err)
	root, err := os.OpenRoot(f.dir)
	f.must(err)
	for archive := tar.NewReader(plain); ; {
		entry, err := archive.Next()
		if errors.Is(err, io.EOF) {
			f.must(root.Close())
			return
		}
		f.must(err)
		switch entry.Typeflag {
		case tar.TypeDir:
			f.must(root.MkdirAll(filepath.Clean(entry.Name), 0o700))
		case tar.TypeLink:
			f.must(root.Link(entry.Linkname, entry.Name))
		default:
			data, err := io.ReadAll(archive)
			f.must(err, root.WriteFile(entry.Name, data, 0o600))
		}
	}
}

func (f *federation) readJSON(path string, into any) {
	data, err := os.ReadFile(path)
	f.must(err, json.Unmarshal(data, into))
}

func (f *federation) listConfigs(region string) []string {
	files, err := filepath.Glob(filepath.Join(f.dir, "nodes", region+"-*", "node.yaml"))
	f.must(err)
	return files
}

func (f *federation) loadConfig(file string) config.Config {
	c, err := config.Load(file)
	f.must(err)
	return c
}

// start starts all nodes of a region with their recorded configuration, and waits for none of them.
func (f *federation) start(region string) {
	for _, file := range f.listConfigs(region) {
		c := f.loadConfig(file)
		n, err := node.New(c, node.Deps{
			Logger: slog.New(slog.NewTextHandler(f.t.Output(), nil)), Bus: f.bus, Silent: true,
			Clock: f.now, ConfirmedClock: f.now, ClockJumps: true,
			Listen: func(network, addr string) (net.Listener, error) {
				return new(net.ListenConfig).Listen(f.t.Context(), network, f.addresses[addr])
			},
			Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, f.addresses[addr])
			},
		})
		f.must(err)
		ended := make(chan error, 1)
		go func() { ended <- n.Run(f.t.Context()) }()
		api, admin := httptest.NewServer(n.Handler()), httptest.NewServer(n.Admin())
		f.t.Cleanup(func() {
			api.Close()
			admin.Close()
			if err := <-ended; err != nil {
				f.t.Errorf("%s: %v", c.NodeID, err)
			}
		})
		f.members[region] = append(f.members[region], &member{n, c.NodeID, api.URL, admin.URL})
	}
}

func (f *federation) findLeader(region string) *member {
	f.t.Helper()
	var found *member
	f.await(func() error {
		for _, found = range f.members[region] {
			if lead, _ := found.Log().Leadership(); lead.Leader {
				return nil
			}
		}
		return fmt.Errorf("%s has no leader", region)
	})
	return found
}

func (f *federation) newClient(region string) *client.Client {
	var nodes []string
	for _, m := range f.members[region] {
		nodes = append(nodes, m.api)
	}
	c, err := client.New(client.Options{Nodes: nodes})
	f.must(err)
	return c
}

// readAdmin reads from the admin API of a region's leader.
func readAdmin[T any](f *federation, region, path string) T {
	f.t.Helper()
	var result T
	f.await(func() error {
		response, err := http.Get(f.findLeader(region).admin + "/admin/v1/" + path)
		f.must(err)
		body, err := io.ReadAll(response.Body)
		if f.must(err, response.Body.Close()); response.StatusCode != http.StatusOK {
			return fmt.Errorf("%s of %s: %s", path, region, body)
		}
		return json.Unmarshal(body, &result)
	})
	return result
}

// run runs a command of the program gateway.
func (f *federation) run(args ...string) error {
	var out bytes.Buffer
	program := command.Program{Stdout: &out, Stderr: &out, Restore: node.Restore, Now: f.now}
	if err := program.Run(f.t.Context(), args); err != nil {
		return fmt.Errorf("%q: %w\n%s", args, err, &out)
	}
	return nil
}

// operate repeats an operator's command in Beijing until it succeeds.
func (f *federation) operate(args ...string) {
	f.t.Helper()
	f.await(func() error { return f.run(append(args, "--admin", f.findLeader(beijing).admin)...) })
}
