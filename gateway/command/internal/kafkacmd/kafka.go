package kafkacmd

// This file has the commands by which an administrator of Kafka learns what a region needs there, and checks it.

import (
	"cmp"
	"context"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/command/internal/cli"
	"gongji/gateway/config"
	"gongji/gateway/internal/support/textfile"
)

// Commands are the commands about the Kafka that a configuration names.
type Commands struct {
	Needs kafkaNeeds `cmd:"" help:"Print or create the region's topics, ACLs and quota."`
	Check kafkaCheck `cmd:"" help:"Log in to Kafka as the region, and report problems."`
}

// Timeout bounds the time for making topics and rights.
const Timeout = 30 * time.Second

// needsFlags are the flags that gateway kafka needs and gateway office needs share.
type needsFlags struct {
	Principal string `placeholder:"USER" help:"Principal for the ACLs, as User:NAME. Default: the login user."`
	Make      bool   `help:"Create the missing topics and ACLs instead of printing them."`
	AdminUser string `placeholder:"NAME" help:"With --make, a Kafka user who can create topics and ACLs."`
}

// principalForm is how Kafka writes a principal: a type, a colon and a name.
var principalForm = regexp.MustCompile(`^\w+:.`)

// resolve checks the flags, and derives the principal from the login of the user whom the ACLs are for.
func (f *needsFlags) resolve(user config.Kafka, replicas int, passwordFile string) error {
	if replicas < 1 || f.AdminUser != "" && (!f.Make || passwordFile == "") {
		return cli.UsageErrorf("--replicas must be at least 1, and --admin-user requires --make and a password file " +
			"/ --replicas 至少为 1；--admin-user 须与 --make 和密码文件同用")
	}
	var err error
	if f.Principal == "" {
		f.Principal, err = principalOf(user)
	} else if !principalForm.MatchString(f.Principal) {
		f.Principal = "User:" + f.Principal // Kafka rejects a name without a type
	}
	return err
}

// PrintScript prints commands for a Kafka administrator, below a line that explains their variable.
func PrintScript(p *cli.Program, script string) error {
	return p.Print("# ADMIN: %s\n%s", p.Out.Text("a client settings file for a Kafka administrator / 有权限的管理员用户的客户端配置文件"),
		script)
}

// createNeeds creates topics and ACLs, and closes the bus.
func createNeeds(ctx context.Context, p *cli.Program, needs kafkabus.Needs, bus *kafkabus.Bus) error {
	defer func() { _ = bus.Close() }()
	ctx, cancel := context.WithTimeout(ctx, Timeout)
	defer cancel()
	if err := bus.Make(ctx, needs); err != nil {
		return err
	}
	if needs.WritePrefix == "" {
		return p.Print("%s: %d topics, %d to write, %d to read / 已就绪：主题 %[2]d 个，可写 %d 个，可读 %d 个\n", needs.Principal,
			len(needs.Topics), len(needs.Write), len(needs.Read))
	}
	return p.Print("%s: reads the inbox %s, and writes to all inboxes / 已就绪：可读收件箱 %[2]s，可写所有收件箱\n",
		needs.Principal, needs.Read[len(needs.Read)-1])
}

// inboxFlag is the first step of the change from pair topics, which regions of 0.6.0 may have.
type inboxFlag struct {
	Inbox bool `help:"Include the inbox, although the directory does not list it yet."`
}

type kafkaNeeds struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration of a running or stopped node."`
	needsFlags
	inboxFlag

	Quota *int `placeholder:"BYTES" help:"Produce quota in bytes a second. Default: 1 MiB. 0: none."`

	Replicas          int    `default:"3" help:"Number of replicas for each topic."`
	AdminPasswordFile string `placeholder:"FILE" help:"File with the password of --admin-user."`

	Mechanism string `enum:"plain,scram-sha-256,scram-sha-512" default:"scram-sha-512" help:"SASL for --admin-user."`
}

func (c *kafkaNeeds) checkFlags() error {
	if c.Quota != nil && *c.Quota != 0 && *c.Quota < federation.RecordMax {
		return cli.UsageErrorf("--quota must be at least %d bytes, the size of the largest record, or 0 for no quota "+
			"/ --quota 至少为 %[1]d 字节（最大一条记录的大小），0 表示不设配额", federation.RecordMax)
	}
	return nil
}

// Run prints or creates what the region needs.
func (c *kafkaNeeds) Run(ctx context.Context, p *cli.Program) error {
	conf, err := config.Load(c.Config)
	if err != nil {
		return err
	}
	if err = c.checkFlags(); err != nil {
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
	if _, err = FindDirectory(ctx, p, conf).listInboxes(conf, c.Inbox); err != nil {
		return err
	}
	needs := kafkabus.NeedsOf(federation.Region(conf.Region), c.Principal, c.Replicas)
	if c.Quota != nil {
		needs.Quota = *c.Quota
	}
	if !c.Make {
		return PrintScript(p, needs.Script(conf.Kafka.Brokers))
	}
	bus, err := OpenNodeBus(conf)
	if err != nil {
		return err
	}
	return Explain(createNeeds(ctx, p, needs, bus), conf.Kafka.Brokers)
}

// OfficeNeeds takes the Kafka flags of gateway office publish. It needs no directory, so it can run before the first.
type OfficeNeeds struct {
	Flags `set:"replicas=3"`
	needsFlags

	AdminPasswordFile string `placeholder:"FILE" help:"File with the password of --admin-user."`
}

// ResolvePaths makes the paths of the flags absolute. It fails if a file is missing, because such a value may be the
// password itself, typed by mistake.
func (c *OfficeNeeds) ResolvePaths() error {
	for _, path := range []*string{&c.BrokerCA, &c.BrokerCert, &c.BrokerKey, &c.PasswordFile, &c.AdminPasswordFile} {
		if *path == "" {
			continue
		}
		_, err := os.Stat(*path)
		if err == nil {
			*path, err = filepath.Abs(*path)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Run prints or creates the directory topic, the authority's inbox and its ACLs.
func (c *OfficeNeeds) Run(ctx context.Context, p *cli.Program) error {
	if err := c.CheckBrokers(); err != nil {
		return err
	}
	office := config.Kafka{SASL: config.KafkaSASL{User: c.User}, TLS: config.KafkaTLS{CertFile: c.BrokerCert}}
	if err := c.resolve(office, c.Replicas, c.AdminPasswordFile); err != nil {
		return err
	}
	needs := kafkabus.NeedsOfOffice(c.Principal, c.Replicas)
	if !c.Make {
		return PrintScript(p, needs.Script(c.Brokers))
	}
	if c.AdminUser != "" {
		c.User, c.PasswordFile = c.AdminUser, c.AdminPasswordFile
	}
	bus, err := c.OpenBus()
	if err != nil {
		return err
	}
	return Explain(createNeeds(ctx, p, needs, bus), c.Brokers)
}

type kafkaCheck struct {
	Config string `default:"gateway.yaml" placeholder:"FILE" help:"Configuration of a running or stopped node."`
	inboxFlag
}

// Run checks Kafka with the login of the region.
func (c *kafkaCheck) Run(ctx context.Context, p *cli.Program) error {
	conf, err := config.Load(c.Config)
	if err != nil {
		return err
	}
	lanes, err := FindDirectory(ctx, p, conf).listInboxes(conf, c.Inbox)
	if err != nil {
		return err
	}
	bus, err := OpenNodeBus(conf)
	if err != nil {
		return err
	}
	defer func() { _ = bus.Close() }()
	topics := append(slices.Clip(lanes), federation.Lane{}) // the empty lane is the directory topic
	troubles, err := bus.Look(ctx, topics)
	if err != nil {
		return Explain(err, conf.Kafka.Brokers)
	}
	troubles = append(troubles, kafkabus.ListTroubles(bus.TryLiveBrokers(ctx))...)
	if unchecked := bus.Unchecked(topics); len(unchecked) > 0 {
		p.Warn("the settings of %d topics, such as %s, are unknown: to check them, ask the Kafka administrator for the "+
			"permission DescribeConfigs, which `gateway kafka needs` prints / 无法读取 %[1]d 个主题（如 %s）的设置：如需检查，"+
			"请 Kafka 管理员按 `gateway kafka needs` 的输出授予 DescribeConfigs 权限\n", len(unchecked), unchecked[0])
	}
	failed := false
	for _, t := range troubles {
		failed = failed || !t.IsAboutPeers(federation.Region(conf.Region))
		p.Warn("%s: %v\n", t.Kind, Explain(t, nil))
	}
	if failed {
		return cli.RefuseWith("the Kafka check failed: fix the problems above (docs/kafka.md)",
			"Kafka 检查未通过：请排除上述问题")
	}
	if slices.ContainsFunc(troubles, func(t *kafkabus.Trouble) bool { return t.Kind == kafkabus.TroubleSetting }) {
		return p.Print("payments with the regions above fail until their inboxes are fixed / 上述统筹区的收件箱修复之前，与其相关的支付会失败\n")
	}
	if len(troubles) > 0 {
		return p.Print("Kafka works for this region, but other regions lack their inboxes / 本区的 Kafka 配置正常，但其他统筹区缺少收件箱\n")
	}
	return p.Print("Kafka is healthy (inboxes: %d) / Kafka 正常：收件箱 %[1]d 个\n", len(lanes))
}

// listInboxes returns the inboxes that the region uses. With ahead, its own need not be in the directory yet. Topics do
// not depend on trust, so a directory that the node would reject is used if there is no other.
func (s DirectorySearch) listInboxes(conf config.Config, ahead bool) ([]federation.Lane, error) {
	d := cmp.Or(s.InForce, s.Newest)
	if d == nil {
		var err error
		if d, err = cli.ReadDirectory(conf.Directory.File); err != nil {
			return nil, err
		}
	}
	self := federation.Region(conf.Region)
	switch _, isMember := d.Member(self); {
	case d.HasInbox(self):
		return d.Routes(self), nil
	case ahead:
		return []federation.Lane{federation.Inbox(self)}, nil
	case isMember:
		return nil, cli.RefuseWith("region %s has no inbox in version %d of the directory: add --inbox, and then ask the "+
			"federation authority to run gateway directory set-protocol",
			"统筹区 %s 在第 %d 版目录中没有收件箱：请加上 --inbox，然后请联盟办公室执行 gateway directory set-protocol",
			conf.Region, d.Version())
	}
	return nil, cli.RefuseWith("region %s is not in version %d of the directory: check the code, or add --inbox",
		"统筹区 %s 不在第 %d 版目录中：请核对代码，或加上 --inbox", conf.Region, d.Version())
}

// OpenNodeBus returns a bus with a node's brokers and login. The caller closes it.
func OpenNodeBus(c config.Config) (*kafkabus.Bus, error) {
	return openBus(kafkabus.Options{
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
		return "", cli.Errorf("%s contains no PEM certificate", k.TLS.CertFile)
	}
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return "", cli.Errorf("%s: %w", k.TLS.CertFile, err)
	}
	return "User:" + cert.Subject.ToRDNSequence().String(), nil
}
