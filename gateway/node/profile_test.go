//go:build integration && !race

package node_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"gongji/gateway/command"
)

// reactingWriter calls react when a command says that it waits for a leader.
type reactingWriter struct {
	text  strings.Builder
	react func()
}

func (w *reactingWriter) Write(text []byte) (int, error) {
	if strings.HasPrefix(string(text), "retrying") && strings.Contains(string(text), "leader") {
		w.react()
	}
	return w.text.Write(text)
}

// TestProfileOutlivesItsNode: a command logs in at another member, waits for a leader, and acts once.
func TestProfileOutlivesItsNode(t *testing.T) { //nolint:paralleltest // newConsole sets the environment
	one, two := newConsole(t, "officer.one"), newConsole(t, "officer.two")
	f := newTestbed(t, shanghai)
	nodes := f.newNodes(shanghai, 3)
	f.serveOverTLS(nodes...)
	for _, p := range nodes {
		p.cfg.Operators.None, p.cfg.Operators.File, p.cfg.AdminTLS.ClientCAFile = false, writeOfficers(f, one, two), ""
	}
	startAll(t, nodes...)
	file := filepath.Join(one.home, "profiles.yaml")
	f.require(os.WriteFile(file, fmt.Appendf(nil, "default: a\nprofiles: {a: {admin: 'https://%s', ca: %s/ca.crt, "+
		"session: session, name: %s, key: key, key_passphrase_file: wrap, passphrase_file: word}}",
		nodes[0].cfg.Listen.Admin, f.dir, one.name), 0o600))
	run := func(line string, react func()) string {
		out := &reactingWriter{react: sync.OnceFunc(react)}
		p := command.Program{Stdout: out, Stderr: out, LookupEnv: func(name string) (string, bool) {
			value, set := map[string]string{"GONGJI_PROFILE_FILE": file}[name]
			return value, set
		}}
		t.Log(line, p.Run(t.Context(), strings.Fields(line)), out.text.String())
		return out.text.String()
	}
	until(t, "the profile knows all members", func() bool {
		run("whoami", func() {})
		known, _ := os.ReadFile(filepath.Join(one.home, "a.nodes"))
		return strings.Count(string(known), "https") == 1+len(nodes)
	})
	renewCard := "operators add --role security_officer " + filepath.Join(one.home, "card.json")
	nodes[0].stop()
	for _, hasSession := range []bool{true, false} {
		nodes[1].stop()
		until(t, "the region has no leader", func() bool {
			lead, _ := nodes[2].node.Log().Leadership()
			return lead.LeaderID == ""
		})
		if !hasSession {
			f.require(os.Remove(filepath.Join(one.home, "session")))
		}
		if !approvalPattern.MatchString(run(renewCard, nodes[1].start)) {
			t.Fatal("the command did not wait for the leader")
		}
	}
	if n := strings.Count(run("acts list", func() {}), " pending POST"); n != 2 {
		t.Errorf("two commands have created %d requests", n)
	}
}
