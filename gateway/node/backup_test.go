//go:build !race

package node_test

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/consensus"
	"gongji/consensus/raftlog"
	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/node"
)

// The first archives of a node, below its data folder.
const (
	firstEvidence = "evidence/00000001.archive"
	firstAudit    = "audit/audit-0000000000000001.jsonl"
)

// backupDrill is a region of one node, and a target for its backups whose files stand in dir.
type backupDrill struct {
	*testNode

	t           testing.TB
	dir, target string
	flags       []string
}

// saveConfig writes the configuration of a node, as it is on a real machine.
func (d *backupDrill) saveConfig() string {
	c := d.cfg
	c.Listen.API, c.Listen.Admin, c.Kafka.Brokers = "127.0.0.1:18000", "127.0.0.1:18001", []string{"127.0.0.1:9092"}
	c.Keys = d.locateKeys()
	c.TLS.CertFile, c.TLS.KeyFile, c.TLS.CAFile = "node.crt", "node.key", "ca.crt"
	text, err := c.Encode()
	path := filepath.Join(d.f.dir, "gateway.yaml")
	d.must(err, os.WriteFile(path, text, 0o600))
	return path
}

// locateKeys returns the keys for a command on the node's machine. A ring in memory is first copied to a folder.
func (p *testNode) locateKeys() config.Keys {
	if p.cfg.Keys.Dir != "" || p.cfg.Keys.Module != "" {
		return p.cfg.Keys
	}
	return p.copyKeys(p.cfg.Region)
}

// copyKeys adds the region's keys to the folder of a name, which it creates if necessary.
func (p *testNode) copyKeys(name string) config.Keys {
	p.f.t.Helper()
	k := config.Keys{Dir: filepath.Join(p.f.dir, name+"-keys"), KEKFile: filepath.Join(p.f.dir, name+"-kek")}
	own, err := keyfile.ReadKEK(k.KEKFile)
	if err != nil {
		own = must(keyfile.CreateKEK(k.KEKFile))
	}
	ring, shared := must(keyfile.Open(k.Dir, own, emm.New())), p.f.keys.Regions[federation.Region(p.cfg.Region)].Ring
	way := must(keyfile.RawKEK(make([]byte, keyfile.KEKSize)))
	for _, key := range shared.Infos() {
		if _, err = os.Stat(filepath.Join(k.Dir, key.ID+".key")); err != nil {
			must(ring.Restore(must(shared.Export(key.ID, way)), way))
		}
	}
	p.f.require(ring.Close())
	return k
}

// openTarget opens a folder with the region's keys.
func (p *testNode) openTarget(dir string) *backup.Target {
	target := must(backup.Open(dir, "", backup.Deps{}))
	target.UseKeys(backup.Keys{Suite: emm.New(), WithRing: func(work func(crypto.KeyKeeper) error) error {
		return work(p.f.keys.Regions[federation.Region(p.cfg.Region)].Ring)
	}})
	return target
}

func (d *backupDrill) must(all ...error) {
	d.t.Helper()
	if err := errors.Join(all...); err != nil {
		d.t.Fatal(err)
	}
}

func (d *backupDrill) run(want error, args ...string) string {
	d.t.Helper()
	var out strings.Builder
	program := command.Program{Stdout: &out, Stderr: &out, Backup: node.Backup, Restore: node.Restore}
	if err := program.Run(d.t.Context(), append(args, d.flags...)); !errors.Is(err, want) {
		d.t.Fatalf("%q: %v, want %v\n%s", args, err, want, &out)
	}
	return out.String()
}

func (d *backupDrill) take(want error, more ...string) string {
	d.t.Helper()
	args := []string{"backup", "--config", d.saveConfig(), "--out", d.target, "--keep-last=1", "--keep-days=0"}
	return d.run(want, append(append(args, "--keep-months=0"), more...)...)
}

func (d *backupDrill) verify(want error) {
	d.t.Helper()
	d.run(want, "backup", "verify", "--config", d.saveConfig(), "--from", d.target)
}

func (d *backupDrill) restore(want error, more ...string) string {
	d.t.Helper()
	return d.run(want, append([]string{"restore", "--config", d.saveConfig(), "--from", d.target}, more...)...)
}

func (d *backupDrill) wantText(text, part string) {
	d.t.Helper()
	if !strings.Contains(text, part) {
		d.t.Fatalf("no %q in %s", part, text)
	}
}

// flipByte changes a byte in the first file of a pattern. A second call undoes that. So does the returned function,
// which also works if a node has repaired the file meanwhile.
func (d *backupDrill) flipByte(dir, pattern string) func() {
	d.t.Helper()
	names, err := filepath.Glob(filepath.Join(dir, pattern))
	if len(names) == 0 {
		d.t.Fatalf("no %s: %v", pattern, err)
	}
	intact := readText(d.t, names[0])
	data := []byte(intact)
	data[len(data)/2] ^= 1
	d.must(os.WriteFile(names[0], data, 0o600))
	return func() { d.must(os.WriteFile(names[0], []byte(intact), 0o600)) }
}

func (d *backupDrill) propose(c state.Command) bool {
	o, err := leader.Propose(d.t.Context(), d.node.Log(), c)
	return err == nil && o.Code == ""
}

// signLines brings batches of lines into the audit log, and a checkpoint behind them.
func (d *backupDrill) signLines(batches int) {
	for i := range batches {
		c := &access.WriteAudit{Node: "drill", Batch: [16]byte{byte(batches), byte(i)}}
		for k := range 64 {
			c.Lines = append(c.Lines, auditlog.Line{Event: "parcel_refused", Object: fmt.Sprint(i, "-", k)})
		}
		until(d.t, "lines are written", func() bool { return d.propose(c) })
	}
	until(d.t, "the lines have a checkpoint", func() bool {
		p := auditlog.Checkpoint{Region: d.cfg.Region, At: time.Now().UTC().Truncate(time.Microsecond)}
		signed := false
		err := d.node.Log().Read(d.t.Context(), func(r consensus.Reader) error { // a follower's state can be behind
			head, err := access.View{State: r}.AuditHead()
			p.Number, p.Digest, signed = head.Number, head.Digest, head.Checkpointed == head.Number
			return err
		})
		if err != nil || signed {
			return signed
		}
		p.KeyID, p.Signature, err = d.f.keys.Regions[shanghai].Sealer.Sign(p.Message())
		d.must(err)
		return d.propose(&access.KeepCheckpoint{Checkpoint: p})
	})
}

// dropArchives restarts the node so that it closes an archive of each kind, and takes their content out of the state.
func (d *backupDrill) dropArchives() {
	d.signLines(archive.AuditLines / 64)
	d.signLines(1)
	d.stop()
	d.cfg.Evidence.ArchiveMessages, d.deps.ArchiveEvery = 1, 50*time.Millisecond
	d.cfg.Evidence.KeepDays = 90 // the test drops it
	startAll(d.t, d.testNode)
	until(d.t, "evidence has left the state", func() bool { return d.propose(&ledger.DropArchive{No: 1, Need: 1}) })
	until(d.t, "audit lines have left the state", func() bool {
		data, err := os.ReadFile(filepath.Join(d.cfg.DataDir, firstAudit))
		if err != nil {
			return false
		}
		content, err := gzip.NewReader(bytes.NewReader(data))
		d.must(err)
		text, err := io.ReadAll(content)
		return err == nil && d.propose(&access.DropAudit{Through: uint64(bytes.Count(text, []byte(`{"entry"`))), Need: 1})
	})
}

func (d *backupDrill) readLastBackup() *admin.Backup {
	var status admin.Status
	_, body := d.askAdmin(http.MethodGet, "/admin/v1/status")
	d.must(json.Unmarshal(body, &status))
	return status.Backup
}

func (d *backupDrill) useFolder() {
	d.dir = filepath.Join(d.t.TempDir(), "new", "backups")
	d.target, d.flags = d.dir, nil
}

// folderBucket is as much of S3 as backups use.
type folderBucket string

func (b folderBucket) ServeHTTP(w http.ResponseWriter, q *http.Request) {
	name := filepath.Join(string(b), strings.TrimPrefix(q.URL.Path, "/bucket"))
	body, err := io.ReadAll(q.Body)
	switch {
	case err != nil || !strings.Contains(q.Header.Get("Authorization"), "Credential=drill/"):
		w.WriteHeader(http.StatusForbidden)
	case q.Method == http.MethodPut:
		err = errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, body, 0o600))
	case q.Method == http.MethodDelete:
		err = os.Remove(name)
		w.WriteHeader(http.StatusNoContent)
	case q.URL.Query().Has("list-type"):
		err = fs.WalkDir(os.DirFS(name), ".", func(key string, _ fs.DirEntry, err error) error {
			if info, failed := os.Stat(filepath.Join(name, key)); failed == nil && !info.IsDir() {
				body = fmt.Appendf(body, "<Contents><Key>%s</Key><Size>%d</Size></Contents>", key, info.Size())
			}
			return err
		})
		_, _ = fmt.Fprintf(w, "<ListBucketResult>%s</ListBucketResult>", body)
	default:
		http.ServeFile(w, q, name)
	}
	if err != nil {
		w.WriteHeader(http.StatusBadRequest)
	}
}

func (d *backupDrill) useBucket() {
	root, settings := d.t.TempDir(), d.t.TempDir()
	s := httptest.NewTLSServer(folderBucket(root))
	d.t.Cleanup(s.Close)
	text := "access_key: drill\nsecret_key: synthetic\nca_file: ca.crt\nendpoint: " + s.URL
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: s.Certificate().Raw})
	d.must(os.WriteFile(settings+"/s3.yaml", []byte(text), 0o600), os.WriteFile(settings+"/ca.crt", ca, 0o600))
	d.dir, d.target, d.flags = root+"/sh", "s3://bucket/sh", []string{"--s3-file", settings + "/s3.yaml"}
}

// checkTarget backs the stopped node up, damages the backup in each kind of file, and restores the node.
func (d *backupDrill) checkTarget() {
	readArchives := func() string {
		return readText(d.t, d.cfg.DataDir+"/"+firstEvidence) + readText(d.t, d.cfg.DataDir+"/"+firstAudit)
	}
	before := readArchives()
	d.take(nil)
	d.must(os.RemoveAll(d.dir + "/encrypted/archives/evidence"))
	d.verify(backup.ErrDamaged)
	d.take(nil) // mends it
	d.must(os.RemoveAll(d.cfg.DataDir+"/evidence"), os.RemoveAll(d.cfg.DataDir+"/audit"))
	d.wantText(d.take(nil), ", 0 of them new")
	d.wantText(d.run(nil, "backup", "list", "--from", d.target), "\n1 backups")
	d.restore(raftlog.ErrOccupied)
	d.must(os.RemoveAll(d.cfg.DataDir))
	for _, pattern := range []string{
		"*/backup.json", "*/state/meta.json", "*/state/db/*.sst", "archives/evidence/*.seal.*", "archives/audit/*",
	} {
		d.flipByte(d.dir+"/encrypted", pattern)
		d.verify(backup.ErrDamaged)
		d.restore(backup.ErrDamaged)
		d.flipByte(d.dir+"/encrypted", pattern)
	}
	d.verify(nil)
	d.restore(nil)
	if readArchives() != before {
		d.t.Error("other archives were restored")
	}
}

// checkLastGood: neither an archive that is damaged on the node, nor one in the target, costs the older backup.
func (d *backupDrill) checkLastGood() {
	before := d.readLastBackup()
	for _, name := range []string{firstEvidence, firstAudit} {
		d.must(os.RemoveAll(d.dir + "/encrypted/archives"))
		d.flipByte(d.cfg.DataDir, name)
		d.take(backup.ErrIncomplete, "--now")
		d.verify(backup.ErrIncomplete)
		d.flipByte(d.cfg.DataDir, name)
	}
	own := d.cfg.DataDir
	d.cfg.DataDir = d.t.TempDir()
	d.restore(backup.ErrIncomplete)
	d.wantText(d.restore(nil, "--incomplete"), "audit/ (the file with line")
	d.cfg.DataDir = own
	d.flipByte(d.dir, "encrypted/archives/"+firstEvidence+".*")
	d.take(backup.ErrDamaged)
	listed := d.run(nil, "backup", "list", "--config", d.saveConfig(), "--from", d.target)
	d.wantText(listed, ", 0 archive files, 0 missing")
	if last := d.readLastBackup(); !last.At.Equal(before.At) {
		d.t.Errorf("a bad backup stands in the status: %+v", last)
	}
}

// TestBackupDrill: a region goes through a folder, an S3 store and a backup of the first release, and then still has
// the evidence that only its archives hold.
func TestBackupDrill(t *testing.T) {
	t.Parallel()
	p, _, payment := newPaidRegion(t)
	d := &backupDrill{testNode: p, t: t}
	d.useFolder()
	if _, body := p.askAdmin(http.MethodGet, "/admin/v1/status"); bytes.Contains(body, []byte(`"backup"`)) {
		t.Errorf("before the first backup: %s", body)
	}
	const never = "gongji_backup_age_seconds +Inf"
	d.wantText(string(p.askAPI("/metrics")), never)
	d.wantText(d.take(nil, "--now"), ", age ")
	if last := d.readLastBackup(); last == nil || last.Target != d.dir || last.StateAt.IsZero() ||
		bytes.Contains(p.askAPI("/metrics"), []byte(never)) {
		t.Fatalf("status or metric do not know the backup: %+v", last)
	}
	d.dropArchives()
	d.checkLastGood()
	p.stop()
	d.take(backup.ErrNoSnapshot, "--now", "--wait=1ms")

	original := t.TempDir() // a restored region is not backed up before its recovery has begun
	d.must(os.CopyFS(original, os.DirFS(p.cfg.DataDir)))
	putBack := func() { d.must(os.RemoveAll(p.cfg.DataDir), os.CopyFS(p.cfg.DataDir, os.DirFS(original))) }
	d.useFolder()
	d.checkTarget()
	putBack()
	d.useBucket()
	d.checkTarget()
	startAll(t, p)
	_, bundle := p.askAdmin(http.MethodGet, "/admin/v1/evidence?payment="+payment)
	d.wantText(string(bundle), `"/v1/payments`)
	d.take(backup.ErrRestored, "--now")
	program := command.Program{Stdout: io.Discard, Stderr: io.Discard, Backup: node.Backup}
	failed := program.Run(t.Context(), []string{"backup", "--config", d.saveConfig(), "--out", t.TempDir()})
	d.wantText(fmt.Sprint(failed), "Run gateway backup --now")
	p.stop()
	putBack()

	d.useFolder()
	_, err := node.Backup(p.cfg, d.dir)
	d.must(err, os.RemoveAll(p.cfg.DataDir))
	d.verify(backup.ErrIncomplete)
	d.cfg.AdminTLS.MinTLS = "1.4" // A retired key stops no restore, even with a value that stops a node.
	said := d.restore(nil)
	d.wantText(said, firstEvidence)
	d.wantText(said, "admin_tls.min_tls is retired")
}
