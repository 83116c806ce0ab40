package config_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/ledger"
)

// TestRetentionSettings: the period has the ledger's minimum, and offloading needs two separate stores.
func TestRetentionSettings(t *testing.T) {
	t.Parallel()
	for _, x := range []struct {
		years int
		b     config.Backup
		field string // that is rejected
	}{
		{ledger.RetentionYearsMin, config.Backup{Target: "/a", SecondTarget: "/ab", OffloadAfterDays: 30}, ""},
		{0, config.Backup{Target: "s3://b/a", S3File: "x", SecondTarget: "s3://b/a", SecondS3File: "y"}, ""},
		{ledger.RetentionYearsMin - 1, config.Backup{}, "retention.years"},
		{0, config.Backup{Target: "/a", OffloadAfterDays: 30}, "backup.offload_after_days"},
		{0, config.Backup{SecondTarget: "/b"}, "backup.second_target"},
		{0, config.Backup{Target: "/a", SecondTarget: "/a/b"}, "backup.second_target"},
		{0, config.Backup{Target: "/a", SecondTarget: "/data/b"}, "backup.second_target"},
		{0, config.Backup{Target: "s3://b", S3File: "x", SecondTarget: "s3://b/2", SecondS3File: "x"}, "backup.second_t"},
		{0, config.Backup{Target: "/a", SecondTarget: "s3://b/2"}, "backup.second_s3_file"},
	} {
		c := config.Default()
		c.DataDir, c.Backup, c.Retention.Years = "/data", x.b, x.years
		text := fmt.Sprint(c.Validate())
		rejected := strings.Contains(text, "\n  backup.") || strings.Contains(text, "\n  retention.")
		if rejected != (x.field != "") || !strings.Contains(text, "\n  "+x.field) {
			t.Errorf("%+v: %s", x, text)
		}
	}
}

// TestFractionIsNotRounded: 3.9 years must not become 3, because that would delete data too early.
func TestFractionIsNotRounded(t *testing.T) {
	t.Parallel()
	for years, want := range map[string]string{"3.9": "retention.years is 3.9: use a whole", "4.0": "<nil>"} {
		file := filepath.Join(t.TempDir(), "gateway.yaml")
		if err := os.WriteFile(file, []byte("retention:\n  years: "+years), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := config.Read(file); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s years: %v", years, err)
		}
	}
}
