package kafkabus_test

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"math/big"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/kafkabus"
	"gongji/internal/freeport"
)

// newCertificate is a certificate for 127.0.0.1 that vouches for itself.
func newCertificate(t *testing.T) tls.Certificate {
	t.Helper()
	private, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "kafka"},
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour),
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageDigitalSignature,
	}
	raw, err := x509.CreateCertificate(rand.Reader, template, template, &private.PublicKey, private)
	if err != nil {
		t.Fatal(err)
	}
	return tls.Certificate{Certificate: [][]byte{raw}, PrivateKey: private}
}

// writePEM writes a file and returns its path.
func writePEM(t *testing.T, path, kind string, der []byte) string {
	t.Helper()
	if err := os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// loginBroker is an embedded broker that speaks TLS and asks for a login: user gongji, password "right".
type loginBroker struct {
	*kfake.Cluster

	dir, ca, password string // files that a good client is given
}

func newLoginBroker(t *testing.T, mechanism string) *loginBroker {
	t.Helper()
	cert := newCertificate(t)
	c, err := kfake.NewCluster(
		kfake.NumBrokers(1), kfake.Ports(0), kfake.EnableSASL(),
		kfake.Superuser(strings.ToUpper(mechanism), "gongji", "right"),
		kfake.TLS(&tls.Config{Certificates: []tls.Certificate{cert}, MinVersion: tls.VersionTLS13}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	g := &loginBroker{Cluster: c, dir: t.TempDir()}
	g.ca = writePEM(t, filepath.Join(g.dir, "ca.pem"), "CERTIFICATE", cert.Certificate[0])
	g.password = g.writeFile(t, "password", "right\r\n") // as an editor on Windows leaves it
	return g
}

func (g *loginBroker) writeFile(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(g.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func (g *loginBroker) clientOptions(mechanism string) kafkabus.Options {
	return kafkabus.Options{
		Brokers: g.ListenAddrs(), CreateTopics: true, TLSFiles: kafkabus.TLSFiles{CAFile: g.ca},
		Login:          kafkabus.Login{Mechanism: mechanism, User: "gongji", PasswordFile: g.password},
		PublishTimeout: 300 * time.Millisecond,
	}
}

// waitUntil tries until something holds.
func waitUntil(t *testing.T, holds func() bool) {
	t.Helper()
	for end := time.Now().Add(20 * time.Second); !holds(); {
		if time.Now().After(end) {
			t.Fatal("it never came to that")
		}
	}
}

// TestLogin: a message goes there and back under TLS with every mechanism.
func TestLogin(t *testing.T) {
	t.Parallel()
	for _, mechanism := range kafkabus.Mechanisms() {
		t.Run(mechanism, func(t *testing.T) {
			t.Parallel()
			g := newLoginBroker(t, mechanism)
			bus := newBus(t, g.clientOptions(mechanism))
			if err := federationtest.Publish(t.Context(), bus, lane, []byte("x")); err != nil {
				t.Fatal(err)
			}
			if _, err := federationtest.Collect(t.Context(), bus, lane, 0, 1); err != nil {
				t.Fatal(err)
			}
		})
	}
}

// TestTroubles: what an operator has to do is told apart: by publishing, by fetching, and by Ready.
func TestTroubles(t *testing.T) {
	t.Parallel()
	const mechanism = kafkabus.MechanismSCRAM512
	g := newLoginBroker(t, mechanism)
	other := newCertificate(t)
	stranger := writePEM(t, filepath.Join(g.dir, "other.pem"), "CERTIFICATE", other.Certificate[0])
	for name, c := range map[string]struct {
		want  kafkabus.TroubleKind
		spoil func(o *kafkabus.Options)
	}{
		"wrong password": {kafkabus.TroublePassword, func(o *kafkabus.Options) {
			o.Login.PasswordFile = g.writeFile(t, "wrong", "x")
		}},
		"no password file": {kafkabus.TroublePassword, func(o *kafkabus.Options) { o.Login.PasswordFile = "none" }},
		"empty password file": {kafkabus.TroublePassword, func(o *kafkabus.Options) {
			o.Login.PasswordFile = g.writeFile(t, "empty", "\n")
		}},
		"another mechanism": {kafkabus.TroublePassword, func(o *kafkabus.Options) {
			o.Login.Mechanism = kafkabus.MechanismPlain
		}},
		"no login":          {kafkabus.TroublePassword, func(o *kafkabus.Options) { o.Login = kafkabus.Login{} }},
		"other authority":   {kafkabus.TroubleCertificate, func(o *kafkabus.Options) { o.TLSFiles.CAFile = stranger }},
		"other name":        {kafkabus.TroubleCertificate, func(o *kafkabus.Options) { o.TLSFiles.ServerName = "kafka" }},
		"no authority file": {kafkabus.TroubleCertificate, func(o *kafkabus.Options) { o.TLSFiles.CAFile = "none" }},
		"nobody there":      {kafkabus.TroubleBroker, func(o *kafkabus.Options) { o.Brokers = []string{freeport.Addr(t)} }},
		"missing topic":     {kafkabus.TroubleTopic, func(o *kafkabus.Options) { o.CreateTopics = false }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := g.clientOptions(mechanism)
			c.spoil(&o)
			bus := newBus(t, o)
			_, _, fetched := bus.Fetch(t.Context(), lane, 0)
			for what, err := range map[string]error{
				"publish": bus.Publish(t.Context(), lane, []byte("x")), "fetch": fetched,
				"ready": bus.Ready(t.Context(), []federation.Lane{lane}),
			} {
				var trouble *kafkabus.Trouble
				if !errors.Is(err, federation.ErrBus) || !errors.As(err, &trouble) || trouble.Kind != c.want {
					t.Errorf("%s: got %v, want trouble %q", what, err, c.want)
				}
			}
		})
	}
}

// TestFilesReadAgain: a password and an authority are put right while the bus runs; then a certificate is replaced by
// halves, which harms nobody.
func TestFilesReadAgain(t *testing.T) {
	t.Parallel()
	const mechanism = kafkabus.MechanismSCRAM256
	g := newLoginBroker(t, mechanism)
	good, err := os.ReadFile(g.ca)
	if err != nil {
		t.Fatal(err)
	}
	g.writeFile(t, "password", "wrong")
	g.writeFile(t, "ca.pem", "")
	bus := newBus(t, g.clientOptions(mechanism))
	fails := func(want kafkabus.TroubleKind) {
		t.Helper()
		var trouble *kafkabus.Trouble
		if err := bus.Publish(t.Context(), lane, []byte("x")); !errors.As(err, &trouble) || trouble.Kind != want {
			t.Fatalf("got %v, want %s", err, want)
		}
	}
	fails(kafkabus.TroubleCertificate)
	g.writeFile(t, "ca.pem", string(good))
	waitUntil(t, func() bool { // until the layout is asked for anew
		var trouble *kafkabus.Trouble
		err := bus.Publish(t.Context(), lane, []byte("x"))
		return errors.As(err, &trouble) && trouble.Kind == kafkabus.TroublePassword
	})
	g.writeFile(t, "password", "right")
	if err := federationtest.Publish(t.Context(), bus, lane, []byte("x")); err != nil {
		t.Fatal(err)
	}
	g.writeFile(t, "ca.pem", "half of a fi")
	g.Close()
	if err := bus.Ready(t.Context(), nil); err == nil || strings.Contains(err.Error(), "TLS") {
		t.Errorf("a broker that is away: %v", err)
	}
}
