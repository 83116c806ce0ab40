//go:build integration && !race

package node_test

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/node"
)

// writeLocalConfig writes the configuration, with the settings that Deps replace in these tests.
func (p *testNode) writeLocalConfig() string {
	c, path := p.cfg, filepath.Join(p.f.dir, p.cfg.NodeID+".yaml")
	c.Kafka.Brokers, c.Keys.Dir, c.Keys.KEKFile = []string{c.Listen.API}, "keys", "kek"
	c.TLS = config.TLS{CertFile: "node.crt", KeyFile: "node.key", CAFile: "node-ca.crt"}
	p.f.require(c.Validate(), os.WriteFile(path, must(c.Encode()), 0o600))
	return path
}

// awaitLocalStatus repeats gateway status without a login until it has an exit status and matches a pattern.
func awaitLocalStatus(t *testing.T, status int, pattern string, args ...string) string {
	t.Helper()
	var out strings.Builder
	defer func() { t.Logf("%q\n%s", args, &out) }()
	until(t, "the status says "+pattern, func() bool {
		out.Reset()
		p := command.Program{Stdout: &out, Stderr: &out}
		err := p.Run(t.Context(), append([]string{"status", "--lang", "en", "--config"}, args...))
		_, _ = fmt.Fprint(&out, err)
		return command.Status(err) == status && regexp.MustCompile("(?s)"+pattern).MatchString(out.String())
	})
	return out.String()
}

func readBundle(t testing.TB, data []byte) map[string][]byte {
	t.Helper()
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		t.Fatal(err)
	}
	files := map[string][]byte{}
	for _, f := range archive.File {
		files[f.Name] = must(io.ReadAll(must(f.Open())))
	}
	return files
}

// TestOneHealthCommand: on a node's machine, gateway status shows all nodes without a login, also
// without a leader. It and the console show the same, and its token opens nothing else.
func TestOneHealthCommand(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	nodes := f.newNodes(shanghai, 3)
	f.serveOverTLS(nodes...)
	first := nodes[0]
	people := f.startWithStaff(nodes)
	officer, file := people["officer.one"], first.writeLocalConfig()

	card := must(json.Marshal(map[string]any{"registration": newMember(t, "li").card, "role": "operator"}))
	first.propose(officer, "/admin/v1/operators", string(card))
	out := awaitLocalStatus(t, 0, `fewer than two operators.*no auditor.*gateway region upkeep.*`+
		`(ok +node.*){3}expires soon[^\n]*310000-3 admin_tls.cert_file.*ok +kafka.*warn +acts`, file)
	if strings.Count(out, "no auditor") != 1 || strings.Contains(out, "Items that expire soon") {
		t.Error("a finding is shown twice")
	}
	out = awaitLocalStatus(t, 0, `TLS certificate: 310000-2 admin_tls`, file, "--calendar")
	if strings.Count(out, "TLS CA certificate") != 1 || strings.Contains(out, "Directory") {
		t.Error("the calendar repeats a CA, or lists what lasts longer than a year")
	}
	if metrics := first.askAPI("/metrics"); !bytes.Contains(metrics, []byte(`left_seconds{kind="tls",`)) {
		t.Error("the alert cannot see the listener's certificate")
	}

	tokenFile := filepath.Join(first.cfg.DataDir, admin.ObserverTokenFile)
	observer := &member{token: strings.TrimSpace(string(must(os.ReadFile(tokenFile))))}
	for _, path := range []string{"/admin/v1/operators", "/admin/v1/overview", "/debug/pprof/"} {
		first.want(observer, http.MethodGet, path, "", http.StatusUnauthorized)
	}
	nodes[1].want(observer, http.MethodGet, "/admin/v1/status", "", http.StatusUnauthorized)
	first.want(nil, http.MethodGet, "/admin/v1/bundle", "", http.StatusUnauthorized)
	first.want(officer, http.MethodGet, "/admin/v1/bundle", "", http.StatusForbidden)

	until(t, "an officer is locked", func() bool {
		status, _ := first.callAs(officer, http.MethodPost, "/admin/v1/operators/officer.two/lock", "")
		return status < http.StatusInternalServerError
	})
	awaitLocalStatus(t, 1, `FAIL +staff +fewer than two security officers`, file)
	for _, p := range nodes {
		until(t, "each console shows it", func() bool {
			var o admin.Overview
			_, body := p.callAs(officer, http.MethodGet, "/admin/v1/overview", "")
			return json.Unmarshal(body, &o) == nil && strings.Count(fmt.Sprint(o.Troubles), "Fewer than two security") == 1
		})
	}

	checkSameFindings(t, first, officer, awaitLocalStatus(t, 1, `warn +roots`, file))

	nodes[1].stop()
	nodes[2].stop()
	awaitLocalStatus(t, 1, `FAIL +leader`, file)
	bundle := filepath.Join(f.dir, "support.zip")
	awaitLocalStatus(t, 0, `missing: 310000-2.*written`, file, "--bundle", bundle)
	awaitLocalStatus(t, 1, `exists`, file, "--bundle", bundle)
	private := regexp.MustCompile(`officer\.(one|two)|PRIVATE KEY|` + observer.token + "|" + officer.token)
	for name, text := range readBundle(t, must(os.ReadFile(bundle))) {
		if len(text) == 0 || private.Match(text) {
			t.Errorf("%s is empty, or has a secret or an operator's name", name)
		}
	}
	if must(os.Stat(bundle)).Mode() != 0o600 || must(os.Stat(tokenFile)).Mode() != 0o600 {
		t.Error("other users can read the bundle or the token")
	}

	first.stop()
	awaitLocalStatus(t, 1, `FAIL +node +the node is not running.*disk`, file)
	if _, err := os.Stat(tokenFile); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the token outlives its node: %v", err)
	}
	f.require(os.WriteFile(filepath.Join(f.dir, "setup-state.json"), []byte("{}"), 0o600))
	awaitLocalStatus(t, 1, `set.?up|setup`, filepath.Join(f.dir, "gateway.yaml"))
}

// checkSameFindings compares the findings that gateway status has printed with the overview and a node's tile.
func checkSameFindings(t *testing.T, p *testNode, who *member, printed string) {
	t.Helper()
	var status admin.Status
	var o admin.Overview
	p.f.require(json.Unmarshal(p.want(who, http.MethodGet, "/admin/v1/status?core=ask", "", http.StatusOK), &status),
		json.Unmarshal(p.want(who, http.MethodGet, "/admin/v1/overview", "", http.StatusOK), &o))
	if !slices.ContainsFunc(status.Findings, func(f admin.Finding) bool { return f.Step == "roots" }) {
		t.Errorf("the node does not report its single root key: %v", status.Findings)
	}
	for _, f := range status.Findings {
		if !strings.Contains(printed, f.What.EN) || !strings.Contains(fmt.Sprint(o.Troubles), f.What.ZH) {
			t.Errorf("gateway status or the overview lacks %q", f.What.EN)
		}
		if f.Node != "" && !strings.Contains(fmt.Sprint(o.NodeProblems[f.Node]), f.What.ZH) {
			t.Errorf("the node's tile lacks %q", f.What.EN)
		}
	}
}

// TestSecondStartKeepsTheObserverToken: starting a running node again fails, and gateway status still needs no login.
func TestSecondStartKeepsTheObserverToken(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	nodes := f.newNodes(shanghai, 1)
	f.serveOverTLS(nodes...)
	f.startWithStaff(nodes)
	first := nodes[0]
	tokenFile := filepath.Join(first.cfg.DataDir, admin.ObserverTokenFile)
	before := must(os.ReadFile(tokenFile))

	deps := first.deps
	deps.SelfTested = true
	deps.Listen = net.Listen
	if err := must(node.New(first.cfg, deps)).Run(t.Context()); err == nil {
		t.Fatal("two nodes have run with one configuration")
	}
	if after, err := os.ReadFile(tokenFile); err != nil || !bytes.Equal(before, after) {
		t.Errorf("the second start has changed the token: %v", err)
	}
}

// awaitHealth waits until gateway status matches a pattern, and returns the console's problems.
func (p *testNode) awaitHealth(passes bool, pattern string) string {
	p.f.t.Helper()
	var s admin.Status
	var out strings.Builder
	defer func() { p.f.t.Log(&out) }()
	until(p.f.t, "the status says "+pattern, func() bool {
		out.Reset()
		s = admin.Status{}
		_, body := p.askAdmin(http.MethodGet, "/admin/v1/status?core=ask&nodes=all")
		p.f.require(json.Unmarshal(body, &s))
		err := (&command.Program{Stdout: &out}).ReportStatus(s, s.Health.Others...)
		return (err == nil) == passes && regexp.MustCompile(pattern).MatchString(out.String())
	})
	return fmt.Sprint(s.Health.Troubles)
}

// riskyCore works, but it could lose commits.
type riskyCore struct{ adapters.Core }

func (riskyCore) DescribeRisks() string { return "fsync = 'off'" }

// TestStatusWarnsOfRiskyDatabase: the status names the setting, and still passes.
func TestStatusWarnsOfRiskyDatabase(t *testing.T) {
	t.Parallel()
	p := newTestbed(t, shanghai).newListeningNode()
	p.deps.Core = riskyCore{adaptertest.NewCore(1, time.Now, adaptertest.Faults{})}
	p.start()
	p.awaitHealth(true, `warn +database .*can lose confirmed payments: fsync = 'off'(?s:.*)ok +core`)
}

// TestStatusReportsMissingBackupFolder: only the leader creates the folder, so the other nodes' is not shared.
// Their equal findings are one line.
func TestStatusReportsMissingBackupFolder(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	nodes := f.newNodes(shanghai, 3)
	for _, p := range nodes {
		p.cfg.Backup.Target, p.deps.ChecksHealth = filepath.Join(f.dir, "backup-"+p.cfg.NodeID), true
	}
	startAll(t, nodes...)
	const missing = "backup target is empty"
	until(t, "the console names the folder", func() bool {
		troubles := nodes[0].awaitHealth(false, missing+`.*: 310000-\d: \S+; 310000-\d: \S+\n`)
		return strings.Count(troubles, missing) == 1 && !strings.Contains(troubles, "upkeep")
	})
}

// TestBackupBeginsOnlyOnPurpose: an empty target stays empty until all nodes name it, or until an operator
// backs up to it. Payments continue meanwhile.
func TestBackupBeginsOnlyOnPurpose(t *testing.T) {
	t.Parallel()
	r := newShippingRegion(t, 3, (*backupDrill).useFolder)
	old, next := r.target, filepath.Join(r.f.dir, "next")
	restart := func(p *testNode, target string) {
		p.stop()
		p.cfg.Backup.Target, p.deps.ChecksHealth = target, true
		startAll(t, p)
	}
	refuses := func(cause string, running ...*testNode) {
		until(t, "the first node leads, and does not begin", func() bool {
			leads, status := readShipping(running)
			if leads != nil && leads != r.testNode {
				_ = leads.node.HandOver(t.Context(), r.cfg.NodeID)
			}
			return leads == r.testNode && strings.Contains(status.Problem, cause)
		})
		r.pay(running)
	}
	staysEmpty := func(cause string, running ...*testNode) {
		refuses(cause, running...)
		if _, err := os.Stat(filepath.Join(next, "generations")); !errors.Is(err, os.ErrNotExist) {
			t.Fatalf("the backup has begun: %v", err)
		}
	}
	restart(r.nodes[0], next)
	restart(r.nodes[1], next)
	staysEmpty("already has a backup", r.nodes...)
	r.run(command.ErrRefused, "backup", "--now", "--config", r.saveConfig(), "--out", next)
	r.nodes[2].stop()
	staysEmpty("all nodes respond", r.nodes[:2]...)
	restart(r.nodes[2], next)
	awaitShipped(t, r.nodes)
	r.awaitHealth(true, "")

	r.must(os.Rename(next, next+".lost"))
	staysEmpty("already has a backup", r.nodes...)
	r.awaitHealth(false, "target is empty.*310000-1, 310000-2, 310000-3")
	r.run(command.ErrRefused, "backup", "--now", "--config", r.saveConfig(), "--out", next)
	r.run(nil, "backup", "--now", "--begin", "--config", r.saveConfig(), "--out", next)
	until(t, "a snapshot is uploaded", func() bool {
		return len(must(filepath.Glob(next+"/encrypted/snapshots/*.json"))) > 0
	})
	r.pay(r.nodes)
	awaitShipped(t, r.nodes)
	r.awaitHealth(true, "")

	restart(r.nodes[0], old) // An old copy lies under its mount point.
	refuses("lacks the region's recent log", r.nodes...)
	restart(r.nodes[0], next)
	awaitShipped(t, r.nodes)
	r.loseAll()
	r.checkRestore()
}

// TestStatusOfAFormingCluster: the status, the log and /readyz name the member for which the others wait.
func TestStatusOfAFormingCluster(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	nodes := f.newNodes(shanghai, 3)
	f.require(nodes[2].listener.Close())
	for _, p := range nodes[:2] {
		p.deps.ChecksHealth = true
		p.start()
	}
	nodes[0].awaitHealth(false, `(?s)FAIL +peers[^\n]*: 310000-1: → 310000-3 [^\n]*refused\n.*FAIL +leader`)
	until(t, "the log and /readyz name the member", func() bool {
		_, ready := nodes[1].askAdmin(http.MethodGet, "/readyz")
		return regexp.MustCompile(`health check failed.*310000-3`).Match(f.log.bytes()) &&
			bytes.Contains(ready, []byte("310000-3"))
	})
}
