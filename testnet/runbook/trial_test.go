//go:build integration && linux

package runbook_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// trialIsPaid matches the response to the trial's first bill.
const trialIsPaid = `"result":"paid".*"relatives_paid":"0.01"`

// TestTrialOnOneMachine runs the setup page's trial, loses Beijing's leader, and pays between the regions again.
func TestTrialOnOneMachine(t *testing.T) {
	f := newFederation(t)
	blocks := readSection(t, "operations/setup.md", "Try it on one machine").blocks(3)
	find(t, `for who in lin zhou; do\s+gateway region approve`, blocks[0]) // Other tests take the first two officers.
	f.write("people.csv", readFile(t, "../../docs/people.csv"))
	f.definitions = `trap 'for pid in $(jobs -p); do echo $pid > $pid.pid; done' EXIT; ` +
		fill(t, blocks[0], "& done", "& echo $! > $node.pid; done")
	t.Cleanup(func() {
		files, _ := filepath.Glob(f.path("*.pid"))
		for _, file := range files {
			f.kill(filepath.Base(file))
		}
	})
	for line := range strings.Lines(fill(t, blocks[1], "19100", fmt.Sprint(f.base+100), "19200", fmt.Sprint(f.base+200))) {
		if strings.HasPrefix(line, "gateway status") {
			f.retry("", strings.TrimSpace(line)+" | grep -E 'ok +link'")
		} else {
			f.run("", line)
		}
		f.retry("", fmt.Sprint(": < /dev/tcp/127.0.0.1/", f.base+92))
	}
	f.run("", blocks[2], trialIsPaid)

	leader := find(t, `"leader": ?"(bj\d)"`,
		f.retry("", `gateway status --output raw --profile bj-gao | grep -E '"leader": ?"bj'`))
	f.kill(leader + ".pid")
	other := map[bool]string{true: "bj2", false: "bj1"}[leader == "bj1"]
	f.retry("", "gateway status --config "+other+`/gateway.yaml >status.txt && exit 1; cat status.txt
		grep -E 'FAIL +node .*: `+leader+`' status.txt; grep -E 'ok +link' status.txt
		grep -E 'ok +keys .*sign-' status.txt; if grep -E '(warn|FAIL) +backup' status.txt; then exit 1; fi`)
	// A payment may be declined until Shanghai has reached the new leader, and a repeated request gets the same result.
	again := fill(t, blocks[2], "first-payment", "second-payment-$$", "bill-1", "second-bill-$$")
	again = again[:strings.Index(again, "digest=")] + again[strings.LastIndex(again, "gateway platforms"):]
	f.retry("", "{ "+again+"} | grep -E '"+trialIsPaid+"'")
}
