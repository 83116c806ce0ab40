package backup_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gongji/crypto"
	"gongji/crypto/cryptotest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// regionKeys are the data keys of a site, and its format.
type regionKeys struct {
	ring    *keyfile.Ring
	suite   crypto.Suite
	inForce atomic.Pointer[ledger.InForce]
}

// useKeys gives a site one data key, and the format before the encryption.
func (s *site) useKeys(options ...keyfile.Option) *regionKeys {
	k := &regionKeys{ring: keyfile.NewMemory(emm.New(), options...), suite: emm.New()}
	k.inForce.Store(&ledger.InForce{Format: ledger.FormatBills})
	k.rotate(s.t)
	s.UseKeys(k.of(k.ring))
	return k
}

func (k *regionKeys) of(ring crypto.KeyKeeper) backup.Keys {
	return backup.Keys{
		Region: string(region), Suite: k.suite, InForce: func() ledger.InForce { return *k.inForce.Load() },
		WithRing: func(work func(crypto.KeyKeeper) error) error { return work(ring) },
	}
}

func (k *regionKeys) upgrade() *regionKeys {
	in := *k.inForce.Load()
	in.Format = ledger.FormatResults
	k.inForce.Store(&in)
	return k
}

// rotate returns the former data key.
func (k *regionKeys) rotate(t *testing.T) string {
	in := *k.inForce.Load()
	id, err := k.ring.Generate(crypto.UseData)
	must(t, err)
	id, in.Keys.Data = in.Keys.Data, id
	k.inForce.Store(&in)
	return id
}

// copyRing is a key backup that is restored on another machine.
func (k *regionKeys) copyRing(t *testing.T, options ...keyfile.Option) *keyfile.Ring {
	ring := keyfile.NewMemory(emm.New(), options...)
	way, err := keyfile.RawKEK(make([]byte, keyfile.KEKSize))
	for _, key := range k.ring.Infos() {
		file, unread := k.ring.Export(key.ID, way)
		_, failed := ring.Restore(file, way)
		must(t, err, unread, failed)
	}
	return ring
}

// reopen returns a folder as another process sees it.
func (s *site) reopen(dir string, keys backup.Keys) *site {
	target, err := backup.Open(dir, "", s.Deps)
	must(s.t, err)
	target.UseKeys(keys)
	return &site{Target: target, t: s.t, dir: dir, fed: s.fed}
}

// listPlaintext returns the files outside the encrypted folder that may have data.
func (s *site) listPlaintext() []string {
	return slices.Concat(s.glob("snapshots/*"), s.glob("tables/*"), s.glob("log/*/*/*"), s.glob("*/state/*"),
		s.glob("archives/*/*"))
}

// TestPlaintextExpiresWhenTheStatusSays: until then, every kept backup restores.
func TestPlaintextExpiresWhenTheStatusSays(t *testing.T) {
	withSite(t, func(s *site) {
		k, n := s.useKeys(), s.newNode("a", 10, generation(0))
		n.shipper.Config.Backup.KeepDays, n.shipper.Config.Backup.KeepMonths = 2, 2
		passDays := func(days int) {
			s.ahead.Add(int64(time.Duration(days) * 24 * time.Hour))
			n.change(func() { n.state.Stamp = s.Now() })
			n.advance(1).advance(1)
			names, err := s.List(s.t.Context())
			for _, name := range names {
				_, failed := s.reopen(s.dir, k.of(k.ring)).restore(name, backup.ParseName(name).Index)
				must(s.t, err, failed)
			}
		}
		n.start()
		passDays(31) // The virtual time began on January 1.
		if status := n.shipper.Status(); status.Plaintext != nil || len(s.glob("encrypted")) > 0 {
			s.t.Fatalf("the encryption has begun before its format: %+v", status)
		}
		k.upgrade()
		for _, days := range []int{0, 1, 27} {
			passDays(days)
			if found := n.shipper.Status().Plaintext; found == nil || found.Until.Format(time.DateOnly) != "2000-03-01" {
				s.t.Fatalf("on %v, the status says %+v", s.Now(), found)
			}
		}
		passDays(1)
		if status, left := n.shipper.Status(), s.listPlaintext(); status.Plaintext != nil || len(left) > 0 {
			s.t.Errorf("on %v, %q remain: %+v", s.Now(), left, status)
		}
	})
}

// TestPlaintextThatNeverExpiresHasNoDate: the leader does not remove a manual backup.
func TestPlaintextThatNeverExpiresHasNoDate(t *testing.T) {
	withSite(t, func(s *site) {
		k, n := s.useKeys(), s.newNode("a", 10, generation(0))
		_, err := n.take(true)
		k.upgrade()
		if found := n.start().advance(1).shipper.Status().Plaintext; found == nil || !found.Until.IsZero() {
			s.t.Errorf("the status says %+v", found)
		}
		_, failed := n.take(true)
		must(s.t, err, failed)
		<-time.After(6 * time.Minute)
		if found, left := n.shipper.Status().Plaintext, s.listPlaintext(); found != nil || len(left) > 0 {
			s.t.Errorf("after a manual backup has replaced it, %q remain: %+v", left, found)
		}
	})
}

// TestPlaintextArchiveIsRemovedOnlyWithAVerifiedCopy: an offloaded archive exists only in the stores.
func TestPlaintextArchiveIsRemovedOnlyWithAVerifiedCopy(t *testing.T) {
	withSite(t, func(s *site) {
		k, ctx := s.useKeys().upgrade(), s.t.Context()
		name := func(no int) string {
			return fmt.Sprintf("archives/payments/%d.%.16s", no, fmt.Sprintf("%x", sha256.Sum256([]byte("x"))))
		}
		const corrupted = "archives/payments/0.0000000000000000"
		for _, key := range []string{corrupted, name(1), name(2), "encrypted/" + name(2), name(3) + ".1.part"} {
			must(s.t, makeFile(filepath.Join(s.dir, key)))
		}
		err := s.RemovePlaintext(ctx, generation(0))
		if left := s.listPlaintext(); !errors.Is(err, backup.ErrDamaged) || !slices.Equal(left, s.glob(corrupted)) {
			s.t.Errorf("%q remain: %v", left, err)
		}
		for _, archive := range []string{"payments/1", "payments/2"} {
			var got bytes.Buffer
			err = s.reopen(s.dir, k.of(k.ring)).FetchArchive(ctx, archive, func(write func(io.Writer) error) error {
				return write(&got)
			})
			if got.String() != "x" {
				s.t.Errorf("%s has %q: %v", archive, &got, err)
			}
		}
	})
}

// TestAnyCopyOfTheKeysOpensTheBackup: two nodes have each created a backup key. The copy from before the
// upgrade opens both, and so does a ring whose older data key is destroyed.
func TestAnyCopyOfTheKeysOpensTheBackup(t *testing.T) {
	t.Parallel()
	for name, options := range map[string][]keyfile.Option{
		"files": nil, "device": {keyfile.WithDevice(cryptotest.NewDevice(emm.New(), "one"))},
	} {
		t.Run(name, func(t *testing.T) {
			withSite(t, func(s *site) {
				k := s.useKeys(options...)
				before, folder := k.copyRing(s.t, options...), filepath.Join(s.dir, "encrypted/keys")
				k.upgrade()
				s.newNode("a", 10, generation(0)).start().advance(2).stop()
				must(s.t, os.Rename(folder, folder+".unseen"))
				rival := s.reopen(s.dir, k.of(k.ring)).newNode("a", 12, generation(0))
				must(s.t, rival.shipper.KeepKeys(s.t.Context()), os.CopyFS(folder, os.DirFS(folder+".unseen")))
				rival.start().advance(2).stop()

				old := k.rotate(s.t)
				must(s.t, s.reopen(s.dir, k.of(k.ring)).newNode("a", 14, generation(0)).shipper.KeepKeys(s.t.Context()))
				must(s.t, k.ring.Destroy(old, crypto.Order{Who: "test", Reason: "rotated"}))
				s.reopen(s.dir, k.of(before)).wantRestore("a 14")
				s.reopen(s.dir, k.of(k.ring)).wantRestore("a 14")
				if files := s.glob("encrypted/keys/*"); len(files) != 8 || len(s.listPlaintext()) > 0 {
					s.t.Errorf("the target has %q and %q", files, s.listPlaintext())
				}
			})
		})
	}
}

// TestOtherKeysNeverRestoreAnOlderBackupSilently: the target still has a plaintext one. A leader whose keys open
// nothing continues with a new backup key.
func TestOtherKeysNeverRestoreAnOlderBackupSilently(t *testing.T) {
	withSite(t, func(s *site) {
		k, n := s.useKeys(), s.newNode("a", 10, generation(0)).start().advance(1)
		k.upgrade()
		n.advance(1).advance(1).stop()
		other := s.reopen(s.dir, backup.Keys{})
		if _, err := other.Probe(s.t.Context(), "310000", false); !errors.Is(err, backup.ErrOtherRegion) {
			s.t.Errorf("another region's check: %v", err)
		}
		for range 2 {
			if _, err := other.restore("", 0); !errors.Is(err, backup.ErrLocked) {
				s.t.Errorf("without the keys: %v", err)
			}
			k = other.useKeys().upgrade()
		}
		other.newNode("a", 20, generation(0)).start().advance(1).stop()
		s.reopen(s.dir, k.of(k.ring)).wantRestore("a 21")
	})
}

// TestNothingIsEncryptedWithoutAStoredKey: nor is anything written in plaintext. The leader also replaces a
// wrapped key that is lost or corrupted later.
func TestNothingIsEncryptedWithoutAStoredKey(t *testing.T) {
	withSite(t, func(s *site) {
		k, n, folder := s.useKeys().upgrade(), s.newNode("a", 10, generation(0)), s.dir+"/encrypted/keys"
		must(s.t, makeFile(folder))
		n.start().advance(1).wantProblem("encrypted/keys")
		if err := n.shipper.KeepKeys(s.t.Context()); err == nil || len(s.glob("encrypted/*")) != 1 {
			s.t.Errorf("the target has %q: %v", s.glob("encrypted/*"), err)
		}
		for _, change := range []func() error{
			func() error { return os.Remove(folder) },
			func() error { return os.RemoveAll(folder) },
			func() error { return errors.Join(lists.Map(s.glob("encrypted/keys/*"), makeFile)...) },
		} {
			must(s.t, change())
			<-time.After(6 * time.Minute)
			s.reopen(s.dir, k.of(k.ring)).wantRestore(fmt.Sprint("a ", n.advance(1).readState().Index))
		}
		if left := s.listPlaintext(); len(left) > 0 {
			s.t.Errorf("%q are plaintext", left)
		}
	})
}

// TestStolenKeyDoesNotOpenANewTarget: a node could not destroy it yet.
func TestStolenKeyDoesNotOpenANewTarget(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys().upgrade()
		stolen, id := k.copyRing(s.t), k.rotate(s.t)
		k.inForce.Load().Destructions = map[string]*ledger.KeyDestruction{id: {ID: id}}
		s.newNode("a", 10, generation(0)).start().stop()
		if _, err := s.reopen(s.dir, k.of(stolen)).restore("", 0); !errors.Is(err, backup.ErrLocked) {
			s.t.Errorf("with the stolen key: %v", err)
		}
		if _, err := s.reopen(s.t.TempDir(), k.of(stolen)).newNode("a", 10, generation(0)).take(true); err == nil {
			s.t.Error("a ring without the active key has made a backup")
		}
	})
}

// watchedSuite calls a function before each file is encrypted or decrypted.
type watchedSuite struct {
	crypto.Suite

	watch func()
}

func (w watchedSuite) AEAD(key []byte) (crypto.AEAD, error) {
	w.watch()
	return w.Suite.AEAD(key)
}

// TestLeaderDiesDuringTheFirstEncryptedSnapshot: the target is copied at each step, as a killed leader
// would leave it. Each copy restores, and the next leader finishes the work.
func TestLeaderDiesDuringTheFirstEncryptedSnapshot(t *testing.T) {
	withSite(t, func(s *site) {
		k := s.useKeys()
		s.newNode("a", 10, generation(0)).start().advance(2).stop()
		var mu sync.Mutex
		left := map[string]string{} // by the names of their files
		watched := k.upgrade().of(k.ring)
		watched.Suite = watchedSuite{k.suite, func() {
			mu.Lock()
			defer mu.Unlock()
			if files := strings.Join(s.glob("encrypted/*/*"), " "); left[files] == "" {
				left[files] = s.t.TempDir()
				if err := os.CopyFS(left[files], os.DirFS(s.dir)); err != nil {
					s.t.Error(err)
				}
			}
		}}
		s.reopen(s.dir, watched).newNode("a", 12, generation(0)).start().stop()
		if len(left) < 5 {
			s.t.Fatalf("only %d steps were seen", len(left))
		}
		for _, dir := range left {
			next := s.reopen(dir, k.of(k.ring))
			if got, err := next.restore("", 0); !strings.HasSuffix(got, " 12") {
				s.t.Errorf("a restore reaches %q: %v", got, err)
			}
			next.newNode("a", 13, generation(0)).start().advance(1).stop()
			for _, folder := range []string{"snapshots", "tables", "log"} {
				must(s.t, os.RemoveAll(filepath.Join(dir, folder)))
			}
			s.reopen(dir, k.of(k.ring)).wantRestore("a 14")
		}
	})
}
