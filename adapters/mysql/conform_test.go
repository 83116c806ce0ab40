//go:build integration

package mysql_test

import (
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
)

func checkConformity(t *testing.T, core adapters.Core) {
	t.Helper()
	report := adaptertest.RunCoreContract(t, core, adaptertest.ConformOptions{
		Person: anna, Unknown: nobody, Suspended: &boris, Resident: &celia, RefPrefix: "run-", Clock: time.Now, Attempts: 3,
	})
	if !report.OK() {
		t.Error(report)
	}
}

// TestAccountsInMySQLConform takes the money at the hold, and at the capture.
func TestAccountsInMySQLConform(t *testing.T) {
	t.Parallel()
	for name, atCapture := range map[string]bool{"hold": false, "capture": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			onEachServer(t, func(t *testing.T, r *region) {
				s := testStatements()
				s.AtCapture = atCapture
				core := r.openCore(t, s)
				checkConformity(t, core)
				must(t, core.Probe(t.Context()))
				r.wantBalance(t, 5000)
			})
		})
	}
}
