package kafkacmd

// This file connects to the brokers that a command line names.

import (
	"time"

	"gongji/federation/kafkabus"
	"gongji/gateway/command/internal/cli"
)

const (
	// fetchWait is short, because a command reads the directory topic until a fetch returns nothing.
	fetchWait = 200 * time.Millisecond
	// requestTimeout is longer than a node's, because a command repeats few requests, and each may need a new login.
	requestTimeout = 8 * time.Second
)

// Flags name the brokers and how to log in to them.
type Flags struct {
	Brokers     []string `placeholder:"HOST:PORT" help:"Kafka brokers."`
	CreateTopic bool     `help:"Create the topic if it is missing."`
	Replicas    int      `default:"${replicas=1}" help:"Number of replicas for a new topic."`
	BrokerCA    string   `name:"broker-ca" placeholder:"FILE" help:"CA certificate of the brokers, PEM. Enables TLS."`
	BrokerCert  string   `name:"broker-cert" placeholder:"FILE" help:"Client certificate, if the brokers require one."`
	BrokerKey   string   `name:"broker-key" placeholder:"FILE" help:"Key of the client certificate."`

	BrokerName string `name:"broker-name" placeholder:"NAME" help:"Name in the brokers' certificates, if not the host."`

	Mechanism    string `enum:"plain,scram-sha-256,scram-sha-512" default:"plain" help:"SASL mechanism: ${enum}."`
	User         string `help:"Kafka user. The plain mechanism needs TLS."`
	PasswordFile string `placeholder:"FILE" help:"File with the Kafka user's password."`
}

// OpenBus returns a bus for the brokers. The caller closes it.
func (f *Flags) OpenBus() (*kafkabus.Bus, error) {
	o := kafkabus.Options{
		Brokers: f.Brokers, CreateTopics: f.CreateTopic, Replication: f.Replicas, ClientID: "gongji-directory",
		TLSFiles: kafkabus.TLSFiles{
			CAFile: f.BrokerCA, CertFile: f.BrokerCert, KeyFile: f.BrokerKey, ServerName: f.BrokerName,
		},
	}
	if f.User != "" {
		if f.BrokerCA == "" && f.Mechanism == kafkabus.MechanismPlain {
			return nil, cli.UsageErrorf("--user requires --broker-ca, because the password must not be sent unencrypted")
		}
		o.Login = kafkabus.Login{Mechanism: f.Mechanism, User: f.User, PasswordFile: f.PasswordFile}
	}
	return openBus(o)
}

// openBus returns a bus with the timeouts of a command.
func openBus(o kafkabus.Options) (*kafkabus.Bus, error) {
	o.FetchWait, o.RequestTimeout = fetchWait, requestTimeout
	return kafkabus.New(o)
}
