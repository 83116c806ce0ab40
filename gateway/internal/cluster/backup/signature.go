package backup

// This file signs snapshots, and checks the signatures of snapshots and segments against the federation's roots.

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/consensus"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

// Errors of signatures. A signature that is wrong is ErrDamaged.
var (
	ErrUnsigned = bilingual.Errorf("the backup is not signed, so anyone who can write to the target may have changed it",
		"备份没有签名，任何能写入备份位置的人都可能改动过它")

	ErrUntrusted = bilingual.Errorf(
		"no directory signed by the root keys lists this key as valid: specify a newer directory with --directory",
		"根密钥签署的目录均未将该密钥列为有效；可用 --directory 提供更新的目录")

	errKeyEnded = bilingual.Errorf("a restore would reject what this node signs, because its key has expired, was "+
		"revoked or is not in the directory: renew the region's keys",
		"本节点的签名密钥已过期、被吊销或未列入目录，还原时会被拒绝：请换发统筹区密钥")

	errKeyReplaced = bilingual.Errorf("a restore may reject the backup until the leader has uploaded a snapshot with "+
		"the new key, because this key has ended", "该密钥已失效，主节点用新密钥上传快照之前，还原可能被拒绝")
)

const (
	signatureFile = stateFolder + "/" + consensus.SignatureName
	signatureMax  = 2*federation.DirectoryMax + 4096 // the directory is in base64
	probeMessage  = "gongji-backup-probe-v1\x00"     // is signed only to learn which key signs
	stateContext  = "gongji-backup-state-v1\x00"
)

// stateSignature is the content of a snapshot's signature file.
type stateSignature struct {
	Region    string `json:"region"`
	KeyID     string `json:"key_id"`
	Signature []byte `json:"signature"`
	Directory []byte `json:"directory,omitempty"` // in force at that time, as the roots signed it
}

// stateMessage returns what is signed for a snapshot. History, generation and index are part of the signed files.
func stateMessage(region string, state []File) []byte {
	sum := sha256.New()
	byName := func(a, b File) int { return strings.Compare(a.Name, b.Name) }
	for _, f := range slices.SortedFunc(slices.Values(state), byName) {
		if f.Name != signatureFile {
			sum.Write(fmt.Appendf(nil, "%s %d %s\n", f.Name, f.Size, f.SHA256))
		}
	}
	return sum.Sum([]byte(stateContext + region + "\x00"))
}

// Signer signs the snapshots of a node. All exported fields are needed. It is safe for concurrent use.
type Signer struct {
	Region    string
	Sign      federation.SignFunc
	Directory func() *federation.Directory // in force; nil before the first
	Logger    *slog.Logger
	Log       consensus.Log // only paces the hashing, which reads the whole state after a restart

	mu   sync.Mutex
	sums map[fileVersion]string // of the last snapshot: most of its tables are also in the next one
}

type fileVersion struct {
	name           string
	size, modified int64
}

// SignSnapshot returns the signature file for a snapshot. If that fails it returns nil, because a node needs its
// snapshots even while its keys are unavailable.
func (s *Signer) SignSnapshot(snapshot []consensus.SnapshotFile) []byte {
	_, signature, err := s.signFiles(context.Background(), snapshot)
	if err != nil && !errors.Is(err, context.Canceled) {
		s.Logger.Warn("failed to sign a snapshot", slog.String("error", err.Error()))
	}
	return signature
}

func (s *Signer) signFiles(ctx context.Context, snapshot []consensus.SnapshotFile) ([]File, []byte, error) {
	state, err := s.hashFiles(ctx, snapshot)
	if err != nil {
		return nil, nil, err
	}
	signed := stateSignature{Region: s.Region}
	if signed.KeyID, signed.Signature, err = s.Sign(stateMessage(s.Region, state)); err != nil {
		return nil, nil, fmt.Errorf("sign a snapshot: %w", err)
	}
	if d := s.Directory(); d != nil {
		signed.Directory = d.Signed()
	}
	text, err := json.Marshal(signed)
	return state, text, err
}

// listEnded returns the region's revoked and expired signing keys. It returns errKeyEnded instead if the node has no
// other key to sign with, and the signer's error if that is unknown.
func (s *Signer) listEnded(now time.Time) ([]federation.Key, error) {
	d := s.Directory()
	if d == nil {
		return nil, nil
	}
	member, _ := d.Member(federation.Region(s.Region))
	ended := slices.DeleteFunc(slices.Clone(member.Keys), func(k federation.Key) bool {
		return k.Use != federation.UseSign || !k.Revoked && now.Before(k.NotAfter)
	})
	if len(ended) == 0 {
		return nil, nil
	}
	current, _, err := s.Sign([]byte(probeMessage))
	if err != nil {
		return nil, bilingual.Errorf("check the signing key", "检查签名密钥: %w", err)
	}
	if k, listed := d.Key(member.Code, current); !listed || k.Revoked || !now.Before(k.NotAfter) {
		return nil, fmt.Errorf("%w: %s", errKeyEnded, current)
	}
	return ended, nil
}

// watchKeys makes a snapshot due if a key has ended since the newest one, and reports a backup that a restore would
// reject for its signature. A key that expired after the snapshot is harmless.
func (x *session) watchKeys(ctx context.Context, now time.Time) error {
	ended, err := x.Signer.listEnded(now)
	newest := x.newest.Load()
	for _, k := range ended {
		if slices.Contains(newest.Revoked, k.ID) {
			continue
		}
		if x.due = now; newest.Name != "" && (k.Revoked || !newest.At.Before(k.NotAfter)) {
			err = fmt.Errorf("%w: %s", errKeyReplaced, k.ID)
		}
	}
	x.report(ctx, ofKeys, err)
	return err
}

func (s *Signer) hashFiles(ctx context.Context, snapshot []consensus.SnapshotFile) ([]File, error) {
	s.mu.Lock()
	known := s.sums
	s.mu.Unlock()
	state, sums := make([]File, 0, len(snapshot)), make(map[fileVersion]string, len(snapshot))
	pace := leader.BeginJob(s.Log, "signing of the state's files", "签署状态文件")
	defer pace.End()
	for _, f := range snapshot {
		version := fileVersion{f.Name, f.Size, f.Modified.UnixNano()}
		sum, ok := known[version]
		if !ok || !strings.HasSuffix(f.Name, ".sst") { // only tables are never rewritten
			in, err := f.Open()
			if err != nil {
				return nil, err
			}
			hash := sha256.New()
			_, err = io.Copy(hash, in)
			if err = errors.Join(err, in.Close(), pace.Yield(ctx, 1)); err != nil {
				return nil, err
			}
			sum = hex.EncodeToString(hash.Sum(nil))
		}
		sums[version] = sum
		state = append(state, File{Name: path.Join(stateFolder, f.Name), Size: f.Size, SHA256: sum})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sums = sums
	return state, nil
}

// Trust says which backups are accepted.
type Trust struct {
	Region  string
	Roots   federation.Roots
	Checker federation.Sealer // needs Hash and Verify only
	// Directories are used besides those in the target, so that a key that was revoked later is known as revoked.
	Directories [][]byte
	// NeedsSignature refuses an unsigned backup. Otherwise it gets a warning.
	NeedsSignature bool
	// AcceptsUnsigned turns ErrUnsigned and ErrUntrusted into warnings. A wrong signature is never accepted.
	AcceptsUnsigned bool
}

// checkStateSignature checks the signature of the snapshot in dir, whose files are known to be those of the manifest.
func (t *Target) checkStateSignature(ctx context.Context, m *Manifest, dir string) error {
	if t.Trust == nil {
		m.warn("signatures were not checked: specify --config to check them / 未校验签名：请提供 --config")
		return nil
	}
	var signed stateSignature
	text, err := textfile.Read(filepath.Join(dir, consensus.SignatureName), signatureMax)
	isSigned := !errors.Is(err, fs.ErrNotExist)
	if isSigned && (err != nil || json.Unmarshal(text, &signed) != nil) {
		return errors.Join(err, fmt.Errorf("%s/%s: %w", m.Name, signatureFile, ErrDamaged))
	}
	if isSigned && signed.Region != t.Trust.Region {
		return fmt.Errorf("%s: %s: %w", t.address, signed.Region, ErrOtherRegion)
	}
	if m.directories, err = t.readDirectories(ctx, signed.Directory); err != nil {
		return err
	}
	if isSigned {
		return t.checkSignature(m, m.Name, signed.KeyID, stateMessage(signed.Region, m.State), signed.Signature)
	}
	if !t.Trust.NeedsSignature {
		m.warn(ErrUnsigned.Error())
		return nil
	}
	return t.excuse(m, fmt.Errorf("%s: %w", m.Name, ErrUnsigned))
}

// excuse turns an error into a warning if the operator has accepted unsigned backups.
func (t *Target) excuse(m *Manifest, err error) error {
	if !t.Trust.AcceptsUnsigned {
		return bilingual.Errorf("%w\nUse --unsigned to accept the backup anyway", "--unsigned 可仍然接受该备份", err)
	}
	m.warn(err.Error())
	return nil
}

// checkSignature judges a key by the newest directory that lists it. A key that has ended since is good for the states
// of its time, so the yearly change of keys leaves old backups valid.
func (t *Target) checkSignature(m *Manifest, name, keyID string, message, signature []byte) error {
	for _, d := range m.directories {
		key, ok := d.Key(federation.Region(t.Trust.Region), keyID)
		switch {
		case !ok || key.Use != federation.UseSign:
			continue
		case t.Trust.Checker.Verify(key.Public, message, signature) != nil:
			return bilingual.Errorf("%s: invalid signature", "签名不符: %[2]w", name, ErrDamaged)
		case key.Revoked:
			return t.excuse(m, bilingual.Errorf("key %q is revoked", "密钥已吊销: %[2]w", keyID, ErrUntrusted))
		case !m.stamp.Before(key.NotAfter):
			return t.excuse(m, bilingual.Errorf("key %q had expired", "密钥当时已过期: %[2]w", keyID, ErrUntrusted))
		}
		return nil
	}
	return t.excuse(m, bilingual.Errorf("key %q is unknown", "密钥未知: %[2]w", keyID, ErrUntrusted))
}

// readDirectories returns the directories that the roots have signed, the newest first. Expired ones count: a backup
// may be older than a directory lasts.
func (t *Target) readDirectories(ctx context.Context, inSnapshot []byte) ([]*federation.Directory, error) {
	sizes, err := t.listFolder(ctx, directoriesFolder)
	if err != nil {
		return nil, err
	}
	all := append(slices.Clone(t.Trust.Directories), inSnapshot)
	keys := lists.Keys(sizes)
	for _, key := range keys[max(len(keys)-directoriesKept, 0):] {
		var text bytes.Buffer
		if err = t.store.getFile(ctx, key, &text, federation.DirectoryMax); !isSkippable(err) {
			return nil, err
		}
		all = append(all, text.Bytes())
	}
	return federation.ReadDirectories(t.Trust.Checker, t.Trust.Roots, all), nil
}

// isSkippable reports whether a reader continues after it has tried a directory or a deletion order. Their signatures
// reject a corrupted one, and the keys of a backup need not open those of another time.
func isSkippable(err error) bool {
	return ignoreMissing(err) == nil || errors.Is(err, ErrDamaged) || errors.Is(err, ErrLocked)
}

// storeDirectory puts a directory into the target, for segments that are signed with a key newer than their snapshot.
func (t *Target) storeDirectory(ctx context.Context, d *federation.Directory) error {
	sizes, err := t.listFolder(ctx, directoriesFolder)
	key := fmt.Sprintf("%s/%020d.json", directoriesFolder, d.Version())
	if err != nil || sizes[key] > 0 {
		return err
	}
	return t.putBytes(ctx, key, d.Signed())
}
