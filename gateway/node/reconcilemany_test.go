package node_test

import (
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/command"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestReconcileCommandsSkipIdlePeers: with many inbox peers, the commands neither list nor query idle ones.
func TestReconcileCommandsSkipIdlePeers(t *testing.T) {
	t.Parallel()
	codes := []federation.Region{beijing, shanghai}
	for i := range admin.FewPeersMax {
		codes = append(codes, federation.Region(strconv.Itoa(440001+i)))
	}
	f := newTestbed(t, beijing)
	var err error
	if f.keys, err = regiontest.New(regiontest.Config{Absent: codes}); err != nil {
		t.Fatal(err)
	}
	bj := f.newNodes(beijing, 1)[0]
	startAll(t, bj)
	listener := httptest.NewServer(bj.node.Admin())
	defer listener.Close()
	past := date.Of(time.Now()) - 40
	until(t, "Shanghai reports a day", func() bool {
		c := &ledger.AmendDays{Peer: shanghai, Reported: []ledger.ReportedDay{{Day: past}}}
		_, failed := leader.Propose(t.Context(), bj.node.Log(), c)
		return failed == nil
	})
	for args, want := range map[string]string{
		"show":               past.String() + "  310000  open, overdue",
		"show --peer=440001": "no movements in this region",
		"close":              "No peer region has movements",
	} {
		var out strings.Builder
		p := command.Program{Stdout: &out, Stderr: &out}
		status := p.Run(t.Context(), strings.Fields("reconcile "+args+" --admin "+listener.URL))
		if !strings.Contains(out.String(), want) || strings.Count(out.String(), "\n") != 1 {
			t.Errorf("%s ended with %v and printed %q, want one line with %q", args, status, &out, want)
		}
	}
}
