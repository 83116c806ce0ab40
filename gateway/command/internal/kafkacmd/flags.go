package kafkacmd

// This file connects to the brokers that a command line names, and explains their errors.

import (
	"context"
	"errors"
	"net"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/gateway/command/internal/cli"
	"gongji/internal/bilingual"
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
	CreateTopic bool     `help:"For trials: create a missing topic on first use. Unlike --make, sets no ACLs."`
	Replicas    int      `default:"${replicas=1}" help:"Number of replicas for a new topic."`
	BrokerCA    string   `name:"broker-ca" placeholder:"FILE" help:"CA certificate of the brokers, PEM. Enables TLS."`
	BrokerCert  string   `name:"broker-cert" placeholder:"FILE" help:"Client certificate, if the brokers require one."`
	BrokerKey   string   `name:"broker-key" placeholder:"FILE" help:"Key of the client certificate."`

	BrokerName string `name:"broker-name" placeholder:"NAME" help:"Name in the brokers' certificates, if not the host."`

	Mechanism    string `enum:"plain,scram-sha-256,scram-sha-512" default:"plain" help:"SASL mechanism: ${enum}."`
	User         string `help:"Kafka user. The plain mechanism needs TLS."`
	PasswordFile string `placeholder:"FILE" help:"File with the Kafka user's password."`
}

// ShowNodesBrokers prints the brokers for a command that passes them on to a region's nodes.
func (f *Flags) ShowNodesBrokers(p *cli.Program) {
	p.Warn("Kafka is at %s / Kafka 地址为 %[1]s\n", cli.DropControls(strings.Join(f.Brokers, ", ")))
	if len(f.Brokers) == 1 {
		p.Warn("warning: the nodes get only one broker, and cannot reach Kafka if they start while it is down. " +
			"List three in --brokers / 警告：节点只会得到一个 Broker，在其故障期间启动的节点将无法连接 Kafka。" +
			"请在 --brokers 中列出三个\n")
	}
}

// CheckBrokers rejects a missing or malformed address.
func (f *Flags) CheckBrokers() error {
	if len(f.Brokers) == 0 {
		return cli.UsageErrorf("specify the Kafka brokers with --brokers, or store them with gateway office needs " +
			"/ 请用 --brokers 指定 Kafka 地址，或用 gateway office needs 保存")
	}
	for i, address := range f.Brokers {
		f.Brokers[i] = strings.TrimSpace(address)
		host, port, _ := net.SplitHostPort(f.Brokers[i])
		if number, err := strconv.ParseUint(port, 10, 16); err != nil || number == 0 || strings.ContainsAny(host, "/ ;") {
			return cli.UsageErrorf("%q is not a broker's address: write HOST:PORT, with a port from 1 to 65535 / "+
				"%[1]q 不是 Kafka Broker 的地址：请写作 主机:端口，端口应在 1 至 65535 之间", address)
		}
	}
	return nil
}

// Explain returns an error of the bus with its cause and fix in the user's language. It keeps any other error.
func Explain(err error, brokers []string) error {
	t, known := errors.AsType[*kafkabus.Trouble](err)
	switch {
	case errors.Is(err, kafkabus.ErrNoAuthorizer):
		return cli.RefuseWith("the brokers need an authorizer for ACLs: set authorizer.class.name (docs/kafka.md)",
			"Kafka Broker 须启用授权器才能使用 ACL：请设置 authorizer.class.name（docs/kafka.md）")
	case !known && errors.Is(err, context.DeadlineExceeded):
		t = &kafkabus.Trouble{Kind: kafkabus.TroubleBroker, Names: brokers, Cause: err}
	case !known:
		return err
	}
	if t.Cause == nil {
		return describeTrouble(t)
	}
	detail := strings.NewReplacer(t.Error(), t.Cause.Error(), federation.ErrBus.Error()+": ", "").Replace(err.Error())
	return cli.Errorf("%w (%s)", describeTrouble(t), detail)
}

func describeTrouble(t *kafkabus.Trouble) error {
	names := strings.Join(t.Names, ", ")
	switch failed, _ := errors.AsType[net.Error](t); {
	case t.Kind != kafkabus.TroubleBroker:
	case errors.As(t, new(*net.DNSError)):
		return cli.RefuseWith("no Kafka broker responds at %s, because a host name cannot be resolved: check it, DNS and "+
			"the brokers' advertised.listeners", "Kafka（%s）无响应，因为无法解析主机名：请检查主机名、DNS 和 advertised.listeners", names)
	case errors.Is(t, syscall.ECONNREFUSED):
		return cli.RefuseWith("no Kafka broker responds at %s, because the port is closed: check its number and the "+
			"brokers' advertised.listeners, and start the brokers",
			"Kafka（%s）无响应，因为端口未开放：请核对端口号和 Broker 的 advertised.listeners，并启动 Kafka", names)
	case failed != nil && failed.Timeout():
		return cli.RefuseWith("no Kafka broker responds at %s in time: check the firewall, and that this port belongs to "+
			"Kafka", "Kafka（%s）未在时限内响应：请检查防火墙，并确认该端口属于 Kafka", names)
	}
	en, zh := t.Describe()
	return cli.RefuseWith("%s", "%s", bilingual.Text{EN: en, ZH: zh})
}

// OpenBus returns a bus for the brokers. The caller closes it.
func (f *Flags) OpenBus() (*kafkabus.Bus, error) {
	if err := f.CheckBrokers(); err != nil {
		return nil, err
	}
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
