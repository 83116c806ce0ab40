package config

import (
	"path"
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
	KeepAll       bool          `yaml:"keep_all"`       // remove no backup

	SecondTarget     string `yaml:"second_target"`      // another store, for offloaded archives; empty: none
	SecondS3File     string `yaml:"second_s3_file"`     // like S3File
	OffloadAfterDays int    `yaml:"offload_after_days"` // payment archives then leave the nodes; 0: never
}

const backupKeepMax = 10_000

func isFolder(target string) bool { return !strings.Contains(target, "://") }

func validateTarget(p *problems, prefix, target, s3File string) {
	p.checkPair(isFolder(target) || strings.HasPrefix(target, "s3://"), prefix+"target",
		"must be a folder or s3://BUCKET/PREFIX", "必须是目录或 s3://桶/前缀")
	p.checkPair(isFolder(target) == (s3File == ""), prefix+"s3_file",
		"is required for an s3:// target, and not allowed otherwise", "仅在 s3:// 备份位置时填写，且此时必填")
}

func (b Backup) validate(p *problems) {
	validateTarget(p, "backup.", b.Target, b.S3File)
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

// storeRoot returns the folder of a target, or its bucket. Buckets of one name can be in different stores.
func storeRoot(target, s3File string) string {
	if rest, isBucket := strings.CutPrefix(target, "s3://"); isBucket {
		bucket, _, _ := strings.Cut(rest, "/")
		return s3File + ":" + bucket + "/"
	}
	return strings.TrimSuffix(path.Clean(target), "/") + "/"
}

func (b Backup) validateOffload(p *problems, dataDir string) {
	validateTarget(p, "backup.second_", b.SecondTarget, b.SecondS3File)
	checkRange(p, "backup.offload_after_days", b.OffloadAfterDays, 0, backupKeepMax)
	if b.SecondTarget == "" {
		p.checkPair(b.OffloadAfterDays == 0, "backup.offload_after_days", "requires backup.target and backup.second_target",
			"须同时设置 backup.target 和 backup.second_target")
		return
	}
	first, second, node := storeRoot(b.Target, b.S3File), storeRoot(b.SecondTarget, b.SecondS3File), storeRoot(dataDir, "")
	overlap := func(x, y string) bool { return strings.HasPrefix(x, y) || strings.HasPrefix(y, x) }
	p.checkPair(b.Target != "" && !overlap(first, second) && !overlap(first, node) && !overlap(second, node),
		"backup.second_target", "requires backup.target, and both must be separate from each other and from data_dir",
		"须同时设置 backup.target，且两者彼此独立，均不在 data_dir 内")
}
