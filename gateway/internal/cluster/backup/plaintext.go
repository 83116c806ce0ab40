package backup

// This file removes the plaintext that was backed up before the encryption began. Its manifests and segments expire as
// usual. Tables and archives are shared with later backups, so they first get an encrypted copy.

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"regexp"
	"slices"
	"strings"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/lists"
)

// sharedMax is far above the size of any table or archive. The size of a plaintext is no limit for its encrypted copy,
// because the plaintext may be truncated.
const sharedMax = 16 << 30

// sharedPattern matches a table or an archive. Its groups are the beginning of the checksum, and the ending of an
// unfinished copy.
var sharedPattern = regexp.MustCompile(`^(?:tables/|archives/.+\.)([0-9a-f]{16}|[0-9a-f]{64})(\.\d+\.part)?$`)

// listSharedPlaintext returns the sizes of the tables and archives that are there in plaintext.
func (t *Target) listSharedPlaintext(ctx context.Context) (map[string]int64, error) {
	sizes := map[string]int64{}
	for _, name := range []string{archivesFolder, tablesFolder} {
		found, err := t.raw.listFiles(ctx, name+"/", name+pastSlash)
		if err != nil {
			return nil, err
		}
		for key, size := range found {
			if sharedPattern.MatchString(key) {
				sizes[key] = size
			}
		}
	}
	return sizes, nil
}

// forgetCorrupted reads the known archives before they are first encrypted, so that the node replaces a corrupted one.
func (j *job) forgetCorrupted(ctx context.Context) error {
	if !j.store.encrypts() || j.before == nil || j.before.Encrypted {
		return nil
	}
	for name, f := range j.known {
		if err := j.fetchFile(ctx, j.before, f, io.Discard); isUnreadable(err) {
			delete(j.known, name)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// encryptShared gives each file of a new backup an encrypted copy.
func (j *job) encryptShared(ctx context.Context) error {
	if !j.m.Encrypted {
		return nil
	}
	plain, err := j.listSharedPlaintext(ctx)
	if err != nil || len(plain) == 0 {
		return err
	}
	if before := j.before; before != nil && before.Encrypted { // That backup has verified its copies.
		for _, key := range before.keysOf(slices.Concat(before.State, before.Archives)) {
			delete(plain, key)
		}
	}
	for _, key := range j.m.keysOf(slices.Concat(j.m.State, j.m.Archives)) {
		if size, found := plain[key]; found {
			if err = cmp.Or(j.encryptFile(ctx, key, size), j.yield(ctx)); err != nil {
				return err
			}
		}
	}
	return nil
}

// encryptFile returns nil after it has verified an encrypted copy of a shared file. It stores one if necessary.
func (t *Target) encryptFile(ctx context.Context, key string, size int64) error {
	readPlain := func(out io.Writer) error { return t.raw.getFile(ctx, key, out, size) }
	readEncrypted := func(out io.Writer) error {
		_, err := t.store.getEncrypted(ctx, key, out, sharedMax)
		return err
	}
	if err := t.checkShared(key, readEncrypted); !isUnreadable(err) && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := t.checkShared(key, readPlain); err != nil {
		return err
	}
	in, out := io.Pipe()
	read := make(chan error, 1)
	go func() { read <- out.CloseWithError(readPlain(out)) }()
	// Closing the pipe ends a download that is no longer read.
	if err := errors.Join(t.store.putFile(ctx, key, in, size), in.Close(), <-read); err != nil {
		return err
	}
	err := t.checkShared(key, readEncrypted)
	if errors.Is(err, ErrDamaged) { // It would hide the plaintext.
		return errors.Join(err, t.raw.removeFile(ctx, encryptedPrefix+key))
	}
	return err
}

// checkShared compares a shared file with the checksum in its name.
func (t *Target) checkShared(key string, read func(io.Writer) error) error {
	sum := sha256.New()
	err := read(sum)
	if err == nil && !strings.HasPrefix(hex.EncodeToString(sum.Sum(nil)), sharedPattern.FindStringSubmatch(key)[1]) {
		return fmt.Errorf("%s/%s: %w", t.address, key, ErrDamaged)
	}
	return err
}

// RemovePlaintext removes each plaintext table and archive that no plaintext backup names, after it has verified an
// encrypted copy. It removes nothing while such a backup cannot be read.
func (t *Target) RemovePlaintext(ctx context.Context, h ledger.History) error {
	return t.runDetached(ctx, func() error { return t.removePlaintext(ctx, h) })
}

// ClearPlaintext is RemovePlaintext for backup.second_target. It also tells the status whether any remains there. The
// leader's backup cannot look itself, because that store must not delay it.
func (t *Target) ClearPlaintext(ctx context.Context, h ledger.History) error {
	note := func() error {
		found, err := t.FindPlaintext(ctx, nil, nil)
		if err == nil {
			t.store.showsPlain.Store(found != nil)
		}
		return err
	}
	return t.runDetached(ctx, func() error { return errors.Join(note(), t.removePlaintext(ctx, h), note()) })
}

func (t *Target) removePlaintext(ctx context.Context, h ledger.History) error {
	if !t.store.encrypts() {
		return nil
	}
	unused, err := t.listUnusedPlaintext(ctx)
	if err != nil || len(unused) == 0 {
		return err
	}
	if err = t.claimHistory(ctx, h); err == nil {
		err = t.store.keepKeys(ctx)
	}
	if err != nil {
		return err
	}
	var damage error // One corrupted file must not keep the others readable.
	for _, key := range lists.Keys(unused) {
		if err = nil; !strings.HasSuffix(key, ".part") {
			err = t.encryptFile(ctx, key, unused[key])
		}
		if err == nil {
			err = t.raw.removeFile(ctx, key)
		}
		if errors.Is(err, ErrDamaged) {
			damage = err
		} else if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return damage
}

func (t *Target) listUnusedPlaintext(ctx context.Context) (map[string]int64, error) {
	unused, err := t.listSharedPlaintext(ctx)
	if err != nil || len(unused) == 0 {
		return nil, err
	}
	sizes, err := listOutsideLog(ctx, t.store.listPlain)
	if err != nil {
		return nil, err
	}
	kept, unread, err := t.readManifests(ctx, sizes)
	if err != nil || len(unread) > 0 {
		return nil, err
	}
	for _, m := range kept {
		for _, key := range m.keysOf(slices.Concat(m.State, m.Archives)) {
			delete(unused, key)
		}
	}
	return unused, nil
}

// FindPlaintext returns until when an encrypted target still has plaintext, or nil if it has none. good is the newest
// backup of those that keep thins, and keep is nil if all backups are kept.
func (t *Target) FindPlaintext(ctx context.Context, good *Manifest, keep *Keep) (*admin.Plaintext, error) {
	if !t.store.encrypts() {
		return nil, nil //nolint:nilnil // the upgrade reports that it has not finished
	}
	plain, err := t.store.listPlain(ctx, "", checkPrefix)
	if err != nil {
		return nil, err
	}
	hasData := func(key string) bool {
		top, _, _ := strings.Cut(key, "/")
		return sharedPattern.MatchString(key) || segmentPattern.MatchString(key) || namePattern.MatchString(top)
	}
	if len(backupNames(plain)) == 0 && !slices.ContainsFunc(lists.Keys(plain), hasData) {
		return nil, nil //nolint:nilnil // all is encrypted
	}
	unchecked, err := t.listUnchecked(ctx)
	isMarked := func(s span) bool { return slices.ContainsFunc(lists.Keys(plain), s.hasSegment) }
	if err != nil || keep == nil || slices.ContainsFunc(unchecked, isMarked) {
		return &admin.Plaintext{}, err
	}
	until, err := t.findLastExpiry(ctx, good, *keep, backupNames(plain), unchecked)
	return &admin.Plaintext{Until: until}, err
}

// findLastExpiry returns when Thin will have removed some backups, or the zero time if it never removes one of them.
func (t *Target) findLastExpiry(
	ctx context.Context, good *Manifest, keep Keep, names []string, unchecked []span,
) (time.Time, error) {
	sizes, err := t.listBackupFiles(ctx)
	if err != nil {
		return time.Time{}, err
	}
	all, _, err := t.readManifests(ctx, sizes)
	if err != nil {
		return time.Time{}, err
	}
	newer := t.Now().UTC()
	until, found := newer.Add(time.Duration(keep.Last)*keep.Every), 0
	for _, m := range all {
		if m.isForeignTo(good) || m.isUnchecked(unchecked) {
			continue
		}
		at := m.StateAt.UTC()
		if slices.Contains(names, m.Name) {
			found++
			until = slices.MaxFunc([]time.Time{until, keep.findExpiry(at, newer)}, time.Time.Compare)
		}
		newer = at
	}
	if found < len(names) {
		return time.Time{}, nil
	}
	return until, nil
}
