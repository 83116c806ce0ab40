//go:build integration || race

package command_test

import "testing"

// TestCheckRejectsBackupInsideTheDataFolder: neither folder exists before the first start.
func TestCheckRejectsBackupInsideTheDataFolder(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.joinRegion()
	for target, want := range map[string]string{
		"data/backup": "FAIL +backup .*inside data_dir", "data-backup": "warn +backup .*does not exist yet",
	} {
		r.copyChanged("110000/n1/gateway.yaml", "110000/n1/backup.yaml", "peers:\n",
			"backup: {target: "+target+"}\npeers:\n")
		_, _ = r.want("check --config @110000/n1/backup.yaml", want)
	}
}
