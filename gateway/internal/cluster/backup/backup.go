// Package backup creates, verifies and restores the backups of one region. Backups are stored in a target, which is a
// folder or a prefix in an S3-compatible store:
//
//	NAME/state/…               a snapshot that gateway backup copied
//	NAME/backup.json           the manifest of that backup, with checksums (written last, deleted first)
//	snapshots/NAME.json        the manifest of a snapshot that the leader uploaded
//	tables/SUM                 the files of uploaded snapshots, named by checksum
//	log/GENERATION/…           signed segments of the Raft log
//	directories/VERSION.json   the federation's newest directories, which list the signing keys
//	generations/NUMBER-ID      the history that the target belongs to, and its generations (never deleted)
//	generations/NUMBER.…       the results of comparing a leader's log with the target (see continuity.go)
//	archives/KIND/FILE.SUM     payment, evidence and audit archives (shared by all backups)
//	deletions/TIME.json        the signed orders by which archives were deleted (never deleted)
//	kits/GENERATION-INDEX      the region's configuration and keys, encrypted to its recovery keys
//	checkpoints/DAY-gN.json    a signed checkpoint of the audit log for each day (never deleted)
//	encrypted/keys/…           the backup key, wrapped under each data key (never deleted)
//
// All but generations, kits and checkpoints is encrypted, and lies below the folder encrypted (see encrypt.go).
// With this layout a backup is either complete or absent, and several nodes can write to one target without a lock.
// take.go creates a backup, restore.go verifies and restores one, and thin.go deletes old ones. ship.go,
// health.go and snapshots.go run inside the node.
package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/config"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/scratch"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
	"gongji/internal/servercert"
)

// Errors of backups.
var (
	ErrNone = bilingual.Errorf("no such backup: see gateway backup list", "没有该备份：请查看 gateway backup list")

	ErrDamaged = bilingual.Errorf(
		"a backup file is missing or corrupted: move it away and back up again, or use another backup (--name)",
		"备份文件缺失或损坏：请移走该文件后重新备份，或改用其他备份（--name）")

	ErrIncomplete = bilingual.Errorf("the backup is missing archives that its state requires: copy intact ones from "+
		"another node and back up again, or run gateway restore --incomplete to restore without them",
		"备份缺少状态所需的归档：请从其他节点复制完好的归档后重新备份；gateway restore --incomplete 可在缺少归档时恢复")

	ErrOtherRegion = bilingual.Errorf("these backups belong to another region: give each region its own target",
		"此处是其他统筹区的备份：请为每个统筹区使用单独的位置")
)

const (
	manifestName    = "backup.json"
	manifestVersion = 1
	manifestMax     = 256 << 20 // bytes: about a million files
	filesMax        = 1 << 22   // in a target: their names are held in memory
	missingShown    = 10        // names in an error
	nameTime        = "20060102T150405.000Z"
	stateFolder     = "state"
	archivesFolder  = "archives"

	shippedVersion    = 2 // of the manifest of a snapshot that the leader shipped
	snapshotsFolder   = "snapshots"
	tablesFolder      = "tables"
	logFolder         = "log"
	generationsFolder = "generations"
	directoriesFolder = "directories"
	directoriesKept   = 4 // the newest lists all revoked signing keys; the others are spares
	warningsMax       = 16
)

// namePattern matches what newName makes; its group is the time of the making.
var namePattern = regexp.MustCompile(`^\d{8}T\d{6}\.\d{3}Z-([0-9a-f]{11})[A-Z2-7]{4}$`)

// newName names a backup for people. The order of backups does not depend on it: see compareBackups.
func newName(stateAt, at time.Time) string {
	return fmt.Sprintf("%s-%011x%s", stateAt.UTC().Format(nameTime), at.UnixMilli(), rand.Text()[:4])
}

// Manifest says what a backup holds.
type Manifest struct {
	Version  int       `json:"version"`
	Name     string    `json:"name"`
	Region   string    `json:"region"`
	Node     string    `json:"node"`
	At       time.Time `json:"at"`
	StateAt  time.Time `json:"state_at"` // it has all that the region did before this time
	Index    uint64    `json:"index"`    // of the last entry in the state
	State    []File    `json:"state"`
	Archives []File    `json:"archives"`
	Missing  []string  `json:"missing,omitempty"` // archives that the state needs and nobody had

	History    string `json:"history,omitempty"` // empty for a state of the first two releases
	Generation uint64 `json:"generation,omitempty"`
	Encrypted  bool   `json:"encrypted,omitempty"` // Each of its files has an encrypted copy.

	// For the next leader, in a shipped snapshot: the sum of the entry at Index, and the ended keys that have signed
	// neither the snapshot nor the log after it.
	EntrySum string   `json:"entry_sum,omitempty"`
	Revoked  []string `json:"revoked,omitempty"`

	// Warnings are what Take, Verify, Restore and the log have found and accepted.
	Warnings []string `json:"-"`

	// What the state itself says, and the directories that its signatures are checked with.
	history     ledger.History
	stamp       time.Time
	directories []*federation.Directory
	deletion    *archive.DeletionOrder // an order that may be newer than the state, or nil
}

// Stamp returns the time of the last command in the state. It is known after Verify or Restore.
func (m *Manifest) Stamp() time.Time { return m.stamp }

func (m *Manifest) warn(text string) {
	if len(m.Warnings) < warningsMax && !slices.Contains(m.Warnings, text) {
		m.Warnings = append(m.Warnings, text)
	}
}

// compareBackups orders backups by generation and index, the oldest first. A wrong clock must not decide what is
// restored or removed. Names only order copies of the same state.
func compareBackups(a, b *Manifest) int {
	return cmp.Or(cmp.Compare(a.Generation, b.Generation), cmp.Compare(min(len(a.History), 1), min(len(b.History), 1)),
		cmp.Compare(a.Index, b.Index), strings.Compare(a.Name, b.Name))
}

func manifestKey(name string) string {
	if shippedPattern.MatchString(name) {
		return path.Join(snapshotsFolder, name+".json")
	}
	return path.Join(name, manifestName)
}

// File is one file of a backup.
type File struct {
	archive.Identity

	Name   string `json:"name"` // begins with state/, evidence/ or audit/
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

// manifestFile is the content of backup.json.
type manifestFile struct {
	SHA256 string          `json:"sha256"`
	Backup json.RawMessage `json:"backup"`
}

func wrapManifest(body []byte) []byte {
	return fmt.Appendf(nil, `{"sha256":"%x","backup":%s}`+"\n", sha256.Sum256(body), body)
}

// keyOf returns where a file stands in the target.
func (m *Manifest) keyOf(f File) string {
	switch {
	case !strings.HasPrefix(f.Name, stateFolder+"/"):
		return fmt.Sprintf("%s/%s.%.16s", archivesFolder, f.Name, f.SHA256)
	case m.Version == shippedVersion:
		return path.Join(tablesFolder, f.SHA256)
	}
	return path.Join(m.Name, f.Name)
}

// fileNamePattern keeps the names in a manifest from leading out of their folders.
var fileNamePattern = regexp.MustCompile(`^(state|state/db|evidence|audit|payments)/\w[\w.-]*$`)

func (m *Manifest) hasPlainNames() bool {
	for i, f := range slices.Concat(m.State, m.Archives) {
		_, err := hex.DecodeString(f.SHA256)
		isState := strings.HasPrefix(f.Name, stateFolder+"/")
		if err != nil || !fileNamePattern.MatchString(f.Name) || isState != (i < len(m.State)) {
			return false
		}
	}
	return true
}

// checkComplete returns ErrIncomplete if archives are missing.
func (m *Manifest) checkComplete() error {
	if len(m.Missing) == 0 {
		return nil
	}
	shown := strings.Join(m.Missing[:min(len(m.Missing), missingShown)], ", ")
	return fmt.Errorf("%s: %d missing or corrupted: %s: %w", m.Name, len(m.Missing), shown, ErrIncomplete)
}

// store holds files under keys with slashes.
type store interface {
	// listFiles returns the sizes of all files with from <= key < until for whose keys isOurs holds.
	listFiles(ctx context.Context, from, until string) (map[string]int64, error)
	// putFile stores a file durably, whole or not at all.
	putFile(ctx context.Context, key string, in io.Reader, size int64) error
	// getFile writes at most limit bytes of a file. Errors: fs.ErrNotExist and ErrCold, among others.
	getFile(ctx context.Context, key string, out io.Writer, limit int64) error
	removeFile(ctx context.Context, key string) error
	// keepsVersions reports whether removeFile only hides a file. The file at key must exist.
	keepsVersions(ctx context.Context, key string) (bool, error)
	// listVersions is listFiles, but includes hidden files. It may need a permission that the other methods do not.
	listVersions(ctx context.Context, from, until string) (map[string]int64, error)
}

func isOurs(key string) bool {
	top, _, _ := strings.Cut(strings.TrimPrefix(key, encryptedPrefix), "/")
	return namePattern.MatchString(top) || strings.HasPrefix(key, wrappedFolder) || slices.Contains([]string{
		archivesFolder, snapshotsFolder, tablesFolder, logFolder, generationsFolder, directoriesFolder, deletionsFolder,
		kitsFolder, checkpointsFolder, encryptedFolder,
	}, top)
}

// pastSlash is the character after the slash: a folder's name with it sorts right after the folder's files.
const pastSlash = "0"

func (t *Target) listFolder(ctx context.Context, name string) (map[string]int64, error) {
	return t.store.listFiles(ctx, name+"/", name+pastSlash)
}

func (t *Target) putBytes(ctx context.Context, key string, content []byte) error {
	return t.store.putFile(ctx, key, bytes.NewReader(content), int64(len(content)))
}

// listBackupFiles leaves out the log, which has by far the most files.
func (t *Target) listBackupFiles(ctx context.Context) (map[string]int64, error) {
	return listOutsideLog(ctx, t.store.listFiles)
}

func listOutsideLog(ctx context.Context, list lister) (map[string]int64, error) {
	sizes, err := list(ctx, "", logFolder+"/")
	if err != nil {
		return nil, err
	}
	rest, err := list(ctx, logFolder+pastSlash, checkPrefix)
	maps.Copy(sizes, rest)
	return sizes, err
}

var errTooMany = bilingual.Errorf("the backup target has too many files: use a new target",
	"备份位置的文件过多：请改用新的位置")

// Deps are what a Target works with.
type Deps struct {
	// View checks the snapshot in a folder and shows its state, last index and last stamp.
	View func(dir string, view func(consensus.Reader, uint64, time.Time) error) error
	Hash federation.Hash // of the archives
	Now  func() time.Time
	// Trust is for Verify and Restore. If it is nil they check no signature, and warn. Take needs it only
	// for a deletion order that is newer than the snapshot.
	Trust *Trust
	// Files is optional. With it, the settings of an S3 store are read again when they change.
	Files *textfile.Watch
	// Certificates is optional. It learns when the certificate of an S3 store expires.
	Certificates *servercert.List
	// Scratch is optional. Verify and Restore download the state there.
	Scratch scratch.Space
}

// Target is where the backups of a region stand.
type Target struct {
	Deps

	Anchor *Anchor // is set in a node; without it, an empty target is always claimed

	address  string
	dir      string // empty for S3
	raw      store  // without the encryption
	store    *encryptedStore
	detached chan struct{} // one for each call of callDetached that has not ended
}

// Open returns the target at a folder, or at s3://bucket/prefix with the settings in s3File. It connects to nothing.
// Encrypted backups need UseKeys.
func Open(address, s3File string, d Deps) (*Target, error) {
	t := &Target{Deps: d, address: address, detached: make(chan struct{}, detachedMax)}
	if !strings.Contains(address, "://") && s3File == "" {
		t.dir, t.raw = address, folder(address)
	} else {
		var err error
		if t.raw, err = openBucket(address, s3File, d); err != nil {
			return nil, err
		}
	}
	t.UseKeys(Keys{})
	return t, nil
}

// List returns the names of the backups, the newest first, and then those whose manifest cannot be read.
func (t *Target) List(ctx context.Context) ([]string, error) {
	sizes, err := t.listBackupFiles(ctx)
	if err != nil {
		return nil, err
	}
	all, unread, err := t.readManifests(ctx, sizes)
	names := make([]string, 0, len(all))
	for _, m := range all {
		names = append(names, m.Name)
	}
	for _, u := range unread {
		names = append(names, u.Name)
	}
	return names, err
}

// backupNames returns the names of backups in descending order. Those of shipped snapshots come first.
func backupNames(sizes map[string]int64) []string {
	var names []string
	for key := range sizes {
		name := strings.TrimSuffix(strings.TrimPrefix(key, snapshotsFolder+"/"), "/"+manifestName)
		name = strings.TrimSuffix(name, ".json")
		if key == manifestKey(name) && (namePattern.MatchString(name) || shippedPattern.MatchString(name)) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	slices.Reverse(names)
	return names
}

// unreadable is a backup whose manifest is corrupted, locked or cold. Its Manifest has only what the name says.
type unreadable struct {
	*Manifest

	cause error
}

// isUnreadable reports whether an error is a lasting fault of one file, and not of the store.
func isUnreadable(err error) bool {
	return errors.Is(err, ErrDamaged) || errors.Is(err, ErrCold) || errors.Is(err, ErrLocked)
}

// ParseName returns as much of a manifest as a name from List says.
func ParseName(name string) *Manifest {
	if m := parseShippedName(name); m != nil {
		m.StateAt = m.At
		return m
	}
	stamp, _, _ := strings.Cut(name, "-")
	stateAt, _ := time.Parse(nameTime, stamp) // an impossible date counts as the oldest
	return &Manifest{Version: manifestVersion, Name: name, StateAt: stateAt}
}

// readManifests returns the backups among some files, the newest first, and those that cannot be read.
func (t *Target) readManifests(ctx context.Context, sizes map[string]int64) ([]*Manifest, []unreadable, error) {
	var (
		all    []*Manifest
		unread []unreadable
	)
	for _, name := range backupNames(sizes) {
		switch m, err := t.ReadManifest(ctx, name); {
		case err == nil:
			all = append(all, m)
		case isUnreadable(err):
			unread = append(unread, unreadable{ParseName(name), err})
		case !errors.Is(err, fs.ErrNotExist): // another node may be thinning
			return nil, nil, err
		}
	}
	slices.SortFunc(all, func(a, b *Manifest) int { return compareBackups(b, a) })
	return all, unread, nil
}

// ReadManifest reads the manifest of a backup that List has named. Errors: ErrDamaged, ErrCold, ErrLocked, the store's.
func (t *Target) ReadManifest(ctx context.Context, name string) (*Manifest, error) {
	key := manifestKey(name)
	var text bytes.Buffer
	if err := t.store.getFile(ctx, key, &text, manifestMax); err != nil {
		return nil, err
	}
	var file manifestFile
	m := new(Manifest)
	if json.Unmarshal(text.Bytes(), &file) != nil || !bytes.Equal(wrapManifest(file.Backup), text.Bytes()) ||
		json.Unmarshal(file.Backup, m) != nil {
		return nil, fmt.Errorf("%s: %w", key, ErrDamaged)
	}
	if m.Version != manifestVersion && m.Version != shippedVersion {
		return nil, bilingual.Errorf("%s was written by a later version of the gateway: use that version",
			"备份由更新的版本生成：请使用该版本", key)
	}
	if m.Name != name || !m.hasPlainNames() {
		return nil, fmt.Errorf("%s: %w", key, ErrDamaged)
	}
	return m, nil
}

// ArchiveDir returns a node's folder for a kind of archives.
func ArchiveDir(c config.Config, kind string) string {
	own := map[string]string{
		archive.KindEvidence: c.Evidence.ArchiveDir, archive.KindAudit: c.Audit.ArchiveDir,
		archive.KindPayments: c.Payments.ArchiveDir,
	}
	return cmp.Or(own[kind], filepath.Join(c.DataDir, kind))
}

func archivePath(c config.Config, name string) string {
	return filepath.Join(ArchiveDir(c, path.Dir(name)), path.Base(name))
}

// viewState shows the snapshot in a folder.
func (t *Target) viewState(dir string, view func(consensus.Snapshot) error) error {
	return t.View(dir, func(r consensus.Reader, index uint64, stamp time.Time) error {
		return view(consensus.Snapshot{State: r, Index: index, Stamp: stamp})
	})
}

// inspectState fills in what a snapshot says of itself, and which of its archives find does not have.
func (m *Manifest) inspectState(s consensus.Snapshot, names []string, find archive.Finder) error {
	if m.Index, m.stamp = s.Index, s.Stamp; s.Stamp.After(m.StateAt) {
		m.StateAt = s.Stamp
	}
	v := ledger.View{View: access.View{State: s.State}}
	var err error
	if m.history, err = v.History(); err != nil {
		return err
	}
	m.History, m.Generation = m.history.ID, m.history.Generation
	m.Missing, err = archive.FindFiles(v, m.deletion, names, find)
	return err
}

func filesByName(all []File) map[string]File {
	out := make(map[string]File, len(all))
	for _, f := range all {
		out[f.Name] = f
	}
	return out
}
