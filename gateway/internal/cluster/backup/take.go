package backup

// This file makes a backup.

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/scratch"
	"gongji/internal/bilingual"
)

// ErrInDataDir refuses a folder that would be lost together with the node.
var ErrInDataDir = bilingual.Errorf(
	"the folder is inside the node's data_dir, and would be lost with it: specify a folder elsewhere",
	"该目录位于节点的 data_dir 内，会随之一同丢失：请指定其他位置的目录")

// Mover copies a snapshot from a node into a new folder, or from a folder into an empty node.
type Mover func(dir string) error

// ownSnapshots is where data_dir has the snapshots. Their size decides where the temporary copy is made.
const ownSnapshots = "state/checkpoints"

// job is a backup that is being made.
type job struct {
	*Target

	node    config.Config
	m       *Manifest
	sizes   map[string]int64 // of the target's files
	before  *Manifest        // the target's newest backup, if it has one
	vouched map[string]bool  // checksums of the files that a shipped snapshot has read back
	known   map[string]File  // archives of the backup before, which the target still has
	fresh   []File           // archives that come from the node
	pace    *leader.Job      // nil outside a node
}

// yield is called after each file.
func (j *job) yield(ctx context.Context) error {
	if j.pace == nil {
		return ctx.Err()
	}
	return j.pace.Yield(ctx, 0)
}

// Take adds a backup of a node to the target, and reads back all that it has written. It returns how many files of
// archives were new. With ErrIncomplete the backup is there all the same: a lost archive must not cost the state too.
func (t *Target) Take(ctx context.Context, c config.Config, copyState Mover) (*Manifest, int, error) {
	if t.isBareSnapshot() {
		return nil, 0, bilingual.Errorf("%s is itself a snapshot: specify another folder",
			"该目录本身是一份快照：请指定其他目录", t.dir)
	}
	if t.dir != "" && IsInside(t.dir, c.DataDir) {
		return nil, 0, fmt.Errorf("%s: %w", t.dir, ErrInDataDir)
	}
	m := &Manifest{Version: manifestVersion, Region: c.Region, Node: c.NodeID, At: t.Now().UTC()}
	j := &job{Target: t, node: c, m: m}
	if err := j.readTarget(ctx); err != nil {
		return nil, 0, err
	}
	// The copy is plaintext, so it must not be made in the target.
	err := scratch.Space(c.DataDir).UseForCopy(filepath.Join(c.DataDir, ownSnapshots), func(work string) error {
		if failed := j.collectFiles(ctx, work, copyState); failed != nil {
			return failed
		}
		return j.storeFiles(ctx, work)
	})
	if err != nil {
		return nil, 0, err
	}
	j.applyOwnDeletion(ctx)
	if _, err = t.sampleFiles(ctx, m.keysOf(m.Archives), ""); err != nil { // the older ones were not read back
		return nil, 0, fmt.Errorf("%w: %w", errNotRestorable, err)
	}
	return m, len(j.fresh), m.checkComplete()
}

// IsInside reports whether a folder is another one or below it. Neither needs to exist. It follows symbolic links.
func IsInside(dir, outer string) bool {
	dir, err := filepath.Abs(dir)
	want, missing := os.Stat(outer)
	if missing != nil {
		outer, _ = filepath.Abs(outer) // it fails only together with the call above
		return err == nil && strings.HasPrefix(dir+string(filepath.Separator), outer+string(filepath.Separator))
	}
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if resolved, failed := filepath.EvalSymlinks(dir); failed == nil {
			dir = resolved
		}
		if info, failed := os.Stat(dir); failed == nil && os.SameFile(info, want) {
			return true
		}
	}
	return false
}

// Record tells the node of a backup, for its status and metrics.
func (t *Target) Record(c config.Config, m *Manifest) error {
	return writeNote(c.DataDir, backupNote, admin.Backup{At: m.At, StateAt: m.StateAt, Target: t.address})
}

// readTarget learns which archives need not be read again.
func (j *job) readTarget(ctx context.Context) error {
	var err error
	if j.sizes, err = j.listBackupFiles(ctx); err != nil {
		return err
	}
	all, unread, err := j.readManifests(ctx, j.sizes)
	if err != nil {
		return err
	}
	isLocked := func(u unreadable) bool { return errors.Is(u.cause, ErrLocked) }
	if i := slices.IndexFunc(unread, isLocked); i >= 0 && j.m.Version == manifestVersion &&
		!slices.ContainsFunc(all, func(m *Manifest) bool { return m.Encrypted }) { // The leader must continue instead.
		return bilingual.Errorf("%w\nIf that data key was destroyed, back up to a new folder",
			"如果该数据密钥已销毁，请备份到新的目录", unread[i].cause)
	}
	if j.m.warnUnreadable(unread); len(all) == 0 {
		return j.checkOwnerKnown(ctx, unread)
	}
	if j.before = all[0]; j.before.Region != j.m.Region {
		return fmt.Errorf("%s: %s: %w", j.address, j.before.Region, ErrOtherRegion)
	}
	j.known = filesByName(slices.DeleteFunc(j.before.Archives, func(f File) bool { return !j.isStored(f) }))
	j.vouched = map[string]bool{}
	for _, m := range all {
		for _, f := range m.State {
			j.vouched[f.SHA256] = j.vouched[f.SHA256] || m.Version == shippedVersion && m.Encrypted == j.store.encrypts()
		}
	}
	return nil
}

// checkOwnerKnown rejects a target in which only cold or locked manifests can tell whose backups it has.
func (j *job) checkOwnerKnown(ctx context.Context, unread []unreadable) error {
	i := slices.IndexFunc(unread, func(u unreadable) bool { return !errors.Is(u.cause, ErrDamaged) })
	if i < 0 {
		return nil
	}
	if all, err := j.listGenerations(ctx); err != nil || len(all) > 0 {
		return err
	}
	return unread[i].cause
}

func (j *job) isStored(f File) bool {
	size, ok := j.sizes[j.m.keyOf(f)]
	return ok && size == f.Size
}

// collectFiles copies the state into the folder work, and fills the manifest.
func (j *job) collectFiles(ctx context.Context, work string, copyState Mover) error {
	proof := readNote[freshness](j.node.DataDir, snapshotNote) // first: the copy is then at least as new
	state := filepath.Join(work, stateFolder)
	if err := copyState(state); err != nil {
		return err
	}
	err := j.viewState(state, func(s consensus.Snapshot) error {
		return errors.Join(j.followState(s), j.collectArchives(ctx, s))
	})
	if err == nil {
		err = j.claimFor(ctx)
	}
	if err == nil {
		err = j.checkNotDiverged(ctx, j.m.Generation)
	}
	if err != nil {
		return err
	}
	if proof != nil && proof.Index <= j.m.Index && proof.At.After(j.m.StateAt) && !proof.At.After(j.Now()) {
		j.m.StateAt = proof.At
	}
	j.m.Name = newName(j.m.StateAt, j.m.At)
	j.m.State, err = describeState(state)
	return err
}

// followState lets a snapshot decide whether it is encrypted, and under which keys. A command sees no other state.
func (j *job) followState(s consensus.Snapshot) error {
	v := ledger.View{View: access.View{State: s.State}}
	format, errFormat := v.Format()
	keys, errKeys := v.Keys()
	gone, errGone := v.Destructions()
	j.store.copied.Store(&ledger.InForce{Format: format, Keys: keys, Destructions: gone})
	return errors.Join(errFormat, errKeys, errGone)
}

// beginStoring is called after the claim of the target.
func (j *job) beginStoring(ctx context.Context) error {
	j.m.Encrypted = j.store.encrypts()
	return j.store.keepKeys(ctx)
}

// describeState reads the files of the snapshot in a folder.
func describeState(dir string) ([]File, error) {
	var state []File
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		f, err := describeFile(path.Join(stateFolder, name), filepath.Join(dir, name), nil)
		state = append(state, f)
		return err
	})
	return state, err
}

// collectArchives fills the manifest with what a snapshot says of itself, and with its archives.
func (j *job) collectArchives(ctx context.Context, s consensus.Snapshot) error {
	entries, err := os.ReadDir(ArchiveDir(j.node, archive.KindAudit))
	if ignoreMissing(err) != nil {
		return explainDisk(archive.KindAudit, err)
	}
	if j.m.deletion, err = j.findOwnDeletion(ctx, s); err != nil {
		return err
	}
	if err = j.forgetCorrupted(ctx); err != nil {
		return err
	}
	names := slices.Collect(maps.Keys(j.known))
	for _, e := range entries {
		names = append(names, path.Join(archive.KindAudit, e.Name()))
	}
	err = j.m.inspectState(s, names, func(name, digest string) (archive.Identity, bool) {
		if j.yield(ctx) != nil || archive.IsDeleted(name, j.m.deletion.Marks()) {
			return archive.Identity{}, false
		}
		return j.addArchive(name, digest)
	})
	return errors.Join(err, ctx.Err())
}

// addArchive adds an archive to the manifest, if the target or the node has it undamaged.
func (j *job) addArchive(name, digest string) (archive.Identity, bool) {
	f, ok := j.known[name]
	if !ok || !f.hasDigest(digest) {
		var err error
		if f, err = describeFile(name, archivePath(j.node, name), j.Hash); err != nil || !f.hasDigest(digest) {
			return archive.Identity{}, false
		}
		j.fresh = append(j.fresh, f)
	}
	j.m.Archives = append(j.m.Archives, f)
	for _, beside := range archive.Companions(name) {
		j.addCompanion(beside, f.Identity)
	}
	return f.Identity, true
}

func (j *job) addCompanion(name string, of archive.Identity) {
	f, ok := j.known[name]
	if !ok || f.Identity != of {
		var err error
		if f, err = describeFile(name, archivePath(j.node, name), nil); err != nil {
			return // a restored node makes it again
		}
		f.Identity = of
		j.fresh = append(j.fresh, f)
	}
	j.m.Archives = append(j.m.Archives, f)
}

func (f File) hasDigest(digest string) bool { return digest == "" || f.Digest == digest }

// describeFile reads a file on this machine. With a hash it checks it as an archive, in the same pass: so the checksum
// is that of the bytes that were found good.
func describeFile(name, source string, h federation.Hash) (File, error) {
	f := File{Name: name}
	in, err := os.Open(filepath.Clean(source))
	if err != nil {
		return f, err
	}
	sum := sha256.New()
	if h != nil {
		f.Identity, err = archive.Identify(name, io.TeeReader(in, sum), h)
	} else {
		_, err = io.Copy(sum, in)
	}
	if err == nil {
		f.Size, err = in.Seek(0, io.SeekCurrent)
	}
	f.SHA256 = hex.EncodeToString(sum.Sum(nil))
	return f, errors.Join(err, in.Close())
}

func (j *job) storeFiles(ctx context.Context, work string) error {
	if err := j.beginStoring(ctx); err != nil {
		return err
	}
	if err := j.storeArchives(ctx); err != nil {
		return err
	}
	for _, f := range j.m.State {
		if err := j.storeFile(ctx, f, openLater(filepath.Join(work, f.Name))); err != nil {
			return err
		}
	}
	return j.storeManifest(ctx)
}

// storeArchives also encrypts the files that the target has only in plaintext.
func (j *job) storeArchives(ctx context.Context) error {
	for _, f := range j.fresh {
		if err := errors.Join(j.storeFile(ctx, f, openLater(archivePath(j.node, f.Name))), j.yield(ctx)); err != nil {
			return err
		}
	}
	return j.encryptShared(ctx)
}

func openLater(name string) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) { return os.Open(filepath.Clean(name)) }
}

func (j *job) storeManifest(ctx context.Context) error {
	body, err := json.Marshal(j.m)
	if err != nil {
		return err
	}
	text := wrapManifest(body)
	err = j.putBytes(ctx, manifestKey(j.m.Name), text)
	if err == nil {
		_, err = j.ReadManifest(ctx, j.m.Name)
	}
	return err
}

// storeFile stores a file, unless a backup that broke off has done so, and reads it back.
func (j *job) storeFile(ctx context.Context, f File, open func() (io.ReadCloser, error)) error {
	if j.isStored(f) && j.fetchFile(ctx, j.m, f, io.Discard) == nil {
		return nil
	}
	in, err := open()
	if err != nil {
		return err
	}
	err = j.store.putFile(ctx, j.m.keyOf(f), io.LimitReader(in, f.Size), f.Size)
	if err = errors.Join(err, in.Close()); err != nil {
		return err
	}
	return j.fetchFile(ctx, j.m, f, io.Discard)
}
