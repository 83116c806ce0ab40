package nodecmd

// This file selects the backup for gateway restore --before.

import (
	"context"
	"errors"
	"time"

	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	backups "gongji/gateway/internal/cluster/backup"
)

// ParseBefore returns the time of --before, or the zero time without the flag.
func (r *Restore) ParseBefore(p *cli.Program) (time.Time, error) {
	limit, err := time.Parse(time.RFC3339, r.Before)
	switch {
	case r.Before == "":
		return time.Time{}, nil
	case r.Index != 0 || r.Name != "":
		return limit, cli.UsageErrorf("--before cannot be combined with --index or --name / --before 不能与 --index 或 --name 同用")
	case r.Before == "now":
		limit = p.Now()
	case err != nil:
		return limit, cli.UsageErrorf("--before must be now, or a time such as 2027-01-05T10:00:00+08:00 " +
			"/ --before 应为 now 或具体时间")
	}
	return limit, nil
}

// applyBefore is ParseBefore, and selects the newest backup that is older.
func (r *Restore) applyBefore(ctx context.Context, p *cli.Program, c config.Config) (time.Time, error) {
	limit, err := r.ParseBefore(p)
	if err != nil || r.Before == "" {
		return limit, err
	}
	target, m, err := r.findBackup(ctx, p, c)
	for err == nil && m.Index > 1 && !m.StateAt.Before(limit) {
		m, err = target.FindBefore(ctx, "", m.Index-1)
	}
	if errors.Is(err, backups.ErrNone) || err == nil && (m.Version == 0 || !m.StateAt.Before(limit)) {
		return limit, cli.RefuseWith("no backup is known to be older than %s: see gateway backup list, or use --from",
			"没有确知早于 %s 的备份：请查看 gateway backup list，或使用 --from", limit.Format(time.RFC3339))
	}
	if err == nil {
		r.Name = m.Name
	}
	return limit, err
}
