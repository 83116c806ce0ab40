package backup

// This file verifies a backup together with its log.

import (
	"context"

	"gongji/internal/bilingual"
)

// verifyTries bounds the attempts of VerifyNewest while the leader replaces the backup that it reads.
const verifyTries = 3

// VerifyWithLog is Verify, and also reads the log up to an index, or with 0 all of it. It returns the last entry that a
// restore reaches. If all is well, it calls use with a folder that has the state.
func (t *Target) VerifyWithLog(ctx context.Context, m *Manifest, index uint64, use Mover) (uint64, error) {
	log, err := t.OpenLog(ctx, m, index, false)
	if err != nil {
		return 0, err
	}
	err = t.verifyAndUse(ctx, m, func(dir string) error {
		if entries := log.Entries(ctx); entries != nil {
			for _, failed := range entries {
				if failed != nil {
					return failed
				}
			}
		}
		return use(dir)
	})
	return max(log.Last, m.Index), err
}

// checkRoom leaves as much space as the state takes. TMPDIR may be in memory or on the disk of a running node.
func checkRoom(m *Manifest, free uint64) error {
	var needed uint64
	for _, f := range m.State {
		needed += 2 * uint64(max(f.Size, 0))
	}
	if needed <= free {
		return nil
	}
	return bilingual.Errorf("the verification needs %d MiB for temporary files, but %d MiB are free: enlarge the data "+
		"disk, or set TMPDIR to a larger disk",
		"验证需要 %d MiB 存放临时文件，现有 %d MiB：请扩容数据盘，或把 TMPDIR 设到更大的磁盘", needed>>20+1, free>>20)
}

// VerifyNewest verifies the newest backup and its log, and returns its name. TMPDIR has free bytes left.
func (t *Target) VerifyNewest(ctx context.Context, free uint64) (string, error) {
	if t.Anchor != nil {
		if err := t.Anchor.CheckNoted(ctx); err != nil {
			return "", err
		}
	}
	return callDetached(ctx, t, func() (string, error) {
		var name string
		var failed error
		for range verifyTries {
			m, err := t.Find(ctx, "")
			if err != nil {
				return name, err
			}
			if m.Name == name {
				break
			}
			name = m.Name
			if err = checkRoom(m, free); err != nil {
				return name, err
			}
			if _, failed = t.VerifyWithLog(ctx, m, 0, func(string) error { return nil }); failed == nil {
				break
			}
		}
		return name, failed
	})
}
