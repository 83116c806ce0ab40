//go:build integration && !race

package node_test

import (
	"archive/zip"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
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

// TestStatusReportsMissingBackupFolder: only the leader creates the folder, so the other node's is not shared.
func TestStatusReportsMissingBackupFolder(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, shanghai)
	nodes := f.newNodes(shanghai, 3)
	for _, p := range nodes {
		p.cfg.Backup.Target = filepath.Join(f.dir, "backup-"+p.cfg.NodeID)
	}
	startAll(t, nodes...)
	until(t, "the status and the console name the folder", func() bool {
		var s admin.Status
		_, body := nodes[0].askAdmin(http.MethodGet, "/admin/v1/status?core=ask&nodes=all")
		f.require(json.Unmarshal(body, &s))
		var out strings.Builder
		const missing = "folder of backup.target does not exist"
		return (&command.Program{Stdout: &out}).ReportStatus(s, s.Health.Others...) == nil &&
			strings.Contains(out.String(), missing) && strings.Contains(fmt.Sprint(s.Health.Troubles), missing) &&
			!strings.Contains(out.String(), "upkeep")
	})
}
