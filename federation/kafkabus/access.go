package kafkabus

// This file is TLS and the login at the brokers, with files that may change while the bus runs.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"

	"github.com/segmentio/kafka-go/sasl"
	"github.com/segmentio/kafka-go/sasl/plain"
	"github.com/segmentio/kafka-go/sasl/scram"

	"gongji/internal/bilingual"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// TLSFiles are PEM files for TLS with the brokers. They are read again for each new connection. The zero value: no TLS.
type TLSFiles struct {
	CAFile     string // authorities of the brokers' certificates; empty: the system's authorities
	CertFile   string // this program's certificate, for brokers that ask for one
	KeyFile    string
	ServerName string // the name in the brokers' certificates; empty: the host of each broker
}

// Login is a user of the brokers. The file is read again for each new connection. The zero value: no login.
type Login struct {
	Mechanism    string // one of Mechanisms
	User         string
	PasswordFile string // the password, with or without an end of line
}

// The mechanisms of a Login.
const (
	MechanismPlain    = "plain" // shows the broker the password: under TLS only
	MechanismSCRAM256 = "scram-sha-256"
	MechanismSCRAM512 = "scram-sha-512"
)

// Mechanisms are all of them.
func Mechanisms() []string { return []string{MechanismPlain, MechanismSCRAM256, MechanismSCRAM512} }

// secretMax bounds a file of a certificate, a key or a password, in bytes.
const secretMax = 1 << 20

// reloader loads a value from files, again at every get. While loading fails, the last good value stays in use:
// certificate and key are two files, and they are not replaced in one step. Safe for concurrent use.
type reloader[T any] struct {
	what string
	log  *slog.Logger
	load func() (T, error)

	mu      sync.Mutex
	value   T
	good    bool
	failing bool
}

func (l *reloader[T]) get() (T, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	value, err := l.load()
	if err == nil {
		l.value, l.good, l.failing = value, true, false
		return value, nil
	}
	if !l.failing {
		l.log.Error("failed to reload files; continuing with the previous contents", slog.String("files", l.what),
			slog.Bool("read_before", l.good), slog.Any("error", err))
	}
	l.failing = true
	if l.good {
		return l.value, nil
	}
	return value, err
}

func readSecret(path string) ([]byte, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err //nolint:wrapcheck // it names the file
	}
	if info.Size() > secretMax || !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s must be a regular file of at most %d bytes", path, secretMax)
	}
	return os.ReadFile(path) //nolint:wrapcheck,gosec // it names the file, which an operator has named
}

// Config reads the files as they are now.
func (f TLSFiles) Config() (*tls.Config, error) {
	c := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: f.ServerName} // Java 8 brokers have no 1.3
	if f.CAFile != "" {
		pem, err := readSecret(f.CAFile)
		if err != nil {
			return nil, err
		}
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s contains no PEM certificate", f.CAFile)
		}
	}
	if f.CertFile == "" {
		return c, nil
	}
	certPEM, certErr := readSecret(f.CertFile)
	keyPEM, keyErr := readSecret(f.KeyFile)
	if err := errors.Join(certErr, keyErr); err != nil {
		return nil, err
	}
	cert, err := tls.X509KeyPair(certPEM, keyPEM)
	if err != nil {
		return nil, fmt.Errorf("%s and %s: %w", f.CertFile, f.KeyFile, err)
	}
	c.Certificates = []tls.Certificate{cert}
	return c, nil
}

// errEmptyPassword: a password file that holds nothing.
var errEmptyPassword = errors.New("is empty")

// newMechanism reads the password and makes what logs in with it.
func (l Login) newMechanism() (sasl.Mechanism, error) {
	text, err := readSecret(l.PasswordFile)
	if err != nil {
		return nil, err
	}
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // It replaces what it cannot decode.
	password := strings.TrimRight(string(text), "\r\n")
	if password == "" {
		return nil, fmt.Errorf("%s %w", l.PasswordFile, errEmptyPassword)
	}
	algorithm := scram.SHA512
	switch l.Mechanism {
	case MechanismPlain:
		return plain.Mechanism{Username: l.User, Password: password}, nil
	case MechanismSCRAM256:
		algorithm = scram.SHA256
	}
	mechanism, err := scram.Mechanism(algorithm, l.User, password)
	if err != nil { // A library's error may quote the password.
		return nil, bilingual.Errorf("%s or the user's name has a character that SCRAM forbids, such as a tab or a "+
			"second line: write only the password, in UTF-8",
			"口令文件或用户名含有 SCRAM 不允许的字符，如制表符或第二行：请只写入口令，并使用 UTF-8 编码", l.PasswordFile)
	}
	return mechanism, nil
}

// fileLogin is a sasl.Mechanism that reads its password anew for each connection.
type fileLogin struct {
	name      string
	mechanism *reloader[sasl.Mechanism]
}

func newFileLogin(l Login, log *slog.Logger) *fileLogin {
	return &fileLogin{
		name:      strings.ToUpper(l.Mechanism), // Kafka's names
		mechanism: &reloader[sasl.Mechanism]{what: l.PasswordFile, log: log, load: l.newMechanism},
	}
}

// Name is the mechanism's name in the protocol.
func (l *fileLogin) Name() string { return l.name }

// Start begins a login.
func (l *fileLogin) Start(ctx context.Context) (sasl.StateMachine, []byte, error) {
	m, err := l.mechanism.get()
	if err != nil {
		return nil, nil, &Trouble{Kind: TroublePassword, Names: brokerOf(ctx), Cause: err}
	}
	return m.Start(ctx) //nolint:wrapcheck // kafka-go looks at it
}

func brokerOf(ctx context.Context) []string {
	if m := sasl.MetadataFromContext(ctx); m != nil {
		return []string{net.JoinHostPort(m.Host, fmt.Sprint(m.Port))}
	}
	return nil
}

// startTLS speaks TLS on a new connection, if the options say so. It is done here and not in kafka-go, so that changed
// files take effect, and an operator is told what is wrong with a certificate.
func (b *Bus) startTLS(ctx context.Context, c net.Conn, address string) (net.Conn, error) {
	if b.tls == nil {
		return c, nil
	}
	config, err := b.tls.get()
	if err == nil {
		config = config.Clone()
		if config.ServerName == "" {
			config.ServerName, _, _ = net.SplitHostPort(address)
		}
		s := tls.Client(c, config)
		if err = s.HandshakeContext(ctx); err == nil {
			return s, nil
		}
	}
	_ = c.Close()
	if ctx.Err() != nil { // the caller has given up, or its time is over
		return nil, fmt.Errorf("tls with %s: %w", address, ctx.Err())
	}
	return nil, &Trouble{Kind: TroubleCertificate, Names: []string{address}, Cause: err}
}
