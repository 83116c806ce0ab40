//go:build integration && linux

package runbook_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"gongji/adapters"
	"gongji/adapters/mysql/mysqltest"
	"gongji/gateway/client"
	"gongji/testnet/cores"
)

const day = 24 * time.Hour

// TestThreeYears sets two regions up as the manual says, on Apache Kafka with ACLs, an HTTP
// core system and MariaDB, with each node in its own network namespace. They then run for three years with the default
// settings. The authority renews only when its status asks for it. A root holder and a node are replaced, and
// the region with the HTTP core system is lost and restored. Finally the authority stops, and the regions must warn in
// time.
func TestThreeYears(t *testing.T) {
	if !isolate(t) {
		return
	}
	c := newCountry(t)
	c.setUp(c.bj, c.connectHTTP)
	c.setUp(c.sh, c.connectMariaDB)
	for _, r := range c.regions() {
		c.connectPlatform(r)
		c.grant(r)
	}
	c.awaitLinks()
	first := c.payFirst(c.bj, c.sh)
	c.payFirst(c.sh, c.bj)
	verifyOld := c.keepFirstRecords(first)
	before := c.readCredentials()

	c.useTestClock()
	for _, n := range slices.Concat(c.bj.nodes, c.sh.nodes) {
		n.stop()
		n.start()
	}
	c.advance(0)
	for month := 1; month <= 37; month++ {
		t.Logf("%s: month %d", time.Now().Format(time.TimeOnly), month)
		c.passMonth()
		switch month {
		case 8:
			c.replaceRootHolder()
		case 20:
			c.replaceNode(c.sh)
		}
	}
	if c.renewals > 18 {
		t.Errorf("the status has asked for %d renewals in three years", c.renewals)
	}
	c.checkNoWarnings()
	for name, now := range c.readCredentials() {
		if now == before[name] {
			t.Errorf("%s was never renewed", name)
		}
	}
	verifyOld()

	c.restoreRegion(c.bj, c.newServer)
	c.checkOwnKeys()
	c.stopRenewing()
	for _, r := range c.regions() {
		c.checkBalance(r)
	}
}

func (c *country) regions() []*province { return []*province{c.bj, c.sh} }

// connectPlatform creates the platforms' clients, which renew their certificates automatically.
func (c *country) connectPlatform(r *province) {
	r.platform, r.app = c.newClient(r, "hospital"), c.newClient(r, "app")
}

func (c *country) newClient(r *province, name string) *client.Client {
	o := platformOptions(c.t, r.hospital.path(name), c.now)
	for _, n := range r.nodes {
		o.Nodes = append(o.Nodes, "https://"+n.name+".example:18000")
	}
	made, err := client.New(o)
	must(c.t, err)
	return made
}

func (c *country) post(r *province, path, body string, response any) {
	c.t.Helper()
	sender := r.platform
	if strings.HasPrefix(path, "/v1/grants") {
		sender = r.app
	}
	a, err := sender.Do(c.t.Context(), client.Request{
		Method: http.MethodPost, Path: path,
		Body: json.RawMessage(body),
	})
	if err != nil {
		c.t.Fatalf("%s in %s on %s: %v", path, r.code, c.today(), err)
	}
	must(c.t, json.Unmarshal(a.Body, response))
}

func (c *country) grant(r *province) {
	commitment, err := r.platform.Commitment(c.t.Context())
	must(c.t, err)
	c.post(r, "/v1/grants", fmt.Sprintf(`{"request_id":"grant","relation":"child","channel":"portal","proofs":[],
		"valid_from":%q,"payer":%s,"beneficiary":%s,"consent":{"version":"2026-01","signature":"c2lnbmVk","digest":%q}}`,
		c.today(), r.payer.json(), r.child.json(), commitment.Digest), new(client.Grant))
}

func (c *country) newBill(at, home *province, amount string) string {
	c.visits++
	return fmt.Sprintf(`{"request_id":%q,"visit_id":%[1]q,"amount":%q,"confirm":"auto","purpose":"outpatient",
		"beneficiary":%s,"credential":{"type":"e_credential","holder_id_number":%q},"visit_date":%q,
		"institution":{"code":"H%s00001","kind":"hospital"},
		"bill":{"id":%[1]q,"total":%[2]q,"fund_paid":"0.00","self_borne":%[2]q}}`,
		fmt.Sprint("visit-", c.visits), amount, home.child.json(), home.child.number, c.today(), at.code)
}

// payBothWays has each region's hospital paid from the other region. The first attempt must succeed.
func (c *country) payBothWays() {
	c.t.Helper()
	for _, pair := range [][2]*province{{c.bj, c.sh}, {c.sh, c.bj}} {
		at, home := pair[0], pair[1]
		var p client.Payment
		c.post(at, "/v1/payments", c.newBill(at, home, "1.00"), &p)
		watch(c.t, "a payment on "+c.today(), func() error {
			if p.Status == "captured" {
				return nil
			}
			if p.Status != "requested" && p.Status != "capturing" {
				c.t.Fatalf("a payment in %s on %s: %+v", at.code, c.today(), p)
			}
			now, err := at.platform.Payment(c.t.Context(), p.PaymentID)
			if err == nil {
				if p = now; p.Status != "captured" {
					err = fmt.Errorf("%+v", p)
				}
			}
			return err
		})
		home.paid += 100
	}
}

// status returns the output of gateway status. It ignores the money alarms, because nobody pays the clearing transfers,
// and the databases date their entries by the real clock. checkBalance judges the money instead.
func (c *country) status(r *province, wanted string) string {
	c.t.Helper()
	return r.nodes[1].retry(fmt.Sprintf("gateway status --lang en --ignore-money | tee status.txt; grep -qE %q status.txt",
		wanted))
}

func (c *country) awaitLinks() {
	c.t.Helper()
	for _, r := range c.regions() {
		c.status(r, `ok +link +reachable`)
	}
}

func (c *country) passMonth() {
	c.t.Helper()
	for range 2 {
		c.advance(15 * day)
		c.payBothWays()
		for _, r := range c.regions() { // An app that is in use renews its certificate.
			_, err := r.app.Commitment(c.t.Context())
			must(c.t, err)
		}
		c.renewIfAsked()
	}
}

// renewIfAsked runs the authority's status, and the renewal if the status asks for it.
func (c *country) renewIfAsked() {
	c.t.Helper()
	blocks := readSection(c.t, "operations/directory.md", "Renew the directory").blocks(2)
	var isAsked bool
	await(c.t, "the authority's status", func() error { // A busy broker may not respond in time.
		out, err := c.office.try(blocks[0])
		if isAsked = err != nil && strings.Contains(out, "Run gateway office renew"); isAsked {
			return nil
		}
		return err
	})
	if isAsked {
		c.renewals++
		c.runInOffice(fill(c.t, blocks[1], "wang li", strings.Join(c.signers, " ")))
	}
}

func (c *country) publish(signers ...string) {
	c.t.Helper()
	for _, who := range signers {
		c.office.run("gateway office sign --keys "+who, c.agree())
	}
	c.runInOffice("gateway office publish $kafka")
}

// runInOffice runs commands that end with a publication, and waits until both regions have the new directory.
func (c *country) runInOffice(block string) {
	c.t.Helper()
	answers := slices.Concat(slices.Repeat([]string{keyPassphrase}, 2*strings.Count(block, "office key")),
		slices.Repeat([]string{c.agree()}, strings.Count(block, "office renew")))
	if m := regexp.MustCompile(`for who in ([^;]+)`).FindStringSubmatch(block); m != nil {
		answers = append(answers, slices.Repeat([]string{c.agree()}, len(strings.Fields(m[1])))...)
	}
	changes, _, _ := strings.Cut(block, "gateway office publish")
	c.office.run(changes, answers...)
	c.office.retry(block[len(changes):]) // A busy broker may not respond in time.
	published := readFile(c.t, c.office.path("office/directory.json"))
	for _, r := range c.regions() {
		watch(c.t, "the directory in "+r.code, func() error {
			for _, n := range r.nodes {
				if text, _ := os.ReadFile(n.path("data/directory-in-force.json")); string(text) == published {
					return nil
				}
			}
			return os.ErrNotExist
		})
	}
}

// replaceRootHolder replaces li, who has signed every directory so far.
func (c *country) replaceRootHolder() {
	c.runInOffice(readRootsAloud(readSection(c.t, "operations/directory.md", "Replace a root key holder").blocks(1)[0]))
	c.signers = []string{"sun", "zhao"} // The configured roots have only one of them.
	for _, who := range c.signers {
		lowerKeyCost(c.t, c.office.path(who))
	}
}

// replaceNode replaces a region's third node, which is lost.
func (c *country) replaceNode(r *province) {
	old, n := r.nodes[2], c.newServer(r.prefix+"4")
	old.stop()
	c.advance(0)
	add := readSection(c.t, "operations/nodes.md", "Add a node").blocks(3)
	token := find(c.t, `region join (\S+)`, c.mustAs(r, "chen", r.localize(add[0])))
	fingerprint := find(c.t, fingerprintOf, n.run(fill(c.t, add[1], "TOKEN", token)))
	n.start()
	if out, err := c.newServer("thief").try(fill(c.t, add[1], "TOKEN", token)); err == nil {
		c.t.Errorf("a token works twice: %s", out)
	}
	out, _ := c.as(r, "chen", r.localize(fill(c.t, add[2], "FINGERPRINT", strings.Repeat("0", 32))))
	find(c.t, "No invited node has", out)
	if _, err := os.Stat(n.path("keys")); err == nil {
		c.t.Fatal("the new node has keys before the approval")
	}
	replace := r.localize(readSection(c.t, "operations/nodes.md", "Replace a node").command("members replace"))
	c.byTwo(r, "chen", "lin", fill(c.t, replace, "FINGERPRINT", fingerprint))
	c.mustAs(r, "lin", "gateway members list --wait")
	r.nodes[2] = n
	c.connectPlatform(r)
	c.changeLeader(r, n.name)
	audit := c.mustAs(r, auditor, "gateway audit export --out log.jsonl; gateway audit show log.jsonl")
	for _, event := range []string{"token_reused", "wrong_fingerprint", "keys_released"} {
		find(c.t, event, audit)
	}
}

// changeLeader hands a region's leadership to a node, and pays between the regions.
func (c *country) changeLeader(r *province, to string) {
	c.t.Helper()
	c.handOver(r, to)
	c.payBothWays()
}

func (c *country) handOver(r *province, to string) {
	c.t.Helper()
	await(c.t, "another leader", func() error {
		leader := find(c.t, `ok +leader +leader: ([\w.]+)`, c.status(r, `ok +leader`))
		if leader == to {
			return nil
		}
		_, err := c.as(r, operator, "gateway leadership hand-over --reason test --to "+to)
		return fmt.Errorf("%s leads: %w", leader, err)
	})
	c.awaitLinks()
}

// keepFirstRecords sets the first backup and the first evidence aside, and returns the function that verifies them.
func (c *country) keepFirstRecords(payment string) func() {
	n := c.bj.nodes[0]
	bundle, err := c.bj.platform.Evidence(c.t.Context(), payment)
	must(c.t, err)
	c.office.write("bundle.json", string(bundle))
	n.run("gateway backup --now --out " + c.path("first-backup"))
	return func() {
		c.office.run(`gateway evidence verify bundle.json --roots office/roots.yaml \
			$(printf -- '--directory %s ' office/versions/[0-9]*.json)`)
		for _, from := range []string{c.path("first-backup"), c.path("backup", c.bj.code)} {
			if out := n.retry("gateway backup verify --from " + from); strings.Contains(out, "warning") {
				c.t.Errorf("%s: %s", from, out)
			}
		}
	}
}

// readCredentials returns what must be renewed without a command in a region.
func (c *country) readCredentials() map[string]string {
	all := map[string]string{}
	for _, r := range c.regions() {
		n := r.nodes[0]
		all[r.code+" platform certificate"] = readFile(c.t, r.hospital.path("hospital/hospital.crt"))
		all[r.code+" node certificate"] = readFile(c.t, n.path("node.crt"))
		for _, use := range []string{"sign", "decrypt", "data"} {
			all[r.code+" "+use+" key"] = n.run("ls keys/" + use + "-*")
		}
	}
	return all
}

// checkNoWarnings fails if gateway status has a finding about keys, certificates, backups or nodes.
func (c *country) checkNoWarnings() {
	c.t.Helper()
	unwanted := regexp.MustCompile(`(?m)^(warn|FAIL) +(expiry|directory|keys|backup|node|ready|upkeep|certificates?) .*`)
	for _, r := range c.regions() {
		await(c.t, "the status of "+r.code, func() error {
			if found := unwanted.FindAllString(c.status(r, "ok +leader"), -1); len(found) > 0 {
				return fmt.Errorf("%s", strings.Join(found, "\n"))
			}
			return nil
		})
	}
}

// restoreRegion loses all of a region's machines, and restores it with one officer and the encrypted offline key.
func (c *country) restoreRegion(r *province, newServer func(name string) *machine) {
	c.restoreNodes(r, newServer, "")
	c.finishRecovery(r)
}

// listRestoreSteps returns the commands of the first node, of the other nodes and of the officers.
func (c *country) listRestoreSteps() []string {
	guide := readExamples(c.t, "restore")
	return []string{guide.block("region restore"), guide.block("region join"), guide.block("region approve")}
}

func (c *country) restoreNodes(r *province, newServer func(name string) *machine, flags string) {
	c.payBothWays()
	for i, n := range r.nodes {
		n.stop()
		must(c.t, os.RemoveAll(n.dir))
		r.nodes[i] = newServer(fmt.Sprint(r.prefix, 7+i))
	}
	r.commands = 0
	blocks := c.listRestoreSteps()
	printed := c.step(r, r.nodes[0], fill(c.t, blocks[0], "/backup", c.path("backup"),
		"\n", r.nodes[0].keyFlags+" "+flags))
	fingerprints := c.joinNodes(r, printed, blocks[1])
	c.step(r, r.staff["chen"], blocks[2], append(fingerprints, c.agree())...)
	c.step(r, c.newComputer("safe"), strings.TrimSpace(blocks[2])+" --recovery-key "+c.path("safe", r.code,
		"recovery.key"),
		append(fingerprints, strings.Replace(c.agree(), keyPassphrase, safePassphrase, 1))...)
	c.followRestore(r, operator, secondOperator, auditor)
}

func (c *country) finishRecovery(r *province) {
	steps := readSection(c.t, "operations/recovery.md", "Recover a region").blocks(5)
	await(c.t, "the comparison", func() error {
		_, err := c.as(r, operator, steps[2])
		return err
	})
	c.byTwo(r, operator, secondOperator, steps[3])
	if r.commands += 3; r.commands > 8 {
		c.t.Errorf("the restore has needed %d commands", r.commands)
	}
	c.connectPlatform(r)
	c.status(r, "warn +clearing +the clearing center was restored")
	c.office.run(readSection(c.t, "operations/clearing.md", "A restored or new center").command("directory alias"))
	c.publish(c.signers...)
	c.changeLeader(r, r.nodes[1].name+".example")
	c.changeLeader(r, r.nodes[2].name+".example")
}

// stopRenewing advances to 60 days before the directory's expiry.
func (c *country) stopRenewing() {
	var status struct {
		Directory struct{ Expires time.Time }
	}
	must(c.t, json.Unmarshal([]byte(c.sh.nodes[0].retry("gateway status --output raw")), &status))
	c.advance(status.Directory.Expires.Sub(c.now()).Truncate(time.Second) - 60*day + time.Second)
	c.payBothWays()
	c.status(c.sh, `warn +directory +expires soon`)
	await(c.t, "the console's warning", func() error {
		out, err := c.as(c.sh, operator, "gateway watch --once --output json")
		if !regexp.MustCompile(`"code": ?"ends"`).MatchString(out) {
			return fmt.Errorf("%s: %w", out, err)
		}
		return nil
	})
	// .ci/monitoring evaluates the rule itself.
	left := c.sh.nodes[0].run("curl -s --insecure https://sh1.example:18001/metrics | grep ^gongji_directory_seconds_left")
	var seconds float64
	_, err := fmt.Sscan(left[strings.LastIndex(left, " "):], &seconds)
	if must(c.t, err); seconds > 60*86400 || seconds < 59*86400 ||
		!bytes.Contains([]byte(readFile(c.t, "../../deploy/monitoring/alerts.yaml")),
			[]byte("(gongji_directory_seconds_left and gongji_directory_version > 0) < 60 * 86400")) {
		c.t.Errorf("the alert's rule does not match %s", left)
	}
}

// advance also does the agencies' carry-over, because their core systems have the real clock.
func (c *country) advance(by time.Duration) {
	c.t.Helper()
	before := adapters.BusinessYear(c.now())
	c.network.advance(by)
	if year := adapters.BusinessYear(c.now()); year > before {
		for _, r := range c.regions() {
			c.carryOver(r.core, year)
		}
	}
}

// checkBalance compares the core system's own table with what the platforms were told.
func (c *country) checkBalance(r *province) {
	const query = "SELECT balc * 100 FROM insured WHERE psn_no = '1'"
	var fen float64
	switch {
	case r.core.Book != nil:
		book, err := cores.ReadBook(c.t.Context(), r.core)
		must(c.t, err)
		fen = float64(maps.Collect(book.Accounts())[r.payer.number].Balance)
	case r.core.Postgres != "":
		db, err := pgx.Connect(c.t.Context(), r.core.Postgres)
		must(c.t, err)
		must(c.t, db.QueryRow(c.t.Context(), query).Scan(&fen))
		must(c.t, db.Close(c.t.Context()))
	default:
		db, err := mysqltest.Open(r.core.MySQL)
		must(c.t, err)
		must(c.t, db.QueryRowContext(c.t.Context(), query).Scan(&fen))
		must(c.t, db.Close())
	}
	if int(fen) != 500000-r.paid {
		c.t.Errorf("the payer in %s has %.0f fen, but the hospitals were paid %d of 500000", r.code, fen, r.paid)
	}
}
