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
// and no right on the cluster.
type Needs struct {
	Principal string   // whom the rights are for, as Kafka writes it: User:name
	Topics    []string // all topics
	Write     []string // of these, where the region writes
	Read      []string // of these, where it reads
	Replicas  int
}

// NeedsOf are the needs of the region that has these lanes, and reads the directories.
func NeedsOf(self federation.Region, lanes []federation.Lane, principal string, replicas int) Needs {
	n := Needs{
		Principal: principal, Replicas: replicas,
		Topics: []string{federation.DirectoryTopic}, Read: []string{federation.DirectoryTopic},
	}
	for _, l := range lanes {
		n.Topics = append(n.Topics, l.Topic())
		if l.From == self {
			n.Write = append(n.Write, l.Topic())
		} else {
			n.Read = append(n.Read, l.Topic())
		}
	}
	return n
}

// NeedsOfOffice are the needs of the federation's office, which reads the directory topic before it publishes there.
func NeedsOfOffice(principal string, replicas int) Needs {
	n := NeedsOf("", nil, principal, replicas)
	n.Write = []string{federation.DirectoryTopic}
	return n
}

// shellQuote is a word for a shell.
func shellQuote(s string) string { return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'" }

// Script is the needs as calls of Kafka's own tools, to be run once more whenever the directory has new pairs.
func (n Needs) Script(brokers []string) string {
	var out strings.Builder
	server := "--bootstrap-server " + shellQuote(strings.Join(brokers, ",")) + ` --command-config "$ADMIN"`
	for _, t := range n.Topics {
		c := topicConfig(t, n.Replicas)
		fmt.Fprintf(&out, "kafka-topics.sh %s --create --if-not-exists --topic %s --partitions %d --replication-factor %d",
			server, t, c.NumPartitions, c.ReplicationFactor)
		for _, e := range c.ConfigEntries {
			fmt.Fprintf(&out, " --config %s=%s", e.ConfigName, e.ConfigValue)
		}
		out.WriteString("\n")
	}
	for _, right := range []struct {
		operation string
		topics    []string
	}{{"Write", n.Write}, {"Read", n.Read}} {
		if len(right.topics) > 0 {
			fmt.Fprintf(&out, "kafka-acls.sh %s --add --allow-principal %s --operation %s --topic %s\n",
				server, shellQuote(n.Principal), right.operation, strings.Join(right.topics, " --topic "))
		}
	}
	return out.String()
}

// Make makes the topics and rights that are missing; the bus's user must be allowed to. What is there stays as it is.
// Errors: ErrBus with what was refused, ErrClosed, the context's.
func (b *Bus) Make(ctx context.Context, n Needs) error {
	inner, cancel, err := b.callContext(ctx)
	if err != nil {
		return err
	}
	defer cancel()
	if _, err = b.layout.fetch(inner, &metadata.Request{}); err != nil { // finds the controller
		return b.callError(ctx, b.troubleOf("", err))
	}
	if err = b.createTopics(inner, n.Topics, n.Replicas); err != nil {
		return b.callError(ctx, err)
	}
	if err = b.createACLs(inner, n); err != nil {
		return b.callError(ctx, b.troubleOf("", err))
	}
	return nil
}

func (b *Bus) createACLs(ctx context.Context, n Needs) error {
	req := &kafka.CreateACLsRequest{}
	for i, t := range slices.Concat(n.Write, n.Read) {
		operation := kafka.ACLOperationTypeRead
		if i < len(n.Write) {
			operation = kafka.ACLOperationTypeWrite
		}
		req.ACLs = append(req.ACLs, kafka.ACLEntry{
			ResourceType: kafka.ResourceTypeTopic, ResourceName: t, ResourcePatternType: kafka.PatternTypeLiteral,
			Principal: n.Principal, Host: "*", Operation: operation, PermissionType: kafka.ACLPermissionTypeAllow,
		})
	}
	res, err := b.transport.admin().CreateACLs(ctx, req)
	if err != nil {
		return fmt.Errorf("create ACLs: %w", err)
	}
	if err = errors.Join(res.Errors...); err != nil {
		return fmt.Errorf("create ACLs: %w", err)
	}
	return nil
}
