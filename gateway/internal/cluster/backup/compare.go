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

// CompareWith adds a warning to the backup if the configured target reaches further than this log, or cannot be read.
// A practice restore skips this comparison. Error: ErrNotOfTarget.
func (l *ShippedLog) CompareWith(ctx context.Context, configured *Target) error {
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
	if generation > m.Generation || generation == m.Generation && theirs.until > own {
		m.warn(fmt.Sprintf("backup.target has newer data: it reaches entry %[1]d of generation %[2]d, but this restore "+
			"reaches only entry %[3]d of generation %[4]d. To lose less data, empty data_dir and restore without --from "+
			"/ backup.target 的备份更新：可恢复到第 %[2]d 代第 %[1]d 条，本次仅到第 %[4]d 代第 %[3]d 条。如需减少丢失，请清空 data_dir 后不带 --from 重新恢复",
			theirs.until, generation, own, m.Generation))
	}
	return nil
}

// WarnNotCompared adds the warning that the configured target may have a newer backup.
func (m *Manifest) WarnNotCompared(cause error) {
	m.warn(fmt.Sprintf("the backup was not compared with backup.target, which may have newer data "+
		"/ 未与 backup.target 比较，其中可能有更新的备份: %v",
		cause))
}
