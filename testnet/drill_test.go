//go:build integration && linux

package main_test

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gongji/testnet/chaos"
)

// TestDrill: faults of a process, a site, a region, the network, a disk and the broker take effect, and no money is
// lost. It needs root. Declines depend on how busy the machine is: of them it only asks that the exit status tells.
func TestDrill(t *testing.T) {
	programs.Testnet(t) // It is built before TMPDIR changes, because it outlives this test's folder.
	dir := t.TempDir()
	t.Setenv("TMPDIR", dir)
	path := filepath.Join(dir, "report.json")
	out, failed := runTestnet(t, "chaos", "--faults", "freeze,flip,cut,disk_full,kafka_empty,lose_site,lose_region",
		"--lasting", "1s", "--report", path)
	raw, err := os.ReadFile(path)
	var report chaos.DrillReport
	if err = errors.Join(err, json.Unmarshal(raw, &report)); err != nil {
		t.Fatal(failed, err)
	}
	verdict := report.Judge()
	if errors.Is(verdict, chaos.ErrMoney) || (verdict == nil) != (failed == nil) || !strings.Contains(out, allOK) ||
		len(report.Steps) != 7 {
		t.Errorf("%v, %v\n%s", failed, verdict, out)
	}
	for _, s := range report.Steps {
		changesLeader := s.Fault != "kafka_empty" && s.Fault != "lose_region"
		if s.Proof == "" || s.Payments <= s.Refused.Payments || (s.LeaderAfter > 0) != changesLeader {
			t.Errorf("%+v", s)
		}
	}
}
