//go:build integration && linux

package runbook_test

// This file follows docs/guides/restore.md.

import (
	"fmt"
	"os"
)

func (s *story) followRestoreGuide() {
	s.open("restore")
	s.loseNodes()
	s.restoreFromGuide()
	s.loseDatabase()
	s.repairFromGuide()
}

// loseNodes waits until the backup has the last payments, so that the recovery's report is the same in every run.
func (s *story) loseNodes() {
	last := find(s.t, `leader, version \S+, applied (\d+)`, s.status(s.bj, "ok +leader"))
	s.bj.nodes[0].retry(`test $(gateway status --lang en | grep -oP 'continuous backup.*entry \K\d+') -ge ` + last)
	for i, n := range s.bj.nodes {
		n.stop()
		must(s.t, os.RemoveAll(n.dir))
		s.bj.nodes[i] = s.newServer(fmt.Sprint("bj", 7+i))
	}
}

func (s *story) restoreFromGuide() {
	bj := s.bj
	gao, he := bj.staff[operator], bj.staff[secondOperator]
	fingerprints := s.joinFromGuide(bj, s.do(step{on: bj.nodes[0], words: "region restore"}))
	for _, who := range []string{"chen", "lin"} {
		s.do(step{on: bj.staff[who], words: "region approve", fingerprints: fingerprints})
	}
	bj.nodes[0].retry("gateway status --output raw | grep -q '\"ready\": *true'")
	for _, m := range []*machine{gao, he} {
		s.do(step{on: m, words: "whoami", until: "."})
	}
	s.do(step{on: gao, words: "recovery show", until: "."})
	s.doByTwo(step{on: gao, words: "recovery finish"}, he)
	s.do(step{on: s.office, words: "--center"})
	s.do(step{on: gao, words: "clearing run", until: "."})
	s.do(step{on: gao, words: "gateway status", until: `(?m)^ok +link`})
	s.connectPlatform(bj)
}

func (s *story) loseDatabase() {
	s.stopDatabase(s.bj)
	s.run("", "cd "+s.database[s.bj].folder+"; chown -R --reference=data backup; rm -r data; mv backup data")
	s.startDatabase(s.bj)
}

func (s *story) repairFromGuide() {
	gao, he := s.bj.staff[operator], s.bj.staff[secondOperator]
	s.do(step{on: gao, words: "gateway status", fails: true, until: `gateway\s+core\s+repair`})
	s.doByTwo(step{on: gao, words: "core repair", fill: []string{"2027-01-04 19:25:00", s.lostSince}}, he)
	s.bj.nodes[0].retry("gateway status --lang en > status.txt; if grep 'being repaired' status.txt; then exit 1; fi")
	s.do(step{on: gao, words: "gateway status", until: `(?m)^ok +core`})
	s.do(step{on: gao, words: "alarms list"})
	s.do(step{on: gao, words: "reconcile run"})
	s.queryBeijing()
}
