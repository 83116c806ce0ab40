//go:build integration && linux

package main_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"gongji/testnet/bench"
)

// TestBenchLargeRegion runs the scenario of a large region at its smallest size. The command itself fails if a bill is
// declined outside the restore, or if the core system's tables disagree.
func TestBenchLargeRegion(t *testing.T) {
	dir := t.TempDir()
	table, report := runBench(t, "--grants", "1000", "--phase", "1s", "--clients-max", "2", "--data", dir,
		"--profiles", dir)
	for _, name := range []string{
		"accounts: CPU of a payment, ms", "wallets: SQL round trips of a payment", "export: grants",
		"restore: SQL round trips of the recovery", "New Year with a 200 ms core: wallets returned",
		"closing with 310000: payments", "closing with core: payments", "premium season: premiums paid",
		"premium season: peak memory of the node, MiB", "core system's tables: captures that agree",
	} {
		if !slices.ContainsFunc(report.Rows, func(r bench.Row) bool { return r.Name == name && r.Gateway > 0 }) {
			t.Errorf("%q was not measured:\n%s", name, table)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "tree-restore-heap.pprof")); err != nil {
		t.Error(err)
	}
	if kept, _ := filepath.Glob(filepath.Join(dir, "tree-1000-grants-*", "pg")); len(kept) != 1 {
		t.Errorf("the state was not kept: %v", kept)
	}
}
