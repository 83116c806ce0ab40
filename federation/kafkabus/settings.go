package kafkabus

// This file finds the topic settings that stop payments.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/describeconfigs"
	"github.com/segmentio/kafka-go/protocol/metadata"

	"gongji/federation"
)

const (
	// Settings are read again after settingsLife. In a check of more than fewTopics, those without a problem are read
	// again after settingsLongLife, because all nodes of all regions check all inboxes.
	settingsLife     = 10 * time.Second
	settingsLongLife = 10 * time.Minute
	fewTopics        = 32
	// symptomLife is how long a rejected record is reported. Smaller records may be accepted meanwhile.
	symptomLife = time.Minute
	// settingTroublesMax limits the different problems in one result.
	settingTroublesMax = 16
	// batchBytesMin is the size of a batch with the largest record.
	batchBytesMin = federation.RecordMax + 1<<10
)

// describeTopicPartitions is a request that only recent brokers list. They all cap min.insync.replicas (KIP-966).
const describeTopicPartitions protocol.ApiKey = 75

// wrongSetting is a setting that stops payments, and a value that works.
type wrongSetting struct{ found, wanted string }

// settingRule judges one setting. A setting that the broker does not report is not judged.
type settingRule struct {
	name, wanted string
	isWrong      func(topic, value string, all map[string]string) bool
}

const (
	minInSync     = "min.insync.replicas"
	timestampType = "message.timestamp.type"
	cleanupPolicy = "cleanup.policy"
)

var settingRules = []settingRule{
	{"compression.type", "producer", func(topic, value string, _ map[string]string) bool {
		return isInboxTopic(topic) && value != "producer" && value != "uncompressed" // readers skip compressed batches
	}},
	{cleanupPolicy, "delete", func(topic, value string, _ map[string]string) bool {
		return topic != federation.DirectoryTopic && strings.Contains(value, "compact") // parcels have no key
	}},
	{"max.message.bytes", "1048576", isTooSmall},
	{"segment.bytes", "67108864", isTooSmall},
	{"message.timestamp.difference.max.ms", "3600000", isTooStrict},
	{"message.timestamp.before.max.ms", "3600000", isTooStrict},
	{"message.timestamp.after.max.ms", "3600000", isTooStrict},
	{"retention.ms", "86400000", func(topic, value string, all map[string]string) bool {
		return needsRetention(topic, all) && isBelow(value, time.Minute.Milliseconds())
	}},
	{"retention.bytes", "268435456", func(topic, value string, all map[string]string) bool {
		return needsRetention(topic, all) && isBelow(value, batchBytesMin)
	}},
}

// needsRetention reports whether the broker deletes a topic's records, or will after its cleanup policy has been fixed.
func needsRetention(topic string, all map[string]string) bool {
	return topic != federation.DirectoryTopic || strings.Contains(all[cleanupPolicy], "delete")
}

// isBelow reports whether value is a number below least. A negative number means that there is no limit.
func isBelow(value string, least int64) bool {
	n, err := strconv.ParseInt(value, 10, 64)
	return err == nil && n >= 0 && n < least
}

func isTooSmall(_, value string, _ map[string]string) bool { return isBelow(value, batchBytesMin) }

// isTooStrict reports whether the broker rejects the records of a node whose clock the other regions accept.
func isTooStrict(_, value string, all map[string]string) bool {
	return all[timestampType] != "LogAppendTime" && isBelow(value, federation.ClockSkewMax.Milliseconds())
}

// symptoms are the errors with which a broker rejects a record because of a setting.
var symptoms = map[kafka.Error]wrongSetting{ //nolint:exhaustive // other errors have other causes
	kafka.MessageSizeTooLarge: {"max.message.bytes", "max.message.bytes=1048576"},
	kafka.RecordListTooLarge:  {"segment.bytes", "segment.bytes=67108864"},
	kafka.InvalidRecord:       {cleanupPolicy, cleanupPolicy + "=delete"},
	kafka.InvalidTimestamp:    {timestampType, timestampType + "=LogAppendTime"},
	kafka.NotEnoughReplicas:   {minInSync, minInSync + " <= ISR"},
}

// topicSettings is what is known about the settings of one topic.
type topicSettings struct {
	read      time.Time // when the broker last responded, even with an error
	known     bool
	wrong     []wrongSetting
	minInSync int

	symptom  wrongSetting // is reported only while the settings are unknown
	rejected time.Time
}

// settingsCache is safe for concurrent use.
type settingsCache struct {
	// capsMinInSync is set if the brokers need no more in-sync replicas than a topic has replicas.
	capsMinInSync atomic.Bool

	mu     sync.Mutex
	topics map[string]*topicSettings // at most lanesMax
}

// entryOf returns a topic's entry. The caller holds the mutex.
func (c *settingsCache) entryOf(topic string) *topicSettings {
	if c.topics == nil || len(c.topics) >= lanesMax {
		c.topics = map[string]*topicSettings{}
	}
	if c.topics[topic] == nil {
		c.topics[topic] = &topicSettings{}
	}
	return c.topics[topic]
}

func (c *settingsCache) forget(topic string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.topics, topic)
}

// noteRejection remembers an error of a publish that points to a setting.
func (c *settingsCache) noteRejection(topic string, err error) {
	code, _ := errors.AsType[kafka.Error](err)
	if symptom, ok := symptoms[code]; ok {
		c.mu.Lock()
		defer c.mu.Unlock()
		s := c.entryOf(topic)
		s.symptom, s.rejected = symptom, time.Now()
	}
}

// requestFor returns a request for the settings that are due. It leaves out those that the user may not read, because
// the broker would log each attempt.
func (c *settingsCache) requestFor(topics []metadata.ResponseTopic) *describeconfigs.Request {
	names := []string{minInSync, timestampType}
	for _, rule := range settingRules {
		names = append(names, rule.name)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	request := &describeconfigs.Request{}
	for _, t := range topics {
		s, life := c.entryOf(t.Name), settingsLife
		if len(topics) > fewTopics && len(s.wrong) == 0 && !c.lacksReplicas(s, &t) && s.rejected.Before(s.read) {
			life = settingsLongLife
		}
		if !isAllowed(t.TopicAuthorizedOperations, 1<<kafka.ACLOperationTypeDescribeConfigs) {
			*s = topicSettings{symptom: s.symptom, rejected: s.rejected}
		} else if time.Since(s.read) >= life {
			request.Resources = append(request.Resources, describeconfigs.RequestResource{
				ResourceType: int8(kafka.ResourceTypeTopic), ResourceName: t.Name, ConfigNames: names,
			})
		}
	}
	return request
}

func (c *settingsCache) store(r *describeconfigs.ResponseResource) {
	values := make(map[string]string, len(r.ConfigEntries))
	for _, e := range r.ConfigEntries {
		values[e.ConfigName] = e.ConfigValue
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.entryOf(r.ResourceName)
	s.read, s.known, s.wrong = time.Now(), r.ErrorCode == 0, nil
	s.minInSync, _ = strconv.Atoi(values[minInSync])
	for _, rule := range settingRules {
		if value := values[rule.name]; value != "" && rule.isWrong(r.ResourceName, value, values) {
			s.wrong = append(s.wrong, wrongSetting{rule.name + "=" + value, rule.name + "=" + rule.wanted})
		}
	}
}

// lacksReplicas reports whether min.insync.replicas makes the broker reject all records.
func (c *settingsCache) lacksReplicas(s *topicSettings, t *metadata.ResponseTopic) bool {
	partition, needed := firstPartition(t), s.minInSync
	if c.capsMinInSync.Load() {
		needed = min(needed, len(partition.ReplicaNodes))
	}
	return needed > max(len(partition.IsrNodes), 1)
}

// findWrong returns the wrong settings of a topic.
func (c *settingsCache) findWrong(t *metadata.ResponseTopic) []wrongSetting {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, inSync := c.entryOf(t.Name), len(firstPartition(t).IsrNodes)
	switch {
	case !s.known && time.Since(s.rejected) < symptomLife:
		return []wrongSetting{s.symptom}
	case c.lacksReplicas(s, t):
		return append(slices.Clip(s.wrong), wrongSetting{
			fmt.Sprintf("%s=%d", minInSync, s.minInSync), fmt.Sprintf("%s <= ISR (%d)", minInSync, inSync),
		})
	default:
		return s.wrong
	}
}

// checkSettings returns one Trouble for each wrong setting of the topics that exist. Settings that cannot be read are
// not a problem.
func (b *Bus) checkSettings(ctx context.Context, layout *metadata.Response) Troubles {
	topics := slices.DeleteFunc(slices.Clone(layout.Topics), func(t metadata.ResponseTopic) bool {
		absent := t.ErrorCode != 0 || firstPartition(&t) == nil
		if absent {
			b.settings.forget(t.Name)
		}
		return absent
	})
	if request := b.settings.requestFor(topics); len(request.Resources) > 0 {
		if response, err := responseAs[*describeconfigs.Response](b.transport.askAny(ctx, request)); err == nil {
			for i := range response.Resources {
				b.settings.store(&response.Resources[i])
			}
		}
	}
	affected := map[wrongSetting][]string{}
	for i := range topics {
		for _, wrong := range b.settings.findWrong(&topics[i]) {
			affected[wrong] = append(affected[wrong], topics[i].Name)
		}
	}
	var out Troubles
	for _, wrong := range slices.SortedFunc(maps.Keys(affected), func(a, b wrongSetting) int {
		return strings.Compare(a.found+a.wanted, b.found+b.wanted)
	}) {
		slices.Sort(affected[wrong])
		out = append(out, &Trouble{Kind: TroubleSetting, Names: affected[wrong], Setting: wrong.found, Wanted: wrong.wanted})
	}
	return out[:min(len(out), settingTroublesMax)]
}

// Unchecked returns the topics of the lanes whose settings Look could not read. The usual cause is that the user lacks
// the permission DescribeConfigs.
func (b *Bus) Unchecked(lanes []federation.Lane) []string {
	b.settings.mu.Lock()
	defer b.settings.mu.Unlock()
	var topics []string
	for _, l := range lanes {
		if s := b.settings.topics[l.Topic()]; s != nil && !s.known {
			topics = append(topics, l.Topic())
		}
	}
	return topics
}
