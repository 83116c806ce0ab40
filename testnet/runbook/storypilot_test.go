//go:build integration && linux

package runbook_test

// This file follows docs/guides/pilot.md.

import (
	"fmt"
	"os"
	"regexp"
	"strings"

	"gongji/adapters/postgres/pgtest"
)

const anyFingerprint = `((?:[0-9a-f]{8}-){3}[0-9a-f]{8})`

func (s *story) followPilot() {
	s.open("pilot")
	for _, who := range []string{"wang", "li", "zhao"} {
		s.do(step{on: s.office, words: "office key", fill: []string{"wang", who}})
	}
	s.do(step{on: s.office, words: "office init"})
	for _, who := range []string{"wang", "li", "authority"} {
		lowerKeyCost(s.t, s.office.path(who))
	}
	s.guide.take("kafka=") // startKafka has read it.
	s.do(step{on: s.office, words: "office needs", until: "."})
	for _, r := range s.regions() {
		s.setUpFromGuide(r)
	}
	s.do(step{on: s.bj.nodes[0], words: "gateway status", until: `(?ms)^ok +link.*^ok +backup`})
	s.awaitLinks()

	s.awaitLastingDay()
	s.do(step{on: s.bj.hospital, words: "/v1/commitment"})
	s.do(step{on: s.bj.hospital, words: "/v1/grants"})
	s.do(step{on: s.sh.hospital, words: "> payment.json"})
	s.do(step{on: s.sh.hospital, words: "payments/settle", until: `"paid"`})
	s.do(step{on: s.sh.hospital, words: "payments/reverse", until: `"reversed"`})
	s.queryBeijing()
	for _, r := range s.regions() {
		s.connectPlatform(r)
	}
}

// prepareMachines provides what the guide requires before its first step.
func (s *story) prepareMachines(r *province) {
	for i := range 3 {
		r.nodes = append(r.nodes, s.newServer(fmt.Sprint(r.prefix, i+1)))
	}
	must(s.t, os.MkdirAll(s.path("backup", r.code), 0o700))
	s.database[r] = &database{folder: s.newSocketFolder()}
	s.startDatabase(r)
	s.t.Cleanup(func() { s.stopDatabase(r) })
	server := s.database[r].server
	r.core.Postgres = server.Connection(pgtest.User, "postgres")
	blocks := readSection(s.t, "core-sql.md", "Connect PostgreSQL").blocks(4)
	person := find(s.t, `(INSERT.*;) +-- `+r.code, readFile(s.t, "../../docs/guides/pilot.md"))
	must(s.t, pgtest.Exec(s.t.Context(), r.core.Postgres, blocks[0]+blocks[1]+person))
	r.nodes[0].write("core.yaml", blocks[2])
	r.nodes[0].write("core.connection", server.Connection("gateway", "postgres"))
	r.nodes[0].write("owner.connection", r.core.Postgres)
}

func (s *story) setUpFromGuide(r *province) {
	s.prepareMachines(r)
	s.guide.take("INSERT INTO insured")
	first := r.nodes[0]
	first.write("core.yaml", s.guide.take("adapter:").code)
	invitation := find(s.t, anyFingerprint, s.do(step{on: s.office, words: "office invite", region: r}))
	first.receive(s.office, r.code+".invite")
	s.enrollFromGuide(r)
	s.writeRules(r)

	first.write("region.yaml", fill(s.t, r.localize(s.guide.take("invitation:").code),
		"/media/usb", s.path("safe"), "/backup", s.path("backup")))
	printed := s.do(step{on: first, words: "region create"})
	fingerprints := append([]string{invitation}, s.joinFromGuide(r, printed)...)
	for _, who := range []string{"chen", "lin"} {
		s.do(step{on: r.staff[who], words: "region approve", fingerprints: fingerprints})
	}
	s.office.receive(first, r.code+".request")
	request := find(s.t, `\.request.*?`+anyFingerprint, printed)
	s.do(step{on: s.office, words: "office admit", region: r, fingerprints: []string{request}})
	for _, who := range s.signers {
		s.do(step{on: s.office, words: "office sign", fill: []string{"wang", who}})
	}
	s.do(step{on: s.office, words: "office publish", until: "."}) // A busy broker may not respond in time.
	first.receive(s.office, "office/"+r.code+".reply")
	s.do(step{on: first, words: "region install", region: r})
	s.handOutCertificates(r, "")
}

func (s *story) enrollFromGuide(r *province) {
	r.staff = map[string]*machine{}
	for _, who := range []string{"chen", "lin", "zhou", operator, secondOperator, auditor} {
		m := s.newComputer(r.prefix + "-" + who)
		r.staff[who] = m
		name := "--name " + who
		if who == "chen" || who == "lin" || who == "zhou" {
			name += " --officer"
		}
		s.do(step{on: m, words: "operators enroll", region: r, fill: []string{"--name chen --officer", name}})
		if who != "zhou" && who != auditor {
			lowerKeyCost(s.t, m.path(who))
		}
		r.nodes[0].receive(m, who+".card")
	}
	r.hospital = s.newComputer(r.prefix + "-vendor")
	for _, name := range []string{"hospital", "app"} {
		s.do(step{on: r.hospital, words: "platforms request", fill: []string{"hospital", name}})
		r.nodes[0].receive(r.hospital, name+"/"+name+".request")
	}
}

// writeRules makes the changes that the guide describes in words.
func (s *story) writeRules(r *province) {
	first := r.nodes[0]
	s.do(step{on: first, words: "rules show"})
	rules := fill(s.t, readFile(s.t, first.path("rules.yaml")), `"100000"`, `"`+r.code+`"`, "1999-01-01", s.today())
	first.write("rules.yaml", regexp.MustCompile(`(?m)^institutions:.*\n(  .*\n)+`).ReplaceAllString(rules, ""))
	s.do(step{on: first, words: "rules check"})
	first.write("institutions.csv", r.localize(s.guide.take("机构代码").code))
}

// joinFromGuide starts a region's nodes, and returns their fingerprints. The first node has printed the tokens.
func (s *story) joinFromGuide(r *province, printed string) []string {
	r.nodes[0].start()
	fingerprints := []string{find(s.t, r.nodes[0].name+`\b.*?`+anyFingerprint, printed)}
	for _, n := range r.nodes[1:] {
		token := find(s.t, `region join (\S+/`+n.name+`[.\w]*/\S+)`, printed)
		out := s.do(step{on: n, words: "region join", fill: []string{"TOKEN", strings.TrimSpace(token)}})
		fingerprints = append(fingerprints, find(s.t, anyFingerprint, out))
		n.start()
	}
	return fingerprints
}
