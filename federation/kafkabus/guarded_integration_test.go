//go:build integration

package kafkabus_test

import (
	"bytes"
	"context"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/sasl/scram"

	"gongji/federation"
	"gongji/federation/federationtest/realkafka"
	"gongji/federation/kafkabus"
)

// aclBroker is an Apache Kafka that asks for a certificate, a login and rights, as docs/kafka.md has it.
type aclBroker struct {
	*realkafka.Broker

	dir       string
	key, cert string
}

func startACLBroker(t *testing.T) *aclBroker {
	t.Helper()
	s := &aclBroker{dir: t.TempDir()}
	pair := newCertificate(t)
	key, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	s.cert = writePEM(t, filepath.Join(s.dir, "cert.pem"), "CERTIFICATE", pair.Certificate[0])
	s.key = writePEM(t, filepath.Join(s.dir, "key.pem"), "PRIVATE KEY", key)
	var store []byte
	for _, path := range []string{s.key, s.cert} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		store = append(store, text...)
	}
	users := map[string]string{realkafka.Admin: "secret of admin"}
	for _, l := range []federation.Lane{lane, back} {
		users[string(l.From)] = "secret of " + string(l.From)
	}
	for name, password := range users {
		s.writeFile(t, name, password)
	}
	s.Broker, err = realkafka.StartGuarded(t.Context(), filepath.Join(s.dir, "kafka"), realkafka.Guard{
		KeyStore: s.writeFile(t, "store.pem", string(store)), Trusted: s.cert, Users: users,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Kill(); err != nil {
			t.Error(err)
		}
	})
	return s
}

func (s *aclBroker) writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// clientOptions are those of a user whose password is in the file of that name.
func (s *aclBroker) clientOptions(user string) kafkabus.Options {
	return kafkabus.Options{
		Brokers: []string{s.Addr()}, Self: federation.Region(user), ClientID: user,
		TLSFiles: kafkabus.TLSFiles{CAFile: s.cert, CertFile: s.cert, KeyFile: s.key},
		Login: kafkabus.Login{
			Mechanism: kafkabus.MechanismSCRAM512, User: user, PasswordFile: filepath.Join(s.dir, user),
		},
	}
}

func kindOfTrouble(err error) kafkabus.TroubleKind {
	if trouble, ok := errors.AsType[*kafkabus.Trouble](err); ok {
		return trouble.Kind
	}
	return ""
}

// TestGuardedKafka uses Apache Kafka with TLS, SCRAM and an authorizer, and the topics and ACLs of
// `gateway kafka needs`. Parcels go both ways. The broker rejects a region that reads another's inbox, and each
// problem is identified.
func TestGuardedKafka(t *testing.T) {
	s := startACLBroker(t)
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	lanes := []federation.Lane{lane, back}
	admin := newBus(t, s.clientOptions(realkafka.Admin))
	one, two := newBus(t, s.clientOptions(string(lane.From))), newBus(t, s.clientOptions(string(lane.To)))
	if err := one.Ready(ctx, lanes); kindOfTrouble(err) != kafkabus.TroubleRight {
		t.Errorf("before anything was made: %v", err)
	}
	o := s.clientOptions(string(lane.From))
	o.PublishTimeout = 300 * time.Millisecond
	if err := newBus(t, o).Publish(ctx, lane, []byte("x")); kindOfTrouble(err) != kafkabus.TroubleRight {
		t.Errorf("a write before anything was made: %v", err)
	}
	s.checkInboxes(ctx, t, admin, one, two)
	s.checkTroubles(ctx, t)
	s.checkReadQuota(ctx, t, one, two)
	s.checkPoison(ctx, t, one, two)
}

// checkTroubles spoils one thing after the other.
func (s *aclBroker) checkTroubles(ctx context.Context, t *testing.T) {
	t.Helper()
	stranger := newCertificate(t)
	other := writePEM(t, filepath.Join(s.dir, "other.pem"), "CERTIFICATE", stranger.Certificate[0])
	unknown := federation.Inbox("350100")
	for name, c := range map[string]struct {
		want  kafkabus.TroubleKind
		lane  federation.Lane
		spoil func(o *kafkabus.Options)
	}{
		"password": {kafkabus.TroublePassword, lane, func(o *kafkabus.Options) {
			o.Login.PasswordFile = s.writeFile(t, "wrong", "x")
		}},
		"no login": {kafkabus.TroublePassword, lane, func(o *kafkabus.Options) { o.Login = kafkabus.Login{} }},
		"mechanism": {kafkabus.TroublePassword, lane, func(o *kafkabus.Options) {
			o.Login.Mechanism = kafkabus.MechanismPlain
		}},
		"authority": {kafkabus.TroubleCertificate, lane, func(o *kafkabus.Options) { o.TLSFiles.CAFile = other }},
		"certificate": {kafkabus.TroubleCertificate, lane, func(o *kafkabus.Options) {
			o.TLSFiles.CertFile, o.TLSFiles.KeyFile = "", ""
		}},
		"no TLS": {kafkabus.TroubleCertificate, lane, func(o *kafkabus.Options) { o.TLSFiles = kafkabus.TLSFiles{} }},
		"topic": {kafkabus.TroubleTopic, unknown, func(o *kafkabus.Options) {
			o.Login.User, o.Login.PasswordFile = realkafka.Admin, filepath.Join(s.dir, realkafka.Admin)
		}},
	} {
		o := s.clientOptions(string(lane.From))
		o.PublishTimeout = 300 * time.Millisecond
		c.spoil(&o)
		bus := newBus(t, o)
		if err := bus.Ready(ctx, []federation.Lane{c.lane}); kindOfTrouble(err) != c.want {
			t.Errorf("%s, ready: %v", name, err)
		}
		if err := bus.Publish(ctx, c.lane, []byte("x")); kindOfTrouble(err) != c.want {
			t.Errorf("%s, publish: %v", name, err)
		}
	}
}

// newClient returns a plain Kafka client with a user's login.
func (s *aclBroker) newClient(t *testing.T, user string) *kafka.Client {
	t.Helper()
	password, err := os.ReadFile(filepath.Join(s.dir, user))
	if err != nil {
		t.Fatal(err)
	}
	login, err := scram.Mechanism(scram.SHA512, user, string(password))
	if err != nil {
		t.Fatal(err)
	}
	config, err := kafkabus.TLSFiles{CAFile: s.cert, CertFile: s.cert, KeyFile: s.key}.Config()
	if err != nil {
		t.Fatal(err)
	}
	transport := &kafka.Transport{TLS: config, SASL: login}
	t.Cleanup(transport.CloseIdleConnections)
	return &kafka.Client{Addr: kafka.TCP(s.Addr()), Transport: transport}
}

// checkReadQuota has the broker throttle a reader. All records arrive without an error, and Look reports the quota.
func (s *aclBroker) checkReadQuota(ctx context.Context, t *testing.T, from, to *kafkabus.Bus) {
	t.Helper()
	client := s.newClient(t, realkafka.Admin)
	res, err := client.AlterClientQuotas(ctx, &kafka.AlterClientQuotasRequest{Entries: []kafka.AlterClientQuotaEntry{{
		Entities: []kafka.AlterClientQuotaEntity{{EntityType: "user", EntityName: string(lane.To)}},
		Ops:      []kafka.AlterClientQuotaOps{{Key: "consumer_byte_rate", Value: 300_000}},
	}}})
	if err != nil || res.Entries[0].Error != nil {
		t.Fatalf("%+v %v", res, err)
	}
	const parcels = 5
	for range parcels {
		if err := from.Publish(ctx, lane, bytes.Repeat([]byte("x"), 800<<10)); err != nil {
			t.Fatal(err)
		}
	}
	seen := false
	for next := int64(1); next < 1+parcels; {
		if _, next, err = to.Fetch(ctx, lane, next); err != nil {
			t.Fatal(err)
		}
		troubles, err := to.Look(ctx, []federation.Lane{lane})
		if err != nil {
			t.Fatal(err)
		}
		seen = seen || kindOfTrouble(troubles) == kafkabus.TroubleQuota
	}
	if !seen {
		t.Error("nobody was told of the quota")
	}
	res, err = client.AlterClientQuotas(ctx, &kafka.AlterClientQuotasRequest{Entries: []kafka.AlterClientQuotaEntry{{
		Entities: []kafka.AlterClientQuotaEntity{{EntityType: "user", EntityName: string(lane.To)}},
		Ops:      []kafka.AlterClientQuotaOps{{Key: "consumer_byte_rate", Remove: true}},
	}}})
	if err != nil || res.Entries[0].Error != nil {
		t.Fatalf("%+v %v", res, err)
	}
}
