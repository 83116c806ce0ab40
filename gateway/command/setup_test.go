package command_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/gateway/command"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/fsm/access"
	"gongji/internal/freeport"
)

// founding is a trial with an invited region of two nodes, whose officers are chen and lin.
type founding struct {
	*trial

	port       int
	invitation string // fingerprint
}

var (
	printedFingerprint = regexp.MustCompile(`指纹 ([0-9a-f-]{35})`)
	printedToken       = regexp.MustCompile(`region join (\S+)`)
)

func lastFingerprint(said string) string {
	all := printedFingerprint.FindAllStringSubmatch(said, -1)
	return all[len(all)-1][1]
}

func newFounding(t *testing.T) *founding {
	t.Helper()
	return newFoundingWith(t, "")
}

// newFoundingWith takes the authority's login flags, and the options of the broker.
func newFoundingWith(t *testing.T, login string, options ...kfake.Opt) *founding {
	t.Helper()
	f := &founding{trial: newTrial(t), port: freeport.Base(t)}
	brokers, err := kfake.NewCluster(append(options, kfake.NumBrokers(1))...)
	f.check(err)
	t.Cleanup(brokers.Close)
	f.brokers = " --brokers " + brokers.ListenAddrs()[0] + login
	f.write("secret", "secret")
	f.must("office needs --office @office --make --replicas 1" + f.brokers)
	f.invitation = lastFingerprint(f.must("office invite 110000 --name 北京市 --out @invite" + asAuthority + f.brokers))
	f.copyOfficers(&officersOfSetup)
	for _, who := range []string{"chen", "lin"} {
		profiles := "home-" + who + "/gongji/profiles.yaml"
		f.copyChanged(profiles, profiles, enrolledAdmin, fmt.Sprint("https://127.0.0.1:", f.port+1))
	}
	f.must("platforms request hospital --out @hospital")
	f.check(os.Mkdir(f.path("backup"), 0o700))
	f.write("region.yaml", fmt.Sprintf("invitation: invite\nnodes: [n1=127.0.0.1, n2=127.0.0.1]\nport: %d\nsafe: safe\n"+
		"safe_passphrase_file: safe.phrase\ncore: embedded\nrules: sample\n"+
		"backup: {target: backup}\nofficers: [chen.card, lin.card]\n"+
		"platforms: [{request: hospital/hospital.request, roles: [payments], institutions: all}]\n", f.port))
	f.write("safe.phrase", "the words in the envelope")
	return f
}

// as runs a command with a person's own profiles.
func (f *founding) as(who, line string) (string, error) {
	var out strings.Builder
	p := command.Program{Stdout: &out, Stderr: &out, LookupEnv: func(name string) (string, bool) {
		if name == "XDG_CONFIG_HOME" {
			return f.path("home-" + who), true
		}
		return "", false
	}}
	err := p.Run(f.t.Context(), strings.Fields(strings.ReplaceAll(line, "@", f.dir+"/")))
	return fmt.Sprint(out.String(), err), err
}

func (f *founding) mustAs(who, line string) string {
	f.t.Helper()
	said, err := f.as(who, line)
	if err != nil {
		f.t.Fatalf("%s: %s", line, said)
	}
	return said
}

// waitingNode is a node in its setup. It ends instead of running the region.
type waitingNode struct {
	stop  func()
	ended chan error
}

func (f *founding) start(folder string, ahead time.Duration) *waitingNode {
	ctx, cancel := context.WithCancel(f.t.Context())
	n, over := &waitingNode{ended: make(chan error, 1)}, make(chan struct{})
	n.stop = func() { cancel(); <-over }
	f.t.Cleanup(n.stop)
	p := command.Program{
		Stdout: f.t.Output(), Stderr: f.t.Output(), Now: func() time.Time { return time.Now().Add(ahead) },
		Serve: func(_ context.Context, file string) error {
			_, err := config.Load(file)
			return err
		},
	}
	go func() {
		defer close(over)
		n.ended <- p.Run(ctx, []string{"--await-setup", "--config", f.path(folder + "/gateway.yaml")})
	}()
	return n
}

func (f *founding) awaitFounder() {
	f.t.Helper()
	for tick := time.Tick(10 * time.Millisecond); ; <-tick {
		if conn, err := new(net.Dialer).DialContext(f.t.Context(), "tcp", fmt.Sprint("127.0.0.1:", f.port+1)); err == nil {
			f.check(conn.Close())
			return
		}
	}
}

// approve has both officers approve the plan.
func (f *founding) approve(fingerprints ...string) {
	f.t.Helper()
	f.awaitFounder()
	for _, who := range []string{"chen", "lin"} {
		f.mustAs(who, "region approve --fingerprint "+strings.Join(fingerprints, ","))
	}
}

func (f *founding) admit(fingerprint string) {
	f.t.Helper()
	f.must("office admit @n1/110000.request --make --replicas 1 --fingerprint " + fingerprint + asAuthority + f.brokers)
	f.must(signAs("a"))
	f.must(signAs("b"))
	f.must(publishLine + f.brokers)
}

func (f *founding) read(name string) string {
	f.t.Helper()
	text, err := os.ReadFile(f.path(name))
	f.check(err)
	return string(text)
}

// TestSetupReleasesKeysOnlyAfterApproval: each wrong step is rejected and audited, each step survives a restart,
// and the second node gets no key until both officers have typed its fingerprint.
func TestSetupReleasesKeysOnlyAfterApproval(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	const create = "region create @region.yaml --dir @n1"
	first := f.must(create)
	late := f.start("n1", 2*time.Hour)
	f.mustRefuse("region join --dir @n2 "+printedToken.FindStringSubmatch(first)[1], "token has expired")
	late.stop()
	f.check(os.Rename(f.path("safe"), f.path("locked-away")))
	f.mustRefuse(create, "put them back")
	f.check(os.Rename(f.path("locked-away"), f.path("safe")))
	second := f.must(create)
	request, own := printedFingerprint.FindStringSubmatch(second)[1], lastFingerprint(second)
	if !strings.Contains(first, request) || !strings.Contains(first, own) {
		t.Fatalf("a second run changes the keys:\n%s\n%s", first, second)
	}
	token := printedToken.FindStringSubmatch(second)[1]
	founder := f.start("n1", 0)
	f.mustRefuse("region join --dir @n2 "+printedToken.FindStringSubmatch(first)[1], "newer one has replaced it")
	f.mustRefuse("region join --dir @n2 "+strings.Replace(token, "/n2/", "/n1/", 1), "is unknown")
	f.mustRefuse("region join --dir @n2 "+regexp.MustCompile(`/[0-9a-f]{32}/`).
		ReplaceAllString(token, "/"+strings.Repeat("0", 32)+"/"), "not the one that issued")
	joined := lastFingerprint(f.must("region join --dir @n2 " + token))
	f.must("region join --dir @n2 "+token, joined)
	f.mustRefuse("region join --dir @other "+token, "already used")
	node := f.start("n2", 0)

	f.admit(request)
	other := newFounding(t)
	other.mustAs("chen", "operators enroll --name chen --key @namesake --out @chen.card --passphrase-file @two "+
		officersOfSetup.flags) // All regions of the tests begin with the same officers.
	other.admit(printedFingerprint.FindStringSubmatch(other.must(create))[1])
	f.mustRefuse("region install --dir @n1 "+other.path("office/110000.reply"), "not the reply")
	f.must("region install --dir @n1 @office/110000.reply", "0 of 2 approvals")

	approve := "region approve --fingerprint " + strings.Join([]string{f.invitation, own, joined}, ",")
	for _, wrong := range []string{f.invitation, own, joined} {
		if said, err := f.as("chen", strings.Replace(approve, wrong, request, 1)); err == nil ||
			strings.Contains(said, wrong) {
			t.Errorf("a wrong fingerprint is accepted, or the right one is shown: %s", said)
		}
	}
	if said, err := other.as("chen", approve+fmt.Sprint(" --admin https://127.0.0.1:", f.port+1)); err == nil {
		t.Errorf("a stranger with an officer's name approves: %s", said)
	}
	f.mustAs("chen", approve)
	founder.stop()
	founder = f.start("n1", 0)
	f.awaitFounder()
	if said := f.mustAs("chen", approve); !strings.Contains(said, "1 of 2 approvals") {
		t.Errorf("one officer counts twice, or not at all: %s", said)
	}
	f.mustRefuse("status --config @n2/gateway.yaml", "1 of 2 approvals")
	if _, err := os.Stat(f.path("n2/keys")); err == nil || strings.Contains(f.read("n1/setup-audit.jsonl"), "released") {
		t.Fatal("the second node has keys before the second approval")
	}
	f.mustAs("lin", approve)
	f.check(<-founder.ended)
	f.check(<-node.ended)

	audit := f.read("n1/setup-audit.jsonl")
	for _, what := range []string{
		"token_expired", "token_unknown", "token_reused", "foreign_invitation",
		"wrong_fingerprint",
	} {
		if !regexp.MustCompile(what + `.*"refused":true`).MatchString(audit) {
			t.Errorf("%s is not audited:\n%s", what, audit)
		}
	}
	keysOf := func(n string) string { return f.must("keys list --keys @" + n + "/keys --kek-file @" + n + "/kek") }
	if keysOf("n1") != keysOf("n2") || f.read("n1/kek") == f.read("n2/kek") {
		t.Error("the nodes have different keys, or the same key-encryption key")
	}
	f.mustRefuse(create, "will not be overwritten")
	f.mustRefuse("region install --dir @n1 "+other.path("office/110000.reply"), "not the reply")
}

// TestNodesGetTheApprovedConfiguration: a change of region.yaml after the authority's reply reaches the nodes.
// A node that fetches its release again and again does not fill the first node's audit file.
func TestNodesGetTheApprovedConfiguration(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	const create = "region create @region.yaml --dir @n1"
	f.admit(printedFingerprint.FindStringSubmatch(f.must(create))[1])
	f.must("region install --dir @n1 @office/110000.reply")
	first := setup.Folder(f.path("n1"))
	state, unread := first.ReadState() // This broker has no logins, so the test adds one.
	state.Draft.Login = config.KafkaSASL{Mechanism: "scram-sha-512", User: "region", PasswordFile: "kafka-password"}
	f.check(errors.Join(unread, first.WriteState(state), os.Mkdir(f.path("elsewhere"), 0o700)))
	f.copyChanged("region.yaml", "region.yaml", "target: backup", "target: elsewhere")
	f.copyChanged("region.yaml", "region.yaml", "platforms:", "# platforms:")
	said := f.must(create)
	founder := f.start("n1", 0)
	joined := lastFingerprint(f.must("region join --dir @n2 " + printedToken.FindStringSubmatch(said)[1]))
	f.approve(f.invitation, lastFingerprint(said), joined) // A script may start a node only afterward.
	f.mustRefuse("status --config @n2/gateway.yaml", "not tested the addresses yet")
	f.check(os.Mkdir(f.path("n2/node.crt"), 0o700))
	if err := <-f.start("n2", 0).ended; err == nil {
		t.Fatal("the node has stored its release")
	}
	f.check(os.Remove(f.path("n2/node.crt")))
	f.mustRefuse("status --config @n2/gateway.yaml")
	f.check(<-f.start("n2", 0).ended)
	f.check(<-founder.ended)
	for _, n := range []string{"n1", "n2"} {
		c, err := config.Load(f.path(n + "/gateway.yaml"))
		if err != nil || len(c.Platforms) > 0 || c.Backup.Target != f.path("elsewhere") || c.Kafka.SASL.User != "region" {
			t.Errorf("%s has %v, %s and %v: %v", n, c.Platforms, c.Backup.Target, c.Kafka.SASL, err)
		}
	}
	if audit := f.read("n1/setup-audit.jsonl"); strings.Count(audit, "keys_released") != 1 {
		t.Errorf("each fetch is audited:\n%s", audit)
	}
}

// TestSetupIsCorrected: an occupied port prevents the approval. The engineer moves that node and corrects
// the bank account, although the authority has already published it. The files have come by mail.
func TestSetupIsCorrected(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	const create, mark = "region create @region.yaml --dir @n1", "\ufeff"
	for _, name := range []string{"invite", "lin.card"} {
		f.write(name, mark+strings.ReplaceAll(f.read(name), "\n", "\r\n"))
	}
	f.write("region.yaml", f.read("region.yaml")+`bank: {account: "62001111", holder: Fund, name: Bank}`)
	said := f.must(create, "only two officers")
	f.write("n1/110000.request", mark+f.read("n1/110000.request"))
	f.admit(printedFingerprint.FindStringSubmatch(said)[1])
	occupied, err := new(net.ListenConfig).Listen(t.Context(), "tcp", fmt.Sprint("127.0.0.1:", f.port+10))
	f.check(err)
	defer func() { _ = occupied.Close() }()
	founder, node := f.start("n1", 0), f.start("n2", 0)
	joined := lastFingerprint(f.must("region join --dir @n2 " + printedToken.FindStringSubmatch(said)[1]))
	approve := "region approve --fingerprint " + strings.Join([]string{f.invitation, lastFingerprint(said), joined}, ",")
	if said, err = f.as("chen", approve); !strings.Contains(fmt.Sprint(err), "n2 cannot open its ports") {
		t.Fatal(said)
	}
	f.mustRefuse("status --config @n1/gateway.yaml", "n2 cannot open its ports.*0 of 2 approvals")

	f.copyChanged("region.yaml", "region.yaml", "n2=127.0.0.1", "n2=127.0.0.2")
	f.copyChanged("region.yaml", "region.yaml", "62001111", "62002222")
	f.admit(printedFingerprint.FindStringSubmatch(f.must(create, "n2 has already joined"))[1])
	f.write("reply", mark+f.read("office/110000.reply"))
	f.must("region install --dir @n1 @reply")
	for _, who := range []string{"chen", "lin"} {
		if said = f.mustAs(who, approve); !strings.Contains(said, "62002222, Fund, Bank") {
			t.Errorf("the officer does not see the account: %s", said)
		}
	}
	f.check(errors.Join(<-founder.ended, <-node.ended))
	f.checkInstallSaysWhy()
}

// checkInstallSaysWhy interrupts gateway region install after the first node has responded that it is not ready.
func (f *founding) checkInstallSaysWhy() {
	const reason = "the nodes started with empty folders"
	ctx, interrupt := context.WithCancel(f.t.Context())
	defer interrupt()
	var calls atomic.Int32
	server := &http.Server{ReadTimeout: time.Minute}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if calls.Add(1) > 1 {
			interrupt()
		}
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = fmt.Fprintf(w, `{"reasons":[%q]}`, reason)
	})
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", fmt.Sprint("127.0.0.1:", f.port+1))
	f.check(err)
	go func() { _ = server.ServeTLS(l, f.path("n1/node.crt"), f.path("n1/node.key")) }()
	defer func() { _ = server.Close() }()
	p := command.Program{Stdout: io.Discard, Stderr: io.Discard}
	err = p.Run(ctx, []string{"region", "install", "--dir", f.path("n1"), f.path("reply")})
	if !strings.Contains(fmt.Sprint(err), reason) {
		f.t.Errorf("the reason is missing: %v", err)
	}
}

// TestNodeJoinsAgainOnlyIfItMust: a token names the first node's address, so a new address needs a new token.
func TestNodeJoinsAgainOnlyIfItMust(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	const create, asked = "region create @region.yaml --dir @n1", "On node n2, run"
	for range 2 {
		f.must(create, asked)
		token := printedToken.FindStringSubmatch(f.must(create, asked))[1]
		founder := f.start("n1", 0)
		f.must("region join --dir @n2 " + token)
		founder.stop()
		if said := f.must(create, "n2 has already joined", printedToken.String()); strings.Contains(said, asked) {
			t.Error(said)
		}
		f.write("region.yaml", strings.Replace(f.read("region.yaml"), "n1=127.0.0.1", "n1=127.0.0.2", 1))
	}
}

// TestKafkaLoginFromTheRegion: if the reply has no login, the one in the region's own settings is tried.
func TestKafkaLoginFromTheRegion(t *testing.T) {
	t.Parallel()
	f := newFoundingWith(t, " --mechanism scram-sha-512 --user admin --password-file @secret",
		kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("SCRAM-SHA-512", "admin", "secret"),
		kfake.SeedTopics(1, federation.Inbox("110000").Topic()))
	f.write("core.yaml", "adapter: {kind: embedded}\n"+
		"kafka: {sasl: {mechanism: scram-sha-512, user: admin, password_file: secret}}\n")
	f.copyChanged("region.yaml", "region.yaml", "core: embedded", "core: core.yaml")
	request := printedFingerprint.FindStringSubmatch(f.must("region create @region.yaml --dir @n1"))[1]
	f.must("office admit @n1/110000.request --offline --fingerprint " + request + asAuthority)
	f.must(signAs("a"))
	f.must(signAs("b"))
	f.must(publishLine + f.brokers)
	f.must("region install --dir @n1 @office/110000.reply", "reply is installed")
}

// TestForgedKitTouchesNothing: anybody who can write to the backup target can lock a kit for the officers. It
// must not reach any file outside the node's folder.
func TestForgedKitTouchesNothing(t *testing.T) {
	t.Parallel()
	f, suite := newFounding(t), emm.New()
	f.must("region create @region.yaml --dir @n1")
	state, err := setup.Folder(f.path("n1")).ReadState()
	f.check(err)
	kek, err := keyfile.ReadKEK(f.path("n1/kek"))
	f.check(err)
	ring, err := keyfile.Open(f.path("n1/keys"), kek, suite)
	f.check(err)
	forged := kit.Kit{Files: state.Draft.Files}
	forged.Keys, err = kit.CopyKeys(ring)
	f.check(errors.Join(err, ring.Close()))
	forged.Files["restoring"] = []byte(f.path("hospital"))
	forged.Files[kit.ConfigFile] = bytes.Replace(forged.Files[kit.ConfigFile], []byte("data_dir: data"),
		[]byte("data_dir: "+f.path("hospital")), 1)
	var holders []access.RecoveryKey
	for _, who := range state.Draft.Plan.People {
		holders = append(holders, access.RecoveryKey{Holder: who.Name, Public: who.Recovery})
	}
	locked := kit.Locked{Region: "110000"}
	_, err = locked.Lock(suite, &forged, holders)
	f.check(errors.Join(err, os.Mkdir(f.path("backup/kits"), 0o700)))
	f.writeJSON(fmt.Sprintf("backup/kits/%020d-%020[1]d", 1), locked)

	said := f.must(fmt.Sprint("region restore --practice --from @backup --dir @r1 --nodes r1=127.0.0.1 --port ", f.port))
	founder := f.start("r1", 0)
	const profiles = "home-chen/gongji/profiles.yaml" // An officer who has lost a token can still approve a restore.
	f.copyChanged(profiles, profiles, "name: chen", "name: chen\n        certificate: lost.crt\n        signer: exit 1")
	f.approve(lastFingerprint(said))
	if err = <-founder.ended; !errors.Is(err, kit.ErrForged) {
		t.Errorf("the kit is not rejected: %v", err)
	}
	f.read("hospital/hospital.request")

	// A folder that has the keys of one kit accepts no other.
	_, err = locked.Lock(suite, &forged, holders)
	f.check(errors.Join(err, os.Mkdir(f.path("r1/keys"), 0o700)))
	f.writeJSON(fmt.Sprintf("backup/kits/%020d-%020[1]d", 2), locked)
	f.mustRefuse("region restore --from @backup --dir @r1 --nodes r1=127.0.0.1", "empty folder")
}

// TestProfileLogsInOnce: a wrong passphrase is sent once, because five lock the operator out. A profile never
// logs in for another session file, which may be another person's.
func TestProfileLogsInOnce(t *testing.T) {
	t.Parallel()
	f := &founding{trial: &trial{t: t, dir: t.TempDir()}}
	var logins atomic.Int32
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		if q.URL.Path == "/admin/v1/sessions" {
			logins.Add(1)
		}
		if q.URL.Path != "/admin/v1/challenges" && !bytes.Contains(body, []byte("the right one")) &&
			q.Header.Get("Authorization") != "Bearer good" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		_, _ = io.WriteString(w, `{"token":"good"}`)
	}))
	t.Cleanup(node.Close)
	f.write("one", "the first passphrase")
	f.write("two", "a wrong passphrase")
	f.mustAs("chen", "operators enroll --name chen --key @chen --out @chen.card --key-passphrase-file @one "+
		"--passphrase-file @two --admin "+node.URL)
	want := func(line string, works bool, total int32) {
		t.Helper()
		if said, err := f.as("chen", line); (err == nil) != works || logins.Load() != total {
			t.Errorf("%s: %d logins, want %d: %s", line, logins.Load(), total, said)
		}
	}
	want("whoami", false, 1)
	f.write("two", "this is the right one")
	want("whoami", true, 2)
	want("whoami", true, 2)
	f.write("lin.session", "expired")
	want("whoami --session @lin.session", false, 2)
	want("login --session @second.session", true, 3)
}

// TestRegionFileIsChecked: a mistake in region.yaml is named before any key exists.
func TestRegionFileIsChecked(t *testing.T) {
	t.Parallel()
	f := newFounding(t)
	f.copyChanged("invite", "forged", "110000", "310000")
	f.copyChanged("lin.card", "plain.card", `"recovery"`, `"other"`)
	f.write("rules.yaml", "region: nonsense")
	for _, c := range [][3]string{
		{"safe: safe", "save: safe", "unknown key"},
		{"safe: safe", "safe: n1/safe", "outside the node's folder"},
		{"invitation: invite", "invitation: forged", "not an intact invitation"},
		{"lin.card", "chen.card", "each person once"},
		{"lin.card", "plain.card", "--officer"},
		{", lin.card", "", "list 2 to"},
		{"n2=", "n1=", "unique IDs"},
		{"[payments]", "[payment]", "roles"},
		{"rules: sample", "rules: rules.yaml", "rules.yaml:1: region"},
		{"n2=127.0.0.1", "../n2", "use ID"},
		{"n2=127.0.0.1", "n2=h:1", "set the port"},
		{"n2=127.0.0.1", "n2=192.0.2.2", "loopback"},
		{"safe: safe", "safe: safe\nsites: [a]", "one site for each of the 2 nodes"},
		{"safe: safe", "safe: safe\nsites: [a, c/d]", `peers\[1\].site`},
		{"safe: safe", "safe: safe\nbank: {account: 1e10, holder: a, name: b}", "bank account"},
		{"safe: safe", "safe: safe\nstaff: [{card: plain.card, role: boss}]", "the role must be"},
	} {
		f.copyChanged("region.yaml", "wrong.yaml", c[0], c[1])
		f.mustRefuse("region create @wrong.yaml --dir @n1", c[2])
	}
	f.ahead = 31 * 24 * time.Hour
	f.mustRefuse("region create @region.yaml --dir @n1", "ask the federation authority for a new invitation")
	for _, name := range []string{"n1", "safe"} {
		if _, err := os.Stat(f.path(name)); err == nil {
			t.Errorf("a rejected file has created %s", name)
		}
	}
}
