package kafkabus

// This file says which topics and rights a region needs, and makes them.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"gongji/federation"
)

// Needs is what a region needs at the brokers: topics, and rights on them. It needs no consumer group, no transaction
// and no right on the cluster. DescribeConfigs is granted on all its topics, so that Look can check their settings.
type Needs struct {
	Principal string   // whom the rights are for, as Kafka writes it: User:name
	Topics    []string // all topics
	Write     []string // of these, where the region writes
	Read      []string // of these, where it reads
	Replicas  int
	// WritePrefix, if not empty, lets the principal write to every topic whose name starts with it.
	WritePrefix string
	// Quota limits the bytes a second that the principal writes to one broker. 0 sets no quota.
	Quota int
}

// DefaultQuota is the produce quota of a member that may write to all inboxes, in bytes a second.
const DefaultQuota = 1 << 20

const (
	quotaKey  = "producer_byte_rate"
	anonymous = "User:ANONYMOUS" // all clients without a login share this principal, and would share its quota
)

// NeedsOf returns the needs of a region. It reads the directories and its inbox, and writes to all inboxes. The inboxes
// of other regions are part of those regions' needs.
func NeedsOf(self federation.Region, principal string, replicas int) Needs {
	topics := []string{federation.DirectoryTopic, federation.Inbox(self).Topic()}
	n := Needs{Principal: principal, Replicas: replicas, Topics: topics, Read: topics, WritePrefix: federation.InboxPrefix}
	if principal != anonymous {
		n.Quota = DefaultQuota
	}
	return n
}

// NeedsOfOffice are the needs of the federation authority. It reads the members' reports from its inbox, and it reads
// the directory topic before it publishes there.
func NeedsOfOffice(principal string, replicas int) Needs {
	topics := []string{federation.DirectoryTopic, federation.OfficeInbox().Topic()}
	return Needs{Principal: principal, Replicas: replicas, Topics: topics, Read: topics, Write: topics[:1]}
}

// shellQuote is a word for a shell.
func shellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// serverFlags are the flags with which Kafka's own tools connect.
func serverFlags(brokers []string) string {
	return "--bootstrap-server " + shellQuote(strings.Join(brokers, ",")) + ` --command-config "$ADMIN"`
}

// userName is the principal without its type, as quotas name it.
func (n Needs) userName() string { return strings.TrimPrefix(n.Principal, "User:") }

// Script returns the needs as calls of Kafka's own tools. It can be run again, and then resets the quota.
func (n Needs) Script(brokers []string) string {
	var out strings.Builder
	server := serverFlags(brokers)
	for _, t := range n.Topics {
		c := topicConfig(t, n.Replicas)
		fmt.Fprintf(&out, "kafka-topics.sh %s --create --if-not-exists --topic %s --partitions %d --replication-factor %d",
			server, t, c.NumPartitions, c.ReplicationFactor)
		for _, e := range c.ConfigEntries {
			fmt.Fprintf(&out, " --config %s=%s", e.ConfigName, e.ConfigValue)
		}
		out.WriteString("\n")
	}
	allow := fmt.Sprintf("kafka-acls.sh %s --operation DescribeConfigs --add --allow-principal %s",
		server, shellQuote(n.Principal))
	for _, right := range []struct {
		operation string
		topics    []string
	}{{"Write", n.Write}, {"Read", n.Read}} {
		if len(right.topics) > 0 {
			fmt.Fprintf(&out, "%s --operation %s --topic %s\n", allow, right.operation, strings.Join(right.topics, " --topic "))
		}
	}
	if n.Quota > 0 {
		fmt.Fprintf(&out, "kafka-configs.sh %s --alter --entity-type users --entity-name %s --add-config %s=%d\n",
			server, shellQuote(n.userName()), quotaKey, n.Quota)
	}
	if n.WritePrefix != "" {
		fmt.Fprintf(&out, "%s --operation Write --topic %s --resource-pattern-type prefixed\n", allow, n.WritePrefix)
	}
	return out.String()
}

// findAttempts is how often Make asks for the controller. A first login can take longer than one request may.
const findAttempts = 5

// Make creates the topics, ACLs and quota that are missing, and changes none that exist. The bus's user must be allowed
// to do so. It returns when every broker enforces the ACLs. Without a Principal, it creates only the topics. Errors:
// ErrBus with what was refused, ErrClosed, the context's.
func (b *Bus) Make(ctx context.Context, n Needs) error {
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return err
	}
	defer cancel()
	if err = b.findController(inner); err != nil {
		return b.callError(ctx, err)
	}
	if err = b.createTopics(inner, n.Topics, n.Replicas); err != nil {
		return b.callError(ctx, err)
	}
	if n.Principal == "" {
		return nil
	}
	if err = b.createQuota(inner, n); err == nil { // first, so that the principal never writes without a limit
		err = b.createACLs(inner, n)
	}
	if err != nil {
		return b.callError(ctx, b.troubleOf("", err))
	}
	if err = b.awaitACLs(inner, n); err != nil {
		return b.callError(ctx, err)
	}
	return nil
}

func (b *Bus) findController(ctx context.Context) error {
	var err error
	for range findAttempts {
		if _, err = b.layout.fetch(ctx, &metadata.Request{}); !errors.Is(err, context.DeadlineExceeded) {
			break
		}
	}
	return b.troubleOf("", err)
}

// createQuota sets the principal's produce quota, unless an administrator has already set one.
func (b *Bus) createQuota(ctx context.Context, n Needs) error {
	if n.Quota == 0 {
		return nil
	}
	admin := b.transport.admin()
	found, err := admin.DescribeClientQuotas(ctx, &kafka.DescribeClientQuotasRequest{
		Components: []kafka.DescribeClientQuotasRequestComponent{{EntityType: "user", Match: n.userName()}}, Strict: true,
	})
	if err != nil {
		return fmt.Errorf("read the quota: %w", err)
	}
	for _, entry := range found.Entries {
		if slices.ContainsFunc(entry.Values, func(v kafka.DescribeClientQuotasValue) bool { return v.Key == quotaKey }) {
			return nil
		}
	}
	res, err := admin.AlterClientQuotas(ctx, &kafka.AlterClientQuotasRequest{Entries: []kafka.AlterClientQuotaEntry{{
		Entities: []kafka.AlterClientQuotaEntity{{EntityType: "user", EntityName: n.userName()}},
		Ops:      []kafka.AlterClientQuotaOps{{Key: quotaKey, Value: float64(n.Quota)}},
	}}})
	if err == nil && len(res.Entries) > 0 {
		err = res.Entries[0].Error
	}
	if err != nil {
		return fmt.Errorf("set the quota: %w", err)
	}
	return nil
}
