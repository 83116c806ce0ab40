//go:build integration && unix

package main_test

import (
	"encoding/json"
	"errors"
	"strconv"
	"strings"
	"testing"

	"gongji/internal/freeport"
	"gongji/testnet/scale"
)

// a region with many peers sends no heartbeats, and it loses no payment to a restart or to forged records. The
// phases are too short for the times to mean anything.
func TestBenchWithPeers(t *testing.T) {
	const peers = 40
	out, err := runTestnet(t, "bench", "--peers", strconv.Itoa(peers), "--phase", "1s",
		"--base-port", strconv.Itoa(freeport.Base(t)))
	table, document, _ := strings.Cut(out, "\n{")
	var r scale.Report
	if err = errors.Join(err, json.Unmarshal([]byte("{"+document), &r)); err != nil {
		t.Fatal(err)
	}
	if r.Failed != 0 || r.Restart.Captured == 0 || r.Forgery.Captured == 0 || r.ForgedRecords == 0 {
		t.Errorf("payments failed, or a phase had no effect:\n%s", out)
	}
	// Heartbeats would be two records a second for each peer. A slow leader's first greetings may fall into the phase.
	if r.IdleRecords >= peers || r.Idle.Series == 0 || r.Idle.HeapMiB == 0 || r.PaymentCPUFew == 0 {
		t.Errorf("the idle region sends heartbeats, or a figure is missing:\n%s", out)
	}
	if !strings.Contains(table, "| Topics for 41 regions | 43 |") {
		t.Errorf("the topics are not one inbox for each region and the authority, and the directory:\n%s", out)
	}
}
