//go:build integration && linux

package runbook_test

// This file runs the procedures that change pairs and protocols.

const directoryPage = "operations/directory.md"

// closeAndReopenPair closes a pair that has no entry, and reopens it.
func (f *federation) closeAndReopenPair() {
	f.t.Helper()
	blocks := readSection(f.t, directoryPage, "Close and reopen a pair").blocks(2)
	f.run("", blocks[0], `pair 110000-310000 CLOSES`)
	f.awaitVersion()
	f.run("", blocks[1], `no longer need an entry \(1\)`, `pair entries: 0`)
	f.awaitVersion()
}

// leaveAndRejoinInboxes moves Fuzhou to pair topics, pays through them, and changes back to inboxes.
func (f *federation) leaveAndRejoinInboxes() {
	f.t.Helper()
	back := readSection(f.t, directoryPage, "Return to pair topics")
	for _, r := range f.regions {
		f.run("", back.command("kafka needs")+" $kafka_admin --config "+r.nodes[0].folder+"/gateway.yaml")
	}
	f.run("", back.blocks(1)[0], `pair entries: 2`)
	f.awaitVersion()
	f.verify("returning to pair topics")
	blocks := readSection(f.t, directoryPage, "Change to inboxes").blocks(2)
	f.run("", blocks[0], `protocol changes from 1 to 5`)
	f.awaitVersion()
	f.run("", blocks[1], `no longer need an entry \(2\)`)
	f.awaitVersion()
}

// awaitVersion waits until every node uses the published directory.
func (f *federation) awaitVersion() {
	f.t.Helper()
	for _, r := range f.regions {
		for _, n := range r.nodes {
			f.retry(n.folder, "cmp data/directory-in-force.json ../../office/directory.json")
		}
	}
}

// isolatePair restarts the nodes of Beijing and Shanghai with pair topics between them.
func (f *federation) isolatePair() {
	page := f.page("inboxes.md", "Keep pair topics for isolation")
	for r, peer := range map[*region]*region{f.beijing: f.shanghai, f.shanghai: f.beijing} {
		f.configure(`^kafka:\n`, fill(f.t, page.blocks(1)[0], "310000", peer.code), r.nodes...)
		f.run(r.nodes[0].folder, page.command("kafka needs")+" --config gateway.yaml --make $kafka_admin")
		for _, n := range r.nodes {
			f.stopNodes(n)
			f.startNodes(n)
			f.awaitReady(r)
		}
	}
	f.awaitOutput(operator, page.command("links list")+" --admin URL", "310000.*pair_topics")
}
