//go:build integration && linux

package runbook_test

// This file follows docs/guides/restore.md. The loss of a whole site is in site_test.go.

import (
	"fmt"
	"os"
)

// These are the chapters of the guide.
const restoreChapter, repairChapter, siteChapter = 1, 2, 3

func (s *story) followRestoreGuide() {
	s.open("restore")
	s.guide.leaveToOtherTest(siteChapter)
	s.awaitBackup() // The recovery's report is then the same in every run.
	s.loseNodes()
	s.restoreFromGuide()
	s.finishFromGuide()
	s.resumeClearingFromGuide()
	s.connectPlatform(s.bj)

	s.stopDatabase(s.bj)
	s.restoreDatabase()
	s.do(step{on: s.bj.staff[operator], words: "gateway status", fails: true, until: asksForRepair})
	s.repairFromGuide()
	s.do(step{on: s.bj.staff[operator], words: "gateway status", until: `(?m)^ok +core`})
	s.checkRepairFromGuide()
	s.queryBeijing()
}

const asksForRepair = `gateway\s+core\s+repair`

// awaitBackup waits until Beijing's backup has the last payments.
func (s *story) awaitBackup() {
	last := find(s.t, `leader, version \S+, applied (\d+)`, s.status(s.bj, "ok +leader"))
	s.bj.nodes[0].retry(`test $(gateway status --lang en | grep -oP 'continuous backup.*entry \K\d+') -ge ` + last)
}

// loseNodes replaces Beijing's machines by empty ones. After a second loss, they keep their addresses.
func (s *story) loseNodes() {
	for i, n := range s.bj.nodes {
		n.stop()
		must(s.t, os.RemoveAll(n.dir))
		if name := fmt.Sprint("bj", 7+i); n.name != name {
			s.bj.nodes[i] = s.newServer(name)
		} else {
			must(s.t, os.Mkdir(n.dir, 0o700))
		}
	}
}

// restoreFromGuide ends when the operators have reached the new nodes.
func (s *story) restoreFromGuide() {
	bj := s.bj
	fingerprints := s.joinFromGuide(bj, s.do(step{on: bj.nodes[0], words: "region restore"}))
	for _, who := range []string{"chen", "lin"} {
		s.do(step{on: bj.staff[who], words: "region approve", fingerprints: fingerprints})
	}
	bj.nodes[0].retry("gateway status --output raw | grep -q '\"ready\": *true'")
	for _, who := range []string{operator, secondOperator} {
		s.do(step{on: bj.staff[who], words: "whoami", until: "."})
	}
}

func (s *story) finishFromGuide() {
	gao := s.bj.staff[operator]
	s.do(step{on: gao, words: "recovery show", until: "."})
	s.doByTwo(step{on: gao, words: "recovery finish"}, s.bj.staff[secondOperator])
}

func (s *story) resumeClearingFromGuide() {
	gao := s.bj.staff[operator]
	s.do(step{on: s.office, words: "--center"})
	s.do(step{on: gao, words: "clearing run", until: "."})
	s.do(step{on: gao, words: "gateway status", until: `(?m)^ok +link`})
}

// restoreDatabase starts Beijing's stopped database from its backup.
func (s *story) restoreDatabase() {
	s.run("", "cd "+s.database[s.bj].folder+"; chown -R --reference=data backup; rm -r data; mv backup data")
	s.startDatabase(s.bj)
}

func (s *story) repairFromGuide() {
	s.doByTwo(step{on: s.bj.staff[operator], words: "core repair"}, s.bj.staff[secondOperator])
	s.bj.nodes[0].retry("gateway status --lang en --ignore-money > status.txt; ! grep 'being repaired' status.txt")
}

func (s *story) checkRepairFromGuide() {
	s.do(step{on: s.bj.staff[operator], words: "alarms list"})
	s.do(step{on: s.bj.staff[operator], words: "reconcile run"})
}
