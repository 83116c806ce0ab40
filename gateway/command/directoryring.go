package command

// This file has the commands that need secret keys for the directory: a key of the root, and a region's offer of its
// public keys. It also has the flags for Kafka.

import (
	"encoding/base64"
	"encoding/json"
	"time"

	"gongji/crypto"
	"gongji/federation"
	"gongji/federation/kafkabus"
)

type dirRootKey struct{ keeperFlags }

// Run makes a key of the root. The secret half stays in the ring.
func (c *dirRootKey) Run(p *Program) error {
	return c.withKeys(p, func(ring crypto.KeyKeeper) error {
		id, err := ring.Generate(crypto.UseSign)
		if err != nil {
			return err
		}
		public, err := ring.Public(id)
		if err != nil {
			return err
		}
		return p.print("  - id: %s\n    public: %s\n", id, base64.StdEncoding.EncodeToString(public))
	})
}

type dirOffer struct {
	keeperFlags

	Code     string   `required:"" help:"Region code."`
	Name     string   `required:"" help:"Region name."`
	Alias    []string `help:"Other codes or names of the pooling region."`
	Days     int      `default:"730" help:"Validity of the keys in days."`
	Protocol uint16   `default:"1" help:"The default, 1, gives the region no inbox, only pair topics. 5 gives it one."`
}

// skew is how long before now the validity of a key begins, for clocks that are a little behind.
const skew = time.Hour

// Run prints the public halves of all signing and decryption keys in the ring.
func (c *dirOffer) Run(p *Program) error {
	end, err := p.daysFromNow(c.Days, 10*yearDays)
	if err != nil {
		return err
	}
	m := federation.Member{
		Code: federation.Region(c.Code), Name: c.Name, Aliases: append([]string{}, c.Alias...),
		State: federation.MemberPilot, Protocol: c.Protocol,
	}
	err = c.withKeys(p, func(ring crypto.KeyKeeper) error { return addKeys(ring, &m, p.now().Add(-skew), end) })
	if err != nil {
		return err
	}
	if len(m.Keys) == 0 {
		return errorf("the key folder %s has no signing key and no encryption key", c.Keys)
	}
	if len(m.Keys) > 2 { // more than one of each use: keys are being replaced
		p.warn("warning: this command does not check that every node has the keys. For a running " +
			"region, use gateway keys cluster offer / " +
			"提示：此命令不检查各节点是否持有密钥，运行中的统筹区请使用 gateway keys cluster offer\n")
	}
	text, err := json.MarshalIndent(m, "", "  ")
	if err != nil {
		return err
	}
	return p.print("%s\n", text)
}

// addKeys adds every signing and decryption key of a ring to a member of the directory.
func addKeys(ring crypto.KeyKeeper, m *federation.Member, from, to time.Time) error {
	for _, u := range []struct {
		ring crypto.Use
		use  federation.KeyUse
	}{{crypto.UseSign, federation.UseSign}, {crypto.UseDecrypt, federation.UseSeal}} {
		ids, err := ring.IDs(u.ring)
		if err != nil {
			return err
		}
		for _, id := range ids {
			public, err := ring.Public(id)
			if err != nil {
				return err
			}
			m.Keys = append(m.Keys, federation.Key{
				ID: id, Use: u.use, Public: public, Certificate: []byte{},
				NotBefore: from.UTC().Truncate(time.Second), NotAfter: to.UTC().Truncate(time.Second),
			})
		}
	}
	return nil
}

// kafkaFlags name the brokers and how to log in to them.
type kafkaFlags struct {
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

func (f *kafkaFlags) openBus() (*kafkabus.Bus, error) {
	o := kafkabus.Options{
		Brokers: f.Brokers, CreateTopics: f.CreateTopic, Replication: f.Replicas, ClientID: "gongji-directory",
		TLSFiles: kafkabus.TLSFiles{
			CAFile: f.BrokerCA, CertFile: f.BrokerCert, KeyFile: f.BrokerKey, ServerName: f.BrokerName,
		},
	}
	if f.User != "" {
		if f.BrokerCA == "" && f.Mechanism == kafkabus.MechanismPlain {
			return nil, usageErrorf("--user requires --broker-ca, because the password must not be sent unencrypted")
		}
		o.Login = kafkabus.Login{Mechanism: f.Mechanism, User: f.User, PasswordFile: f.PasswordFile}
	}
	return kafkabus.New(o)
}
