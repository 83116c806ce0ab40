package command_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/command"
	"gongji/gateway/internal/cluster/directorywatch"
	"gongji/gateway/internal/formats/papers"
	"gongji/gateway/internal/simtest/oldregion"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/freeport"
)

// trial is a folder in which commands are typed; @ stands for it.
type trial struct {
	t     *testing.T
	dir   string
	ahead time.Duration // of the commands' clock

	brokers string // set by joinRegion
}

const (
	asAuthority = " --office @office --keys @authority --kek-file @authority.kek"
	onlineLine  = "office publish --office @office"
	publishLine = onlineLine + " --offline"
)

func signAs(who string) string {
	return fmt.Sprintf("office sign --office @office --keys @%s --kek-file @%[1]s.kek", who)
}

// newTrial makes an office whose root is held by a and b.
func newTrial(t *testing.T) *trial {
	t.Helper()
	r := &trial{t: t, dir: t.TempDir()}
	for _, who := range []string{"a", "b", "stranger"} {
		r.must(fmt.Sprintf("office key --keys @%s --kek-file @%[1]s.kek --out @%[1]s.root", who))
	}
	r.must("office init --name Trial --roots @a.root,@b.root" + r.typeRoots("a.root", "b.root") + asAuthority)
	return r
}

func (r *trial) path(name string) string { return filepath.Join(r.dir, name) }

func (r *trial) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// want types a line, and looks for patterns in all that it says.
func (r *trial) want(line string, patterns ...string) (string, error) {
	r.t.Helper()
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out, Now: func() time.Time { return time.Now().Add(r.ahead) }}
	err := p.Run(r.t.Context(), strings.Fields(strings.ReplaceAll(line, "@", r.dir+"/")))
	said := fmt.Sprint(out.String(), err)
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(said) {
			r.t.Errorf("%s: no %s in:\n%s", line, pattern, said)
		}
	}
	return said, err
}

func (r *trial) must(line string, patterns ...string) string {
	r.t.Helper()
	said, err := r.want(line, patterns...)
	if err != nil {
		r.t.Fatalf("%s: %s", line, said)
	}
	return said
}

func (r *trial) mustRefuse(line string, patterns ...string) {
	r.t.Helper()
	if said, err := r.want(line, patterns...); err == nil {
		r.t.Errorf("%s was not refused: %s", line, said)
	}
}

func (r *trial) write(name, text string) {
	r.t.Helper()
	r.check(os.WriteFile(r.path(name), []byte(text), 0o600))
}

// copyChanged copies a file with one replacement.
func (r *trial) copyChanged(from, to, old, replaced string) {
	r.t.Helper()
	text, err := os.ReadFile(r.path(from))
	if err != nil || !strings.Contains(string(text), old) {
		r.t.Fatalf("%s has no %s: %v", from, old, err)
	}
	r.write(to, strings.Replace(string(text), old, replaced, 1))
}

// newOldRegion describes a region of one node that was set up by hand.
func (r *trial) newOldRegion(code string) oldregion.Region {
	return oldregion.Region{
		Dir: r.dir, Code: code, Nodes: []string{"n1"}, Host: "127.0.0.1", Run: r.output,
	}
}

// output returns what a successful command prints.
func (r *trial) output(line string) string {
	r.t.Helper()
	return strings.TrimSuffix(r.must(line), "<nil>")
}

// initRegion makes a region that is never started, and returns the fingerprint of its request.
func (r *trial) initRegion(code string) string {
	r.t.Helper()
	r.newOldRegion(code).Create(r.t)
	var identity struct {
		Offer federation.Member `json:"offer"`
		CSR   []byte            `json:"csr"`
	}
	r.check(json.Unmarshal(r.readFile(code+"/request.json"), &identity))
	text, err := json.Marshal(identity)
	r.check(err)
	return "指纹 " + papers.Fingerprint(emm.New(), text)
}

// TestOfficeTakesTwo: nothing comes into force that two holders have not signed as it stands.
func TestOfficeTakesTwo(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.mustRefuse("office init --name T --roots @a.root,@b.root"+r.typeRoots("a.root", "b.root")+asAuthority,
		"will not be overwritten")
	r.mustRefuse("office init --name T --roots @a.root,@a.root"+r.typeRoots("a.root", "a.root")+asAuthority,
		"a different file")
	r.mustRefuse("office init --name T --roots @a.root,@b.root --threshold 1"+asAuthority, "must not sign alone")
	r.mustRefuse("office key --keys @a --kek-file @a.kek --out @new.root", "will not be overwritten")
	admit := func(code string) string {
		return fmt.Sprintf("office admit @%s/request.json --region %[1]s --with all", code) + asAuthority
	}
	r.must(admit("110000"), r.initRegion("110000"))
	r.mustRefuse(admit("110000"), "already a member")
	r.mustRefuse("office admit @110000/request.json --region 310000"+asAuthority, "check --region")
	r.copyChanged("110000/request.json", "changed.json", `"110000"`, `"310000"`)
	r.mustRefuse("office admit @changed.json --region 310000"+asAuthority, "send it again")
	r.mustRefuse(signAs("stranger"), "not a root key")
	r.must(signAs("a"))
	_, _ = r.want(signAs("a"))
	r.mustRefuse(publishLine, "1 of 2")
	r.must(signAs("b"), "2 of 2")
	r.must(admit("310000"), r.initRegion("310000"))
	r.mustRefuse(publishLine, "0 of 2")
	r.must(signAs("b"), "must sign again", "1 of 2")
	r.must(signAs("a"))
	r.must(publishLine, "version 1")
	r.must(publishLine, "version 1")

	r.must(admit("350100"), r.initRegion("350100"))
	r.must(signAs("a"), "3 members, 3 pairs")
	r.must(signAs("b"))
	r.must(publishLine, "version 2")
}

// TestRegionCert: a platform cannot pass for a node, and only the owner can read the files of a new region.
func TestRegionCert(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	f.must("region create @region.yaml --dir @n1")
	const issue = "region cert @safe --safe-passphrase-file @safe.phrase "
	f.must(issue + "hospital --platform --out @safe/hospital")
	f.must(issue + "n3 --host n3,192.0.2.2,2001:db8::3 --out @safe/n3")
	verify := func(pair, ca, host string) error {
		c, err := tls.LoadX509KeyPair(f.path(pair+".crt"), f.path(pair+".key"))
		f.check(err)
		o := x509.VerifyOptions{DNSName: host, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
		o.Roots, err = textfile.ReadCertPool(f.path("safe/authority/" + ca))
		f.check(err)
		_, err = c.Leaf.Verify(o)
		return err
	}
	for _, host := range []string{"n3", "192.0.2.2", "2001:db8::3"} {
		f.check(verify("safe/n3/node", "ca.crt", host))
	}
	f.check(verify("safe/hospital/client", "platforms-ca.crt", ""))
	if verify("safe/hospital/client", "ca.crt", "") == nil {
		t.Error("a platform passes for a node")
	}
	for _, folder := range []string{"safe", "n1"} {
		f.check(filepath.Walk(f.path(folder), func(path string, info fs.FileInfo, err error) error {
			if err == nil && info.Mode()&0o077 != 0 && !strings.HasSuffix(path, ".request") {
				t.Errorf("other users can access %s", path)
			}
			return err
		}))
	}
}

// joinRegion brings 110000 as far as its check, with brokers that ask for a login and rights.
func (r *trial) joinRegion() {
	r.t.Helper()
	brokers, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("PLAIN", "admin", "the first passphrase"), kfake.User("PLAIN", "bj", "the second passphrase"))
	r.check(err)
	r.t.Cleanup(brokers.Close)
	r.brokers = brokers.ListenAddrs()[0]
	r.copyOfficers(&officersOfOldRegion)
	region := r.newOldRegion("110000")
	region.Port, region.Files = freeport.Base(r.t), map[string]string{"kafka-password": string(r.readFile("two"))}
	region.Settings = fmt.Sprintf("kafka:\n  brokers: [%q]\n", r.brokers) +
		"  sasl: {mechanism: plain, user: bj, password_file: kafka-password}\nadapter:\n  kind: embedded\nrules_file: \"\""
	region.Create(r.t)
	r.initRegion("310000")
	r.must("office admit @110000/request.json @310000/request.json --region 110000,310000 --with all" + asAuthority)
	r.must(signAs("a"))
	r.must(signAs("b"))
	r.must(publishLine)
	oldregion.Join(r.t, r.dir, "110000", "chen.card", "lin.card")
}

// TestNodeCheck: each mistake of an operator is found, and has a cure.
func TestNodeCheck(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.joinRegion()
	const good = " --config @110000/n1/gateway.yaml"
	r.mustRefuse("check"+good, `FAIL +kafka.*right\n.*gongji.directory.*kafka needs`)
	r.must("kafka needs --make --replicas 1 --mechanism plain --admin-user admin --admin-password-file @one" + good)
	// Not must: the disk of this machine may be full.
	_, _ = r.want("check"+good, "ok +files", "ok +tls", "ok +directory", "ok +keys", "ok +officers",
		`warn +kafka.*topic\n.*gongji.in.310000`, "ok +core", "ok +roots .*n1, 2 of 2",
		"warn +rules .*invented test data.*built-in", "warn +kek .*one file system.*n1/kek")
	r.write("110000/n1/core.yaml", "")
	_, _ = r.want("check"+good, "warn +files .*does not read these files.*core.yaml")
	r.write("copied.yaml", builtInRules(t, "110000", `"0.60"`, `"0.55"`))
	r.write("own.yaml", strings.ReplaceAll(builtInRules(t, "110000", "", ""), "北京示例", "第一"))
	officers := string(r.readFile("110000/n1/operators.json"))
	r.write("notepad.json", "\ufeff"+strings.ReplaceAll(officers, "\n", "\r\n"))
	r.write("appended.json", officers+string(r.readFile("lin.card")))
	r.write("comma.json", strings.Replace(officers, "[", "[,", 1))
	for _, c := range [][3]string{
		{"file: operators.json", "file: ../../notepad.json", "ok +officers .*chen, lin"},
		{"file: operators.json", "file: ../../appended.json", "(?s)warn +officers .*is ignored.*ok +officers"},
		{"file: operators.json", "file: ../../comma.json", "FAIL +officers .*comma.json: line 2"},
		{"  threshold: 2\n", "", "warn +roots .*a single root key.*1 of 2\n.*roots.yaml"},
		{`rules_file: ""`, "rules_file: ../../copied.yaml", "warn +rules .*invented test data.*copied.yaml"},
		{`rules_file: ""`, "rules_file: ../../own.yaml", "ok +rules"},
		{"\nkeys:", "\nbackup: {target: ..}\nkeys:", "ok +backup"},
		{"\nkafka:\n", "\nkafka:\n  pair_topics: []\n", "warn .*kafka.pair_topics"},
	} {
		r.copyChanged("110000/n1/gateway.yaml", "110000/n1/other.yaml", c[0], c[1])
		_, _ = r.want("check --config @110000/n1/other.yaml", c[2])
	}

	r.must("region cert @110000 n1 --host 192.0.2.1 --out @moved")
	r.write("open", "the second passphrase")
	r.check(os.Chmod(r.path("open"), 0o640))
	r.write("rules.yaml", builtInRules(t, "310000", "", ""))
	r.copyChanged("110000/n1/operators.json", "operators.json", `"lin"`, `"liu"`)
	core := httptest.NewServer(http.NotFoundHandler())
	defer core.Close()
	r.write("s3.yaml", "{access_key: a, secret_key: b, endpoint: '"+core.URL+"'}")
	for _, c := range [][3]string{
		{"node_id:", "node:", "config"},
		{"\nkeys:", "\nbackup: {target: '${BACKUP_DIR}/bj'}\nkeys:", `config .*line \d+: backup.target`},
		{"\nkeys:", "\nbackup: {target: kek}\nkeys:", "backup .*cannot be used"},
		{"\nkeys:", "\nbackup: {target: 's3://backups/bj', s3_file: ../../s3.yaml}\nkeys:", "backup .*s3://backups"},
		{"kafka-password", "../../open", "files .*other users can access"},
		{"kafka-password", "../../one", "kafka .*password"},
		{"node.crt, key_file: node.key", "../../moved/node.crt, key_file: ../../moved/node.key", "tls .*not 127.0.0.1"},
		{"ca_file: ca.crt", "ca_file: platforms-ca.crt", "tls .*unknown authority"},
		{
			"\nkeys:", "\napi_tls: {cert_file: node.crt, key_file: node.key, client_ca_file: ca.crt}\nkeys:",
			"api_tls .*impersonate",
		},
		{"kek_file: kek", "kek_file: ../../a.kek", "keys .*cannot be used"},
		{"keys, kek_file: kek", "../../310000/n1/keys, kek_file: ../../310000/n1/kek", "keys .*do not match"},
		{`{id: "sign-`, `{id: "other-`, "directory"},
		{"file: operators.json", "file: ../../operators.json", "officers"},
		{`rules_file: ""`, "rules_file: ../../rules.yaml", "rules .*310000"},
		{"kind: embedded", "kind: rest\n  rest: {attempts: 1, url: '" + core.URL + "'}", "core"},
		{`data_dir: "data"`, "data_dir: kek/data", "disk .*cannot be written"},
	} {
		r.copyChanged("110000/n1/gateway.yaml", "110000/n1/wrong.yaml", c[0], c[1])
		r.mustRefuse("check --config @110000/n1/wrong.yaml", "FAIL +"+c[2]+".*\n +→")
	}
	r.ahead = -24 * time.Hour
	r.mustRefuse("check"+good, "FAIL +clock")
	r.ahead = 720 * 24 * time.Hour
	r.mustRefuse("check"+good, "warn +tls .*expires soon", "FAIL +directory")
}

// TestCommandsUseDirectoryInForce: kafka check and check see a region that was added after the
// node's directory.json was written, and pass after that file has expired. They find the newer version on the topic, or
// in the node's copy if the topic cannot be read.
func TestCommandsUseDirectoryInForce(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.joinRegion()
	const good = " --config @110000/n1/gateway.yaml"
	const create = "kafka needs --make --replicas 1 --mechanism plain --admin-user admin --admin-password-file @one" + good
	r.must("kafka needs"+good, "gongji.in.110000")
	r.must(create, "reads the inbox")

	r.ahead = 100 * 24 * time.Hour
	r.initRegion("350100")
	r.must("office admit @350100/request.json --region 350100 --with all" + asAuthority)
	r.must("directory renew --draft @office/draft.json --previous @office/directory.json")
	r.must(signAs("a"))
	r.must(signAs("b"))
	r.must(publishLine, "version 2")
	second, err := os.ReadFile(r.path("office/directory.json"))
	r.check(err)
	bus, err := kafkabus.New(kafkabus.Options{
		Brokers: []string{r.brokers}, Login: kafkabus.Login{Mechanism: "plain", User: "admin", PasswordFile: r.path("one")},
	})
	r.check(err)
	t.Cleanup(func() { _ = bus.Close() })
	r.check(bus.Post(t.Context(), federation.DirectoryKey(2), second))

	r.ahead = 200 * 24 * time.Hour
	r.must("kafka check"+good, "no topic gongji.in.310000, gongji.in.350100", "other regions lack their inboxes")
	_, _ = r.want("check"+good, "ok +directory .*version 2", "ok +keys", "warn +kafka.*\n.*gongji.in.350100")

	r.copyChanged("110000/n1/gateway.yaml", "110000/n1/cut.yaml", "kafka-password", "../../one")
	const cut = " --config @110000/n1/cut.yaml"
	r.mustRefuse("check"+cut, "FAIL +directory .*version 1.*expired")
	r.check(os.Mkdir(r.path("110000/n1/data"), 0o700))
	r.write(directorywatch.CopyPath("110000/n1/data"), string(second))
	r.mustRefuse("check"+cut, "ok +directory .*version 2", "FAIL +kafka")
	r.must("kafka needs"+cut, "gongji.in.110000")
}

// serveStatus is a node that returns a status to a session. It is ready and has no problems, unless status says so.
func serveStatus(t *testing.T, status string) string {
	t.Helper()
	status = `{"readiness":{"ready":true},"health":{},` + status[1:]
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		if q.Header.Get("Authorization") == "Bearer token" {
			_, _ = fmt.Fprint(w, status)
		}
	}))
	t.Cleanup(node.Close)
	return node.URL
}

// TestStatusShowsContinuousBackup: it warns of a lag and of a failure, but not in a practice.
func TestStatusShowsContinuousBackup(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.write("session", "token")
	for fields, want := range map[string]string{
		`"lag_ms":400`: "ok +backup .*lag 400ms, entry 7, there", `"lag_ms":90000`: "warn +backup .*lag 1m30s",
		`"problem":"no space left"`: "warn +backup .*no space left",

		`"problem":"never"},"recovery":{"practice":true`: "ok +backup .*practice",
	} {
		r.must("status --session @session --admin "+serveStatus(t, `{"leader":"a","log":{"id":"a","state":"leader"},
			"core":{"kind":"rest","state":"answers"},"continuous_backup":{"target":"there","index":7,`+fields+`}}`), want)
	}
}

// TestStatusShowsJobs: a long job is listed with its progress, and is no failure.
func TestStatusShowsJobs(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.write("session", "token")
	r.must("status --session @session --admin "+serveStatus(t, `{"leader":"a","log":{"id":"a","state":"leader"},
		"core":{"kind":"rest","state":"answers"},
		"jobs":[{"name":{"en":"export"},"done":5,"total":9},{"name":{"en":"import"},"done":7}]}`),
		"(?s)ok +job .*export.*a, 5 of 9 done.*ok +job .*import.*a, 7 done")
}

// TestRegionStatus: asked at a follower, the status tells what the leader knows, and guesses nothing without it.
func TestRegionStatus(t *testing.T) {
	t.Parallel()
	r := &trial{t: t, dir: t.TempDir()}
	r.write("session", "token")
	day := func(n int) string { return time.Now().AddDate(0, 0, n).Format(time.RFC3339) }
	leader := `{"version":"v2","log":{"id":"a","state":"leader","lag":{"b":7},"peers":["a","b","c"]},
		"readiness":{"ready":true,"warnings":["a quota"]},
		"findings":[{"step":"roots","what":{"en":"one signature is enough"},"seen":"a: 1/3"}],
		"core":{"kind":"rest","state":"away","cause":"timeout"},"expiries":[{"name":"k1","not_after":"` + day(9) + `"}],
		"peers":[{"region":"310000","reachable":true},{"region":"350100","stopped":"restored"},{"region":"440100"}]}`
	follower := func(lead, others string) string {
		return "status --session @session --admin " + serveStatus(t, `{"version":"v1","leader":"`+lead+`",
			"log":{"id":"b","state":"follower"},"core":{"kind":"rest","state":"answers"},"peers":[{"region":"310000"}],
			"backup":{"at":"`+day(-2)+`","state_at":"`+day(-2)+`","target":"there"},
			"expiries":[{"kind":"node","name":"b","not_after":"`+day(5)+`"}],
			"members":[{"id":"a","voter":true},{"id":"b","voter":true}],"health":{"others":[`+others+`]}}`)
	}
	r.mustRefuse(follower("a", leader), "ok +leader .*: a", "ok +node .*a, leader, version v2", "version v1.*lag 7",
		"does not respond to the leader: c", "ok +link .*310000", "FAIL +link .*restored", "unreachable: 440100",
		"FAIL +core .*timeout", "warn +backup .*there", "expires soon.*k1", "expires soon.*node b", "warn +ready .*a quota",
		"warn +roots .*: a: 1/3")
	r.must(follower("a", ""), "could not be queried: a", "link .*is unknown")
	r.mustRefuse(follower("", ""), "FAIL +leader")
	r.mustRefuse("status --session @session --admin "+serveStatus(t, `{"log":{"id":"a"},"health":null}`),
		"runs a release before 0.6.0")
}
