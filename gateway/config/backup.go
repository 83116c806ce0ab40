package config

import (
	"strings"
	"time"
)

// Backup turns on continuous backup: the leader ships the log and snapshots to a target. All nodes name the same one.
type Backup struct {
	Target        string        `yaml:"target"`         // a folder that all nodes share, or s3://BUCKET/PREFIX; empty: off
	S3File        string        `yaml:"s3_file"`        // private file with the endpoint and keys, for s3://
	SnapshotEvery time.Duration `yaml:"snapshot_every"` // time between snapshots in the target; 0: the default
	KeepLast      int           `yaml:"keep_last"`      // newest snapshots that are kept, with the log after them
	KeepDays      int           `yaml:"keep_days"`      // days whose newest snapshot is kept
	KeepMonths    int           `yaml:"keep_months"`    // months whose newest snapshot is kept
	KeepAll       bool          `yaml:"keep_all"`       // remove nothing
}

const backupKeepMax = 10_000

func (b Backup) isFolder() bool { return !strings.Contains(b.Target, "://") }

func (b Backup) validate(p *problems) {
	p.check(b.isFolder() || strings.HasPrefix(b.Target, "s3://"), "backup.target",
		"must be a folder or s3://BUCKET/PREFIX / 必须是目录或 s3://桶/前缀")
	p.check(b.isFolder() == (b.S3File == ""), "backup.s3_file",
		"is required for an s3:// target, and not allowed otherwise / 仅在 s3:// 备份位置时填写，且此时必填")
	if b.Target == "" {
		return
	}
	if b.SnapshotEvery != 0 {
		checkRange(p, "backup.snapshot_every", b.SnapshotEvery, time.Second, 24*time.Hour)
	}
	checkRange(p, "backup.keep_last", b.KeepLast, 0, backupKeepMax)
	checkRange(p, "backup.keep_days", b.KeepDays, 0, backupKeepMax)
	checkRange(p, "backup.keep_months", b.KeepMonths, 0, backupKeepMax)
}
