package backup_test

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
)

// signOrder returns an order that deletes the first payment archive.
func (s *site) signOrder() *archive.DeletionOrder {
	o := archive.NewDeletionOrder(string(region),
		&ledger.Deletion{Ordered: time.Now(), Signed: time.Now(), Through: ledger.ArchiveMarks{Payments: 1}})
	var err error
	o.KeyID, o.Signature, err = s.fed.Regions[region].Sealer.Sign(o.Message())
	must(s.t, err)
	return o
}

// TestBackupIgnoresChangedOrder: an order in the node's folder deletes from a target only as it was signed.
func TestBackupIgnoresChangedOrder(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 10, generation(0))
		n.start().stop()
		s.Trust.Directories = [][]byte{s.fed.Directory.Signed()}
		for _, name := range []string{archive.PaymentsName(1), archive.PaymentsName(2)} {
			must(s.t, makeFile(filepath.Join(s.dir, "archives", archive.KindPayments, name+".00")))
		}
		o := s.signOrder()
		for _, through := range []uint64{2, 1} {
			o.Payments.Through = through
			must(s.t, o.Save(backup.ArchiveDir(n.shipper.Config, archive.KindAudit)))
			_, err := n.take(true)
			if left := s.glob("archives/payments/*"); err != nil || uint64(len(left)) != through {
				s.t.Fatalf("an order through %d leaves %q: %v", through, left, err)
			}
		}
	})
}

// TestOrderCoversBackupWithWrongClock: a backup whose clock was ahead still verifies after a deletion.
func TestOrderCoversBackupWithWrongClock(t *testing.T) {
	withSite(t, func(s *site) {
		n := s.newNode("a", 10, generation(0))
		n.state.Stamp = n.state.Stamp.Add(time.Hour)
		m, err := n.take(true)
		m.Archives = append(m.Archives, backup.File{
			Name: archive.KindPayments + "/" + archive.PaymentsName(1), SHA256: m.State[0].SHA256,
		})
		s.Trust.AcceptsUnsigned = true
		name := filepath.Join(s.dir, "deletions", "1.json")
		must(s.t, err, makeFile(name), os.WriteFile(name, s.signOrder().Encode(), 0o600))
		must(s.t, s.Verify(s.t.Context(), m))
	})
}

// TestStoresMustBeSeparate: a link to a store, or a second settings file for its bucket, is not a second store.
func TestStoresMustBeSeparate(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	must(t, makeFile(dir+"/a/x/file"), makeFile(dir+"/b/file"), os.Symlink(dir+"/a", dir+"/link"))
	open := func(address, host string) *backup.Target {
		file := ""
		if host != "" {
			file = filepath.Join(t.TempDir(), "s3.yaml")
			must(t, os.WriteFile(file, []byte("access_key: a\nsecret_key: b\nendpoint: https://"+host), 0o600))
		}
		target, err := backup.Open(address, file, backup.Deps{}) // it connects to nothing
		must(t, err)
		return target
	}
	folder, bucket := open(dir+"/a", ""), open("s3://bucket/a", "127.0.0.1:1")
	for i, x := range []struct {
		first, second *backup.Target
		shared        bool
	}{
		{folder, open(dir+"/link", ""), true},
		{folder, open(dir+"/link/x", ""), true},
		{bucket, open("s3://bucket/b", "127.0.0.1:1"), true},
		{folder, open(dir+"/b", ""), false},
		{folder, bucket, false},
		{bucket, open("s3://other/a", "127.0.0.1:1"), false},
		{bucket, open("s3://bucket/a", "127.0.0.1:2"), false},
	} {
		if (x.first.CheckSeparate(x.second) != nil) != x.shared || (x.second.CheckSeparate(x.first) != nil) != x.shared {
			t.Errorf("case %d: want shared %t", i, x.shared)
		}
	}
}

// TestRepeatedOrderReplacesOriginal: a restored region signs an order again for the archives that it has, and
// uses the other numbers for new archives. Its backups need those, although the target still has the original order.
func TestRepeatedOrderReplacesOriginal(t *testing.T) {
	withSite(t, func(s *site) {
		o := s.signOrder()
		for i, through := range []uint64{1, 0} {
			o.Payments.Through = through
			name := filepath.Join(s.dir, "deletions", strconv.Itoa(i)+".json")
			must(s.t, makeFile(name), os.WriteFile(name, o.Encode(), 0o600))
		}
		m, err := s.newNode("a", 10, generation(1)).take(true)
		must(s.t, err)
		m.Archives = append(m.Archives, backup.File{
			Name: archive.KindPayments + "/" + archive.PaymentsName(1), SHA256: m.State[0].SHA256,
		})
		s.Trust.AcceptsUnsigned = true
		if err = s.Verify(s.t.Context(), m); !errors.Is(err, backup.ErrDamaged) {
			s.t.Errorf("the missing archive is not noticed: %v", err)
		}
	})
}
