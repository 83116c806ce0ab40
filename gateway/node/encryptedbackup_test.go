//go:build integration && !race

package node_test

// This file searches a region's backups for its data, and restores them after a data key was destroyed.

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/crypto/keyfile"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/cluster/backup"
	"gongji/internal/leaktest"
)

// readFiles returns the files below a folder by their names.
func readFiles(dir string) map[string][]byte {
	files := map[string][]byte{}
	must(0, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() {
			files[name], err = os.ReadFile(filepath.Join(dir, name))
		}
		return err
	}))
	return files
}

// newSearchedRegion is Shanghai with a payer in Beijing, so that its evidence has the digests of identities.
func newSearchedRegion(t *testing.T, useTarget func(*backupDrill)) *shippingRegion {
	t.Helper()
	f := newTestbed(t, beijing, shanghai)
	payer, child := newInsured(beijing, 1, "郑一", "5000.00"), newInsured(shanghai, 2, "郑二", "0.00")
	child.Scheme = "390"
	peer, r := f.newNodes(beijing, 1, payer), &shippingRegion{nodes: f.newNodes(shanghai, 1, child)}
	r.backupDrill = &backupDrill{testNode: r.nodes[0], t: t}
	useTarget(r.backupDrill)
	r.cfg.Backup.Target, r.deps.Tuning.TrailingLogs = r.target, 10_000
	if len(r.flags) > 0 {
		r.cfg.Backup.S3File = r.flags[1]
	}
	startAll(t, r.testNode, peer[0])
	r.family = household{payer: personOf(beijing, payer), child: personOf(shanghai, child)}
	r.family.createGrant(t, dial(t, peer...), r.family.payer)
	awaitShipped(t, r.nodes)
	return r
}

// TestBackupInAFolderTellsNothing.
func TestBackupInAFolderTellsNothing(t *testing.T) {
	t.Parallel()
	r := newSearchedRegion(t, (*backupDrill).useFolder)
	r.checkEncryption(func() map[string][]byte { return readFiles(r.dir) })
}

// oldArchive stands for an offloaded archive from before the encryption.
const oldArchive = "payments of an earlier release"

func nameOldArchive(no int) string {
	sum := sha256.Sum256([]byte(oldArchive))
	return fmt.Sprintf("archives/payments/payments-%08d.gpa.%x", no, sum[:8])
}

// TestBackupInRealS3TellsNothing: the bucket begins with a plaintext archive.
func TestBackupInRealS3TellsNothing(t *testing.T) {
	t.Parallel()
	store, address := startSeaweed(t)
	must(store.PutObject(t.Context(), "backups", "sh/"+nameOldArchive(99), strings.NewReader(oldArchive),
		int64(len(oldArchive)), minio.PutObjectOptions{}))
	r := newSearchedRegion(t, func(d *backupDrill) {
		d.target, d.flags = "s3://backups/sh", []string{"--s3-file", writeS3File(t, address, "synthetic")}
	})
	r.checkEncryption(func() map[string][]byte {
		files := map[string][]byte{}
		for o := range store.ListObjectsIter(t.Context(), "backups", minio.ListObjectsOptions{Recursive: true}) {
			object := must(store.GetObject(t.Context(), "backups", o.Key, minio.GetObjectOptions{}))
			files[strings.TrimPrefix(o.Key, "sh/")] = must(io.ReadAll(object))
			r.must(object.Close())
		}
		if files["encrypted/"+nameOldArchive(99)] == nil {
			t.Error("the old archive is lost")
		}
		return files
	})
}

func (r *shippingRegion) checkEncryption(readTarget func() map[string][]byte) {
	bill := r.family.newBill("visit-of-the-child")
	bill.Amount, bill.Confirm = "123.45", client.ConfirmAuto
	paid := must(dial(r.t, r.nodes...).CreatePayment(r.t.Context(), bill))
	if r.paid = append(r.paid, paid.PaymentID); paid.Held != bill.Amount {
		r.t.Fatalf("the payment is %+v", paid)
	}
	pieces := r.readPieces() // The evidence then leaves the state for an archive.
	r.dropArchives()
	r.take(nil, "--now")
	older := r.copyKeys("older")
	old := r.rotateDataKey()
	r.destroyDataKey(old)
	r.pay(r.nodes)
	r.take(nil, "--now", "--keep-all")
	awaitShipped(r.t, r.nodes)
	maps.Copy(pieces, r.readPieces())
	r.stop()

	texts := []string{bill.Institution.Code, bill.Purpose, bill.VisitID, bill.Amount, bill.Bill.Total, r.paid[0]}
	for _, who := range []client.Person{r.family.payer, r.family.child} {
		texts = append(texts, who.Name, who.IDNumber, who.IDNumber[:6]+"********"+who.IDNumber[14:])
	}
	found := searchFiles(readFiles(r.cfg.DataDir), texts, pieces)
	if !slices.Contains(found, "state") || !slices.Contains(found, bill.Institution.Code) {
		r.t.Errorf("the search finds only %q on the node's own disk", found)
	}
	files := readTarget()
	for name := range files {
		if strings.HasPrefix(name, "generations/") { // It has the history's ID, which the state has too.
			delete(files, name)
		} else if !strings.HasPrefix(name, "encrypted/") {
			r.t.Errorf("%s is plaintext", name)
		}
	}
	if found = searchFiles(files, texts, pieces); len(found) > 0 || len(files) < 10 {
		r.t.Errorf("the target's %d files have %q", len(files), found)
	}

	r.run(backup.ErrLocked, "backup", "verify", "--from", r.target)
	said := r.run(nil, "backup", "list", "--from", r.target)
	listed := regexp.MustCompile(`(?m)^(\S+): encrypted`).FindAllStringSubmatch(said, -1)
	if len(listed) < 3 {
		r.t.Fatalf("the list has %q", listed)
	}
	r.cfg.Keys = r.copyKeys("newer") // It lacks the destroyed key, which the state no longer needs at the end of the log.
	for _, name := range listed {
		r.loseAll()
		r.restoreNode(r.testNode, nil, "--name", name[1])
	}
	r.loseAll()
	r.cfg.Keys = older
	r.restoreNode(r.testNode, nil, "--index", r.readFirstIndex())
	r.loseAll()
	r.cfg.Keys = r.copyKeys("newer")
	r.checkRestore()
}

// readFirstIndex returns the entry of the oldest backup.
func (r *shippingRegion) readFirstIndex() string {
	all := regexp.MustCompile(`up to entry (\d+)`).FindAllStringSubmatch(
		r.run(nil, "backup", "list", "--config", r.saveConfig()), -1)
	return all[len(all)-1][1]
}

// piece is a part of a record that is too long to occur by chance.
type piece [12]byte

// readPieces returns all pieces of the state's records, which have the amounts and the digests of identities.
func (r *shippingRegion) readPieces() map[piece]bool {
	pieces := map[piece]bool{}
	r.must(r.node.Log().ReadStale(func(state consensus.Reader) error {
		state.Scan(nil, nil, func(key, value []byte) bool {
			for record := slices.Concat(key, value); len(record) >= len(piece{}); record = record[1:] {
				pieces[piece(record)] = true
			}
			return true
		})
		return nil
	}))
	return pieces
}

// searchFiles returns the texts that some files or their names have, and "state" if the files have one of the pieces.
func searchFiles(files map[string][]byte, texts []string, pieces map[piece]bool) []string {
	var found []string
	for name, content := range files {
		if strings.HasPrefix(name, "encrypted/keys/") { // It begins with the same salt as the identities under that key.
			content = content[keyfile.Overhead-crypto.TagSize:]
		}
		for _, data := range append(leaktest.Unpack(content), content) {
			for _, text := range texts {
				if bytes.Contains(data, []byte(text)) || strings.Contains(name, text) {
					found = append(found, text)
				}
			}
			for ; len(data) >= len(piece{}) && !slices.Contains(found, "state"); data = data[1:] {
				if pieces[piece(data)] {
					found = append(found, "state")
				}
			}
		}
	}
	return found
}

// rotateDataKey returns the former key.
func (d *backupDrill) rotateDataKey() string {
	var keys admin.KeysAtRest
	until(d.t, "the rotation starts", func() bool {
		return d.postAdmin("/admin/v1/keys/rotate", `{"use":"data","operator":"li"}`) == http.StatusOK
	})
	until(d.t, "the rotation has ended", func() bool {
		_, body := d.askAdmin(http.MethodGet, "/admin/v1/keys/rotation")
		return json.Unmarshal(body, &keys) == nil && keys.Rotation != nil && keys.Rotation.Stage == "done"
	})
	until(d.t, "the old key is purged", func() bool {
		return bytes.Contains(d.f.log.bytes(), []byte(`"rotation_forgotten"`))
	})
	return keys.Rotation.Old
}

func (d *backupDrill) orderDestruction(id string) int {
	return d.postAdmin("/admin/v1/keyring/"+id+"/destroy", `{"id":"`+id+`","reason":"rotated"}`)
}

// TestDataKeyIsNotDestroyedWhileABackupNeedsIt: the second target's mount is gone.
func TestDataKeyIsNotDestroyedWhileABackupNeedsIt(t *testing.T) {
	t.Parallel()
	second := t.TempDir()
	r := newShippingRegion(t, 1, func(d *backupDrill) {
		d.useFolder()
		d.cfg.Backup.SecondTarget = second
	})
	old := r.rotateDataKey()
	r.must(os.RemoveAll(second), os.WriteFile(second, nil, 0o600))
	if status := r.orderDestruction(old); status != http.StatusConflict {
		t.Fatalf("the order has the status %d", status)
	}
	r.must(os.Remove(second), os.Mkdir(second, 0o700))
	r.destroyDataKey(old)
	for _, dir := range []string{r.dir, second} {
		active := must(r.f.keys.Regions[shanghai].Ring.Current("data"))
		if len(must(filepath.Glob(dir+"/encrypted/keys/*"+active+".*"))) == 0 {
			t.Errorf("the active key does not open %s", dir)
		}
	}
}

// TestKeepAllLeavesNoPlaintextArchiveUnreported: both targets have a plaintext archive. The second has
// another one that is corrupted, so the leader must not remove it.
func TestKeepAllLeavesNoPlaintextArchiveUnreported(t *testing.T) {
	t.Parallel()
	second := t.TempDir()
	corrupted := filepath.Join(second, nameOldArchive(98))
	r := newShippingRegion(t, 1, func(d *backupDrill) {
		d.useFolder()
		d.cfg.Backup.SecondTarget, d.cfg.Backup.KeepAll, d.deps.ArchiveEvery = second, true, 20*time.Millisecond
		for _, dir := range []string{d.dir, second} {
			file := filepath.Join(dir, nameOldArchive(99))
			d.must(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(oldArchive), 0o600))
		}
		d.must(os.WriteFile(corrupted, []byte(oldArchive[1:]), 0o600))
	})
	for _, dir := range []string{r.dir, second} {
		until(t, "the archive is replaced in "+dir, func() bool {
			return len(must(filepath.Glob(filepath.Join(dir, nameOldArchive(99))))) == 0
		})
		must(os.Stat(filepath.Join(dir, "encrypted", nameOldArchive(99))))
	}
	server := httptest.NewServer(r.node.Admin())
	defer server.Close()
	awaitStatus := func(pattern string) {
		until(t, "the status has "+pattern, func() bool {
			var out bytes.Buffer
			program := command.Program{Stdout: &out, Stderr: &out}
			_ = program.Run(t.Context(), []string{"status", "--lang", "en", "--admin", server.URL}) // Other lines may fail.
			return regexp.MustCompile(pattern).Match(out.Bytes())
		})
	}
	awaitStatus(`warn +backup +backup.second_target has unencrypted files`)
	r.must(os.Remove(corrupted))
	awaitStatus(`ok +backup +continuous backup`)
}

func (d *backupDrill) destroyDataKey(id string) {
	until(d.t, "the destruction is ordered", func() bool { return d.orderDestruction(id) < http.StatusBadRequest })
	until(d.t, "the key is destroyed", func() bool {
		return !slices.Contains(must(d.f.keys.Regions[shanghai].Ring.IDs("data")), id)
	})
}
