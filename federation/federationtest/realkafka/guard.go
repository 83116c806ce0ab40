package realkafka

// This file starts a broker that asks for TLS, a login and rights, as one in production does.

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Admin is the user who may do everything at a guarded broker. Its password is that of Guard.Users.
const Admin = "admin"

// Guard is what a broker asks of its clients: TLS with a certificate of theirs, a login by SCRAM, and rights.
type Guard struct {
	KeyStore string            // PEM: the broker's key (PKCS #8) and certificate
	Trusted  string            // PEM: authorities of the clients' certificates and of the broker's
	Users    map[string]string // names and passwords; Admin must be one

	NoClientCertificate bool // clients identify themselves by their login alone

	// Host is for a test with its own network. The broker then listens on all addresses, and advertises this name.
	Host string
}

// StartGuarded is Start of a broker that asks every client for what Guard says.
func StartGuarded(ctx context.Context, dir string, g Guard) (*Broker, error) {
	b, err := newBroker(ctx, dir)
	if err != nil {
		return nil, err
	}
	b.guard = &g
	return b, b.formatAndRun(ctx)
}

// properties replace those of an open broker.
func (g *Guard) properties(port, controller int) []string {
	const login = "org.apache.kafka.common.security.scram.ScramLoginModule"
	clientAuth := "required"
	if g.NoClientCertificate {
		clientAuth = "none"
	}
	listen, advertise := "127.0.0.1", "127.0.0.1"
	if g.Host != "" {
		listen, advertise = "0.0.0.0", g.Host
	}
	return []string{
		fmt.Sprintf("listeners=GUARDED://%s:%d,CONTROLLER://127.0.0.1:%d", listen, port, controller),
		fmt.Sprintf("advertised.listeners=GUARDED://%s:%d", advertise, port),
		"listener.security.protocol.map=GUARDED:SASL_SSL,CONTROLLER:PLAINTEXT",
		"inter.broker.listener.name=GUARDED",
		"sasl.mechanism.inter.broker.protocol=SCRAM-SHA-512",
		"sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512",
		"listener.name.guarded.scram-sha-256.sasl.jaas.config=" + login + " required;",
		fmt.Sprintf("listener.name.guarded.scram-sha-512.sasl.jaas.config=%s required username=%q password=%q;",
			login, Admin, g.Users[Admin]),
		// Without its optimizing compiler, Java needs seven times as long for AES-GCM, and a flood may not reach its quota.
		"ssl.cipher.suites=TLS_CHACHA20_POLY1305_SHA256",
		"ssl.keystore.type=PEM", "ssl.keystore.location=" + g.KeyStore,
		"ssl.truststore.type=PEM", "ssl.truststore.location=" + g.Trusted,
		"listener.name.guarded.ssl.client.auth=" + clientAuth,
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
		// Nobody but the broker itself speaks to the controller, without a name.
		"super.users=User:" + Admin + ";User:ANONYMOUS",
	}
}

// users are the arguments that bring the users into the data folder.
func (g *Guard) users() []string {
	var args []string
	for _, name := range slices.Sorted(maps.Keys(g.Users)) {
		for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
			args = append(args, "--add-scram", fmt.Sprintf("%s=[name=%s,password=%s]", mechanism, name, g.Users[name]))
		}
	}
	return args
}

// replaceSettings puts settings (name=value) in place of those of the same name.
func replaceSettings(lines, settings []string) []string {
	for _, s := range settings {
		name, _, _ := strings.Cut(s, "=")
		lines = slices.DeleteFunc(lines, func(l string) bool { return strings.HasPrefix(l, name+"=") })
		lines = append(lines, s)
	}
	return lines
}
