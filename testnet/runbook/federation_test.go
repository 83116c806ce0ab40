//go:build integration && linux

package runbook_test

// This file has the servers, nodes and operators of the federation that the manual sets up.

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"gongji/adapters/postgres/pgtest"
	"gongji/federation/federationtest/realkafka"
	"gongji/gateway/client/admin"
	"gongji/internal/freeport"
	"gongji/testnet/check"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

// bringUp has the commands of release 0.3.0, which set up most federations of this package. Its path is relative to
// docs.
const bringUp = "../testnet/runbook/testdata/released-setup.md"

// node is a node as bringUp creates it.
type node struct{ id, folder, api, admin string }

// region is a region as bringUp creates it, with two of its insured persons.
type region struct {
	code         string
	nodes        []node
	payer, child person
}

type federation struct {
	*shell

	beijing, shanghai, fuzhou *region
	regions                   []*region            // those that have joined
	database                  topology.SessionCore // the owner's connection to Beijing's core system
	kafka                     *realkafka.Broker
	journal                   *check.Journal
	requests                  int           // numbers the platforms' requests
	ahead                     time.Duration // of the nodes' clocks
}

// places limits the federations that run at the same time. They mostly wait for the timers of the default tuning.
var places = make(chan struct{}, 2)

// takePlace makes a test parallel. The longest test gets the first place, so that it does not run alone at the end.
func takePlace(t *testing.T) {
	t.Helper()
	if t.Name() == "TestRunbooks" {
		places <- struct{}{}
		t.Parallel()
	} else {
		t.Parallel()
		places <- struct{}{}
	}
	t.Cleanup(func() { <-places })
}

func newFederation(t *testing.T) *federation {
	t.Helper()
	takePlace(t)
	searchPath(t) // It builds the programs before the patience of any command begins.
	f := &federation{shell: &shell{t: t, dir: t.TempDir(), base: freeport.Base(t)}}
	f.beijing = f.newRegion("110000", "bj", 100, "350102198506140014 林晓峰 350102201509010025 林小雨")
	f.shanghai = f.newRegion("310000", "sh", 200, "310101198001010018 沈一 310101201501010027 沈小一")
	f.fuzhou = f.newRegion("350100", "fz", 300, "350103198001010018 傅一 350103201501010027 傅小一")
	var err error
	f.journal, err = check.OpenJournal(f.path("responses.jsonl"))
	must(t, err)
	t.Cleanup(f.journal.Close)
	return f
}

func (f *federation) newRegion(code, prefix string, port int, family string) *region {
	words := strings.Fields(family)
	r := &region{code: code, payer: person{words[0], words[1], code}, child: person{words[2], words[3], code}}
	for i := range 3 {
		id, api := fmt.Sprint(prefix, i+1), f.base+port+10*i
		r.nodes = append(r.nodes, node{
			id, filepath.Join(code, id), fmt.Sprint("http://127.0.0.1:", api), fmt.Sprint("http://127.0.0.1:", api+1),
		})
	}
	return r
}

// stopAtEnd ends the nodes before the servers that were started earlier, and shows their last warnings after a failure.
func (f *federation) stopAtEnd() {
	f.t.Cleanup(func() {
		for _, r := range []*region{f.beijing, f.shanghai, f.fuzhou} {
			f.killRegion(r)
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
func (f *federation) kill(pidFile string) { f.end(pidFile, syscall.SIGKILL) }

// end sends a signal to the process of a pid file, and waits until it has exited.
func (f *federation) end(pidFile string, signal syscall.Signal) {
	text, _ := os.ReadFile(f.path(pidFile)) // missing if it was never started
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	for ; ; signal = 0 {
		threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/cwd", pid))
		running := false
		for _, thread := range threads {
			dir, _ := os.Readlink(thread)
			running = running || strings.HasPrefix(dir, f.dir)
		}
		if !running || syscall.Kill(pid, signal) != nil {
			return
		}
		<-time.After(10 * time.Millisecond)
	}
}

// startKafka starts Apache Kafka with TLS, SCRAM and an authorizer. It has users, but no topic and no ACL.
func (f *federation) startKafka() {
	f.t.Helper()
	f.run("", `openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 7 -subj /CN=kafka \
		-addext subjectAltName=IP:127.0.0.1 -keyout kafka.key -out kafka-ca.pem; cat kafka.key kafka-ca.pem > kafka.pem`)
	users := map[string]string{realkafka.Admin: "secret-of-admin"}
	f.write("admin.password", users[realkafka.Admin])
	for _, who := range []string{"office", f.beijing.code, f.shanghai.code, f.fuzhou.code} {
		users["gongji-"+who] = "secret-of-" + who
		f.write(who+".password", users["gongji-"+who])
	}
	broker, err := realkafka.StartGuarded(f.t.Context(), f.t.TempDir(), realkafka.Guard{
		KeyStore: f.path("kafka.pem"), Trusted: f.path("kafka-ca.pem"), Users: users, NoClientCertificate: true,
	})
	must(f.t, err)
	f.t.Cleanup(func() { must(f.t, broker.Kill()) })
	f.kafka = broker
	f.definitions = fill(f.t, readSection(f.t, bringUp, "Kafka with ACLs").blocks(1)[0],
		"kafka-1.example:9093,kafka-2.example:9093,kafka-3.example:9093", broker.Addr(),
		"--replicas 3", "--replicas 1")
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

// as makes a script's commands go to a node, with a person's session of that region.
func (f *federation) as(who string, n node, script string) string {
	f.t.Helper()
	example := regexp.MustCompile(`--admin (URL|http\S+)`)
	if !example.MatchString(script) {
		f.t.Fatalf("no --admin in %s", script)
	}
	return example.ReplaceAllLiteralString(script, "--admin "+n.admin+" --session "+f.sessionFile(who, n))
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

// The staff of every region, in addition to the security officers chen and lin of bringUp.
const operator, secondOperator, auditor = "gao", "he", "shen"

// enrolling happens once for all federations, because deriving keys from passphrases takes seconds.
var enrolling sync.Once

// enrollStaff gives each person a folder with the files that docs/operations/operators.md names.
func (f *federation) enrollStaff() {
	f.t.Helper()
	const enroll = "gateway operators enroll --name chen.jing --key key --key-passphrase-file wrap.txt " +
		"--passphrase-file word.txt --out card.json"
	enrolling.Do(func() {
		shared := shell{t: f.t, dir: filepath.Join(scratch, "staff")}
		for _, who := range []string{operator, secondOperator, auditor} {
			shared.write(filepath.Join(who, "wrap.txt"), "the key's passphrase of "+who)
			shared.write(filepath.Join(who, "word.txt"), "the login passphrase of "+who)
			shared.run(who, fill(f.t, enroll, "chen.jing", who))
		}
	})
	f.run("", "cp -a "+filepath.Join(scratch, "staff")+" .")
	f.run("", `for who in chen lin; do
		mkdir staff/$who; cp -a $who staff/$who/key; cp -a $who.wrap staff/$who/wrap.txt; cp -a $who.word staff/$who/word.txt
	done`)
}

// addStaff has a region's officers add the staff, who then log in.
func (f *federation) addStaff(r *region) {
	f.t.Helper()
	f.logIn(r, "chen", "lin")
	add := readSection(f.t, "operations/operators.md", "Add, lock and remove operators").
		command("gateway operators add")
	for who, role := range map[string]string{operator: "operator", secondOperator: "operator", auditor: "auditor"} {
		f.withApproval(r, "chen", "lin",
			fill(f.t, add, "card.json", filepath.Join("staff", who, "card.json"), "--role operator", "--role "+role),
			"gateway acts approve ACT --digest DIGEST --admin URL")
	}
	f.logIn(r, operator, secondOperator, auditor)
	f.regions = append(f.regions, r)
}

func (f *federation) awaitReady(r *region) {
	f.t.Helper()
	for _, n := range r.nodes {
		await(f.t, n.id+" is not ready", func() error {
			body, err := poll.Get(f.t.Context(), http.DefaultClient, n.admin+"/readyz")
			if err != nil {
				return err
			}
			return body.Close()
		})
	}
}

func (f *federation) status(n node) admin.Status {
	f.t.Helper()
	var s admin.Status
	must(f.t, json.Unmarshal([]byte(f.retry("", f.as(operator, n, "gateway status --output raw --admin URL"))), &s))
	return s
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
