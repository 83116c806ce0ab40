//go:build integration && linux

package runbook_test

// This file follows docs/guides/pilot.md on one machine, with the default configuration.

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gongji/adapters/postgres/pgtest"
)

// coreFile has Beijing's adapter. Without it, Beijing uses the embedded account store.
const coreFile = "core/core.yaml"

// trialSettings are the lines of region.yaml for a region without a core system and without rules of its own.
const trialSettings = "core: embedded\nrules: sample\n"

// renameSamples turns the sample rules into a region's own, by renaming their invented institutions.
const renameSamples = "sed s/示例/试点/"

// newTrial returns a running federation on the broker of the manual's trial.
func newTrial(t *testing.T) *federation {
	t.Helper()
	f := newFederation(t)
	f.startTrialBroker()
	f.setUp()
	return f
}

func (f *federation) setupStep(heading string) section { return readSection(f.t, setupPage, heading) }

func (f *federation) startTrialBroker() {
	f.t.Helper()
	f.definitions = f.setupStep("Try it on one machine").command("kafka=") + "\n"
	f.t.Cleanup(func() { f.kill("broker.pid") })
	f.runTrialBroker()
}

func (f *federation) runTrialBroker() {
	f.t.Helper()
	f.run("", f.setupStep("Try it on one machine").command("testnet broker")+" echo $! > broker.pid")
	f.retry("", ": < /dev/tcp/127.0.0.1/"+strconv.Itoa(f.base+92))
}

// connectPostgres keeps Beijing's accounts in PostgreSQL, as docs/core-sql.md says. It precedes setUp.
func (f *federation) connectPostgres() {
	f.t.Helper()
	f.fillPostgres(f.startPostgres())
}

func (f *federation) fillPostgres(server *pgtest.Server) {
	f.t.Helper()
	blocks := readSection(f.t, "core-sql.md", "Connect PostgreSQL").blocks(4)
	payer, child := f.beijing.payer, f.beijing.child
	// The check of the books needs the first balance.
	must(f.t, pgtest.Exec(f.t.Context(), f.database.Postgres, blocks[0]+blocks[1]+fmt.Sprintf(`
		ALTER TABLE insured ADD opened numeric; `+insertInsured+`
		(1, '%s', '%s', '310', '1', 5000, 5000, 5000), (2, '%s', '%s', '390', '1', 0, 0, 0)`,
		payer.number, payer.name, child.number, child.name)))
	f.write(coreFile, blocks[2])
	f.write("core/core.connection", server.Connection("gateway", "postgres"))
	f.write("core/owner.connection", f.database.Postgres)
}

// setUp creates the federation with Beijing and Shanghai, and a family in each. It needs a running broker.
func (f *federation) setUp() {
	f.t.Helper()
	f.stopAtEnd()
	f.enrollStaff()
	f.run("", f.creationScript())
	f.run("", "gateway rules show 110000 | "+renameSamples+" > own-rules.yaml")
	accounts := "core: " + coreFile + "\nrules: own-rules.yaml\n"
	if f.database.Connection() != "" {
		accounts += "core_owner: core/owner.connection\n"
	} else if f.database.Book == nil {
		f.write("people.csv", readFile(f.t, "../../docs/people.csv"))
		accounts = trialSettings + "people: people.csv\n"
	}
	f.setUpRegion(f.beijing, accounts)
	f.setUpRegion(f.shanghai, trialSettings)
	f.logIn(f.beijing, "chen", "lin")
	if f.database.Postgres != "" { // The page repeats this after each upgrade.
		migrate := readSection(f.t, "core-sql.md", "Connect PostgreSQL").blocks(4)[3]
		f.run(f.beijing.nodes[0].folder, fill(f.t, migrate, "owner.connection", f.path("core", "owner.connection")))
	}
	f.awaitVersion()
	for _, r := range f.regions {
		check := "gateway check"
		if f.isLax { // The release's built-in rules have a premium without its year, but today's do not.
			due := map[*region]string{f.beijing: "platforms", f.shanghai: "rules .*without its year"}[r]
			check = "! gateway check > said.txt && cat said.txt && grep -E 'FAIL +" + due + "' said.txt"
		}
		f.retry(r.nodes[2].folder, check, `ok +kafka`, `ok +roots .*2 of 3`, `(ok|warn) +rules`)
		f.awaitLinks(r)
	}
	f.retry(f.shanghai.nodes[2].folder, "gateway check || true", `warn +rules .*invented`)
	pay := fill(f.t, f.setupStep("Try it on one machine").blocks(3)[2], "bj-", "110000/", "sh-", "310000/")
	f.run("", pay, trialIsPaid)
	f.awaitOutput("lin", "gateway status", `(?s)leader .*: bj\d.*link .*: 310000.*ok +core`)
	f.addFamily(f.shanghai)
}

// setUpRegion runs the steps from the invitation to the reply, and logs the staff in. The settings extend region.yaml.
func (f *federation) setUpRegion(r *region, settings string) {
	f.t.Helper()
	first, localize := r.nodes[0], strings.NewReplacer("110000", r.code, "北京市", r.name).Replace
	admission := f.admissionScript()
	invitation := find(f.t, fingerprintOf, f.run("", localize(f.example("office invite"))))
	f.run("", localize("mkdir -p backup/110000 110000; cd 110000; gateway platforms request hospital")+
		"; gateway platforms request app")
	text := fill(f.t, withSample(f.t, f.describeRegion(), r.payer)+"safe_passphrase_file: safe.phrase\n",
		"bj1=bj1.example, bj2=bj2.example, bj3=bj3.example", listNodes(r.nodes),
		", zhou.card", "", // The procedures must also work with two officers. A country has all three.
		"/media/usb/", "", "/backup", "backup",
		"hospital.request", "110000/hospital/hospital.request", "app.request", "110000/app/app.request")
	text = regexp.MustCompile(`(?m)^(sites|core|core_owner|rules|institutions):.*\n`).ReplaceAllString(text, "")
	text = regexp.MustCompile(`(\w+)\.card`).ReplaceAllString(text, "staff/$1/card.json")
	text = localize(text) + settings + fmt.Sprintln("port:", first.port())
	create := strings.TrimSpace(f.example("region create")) + " --dir " + first.folder
	if f.isLax { // The release's nodes import only a plan that the release has written.
		text = regexp.MustCompile(`(?m)^(core: embedded|rules: sample|core_sample:).*\n`).ReplaceAllString(text, "")
		create = fill(f.t, create, "gateway", programs.ReleaseCommands(f.t))
	}
	if f.isLax && r == f.beijing {
		text = regexp.MustCompile(`safe_passphrase_file:.*\n|, institutions: \[\w+]`).ReplaceAllString(text, "")
	}
	f.write("safe.phrase", safePassphrase)
	f.write("region.yaml", text)

	printed := f.run("", create)
	f.joinAndApprove(r.nodes, printed, invitation)
	admit, _, _ := strings.Cut(admission, "gateway office publish")
	f.run("", fill(f.t, admit, "110000.request",
		filepath.Join(first.folder, r.code)+".request --fingerprint "+find(f.t, `\.request`+fingerprintOf, printed)),
		"2 of 2 signatures")
	f.retry("", strings.TrimPrefix(admission, admit), `version \d+ is published`)
	f.retry(first.folder, fill(f.t, f.example("region install"),
		"110000", f.path("office", r.code)), "The region is ready")
	f.run(first.folder, "for p in hospital app; do cp ca.crt platforms/$p.crt ../$p; done; cat ca.crt >> "+
		f.path(trustedCAs))
	f.awaitReady(r)
	f.logIn(r, operator, secondOperator, auditor)
	f.regions = append(f.regions, r)
}

func listNodes(nodes []node) string {
	var all []string
	for _, n := range nodes {
		all = append(all, n.id+"=127.0.0.1")
	}
	return strings.Join(all, ",")
}

// join uses a node's token from a command's output, starts the node, and returns its fingerprint.
func (f *federation) join(n node, printed string) string {
	f.t.Helper()
	out := f.run("", fill(f.t, readExamples(f.t, "pilot").command("region join"),
		"TOKEN", find(f.t, `region join (\S+/`+n.id+`/\S+)`, printed))+" --dir "+n.folder)
	f.startNodes(n)
	return find(f.t, fingerprintOf, out)
}

// joinAndApprove continues the setup or restore that the first node has printed. The officers type the given
// fingerprints, and then those of the nodes.
func (f *federation) joinAndApprove(nodes []node, printed string, fingerprints ...string) {
	f.t.Helper()
	f.startNodes(nodes[0])
	f.retry("", fmt.Sprint(": < /dev/tcp/127.0.0.1/", nodes[0].port()+1))
	fingerprints = append(fingerprints, find(f.t, nodes[0].id+fingerprintOf, printed))
	for _, n := range nodes[1:] {
		fingerprints = append(fingerprints, f.join(n, printed))
	}
	for _, who := range []string{"chen", "lin"} {
		f.run(filepath.Join("staff", who), ownProfile+readExamples(f.t, "pilot").command("region approve")+
			" --admin "+nodes[0].admin+" --fingerprint "+strings.Join(fingerprints, ","))
	}
}
