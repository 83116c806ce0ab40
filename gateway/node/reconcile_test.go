//go:build !race

package node_test

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gongji/adapters"
	"gongji/adapters/adaptertest"
	"gongji/gateway/command"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

// TestReconcileCommands follows docs/operations/reconcile.md at a node that does not lead.
func TestReconcileCommands(t *testing.T) {
	t.Parallel()
	f := newTestbed(t, beijing, shanghai)
	bj, sh := f.newNodes(beijing, 3), f.newNodes(shanghai, 1)[0]
	core := adaptertest.NewCoreWith(adaptertest.SimOptions{
		Clock: time.Now, Claims: adapters.Capabilities{NativeHolds: true, RemembersRefusals: true},
	})
	for _, p := range bj {
		p.deps.Core = core
	}
	startAll(t, bj[0], bj[1], bj[2], sh)
	if lead, _ := bj[0].node.Log().Leadership(); lead.Leader {
		bj = bj[1:]
	}
	listener := httptest.NewServer(bj[0].node.Admin())
	defer listener.Close()
	say := func(want string, args ...string) {
		t.Helper()
		until(t, want, func() bool { // a busy machine may change leaders
			var out strings.Builder
			p := command.Program{Stdout: &out, Stderr: &out}
			_ = p.Run(t.Context(), append(append([]string{"reconcile"}, args...), "--admin", listener.URL))
			return strings.Contains(out.String(), want) || args[0] == "accept" && strings.Contains(out.String(), "1 to 128")
		})
	}
	const id, peer = "h-310000-lost-1", "--peer=310000"
	past := date.Of(time.Now()) - 2
	day := "--day=" + past.String()
	until(t, "Shanghai counts a movement", func() bool {
		_, err := leader.Propose(t.Context(), sh.node.Log(), &ledger.AmendDays{Peer: beijing, Amendments: []ledger.Amendment{
			{Old: ledger.PairMovement{ID: id}, New: ledger.PairMovement{ID: id, Day: past, Of: past, Amount: 10_00}},
		}})
		return err == nil
	})
	say("net 0.00  0 differences", "run", "--day=today")
	say("尚未结束", "close", "--day=today")
	say("YYYY-MM-DD", "run", "--day=2999-01-01")
	say("links list", "show", "--peer=999999")
	say(`missing_here "`+id, "close", day)
	say("310000  differing, overdue", "show")
	say("there 10.00 on", "explain", peer, id)
	say("version was accepted", "accept", peer, id)
	say("310000  closed  payable 10.00", "close", peer, day)
	say(`"signature":"`, "show", day, "-o", "json")
	say(`missing_there "`+id, "run", "--peer=core", day)
	file := filepath.Join(f.dir, "core.csv")
	for amount, want := range map[string]string{
		"10": "core  closed", "1": "begin with h-: 1", "9.5": "there 9.50", "ten": "金额",
	} {
		if err := os.WriteFile(file, []byte("流水号,类型,金额\n"+id+",扣款,"+amount+"\nX1,扣款,10\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		say(want, "run", day, "--file", file)
	}
}
