package command

// This file has the commands by which an administrator of Kafka learns what a region needs there, and checks it.

import (
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/config"
	"gongji/gateway/internal/files"
)

// kafkaCommands are the commands about the Kafka that a configuration names.
type kafkaCommands struct {
	Needs kafkaNeeds `cmd:"" help:"Print the topics and ACLs that the region needs, for Kafka's tools; or make them."`
	Check kafkaCheck `cmd:"" help:"Log in as the region does, and say what is wrong."`
}

// kafkaTimeout bounds the time for making topics and rights.
const kafkaTimeout = 30 * time.Second

type kafkaNeeds struct {
	Config    string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration file of a node."`
	Principal string `placeholder:"USER" help:"Whom the ACLs are for, as User:NAME; left out: who logs in."`
	Replicas  int    `default:"3" help:"Replicas of each topic."`

	Make         bool   `help:"Make what is missing, instead of printing it."`
	AdminUser    string `placeholder:"NAME" help:"With --make: a user who may; the configuration's if left out."`
	PasswordFile string `placeholder:"FILE" help:"That user's password."`
	Mechanism    string `enum:"plain,scram-sha-256,scram-sha-512" default:"scram-sha-512" help:"Of that login: ${enum}."`
}

// Run prints or makes what the region needs.
func (c *kafkaNeeds) Run(ctx context.Context, p *Program) error {
	if c.Replicas < 1 || c.AdminUser != "" && (!c.Make || c.PasswordFile == "") {
		return fmt.Errorf("%w: --replicas is at least 1; --admin-user goes with --make and --password-file", ErrUsage)
	}
	conf, lanes, err := kafkaLanes(c.Config)
	if err != nil {
		return err
	}
	if c.Principal == "" {
		if c.Principal, err = principalOf(conf.Kafka); err != nil {
			return err
		}
	}
	needs := kafkabus.NeedsOf(federation.Region(conf.Region), lanes, c.Principal, c.Replicas)
	if !c.Make {
		return p.print("# ADMIN: %s\n%s", "a file of client settings for a user who may do this / 有权限的管理员用户的客户端配置文件",
			needs.Script(conf.Kafka.Brokers))
	}
	if c.AdminUser != "" {
		conf.Kafka.SASL = config.KafkaSASL{Mechanism: c.Mechanism, User: c.AdminUser, PasswordFile: c.PasswordFile}
		if err = conf.Validate(); err != nil {
			return err
		}
	}
	bus, err := openKafka(conf)
	if err != nil {
		return err
	}
	defer func() { _ = bus.Close() }()
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	if err = bus.Make(ctx, needs); err != nil {
		return err
	}
	return p.print("%s: %d topics, %d to write, %d to read / 已就绪：主题 %d 个，可写 %d 个，可读 %d 个\n", c.Principal,
		len(needs.Topics), len(needs.Write), len(needs.Read), len(needs.Topics), len(needs.Write), len(needs.Read))
}

type kafkaCheck struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration file of a node, which may be running."`
}

// Run checks Kafka with the login of the region.
func (c *kafkaCheck) Run(ctx context.Context, p *Program) error {
	conf, lanes, err := kafkaLanes(c.Config)
	if err != nil {
		return err
	}
	bus, err := openKafka(conf)
	if err != nil {
		return err
	}
	defer func() { _ = bus.Close() }()
	troubles, err := bus.Look(ctx, lanes)
	if err != nil {
		return err
	}
	for _, t := range troubles {
		_, _ = fmt.Fprintf(p.Stderr, "%s: %v\n", t.Kind, t)
	}
	if len(troubles) > 0 {
		return ErrRefused
	}
	return p.print("Kafka is well: %d lanes / Kafka 正常：通道 %d 条\n", len(lanes), len(lanes))
}

// kafkaLanes reads a configuration, and the region's lanes from the directory that it names.
func kafkaLanes(file string) (config.Config, []federation.Lane, error) {
	conf, err := config.Load(file)
	if err != nil {
		return conf, nil, err
	}
	d, err := readDirectory(conf.Directory.File)
	if err != nil {
		return conf, nil, err
	}
	lanes := d.Lanes(federation.Region(conf.Region))
	if len(lanes) == 0 {
		return conf, nil, fmt.Errorf("%w: region %s has no pair in %s / 该目录中没有与本统筹区互通的统筹区", ErrRefused, conf.Region,
			conf.Directory.File)
	}
	return conf, lanes, nil
}

func openKafka(c config.Config) (*kafkabus.Bus, error) {
	return kafkabus.New(kafkabus.Options{
		Brokers: c.Kafka.Brokers, Self: federation.Region(c.Region), ClientID: c.NodeID,
		TLSFiles: kafkabus.TLSFiles(c.Kafka.TLS), Login: kafkabus.Login(c.Kafka.SASL),
	})
}

// principalOf returns the name that Kafka gives the region: the user who logs in, or else the subject of the
// certificate.
func principalOf(k config.Kafka) (string, error) {
	switch {
	case k.SASL.User != "":
		return "User:" + k.SASL.User, nil
	case k.TLS.CertFile == "":
		return "User:ANONYMOUS", nil
	}
	text, err := files.Read(k.TLS.CertFile, files.SmallMax)
	if err != nil {
		return "", err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return "", fmt.Errorf("%s has no certificate in PEM", k.TLS.CertFile)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return "", fmt.Errorf("%s: %w", k.TLS.CertFile, err)
	}
	return "User:" + cert.Subject.ToRDNSequence().String(), nil
}
