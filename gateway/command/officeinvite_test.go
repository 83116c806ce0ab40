package command_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/crypto"
	"gongji/crypto/cert"
	"gongji/crypto/keyfile"
	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/internal/formats/papers"
)

// memberKeys is a signing key and an encryption key of a region.
type memberKeys struct {
	r    *trial
	ring *keyfile.Ring
	code string
	keys []federation.Key
	csr  []byte
}

func (r *trial) newKeys(ring *keyfile.Ring, code string) memberKeys {
	r.t.Helper()
	m, now := memberKeys{r: r, ring: ring, code: code}, time.Now().Add(r.ahead-time.Hour)
	for i, use := range []crypto.Use{crypto.UseSign, crypto.UseDecrypt} {
		id, err := ring.Generate(use)
		r.check(err)
		public, err := ring.Public(id)
		r.check(err)
		m.keys = append(m.keys, federation.Key{
			ID: id, Use: []federation.KeyUse{federation.UseSign, federation.UseSeal}[i], Public: public,
			NotBefore: now, NotAfter: now.AddDate(0, 0, 730),
		})
	}
	signer, err := cert.RingSigner(ring, m.keys[0].ID)
	r.check(err)
	m.csr, err = cert.NewRequest(signer, cert.Name{Common: code}, m.keys[1].Public)
	r.check(err)
	return m
}

func (m memberKeys) sign(body papers.Body) []byte {
	m.r.t.Helper()
	text, err := papers.Sign(body, func(message []byte) (string, []byte, error) {
		signature, err := m.ring.Sign(m.keys[0].ID, message)
		return m.keys[0].ID, signature, err
	})
	m.r.check(err)
	return text
}

func (r *trial) readFile(name string) []byte {
	r.t.Helper()
	text, err := os.ReadFile(r.path(name))
	r.check(err)
	return text
}

// writeRequest returns the command that admits the request.
func (m memberKeys) writeRequest(invitation string) string {
	m.r.t.Helper()
	text := m.sign(papers.JoinRequest{
		Invitation: m.r.readFile(invitation), CSR: m.csr,
		Offer: federation.Member{Code: federation.Region(m.code), Name: "R", Keys: m.keys},
		Bank:  federation.BankAccount{Number: "6200" + m.code, Holder: "Fund", Bank: "Bank"},
	})
	paper, err := papers.Read[papers.JoinRequest](text)
	m.r.check(err)
	fingerprint := paper.Fingerprint(emm.New())
	m.r.write(fingerprint, string(text))
	return fmt.Sprintf("office admit @%s --with all%s --fingerprint %s", fingerprint, asAuthority,
		strings.ToUpper(fingerprint))
}

func (r *trial) invite(code string) {
	r.t.Helper()
	r.must("office invite "+code+" --name R --brokers k.example:1 --out @"+code+".invite"+asAuthority, "指纹 [0-9a-f-]{35}")
}

// TestInvitationWarnsOfOneBroker: the region's nodes get only the invitation's addresses.
func TestInvitationWarnsOfOneBroker(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	for brokers, warns := range map[string]bool{"k1.example:1": true, "k1.example:1,k2.example:1,k3.example:1": false} {
		said := r.must("office invite 110000 --name R --out @invite --brokers " + brokers + asAuthority)
		if strings.Contains(said, "only one broker") != warns {
			t.Errorf("%s: %s", brokers, said)
		}
	}
}

// TestInvitationsAreChecked: every bad request is rejected and audited, and leaves the draft unchanged.
func TestInvitationsAreChecked(t *testing.T) {
	t.Parallel()
	r, other := newTrial(t), newTrial(t)
	r.invite("110000")
	other.invite("110000")
	r.write("foreign.invite", string(other.readFile("110000.invite")))
	ring := keyfile.NewMemory(emm.New())
	keys, draft := r.newKeys(ring, "110000"), r.readFile("office/draft.json")
	good := keys.writeRequest("110000.invite")
	untyped, fingerprint, _ := strings.Cut(good, " --fingerprint ")
	r.mustRefuse(untyped, "pass it with --fingerprint")
	r.mustRefuse(untyped+" --fingerprint 00", "does not have the fingerprint")
	r.mustRefuse(keys.writeRequest("foreign.invite"), "not signed by this federation authority")
	r.mustRefuse(r.newKeys(ring, "310000").writeRequest("110000.invite"), "invitation is for 110000")
	r.copyChanged(strings.ToLower(fingerprint), "changed", "6200110000", "6200999999")
	r.mustRefuse("office admit @changed --fingerprint "+fingerprint+asAuthority, "not signed by the key")
	r.ahead = 31 * 24 * time.Hour
	r.mustRefuse(good, "expired on")
	r.ahead = 0
	r.mustRefuse(good, "no Kafka login")
	if !bytes.Equal(draft, r.readFile("office/draft.json")) {
		t.Error("a rejected request has changed the draft")
	}
	r.must(good+" --offline", "new member 110000", "6200110000")
	r.mustRefuse(r.newKeys(ring, "110000").writeRequest("110000.invite"), "already used for other keys")
	r.mustRefuse("office invite 110000 --name R --brokers k.example:1"+asAuthority, "already a member")
	r.must(signAs("a"))
	r.write("password", "made by hand\n")
	r.must(good+" --region-password-file @password", "user gongji-110000", "--create .*gongji.in.110000")
	r.must(signAs("b"), "2 of 2") // so the repetition has not changed the draft
	r.must(publishLine, "110000.reply: send")
	for event, want := range map[string]int{"invited": 1, "rejected": 6, "admitted": 2, "published": 1} {
		if n := bytes.Count(r.readFile("office/audit.jsonl"), []byte(`"event":"`+event)); n != want {
			t.Errorf("%d events %s, want %d", n, event, want)
		}
	}
}

// TestAdmissionCreatesKafkaLogin: the reply has a login with which the region can use its inbox and report
// to the authority. A missing inbox of the authority fails only the report.
func TestAdmissionCreatesKafkaLogin(t *testing.T) {
	t.Parallel()
	r := newTrial(t)
	brokers, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("SCRAM-SHA-512", "admin", "secret"), kfake.User("SCRAM-SHA-512", "office", "secret"))
	r.check(err)
	t.Cleanup(brokers.Close)
	r.write("secret", "secret")
	login := " --mechanism scram-sha-512 --user office --password-file @secret --brokers " + brokers.ListenAddrs()[0]
	const create = " --make --replicas 1 --admin-user admin --admin-password-file @secret"
	r.invite("110000")
	keys := r.newKeys(keyfile.NewMemory(emm.New()), "110000")
	admit := keys.writeRequest("110000.invite") + login
	r.mustRefuse(admit+" --make", "create the user gongji-110000")
	r.must(admit+create, "gongji-110000: Kafka is ready")
	r.publish()
	var reply papers.Reply
	r.check(json.Unmarshal(r.readFile("office/110000.reply"), &reply))
	r.must(admit+create, "110000.reply")
	r.mustRefuse(signAs("a"), "has no draft")

	admission, err := papers.Read[papers.Admission](reply.Admission)
	r.check(err)
	password, err := admission.Body.Password.Open(emm.New(), func(wrapped []byte) ([]byte, error) {
		return keys.ring.Unwrap(keys.keys[1].ID, wrapped)
	}, papers.PasswordPurpose)
	r.check(err)
	r.check(filepath.WalkDir(r.path("office"), func(path string, _ fs.DirEntry, err error) error {
		if text, _ := os.ReadFile(path); bytes.Contains(text, password) {
			t.Errorf("%s has the password", path)
		}
		return err
	}))
	r.write("region.password", string(password))
	var log bytes.Buffer
	bus, err := kafkabus.New(kafkabus.Options{
		Brokers: brokers.ListenAddrs(), Self: "110000", Logger: slog.New(slog.NewTextHandler(&log, nil)),
		Login: kafkabus.Login{
			Mechanism: admission.Body.Mechanism, User: admission.Body.User, PasswordFile: r.path("region.password"),
		},
	})
	r.check(err)
	defer func() { _ = bus.Close() }()
	report := keys.sign(papers.Report{Region: "110000", Made: time.Now(), Release: "v9", Effects: 14})
	err = bus.Publish(t.Context(), federation.OfficeInbox(), report)
	if !strings.Contains(fmt.Sprint(err), "office needs") {
		t.Errorf("a report without the topic: %v", err)
	}
	troubles, err := bus.Look(t.Context(), []federation.Lane{{}, federation.Inbox("110000")})
	if err != nil || len(troubles) > 0 || log.Len() > 0 {
		t.Errorf("%v, %v, %s", err, troubles, &log)
	}
	r.mustRefuse("office renew"+asAuthority+login, "not read to its end", "version 2")
	r.must("office needs --office @office"+login, "gongji.in.000000 .*retention.ms=3888000000",
		"Read .*gongji.in.000000")
	r.must("office needs --office @office" + login + create)
	r.check(bus.Publish(t.Context(), federation.OfficeInbox(), report))
	r.must("office status --office @office"+login, `"v9": 110000`)
}

func (r *trial) writeJSON(name string, content any) {
	r.t.Helper()
	text, err := json.Marshal(content)
	r.check(err)
	r.write(name, string(text))
}
