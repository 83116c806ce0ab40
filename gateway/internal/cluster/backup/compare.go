package backup

// This file compares a backup from another place with the region's own target.

import (
	"context"
	"fmt"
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

// CompareWith refuses this log if the configured target reaches further. It only warns if an operator has chosen the
// backup or its end, or if that target cannot be read. Errors: ErrNotOfTarget, ErrOutdated.
func (l *ShippedLog) CompareWith(ctx context.Context, configured *Target, isChosen bool) error {
	ctx, cancel := context.WithTimeout(ctx, compareWithin)
	defer cancel()
	m := l.m
	g, err := configured.Generation(ctx)
	if m.History != "" && g.History != "" && g.History != m.History {
		return fmt.Errorf("%s: %w", configured.address, ErrNotOfTarget)
	}
	var theirs *ShippedLog
	if err == nil {
		theirs, err = callDetached(ctx, configured, func() (*ShippedLog, error) {
			newest, failed := configured.Find(ctx, "")
			if failed != nil {
				return nil, failed
			}
			return configured.OpenLog(ctx, newest, 0, true)
		})
	}
	if err != nil {
		m.WarnNotCompared(err)
		return nil
	}
	generation, own := theirs.m.Generation, max(l.until, m.Index)
	if generation < m.Generation || generation == m.Generation && theirs.until <= own {
		return nil
	}
	newer := bilingual.Format(
		"it reaches entry %d of generation %d, but this restore reaches only entry %d of generation %d",
		"可恢复到第 %[2]d 代第 %[1]d 条，本次仅到第 %[4]d 代第 %[3]d 条", theirs.until, generation, own, m.Generation)
	if isChosen || m.Version == 0 { // A bare snapshot has no name by which to choose it.
		m.warn(fmt.Sprintf("backup.target has newer data: %s / backup.target 的备份更新：%s", newer.EN, newer.ZH))
		return nil
	}
	return bilingual.Errorf("%w: %s. Restore without --from, or add --name %s to give up the newer data",
		"%[2]s。请不带 --from 恢复，或加 --name %[3]s 以放弃较新的数据", ErrOutdated, newer, m.Name)
}

// WarnNotCompared adds the warning that the configured target may have a newer backup.
func (m *Manifest) WarnNotCompared(cause error) {
	m.warn(fmt.Sprintf("the backup was not compared with backup.target, which may have newer data "+
		"/ 未与 backup.target 比较，其中可能有更新的备份: %v",
		cause))
}
