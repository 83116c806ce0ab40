//go:build !race

package command_test

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/gateway/command"
	"gongji/internal/freeport"
)

// kafkaRegion returns a region's configuration with a login, a directory with one pair of regions, and brokers that
// require rights.
func kafkaRegion(t *testing.T) (*testOffice, *kfake.Cluster) {
	t.Helper()
	o := newTestOffice(t)
	o.must("init --draft @d.json", "add-region --draft @d.json --offer @110000.json",
		"add-region --draft @d.json --offer @310000.json", "open-pair --draft @d.json 110000 310000",
		o.signLine("d.json", "a", "d.signed", ""), o.signLine("d.signed", "b", "d.signed", ""))
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("SCRAM-SHA-512", "admin", "a"), kfake.User("SCRAM-SHA-512", "gongji-110000", "b"),
		kfake.User("SCRAM-SHA-512", "office", "b"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	if err = cluster.CreateTopic("gongji.in.310000", 1, nil); err != nil { // The peer has created its inbox.
		t.Fatal(err)
	}
	raw, err := os.ReadFile("../../docs/gateway.example.yaml")
	if err != nil {
		t.Fatal(err)
	}
	o.writeFile("admin", "a\n")
	o.writeFile("password", "b\n")
	text := string(raw)
	for _, change := range [][2]string{
		{`brokers: ["10.0.1.1:9092", "10.0.1.2:9092", "10.0.1.3:9092"]`, `brokers: ["` + cluster.ListenAddrs()[0] + `"]`},
		{`mechanism: "" `, "mechanism: scram-sha-512 "},
		{`user: ""`, "user: gongji-110000"},
		{`password_file: "" `, "password_file: password "},
		{"file: directory.json", "file: d.signed"},
	} {
		if !strings.Contains(text, change[0]) {
			t.Fatalf("the example has no %s", change[0])
		}
		text = strings.Replace(text, change[0], change[1], 1)
	}
	o.writeFile("gateway.yaml", text)
	return o, cluster
}

// TestKafkaNeeds: the commands name the topics and rights that a region lacks, print how to make them, and make them
// with the login of a broker's administrator.
func TestKafkaNeeds(t *testing.T) {
	t.Parallel()
	o, _ := kafkaRegion(t)
	conf := []string{"--config", o.path("gateway.yaml")}
	check := append([]string{"kafka", "check"}, conf...)
	if _, errs, err := o.run(check...); !errors.Is(err, command.ErrRefused) || !strings.HasPrefix(errs, "right: ") ||
		!strings.Contains(errs, "gongji.in.110000") {
		t.Errorf("before: %v %s", err, errs)
	}
	needs := append([]string{"kafka", "needs"}, conf...)
	out, _, err := o.run(needs...)
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{
		"--create --if-not-exists --topic gongji.in.110000 --partitions 1 --replication-factor 3 --config",
		"--topic gongji.directory --partitions 1 --replication-factor 3 --config cleanup.policy=compact",
		"--add --allow-principal 'User:gongji-110000' --operation Write --topic gongji.in. " +
			"--resource-pattern-type prefixed\n",
		"'User:gongji-110000' --operation Read --topic gongji.directory --topic gongji.in.110000\n",
	} {
		if !strings.Contains(out, line) {
			t.Errorf("%q is not in:\n%s", line, out)
		}
	}
	made := append(needs, "--make", "--replicas", "1")
	if _, _, err = o.run(made...); err == nil {
		t.Error("a region made its own rights")
	}
	made = append(made, "--admin-user", "admin", "--admin-password-file", o.path("admin"))
	for range 2 {
		if out, errs, err := o.run(made...); err != nil || !strings.Contains(out, "reads the inbox gongji.in.110000") {
			t.Fatalf("%v %s %s", err, out, errs)
		}
	}
	if out, errs, err := o.run(check...); err != nil || !strings.Contains(out, "Kafka is healthy") {
		t.Errorf("after: %v %s %s", err, out, errs)
	}
}

// TestKafkaCheckNamesSettings: the check names a topic and its wrong setting. It passes with a note if the user may not
// read the settings, as with the ACLs of earlier releases.
func TestKafkaCheckNamesSettings(t *testing.T) {
	t.Parallel()
	o, cluster := kafkaRegion(t)
	r := &trial{t: t, dir: o.dir}
	if err := cluster.CreateTopic("gongji.in.110000", 1, map[string]string{"compression.type": "lz4"}); err != nil {
		t.Fatal(err)
	}
	const flags = " --inbox --config @gateway.yaml"
	r.must("kafka needs"+flags, "--operation DescribeConfigs --add .* --topic gongji.in. --resource-pattern-type")
	r.must("kafka needs --make --replicas 1 --admin-user admin --admin-password-file @admin" + flags)
	r.mustRefuse("kafka check"+flags, "setting: .*gongji.in.110000 .*compression.type=lz4.*compression.type=producer")
	cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
	r.must("kafka check"+flags, "Kafka is healthy", "settings of 3 topics.* are unknown.*DescribeConfigs")
}

// TestChecksLogInToEveryBroker: the configured broker responds, but it advertises an address that is closed.
func TestChecksLogInToEveryBroker(t *testing.T) {
	t.Parallel()
	o, cluster := kafkaRegion(t)
	r := &trial{t: t, dir: o.dir}
	r.must("kafka needs --config @gateway.yaml --make --replicas 1 --admin-user admin --admin-password-file @admin")
	r.must("kafka check --config @gateway.yaml", "Kafka is healthy")
	closed := freeport.Addr(t)
	cluster.ControlKey(kmsg.Metadata.Int16(), func(q kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		response := kmsg.NewPtrMetadataResponse()
		response.Version = q.GetVersion()
		for id, address := range append(cluster.ListenAddrs(), closed) {
			at := netip.MustParseAddrPort(address)
			response.Brokers = append(response.Brokers,
				kmsg.MetadataResponseBroker{NodeID: int32(id), Host: at.Addr().String(), Port: int32(at.Port())})
		}
		return response, nil, true
	})
	r.mustRefuse("kafka check --config @gateway.yaml", "broker: .*"+closed+".*advertised.listeners")
	r.mustRefuse("check --config @gateway.yaml", "FAIL +kafka .*broker.*\n.*"+closed+".*advertised.listeners")
}

// TestPublishWithLogin: the office needs a valid login at the brokers to publish a directory.
func TestPublishWithLogin(t *testing.T) {
	t.Parallel()
	o, cluster := kafkaRegion(t)
	login := "publish @d.signed --roots @roots.yaml --create-topic --mechanism scram-sha-512 --brokers " +
		cluster.ListenAddrs()[0]
	o.mustRefuse(login + " --user admin --password-file @password")
	o.must(login + " --user admin --password-file @admin")
}

// TestCommandsWaitForABusyBroker: a node repeats a request that has had no response for two seconds. A command
// repeats few requests, so it must wait longer, both with the authority's flags and with a node's configuration.
func TestCommandsWaitForABusyBroker(t *testing.T) {
	t.Parallel()
	o, cluster := kafkaRegion(t)
	r := &trial{t: t, dir: o.dir}
	delayNext := func(key kmsg.Key) {
		cluster.ControlKey(key.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			cluster.DropControl()
			<-time.After(3100 * time.Millisecond)
			return nil, nil, false //nolint:nilnil // The broker responds as usual.
		})
	}
	r.must("kafka needs --config @gateway.yaml --make --replicas 1 --admin-user admin --admin-password-file @admin")
	delayNext(kmsg.Fetch)
	o.must("publish @d.signed --roots @roots.yaml --mechanism scram-sha-512 --user admin --password-file @admin " +
		"--brokers " + cluster.ListenAddrs()[0])
	delayNext(kmsg.DescribeConfigs)
	if said := r.must("kafka check --config @gateway.yaml", "Kafka is healthy"); strings.Contains(said, "unknown") {
		t.Errorf("the check has not waited for the settings:\n%s", said)
	}
}

// TestOfficeNeedsBeforeFirstDirectory: the office prints and creates its topic and ACLs without any region, and
// can then publish with its own login.
func TestOfficeNeedsBeforeFirstDirectory(t *testing.T) {
	t.Parallel()
	o, cluster := kafkaRegion(t)
	r := &trial{t: t, dir: o.dir}
	const needs = "office needs --office @" // That folder has a roots.yaml.
	login := " --mechanism scram-sha-512 --user office --brokers " + cluster.ListenAddrs()[0]
	publish := "publish @d.signed --roots @roots.yaml --password-file @password" + login
	o.mustRefuse(publish)
	r.mustRefuse(needs, "--brokers")
	r.must(needs+login, "--topic gongji.directory --partitions 1 --replication-factor 3",
		"'User:office' --operation Write --topic gongji.directory\n",
		"'User:office' --operation Read --topic gongji.directory --topic gongji.in.000000\n")
	r.mustRefuse(needs+" --admin-user admin"+login, "requires --make")
	r.must(needs+" --make --replicas 1 --admin-user admin --admin-password-file @admin"+login, "2 topics")
	o.must(publish)
}

// TestKafkaNeedsOfInbox: a region creates its inbox before the directory lists it.
func TestKafkaNeedsOfInbox(t *testing.T) {
	t.Parallel()
	o, _ := kafkaRegion(t)
	r := &trial{t: t, dir: o.dir}
	r.removeInboxes("d.json")
	o.must(o.signLine("d.json", "a", "d.signed", ""), o.signLine("d.signed", "b", "d.signed", ""))
	const needs, check = "kafka needs --config @gateway.yaml", "kafka check --config @gateway.yaml"
	const create = needs + " --make --replicas 1 --admin-user admin --admin-password-file @admin"
	r.mustRefuse(create, "no inbox.*add --inbox")
	r.mustRefuse(check+" --inbox", "right: .*gongji.in.110000")
	r.must(needs+" --inbox",
		"--topic gongji.in.110000 --partitions 1 .*LogAppendTime.*retention.bytes.*compression.type=producer",
		"Write --topic gongji.in. --resource-pattern-type prefixed", "Read --topic gongji.directory .*gongji.in.110000",
		"--entity-name 'gongji-110000' --add-config producer_byte_rate=1048576")
	r.must(needs+" --inbox --quota 921600", "producer_byte_rate=921600\n")
	r.mustRefuse(needs+" --inbox --quota 1", "at least 921600")
	r.must(needs+" --inbox --principal bob", "User:bob")
	for _, flag := range []string{" --quota 0", " --principal User:ANONYMOUS"} {
		if out := r.must(needs + " --inbox" + flag); strings.Contains(out, "producer_byte_rate") {
			t.Errorf("%s sets a quota:\n%s", flag, out)
		}
	}
	r.must(create+" --inbox", "reads the inbox gongji.in.110000")
	r.must(check+" --inbox", "inboxes: 1")
}

// TestRejectedPasswordIsSentOnce: repeated logins could lock the authority's Kafka account.
func TestRejectedPasswordIsSentOnce(t *testing.T) {
	t.Parallel()
	o, cluster := kafkaRegion(t)
	var logins atomic.Int32
	cluster.ControlKey(kmsg.SASLHandshake.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		logins.Add(1)
		return nil, nil, false //nolint:nilnil // The broker responds as usual.
	})
	(&trial{t: t, dir: o.dir}).mustRefuse(fmt.Sprint("directory publish @d.signed --roots @roots.yaml --lang en ",
		"--mechanism scram-sha-512 --user admin --password-file @password --brokers ", cluster.ListenAddrs()[0]),
		"rejected the login", `^\P{Han}*$`)
	if logins.Load() != 1 {
		t.Errorf("%d logins", logins.Load())
	}
}
