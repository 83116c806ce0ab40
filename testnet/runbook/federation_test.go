//go:build integration && linux

package runbook_test

// This file has the servers, nodes and operators of the federation that the manual sets up.

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gongji/adapters/postgres/pgtest"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation/federationtest/realkafka"
	"gongji/internal/freeport"
	"gongji/testnet/check"
	"gongji/testnet/topology"
)

// node is a node on loopback. Its folder is inside that of its region.
type node struct{ id, folder, api, admin string }

// region is a region with two of its insured persons. Its folder has the name of its code, and is also its safe.
type region struct {
	code, name   string
	nodes        []node
	payer, child person
}

type federation struct {
	*shell

	beijing, shanghai, fuzhou *region
	regions                   []*region            // those that have joined
	database                  topology.SessionCore // how to read Beijing's core system
	kafka                     *realkafka.Broker
	journal                   *check.Journal
	requests                  atomic.Int64  // numbers the platforms' requests
	bodies                    atomic.Int64  // numbers their files
	ahead                     time.Duration // of the nodes' clocks
	server                    string        // the command with which startNodes runs a node
	isLax                     bool          // Beijing has a wide key and a plain safe, as the release allowed
	isOld                     bool          // see newOldFederation
}

func newFederation(t *testing.T) *federation {
	t.Helper()
	used := takePlace(t)
	searchPath(t) // It builds the programs before the patience of any command begins.
	f := &federation{shell: &shell{t: t, dir: t.TempDir(), base: freeport.Base(t), used: used}, server: "gateway"}
	f.beijing = f.newRegion("110000", "北京市", "bj", 100, "350102198506140014 林晓峰 350102201509010025 林小雨")
	f.shanghai = f.newRegion("310000", "上海市", "sh", 200, "310101198001010018 沈一 310101201501010027 沈小一")
	f.fuzhou = f.newRegion("350100", "福州市", "fz", 300, "350103198001010018 傅一 350103201501010027 傅小一")
	var err error
	f.journal, err = check.OpenJournal(f.path("responses.jsonl"))
	must(t, err)
	t.Cleanup(f.journal.Close)
	return f
}

func (f *federation) newRegion(code, name, prefix string, port int, family string) *region {
	words := strings.Fields(family)
	r := &region{code: code, name: name, payer: person{words[0], words[1], code}, child: person{words[2], words[3], code}}
	for i := range 3 {
		r.nodes = append(r.nodes, f.nodeAt(r, fmt.Sprint(prefix, i+1), port+10*i))
	}
	return r
}

// nodeAt returns a node whose three ports begin at an offset.
func (f *federation) nodeAt(r *region, id string, offset int) node {
	host := "https://127.0.0.1:"
	if f.isOld {
		host = "http://127.0.0.1:"
	}
	return node{id, filepath.Join(r.code, id), fmt.Sprint(host, f.base+offset), fmt.Sprint(host, f.base+offset+1)}
}

// port returns the first of a node's three ports.
func (n node) port() int {
	port, _ := strconv.Atoi(n.api[strings.LastIndex(n.api, ":")+1:])
	return port
}

func (n node) peer() string { return fmt.Sprint("127.0.0.1:", n.port()+2) }

// stopAtEnd ends the nodes before the servers that were started earlier, and shows their last warnings after a failure.
func (f *federation) stopAtEnd() {
	f.t.Cleanup(func() {
		files, _ := filepath.Glob(f.path("*", "*", "*.pid")) // Procedures start further processes.
		for _, file := range files {
			f.kill(strings.TrimPrefix(file, f.dir))
		}
		for _, r := range []*region{f.beijing, f.shanghai, f.fuzhou} {
			for _, n := range r.nodes {
				if log, err := os.ReadFile(f.path(n.folder, "gateway.log")); err == nil && f.t.Failed() {
					lines := regexp.MustCompile(`(?m)^(.*"(WARN|ERROR)"|[^{\n]).*$`).FindAllString(string(log), -1)
					f.t.Logf("%s:\n%s", n.id, strings.Join(lines[max(0, len(lines)-8):], "\n"))
				}
			}
		}
	})
}

func (f *federation) killRegion(r *region) {
	for _, n := range r.nodes {
		f.kill(filepath.Join(n.folder, "gateway.pid"))
	}
}

// kill ends the process of a pid file as a power cut would, if it still runs in the test's folder.
func (s *shell) kill(pidFile string) { s.end(pidFile, syscall.SIGKILL) }

// end sends a signal to the process of a pid file, and waits until it has exited.
func (s *shell) end(pidFile string, signal syscall.Signal) {
	text, _ := os.ReadFile(s.path(pidFile)) // missing if it was never started
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	for ; ; signal = 0 {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/cwd", pid))
		running := false
		for _, thread := range threads {
			dir, _ := os.Readlink(thread)
			running = running || strings.HasPrefix(dir, s.dir)
		}
		if running && signal != 0 {
			s.used.addRunning(pid)
		}
		if !running || syscall.Kill(pid, signal) != nil {
			return
		}
		<-time.After(10 * time.Millisecond)
	}
}

// startKafka starts Apache Kafka with TLS, SCRAM and an authorizer. It has no topic and no ACL, and users only for
// the authority and the given regions.
func (f *federation) startKafka(codes ...string) {
	f.t.Helper()
	f.run("", `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7 -subj /CN=kafka \
		-addext subjectAltName=IP:127.0.0.1 -keyout kafka.key -out kafka-ca.pem; cat kafka.key kafka-ca.pem > kafka.pem`)
	users := map[string]string{realkafka.Admin: "secret-of-admin"}
	f.write("admin.password", users[realkafka.Admin])
	for _, who := range append(codes, "office") {
		users["gongji-"+who] = "secret-of-" + who
		f.write(who+".password", users["gongji-"+who])
	}
	broker, err := realkafka.StartGuarded(f.t.Context(), f.t.TempDir(), realkafka.Guard{
		KeyStore: f.path("kafka.pem"), Trusted: f.path("kafka-ca.pem"), Users: users, NoClientCertificate: true,
	})
	must(f.t, err)
	f.t.Cleanup(func() { must(f.t, broker.Kill()) })
	f.kafka = broker
	f.definitions = fill(f.t, f.example("kafka="),
		exampleBrokers, broker.Addr(), "--replicas 3", "--replicas 1")
}

// startPostgres starts an empty PostgreSQL.
func (f *federation) startPostgres() *pgtest.Server {
	f.t.Helper()
	home, err := os.MkdirTemp("", "pg") // a socket needs a short name
	must(f.t, err)
	f.t.Cleanup(func() { _ = os.RemoveAll(home) })
	server, err := pgtest.Start(f.t.Context(), home)
	must(f.t, err)
	f.t.Cleanup(func() { must(f.t, server.Stop()) })
	f.database.Postgres = server.Connection(pgtest.User, "postgres")
	return server
}

// as runs a script's commands with a profile that has a node and a person's session of that region. An example address
// becomes that node's.
func (f *federation) as(who string, n node, script string) string {
	f.t.Helper()
	home, err := os.MkdirTemp(scratch, "profile")
	must(f.t, err)
	file := filepath.Join(home, "profiles.yaml")
	must(f.t, os.WriteFile(file, fmt.Appendf(nil, "default: own\nprofiles: {own: {admin: %q, ca: %q, session: %q}}",
		n.admin, f.path(trustedCAs), f.sessionFile(who, n)), 0o600))
	script = regexp.MustCompile(`--admin http\S+`).ReplaceAllLiteralString(script, "--admin "+n.admin)
	return setVariable(f.t, script, "GONGJI_PROFILE_FILE="+file)
}

// setVariable connects each gateway command of a script through an environment variable, and not through a flag.
func setVariable(t *testing.T, script, variable string) string {
	t.Helper()
	command := regexp.MustCompile(`(?m)((?:^|[;&|({!]|-qec ')\s*)gateway `)
	if !command.MatchString(script) {
		t.Fatalf("no gateway command in %s", script)
	}
	return command.ReplaceAllString(strings.ReplaceAll(script, ` --admin URL`, ""), "${1}"+variable+" gateway ")
}

func (f *federation) sessionFile(who string, n node) string {
	return f.path("staff", who, filepath.Dir(n.folder)+".session")
}

// logIn opens sessions in a region.
func (f *federation) logIn(r *region, staff ...string) {
	f.t.Helper()
	login := readSection(f.t, "operations/operators.md", "Log in").command("gateway login")
	for _, who := range staff {
		f.retry(filepath.Join("staff", who), f.as(who, r.nodes[0], fill(f.t, login, "chen.jing", who)))
	}
}

// withApproval runs a command that needs two persons. The second runs approve, with the act that the first one's
// command prints in place of ACT and DIGEST.
func (f *federation) withApproval(r *region, first, second, command, approve string) {
	f.t.Helper()
	out, err := f.try("", f.as(first, r.nodes[0], command))
	act := regexp.MustCompile(`gateway acts approve (\S+) --digest ([0-9a-f]+)`).FindStringSubmatch(out)
	if act == nil {
		f.t.Fatalf("%s does not wait for a second person: %v\n%s", command, err, out)
	}
	f.run("", f.as(second, r.nodes[0], fill(f.t, approve, "ACT", act[1], "DIGEST", act[2])))
}

// The staff of every region, in addition to the security officers chen and lin.
const operator, secondOperator, auditor = "gao", "he", "shen"

// enrolling happens once for all federations, because deriving keys from passphrases takes seconds.
var enrolling sync.Once

// enrollStaff gives each person a folder with the files that docs/operations/operators.md names. The same people serve
// all regions.
func (f *federation) enrollStaff() {
	f.t.Helper()
	const files = " --key key --key-passphrase-file wrap.txt --passphrase-file word.txt --out card.json"
	enrolling.Do(func() {
		shared := shell{t: f.t, dir: filepath.Join(scratch, "staff"), used: f.used}
		for _, who := range []string{"chen", "lin", operator, secondOperator, auditor} {
			enroll := "gateway operators enroll --name " + who
			if who == "chen" || who == "lin" {
				enroll = fill(f.t, readExamples(f.t, "pilot").command("enroll"), "chen", who)
			}
			shared.write(filepath.Join(who, "wrap.txt"), keyPassphrase)
			shared.write(filepath.Join(who, "word.txt"), "the login passphrase of "+who)
			shared.run(who, ownProfile+enroll+files)
			lowerKeyCost(f.t, shared.path(who, "key"))
		}
	})
	f.run("", "cp -a "+filepath.Join(scratch, "staff")+" .")
}

// ownProfile begins a script that uses the profile in a person's folder.
const ownProfile = "export GONGJI_PROFILE_FILE=$PWD/profiles.yaml\n"

// lowerKeyCost encrypts a key folder again with keyPassphrase, at the lowest cost that its format allows. The tests
// open such folders hundreds of times.
func lowerKeyCost(t *testing.T, folder string) {
	t.Helper()
	kek, err := keyfile.PassphraseKEK([]byte(keyPassphrase), keyfile.Cost{Time: 1, MemoryKiB: 8 << 10, Threads: 1})
	must(t, err)
	must(t, keyfile.Rewrap(folder, kek, kek, emm.New()))
}

// changeLeader hands a region's leadership to its next node.
func (f *federation) changeLeader(r *region) {
	f.t.Helper()
	handOver := readSection(f.t, "operations/nodes.md", "Hand over and drain").command("hand-over")
	await(f.t, "the leader of "+r.code+" does not change", func() error {
		leader := f.status(r.nodes[0]).Leader
		for i, n := range r.nodes {
			if n.id == leader {
				_, err := f.try("", f.as(operator, n, handOver+" --to "+r.nodes[(i+1)%len(r.nodes)].id))
				return err
			}
		}
		return fmt.Errorf("the leader is %q", leader)
	})
}
