package kafkabus_test

import (
	"errors"
	"math"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/federation"
	"gongji/federation/kafkabus"
)

// TestMakeWaitsForEveryBroker: the controller confirms ACLs before the brokers have them, so the next command of the
// setup guide would sometimes be rejected.
func TestMakeWaitsForEveryBroker(t *testing.T) {
	runVirtual(t, 2, func(t *testing.T, c *kfake.Cluster, bus *kafkabus.Bus) {
		var outdated atomic.Int64 // how many more responses of the last broker lack the ACLs
		c.ControlKey(int16(kmsg.DescribeACLs), func(r kmsg.Request) (kmsg.Response, error, bool) {
			c.KeepControl()
			return r.ResponseKind(), nil, c.CurrentNode() == 1 && outdated.Add(-1) >= 0
		})
		needs := kafkabus.NeedsOf(lane.From, "User:gongji", 1)

		outdated.Store(3)
		if err := bus.Make(t.Context(), needs); err != nil || outdated.Load() >= 0 {
			t.Errorf("Make returned with %d outdated responses left: %v", outdated.Load(), err)
		}
		outdated.Store(math.MaxInt64)
		err := bus.Make(t.Context(), needs)
		if !errors.Is(err, federation.ErrBus) || !strings.Contains(err.Error(), c.ListenAddrs()[1]) {
			t.Errorf("the error does not name the broker that lacks the ACLs: %v", err)
		}
	})
}
