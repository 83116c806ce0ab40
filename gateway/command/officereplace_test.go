package command_test

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/internal/formats/papers"
	"gongji/internal/freeport"
)

const rememberLine = "office needs --office @office --make --replicas 1 --brokers "

func (r *trial) startBroker(options ...kfake.Opt) *kfake.Cluster {
	r.t.Helper()
	brokers, err := kfake.NewCluster(append(options, kfake.NumBrokers(1))...)
	r.check(err)
	r.t.Cleanup(brokers.Close)
	return brokers
}

// TestMemberIsInvitedAgain: new keys replace those of a member, but not silently once it has run, even if
// it starts only after the holders have signed.
func TestMemberIsInvitedAgain(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	brokers := r.startBroker().ListenAddrs()
	r.must(rememberLine + brokers[0])
	const invite = "office invite 110000 --name R --out @invite" + asAuthority
	begin := func(flags string) (memberKeys, string) {
		r.ahead += time.Second
		r.must(invite + flags)
		keys := r.newKeys(keyfile.NewMemory(emm.New()), "110000")
		return keys, keys.writeRequest("invite") + " --make"
	}
	r.mustRefuse(invite+" --replace", "not a member")
	_, unpublished := begin("")
	r.must(unpublished)
	r.mustRefuse(invite, "--replace")
	_, first := begin(" --replace")
	r.must(first, "is removed")
	r.mustRefuse(unpublished, "already a member")
	r.publish()

	_, stale := begin(" --replace")
	running, second := begin(" --replace")
	r.must(second, "REVOKED")
	r.mustRefuse("office status --office @office", "ALL KEYS ARE REPLACED", "revocation in the draft is not published")
	r.must(signAs("a"), "ALL KEYS ARE REPLACED", "EMPTY REGION")
	r.must(signAs("b"))
	r.must(onlineLine, "110000.reply", "version 2 is published")
	r.mustRefuse(first, "are revoked")
	r.mustRefuse(stale, "already a member")
	r.ahead += 46 * 24 * time.Hour
	r.mustRefuse(invite+" --replace", "cannot rule that out")
	r.ahead -= 46 * 24 * time.Hour

	_, third := begin(" --replace")
	r.must(third)
	r.must(signAs("a"))
	r.must(signAs("b"))
	bus, err := kafkabus.New(kafkabus.Options{Brokers: brokers})
	r.check(err)
	report := running.sign(papers.Report{Region: "110000", Made: time.Now()})
	r.check(errors.Join(bus.Publish(t.Context(), federation.OfficeInbox(), report), bus.Close()))
	r.mustRefuse(publishLine, "--brokers")
	for _, line := range []string{onlineLine, third, invite + " --replace"} {
		r.mustRefuse(line, "has run.*restore its backup")
	}
	_, fourth := begin(" --replace --discard-history")
	r.must(fourth)
	r.must(signAs("a"), "ITS PAYMENTS ARE DISCARDED")
	r.must(signAs("b"))
	r.must(onlineLine, "110000.reply")
}

// TestFolderRemembersKafka: it always does so, without a password, and never for other brokers. Without
// the settings, no command reports success unless it is offline.
func TestFolderRemembersKafka(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	const password = "not-in-the-folder"
	address := r.startBroker(kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("SCRAM-SHA-512", "admin", password),
		kfake.User("SCRAM-SHA-512", "office", password)).ListenAddrs()[0]
	r.write("secret", password)
	remember := rememberLine + address + " --mechanism scram-sha-512 --user office --password-file @secret " +
		"--admin-user admin --admin-password-file @secret"
	const invite = "office invite 110000 --name R --out @invite" + asAuthority
	r.mustRefuse(strings.Replace(remember, "@secret", password, 1))
	r.mustRefuse(invite, "gateway office needs")
	r.must(remember)
	if bytes.Contains(r.readFile("office/kafka.json"), []byte(password)) {
		t.Error("the folder has the password")
	}
	r.must("office needs --office @office --brokers "+address, "User:office")
	r.must("office needs --office @office --replicas 3", "User:office", "factor 3")
	r.must("office needs --office @office", "factor 3")
	r.must("office needs --office @office --replicas 1") // The admission still finds the administrator's login.
	r.must(invite, address)
	r.must(r.newKeys(keyfile.NewMemory(emm.New()), "110000").writeRequest("invite")+" --make", "Kafka is ready")
	r.publish()
	r.must("office renew"+asAuthority, "reports read")
	r.publish()
	r.check(os.Rename(r.path("secret"), r.path("moved")))
	r.mustRefuse(onlineLine, "secret")
	r.must(publishLine)
	r.must(onlineLine+" --password-file @moved", "version 2 is published")
	r.check(os.Remove(r.path("office/kafka.json")))
	r.mustRefuse("office renew"+asAuthority, "gateway office needs")
	r.must(signAs("a"))
	r.must(signAs("b"))
	r.mustRefuse(onlineLine, "no region would receive")
	r.must(publishLine, "version 3")

	r.must("office roots --office @office --remove @b.root --add @stranger.root" + r.typeRoots("stranger.root"))
	for _, who := range []string{"b", "a", "stranger", "a"} {
		if said := r.must(signAs(who)); strings.Contains(said, "earlier releases") {
			t.Errorf("a new federation has no such members: %s", said)
		}
	}
}

// TestStoredKafkaSettingsNeverVanish: a list of brokers keeps the other settings, and a new address gets no
// stored password.
func TestStoredKafkaSettingsNeverVanish(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	r.write("secret", "a password")
	const needs, login = "office needs --office @office --brokers ", " --password-file @secret"
	address := r.startBroker(kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("SCRAM-SHA-512", "admin", "a password")).ListenAddrs()[0]
	r.must(rememberLine + address + " --mechanism scram-sha-512 --user office" + login +
		" --admin-user admin --admin-password-file @secret")
	want := strings.Replace(string(r.readFile("office/kafka.json")), address, "b.example:1", 1)
	r.mustRefuse(needs+"b.example:1", "other brokers: add --password-file, or delete")
	r.mustRefuse(needs+"b.example:1"+login, "add --admin-password-file")
	r.mustRefuse(needs+address+",b.example:1", "add --password-file")
	r.must(needs+address+",b.example:1"+login+" --admin-password-file @secret", "User:office", "factor 1")
	r.must(needs + "b.example:1 --user office")
	if got := string(r.readFile("office/kafka.json")); got != want {
		t.Errorf("the folder has %s, want %s", got, want)
	}
	r.must(needs + "c.example:1 --user= --password-file= --admin-user= --admin-password-file=")
	r.must("office needs --office @office", "c.example:1", "User:ANONYMOUS")
	r.write("office/kafka.json", "{")
	r.mustRefuse(needs+"a.example:1", "unusable: delete it")
	r.check(os.Remove(r.path("office/kafka.json")))
	r.must(needs+"a.example:1", "User:ANONYMOUS")
}

// TestKafkaErrorsNameTheirCause: each mistake has its own advice, in the selected language only.
func TestKafkaErrorsNameTheirCause(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	open := r.startBroker()
	open.ControlKey(kmsg.CreateACLs.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		open.KeepControl()
		results := []kmsg.CreateACLsResponseResult{{ErrorCode: kerr.SecurityDisabled.Code}}
		return &kmsg.CreateACLsResponse{Version: q.GetVersion(), Results: results}, nil, true
	})
	for _, c := range [][3]string{
		{"127.0.0.1:9o92", "HOST:PORT", "主机:端口"},
		{"SASL_SSL://127.0.0.1:9092", "HOST:PORT", "主机:端口"},
		{freeport.Addr(t), "the port is closed", "端口未开放"},
		{open.ListenAddrs()[0], "^the brokers need an authorizer[^\n]*$", "授权器"},
	} {
		r.mustRefuse(rememberLine+c[0]+" --lang en", c[1], `^\P{Han}*$`)
		if said, _ := r.want(rememberLine+c[0]+" --lang zh", c[2]); strings.Contains(said, " / ") {
			t.Errorf("both languages: %s", said)
		}
	}
}
