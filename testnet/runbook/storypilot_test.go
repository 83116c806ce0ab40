//go:build integration && linux

package runbook_test

// This file follows docs/guides/pilot.md.

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"gongji/adapters/postgres/pgtest"
)

const anyFingerprint = `((?:[0-9a-f]{8}-){3}[0-9a-f]{8})`

// pilotCommandsMax limits the gateway commands that all people together type, up to and including the first payment.
const pilotCommandsMax = 42

func (s *story) followPilot() {
	s.open("pilot")
	var roots, requests []string
	for _, who := range []string{"wang", "li", "zhao"} {
		roots = append(roots, find(s.t, anyFingerprint,
			s.do(step{on: s.office, words: "office key", fill: []string{"wang", who}})))
	}
	s.do(step{on: s.office, words: "office init", fingerprints: roots})
	for _, who := range []string{"wang", "li", "authority"} {
		lowerKeyCost(s.t, s.office.path(who))
	}
	s.guide.take("kafka=") // startKafka has read it.
	s.do(step{on: s.office, words: "office needs", until: "."})
	for _, r := range s.regions() {
		requests = append(requests, s.prepareFromGuide(r))
	}
	s.startFromGuide(requests)
	s.awaitLinks()

	s.awaitLastingDay()
	s.do(step{on: s.bj.hospital, words: "/v1/commitment"})
	s.do(step{on: s.bj.hospital, words: "/v1/grants"})
	s.do(step{on: s.sh.hospital, words: "> payment.json"})
	s.do(step{on: s.sh.hospital, words: "payments/settle", until: `"paid"`})
	if s.t.Logf("%d commands until the first payment", s.commands); s.commands > pilotCommandsMax {
		s.t.Errorf("the first payment takes more than %d commands: move a step behind it", pilotCommandsMax)
	}
	s.do(step{on: s.sh.hospital, words: "payments/reverse", until: `"reversed"`})
	s.queryBeijing()
	for _, r := range s.regions() {
		s.addStaffFromGuide(r)
		s.connectPlatform(r)
	}
}

// prepareMachines provides what the guide requires before its first step.
func (s *story) prepareMachines(r *province) {
	for i := range 3 {
		r.nodes = append(r.nodes, s.newServer(fmt.Sprint(r.prefix, i+1)))
	}
	must(s.t, os.MkdirAll(s.path("backup", r.code), 0o700))
	must(s.t, os.MkdirAll(s.path("safe"), 0o700))
	s.database[r] = &database{folder: s.newSocketFolder()}
	s.startDatabase(r)
	s.t.Cleanup(func() { s.stopDatabase(r) })
	server := s.database[r].server
	r.core.Postgres = server.Connection(pgtest.User, "postgres")
	blocks := readSection(s.t, "core-sql.md", "Connect PostgreSQL").blocks(4)
	people := regexp.MustCompile(`INSERT.*; +-- `+r.code).FindAllString(s.guide.take("INSERT INTO insured").code, -1)
	must(s.t, pgtest.Exec(s.t.Context(), r.core.Postgres, blocks[0]+blocks[1]+strings.Join(people, "\n")))
	r.nodes[0].write("core.yaml", blocks[2])
	r.nodes[0].write("core.connection", server.Connection("gateway", "postgres"))
	r.nodes[0].write("owner.connection", r.core.Postgres)
}

// prepareFromGuide takes a region from its invitation to its approval, and returns the fingerprint of its request.
func (s *story) prepareFromGuide(r *province) string {
	s.prepareMachines(r)
	first := r.nodes[0]
	first.write("core.yaml", s.guide.take("adapter:").code)
	invitation := find(s.t, anyFingerprint, s.do(step{on: s.office, words: "office invite", region: r}))
	first.receive(s.office, r.code+".invite")
	cards := s.enrollFromGuide(r)
	s.writeRules(r)

	description := fill(s.t, r.localize(s.guide.take("invitation:").code),
		"/media/usb", s.path("safe"), "/backup", s.path("backup"))
	if r == s.sh {
		description = fill(s.t, description, s.bj.payer.number, "310101198207160038", s.bj.payer.name, "孙明",
			"5000.00", "800.00")
	}
	first.write("region.yaml", description)
	printed := s.do(step{on: first, words: "region create"})
	fingerprints := append([]string{invitation}, s.joinFromGuide(r, printed)...)
	for _, who := range []string{"chen", "lin"} {
		shown := s.do(step{on: r.staff[who], words: "region approve", fingerprints: fingerprints})
		for _, card := range cards {
			find(s.t, card, shown)
		}
	}
	r.staff["zhou"].receive(r.staff["chen"], "ca.crt")
	s.office.receive(first, r.code+".request")
	return find(s.t, `\.request.*?`+anyFingerprint, printed)
}

// startFromGuide admits both regions with one version of the directory.
func (s *story) startFromGuide(requests []string) {
	s.do(step{on: s.office, words: "office admit", fingerprints: requests})
	for _, who := range s.signers {
		s.do(step{on: s.office, words: "office sign", fill: []string{"wang", who}})
	}
	s.do(step{on: s.office, words: "office publish", until: "."}) // A busy broker may not respond in time.
	for _, r := range s.regions() {
		r.nodes[0].receive(s.office, "office/"+r.code+".reply")
		s.do(step{on: r.nodes[0], words: "region install", region: r})
		s.giveVendorCertificates(r, "")
	}
	for _, r := range s.regions() {
		s.do(step{on: r.nodes[0], words: "gateway status", until: `(?ms)^ok +link.*^ok +backup`})
	}
}

// enrollPerson gives a person a computer, follows the example of the model, and returns the card's fingerprint.
func (s *story) enrollPerson(r *province, who, model string) string {
	m := s.newComputer(r.prefix + "-" + who)
	r.staff[who] = m
	out := s.do(step{on: m, words: "enroll --name " + model, region: r, fill: []string{model, who}})
	if who != "zhou" && who != auditor {
		lowerKeyCost(s.t, m.path(who))
	}
	return find(s.t, anyFingerprint, out)
}

// addStaffFromGuide adds the operators and the auditor to a running region.
func (s *story) addStaffFromGuide(r *province) {
	chen, lin := r.staff["chen"], r.staff["lin"]
	for _, who := range []string{operator, secondOperator, auditor} {
		card, role := s.enrollPerson(r, who, operator), "--role operator"
		if who == auditor {
			role = "--role auditor"
		}
		r.staff[who].receive(chen, "ca.crt")
		chen.receive(r.staff[who], who+".card")
		first, second := s.doByTwo(step{
			on: chen, words: "operators add", fill: []string{operator, who, "--role operator", role},
		}, lin)
		find(s.t, card, first)
		find(s.t, card, second)
	}
	for _, m := range []*machine{chen, lin} { // The next guide is on another day for them.
		m.run("gateway logout")
	}
}

// enrollFromGuide returns the fingerprints of the officers' cards.
func (s *story) enrollFromGuide(r *province) []string {
	r.staff = map[string]*machine{}
	var cards []string
	for _, who := range []string{"chen", "lin", "zhou"} {
		cards = append(cards, s.enrollPerson(r, who, "chen"))
		r.nodes[0].receive(r.staff[who], who+".card")
	}
	r.hospital = s.newComputer(r.prefix + "-vendor")
	for _, name := range []string{"hospital", "app"} {
		s.do(step{on: r.hospital, words: "platforms request", fill: []string{"hospital", name}})
		r.nodes[0].receive(r.hospital, name+"/"+name+".request")
	}
	return cards
}

// writeRules makes the changes that the guide describes in words.
func (s *story) writeRules(r *province) {
	first := r.nodes[0]
	s.do(step{on: first, words: "rules show"})
	rules := fill(s.t, readFile(s.t, first.path("rules.yaml")), `"100000"`, `"`+r.code+`"`, "1999-01-01", s.today(),
		"010-12393", map[string]string{"110000": "010-12393", "310000": "021-12393"}[r.code])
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

// giveVendorCertificates takes them from a folder of the first node.
func (c *country) giveVendorCertificates(r *province, folder string) {
	for _, platform := range []string{"hospital", "app"} {
		for _, name := range []string{"ca.crt", "platforms/" + platform + ".crt"} {
			r.hospital.write(platform+"/"+filepath.Base(name), readFile(c.t, r.nodes[0].path(folder+name)))
		}
	}
}
