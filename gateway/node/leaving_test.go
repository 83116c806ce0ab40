//go:build !race

package node_test

import (
	"net/http/httptest"
	"strings"
	"testing"

	"gongji/federation"
	"gongji/gateway/command"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/fsm/ledger"
)

// TestCommandsOutlastAMerger: Shanghai is merged into Beijing. Beijing's commands succeed, show the days that
// are still open with Shanghai, and close out the signed one.
func TestCommandsOutlastAMerger(t *testing.T) {
	t.Parallel()
	f := newPairTestbed(t, beijing, shanghai)
	bj, sh := f.newNodes(beijing, 1)[0], f.newNodes(shanghai, 1)[0]
	startAll(t, bj, sh)
	signed := ledger.FindMonth(findLastingDay()) - 1
	for id, day := range map[string]date.Date{"h-310000-a-1": signed, "h-310000-b-1": signed - 1} {
		sh.countClaim(t, id, day)
		bj.runUntil(t, "version was accepted|1 to 128", "reconcile accept --peer 310000 "+id)
	}
	bj.runUntil(t, "310000  closed", "reconcile close --peer 310000 --day "+signed.String())
	f.publishDirectory(func(d *federation.DirectoryData) {
		for i := range d.Members {
			switch m := &d.Members[i]; m.Code {
			case beijing:
				m.Aliases = append(m.Aliases, federation.SuccessorAlias(shanghai))
			case shanghai:
				m.State = federation.MemberClosed
			}
		}
	}, bj, sh)

	listener := httptest.NewServer(bj.node.Admin())
	defer listener.Close()
	unsigned := (signed - 1).String()
	for _, step := range [][2]string{
		{"clearing run", "pair removed"},
		{"links list", ""},
		{"reconcile run", ""},
		{"reconcile run --day " + signed.String(), "310000  closed"},
		{"reconcile run --day " + unsigned, "310000  open"},
		{"clearing close-out --peer 310000", "was created"},
	} {
		var out strings.Builder
		program := command.Program{Stdout: &out, Stderr: &out}
		err := program.Run(t.Context(), strings.Fields(step[0]+" --admin "+listener.URL))
		if err != nil || !strings.Contains(out.String(), step[1]) {
			t.Errorf("%s: %v\n%s", step[0], err, &out)
		}
	}
}
