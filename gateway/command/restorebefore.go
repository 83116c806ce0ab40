package command

// This file finds the entry for gateway restore --before.

import (
	"context"
	"errors"
	"time"

	"gongji/consensus/raftlog"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/cluster/backup"
)

// applyBefore sets the name and the index that --before stands for.
func (r *restore) applyBefore(ctx context.Context, p *Program, c config.Config) error {
	limit, err := time.Parse(time.RFC3339, r.Before)
	switch {
	case r.Before == "":
		return nil
	case r.Index != 0 || r.Name != "":
		return usageErrorf("--before cannot be combined with --index or --name / --before 不能与 --index 或 --name 同时使用")
	case r.Before == "now":
		limit = p.now()
	case err != nil:
		return usageErrorf("--before must be now, or a time such as 2027-01-05T10:00:00+08:00 / --before 应为 now 或具体时间")
	}
	target, m, err := r.findBackup(ctx, p, c)
	for err == nil && m.Index > 1 && !m.StateAt.Before(limit) {
		m, err = target.FindBefore(ctx, "", m.Index-1)
	}
	if errors.Is(err, backups.ErrNone) || err == nil && (m.Version == 0 || !m.StateAt.Before(limit)) {
		return refuseWith("no backup is known to be older than %s: see gateway backup list, or use --from",
			"没有确知早于 %s 的备份：请查看 gateway backup list，或使用 --from", limit.Format(time.RFC3339))
	}
	if err != nil {
		return err
	}
	r.Name, r.Index = m.Name, m.Index
	log, err := target.OpenLog(ctx, m, 0, r.Incomplete)
	if err != nil {
		return err
	}
	return r.advanceIndex(ctx, log, limit)
}

func (r *restore) advanceIndex(ctx context.Context, log *backups.ShippedLog, limit time.Time) error {
	entries := log.Entries(ctx)
	if entries == nil {
		return nil
	}
	for e, err := range entries {
		if err != nil || !raftlog.StampOf(e).Before(limit) {
			return err
		}
		r.Index = e.Index
	}
	return nil
}
