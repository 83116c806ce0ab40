package config

// This file has the settings of the bus between the regions.

import (
	"slices"
	"strconv"
	"strings"
)

// Mechanisms of a login at Kafka.
const (
	SASLPlain    = "plain" // shows the broker the password: under TLS only
	SASLSCRAM256 = "scram-sha-256"
	SASLSCRAM512 = "scram-sha-512"
)

// Kafka is the bus.
type Kafka struct {
	Brokers      []string  `yaml:"brokers"`       // host:port, at least one
	CreateTopics bool      `yaml:"create_topics"` // make the topics that this region uses if they are missing
	Replicas     int       `yaml:"replicas"`      // of topics that are made here
	TLS          KafkaTLS  `yaml:"tls"`           // all empty: no TLS
	SASL         KafkaSASL `yaml:"sasl"`          // all empty: no login
}

// KafkaTLS is TLS with the brokers. The files are read again when they have changed.
type KafkaTLS struct {
	CAFile     string `yaml:"ca_file"`     // who vouches for the brokers; empty: the system's authorities
	CertFile   string `yaml:"cert_file"`   // of this region, for brokers that ask for one
	KeyFile    string `yaml:"key_file"`    //
	ServerName string `yaml:"server_name"` // the name in the brokers' certificates; empty: each broker's host
}

// KafkaSASL is a user of the brokers. The file is read again when it has changed.
type KafkaSASL struct {
	Mechanism    string `yaml:"mechanism"` // plain, scram-sha-256, scram-sha-512
	User         string `yaml:"user"`
	PasswordFile string `yaml:"password_file"`
}

func (k *Kafka) validate(p *problems) {
	p.check(len(k.Brokers) > 0 && len(k.Brokers) <= brokersMax, "kafka.brokers",
		"must list 1 to %d addresses", brokersMax)
	local := true
	for i, b := range k.Brokers {
		p.check(isHostPort(b), "kafka.brokers["+strconv.Itoa(i)+"]", "must be host:port")
		local = local && isLoopback(b)
	}
	checkRange(p, "kafka.replicas", k.Replicas, 1, 9)
	p.check((k.TLS.CertFile == "") == (k.TLS.KeyFile == ""), "kafka.tls",
		"must have both cert_file and key_file, or neither")
	if k.SASL == (KafkaSASL{}) {
		return
	}
	mechanisms := []string{SASLPlain, SASLSCRAM256, SASLSCRAM512}
	p.check(slices.Contains(mechanisms, k.SASL.Mechanism), "kafka.sasl.mechanism",
		"must be one of %s", strings.Join(mechanisms, ", "))
	p.require(k.SASL.User, "kafka.sasl.user")
	p.require(k.SASL.PasswordFile, "kafka.sasl.password_file")
	p.check(k.SASL.Mechanism != SASLPlain || k.TLS != (KafkaTLS{}) || local, "kafka.sasl.mechanism",
		"plain sends the password unencrypted: set kafka.tls, or use scram-sha-512")
}
