package command

// This file has the commands by which an administrator of Kafka learns what a region needs there, and checks it.

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"time"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/config"
	"gongji/gateway/internal/support/textfile"
)

// kafkaCommands are the commands about the Kafka that a configuration names.
type kafkaCommands struct {
	Needs kafkaNeeds `cmd:"" help:"Print or create the topics and ACLs that the region needs."`
	Check kafkaCheck `cmd:"" help:"Log in to Kafka as the region, and report problems."`
}

// kafkaTimeout bounds the time for making topics and rights.
const kafkaTimeout = 30 * time.Second

// needsFlags are the flags that gateway kafka needs and gateway office needs share.
type needsFlags struct {
	Principal string `placeholder:"USER" help:"Principal for the ACLs, as User:NAME. Default: the login user."`
	Make      bool   `help:"Create the missing topics and ACLs instead of printing them."`
	AdminUser string `placeholder:"NAME" help:"With --make, a Kafka user who can create topics and ACLs."`
}

// resolve checks the flags, and derives the principal from the login of the user whom the ACLs are for.
func (f *needsFlags) resolve(user config.Kafka, replicas int, passwordFile string) error {
	if replicas < 1 || f.AdminUser != "" && (!f.Make || passwordFile == "") {
		return usageErrorf("--replicas must be at least 1, and --admin-user requires --make and a password file " +
			"/ --replicas 至少为 1；--admin-user 须与 --make 和密码文件同用")
	}
	var err error
	if f.Principal == "" {
		f.Principal, err = principalOf(user)
	}
	return err
}

func (p *Program) printNeeds(needs kafkabus.Needs, brokers []string) error {
	return p.print("# ADMIN: %s\n%s", "a client settings file for a Kafka administrator / 有权限的管理员用户的客户端配置文件",
		needs.Script(brokers))
}

// createNeeds creates topics and ACLs, and closes the bus.
func (p *Program) createNeeds(ctx context.Context, needs kafkabus.Needs, bus *kafkabus.Bus) error {
	defer func() { _ = bus.Close() }()
	ctx, cancel := context.WithTimeout(ctx, kafkaTimeout)
	defer cancel()
	if err := bus.Make(ctx, needs); err != nil {
		return err
	}
	return p.print("%s: %d topics, %d to write, %d to read / 已就绪：主题 %[2]d 个，可写 %d 个，可读 %d 个\n", needs.Principal,
		len(needs.Topics), len(needs.Write), len(needs.Read))
}

type kafkaNeeds struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration of a running or stopped node."`
	needsFlags

	Replicas          int    `default:"3" help:"Number of replicas for each topic."`
	AdminPasswordFile string `aliases:"password-file" placeholder:"FILE" help:"File with the password of --admin-user."`

	Mechanism string `enum:"plain,scram-sha-256,scram-sha-512" default:"scram-sha-512" help:"SASL for --admin-user."`
}

// Run prints or creates what the region needs.
func (c *kafkaNeeds) Run(ctx context.Context, p *Program) error {
	conf, err := config.Load(c.Config)
	if err != nil {
		return err
	}
	if err = c.resolve(conf.Kafka, c.Replicas, c.AdminPasswordFile); err != nil {
		return err
	}
	if c.AdminUser != "" {
		conf.Kafka.SASL = config.KafkaSASL{Mechanism: c.Mechanism, User: c.AdminUser, PasswordFile: c.AdminPasswordFile}
		if err = conf.Validate(); err != nil {
			return err
		}
	}
	found := p.findDirectory(ctx, conf)
	lanes, err := found.lanesOf(conf)
	if err != nil {
		return err
	}
	if found.topicErr != nil {
		_, _ = fmt.Fprintf(p.Stderr, "%s cannot be read, and a newer directory may need more topics: run this command "+
			"again when the topic is readable / 无法读取 %[1]s，更新的目录可能需要更多主题：请在可读取后重新执行 (%v)\n",
			federation.DirectoryTopic, found.topicErr)
	}
	needs := kafkabus.NeedsOf(federation.Region(conf.Region), lanes, c.Principal, c.Replicas)
	if !c.Make {
		return p.printNeeds(needs, conf.Kafka.Brokers)
	}
	bus, err := openKafka(conf)
	if err != nil {
		return err
	}
	return p.createNeeds(ctx, needs, bus)
}

// officeNeeds takes the Kafka flags of gateway office publish. It needs no directory, so it can run before the first.
type officeNeeds struct {
	kafkaFlags `set:"replicas=3"`
	needsFlags

	AdminPasswordFile string `placeholder:"FILE" help:"File with the password of --admin-user."`
}

// Run prints or creates the directory topic and the office's ACLs.
func (c *officeNeeds) Run(ctx context.Context, p *Program) error {
	if len(c.Brokers) == 0 {
		return usageErrorf("specify the Kafka brokers with --brokers / 请用 --brokers 指定 Kafka 地址")
	}
	office := config.Kafka{SASL: config.KafkaSASL{User: c.User}, TLS: config.KafkaTLS{CertFile: c.BrokerCert}}
	if err := c.resolve(office, c.Replicas, c.AdminPasswordFile); err != nil {
		return err
	}
	needs := kafkabus.NeedsOfOffice(c.Principal, c.Replicas)
	if !c.Make {
		return p.printNeeds(needs, c.Brokers)
	}
	if c.AdminUser != "" {
		c.User, c.PasswordFile = c.AdminUser, c.AdminPasswordFile
	}
	bus, err := c.openBus()
	if err != nil {
		return err
	}
	return p.createNeeds(ctx, needs, bus)
}

type kafkaCheck struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration of a running or stopped node."`
}

// Run checks Kafka with the login of the region.
func (c *kafkaCheck) Run(ctx context.Context, p *Program) error {
	conf, err := config.Load(c.Config)
	if err != nil {
		return err
	}
	lanes, err := p.findDirectory(ctx, conf).lanesOf(conf)
	if err != nil {
		return err
	}
	bus, err := openKafka(conf)
	if err != nil {
		return err
	}
	defer func() { _ = bus.Close() }()
	troubles, err := bus.Look(ctx, append(lanes, federation.Lane{})) // the empty lane is the directory topic
	if err != nil {
		return err
	}
	for _, t := range troubles {
		_, _ = fmt.Fprintf(p.Stderr, "%s: %v\n", t.Kind, t)
	}
	if len(troubles) > 0 {
		return refuseWith("the Kafka check failed: fix the problems above (docs/kafka.md)",
			"Kafka 检查未通过：请排除上述问题")
	}
	return p.print("Kafka is healthy: %d lanes / Kafka 正常：通道 %d 条\n", len(lanes), len(lanes))
}

// lanesOf returns the region's lanes. Topics do not depend on trust, so a directory that the node would reject is used
// if there is no other.
func (s directorySearch) lanesOf(conf config.Config) ([]federation.Lane, error) {
	d := cmp.Or(s.inForce, s.newest)
	if d == nil {
		var err error
		if d, err = readDirectory(conf.Directory.File); err != nil {
			return nil, err
		}
	}
	lanes := d.Lanes(federation.Region(conf.Region))
	if len(lanes) == 0 {
		return nil, refuseWith("region %s has no pair in version %d of the directory: ask the federation authority to "+
			"open one",
			"统筹区 %s 在第 %d 版目录中未与任何统筹区互通：请联盟办公室开通", conf.Region, d.Version())
	}
	return lanes, nil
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
	text, err := textfile.Read(k.TLS.CertFile, textfile.SmallMax)
	if err != nil {
		return "", err
	}
	block, _ := pem.Decode(text)
	if block == nil {
		return "", fmt.Errorf("%s contains no PEM certificate", k.TLS.CertFile)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return "", fmt.Errorf("%s: %w", k.TLS.CertFile, err)
	}
	return "User:" + cert.Subject.ToRDNSequence().String(), nil
}
