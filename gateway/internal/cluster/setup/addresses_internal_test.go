package setup

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"gongji/crypto/sm/emm"
	"gongji/internal/freeport"
)

// TestWrongAddressIsNamed: only the node with the plan's key counts as reached.
func TestWrongAddressIsNamed(t *testing.T) {
	t.Parallel()
	test := AddressTest{Folder: Folder(t.TempDir()), Listen: func(ctx context.Context, addr string) (net.Listener, error) {
		return new(net.ListenConfig).Listen(ctx, "tcp", addr)
	}}
	defer test.Close()
	state, err := test.Folder.Begin(emm.New(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	own := Node{ID: "n1", Host: "127.0.0.1", Port: freeport.Base(t)}
	for want, addr := range map[string]string{
		"Another node": own.Reach().Peer, "port is closed": own.Reach().API, "cannot be resolved": "no..name:18002",
	} {
		test.run(t.Context(), state.Keys, addressList{
			Nodes: []Node{own, NodeAt("n2", addr)}, Keys: map[string][]byte{"n1": state.Keys.TLS, "n2": {1}},
		})
		if got := test.report.Fault.EN; !strings.Contains(got, want) || !strings.Contains(got, "node n2 at "+addr) {
			t.Errorf("%s: %s", addr, got)
		}
	}
	if cause := probeNode(t.Context(), own, state.Keys.TLS); cause.EN != "" {
		t.Error(cause)
	}
	silent, err := test.Listen(t.Context(), "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	cause := probeNode(ctx, NodeAt("n2", silent.Addr().String()), nil)
	if !strings.Contains(cause.EN, "Nothing responds") {
		t.Error(cause)
	}
}

// TestOnlyCurrentReportsCount: a changed address voids the reports.
func TestOnlyCurrentReportsCount(t *testing.T) {
	t.Parallel()
	f := Founder{Folder: Folder(t.TempDir())}
	g, _ := f.Folder.ReadFounding(emm.New())
	g.Draft = &Draft{Plan: Plan{Nodes: []Node{{ID: "n1"}, {ID: "n2"}}}}
	want := func(report addressReport, untested int) {
		t.Helper()
		if err := f.storeReport(g, "n2", report); err != nil || len(g.judgeAddresses().Untested) != untested {
			t.Errorf("%+v, %v", g.judgeAddresses(), err)
		}
	}
	want(addressReport{}, 1)
	want(addressReport{List: g.listAddresses().digest()}, 0)
	want(addressReport{}, 0)
	g.Draft.Plan.Nodes[0].Port++
	want(addressReport{}, 1)
}
