//go:build integration && !race

package node_test

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"gongji/federation"
	"gongji/federation/root"
	"gongji/gateway/client"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/internal/ops/admin"
)

// keyChange is Beijing with three nodes that each have their own key folder, and a hospital in Shanghai that a payer in
// Beijing pays. The third node uses its folder through gateway keys serve.
type keyChange struct {
	t      *testing.T
	f      *testbed
	bj     []*testNode
	sh     *testNode
	family *household
	rings  map[*testNode]config.Keys
	live   *federation.Directory
}

func startKeyChange(t *testing.T) *keyChange {
	t.Helper()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(beijing, 1, "郑一", "50000.00"), newInsured(beijing, 2, "郑二", "0.00")
	c := &keyChange{
		t: t, f: f, bj: f.newNodes(beijing, 3, payer, child), sh: f.newNodes(shanghai, 1)[0],
		rings: map[*testNode]config.Keys{}, live: f.keys.Directory,
	}
	for _, p := range c.bj {
		p.ownKeys()
		c.rings[p], p.deps.Settled = p.cfg.Keys, time.Nanosecond
	}
	c.serveKeys(c.bj[2])
	startAll(t, append([]*testNode{c.sh}, c.bj...)...)
	c.family = &household{child: personOf(beijing, child), bj: dial(t, c.bj...), sh: dial(t, c.sh)}
	c.family.createGrant(t, c.family.bj, personOf(beijing, payer))
	return c
}

func (c *keyChange) serveKeys(p *testNode) {
	dir, err := os.MkdirTemp("", "keys") // t.TempDir is too long for a socket
	pin, socket := filepath.Join(dir, "pin"), filepath.Join(dir, "s")
	if err = errors.Join(err, os.WriteFile(pin, []byte(modulePIN), 0o600)); err != nil {
		c.t.Fatal(err)
	}
	c.run("keys", "pin", "--keys", p.cfg.Keys.Dir, "--role", "user", "--pin-file", pin)
	args := append([]string{"keys", "serve", "--core-dumps", "--socket", socket}, c.ringFlags(p)...)
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() {
		if failed := (&command.Program{Stdout: io.Discard, Stderr: io.Discard}).Run(ctx, args); failed != nil {
			c.t.Error(failed)
		}
	})
	c.t.Cleanup(func() {
		cancel()
		serving.Wait()
		_ = os.RemoveAll(dir)
	})
	until(c.t, "the key process listens", func() bool {
		_, missing := os.Stat(socket)
		return missing == nil
	})
	p.cfg.Keys = config.Keys{Module: config.ModuleScheme + socket, PINFile: pin}
}

func (c *keyChange) path(name string) string { return filepath.Join(c.f.dir, name) }

func (c *keyChange) ringFlags(p *testNode) []string {
	return []string{"--keys", c.rings[p].Dir, "--kek-file", c.rings[p].KEKFile}
}

func (c *keyChange) run(args ...string) string {
	c.t.Helper()
	var out strings.Builder
	if err := (&command.Program{Stdout: &out, Stderr: io.Discard}).Run(c.t.Context(), args); err != nil {
		c.t.Fatalf("%q: %v, %s", args, err, &out)
	}
	return out.String()
}

// await runs a command against a node until its output or its error has a text.
func (c *keyChange) await(p *testNode, text string, args ...string) error {
	c.t.Helper()
	server := httptest.NewServer(p.node.Admin())
	defer server.Close()
	args = append(args, "--admin", server.URL, "--session", c.path("none"))
	var err error
	until(c.t, args[0]+" says "+text, func() bool {
		var out strings.Builder
		err = (&command.Program{Stdout: &out, Stderr: &out}).Run(c.t.Context(), args)
		return strings.Contains(out.String(), text) || err != nil && strings.Contains(err.Error(), text)
	})
	return err
}

func (c *keyChange) generateKeys(p *testNode) {
	for _, use := range []string{"sign", "decrypt"} {
		c.run(append([]string{"keys", "generate", "--use", use, "--reason", "yearly"}, c.ringFlags(p)...)...)
	}
	c.run(append([]string{"keys", "backup", "--out", c.path("backup"), "--backup-kek-file", c.path("backup.kek")},
		c.ringFlags(p)...)...)
}

func (c *keyChange) restoreKeys(p *testNode) {
	c.run(append([]string{"keys", "restore", "--in", c.path("backup"), "--backup-kek-file", c.path("backup.kek")},
		c.ringFlags(p)...)...)
}

// publish brings the next directory into force in both regions.
func (c *keyChange) publish(change func(d *federation.DirectoryData) error) {
	c.t.Helper()
	next := root.Next(c.live, time.Now(), time.Time{})
	if err := change(&next); err != nil {
		c.t.Fatal(err)
	}
	signed := must(federation.SignDirectory(next, c.f.keys.Root.Sign))
	c.live = must(federation.ReadDirectory(c.f.keys.Root, c.f.keys.Roots, signed, c.live))
	c.f.writeDirectory(c.sh, func(d *federation.DirectoryData) { *d = next }, c.f.keys.Root.Sign)
	for _, p := range []*testNode{c.sh, c.bj[0]} {
		until(c.t, "the directory is in force", func() bool {
			_, status := p.askAdmin(http.MethodGet, "/admin/v1/status")
			return strings.Contains(string(status), `"directory":{"version":`+strconv.FormatUint(next.Version, 10))
		})
	}
}

func (c *keyChange) leads(p *testNode) bool {
	lead, _ := p.node.Log().Leadership()
	return lead.Leader
}

func (c *keyChange) makeLeader(to *testNode) {
	c.t.Helper()
	until(c.t, to.cfg.NodeID+" leads", func() bool {
		for _, p := range c.bj {
			_ = p.node.HandOver(c.t.Context(), to.cfg.NodeID) // only the leader can
		}
		return c.leads(to)
	})
}

// payAcrossRegions retries, because a new leader takes a moment to be heard.
func (c *keyChange) payAcrossRegions() {
	c.t.Helper()
	until(c.t, "a payment between the regions is held", func() bool {
		p, err := c.family.sh.CreatePayment(c.t.Context(), c.family.newBill(client.NewRequestID()))
		return err == nil && p.Status == client.PaymentHeld
	})
}

func (c *keyChange) awaitReadiness(p *testNode, texts ...string) {
	c.t.Helper()
	until(c.t, p.cfg.NodeID+" says "+strings.Join(texts, " and "), func() bool {
		answer := string(p.askAPI("/readyz")) + string(p.askAPI("/metrics"))
		return !slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(answer, text) })
	})
}

// TestPaymentsAfterKeyRotationWithEveryLeader: new keys are offered only when every node has them. After
// the rotation, each node can lead and pay across regions with the new keys alone. No node is restarted.
func TestPaymentsAfterKeyRotationWithEveryLeader(t *testing.T) {
	t.Parallel()
	c := startKeyChange(t)
	first, file := c.bj[0], c.path("offer.json")
	c.generateKeys(first)
	offer := []string{
		"keys", "cluster", "offer", "--keys", c.rings[first].Dir, "--kek-file", c.rings[first].KEKFile, "--out", file,
	}
	for i, lacking := range []string{"110000-2, 110000-3", "110000-3"} {
		_ = c.await(first, "unconfirmed on "+lacking+"\n", "keys", "cluster", "nodes")
		err := c.await(first, "unconfirmed on "+lacking+":", offer...)
		if _, missing := os.Stat(file); !errors.Is(err, command.ErrRefused) || missing == nil {
			t.Fatalf("the keys were offered although %s lacked them: %v", lacking, err)
		}
		c.restoreKeys(c.bj[i+1])
	}
	if err := c.await(first, "on all 3 nodes", offer...); err != nil {
		t.Fatal(err)
	}
	old, _ := c.live.Member(beijing)
	c.publish(func(d *federation.DirectoryData) error {
		err := root.Rotate(d, beijing, must(root.DecodeMember(must(os.ReadFile(file)))).Keys, time.Time{})
		for _, k := range old.Keys { // so that only the new keys can make a payment succeed
			err = errors.Join(err, root.Revoke(d, beijing, k.ID))
		}
		return err
	})
	for _, p := range c.bj {
		c.makeLeader(p)
		c.payAcrossRegions()
	}

	c.bj[1].stop()
	if err := c.await(first, "110000-2 (unavailable)", offer...); !errors.Is(err, command.ErrRefused) {
		t.Errorf("an offer while a node is unavailable: %v", err)
	}
}

// TestNodeWithoutCurrentKeyDoesNotLead: the directory lists keys that only one follower has. The others
// report that and leave the leadership to it. Without it they stay ready and warn, until the keys are restored.
func TestNodeWithoutCurrentKeyDoesNotLead(t *testing.T) {
	t.Parallel()
	c := startKeyChange(t)
	lacking, holder := c.bj[0], c.bj[1]
	c.makeLeader(lacking)
	c.generateKeys(holder)
	offer := must(root.DecodeMember([]byte(c.run("directory", "offer", "--code", "110000", "--name", "北京市",
		"--keys", c.rings[holder].Dir, "--kek-file", c.rings[holder].KEKFile))))
	setStart := func(d *federation.DirectoryData, start time.Time) {
		for i := range d.Members {
			for j := range d.Members[i].Keys {
				if k := &d.Members[i].Keys[j]; time.Since(k.NotBefore) < 24*time.Hour {
					k.NotBefore = start.UTC().Truncate(time.Second)
				}
			}
		}
	}
	c.publish(func(d *federation.DirectoryData) error {
		defer setStart(d, time.Now().Add(time.Hour))
		return root.Rotate(d, beijing, offer.Keys, time.Time{})
	})
	c.awaitReadiness(lacking, `"ready":true`, "missing upcoming keys", `gongji_directory_keys_missing{kind="upcoming"} 2`)

	c.publish(func(d *federation.DirectoryData) error {
		setStart(d, time.Now())
		return nil
	})
	for _, p := range []*testNode{lacking, c.bj[2]} {
		c.awaitReadiness(p, `"ready":false`, "missing active keys", `gongji_directory_keys_missing{kind="current"} 2`)
	}
	until(t, "the node with the keys leads, and hands over to no other", func() bool {
		return errors.Is(holder.node.HandOver(t.Context(), ""), admin.ErrNoHeir)
	})
	c.payAcrossRegions()
	if err := c.await(lacking, "current keys are missing", "status"); !errors.Is(err, command.ErrRefused) {
		t.Errorf("gateway status: %v", err)
	}
	until(t, "the overview and the audit log report it", func() bool {
		_, overview := holder.askAdmin(http.MethodGet, "/admin/v1/overview")
		return strings.Contains(string(overview), "Node 110000-1 lacks a current key") &&
			strings.Contains(string(c.f.log.bytes()), `"key_missing"`)
	})

	holder.stop()
	for _, p := range []*testNode{lacking, c.bj[2]} {
		c.awaitReadiness(p, `"ready":true`, "no node that has them can become the leader")
	}
	c.restoreKeys(c.bj[2])
	until(t, "the node with the restored keys leads", func() bool { return c.leads(c.bj[2]) })
	c.payAcrossRegions()
	c.restoreKeys(lacking)
	c.awaitReadiness(lacking, `"ready":true`, `gongji_directory_keys_missing{kind="current"} 0`)
}
