package overview_test

import (
	"slices"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestBackupIsOldAfterTwoIntervals: the console warns when the alert does, unless backups are less frequent.
func TestBackupIsOldAfterTwoIntervals(t *testing.T) {
	t.Parallel()
	keys, err := regiontest.New(regiontest.Config{Absent: []federation.Region{"110000", "310000", "350100"}})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		every, age time.Duration
		old        bool
	}{
		{0, 2 * time.Hour, false},
		{time.Hour, 2*time.Hour + time.Second, true},
		{24 * time.Hour, 25 * time.Hour, false},
		{24 * time.Hour, 49 * time.Hour, true},
	} {
		f := makeFacts(keys.Directory)
		f.BackupEvery = c.every
		for _, m := range f.Members {
			m.Report.Backup.StateAt = f.Now.Add(-c.age)
		}
		troubles := overview.Judge(f).Troubles
		if slices.ContainsFunc(troubles, func(p admin.Trouble) bool { return p.Code == "backup" }) != c.old {
			t.Errorf("%+v was judged the other way", c)
		}
	}
}
