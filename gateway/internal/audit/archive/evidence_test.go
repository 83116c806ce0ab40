package archive_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

const keep = 4 * time.Second

// archivingRegion is a federation in which Shanghai keeps archives, each node its own.
type archivingRegion struct {
	*regiontest.Federation

	t    *testing.T
	sh   *regiontest.Region
	dirs []string
	all  []*archive.Archivist
	who  regiontest.Person
	n    int

	platform *regiontest.Platform
	alone    bool // the test itself says which nodes look
}

func withArchives(t *testing.T, act func(r *archivingRegion)) {
	t.Helper()
	folder := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		f, err := regiontest.New(regiontest.Config{
			Codes: []federation.Region{regiontest.Beijing, regiontest.Shanghai}, Nodes: 3, ListsPairs: true,
		})
		if err != nil {
			t.Fatal(err)
		}
		f.Start(t)
		synctest.Wait() // every region has its leader
		r := &archivingRegion{Federation: f, t: t, sh: f.Regions[regiontest.Shanghai]}
		for i, n := range r.sh.Nodes {
			r.dirs = append(r.dirs, filepath.Join(folder, string(rune('a'+i))))
			r.all = append(r.all, r.newEvidence(n, r.dirs[i]))
		}
		if r.platform, err = r.sh.RegisterPlatform(t.Context(), "hospital"); err != nil {
			t.Fatal(err)
		}
		payer := regiontest.NewEmployee(string(regiontest.Beijing), "王建国", 1, 1_000_000)
		r.who = regiontest.NewResident(string(regiontest.Beijing), "王小明", 2)
		bj := f.Regions[regiontest.Beijing]
		if err := bj.OpenAccounts(t.Context(), payer, r.who); err != nil {
			t.Fatal(err)
		}
		if _, err := bj.MakeGrant(t.Context(), payer, r.who); err != nil {
			t.Fatal(err)
		}
		act(r)
	})
}

// depsOf is what the Archivists of a node are made of. The node has the name of its folder.
func (r *archivingRegion) depsOf(n *regiontest.Node, dir string) archive.Deps {
	return archive.Deps{
		Region: regiontest.Shanghai, Log: n.Log, Ledger: n.Ledger, Sealer: r.sh.Sealer, Dir: dir, Keep: keep,
		Node: filepath.Base(dir), Members: func() []string { return []string{"a", "b", "c"} },
		Interval: archive.DefaultInterval, Now: time.Now,
		Logger: n.Logger(), Audit: n.WriteAudit,
	}
}

// newEvidence is the Archivist of evidence of a node, as its process begins.
func (r *archivingRegion) newEvidence(n *regiontest.Node, dir string) *archive.Archivist {
	r.t.Helper()
	a, err := archive.NewEvidence(r.depsOf(n, dir), 1, nil)
	if err != nil {
		r.t.Fatal(err)
	}
	return a
}

// payBill makes a payment.
func (r *archivingRegion) payBill() {
	r.t.Helper()
	r.n++
	f := r.sh.PaymentRequest(r.who, strconv.Itoa(r.n), money.Amount(1000).String())
	key, err := r.platform.SignRequest("POST", "/v1/payments", []byte(f.VisitID))
	if err == nil {
		_, _, err = r.sh.Service.CreatePayment(r.t.Context(), key, f)
	}
	if err != nil {
		r.t.Fatal(err)
	}
}

// passDay makes a payment, lets time pass until its evidence may leave the state, and has every node look.
func (r *archivingRegion) passDay() {
	r.t.Helper()
	r.payBill()
	<-time.After(keep + time.Second)
	synctest.Wait()
	if !r.alone {
		r.updateAll()
	}
}

func (r *archivingRegion) updateAll() { r.updateNodes(r.all...) }

func (r *archivingRegion) updateNodes(some ...*archive.Archivist) {
	r.t.Helper()
	for range 3 {
		for _, a := range some {
			if err := a.Update(r.t.Context()); err != nil {
				r.t.Fatal(err)
			}
		}
		synctest.Wait()
	}
}

func (r *archivingRegion) verifyFolder(dir string, checkpoint *archive.Seal) (*archive.EvidenceReport, error) {
	r.t.Helper()
	dirs, err := evidence.NewDirectories(r.Directory)
	if err != nil {
		r.t.Fatal(err)
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		r.t.Fatal(err)
	}
	defer func() { _ = root.Close() }()
	v := &archive.EvidenceVerifier{Sealer: r.sh.Sealer, Directories: dirs, Checkpoint: checkpoint}
	return v.Verify(root)
}

func (r *archivingRegion) readFile(dir int, name string) []byte {
	r.t.Helper()
	data, err := os.ReadFile(filepath.Join(r.dirs[dir], name))
	if err != nil {
		r.t.Fatal(err)
	}
	return data
}

// readContent reads a file of the first node, and decompresses it if it is an archive.
func (r *archivingRegion) readContent(name string) []byte {
	if ext := filepath.Ext(name); ext == ".archive" || ext == ".jsonl" {
		return unzip(r.t, r.readFile(0, name))
	}
	return r.readFile(0, name)
}

// TestArchives: every node writes the same files, which verify alone; the state forgets what is old; a change of any
// line, a missing file and a missing tail are found and named.
func TestArchives(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		for range 3 {
			r.passDay()
		}
		for _, name := range r.wantSameFiles() {
			if strings.Contains(string(r.readContent(name)), r.who.IDNumber) {
				t.Errorf("a person stands in %s", name)
			}
		}
		report, err := r.verifyFolder(r.dirs[0], nil)
		if err != nil || report.First != 1 || report.Last < 2 || report.Records == 0 || report.Signatures == 0 ||
			report.Requests == 0 {
			t.Fatalf("%+v, %v", report, err)
		}
		r.wantFirstDropped()
		r.wantDamageFound(report.Last)
	})
}

// TestArchiveOfSeveralPages: an archive that is written from many views of the state has each record once.
func TestArchiveOfSeveralPages(t *testing.T) {
	const payments, records = 150, 4 // request, hold request, its receipt and its answer; a page has 256
	withArchives(t, func(r *archivingRegion) {
		for range payments - 1 {
			r.payBill()
		}
		r.passDay()
		for _, dir := range r.dirs {
			report, err := r.verifyFolder(dir, nil)
			if err != nil || report.Last != 1 || report.Records != payments*records {
				r.t.Errorf("%s: %+v, %v", dir, report, err)
			}
		}
	})
}

// TestAllAreForgotten: archives that follow each other faster than they may be forgotten all leave the state in the
// end, so that it stays bounded.
func TestAllAreForgotten(t *testing.T) {
	withArchives(t, func(r *archivingRegion) {
		for range 3 {
			r.payBill()
			<-time.After(time.Second)
			r.updateAll()
		}
		<-time.After(keep + time.Second)
		r.updateAll()
		var all, left []uint64
		err := r.sh.ReadState(func(v ledger.View) error {
			return v.Archives(1, func(a *ledger.ArchiveRecord) bool {
				if all = append(all, a.No); !a.Gone {
					left = append(left, a.No)
				}
				return true
			})
		})
		if err != nil || len(all) < 3 || len(left) > 0 {
			r.t.Errorf("of the archives %v the state still has %v, %v", all, left, err)
		}
	})
}

// wantSameFiles compares the folders of all nodes, byte for byte, and returns the names in them.
func (r *archivingRegion) wantSameFiles() []string {
	r.t.Helper()
	var names []string
	for i := range r.dirs {
		list, err := os.ReadDir(r.dirs[i])
		if err != nil {
			r.t.Fatal(err)
		}
		var here []string
		for _, e := range list {
			here = append(here, e.Name())
			if !bytes.Equal(r.readFile(i, e.Name()), r.readFile(0, e.Name())) {
				r.t.Errorf("%s differs between nodes", e.Name())
			}
		}
		if i > 0 && !slices.Equal(here, names) {
			r.t.Errorf("node %d has %q, the first %q", i, here, names)
		}
		names = here
	}
	if len(names) < 6 { // two archives, each with seal and index
		r.t.Errorf("only %q", names)
	}
	return names
}

// wantFirstDropped checks that the state has nothing of the first archive any more.
func (r *archivingRegion) wantFirstDropped() {
	r.t.Helper()
	err := r.sh.ReadState(func(v ledger.View) error {
		a, err := v.Archive(1)
		if err == nil && (a == nil || !a.Gone) {
			r.t.Errorf("the first archive is still in the state: %+v", a)
		}
		return err
	})
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *archivingRegion) wantDamageFound(last uint64) {
	r.t.Helper()
	seal, err := archive.DecodeSeal(r.readFile(0, archive.SealName(last)))
	if err != nil {
		r.t.Fatal(err)
	}
	name, good := archive.EvidenceName(1), r.readFile(1, archive.EvidenceName(1))
	put := func(name string, data []byte) {
		if err := os.WriteFile(filepath.Join(r.dirs[1], name), data, 0o600); err != nil {
			r.t.Fatal(err)
		}
	}
	refused := func(what, named string) {
		r.t.Helper()
		if _, err := r.verifyFolder(r.dirs[1], seal); err == nil || !strings.Contains(err.Error(), named) {
			r.t.Errorf("%s: %v", what, err)
		}
	}
	for i, content := 0, unzip(r.t, good); i < len(content); i += 97 {
		bad := bytes.Clone(content)
		bad[i] ^= 4
		put(name, bad)
		refused("a changed byte", name)
	}
	put(name, good[:len(good)/2])
	refused("a file cut short", name)
	put(name, good)
	if _, err := r.verifyFolder(r.dirs[1], seal); err != nil {
		r.t.Fatal(err)
	}
	for _, n := range []string{archive.EvidenceName(last), archive.SealName(last)} {
		if err := os.Remove(filepath.Join(r.dirs[1], n)); err != nil {
			r.t.Fatal(err)
		}
	}
	refused("a missing tail", "the latest archives are missing")
	if err := os.Remove(filepath.Join(r.dirs[1], name)); err != nil {
		r.t.Fatal(err)
	}
	refused("a missing file", name)
}
