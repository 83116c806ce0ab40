package backup

// This file compares a backup from another place with the region's own target.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"gongji/internal/bilingual"
)

// compareWithin limits how long a target that does not respond delays a restore.
const compareWithin = 5 * time.Second

// ErrNotOfTarget means that a backup and the configured target belong to different histories.
var ErrNotOfTarget = bilingual.Errorf(
	"the backup and backup.target belong to different histories: check --from, or correct backup.target",
	"该备份与 backup.target 不属于同一段历史：请检查 --from，或更正 backup.target")

// ErrOutdated means that the configured target reaches further than a backup from elsewhere.
var ErrOutdated = bilingual.Errorf("backup.target has newer data", "backup.target 的备份更新")

// CompareWith requires this log to reach as far as a target of the region. Only reading the entries shows where they
// end, so Entries returns ErrOutdated if there are any. A last entry that an operator has chosen only gets a warning,
// and so does a target that is empty or unreachable. Errors: ErrNotOfTarget, ErrOutdated.
func (l *ShippedLog) CompareWith(ctx context.Context, configured *Target) error {
	ctx, cancel := context.WithTimeout(ctx, compareWithin)
	defer cancel()
	// A mount may hang. The next call then reports it.
	if isSource, _ := callDetached(ctx, configured, func() (bool, error) {
		return configured.isSame(l.target), nil
	}); isSource {
		return nil
	}
	g, err := configured.Generation(ctx)
	if l.m.History != "" && g.History != "" && g.History != l.m.History {
		return fmt.Errorf("%s: %w", configured.address, ErrNotOfTarget)
	}
	var theirs targetEnd
	if err == nil {
		theirs, err = callDetached(ctx, configured, func() (targetEnd, error) {
			return configured.findEnd(ctx, g.History)
		})
	}
	if err != nil {
		l.m.WarnNotCompared(err)
	}
	l.others = append(l.others, theirs)
	if l.Entries(ctx) != nil {
		return nil
	}
	return l.checkEnd()
}

// isSame reports whether two targets are one place, however their addresses are spelled.
func (t *Target) isSame(o *Target) bool {
	first, ok := t.raw.(*bucket)
	if second, both := o.raw.(*bucket); ok || both {
		return ok && both && first.isSameBucket(second) && first.prefix == second.prefix
	}
	return IsInside(t.dir, o.dir) && IsInside(o.dir, t.dir)
}

// targetEnd is the last entry that a target has, even after a gap.
type targetEnd struct {
	address           string
	generation, index uint64
}

// findEnd relies on the names of uploaded files, so a corrupted file or a missing key hides nothing. Only a manual
// backup must be read. With an error, it still returns what it has found.
func (t *Target) findEnd(ctx context.Context, history string) (targetEnd, error) {
	sizes, err := t.listBackupFiles(ctx)
	var all []*Manifest
	for _, name := range backupNames(sizes) {
		if named := parseShippedName(name); named != nil {
			named.History = history
			all = append(all, named)
		} else if manual, unread := t.ReadManifest(ctx, name); unread == nil {
			all = append(all, manual)
		} else {
			err = unread
		}
	}
	if len(all) == 0 {
		return targetEnd{}, cmp.Or(err, fmt.Errorf("%s: %w", t.address, ErrNone))
	}
	newest := slices.MaxFunc(all, compareBackups)
	segments, unlisted := t.listSegments(ctx, newest.Generation, newest.Index+1)
	_, end := findReach(newest.Index, segments)
	return targetEnd{t.address, newest.Generation, end}, cmp.Or(err, unlisted)
}

// checkEnd compares the last entry that was really read with the ends of the region's targets.
func (l *ShippedLog) checkEnd() error {
	m, own := l.m, max(l.Last, l.m.Index)
	for _, t := range l.others {
		// In the same generation, EndsBefore would end the target's log at the same entry.
		if t.generation < m.Generation || t.generation == m.Generation && (t.index <= own || l.isCut) {
			continue
		}
		newer := bilingual.Format(
			"%s reaches entry %d of generation %d, but this restore reaches only entry %d of generation %d",
			"%[1]s 可恢复到第 %[3]d 代第 %[2]d 条，本次仅到第 %[5]d 代第 %[4]d 条", t.address, t.index, t.generation, own, m.Generation)
		if own != l.asked && m.Version != 0 { // A bare snapshot cannot be named.
			return bilingual.Errorf("%w: %s. Restore from there. If its log has a gap, first copy the missing segments "+
				"into it. To give up the newer data instead, add --name %s --index %d, and omit any --before",
				"%[2]s。请从该位置恢复；如其日志有缺口，请先把缺失的日志段复制进去。"+
					"如要放弃较新的数据，请加 --name %[3]s --index %[4]d，且不带 --before", ErrOutdated, newer, m.Name, own)
		}
		m.warn(fmt.Sprintf("backup.target has newer data: %s / backup.target 的备份更新：%s", newer.EN, newer.ZH))
	}
	return nil
}

// WarnNotCompared adds the warning that the configured target may have a newer backup.
func (m *Manifest) WarnNotCompared(cause error) {
	m.warn(fmt.Sprintf("the backup was not compared with backup.target, which may have newer data "+
		"/ 未与 backup.target 比较，其中可能有更新的备份: %v",
		cause))
}
