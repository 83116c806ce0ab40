package backup

// This file verifies a backup together with its log.

import "context"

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

// VerifyNewest verifies the newest backup and its log, and returns its name.
func (t *Target) VerifyNewest(ctx context.Context) (string, error) {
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
			if _, failed = t.VerifyWithLog(ctx, m, 0, func(string) error { return nil }); failed == nil {
				break
			}
		}
		return name, failed
	})
}
