package kafkabus

// This file creates a principal's ACLs, and waits until they take effect.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol/describeacls"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"gongji/internal/bilingual"
)

// aclWait limits the wait for the brokers. By default, a dead broker leaves the metadata within 9 seconds.
const aclWait = 20 * time.Second

// ErrNoAuthorizer means that the brokers enforce no ACLs, so none can be created.
var ErrNoAuthorizer = errors.New("the brokers need an authorizer: set authorizer.class.name")

var errACLMissing = errors.New("it does not list them yet")

func (n Needs) listACLs() []kafka.ACLEntry {
	var acls []kafka.ACLEntry
	allow := func(operation kafka.ACLOperationType, pattern kafka.PatternType, names ...string) {
		for _, name := range names {
			acls = append(acls, kafka.ACLEntry{
				ResourceType: kafka.ResourceTypeTopic, ResourceName: name, ResourcePatternType: pattern,
				Principal: n.Principal, Host: "*", Operation: operation, PermissionType: kafka.ACLPermissionTypeAllow,
			})
		}
	}
	allow(kafka.ACLOperationTypeWrite, kafka.PatternTypeLiteral, n.Write...)
	allow(kafka.ACLOperationTypeRead, kafka.PatternTypeLiteral, n.Read...)
	allow(kafka.ACLOperationTypeDescribeConfigs, kafka.PatternTypeLiteral,
		slices.Compact(slices.Sorted(slices.Values(slices.Concat(n.Write, n.Read))))...)
	if n.WritePrefix != "" {
		allow(kafka.ACLOperationTypeDescribeConfigs, kafka.PatternTypePrefixed, n.WritePrefix)
		allow(kafka.ACLOperationTypeWrite, kafka.PatternTypePrefixed, n.WritePrefix)
	}
	return acls
}

func (b *Bus) createACLs(ctx context.Context, n Needs) error {
	res, err := b.transport.admin().CreateACLs(ctx, &kafka.CreateACLsRequest{ACLs: n.listACLs()})
	if err == nil {
		err = cmp.Or(res.Errors...) // The ACLs usually fail for the same reason.
	}
	if errors.Is(err, kafka.SecurityDisabled) {
		return fmt.Errorf("%w (%w)", ErrNoAuthorizer, err)
	}
	if err != nil {
		return fmt.Errorf("create ACLs: %w", err)
	}
	return nil
}

// awaitACLs waits until every broker lists the ACLs. The controller confirms them first, and each broker learns of them
// later. It then also knows the topics and the quota, which precede them in Kafka's metadata log.
func (b *Bus) awaitACLs(ctx context.Context, n Needs) error {
	pauses := newBackoff(time.Second)
	pauses.MaxElapsedTime = aclWait
	err := backoff.Retry(func() error {
		cluster, err := b.layout.fetch(ctx, &metadata.Request{})
		if err != nil {
			return err
		}
		for _, broker := range cluster.Brokers {
			address := net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))
			if err = b.checkACLs(ctx, address, n); err != nil {
				return fmt.Errorf("%s: %w", address, err)
			}
		}
		return nil
	}, backoff.WithContext(pauses, ctx))
	if err != nil {
		return bilingual.Errorf(
			"the ACLs were created, but a broker has not confirmed them: check it, and repeat the command",
			"ACL 已创建，但有 Broker 尚未确认：请检查该 Broker，然后重新执行命令 (%w)", err)
	}
	return nil
}

// checkACLs asks one broker, which responds from its own copy of the metadata.
func (b *Bus) checkACLs(ctx context.Context, address string, n Needs) error {
	res, err := responseAs[*describeacls.Response](b.transport.ask(ctx, address, &describeacls.Request{
		Filter: describeacls.ACLFilter{
			ResourceTypeFilter: int8(kafka.ResourceTypeTopic), ResourcePatternTypeFilter: int8(kafka.PatternTypeAny),
			PrincipalFilter: n.Principal, Operation: int8(kafka.ACLOperationTypeAny),
			PermissionType: int8(kafka.ACLPermissionTypeAllow),
		},
	}))
	if err != nil {
		return err
	}
	if err = codeError(res.ErrorCode, res.ErrorMessage); err != nil {
		return err
	}
	for _, want := range n.listACLs() {
		if !slices.ContainsFunc(res.Resources, func(r describeacls.Resource) bool { return hasACL(r, want) }) {
			return errACLMissing
		}
	}
	return nil
}

func hasACL(r describeacls.Resource, want kafka.ACLEntry) bool {
	return r.ResourceName == want.ResourceName && kafka.PatternType(r.PatternType) == want.ResourcePatternType &&
		slices.ContainsFunc(r.ACLs, func(a describeacls.ResponseACL) bool {
			return a.Host == want.Host && kafka.ACLOperationType(a.Operation) == want.Operation
		})
}
