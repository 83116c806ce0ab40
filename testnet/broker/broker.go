// Package broker provides Kafka for the testnet. It runs an embedded broker that stores its topics in the data
// directory, or creates the topics on a real broker.
package broker

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/federation"
)

// How topics are kept. 24 hours are enough: the links send again what was not acknowledged.
const (
	retention      = 24 * time.Hour
	retentionBytes = 512 << 20 // of one topic on the testnet's disk
	replicasMax    = 3
	createTimeout  = 15 * time.Second
	inboxTime      = "LogAppendTime" // a writer's timestamps must not decide when an inbox's records expire
)

// Config says which broker runs.
type Config struct {
	Dir    string   // of its topics; kept over restarts
	Addr   string   // 127.0.0.1:port
	Topics []string // made at the start, one partition each
}

// Embedded is a broker in this process. Any Kafka client that reaches its port can use it.
type Embedded struct {
	config Config
	ready  chan struct{}
}

// New makes a broker that Run starts.
func New(c Config) *Embedded { return &Embedded{config: c, ready: make(chan struct{})} }

// Ready is closed when the broker accepts requests.
func (e *Embedded) Ready() <-chan struct{} { return e.ready }

// Run serves until ctx ends. It is called once.
func (e *Embedded) Run(ctx context.Context) error {
	_, text, err := net.SplitHostPort(e.config.Addr)
	if err != nil {
		return fmt.Errorf("broker: %w", err)
	}
	port, err := strconv.Atoi(text)
	if err != nil {
		return fmt.Errorf("broker: %w", err)
	}
	cluster, err := kfake.NewCluster(
		kfake.NumBrokers(1), kfake.Ports(port), kfake.DataDir(e.config.Dir), kfake.SeedTopics(1, e.config.Topics...),
		kfake.ListenFn(func(network, address string) (net.Listener, error) {
			l, failed := new(net.ListenConfig).Listen(ctx, network, address)
			return kafkaListener{l}, failed
		}),
		kfake.BrokerConfigs(map[string]string{
			"log.retention.ms":           strconv.FormatInt(retention.Milliseconds(), 10),
			"log.retention.bytes":        strconv.Itoa(retentionBytes),
			"log.message.timestamp.type": inboxTime,
		}),
	)
	if err != nil {
		return fmt.Errorf("broker: %w", err)
	}
	close(e.ready)
	<-ctx.Done()
	cluster.Close()
	return nil
}

// CreateTopics makes the topics on a real broker, with one partition each, on up to three brokers. Existing topics
// stay as they are.
func CreateTopics(ctx context.Context, addr string, topics []string) error {
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	transport := &kafka.Transport{}
	defer transport.CloseIdleConnections()
	client := &kafka.Client{Addr: kafka.TCP(addr), Transport: transport}
	meta, err := client.Metadata(ctx, &kafka.MetadataRequest{})
	if err != nil {
		return fmt.Errorf("broker: %s: %w", addr, err)
	}
	request := &kafka.CreateTopicsRequest{}
	for _, topic := range topics {
		settings := []kafka.ConfigEntry{
			{ConfigName: "retention.ms", ConfigValue: strconv.FormatInt(retention.Milliseconds(), 10)},
		}
		if strings.HasPrefix(topic, federation.InboxPrefix) {
			settings = append(settings, kafka.ConfigEntry{ConfigName: "message.timestamp.type", ConfigValue: inboxTime})
		}
		request.Topics = append(request.Topics, kafka.TopicConfig{
			Topic: topic, NumPartitions: 1, ReplicationFactor: max(1, min(len(meta.Brokers), replicasMax)),
			ConfigEntries: settings,
		})
	}
	answer, err := client.CreateTopics(ctx, request)
	if err != nil {
		return fmt.Errorf("broker: %s: %w", addr, err)
	}
	for topic, err := range answer.Errors {
		if err != nil && !errors.Is(err, kafka.TopicAlreadyExists) {
			return fmt.Errorf("broker: topic %s: %w", topic, err)
		}
	}
	return nil
}
