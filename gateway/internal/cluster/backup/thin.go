package backup

// This file removes old backups.

import (
	"context"
	"errors"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Keep says which backups stay: the Last newest, and the newest of each of the last Days days and Months months (UTC)
// that have one. Only those count, so that a pause in the backups costs none.
type Keep struct {
	Last, Days, Months int
	Every              time.Duration // between two backups, only for FindPlaintext
}

// findExpiry returns when a backup no longer stays for its day or its month, given the time of the next newer one.
func (k Keep) findExpiry(at, newer time.Time) time.Time {
	year, month, day := at.Date()
	expiry := time.Date(year, month, day+k.Days, 0, 0, 0, 0, time.UTC)
	monthly := time.Date(year, month+time.Month(k.Months), 1, 0, 0, 0, 0, time.UTC)
	switch {
	case at.Format(time.DateOnly) == newer.Format(time.DateOnly):
		return time.Time{}
	case at.Format("2006-01") != newer.Format("2006-01") && monthly.After(expiry):
		return monthly
	}
	return expiry
}

func (m *Manifest) isForeignTo(good *Manifest) bool {
	return m.Region != good.Region || m.Version != good.Version || m.History != "" && m.History != good.History
}

func (m *Manifest) isUnchecked(all []span) bool {
	return slices.ContainsFunc(all, func(u span) bool { return u.hasSnapshot(m) })
}

// sieve is shown the whole backups, the newest first.
type sieve struct {
	left       Keep
	day, month string // of the one before
}

func (s *sieve) keepBackup(stateAt time.Time) bool {
	day, month := stateAt.UTC().Format(time.DateOnly), stateAt.UTC().Format("2006-01")
	keep := s.left.Last > 0
	s.left.Last--
	if day != s.day && s.left.Days > 0 {
		s.left.Days--
		keep = true
	}
	if month != s.month && s.left.Months > 0 {
		s.left.Months--
		keep = true
	}
	s.day, s.month = day, month
	return keep
}

// Thin removes backups that keep does not name, and returns their names. It removes only those older than good, which
// has just been made: so two nodes that thin at once cannot remove each other's. Shipped snapshots and copied ones are
// thinned separately. A backup whose manifest cannot be read stays. Errors: ErrIncomplete and ErrDamaged, both about
// good; the store's.
func (t *Target) Thin(ctx context.Context, good *Manifest, keep Keep) ([]string, error) {
	sizes, err := t.listBackupFiles(ctx)
	if err = errors.Join(err, good.checkComplete()); err != nil {
		return nil, err
	}
	all, _, err := t.readManifests(ctx, sizes)
	if err != nil {
		return nil, err
	}
	unchecked, err := t.listUnchecked(ctx)
	if err != nil {
		return nil, err
	}
	var removed []string
	s := sieve{left: keep}
	for _, m := range all {
		if m.isForeignTo(good) || len(m.Missing) == 0 && s.keepBackup(m.StateAt) || compareBackups(m, good) >= 0 ||
			m.isUnchecked(unchecked) {
			continue
		}
		if err = t.removeBackup(ctx, m, good); err != nil {
			return removed, err
		}
		removed = append(removed, m.Name)
	}
	if err = t.removeLeftovers(ctx, sizes); err != nil || good.Version == shippedVersion {
		return removed, err // The leader first removes the tables that it no longer needs.
	}
	return removed, t.RemovePlaintext(ctx, good.history)
}

// removeBackup first reads the archives that good has and old has not, since Take trusts those that it finds in the
// target. After that, if old is good then so is good: the last good backup is never removed.
func (t *Target) removeBackup(ctx context.Context, old, good *Manifest) error {
	shared := filesByName(old.Archives)
	newer := slices.DeleteFunc(slices.Clone(good.Archives), func(f File) bool { return shared[f.Name] == f })
	if err := t.checkFiles(ctx, good, newer); err != nil {
		return err
	}
	if err := t.store.removeFile(ctx, manifestKey(old.Name)); err != nil || old.Version == shippedVersion {
		return err // the files of shipped snapshots are shared
	}
	for _, f := range old.State {
		if err := t.store.removeFile(ctx, old.keyOf(f)); err != nil {
			return err
		}
	}
	return nil
}

// leftoverAge is when a backup without a manifest has surely broken off, and is not still being written.
const leftoverAge = 7 * 24 * time.Hour

// leftoverPattern matches the files of a snapshot, for backups that have no manifest to name them.
var leftoverPattern = regexp.MustCompile(
	`^state(\.tmp)?/((meta|signature)\.json|state\.tar|db/(\d+\.(sst|log)|(MANIFEST|OPTIONS)-\d+|marker\.[\w.-]+))` +
		`(\.\d+\.part)?$`)

func (t *Target) removeLeftovers(ctx context.Context, sizes map[string]int64) error {
	for key := range sizes {
		name, file, _ := strings.Cut(key, "/")
		made := namePattern.FindStringSubmatch(name)
		if _, whole := sizes[path.Join(name, manifestName)]; whole || made == nil || !leftoverPattern.MatchString(file) {
			continue
		}
		millis, err := strconv.ParseInt(made[1], 16, 64)
		if err == nil && t.Now().Sub(time.UnixMilli(millis)) > leftoverAge {
			err = t.store.removeFile(ctx, key)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
