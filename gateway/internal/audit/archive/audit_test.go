package archive_test

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// auditLines is the least number of lines in a file.
const auditLines = 10

// auditRegion is a region whose nodes keep files of the audit log.
type auditRegion struct {
	*archivingRegion

	batch byte
}

func withAudit(t *testing.T, act func(r *auditRegion)) {
	t.Helper()
	withArchives(t, func(r *archivingRegion) {
		a := &auditRegion{archivingRegion: r}
		for i := range r.all {
			a.restart(i)
		}
		act(a)
	})
}

// restart begins a new process on a node.
func (r *auditRegion) restart(node int) {
	r.t.Helper()
	a, err := archive.NewAudit(r.depsOf(r.sh.Nodes[node], r.dirs[node]), auditLines)
	if err != nil {
		r.t.Fatal(err)
	}
	r.all[node] = a
}

func (r *auditRegion) head() access.AuditHead {
	r.t.Helper()
	var head access.AuditHead
	err := r.sh.ReadState(func(v ledger.View) error {
		var err error
		head, err = v.AuditHead()
		return err
	})
	if err != nil {
		r.t.Fatal(err)
	}
	return head
}

// writeLines brings lines into the audit log.
func (r *auditRegion) writeLines(n int) {
	r.t.Helper()
	r.batch++
	c := &access.WriteAudit{Node: "n1", Batch: [16]byte{r.batch}}
	for i := range n {
		c.Lines = append(c.Lines, auditlog.Line{Event: "parcel_refused", Object: fmt.Sprint(r.batch, "-", i)})
	}
	if _, err := r.sh.Put(r.t.Context(), c); err != nil {
		r.t.Fatal(err)
	}
}

// sign signs a checkpoint over all lines.
func (r *auditRegion) sign() {
	r.t.Helper()
	head := r.head()
	p := auditlog.Checkpoint{
		Region: string(regiontest.Shanghai), Number: head.Number, Digest: head.Digest,
		At: time.Now().UTC().Truncate(time.Microsecond),
	}
	var err error
	if p.KeyID, p.Signature, err = r.sh.Sealer.Sign(p.Message()); err == nil {
		_, err = r.sh.Put(r.t.Context(), &access.KeepCheckpoint{Checkpoint: p})
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

// passTime lets the lines become old enough to leave the state.
func (*auditRegion) passTime() {
	<-time.After(keep + time.Second)
	synctest.Wait()
}

// verifyAll verifies the files of a folder and what the state still has, as one log from the first line to the newest.
func (r *auditRegion) verifyAll(dir string) {
	r.t.Helper()
	v := &archive.AuditVerifier{Hash: r.sh.Sealer.Hash, Check: func(p *auditlog.Checkpoint) error {
		key, ok := r.Directory.Key(regiontest.Shanghai, p.KeyID)
		if !ok {
			return crypto.ErrNoKey
		}
		return r.sh.Sealer.Verify(key.Public, p.Message(), p.Signature)
	}}
	head := r.head()
	for _, name := range filesIn(r.t, dir) {
		data, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			r.t.Fatal(err)
		}
		if strings.Contains(string(unzip(r.t, data)), fmt.Sprintf(`{"number":%d,`, head.Forgotten+1)) {
			break // from here on the state has them all
		}
		if err = v.VerifyFile(name, bytes.NewReader(data)); err != nil {
			r.t.Fatal(err)
		}
	}
	var rest bytes.Buffer
	err := r.sh.ReadState(func(v ledger.View) error {
		return archive.WriteAudit(&rest, string(regiontest.Shanghai), v, head.Forgotten+1, head.Number)
	})
	if err == nil {
		err = v.VerifyFile("state", &rest)
	}
	if err != nil {
		r.t.Fatal(err)
	}
	report, err := v.End(nil)
	if err != nil || report.First != 1 || report.Last != head.Number || report.Digest != head.Digest {
		r.t.Errorf("the log has lines 1 to %d, and left are %+v, %v", head.Number, report, err)
	}
}

func filesIn(t *testing.T, dir string) []string {
	t.Helper()
	list, err := filepath.Glob(filepath.Join(dir, "audit-*.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	for i := range list {
		list[i] = filepath.Base(list[i])
	}
	return list
}

// TestLostAuditDisk: lines of the audit log leave the state only when a majority of the nodes has their file. Then the
// disk of the leader is lost, and they are all still there.
func TestLostAuditDisk(t *testing.T) {
	withAudit(t, func(r *auditRegion) {
		for range 3 {
			r.writeLines(12)
			r.sign()
		}
		r.passTime()
		r.updateNodes(r.all[0])
		if head := r.head(); head.Forgotten != 0 || len(filesIn(r.t, r.dirs[0])) == 0 {
			r.t.Fatalf("the leader alone has the file, and the state forgot it: %+v", head)
		}
		r.updateNodes(r.all[1])
		r.updateNodes(r.all[0])
		if head := r.head(); head.Forgotten < 12 {
			r.t.Fatalf("two of three have the files, and the state still has all lines: %+v", head)
		}
		if err := os.RemoveAll(r.dirs[0]); err != nil {
			r.t.Fatal(err)
		}
		r.verifyAll(r.dirs[1])
		r.restart(0)
		r.updateNodes(r.all[0])
		if !strings.Contains(r.sh.Nodes[0].Output.String(), "copy it from another node") {
			r.t.Error("nobody is told what to copy")
		}
		before := r.head().Forgotten
		r.writeLines(12)
		r.sign()
		r.passTime()
		r.updateNodes(r.all[0], r.all[2]) // they have what follows, and the third node what was before
		if head := r.head(); head.Forgotten <= before {
			r.t.Errorf("a new disk counts for nothing: %+v", head)
		}
	})
}

// TestAuditFiles: every node writes the same files of a bounded length, also after a time in which nothing could be
// signed; a file that was changed is put aside and written again.
func TestAuditFiles(t *testing.T) {
	withAudit(t, func(r *auditRegion) {
		for range 3 {
			r.writeLines(25)
			r.sign()
		}
		for range 4 { // nothing can be signed
			r.writeLines(100)
		}
		r.sign()
		r.writeLines(1)
		r.sign()
		r.updateNodes(r.all...)
		r.verifyAll(r.dirs[0])
		names := r.wantSameFiles()
		for _, name := range names {
			if rows := bytes.Count(r.readContent(name), []byte("\n")); rows > 16*auditLines+2 { // header and checkpoint
				r.t.Errorf("%s has %d rows", name, rows)
			}
		}
		good := r.readFile(2, names[1])
		bad := bytes.Replace(unzip(r.t, good), []byte("parcel_refused"), []byte("parcel_praised"), 1)
		if err := os.WriteFile(filepath.Join(r.dirs[2], names[1]), bad, 0o600); err != nil {
			r.t.Fatal(err)
		}
		r.restart(2)
		r.updateNodes(r.all[2])
		if !bytes.Equal(r.readFile(2, names[1]), good) {
			r.t.Error("a changed file was left")
		}
		r.passTime()
		for range 3 { // each look takes one file out
			r.updateNodes(r.all...)
		}
		if head := r.head(); head.Number-head.Forgotten > 16*auditLines {
			r.t.Errorf("the state still has the lines behind %d of %d", head.Forgotten, head.Number)
		}
		r.verifyAll(r.dirs[1])
	})
}
