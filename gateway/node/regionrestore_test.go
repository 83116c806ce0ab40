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
	"gongji/gateway/internal/cluster/backup"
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
	for tick, end := time.Tick(100*time.Millisecond), time.After(3*patience); !isDone(); {
		select {
		case <-end:
			y.t.Fatal("the node has not reached the expected state")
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

func (y typist) write(name, text string) {
	path := filepath.Join(y.dir, name)
	must(0, os.MkdirAll(filepath.Dir(path), 0o700))
	must(0, os.WriteFile(path, []byte(text), 0o600))
}

// awaitEnd fails unless a node ends with an error that contains the text.
func (y typist) awaitEnd(n typedNode, text string) {
	y.t.Helper()
	until(y.t, "the node ends with "+text, func() bool { return len(n.ended) > 0 })
	if err := <-n.ended; !strings.Contains(fmt.Sprint(err), text) {
		y.t.Fatalf("the node ends with %v, want %q", err, text)
	}
}

// foundRegion sets up a region of one node, and returns when its backup has the state and the keys. s3File is empty
// for a folder.
func (y typist) foundRegion(target, s3File string) typedNode {
	kafka, port := must(kfake.NewCluster(kfake.NumBrokers(1))), freeport.Base(y.t)
	y.t.Cleanup(kafka.Close)
	office := " --office @office --brokers " + kafka.ListenAddrs()[0]
	const authority = " --keys @authority --kek-file @authority.kek"
	for name, text := range map[string]string{
		"one": "the first passphrase", "two": "the second passphrase", "backup/.keep": "",
		"region.yaml": fmt.Sprintf("invitation: invite\nnodes: [n1=127.0.0.1]\nport: %d\nsafe: safe\n"+
			"safe_passphrase_file: one\ncore: embedded\nrules: sample\n"+
			"backup: {target: %q, s3_file: %q}\nofficers: [chen.card, lin.card]\n", port, target, s3File),
	} {
		y.write(name, text)
	}
	var roots []string
	for _, who := range []string{"chen", "lin"} {
		key := fmt.Sprintf("office key --keys @%s-root --kek-file @%[1]s.kek --out @%[1]s.root", who)
		roots = append(roots, y.run(key)[0])
		y.run(fmt.Sprintf("operators enroll --name %s --officer --key @%[1]s --out @%[1]s.card --admin "+
			"https://127.0.0.1:%d --key-passphrase-file @one --passphrase-file @two", who, port+1))
	}
	y.run("office init --name Trial --roots @chen.root,@lin.root --office @office --fingerprint " +
		strings.Join(roots, ",") + authority)
	y.run("office needs --office @office --make --replicas 1 --brokers " + kafka.ListenAddrs()[0])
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
	store := must(backup.Open(target, s3File, backup.Deps{}))
	y.await(n, func() bool { return len(must(store.ListKits(y.t.Context()))) > 0 })
	index := must(store.ReadMark(y.t.Context())).Index // The next upload has the entry with the online CAs.
	y.run("whoami")
	y.await(n, func() bool {
		return must(store.HasBackups(y.t.Context())) && must(store.ReadMark(y.t.Context())).Index > index
	})
	return n
}

// TestRestoreSparesARunningRegion: a practice leaves the region alone, and so does a restore whose
// --practice was forgotten. Once the old node has stopped, two new approvals restore the region.
func TestRestoreSparesARunningRegion(t *testing.T) {
	t.Parallel()
	y := typist{t, t.TempDir()}
	old, port := y.foundRegion(y.dir+"/backup", ""), freeport.Base(t)
	restore := fmt.Sprint("region restore --from @backup --nodes r1=127.0.0.1 --port ", port)

	own := y.run(restore + " --dir @practice --practice")
	practice := y.start("practice")
	y.approve(practice, port, own...)
	y.awaitStatus(practice, "practice", `"stage": ?"restored"[^}]*"practice": ?true`)
	if said, _ := y.try("whoami"); !strings.Contains(said, "at n1") {
		t.Errorf("the practice has changed an officer's profile: %s", said)
	}
	if said, _ := y.try("status --config @practice/gateway.yaml"); regexp.MustCompile(`ok +kafka`).MatchString(said) {
		t.Errorf("a practice restore has no Kafka: %s", said)
	}
	practice.stop()

	own = y.run(restore + " --dir @r1")
	mistake := y.start("r1")
	y.approve(mistake, port, own...)
	until(t, "the restore ends or continues", func() bool { return len(mistake.ended) > 0 || y.has("r1/keys") })
	if y.has("r1/keys") || !strings.Contains(fmt.Sprint(<-mistake.ended), "still running") {
		t.Fatal("a running region is replaced")
	}
	if said, _ := y.try("status --config @r1/gateway.yaml"); !strings.Contains(said, "0 of 2 approvals") ||
		!strings.Contains(said, "still running") {
		t.Errorf("a restart would try again, or the reason is missing: %s", said)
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

// TestRestoreSparesAnUnreachableRegion: the new machine cannot reach the old peer port, and --practice was
// forgotten. The backup target shows that the idle region runs, even if the restore reads a copy of it.
func TestRestoreSparesAnUnreachableRegion(t *testing.T) {
	t.Parallel()
	y := typist{t, t.TempDir()}
	y.foundRegion(y.dir+"/backup", "").stop()
	must(0, os.CopyFS(y.dir+"/copy", os.DirFS(y.dir+"/backup")))
	c := must(config.Read(y.dir + "/n1/gateway.yaml"))
	c.Listen.Peer = freeport.Addr(t)
	y.write("n1/gateway.yaml", string(must(c.EncodeChanges())))
	old, port := y.start("n1"), freeport.Base(t)
	y.awaitStatus(old, "n1", `"leader": ?"n1"`)
	restore := func(from, flags string) typedNode {
		own := y.run(fmt.Sprintf("region restore --from @%s --dir @of-%[1]s --nodes r1=127.0.0.1 --port %d %s",
			from, port, flags))
		n := y.start("of-" + from)
		y.approve(n, port, own...)
		return n
	}
	name := must(must(backup.Open(y.dir+"/copy", "", backup.Deps{})).List(t.Context()))[0]
	outdated := fmt.Sprintf("--name %s --index %d", name, backup.ParseName(name).Index)
	y.awaitStatus(restore("copy", outdated), "of-copy", "the old nodes may be running")

	port = freeport.Base(t) // A copy that becomes the new target proves nothing about the old nodes either.
	must(0, os.CopyFS(y.dir+"/moved", os.DirFS(y.dir+"/copy")))
	y.awaitStatus(restore("moved", outdated+" --backup-target @moved"), "of-moved", "the old nodes may be running")
	if target := must(config.Load(y.dir + "/of-moved/gateway.yaml")).Backup.Target; target != y.dir+"/moved" {
		t.Errorf("the restored region backs up to %s", target)
	}
	if note := must(os.ReadFile(y.dir + "/of-moved/data/backup-former-targets.json")); !strings.Contains(string(note),
		y.dir+"/backup") {
		t.Errorf("the recovery would fence only %s", note)
	}

	port = freeport.Base(t)
	y.awaitEnd(restore("backup", ""), "still writing to the backup target")
	y.awaitStatus(old, "n1", `"ready": ?true`)
	if y.has("of-backup/keys") || len(must(os.ReadDir(y.dir+"/backup/generations"))) != 1 {
		t.Error("a rejected restore has the keys, or the running region is fenced")
	}

	old.stop() // A region that has moved to another target leaves only its new generation behind.
	y.write("backup/generations/1"+must(os.ReadDir(y.dir + "/backup/generations"))[0].Name()[1:], "")
	must(0, os.RemoveAll(y.dir+"/of-backup"))
	y.awaitStatus(restore("backup", ""), "of-backup", "running with another target")
}

// TestRestoreFromS3IsRepeated: a region whose keys are only in an S3 store is restored, after a failed
// attempt in the same folder. The second attempt keeps what a mounted volume has.
func TestRestoreFromS3IsRepeated(t *testing.T) {
	t.Parallel()
	_, address := startSeaweed(t)
	y, settings, port := typist{t, t.TempDir()}, writeS3File(t, address, "synthetic"), freeport.Base(t)
	y.foundRegion("s3://backups/bj", settings).stop()
	restore := fmt.Sprint("region restore --from s3://backups/bj --nodes r1=127.0.0.1 --s3-file ", settings,
		" --port ", port)
	if said, _ := y.try(restore + " --dir @r1 --before yesterday"); !strings.Contains(said, "--before must be") {
		t.Errorf("an invalid time: %s", said)
	}
	for _, folder := range []string{"r1", "manual"} {
		own := y.run(restore + " --practice --index 99999 --dir @" + folder)
		n := y.start(folder)
		y.approve(n, port, own...)
		y.awaitEnd(n, "beyond the end")
	}

	// The manual's "Restore each node", for keys that are only in the backup target.
	y.run("region cert @safe r1 --host 127.0.0.1 --out @tls --safe-passphrase-file @one")
	for from, to := range map[string]string{
		"manual/gateway.yaml.new": "gateway.yaml", "tls/node.crt": "node.crt", "tls/node.key": "node.key",
	} {
		must(0, os.Rename(filepath.Join(y.dir, from), filepath.Join(y.dir, "manual", to)))
	}
	must(0, os.RemoveAll(y.dir+"/manual/data"))
	y.run("restore --config @manual/gateway.yaml")
	manual := y.start("manual")
	y.awaitStatus(manual, "manual", `"stage": ?"restored"`)
	manual.stop()

	y.write("r1/data/lost+found/1", "")
	y.write("r1/data/state/half-written", "")
	own := y.run(restore + " --dir @r1 --before now --unsigned")
	n := y.start("r1")
	y.approve(n, port, own...)
	y.awaitStatus(n, "r1", `"stage": ?"comparing"`)
	if !y.has("r1/data/lost+found/1") || y.has("r1/data/state/half-written") {
		t.Error("the second attempt must remove exactly what the first has written")
	}
}
