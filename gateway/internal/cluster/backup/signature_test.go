package backup_test

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestOneWrongClockDoesNotPinTheRestore: the first backup claims a time a year ahead, and later ones are right.
func TestOneWrongClockDoesNotPinTheRestore(t *testing.T) {
	withSite(t, func(s *site) {
		for day := range uint64(4) {
			n := s.newNode("a", 1000*(day+1), generation(0))
			if day == 0 {
				n.state.Stamp = n.state.Stamp.AddDate(1, 0, 0)
			}
			_, err := n.take(true)
			must(s.t, err)
			<-time.After(24 * time.Hour)
		}
		s.wantRestore("snapshot 4000")
	})
}

func (s *site) wantRefusal(want error) {
	s.t.Helper()
	m, err := s.Find(s.t.Context(), "")
	must(s.t, err)
	_, err = s.restore("", 0)
	if verified := s.Verify(s.t.Context(), m); !errors.Is(err, want) || !errors.Is(verified, want) {
		s.t.Errorf("restore: %v; verify: %v; want %v", err, verified, want)
	}
}

// rewriteManifest stores a changed manifest with a good checksum, as anyone who can write to the target could.
func (s *site) rewriteManifest(m *backup.Manifest) {
	body, err := json.Marshal(m)
	text := fmt.Appendf(nil, `{"sha256":"%x","backup":%s}`+"\n", sha256.Sum256(body), body)
	must(s.t, err, os.WriteFile(filepath.Join(s.dir, m.Name, "backup.json"), text, 0o600))
}

// TestChangedStateIsRefused: the checksums are changed too, and then the signature is removed.
func TestChangedStateIsRefused(t *testing.T) {
	withSite(t, func(s *site) {
		m, err := s.newNode("a", 10, generation(0)).take(true)
		must(s.t, err)
		s.wantRestore("snapshot 10")
		m.Index++
		s.rewriteManifest(m)
		s.wantRefusal(backup.ErrDamaged)
		m.Index--

		table := &m.State[0]
		table.SHA256 = fmt.Sprintf("%x", sha256.Sum256([]byte("other")))
		must(s.t, os.WriteFile(filepath.Join(s.dir, m.Name, table.Name), []byte("other"), 0o600))
		s.rewriteManifest(m)
		s.Trust.AcceptsUnsigned = true
		s.wantRefusal(backup.ErrDamaged)

		m.State = m.State[:len(m.State)-1]
		must(s.t, os.Remove(filepath.Join(s.dir, m.Name, "state/signature.json")))
		s.rewriteManifest(m)
		s.Trust.AcceptsUnsigned, s.Trust.NeedsSignature = false, true
		s.wantRefusal(backup.ErrUnsigned)
	})
}

// TestUnsignedBackupIsAcceptedWithAWarning: without backup.target, or with --unsigned.
func TestUnsignedBackupIsAcceptedWithAWarning(t *testing.T) {
	withSite(t, func(s *site) {
		for _, flags := range []bool{false, true} {
			m, err := s.newNode("a", 10, generation(0)).take(false)
			s.Trust.NeedsSignature, s.Trust.AcceptsUnsigned = flags, flags
			if must(s.t, err, s.Verify(s.t.Context(), m)); len(m.Warnings) != 1 {
				s.t.Errorf("warnings: %q", m.Warnings)
			}
		}
	})
}

// signDirectory returns a second version of the directory, in which the region's keys are changed.
func (s *site) signDirectory(change func(keys []federation.Key) []federation.Key) *federation.Directory {
	data := s.fed.Directory.Data()
	data.Version, data.Previous, data.Members = 2, fmt.Sprintf("%x", s.fed.Directory.Digest()), slices.Clone(data.Members)
	data.Members[0].Keys = change(slices.Clone(data.Members[0].Keys))
	signed, err := federation.SignDirectory(data, s.fed.Root.Sign)
	must(s.t, err)
	d, err := federation.LoadDirectory(s.fed.Root.Hash, signed)
	must(s.t, err)
	return d
}

// TestKeyIsJudgedByTheNewestDirectory: an ended key is good for the states of its time, a revoked one never.
func TestKeyIsJudgedByTheNewestDirectory(t *testing.T) {
	withSite(t, func(s *site) {
		<-time.After(time.Hour)
		n := s.newNode("a", 10, generation(0))
		_, err := n.take(true)
		must(s.t, err)
		<-time.After(time.Until(s.fed.Directory.Expires()) + time.Hour)
		judge := func(change func(*federation.Key)) {
			s.Trust.Directories = [][]byte{s.signDirectory(func(keys []federation.Key) []federation.Key {
				for i := range keys {
					change(&keys[i])
				}
				return keys
			}).Signed()}
		}
		judge(func(k *federation.Key) { k.NotAfter = n.state.Stamp.Add(time.Minute) })
		s.wantRestore("snapshot 10")
		judge(func(k *federation.Key) { k.NotAfter = n.state.Stamp.Add(-time.Minute) })
		s.wantRefusal(backup.ErrUntrusted)
		judge(func(k *federation.Key) { k.Revoked = true })
		s.wantRefusal(backup.ErrUntrusted)
		s.Trust.AcceptsUnsigned = true
		s.wantRestore("snapshot 10")
	})
}

// TestKeyFromTheTargetAloneIsNotTrusted: a new key counts only once the roots have signed it.
func TestKeyFromTheTargetAloneIsNotTrusted(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("a", 10, generation(0)).start().stop()
		other, err := regiontest.New(regiontest.Config{Absent: []federation.Region{region}})
		must(s.t, err, other.Bus.Close())
		shipWith := func(index uint64, d *federation.Directory) {
			n := s.newNode("a", index, generation(0))
			n.shipper.Signer.Sign = other.Regions[region].Sealer.Sign
			n.shipper.Signer.Directory = func() *federation.Directory { return d }
			n.start().stop()
		}
		must(s.t, os.RemoveAll(s.dir+"/directories"))
		shipWith(11, other.Directory)
		if _, err = s.restore("", 0); !errors.Is(err, backup.ErrUntrusted) {
			s.t.Errorf("a key of other roots: %v", err)
		}
		s.incomplete = true
		s.wantRestore("snapshot 10")
		s.incomplete = false
		shipWith(12, s.signDirectory(func(keys []federation.Key) []federation.Key {
			return append(keys, other.Directory.Members()[0].Keys...)
		}))
		s.wantRestore("a 12")
	})
}

// TestRevokedKeyIsReplacedByASnapshot: one is shipped as soon as another key signs, and only one.
func TestRevokedKeyIsReplacedByASnapshot(t *testing.T) {
	withSite(t, func(s *site) {
		other, err := regiontest.New(regiontest.Config{Absent: []federation.Region{region}})
		must(s.t, err, other.Bus.Close())
		revoking := s.signDirectory(func(keys []federation.Key) []federation.Key {
			for i := range keys {
				keys[i].Revoked = true
			}
			return append(keys, other.Directory.Members()[0].Keys...)
		})
		s.newNode("a", 10, generation(0)).start().stop()
		for i, signing := range []*regiontest.Federation{s.fed, other, other} {
			n := s.newNode("a", 11+uint64(i), generation(0))
			n.shipper.Config.Backup.KeepAll = true
			n.shipper.Signer.Sign = signing.Regions[region].Sealer.Sign
			n.shipper.Signer.Directory = func() *federation.Directory { return revoking }
			n.start()
			<-time.After(20 * time.Second)
			n.stop()
		}
		if s.wantRestore("a 13"); len(s.glob("snapshots/*")) != 2 {
			s.t.Errorf("snapshots: %q", s.glob("snapshots/*"))
		}
	})
}

// TestExpiredKeyIsReportedAndReplaced: the status agrees with a restore, and the first valid key signs a
// new snapshot, also under a new leader.
func TestExpiredKeyIsReportedAndReplaced(t *testing.T) {
	withSite(t, func(s *site) {
		other, err := regiontest.New(regiontest.Config{Absent: []federation.Region{region}})
		must(s.t, err, other.Bus.Close())
		expiring := s.signDirectory(func(keys []federation.Key) []federation.Key {
			for i := range keys {
				keys[i].NotAfter = time.Now().Add(time.Minute)
			}
			return append(keys, other.Directory.Members()[0].Keys...)
		})
		<-time.After(time.Hour)
		lead := func(index uint64, signing *regiontest.Federation) *fakeNode {
			n := s.newNode("a", index, generation(0))
			n.shipper.Signer.Sign = signing.Regions[region].Sealer.Sign
			n.shipper.Signer.Directory = func() *federation.Directory { return expiring }
			n.shipper.Record = func(m *backup.Manifest) error { return s.Record(n.shipper.Config, m) }
			return n.start()
		}
		n := lead(10, s.fed)
		n.wantProblem("its key has expired")
		<-time.After(10 * time.Second)
		if last := backup.Last(n.shipper.Config.DataDir); last != nil {
			s.t.Errorf("a snapshot that a restore rejects counts as the last backup: %+v", last)
		}
		s.wantRefusal(backup.ErrUntrusted)
		n.stop()
		if status := lead(11, other).shipper.Status(); status.Problem != "" {
			s.t.Errorf("with a valid key: %+v", status)
		}
		s.wantRestore("snapshot 11")
	})
}

// TestScheduledVerificationFillsNoDisk: it runs beside a node, so it does not start without enough space.
func TestScheduledVerificationFillsNoDisk(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("a", 10, generation(0)).start().stop()
		if _, err := s.VerifyNewest(s.t.Context(), 1); err == nil || !strings.Contains(err.Error(), "TMPDIR") {
			s.t.Errorf("without space: %v", err)
		}
		_, err := s.VerifyNewest(s.t.Context(), 1<<30)
		must(s.t, err)
	})
}

// TestSegmentOfAnotherGenerationIsRefused: its checksum is good, but its signature names its place.
func TestSegmentOfAnotherGenerationIsRefused(t *testing.T) {
	withSite(t, func(s *site) {
		s.newNode("old", 10, generation(0)).start().advance(5).stop()
		s.newNode("new", 10, generation(1)).start().stop()
		from := s.glob("log/*")[0]
		must(s.t, os.Rename(from, from[:len(from)-1]+"1"))
		if got, err := s.restore("", 0); !errors.Is(err, backup.ErrDamaged) {
			s.t.Errorf("%q, %v", got, err)
		}
	})
}
