package threshold_test

import (
	"cmp"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/config"
	"gongji/gateway/internal/audit/auditevent"
	"gongji/gateway/internal/cluster/upkeep"
	"gongji/gateway/internal/fsm/alarmkind"
	"gongji/gateway/internal/support/threshold"
)

type rule struct {
	Alert, Expr string
	Labels      struct{ Cause string }
}

func readRules(t *testing.T) []rule {
	t.Helper()
	var file struct{ Groups []struct{ Rules []rule } }
	data, err := os.ReadFile("../../../../deploy/monitoring/alerts.yaml")
	if err == nil {
		err = yaml.Unmarshal(data, &file)
	}
	if err != nil || len(file.Groups) != 1 {
		t.Fatalf("alerts.yaml has %d groups: %v", len(file.Groups), err)
	}
	return file.Groups[0].Rules
}

// comparison finds a limit that is not zero, such as "> 30" or "< 60 * 86400".
var comparison = regexp.MustCompile(`[<>]=? (0\.\d+|[1-9][\d.]*)(?: \* (\d+))?`)

// TestAlertsUseTheThresholds: an alert fires at the limit at which the status and the console warn.
func TestAlertsUseTheThresholds(t *testing.T) {
	t.Parallel()
	limits := map[string]float64{} // the first limit of each rule, by alert and cause
	for _, r := range readRules(t) {
		if m := comparison.FindStringSubmatch(r.Expr); m != nil {
			value, _ := strconv.ParseFloat(m[1], 64)
			factor, _ := strconv.ParseFloat(cmp.Or(m[2], "1"), 64)
			limits[r.Alert+" "+r.Labels.Cause] = value * factor
		}
	}
	for name, want := range map[string]time.Duration{
		"GongjiBackupOld backup":     threshold.BackupAge,
		"GongjiBackupOld snapshot":   threshold.BackupAge,
		"GongjiBackupLags lag":       threshold.BackupLag,
		"GongjiNodeUnfit clock":      threshold.ClockOffset,
		"GongjiNodeUnfit log_time":   threshold.LogAhead,
		"GongjiEndsSoon directory":   threshold.Expiry,
		"GongjiEndsSoon certificate": threshold.Expiry,
	} {
		if limits[name] != want.Seconds() {
			t.Errorf("alerts.yaml: %s has the limit %g, but package threshold has %g", name, limits[name], want.Seconds())
		}
	}
}

func TestBackupAgeSuitsTheConfiguration(t *testing.T) {
	t.Parallel()
	c := config.Default()
	if 2*c.Backup.SnapshotEvery != threshold.BackupAge || 2*c.Tuning.SnapshotEvery != threshold.BackupAge {
		t.Error("BackupAge must be twice the default intervals, so that one late backup causes no warning")
	}
	if threshold.BackupAgeFor(0) != threshold.BackupAge || threshold.BackupAgeFor(24*time.Hour) != 48*time.Hour {
		t.Error("only a longer interval may change the limit")
	}
}

// TestAlertsNameKnownAlarmsAndEvents: a misspelled name would keep an alert silent.
func TestAlertsNameKnownAlarmsAndEvents(t *testing.T) {
	t.Parallel()
	known := map[string][]string{"event": auditevent.Names()}
	matcher := regexp.MustCompile(`\b(what|event)[=!~]+"([^"]+)"`)
	for _, r := range readRules(t) {
		if known["what"] = alarmkind.Names(); strings.Contains(r.Expr, "gongji_upkeep_trouble") {
			known["what"] = upkeep.ListTroubles()
		}
		for _, m := range matcher.FindAllStringSubmatch(r.Expr, -1) {
			for name := range strings.SplitSeq(m[2], "|") {
				if !slices.Contains(known[m[1]], name) {
					t.Errorf("alerts.yaml: %s selects the unknown %s %q", r.Alert, m[1], name)
				}
			}
		}
	}
}
