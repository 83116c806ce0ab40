//go:build integration && !race

package node_test

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/node"
	"gongji/internal/freeport"
)

// typist runs commands and nodes in one folder, for which @ stands.
type typist struct {
	t   *testing.T
	dir string
}

// typedNode is a gateway that a typist has started.
type typedNode struct {
	stop  func()
	ended chan error
}

func (y typist) split(line string) []string {
	return strings.Fields(strings.ReplaceAll(line, "@", y.dir+"/"))
}

func (y typist) try(line string) (string, error) {
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out, LookupEnv: func(name string) (string, bool) {
		if name == "XDG_CONFIG_HOME" && !strings.HasPrefix(line, "status") {
			return y.dir, true
		}
		return "", false
	}}
	err := p.Run(y.t.Context(), y.split(line))
	return fmt.Sprint(out.String(), err), err
}

// run returns the fingerprints that a command has printed.
func (y typist) run(line string) []string {
	y.t.Helper()
	said, err := y.try(line)
	if err != nil {
		y.t.Fatalf("%s: %s", line, said)
	}
	return regexp.MustCompile(`([0-9a-f]{8}-){3}[0-9a-f]{8}`).FindAllString(said, -1)
}

func (y typist) has(pattern string) bool {
	return len(must(filepath.Glob(filepath.Join(y.dir, pattern)))) > 0
}

func (y typist) start(folder string) typedNode {
	ctx, cancel := context.WithCancel(y.t.Context())
	over := make(chan struct{})
	n := typedNode{stop: func() { cancel(); <-over }, ended: make(chan error, 1)}
	y.t.Cleanup(n.stop)
	p := command.Program{Stdout: y.t.Output(), Stderr: y.t.Output(), Serve: func(ctx context.Context, file string) error {
		log := slog.NewTextHandler(y.t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})
		running, err := node.New(must(config.Load(file)), node.Deps{Logger: slog.New(log), ConfigFile: file})
		if err != nil {
			return err
		}
		return running.Run(ctx)
	}}
	go func() {
		defer close(over)
		n.ended <- p.Run(ctx, y.split("--config @"+folder+"/gateway.yaml"))
	}()
	return n
}

func (y typist) await(n typedNode, isDone func() bool) {
	y.t.Helper()
	for tick := time.Tick(100 * time.Millisecond); !isDone(); {
		select {
		case err := <-n.ended:
			y.t.Fatalf("the node has ended: %v", err)
		case <-tick:
		}
	}
}

func (y typist) awaitStatus(n typedNode, folder, pattern string) {
	y.t.Helper()
	y.await(n, func() bool {
		if !y.has(folder + "/data/observer*") { // the node does not listen yet
			return false
		}
		said, _ := y.try("status --output raw --config @" + folder + "/gateway.yaml")
		return regexp.MustCompile(pattern).MatchString(said)
	})
}

func (y typist) approve(n typedNode, port int, fingerprints ...string) {
	y.t.Helper()
	line := fmt.Sprintf("region approve --admin https://127.0.0.1:%d --fingerprint %s --profile ", port+1,
		strings.Join(fingerprints, ","))
	y.await(n, func() bool {
		said, _ := y.try(line + "chen")
		return !strings.Contains(said, "cannot reach")
	})
	y.run(line + "lin")
}

// foundRegion sets up a region of one node, and returns when its backup has the keys.
func (y typist) foundRegion() typedNode {
	kafka, port := must(kfake.NewCluster(kfake.NumBrokers(1))), freeport.Base(y.t)
	y.t.Cleanup(kafka.Close)
	office := " --office @office --brokers " + kafka.ListenAddrs()[0]
	const authority = " --keys @authority --kek-file @authority.kek"
	for name, text := range map[string]string{
		"one": "the first passphrase", "two": "the second passphrase", "backup/.keep": "",
		"region.yaml": fmt.Sprintf("invitation: invite\nnodes: [n1=127.0.0.1]\nport: %d\nsafe: safe\n"+
			"backup: {target: backup}\nofficers: [chen.card, lin.card]\n", port),
	} {
		path := filepath.Join(y.dir, name)
		must(0, os.MkdirAll(filepath.Dir(path), 0o700))
		must(0, os.WriteFile(path, []byte(text), 0o600))
	}
	for _, who := range []string{"chen", "lin"} {
		y.run(fmt.Sprintf("office key --keys @%s-root --kek-file @%[1]s.kek --out @%[1]s.root", who))
		y.run(fmt.Sprintf("operators enroll --name %s --officer --key @%[1]s --out @%[1]s.card --admin "+
			"https://127.0.0.1:%d --key-passphrase-file @one --passphrase-file @two", who, port+1))
	}
	y.run("office init --name Trial --roots @chen.root,@lin.root --office @office" + authority)
	y.run("office needs --make --replicas 1 --brokers " + kafka.ListenAddrs()[0])
	invitation := y.run("office invite 110000 --name 北京市 --out @invite" + authority + office)[0]
	printed := y.run("region create @region.yaml --dir @n1")
	n := y.start("n1")
	y.run("office admit @n1/110000.request --make --replicas 1 --fingerprint " + printed[0] + authority + office)
	for _, who := range []string{"chen", "lin"} {
		y.run(fmt.Sprintf("office sign --office @office --keys @%s-root --kek-file @%[1]s.kek", who))
	}
	y.run("office publish" + office)
	y.approve(n, port, invitation, printed[1])
	y.run("region install --dir @n1 @office/110000.reply")
	y.await(n, func() bool { return y.has("backup/kits/[0-9]*[0-9]") })
	return n
}

// TestRestoreSparesARunningRegion: a practice leaves the region alone, and so does a restore whose
// --practice was forgotten. Once the old node has stopped, two new approvals restore the region.
func TestRestoreSparesARunningRegion(t *testing.T) {
	t.Parallel()
	y := typist{t, t.TempDir()}
	old, port := y.foundRegion(), freeport.Base(t)
	restore := fmt.Sprint("region restore --from @backup --nodes r1=127.0.0.1 --port ", port)

	own := y.run(restore + " --dir @practice --practice")
	practice := y.start("practice")
	y.approve(practice, port, own...)
	y.awaitStatus(practice, "practice", `"stage": ?"restored"[^}]*"practice": ?true`)
	if said, _ := y.try("whoami"); !strings.Contains(said, "at n1") {
		t.Errorf("the practice has changed an officer's profile: %s", said)
	}
	practice.stop()

	own = y.run(restore + " --dir @r1")
	mistake := y.start("r1")
	y.approve(mistake, port, own...)
	until(t, "the restore ends or continues", func() bool { return len(mistake.ended) > 0 || y.has("r1/keys") })
	if y.has("r1/keys") || !strings.Contains(fmt.Sprint(<-mistake.ended), "still running") {
		t.Fatal("a running region is replaced")
	}
	if said, _ := y.try("status --config @r1/gateway.yaml"); !strings.Contains(said, "0 of 2 approvals") {
		t.Errorf("a restart would try again: %s", said)
	}
	y.awaitStatus(old, "n1", `"leader": ?"n1"`)
	if said, _ := y.try("whoami"); !strings.Contains(said, "at n1") {
		t.Errorf("a rejected restore has changed an officer's profile: %s", said)
	}

	old.stop()
	restored := y.start("r1")
	y.approve(restored, port, own...)
	y.awaitStatus(restored, "r1", `"stage": ?"comparing"`)
}
