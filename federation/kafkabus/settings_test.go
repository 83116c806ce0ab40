package kafkabus_test

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/kafkabus"
)

// reportSettings makes the brokers report the current settings (name=value, separated by spaces) for every topic. It
// returns the number of topics that they were asked about.
func reportSettings(c *kfake.Cluster, current *atomic.Value) *atomic.Int64 {
	var asked atomic.Int64
	c.ControlKey(int16(kmsg.DescribeConfigs), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		response := r.ResponseKind().(*kmsg.DescribeConfigsResponse)
		for _, topic := range r.(*kmsg.DescribeConfigsRequest).Resources {
			asked.Add(1)
			resource := kmsg.DescribeConfigsResponseResource{ResourceType: topic.ResourceType, ResourceName: topic.ResourceName}
			for setting := range strings.FieldsSeq(current.Load().(string)) {
				if name, value, _ := strings.Cut(setting, "="); slices.Contains(topic.ConfigNames, name) {
					resource.Configs = append(resource.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: &value})
				}
			}
			response.Resources = append(response.Resources, resource)
		}
		return response, nil, true
	})
	return &asked
}

// wantSetting checks that Look names the topic and the setting in both languages, or nothing if setting is empty.
func wantSetting(t *testing.T, bus *kafkabus.Bus, l federation.Lane, setting string) {
	t.Helper()
	troubles, err := bus.Look(t.Context(), []federation.Lane{l})
	if err != nil || len(troubles) != min(1, len(setting)) {
		t.Fatalf("got %v, %v, want %q", troubles, err, setting)
	}
	for _, trouble := range troubles {
		english, chinese := trouble.Describe()
		for _, text := range []string{english, chinese} {
			if trouble.Kind != kafkabus.TroubleSetting || trouble.Setting != setting ||
				!strings.Contains(text, l.Topic()) || !strings.Contains(text, setting) {
				t.Errorf("got %q, want %s and %s", text, l.Topic(), setting)
			}
		}
	}
}

// TestWrongSettings: Look names each setting that stops payments, and no harmless one.
func TestWrongSettings(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		var current atomic.Value
		reportSettings(c.Cluster, &current)
		bus, directory := c.openBus(t, 3), federation.Lane{}
		mustWork(t, c.CreateTopic(directory.Topic(), 1, nil))
		for _, row := range []struct {
			lane            federation.Lane
			wrong, harmless string
		}{
			{inbox, "compression.type=lz4", ""},
			{inbox, "cleanup.policy=compact", ""},
			{inbox, "cleanup.policy=compact,delete", ""},
			{inbox, "max.message.bytes=2000", ""},
			{directory, "max.message.bytes=921600", ""},
			{inbox, "segment.bytes=100000", ""},
			{inbox, "message.timestamp.difference.max.ms=0", "message.timestamp.type=CreateTime"},
			{inbox, "message.timestamp.before.max.ms=1000", "message.timestamp.type=CreateTime"},
			{inbox, "message.timestamp.after.max.ms=1000", "message.timestamp.type=CreateTime"},
			{inbox, "retention.ms=1000", "cleanup.policy=delete"},
			{inbox, "retention.bytes=0", "cleanup.policy=delete"},
			{inbox, "retention.ms=1000", ""}, // whatever the cleanup policy is
			{inbox, "", "compression.type=uncompressed max.message.bytes=1000012 min.insync.replicas=4"},
			{inbox, "", "cleanup.policy=delete retention.ms=-1 retention.bytes=-1"},
			{inbox, "", "message.timestamp.type=LogAppendTime message.timestamp.after.max.ms=0"},
			{directory, "", "compression.type=lz4"},
			{directory, "", "cleanup.policy=compact retention.ms=1"},
		} {
			current.Store(row.wrong + " " + row.harmless)
			passTime(10 * time.Second)
			wantSetting(t, bus, row.lane, row.wrong)
			mustWork(t, bus.Ready(t.Context(), []federation.Lane{row.lane}))
		}
	})
}

// TestTooFewReplicas: an older broker rejects all records if min.insync.replicas exceeds the number of replicas.
func TestTooFewReplicas(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		mustWork(t, c.CreateTopic(third.Topic(), 1, map[string]string{"min.insync.replicas": "4"}))
		wantSetting(t, c.openBus(t, 3), third, "min.insync.replicas=4")
	}, kfake.MaxVersions(kversion.V3_6_0()))
}

// TestUnknownSettings: a user who may not read the settings has no problem until the broker rejects a record.
func TestUnknownSettings(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed, Count: -1})
		bus := c.openBus(t, 3)
		for e, setting := range map[*kerr.Error]string{
			kerr.MessageTooLarge: "max.message.bytes", kerr.InvalidRecord: "cleanup.policy",
			kerr.NotEnoughReplicas: "min.insync.replicas",
		} {
			wantSetting(t, bus, inbox, "")
			c.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Produce}, Err: e, Count: 1})
			mustWork(t, federationtest.Publish(t.Context(), bus, inbox, []byte("x")))
			wantSetting(t, bus, inbox, setting)
			passTime(time.Minute)
		}
		if got := bus.Unchecked([]federation.Lane{inbox}); !slices.Equal(got, []string{inbox.Topic()}) {
			t.Errorf("unchecked: %v", got)
		}
	})
}

// TestSeveralPartitions: some managed services require two partitions. The bus uses the first one.
func TestSeveralPartitions(t *testing.T) {
	t.Parallel()
	runCluster(t, func(t *testing.T, c *virtualCluster) {
		mustWork(t, c.CreateTopic(third.Topic(), 2, nil))
		bus := c.openBus(t, 3)
		wantSetting(t, bus, third, "")
		for range 4 {
			mustWork(t, bus.Publish(t.Context(), third, []byte("x")))
		}
		_, err := federationtest.Collect(t.Context(), bus, third, 0, 4)
		mustWork(t, err)
	})
}

// TestWatchOfSettings: a node reads the settings of 400 inboxes rarely, and still notices a change in its sample
// within seconds.
func TestWatchOfSettings(t *testing.T) {
	t.Parallel()
	runMetered(t, 400, func(t *testing.T, m *meteredBroker) {
		var current atomic.Value
		current.Store("compression.type=producer")
		asked, watch := reportSettings(m.Cluster, &current), kafkabus.NewWatch(m.bus.Look, m.inboxes)
		lookFor := func(d time.Duration) kafkabus.Troubles {
			for began := time.Now(); ; passTime(2 * time.Second) {
				troubles, err := watch.Look(t.Context())
				if mustWork(t, err); time.Since(began) >= d {
					return troubles
				}
			}
		}
		if troubles := lookFor(3 * time.Minute); len(troubles) > 0 || asked.Load() > 520 {
			t.Errorf("%d topics were asked for: %v", asked.Load(), troubles)
		}
		current.Store("compression.type=lz4")
		if troubles := lookFor(10 * time.Second); len(troubles) != 1 || troubles[0].Names[0] != m.inboxes[0].Topic() {
			t.Errorf("after the change: %v", troubles)
		}
		current.Store("compression.type=producer")
		if troubles := lookFor(10 * time.Second); len(troubles) > 0 {
			t.Errorf("after the repair: %v", troubles)
		}
	})
}
