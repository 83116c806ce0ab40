//go:build integration && linux

package runbook_test

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"gongji/adapters/postgres/pgtest"
	"gongji/testnet/runner"
	"gongji/testnet/topology"
)

// TestRunbooks runs the manual's procedures one after the other on one federation, with Apache
// Kafka (TLS, SCRAM, ACLs, quotas) and with Beijing's accounts in PostgreSQL. After each procedure it changes every
// leader, pays between all regions, and checks I-1 to I-11.
func TestRunbooks(t *testing.T) {
	f := newFederation(t)
	firstDay := f.today()
	f.startKafka()
	server := f.startPostgres()
	f.stopAtEnd()

	f.setUp(func() {
		f.connectPostgres(server)
		f.configureBackup()
		f.configureRetention()
	})
	f.addPeople()
	f.checkKafka()
	f.verify("set-up")

	f.enterLifeEvents()
	f.replaceKeys()
	f.verify("life events and replacing keys")
	f.verify("replacing keys, with the third node as the leader")

	f.addRegion()
	f.publishAliases()
	f.importInstitutions()
	f.closeAndReopenPair()
	f.leaveAndRejoinInboxes()
	f.stopFlood()
	f.verify("adding a region, aliases, institutions and a flood")

	lost := f.loseBeijing()
	f.restoreBeijing()
	f.recoverBeijing(lost.local.Legs[0])
	f.judgeRecovery(lost)
	f.awaitDeletion()
	f.verify("recovering a region")

	f.paySuspenseItem()
	f.verify("paying out a suspense item")

	f.closeDays(firstDay)
	f.reconcileWithCore(firstDay)
	f.repairArchive()
	f.verify("closing the day and repairing an archive")
}

// checkKafka repeats the creation of topics and ACLs, which must change nothing, and checks the result.
func (f *federation) checkKafka() {
	f.t.Helper()
	blocks, folder := readSection(f.t, "kafka.md", "Create topics and ACLs").blocks(2), f.beijing.nodes[0].folder
	f.run("", fill(f.t, blocks[0], "--brokers kafka-1.example:9093 --user gongji-office", "$(kafka office)"),
		"kafka-acls", "gongji-office")
	f.run(folder, blocks[1], "kafka-topics", "110000")
	direct := readSection(f.t, "kafka.md", "Create topics and ACLs").command("--make --admin-user")
	direct = fill(f.t, direct, "file admin-password", "file "+f.path("admin.password"))
	f.run(folder, strings.TrimSpace(blocks[1])+" "+direct)
	f.retry(folder, readSection(f.t, "kafka.md", "Troubleshoot Kafka").blocks(1)[0])
}

func (f *federation) startTrialBroker() {
	f.t.Helper()
	f.definitions = readSection(f.t, bringUp, "Try it on one machine").blocks(2)[1]
	f.t.Cleanup(func() { f.kill("broker.pid") })
	f.runTrialBroker()
}

func (f *federation) runTrialBroker() {
	f.t.Helper()
	trial := readSection(f.t, bringUp, "Try it on one machine")
	f.run("", "exec > broker.log 2>&1\n"+trial.command("testnet broker")+" echo $! > broker.pid")
	f.retry("", ": < /dev/tcp/127.0.0.1/"+strconv.Itoa(f.base+92))
}

// setUp runs the 15 steps of bringUp. configure runs before the nodes are checked and started.
func (f *federation) setUp(configure func()) {
	f.t.Helper()
	start := f.createRegions()
	configure()
	f.run("", "#"+start, `ok +kafka`, `ok +roots .*2 of 3`, `warn +rules .*invented test data`)
	pay, look, _ := strings.Cut(readSection(f.t, bringUp, "The first payment").blocks(1)[0], "# 15.")
	f.run("", pay, `"status":"captur(ed|ing)".*"held":"200.00"`)
	out := f.retry("", "#"+look)
	if !regexp.MustCompile(`(?s)leader .*: bj\d.*link .*: 310000.*ok +core`).MatchString(out) {
		f.t.Fatalf("the status of Beijing:\n%s", out)
	}
}

// createRegions runs the first ten steps, and returns the two that start the nodes.
func (f *federation) createRegions() string {
	f.t.Helper()
	block := func(heading string) string { return readSection(f.t, bringUp, heading).blocks(1)[0] }
	f.run("", block("Create the federation authority")+block("Request membership")+block("Admit the regions"),
		"2 of 2 signatures", "version 1 is published")
	join, start, _ := strings.Cut(block("Start the regions"), "# 11.")
	f.run("", join)
	return start
}

// connectPostgres keeps Beijing's accounts in PostgreSQL, as docs/core-postgres.md says.
func (f *federation) connectPostgres(server *pgtest.Server) {
	f.t.Helper()
	blocks := readSection(f.t, "core-postgres.md", "Connect PostgreSQL").blocks(4)
	payer, child := f.beijing.payer, f.beijing.child
	// The check of the books needs the two opening balances.
	must(f.t, pgtest.Exec(f.t.Context(), f.database.Postgres, blocks[0]+blocks[1]+fmt.Sprintf(`
		ALTER TABLE insured ADD opened numeric, ADD year_balc numeric;
		INSERT INTO insured VALUES (1, '%s', '%s', '310', '1', 5000, 5000, 5000), (2, '%s', '%s', '390', '1', 0, 0, 0)`,
		payer.number, payer.name, child.number, child.name)))
	f.setAdapter(blocks[2], server.Connection("gateway", "postgres"))
	f.write(filepath.Join(f.beijing.nodes[0].folder, "owner.connection"), f.database.Postgres)
	f.run(f.beijing.nodes[0].folder, blocks[3])
}

// setAdapter replaces the section adapter of Beijing's nodes.
func (f *federation) setAdapter(section, connection string) {
	f.t.Helper()
	for _, n := range f.beijing.nodes {
		file := filepath.Join(n.folder, "gateway.yaml")
		f.write(file, regexp.MustCompile(`(?m)^adapter:\n(  .*\n)+`).
			ReplaceAllLiteralString(readFile(f.t, f.path(file)), section))
		f.write(filepath.Join(n.folder, "core.connection"), connection)
	}
}

// addPeople adds the staff of both regions, and Shanghai's family.
func (f *federation) addPeople() {
	f.t.Helper()
	f.enrollStaff()
	f.addStaff(f.beijing)
	f.addStaff(f.shanghai)
	f.addFamily(f.shanghai)
}

// addFamily imports a region's payer and child into its embedded account store, and creates their grant.
func (f *federation) addFamily(r *region) {
	f.t.Helper()
	f.importPeople(r, fmt.Sprintf("%s,%s,310,1,5000.00\n%s,%s,390,1,\n",
		r.payer.name, r.payer.number, r.child.name, r.child.number))
	f.grant(r, "child", r.child)
}

func (f *federation) importPeople(r *region, rows string) {
	f.t.Helper()
	f.write("people.csv", "name,id_number,scheme,status,balance\n"+rows)
	page := readSection(f.t, "book.md", "Import people")
	f.run("", f.as(operator, r.nodes[0], page.blocks(2)[0]))
}

// manualRenewal is how a region without upkeep replaces its keys. The manual of 0.3.0 has these commands.
const manualRenewal = `mkdir rotation
bj1="--keys 110000/bj1/keys --kek-file 110000/bj1/kek"
for use in sign decrypt; do gateway keys generate --use $use --reason yearly $bj1; done
gateway keys backup $bj1 --out rotation/keys.backup --backup-kek-file rotation.kek
for node in 110000/bj2 110000/bj3; do
  gateway keys restore --keys $node/keys --kek-file $node/kek --in rotation/keys.backup --backup-kek-file rotation.kek
done
gateway keys cluster offer --admin http://127.0.0.1:19101 --session staff/lin/110000.session $bj1 \
  --out rotation/offer.json
gateway cert csr $bj1 --region 110000 --organization 北京市 --out rotation/region.csr
gateway cert issue rotation/region.csr --region 110000 --ca office/authority.pem --keys authority \
  --kek-file authority.kek --out rotation
gateway directory rotate --draft office/draft.json --previous office/directory.json --offer rotation/offer.json \
  --not-before 0s
for use in sign seal; do
  gateway directory certify 110000 --draft office/draft.json --certificate rotation/110000-$use.pem
done
for who in wang li; do gateway office sign --keys $who --kek-file $who.kek; done
gateway office publish $(kafka office)
`

// replaceKeys replaces Beijing's signing and encryption keys. Peers encrypt to the new key immediately. Beijing signs
// with the new key five minutes later, so at the latest when the test lets midnight pass.
func (f *federation) replaceKeys() {
	f.t.Helper()
	f.run("", manualRenewal, "version 2 is published")
	f.run("", "gateway cert check --ca office/authority.pem --region 110000 rotation/110000-{sign,seal}.pem")
	f.awaitDirectory()
	f.do("lin", "gateway keys cluster nodes --admin URL; gateway status --admin URL", `ok +directory .*version 2`)
}

// awaitDirectory waits until the office's newest directory is in force on every node. It then runs gateway check on
// a running node, whose directory.json is still version 1.
func (f *federation) awaitDirectory() {
	f.t.Helper()
	for _, r := range f.regions {
		for _, n := range r.nodes {
			f.retry(n.folder, "cmp data/directory-in-force.json ../../office/directory.json")
		}
	}
	n := f.beijing.nodes[2]
	f.run(n.folder, "gateway check", fmt.Sprint(`ok +directory .*version `, f.status(n).Directory.Version),
		`ok +keys`, fmt.Sprint(`ok +kafka .*: `, len(f.regions)+1))
}

// addRegion adds Fuzhou.
func (f *federation) addRegion() {
	f.t.Helper()
	f.run("", readSection(f.t, bringUp, "Add a region").blocks(1)[0],
		`User:gongji-350100: 2 topics`, `(?s)(Kafka is healthy: 3 inboxes, 0 lanes.*){3}`)
	f.addStaff(f.fuzhou)
	f.awaitDirectory()
	f.addFamily(f.fuzhou)
}

// closeDays lets midnight pass, and closes every day of the test with all peers and with the core system.
func (f *federation) closeDays(first string) {
	f.t.Helper()
	last := f.today()
	f.passMidnight(last)
	page := readSection(f.t, "operations/reconcile.md", "Reconcile and close business days")
	for _, r := range f.regions {
		for day := range map[string]bool{first: true, last: true} { // they differ if the test ran at midnight
			f.retry("", f.as(operator, r.nodes[0], fill(f.t, page.command("reconcile close"), "2026-12-24", day)))
		}
		peers := len(f.regions) - 1
		if r == f.beijing {
			peers++ // its core system
		}
		f.run("", f.as(operator, r.nodes[0], page.command("reconcile show --day yesterday")),
			fmt.Sprintf(`(  closed  .*0 differences\n(  suspense .*\n)?.*){%d}`, peers))
	}
}

// passMidnight restarts all nodes with clocks that show the day after. The program gateway cannot be given a clock, so
// from here on the testnet's program runs the same nodes from the same folders.
func (f *federation) passMidnight(day string) {
	f.t.Helper()
	began, err := time.ParseInLocation(time.DateOnly, day, topology.Beijing())
	must(f.t, err)
	f.ahead = max(0, time.Until(began.AddDate(0, 0, 1)))
	for _, r := range f.regions {
		f.killRegion(r)
	}
	for _, r := range f.regions {
		for _, n := range r.nodes {
			f.startDisturbed(n, runner.Disturbance{ClockAhead: f.ahead})
		}
	}
	for _, r := range f.regions {
		f.awaitReady(r)
		f.logIn(r, operator, auditor)
	}
}

// startDisturbed runs a node in the testnet's program.
func (f *federation) startDisturbed(n node, d runner.Disturbance) *exec.Cmd {
	f.t.Helper()
	return f.startProgram(programs.Testnet(f.t), n, d)
}

// startProgram is startDisturbed with the testnet's program of any release.
func (f *federation) startProgram(program string, n node, d runner.Disturbance) *exec.Cmd {
	f.t.Helper()
	log, err := os.OpenFile(f.path(n.folder, "gateway.log"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	must(f.t, err)
	defer func() { _ = log.Close() }()
	process := exec.CommandContext(f.t.Context(), program, "node", "--hooks", "--config", f.path(n.folder, "gateway.yaml"))
	process.Stderr = log
	var input io.Writer
	input, err = process.StdinPipe()
	must(f.t, err)
	must(f.t, json.NewEncoder(input).Encode(d))
	must(f.t, process.Start())
	f.t.Cleanup(func() { _ = process.Wait() }) // the end of the test's context kills it
	return process
}
