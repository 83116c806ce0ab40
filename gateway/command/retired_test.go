package command_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// TestRetiredKeyStopsNoRestore: the node rejects a value that it cannot honor, and a restore only warns of it.
func TestRetiredKeyStopsNoRestore(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.joinRegion()
	const plain, retired = "110000/n1/gateway.yaml", "110000/n1/retired.yaml"
	r.check(os.Mkdir(r.path("empty"), 0o700))
	_, without := r.want("restore --from @empty --config @" + plain)
	for value, verdict := range map[string]string{
		"1.3": "warn +config .*retired key.*admin_tls.min_tls", "1.4": "FAIL +config (?s:.*)remove the key",
	} {
		r.copyChanged(plain, retired, "\nkeys:", "\nadmin_tls: {min_tls: '"+value+"'}\nkeys:")
		_, _ = r.want("check --config @"+retired, verdict)
		_, err := r.want("restore --from @empty --config @"+retired, "admin_tls.min_tls is retired, and is ignored")
		if fmt.Sprint(err) != fmt.Sprint(without) || strings.Contains(fmt.Sprint(err), "config") {
			t.Errorf("%s: the restore ends with %v, and without the key with %v", value, err, without)
		}
	}
}

// TestCheckWarnsOfUpgradeSettings: both mistakes would keep a stopped region from serving again.
func TestCheckWarnsOfUpgradeSettings(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.joinRegion()
	const plain, held = "110000/n1/gateway.yaml", "110000/n1/held.yaml"
	if said, _ := r.want("check --config @" + plain); strings.Contains(said, "upgrade.") {
		t.Error(said)
	}
	r.copyChanged(plain, held, "\nkeys:", "\nupgrade: {hold: true, without: [n1, bj3]}\nkeys:")
	said, _ := r.want("check --config @"+held, "warn +config .*upgrade.hold is set", "warn +config .*not in peers: bj3")
	if strings.Contains(said, "not in peers: n1") {
		t.Error(said)
	}
}
