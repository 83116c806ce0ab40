package kafkacmd

import (
	"context"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"gongji/crypto/sm/emm"
	"gongji/federation"
	"gongji/federation/kafkabus"
	"gongji/federation/root"
	"gongji/gateway/trust"
)

// TestTopicIsReadAlthoughABrokerHangs: the broker that is asked first accepts connections, and never responds. That
// leaves too little of the first fetch's time for a connection to a distant, healthy broker.
func TestTopicIsReadAlthoughABrokerHangs(t *testing.T) {
	t.Parallel()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, federation.DirectoryTopic))
	if err != nil {
		t.Fatal(err)
	}
	defer cluster.Close()
	var first atomic.Value
	dial := func(ctx context.Context, network, address string) (net.Conn, error) {
		if first.CompareAndSwap(nil, address); first.Load() == address {
			silent, _ := net.Pipe()
			return silent, nil
		}
		<-time.After(fetchWait)
		return new(net.Dialer).DialContext(ctx, network, cluster.ListenAddrs()[0])
	}
	bus, err := openBus(kafkabus.Options{Brokers: []string{"127.0.0.1:1", "127.0.0.1:2"}, Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bus.Close() }()
	if _, err = root.Newest(t.Context(), bus, trust.SignatureChecker{Suite: emm.New()}, federation.Roots{}); err != nil {
		t.Error(err)
	}
}

func TestSilentPortHasItsOwnAdvice(t *testing.T) {
	t.Parallel()
	brokers := []string{"127.0.0.1:1"}
	bus, err := kafkabus.New(kafkabus.Options{
		Brokers: brokers, RequestTimeout: 10 * time.Millisecond,
		Dial: func(context.Context, string, string) (net.Conn, error) {
			silent, _ := net.Pipe()
			return silent, nil
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = bus.Close() }()
	for _, cause := range []error{bus.Make(t.Context(), kafkabus.Needs{}), context.DeadlineExceeded} {
		if err = Explain(cause, brokers); err == nil || !strings.Contains(err.Error(), "check the firewall") {
			t.Error(err)
		}
	}
}
