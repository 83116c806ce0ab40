package overview_test

import (
	"testing"
	"testing/synctest"
	"time"

	"gongji/federation"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/simtest/regiontest"
)

// TestPeerThatHasStoppedTheLink: it responds to probes, but takes no hold.
func TestPeerThatHasStoppedTheLink(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		h := openHospital(t, 5*time.Hour)
		n, id := h.visit.Nodes[0], h.visit.nameNode(0)
		w := overview.New(overview.Deps{
			Config: config.Config{Region: string(h.visit.Code), NodeID: id, DataDir: t.TempDir()},
			Log:    watchedLog{n.Log, h.visit}, Ledger: n.Ledger, Vault: n.Vault, Now: time.Now, Logger: n.Logger(),
			Members: func() []admin.Member { return []admin.Member{{ID: id, Peer: id, Voter: true}} },
			Signs:   func() overview.Signs { return overview.Signs{} },
			Report: func() overview.Report {
				n.Exchange.ProbePeers(t.Context())
				links, _ := n.Exchange.Peers()
				return overview.Report{Links: links, Core: admin.Core{State: admin.CoreAnswers}}
			},
		})
		t.Log(h.pay(h.child, "1.00", "auto").Status)
		time.Sleep(time.Minute)
		var link ledger.LinkRecord
		read := func(v ledger.View) error {
			var err error
			link, err = v.Link(regiontest.Shanghai)
			return err
		}
		h.must(h.home.ReadState(read))
		_, err := h.home.Put(t.Context(), &ledger.Deliver{Peer: regiontest.Shanghai, Parcels: []ledger.Parcel{{
			Epoch: link.In.Epoch, Protocol: link.Protocol, Leaves: make([]byte, 32),
			Messages: []ledger.InMessage{{Number: link.In.Applied, Body: []byte{1}}},
		}}})
		h.must(err)
		if h.must(h.home.ReadState(read)); !link.In.Forked {
			t.Fatal("setup: the link has not stopped")
		}
		for i := range 4 {
			p := h.pay(h.child, "1.00", "auto")
			for range 15 {
				time.Sleep(time.Second)
				w.DescribeRegion(t.Context())
			}
			peer := w.DescribeRegion(t.Context()).Neighbours[0]
			if peer.Pay.Level != admin.LevelDown {
				t.Errorf("bill %d is %s, %d messages wait, and the peer is %+v", i, p.Status, peer.Waiting, peer.Pay)
			}
		}
	})
}

// TestTimeoutIsNoEvidence: only a response makes a peer healthy.
func TestTimeoutIsNoEvidence(t *testing.T) {
	t.Parallel()
	keys, err := regiontest.New(regiontest.Config{
		Absent: []federation.Region{"110000", "310000", "350100"}, ListsPairs: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	for _, probe := range []string{"", admin.ObstacleUnstated} {
		f := makeFacts(keys.Directory)
		f.Members[0].Report.Links[0].Obstacle = probe
		f.Counts.Newest = map[string]overview.Response{"310000": {At: f.Now.Add(-25 * time.Second), Obstacle: "timeout"}}
		if n := overview.Judge(f).Neighbours[0]; n.Pay.Level == admin.LevelGood {
			t.Errorf("probe %q, the last hold timed out 25 s ago: %+v", probe, n.Pay)
		}
	}
}
