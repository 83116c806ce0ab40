//go:build integration && linux

package runbook_test

// This file changes a federation of the newest release from pair topics to inboxes.

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"time"

	"gongji/crypto/sm/emm"
	fed "gongji/federation"
	"gongji/testnet/poll"
)

// changeOverToInboxes begins with Shanghai on pair topics, and with Fuzhou, which has no inbox and no open pair.
// Beijing first skips the step. Both regions then follow it in turn, under load and with an open hold.
func (f *federation) changeOverToInboxes() {
	steps := f.page("upgrade.md", "Change over to inboxes").blocks(4)
	bj, sh, release := f.beijing, f.shanghai, programs.ReleaseCommands(f.t)
	f.inRegions(release + " kafka needs --config gateway.yaml --pair-topics 310000 $make")
	f.run("", fill(f.t, steps[1], "gateway directory", release+" directory", "--protocol 5", "--protocol 1"))
	f.addRegionByFiles(release, "--open")
	f.awaitRoutes("pair_topics")
	f.wantOpenPairs()
	held := f.pay(sh, f.bill(sh, bj.child, "2.00", "manual"), "held")
	stopLoad := f.startLoad()

	f.skipChangeover(bj.nodes[2])

	f.run(sh.nodes[0].folder, steps[0])
	f.run("", steps[1], "protocol changes from 1 to 5")
	f.awaitVersion()
	for _, r := range f.regions {
		f.retry(r.nodes[0].folder, f.as(operator, r.nodes[0], fill(f.t, steps[2], "list", "list | grep 'route inbox'")))
	}
	f.wantOpenPairs()
	f.run("", "sed 's/^region:.*/region: \"350100\"/' 310000/sh1/gateway.yaml > 310000/sh1/fuzhou.yaml")
	f.run(sh.nodes[0].folder, fill(f.t, steps[0], "gateway.yaml", "fuzhou.yaml"))
	f.run("", fill(f.t, steps[1], "310000", f.fuzhou.code), `keep them closed \(2\)`)
	f.awaitVersion()
	f.wantOpenPairs()
	f.run("", steps[3], `no longer need an entry \(1\)`)
	f.awaitVersion()
	f.wantOpenPairs()

	stopLoad()
	confirm := fmt.Sprintf(`{"request_id":%q}`, f.newRequestID())
	await(f.t, "the confirmation", func() error {
		return f.call(sh, http.MethodPost, "/v1/payments/"+held.PaymentID+"/confirm", confirm, &held)
	})
	must(f.t, f.journal.AddPayment(sh.code, &held))
	f.isolatePair()
}

// skipChangeover starts this release on a node of a region that has pair topics, and then the previous one again.
func (f *federation) skipChangeover(n node) {
	f.run(n.folder, "! gateway check --lang en > said.txt && cat said.txt", `FAIL +kafka .*none.*310000`)
	f.stopNodes(n)
	f.run(n.folder, "! gateway --config gateway.yaml > said.txt 2>&1 && cat said.txt",
		`310000.*Start this node with 0\.6\.0 again.*upgrade\.md#change-over-to-inboxes`)
	f.startNodes(n)
	f.awaitReady(f.beijing)
}

// wantOpenPairs checks that only Beijing and Shanghai are open to each other in the published directory.
func (f *federation) wantOpenPairs() {
	f.t.Helper()
	d, err := fed.LoadDirectory(emm.New().Sum, []byte(readFile(f.t, f.path("office", "directory.json"))))
	must(f.t, err)
	now := f.now()
	if !d.PairOpen("110000", "310000", now) || d.PairOpen("110000", "350100", now) || d.PairOpen("310000", "350100", now) {
		f.t.Fatalf("version %d has the pairs %+v", d.Version(), d.Data().Pairs)
	}
}

// startLoad sends bills in both directions. The returned function ends the load, and wants every bill to be paid.
func (f *federation) startLoad() func() {
	ctx, cancel := context.WithCancel(f.t.Context())
	var load sync.WaitGroup
	f.t.Cleanup(func() { cancel(); load.Wait() })
	bills := map[*region][]string{}
	load.Go(func() {
		for poll.Pause(ctx, 200*time.Millisecond) {
			for at, home := range map[*region]*region{f.beijing: f.shanghai, f.shanghai: f.beijing} {
				bill := f.bill(at, home.child, "0.10", "auto")
				bills[at] = append(bills[at], bill)
				// Every bill is sent again at the end, as after a lost response.
				_, _ = f.send(at, bill) //nolint:contextcheck // The last payment outlasts the load.
			}
		}
	})
	return func() {
		cancel()
		load.Wait()
		for at, list := range bills {
			for _, bill := range list {
				f.pay(at, bill, "captured")
			}
			f.t.Logf("%s has sent %d bills", at.code, len(list))
		}
	}
}

// isolatePair restarts the release's nodes with kafka.pair_topics.
func (f *federation) isolatePair() {
	for r, peer := range map[*region]*region{f.beijing: f.shanghai, f.shanghai: f.beijing} {
		f.addSettings(fmt.Sprintf("kafka: {pair_topics: [%q]}", peer.code), r.nodes...)
		f.restartInTurn(r)
	}
	f.awaitRoutes("pair_topics")
}

// removePairTopics follows the error with which this release rejects the setting.
func (f *federation) removePairTopics(n node) {
	f.run(n.folder, "! gateway --config gateway.yaml > said.txt 2>&1 && cat said.txt", `kafka.pair_topics.*remove the key`)
	f.configure(`^ +pair_topics:\n +- .*\n`, "", n)
}

func (f *federation) restartInTurn(r *region) {
	for _, n := range r.nodes {
		f.stopNodes(n)
		f.startNodes(n)
		f.awaitReady(r)
	}
}

// findRoute returns how a region sends to the other one.
func (f *federation) findRoute(r *region) string {
	for _, n := range r.nodes {
		if s := f.status(n); s.Leader == n.id {
			for _, l := range s.Peers {
				if l.Region != f.fuzhou.code {
					return l.Route
				}
			}
		}
	}
	return ""
}

func (f *federation) awaitRoutes(want string) {
	f.t.Helper()
	await(f.t, "the routes", func() error {
		if there, back := f.findRoute(f.beijing), f.findRoute(f.shanghai); there != want || back != want {
			return fmt.Errorf("they are %q and %q", there, back)
		}
		return nil
	})
}

// awaitSameRoute waits until a leader of the release has followed an upgraded leader to the inboxes.
func (f *federation) awaitSameRoute() {
	f.t.Helper()
	await(f.t, "the routes", func() error {
		if there, back := f.findRoute(f.beijing), f.findRoute(f.shanghai); there != back || there == "" {
			return fmt.Errorf("they are %q and %q", there, back)
		}
		return nil
	})
}
