//go:build integration && linux

package runbook_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gongji/gateway/client"
	"gongji/gateway/config"
)

// TestNodeProcedures runs the procedures for nodes, disks and sites.
func TestNodeProcedures(t *testing.T) {
	newTrial(t).runProcedures([]procedure{
		{"restart", (*federation).restartRegion},
		{"disks", (*federation).replaceDisks},
		{"divergence", (*federation).investigateDivergence},
		{"move", (*federation).moveNodes},
		{"sites", (*federation).growAndLoseSite},
		{"practice restore", (*federation).practiceRestore},
		{"host", (*federation).hostNode},
	})
}

// restartRegion restarts Beijing's nodes one at a time, to enable tracing.
func (f *federation) restartRegion() {
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, q *http.Request) {
		_ = os.WriteFile(f.path("traced"), []byte(q.URL.Path), 0o600) // A missing file fails the test.
	}))
	f.t.Cleanup(collector.Close)
	f.configure(`\z`, fill(f.t, f.page("README.md", "Enable tracing").blocks(1)[0],
		"http://127.0.0.1:4318", collector.URL, "percent: 10 ", "percent: 100 "), f.beijing.nodes...)
	for _, n := range f.beijing.nodes {
		f.awaitOutput(operator, f.page("nodes.md", "Restart a region").command("members list"),
			`(?s)(.*?(leads|follows)){3}`)
		f.whileStopped(n, "")
	}
	f.pay(f.beijing, f.bill(f.beijing, f.beijing.child, "1.00", "auto"), "captured")
	page, n := f.page("nodes.md", "Hand over and drain"), f.beijing.nodes[0]
	f.retry("", f.as(operator, n, page.command("gateway drain --admin")))
	f.run("", "curl -s --cacert ca.crt "+n.admin+"/readyz", "the node is drained")
	f.do(operator, page.command("--undo"))
	f.retry("", "grep /v1/traces traced")
	f.configure(`^traces:\n(  .*\n)+`, "", f.beijing.nodes...)
}

// replaceDisks lets a node repair a corrupted log, replaces its disk, and moves its archives to another disk.
func (f *federation) replaceDisks() {
	n := f.beijing.nodes[1]
	readSection(f.t, "operations/nodes.md", "Repair a corrupted disk").blocks(0)
	f.whileStopped(n, "printf corrupted | dd of=$(ls data/wal/*.wal) bs=1 seek=4000 conv=notrunc")
	f.retry(n.folder, "grep 'repaired the log' gateway.log")
	f.whileStopped(n, "rm -r data; mkdir data; cp -a ../bj1/data/{evidence,audit} data")
	f.page("nodes.md", "Free disk space").command("archive_dir")
	for _, kind := range []string{"evidence", "audit", "payments"} {
		f.configure(`\z`, kind+": {archive_dir: large/"+kind+"}\n", n)
	}
	f.whileStopped(n, "mkdir large; mv data/{evidence,audit,payments} large")
}

// setMembers writes node_id, listen and peers for all the nodes. Five nodes get three sites.
func (f *federation) setMembers(nodes ...node) {
	var peers strings.Builder
	for i, n := range nodes {
		site := ""
		if len(nodes) == 5 {
			site = ", site: " + []string{"east", "west", "remote"}[i/2]
		}
		fmt.Fprintf(&peers, "  - {id: %s, addr: %q, api: %q%s}\n", n.id, n.peer(), n.api, site)
		f.configure(`^node_id:.*`, "node_id: "+n.id, n)
		f.configure(`^listen:\n(  .*\n)+`, fmt.Sprintf("listen:\n  api: 127.0.0.1:%d\n  admin: 127.0.0.1:%d\n  peer: %s\n",
			n.port(), n.port()+1, n.peer()), n)
	}
	f.configure(`^peers:\n(  .*\n)+`, "peers:\n"+peers.String(), nodes...)
}

// changeMembers runs a membership command for a node that has just started, and waits for its end.
func (f *federation) changeMembers(command string, started node) {
	f.awaitResponse("", started, "/healthz", isOK)
	f.retry("", ": < /dev/tcp/"+strings.Replace(started.peer(), ":", "/", 1))
	f.byOfficers(strings.NewReplacer("10.0.0.4:18002", started.peer(), "10.0.1.2:18002", started.peer()).Replace(command))
	f.do("lin", f.page("nodes.md", "Members").command("list --wait"))
}

func (f *federation) moveNodes() {
	page, nodes := f.page("nodes.md", "Move a node"), f.beijing.nodes
	f.stopNodes(nodes[1])
	nodes[1] = f.nodeAt(f.beijing, "bj2", 113)
	f.setMembers(nodes...)
	f.startNodes(nodes[1])
	f.changeMembers(page.command("move bj2"), nodes[1])
	f.awaitReady(f.beijing)

	f.stopNodes(nodes...)
	for i, n := range nodes {
		nodes[i] = f.nodeAt(f.beijing, n.id, 106+10*i)
	}
	f.setMembers(nodes...)
	for _, n := range nodes {
		f.run(n.folder, page.command("--offline"))
	}
	f.startNodes(nodes...)
	f.awaitReady(f.beijing)
}

// inviteNode lets a new node join with a token. The officers then admit it with a command of the manual.
func (f *federation) inviteNode(id string, offset int, admit string) node {
	n := f.nodeAt(f.beijing, id, offset)
	invite := fill(f.t, f.page("nodes.md", "Add a node").command("members invite"),
		"bj4.example:18002", n.peer(), "bj4", id)
	printed := f.retry("", f.as("chen", f.beijing.nodes[0], invite))
	f.byOfficers(fill(f.t, admit, "bj4", id, "FINGERPRINT", f.join(n, printed)))
	f.do("lin", f.page("nodes.md", "Members").command("list --wait"))
	return n
}

// awaitPeers waits until the upkeep has written exactly these members into the configuration of each.
func (f *federation) awaitPeers(nodes ...node) {
	for _, n := range nodes {
		watch(f.t, "the peers of "+n.id, func() error {
			c, err := config.Load(f.path(n.folder, "gateway.yaml"))
			isUnlisted := func(member node) bool { p, _ := c.Peer(member.id); return p.Addr != member.peer() }
			if err == nil && (len(c.Peers) != len(nodes) || slices.ContainsFunc(nodes, isUnlisted)) {
				return fmt.Errorf("they are %+v", c.Peers)
			}
			return err
		})
	}
}

// growAndLoseSite grows Beijing to five nodes and loses a site. It replaces one lost node, and shrinks to three again.
func (f *federation) growAndLoseSite() {
	r := f.beijing
	f.page("../capacity.md", "Five nodes in three sites (两地三中心)").command("site: east")
	for i, id := range []string{"bj4", "bj5"} {
		r.nodes = append(r.nodes, f.inviteNode(id, 130+10*i, f.page("nodes.md", "Add a node").command("members add")))
	}
	f.awaitPeers(r.nodes...)
	f.setMembers(r.nodes...)
	for _, n := range r.nodes {
		f.whileStopped(n, "")
	}
	for _, n := range r.nodes[2:4] {
		f.kill(filepath.Join(n.folder, "gateway.pid"))
	}
	r.nodes = slices.Delete(r.nodes, 2, 4)
	f.awaitOutput(operator, f.page("../capacity.md", "When a site is lost").command("gateway status"),
		`ok +leader .*: bj[125]`)
	f.pay(f.shanghai, f.bill(f.shanghai, r.child, "1.00", "auto"), "captured")

	n, remote := f.inviteNode("bj6", 150, f.page("nodes.md", "Replace a node").command("members replace")), r.nodes[2]
	for _, id := range []string{"bj4", remote.id} {
		f.changeMembers(fill(f.t, f.page("nodes.md", "Remove a node").command("members remove"), "bj4", id), n)
	}
	f.stopNodes(remote)
	r.nodes[2] = n
	f.awaitPeers(r.nodes...)
	f.setMembers(r.nodes...)
}

// practiceRestore restores the continuous backup on another node, and then a manual one.
func (f *federation) practiceRestore() {
	paid := f.pay(f.beijing, f.bill(f.beijing, f.beijing.child, "1.00", "auto"), "captured")
	f.run(f.beijing.nodes[0].folder,
		fill(f.t, f.page("backup.md", "Take a backup manually").blocks(1)[0], "/backup/110000", f.path("manual")))
	n := f.nodeAt(f.beijing, "practice", 160)
	f.awaitBackup()
	f.restoreWithTokens("backup/110000 "+f.page("backup.md", "Practice a restore").command("--practice"), n)
	f.endPractice(n, paid)

	restore := f.page("backup.md", "Restore each node").command("gateway restore")
	f.run(n.folder, "rm -r data\n"+restore+" --practice --from "+f.path("manual"))
	f.startNodes(n)
	f.endPractice(n, paid)
}

// endPractice reads a payment from the node of a practice restore, and stops it.
func (f *federation) endPractice(n node, paid client.Payment) {
	f.retry("", "gateway platforms call --key "+f.hospitalKey(f.beijing)+" --url "+n.api+
		" GET /v1/payments/"+paid.PaymentID+` | grep '"status":"captured"'`)
	f.stopNodes(n)
}

// hostNode moves a standalone node into a host, and stops and starts it there.
func (f *federation) hostNode() {
	n := f.beijing.nodes[1]
	f.run("", "mkdir -p machine/host/regions; cd machine/host\n"+
		fill(f.t, f.page("../capacity.md", "Set up a host").command("gateway host"), "/var/lib/gongji/", "")+
		" --listen 127.0.0.1:19170,127.0.0.1:19171,127.0.0.1:19172 --monitor 127.0.0.1:19173 >log 2>&1 & echo $! >host.pid")
	f.stopNodes(n)
	const hosted = "machine/host/regions/110000"
	stop := hosted + "/" + f.page("../capacity.md", "Stop, reconfigure or remove a node").command("stop")
	for _, step := range [][2]string{
		{"mv " + n.folder + " " + hosted, "running"}, {"touch " + stop, "stopped"}, {"rm " + stop, "running"},
	} {
		f.run("", step[0])
		f.retry("", "curl -s http://127.0.0.1:19173/regions | grep "+step[1])
	}
}
