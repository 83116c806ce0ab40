//go:build integration && linux

package runbook_test

// This file sets regions up with the commands of docs/guides/pilot.md. Each person and each node has a machine.

import (
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/adapters/mysql/mysqltest"
	"gongji/adapters/postgres/pgtest"
	"gongji/federation/federationtest/realkafka"
	"gongji/gateway/client"
	"gongji/testnet/topology"
)

const (
	setupPage       = "operations/setup.md"
	keyPassphrase   = "the passphrase of the key"
	loginPassphrase = "the passphrase of the login"
	exampleBrokers  = "kafka-1.example:9093,kafka-2.example:9093,kafka-3.example:9093"
	fingerprintOf   = `: fingerprint\D* ([0-9a-f-]{35})`
)

// country is the federation that the pilot's path creates.
type country struct {
	*network

	office  *machine
	signers []string // two current holders of root keys
	bj, sh  *province
	visits  int

	renewals int // of the directory
}

// province is a region of that federation.
type province struct {
	code, name, prefix string
	payer, child       person
	core               topology.SessionCore
	nodes              []*machine
	staff              map[string]*machine
	hospital           *machine // It also has the folder of the app, which creates grants.
	platform, app      *client.Client
	commands           int // that the region has typed until its first payment
	paid               int // from the payer's account, in fen
}

// example returns the first code block of the pilot's path that contains the words.
func (s *shell) example(words string) string { return readExamples(s.t, "pilot").block(words) }

// creationScript returns the commands of all three key holders, and those with which the authority begins.
func (s *shell) creationScript() string {
	var script strings.Builder
	for _, who := range []string{"wang", "li", "zhao"} {
		script.WriteString(fill(s.t, s.example("office key"), "wang", who))
	}
	return readRootsAloud(script.String()+s.example("office init")) + s.example("office needs")
}

// describeRegion returns the guide's region.yaml. It adds the staff, whom the guide enrolls later.
func (s *shell) describeRegion() string {
	return s.example("invitation:") +
		"staff: [{card: gao.card, role: operator}, {card: he.card, role: operator}, {card: shen.card, role: auditor}]\n"
}

// admissionScript returns the commands of the authority and of both signers, for Beijing alone.
func (s *shell) admissionScript() string {
	admit, sign := fill(s.t, s.example("office admit"), " 310000.request", ""), s.example("office sign")
	return admit + sign + fill(s.t, sign, "wang", "li") + s.example("office publish")
}

func newCountry(t *testing.T) *country {
	t.Helper()
	c := newEmptyCountry(t)
	c.startKafka()
	c.createFederation()
	return c
}

// newTrialCountry creates the federation on the embedded broker.
func newTrialCountry(t *testing.T) *country {
	t.Helper()
	c := newEmptyCountry(t)
	broker, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.ListenFn(func(network, _ string) (net.Listener, error) {
		return new(net.ListenConfig).Listen(t.Context(), network, "192.0.2.1:9092")
	}))
	must(t, err)
	t.Cleanup(broker.Close)
	c.definitions = "kafka='--brokers kafka-1.example:9092'; make='--make --replicas 1'\n"
	c.createFederation()
	return c
}

func newEmptyCountry(t *testing.T) *country {
	t.Helper()
	c := &country{network: newNetwork(t), signers: []string{"wang", "li"}}
	c.office = c.newComputer("office")
	c.bj = &province{
		code: "110000", name: "北京市", prefix: "bj",
		payer: person{"350102198506140014", "林晓峰", "110000"}, child: person{"350102201509010025", "林小雨", "110000"},
	}
	c.sh = &province{
		code: "310000", name: "上海市", prefix: "sh",
		payer: person{"310101198001010018", "沈一", "310000"}, child: person{"310101201501010027", "沈小一", "310000"},
	}
	return c
}

func (c *country) createFederation() {
	for line := range strings.Lines(c.creationScript()) {
		c.office.run(line, keyPassphrase, keyPassphrase)
	}
	for _, who := range []string{"wang", "li", "authority"} {
		lowerKeyCost(c.t, c.office.path(who))
	}
}

// startKafka starts Apache Kafka with TLS, SCRAM and an authorizer. It has no user of a region.
func (c *country) startKafka() {
	c.office.run(`openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7300 -subj /CN=kafka \
		-addext subjectAltName=DNS:kafka-1.example -keyout kafka.key -out kafka-ca.pem
		cat kafka.key kafka-ca.pem >kafka.pem`)
	users := map[string]string{realkafka.Admin: "secret-of-admin", "gongji-office": "secret-of-office"}
	c.office.write("admin.password", users[realkafka.Admin])
	c.office.write("office.password", users["gongji-office"])
	broker, err := realkafka.StartGuarded(c.t.Context(), c.t.TempDir(), realkafka.Guard{
		KeyStore: c.office.path("kafka.pem"), Trusted: c.office.path("kafka-ca.pem"), Users: users,
		NoClientCertificate: true, Host: "kafka-1.example",
	})
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, broker.Kill()) })
	c.definitions = fill(c.t, c.example("kafka="),
		exampleBrokers, "kafka-1.example"+strings.TrimPrefix(broker.Addr(), "127.0.0.1"), "--replicas 3", "--replicas 1")
}

// localize makes an example for Beijing one for the region.
func (r *province) localize(text string) string {
	return strings.NewReplacer("110000", r.code, "北京市", r.name, "bj", r.prefix).Replace(text)
}

func (r *province) insertFamily() string {
	return fmt.Sprintf("INSERT INTO insured (psn_no, certno, psn_name, insutype, stas, balc, year_balc) VALUES "+
		"(1, '%s', '%s', '310', '1', 5000, 5000), (2, '%s', '%s', '390', '1', 0, 0)",
		r.payer.number, r.payer.name, r.child.number, r.child.name)
}

func (c *country) newSocketFolder() string {
	home, err := os.MkdirTemp("", "db") // a socket needs a short name
	must(c.t, err)
	c.t.Cleanup(func() { _ = os.RemoveAll(home) })
	return home
}

// connectPostgres starts the region's core system, and writes the files for it on the first node.
func (c *country) connectPostgres(r *province) {
	server, err := pgtest.Start(c.t.Context(), c.newSocketFolder())
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, server.Stop()) })
	c.fillPostgres(r, server)
}

func (c *country) fillPostgres(r *province, server *pgtest.Server) {
	r.core.Postgres = server.Connection(pgtest.User, "postgres")
	blocks := readSection(c.t, "core-sql.md", "Connect PostgreSQL").blocks(4)
	must(c.t, pgtest.Exec(c.t.Context(), r.core.Postgres, blocks[0]+blocks[1]+r.insertFamily()))
	r.nodes[0].write("core.yaml", blocks[2])
	r.nodes[0].write("core.connection", server.Connection("gateway", "postgres"))
	r.nodes[0].write("owner.connection", r.core.Postgres)
}

func (c *country) connectMariaDB(r *province) {
	server, err := mysqltest.Start(c.t.Context(), mysqltest.MariaDB, c.newSocketFolder())
	must(c.t, err)
	c.t.Cleanup(func() { must(c.t, server.Stop()) })
	blocks := readSection(c.t, "core-sql.md", "Try MariaDB").blocks(4)
	const document = `(?s)<<'END'\n(.*)\nEND`
	owner := "root@unix(" + server.Socket() + ")/"
	r.core.MySQL = owner + "region"
	must(c.t, mysqltest.Exec(c.t.Context(), owner, find(c.t, document, blocks[1])+"DELETE FROM insured;"+r.insertFamily()))
	r.nodes[0].write("core.yaml", find(c.t, document, blocks[2]))
	r.nodes[0].write("core.connection", "gateway:trial@unix("+server.Socket()+")/region")
	r.nodes[0].write("owner.connection", owner)
}

// step runs the one command of a section of the page, and counts it.
func (c *country) step(r *province, m *machine, line string, answers ...string) string {
	c.t.Helper()
	r.commands += strings.Count(line, "gateway ")
	return m.run(r.localize(line), answers...)
}

// enroll gives each person a machine, and the first node their cards and the platform's request.
func (c *country) enroll(r *province) {
	r.staff = map[string]*machine{}
	answers := []string{keyPassphrase, keyPassphrase, loginPassphrase, loginPassphrase}
	for _, who := range []string{"chen", "lin", "zhou", operator, secondOperator, auditor} {
		m := c.newComputer(r.prefix + "-" + who)
		r.staff[who] = m
		line := fill(c.t, c.example("operators enroll"), "chen", who)
		switch who {
		case operator:
			line = c.example("enroll --name " + operator)
		case secondOperator, auditor:
			line = fill(c.t, readSection(c.t, "operations/operators.md", "Enroll").command("operators enroll"), operator, who)
		default: // The first payment needs only the officers.
			r.commands++
		}
		m.run(r.localize(line), answers...)
		if who == "chen" || who == "lin" { // They log in and approve most often.
			lowerKeyCost(c.t, m.path(who))
		}
		r.nodes[0].receive(m, who+".card")
	}
	r.hospital = c.newComputer(r.prefix + "-hospital")
	for _, name := range []string{"hospital", "app"} {
		c.step(r, r.hospital, "gateway platforms request "+name)
		r.nodes[0].receive(r.hospital, name+"/"+name+".request")
	}
}

// joinNodes runs the printed lines on all nodes but the first, starts all, and returns their fingerprints.
func (c *country) joinNodes(r *province, printed, line string) []string {
	r.nodes[0].start()
	fingerprints := []string{find(c.t, r.nodes[0].name+`[.\w]*`+fingerprintOf, printed)}
	for _, n := range r.nodes[1:] {
		token := find(c.t, `region join (\S+/`+n.name+`[.\w]*/\S+)`, printed)
		r.commands++
		fingerprints = append(fingerprints, find(c.t, fingerprintOf, n.run(fill(c.t, line, "TOKEN", token+n.keyFlags))))
		n.start()
	}
	return fingerprints
}

// agree returns what a signer types after the summary.
func (c *country) agree() string {
	if strings.HasPrefix(c.binaries, c.dir) { // runAsGateway asks only for secrets and fingerprints.
		return keyPassphrase
	}
	return "y\n" + keyPassphrase
}

// invite returns the fingerprint of the region's invitation.
func (c *country) invite(r *province) string {
	out := c.office.run(r.localize(c.example("office invite")), c.agree())
	r.nodes[0].receive(c.office, r.code+".invite")
	return find(c.t, fingerprintOf, out)
}

// admit has the authority reply to the request. folder is the prefix of the node's files on the first machine.
func (c *country) admit(r *province, folder, printed string) {
	first := r.nodes[0]
	c.office.receive(first, folder+r.code+".request")
	admit, rest, _ := strings.Cut(r.localize(c.admissionScript()), "\n")
	c.office.run(admit, find(c.t, `\.request`+fingerprintOf, printed), c.agree())
	for line := range strings.Lines(rest) {
		if strings.Contains(line, "office publish") { // A broker that has just started may not respond in time.
			c.office.retry(line)
		} else {
			c.office.run(line, c.agree())
		}
	}
	first.receive(c.office, "office/"+r.code+".reply")
}

func (c *country) handOutCertificates(r *province, folder string) {
	for _, who := range []string{operator, secondOperator, auditor} {
		r.staff[who].receive(r.staff["chen"], "ca.crt")
	}
	c.giveVendorCertificates(r, folder)
}

const safePassphrase = "the words in the envelope"

// setUp runs all steps before the payment.
func (c *country) setUp(r *province, connect func(*province)) {
	for i := len(r.nodes); i < 3; i++ {
		r.nodes = append(r.nodes, c.newServer(fmt.Sprint(r.prefix, i+1)))
	}
	first, invitation := r.nodes[0], c.invite(r)
	connect(r)
	c.enroll(r)
	rules := readSection(c.t, "rules.md", "Write a version")
	c.step(r, first, fill(c.t, rules.command("rules show"), "100000", r.code+" | "+renameSamples))
	c.step(r, first, rules.command("rules check"))
	institutions := readSection(c.t, "rules.md", "The file of institutions")
	first.write("institutions.csv", fill(c.t, institutions.blocks(1)[0], "310115", r.code[:3]+"115"))
	c.step(r, first, institutions.command("--dry-run"))
	must(c.t, os.MkdirAll(c.path("backup", r.code), 0o700))
	must(c.t, os.MkdirAll(c.path("safe"), 0o700))
	create := []string{withSample(c.t, c.describeRegion(), r.payer), c.example("region create")}
	if r.core.Connection() == "" { // An HTTP core system has no tables of the gateway.
		create[0] = fill(c.t, create[0], "core_owner: owner.connection   # only with SQL\n", "")
	}
	first.write("region.yaml", fill(c.t, r.localize(create[0]), "/media/usb", c.path("safe"), "/backup", c.path("backup")))
	printed := c.step(r, first, strings.TrimSpace(create[1])+first.keyFlags, safePassphrase, safePassphrase)
	fingerprints := c.joinNodes(r, printed, c.example("region join"))
	for _, who := range []string{"chen", "lin"} {
		c.step(r, r.staff[who], c.example("region approve"),
			append(append([]string{invitation}, fingerprints...), c.agree())...)
	}
	c.admit(r, "", printed)
	find(c.t, "The region is ready", c.step(r, first, c.example("region install")))
	c.handOutCertificates(r, "")
	status := c.example("gateway status")
	r.commands++
	await(c.t, "a healthy region", func() error { // The first backup and the first heartbeats take a moment.
		out, err := first.try(status)
		if err == nil && !regexp.MustCompile(`(?s)(ok +node.*){3}ok +core.*ok +backup`).MatchString(out) {
			err = errors.New(out)
		}
		return err
	})
	scrape := readFile(c.t, "../../deploy/monitoring/prometheus.yaml")
	first.run(fmt.Sprintf("curl -fs --cacert %s %s://%s.example:18001/metrics | grep -c ^gongji_",
		find(c.t, `(?m)^ +tls_config: {ca_file: (\S+)}`, scrape), find(c.t, `(?m)^ +scheme: (\w+)`, scrape), first.name))
	if out := first.retry(status); strings.Contains(out, "known to be encrypted") {
		c.t.Errorf("the status does not know that the safe is encrypted:\n%s", out)
	}
}

// payFirst runs the last step, and reverses its request. It returns the payment's ID.
func (c *country) payFirst(at, home *province) string {
	stored := c.newBill(at, home, "0.01")
	at.hospital.write("payment.json", stored)
	settle, _, _ := strings.Cut(c.example("payments/settle"), " |")
	out := c.step(at, at.hospital, fill(c.t, settle, "sh1", "bj1"))
	id := find(c.t, `"result":"paid".*?"payment_id":"([^"]+)"`, out)
	coreChecks := strings.Count(readSection(c.t, "connect.md", "Check your own system").text, "`gateway ")
	deployment := readSection(c.t, setupPage, "Details of the steps").text
	claimed := find(c.t, `types at most (\d+) .gateway. commands`, deployment)
	if typed := fmt.Sprint(at.commands + coreChecks); typed != claimed {
		c.t.Errorf("%s has needed %s commands, but the manual says %s", at.code, typed, claimed)
	}
	var bill client.PaymentRequest
	must(c.t, json.Unmarshal([]byte(stored), &bill))
	await(c.t, "the reversal", func() error {
		s := at.platform.Reverse(c.t.Context(), bill)
		if s.Result != client.ResultReversed || s.Payment == nil || s.Payment.Refunded != bill.Amount {
			return fmt.Errorf("%+v", s)
		}
		return nil
	})
	return id
}

// checkOwnKeys fails if two machines have the same private key or key-encryption key.
func (c *country) checkOwnKeys() {
	seen := map[string]string{}
	for _, m := range c.machines {
		for _, name := range []string{"kek", "node.key"} {
			text, err := os.ReadFile(m.path(name))
			if other := seen[string(text)]; err == nil && other != "" {
				c.t.Errorf("%s has the %s of %s", m.name, name, other)
			}
			seen[string(text)] = m.name
		}
	}
}

// as runs a command of the manual on a person's machine, whose profile names the node and logs in.
func (c *country) as(r *province, who, line string) (string, error) {
	line = regexp.MustCompile(` --admin (URL|http://\S+)`).ReplaceAllString(line, "")
	if !strings.Contains(line, "gateway acts approve") {
		return r.staff[who].try(line, keyPassphrase, loginPassphrase)
	}
	// The answers are typed ahead, so it must be known whether the command logs in.
	if out, err := c.as(r, who, "gateway whoami"); err != nil {
		return out, err
	}
	return r.staff[who].try(line, "y")
}

// followRestore lets people run one command with the restored region's new address.
func (c *country) followRestore(r *province, staff ...string) {
	for _, who := range staff {
		await(c.t, "the restored region", func() error {
			_, err := c.as(r, who, "gateway whoami --admin https://"+r.nodes[0].name+".example:18001")
			return err
		})
	}
}

func (c *country) mustAs(r *province, who, line string) string {
	c.t.Helper()
	out, err := c.as(r, who, line)
	must(c.t, err)
	return out
}

// byTwo runs a command that a second person must approve.
func (c *country) byTwo(r *province, first, second, line string) {
	c.t.Helper()
	out, _ := c.as(r, first, line)
	c.mustAs(r, second, find(c.t, `gateway acts approve \S+ --digest [0-9a-f]+`, out))
}
