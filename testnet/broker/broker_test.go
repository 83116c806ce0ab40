package broker_test

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/segmentio/kafka-go"
	"go.uber.org/goleak"

	"gongji/internal/freeport"
	"gongji/testnet/broker"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// startBroker runs a broker until stop is called.
func startBroker(t *testing.T, dir, addr string) func() {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	b := broker.New(broker.Config{Dir: dir, Addr: addr, Topics: []string{"gongji.110000.310000"}})
	done := make(chan error, 1)
	go func() { done <- b.Run(ctx) }()
	select {
	case <-b.Ready():
	case err := <-done:
		t.Fatal(err)
	}
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// TestKeepsTopicsOverRestarts: a federation that is started again finds its messages.
func TestKeepsTopicsOverRestarts(t *testing.T) {
	dir, addr := t.TempDir(), freeport.Addr(t)
	stop := startBroker(t, dir, addr)
	topics := []string{"gongji.110000.310000", "gongji.310000.110000"}
	if err := broker.CreateTopics(t.Context(), addr, topics); err != nil {
		t.Fatal(err)
	}
	transport := &kafka.Transport{}
	client := &kafka.Client{Addr: kafka.TCP(addr), Transport: transport, Timeout: 10 * time.Second}
	produced, err := client.Produce(t.Context(), &kafka.ProduceRequest{
		Topic: "gongji.310000.110000", RequiredAcks: kafka.RequireAll,
		Records: kafka.NewRecordReader(kafka.Record{Value: kafka.NewBytes([]byte("x"))}),
	})
	if err != nil || produced.Error != nil {
		t.Fatal(err, produced)
	}
	transport.CloseIdleConnections()
	stop()

	stop = startBroker(t, dir, addr)
	defer stop()
	defer transport.CloseIdleConnections()
	offsets, err := client.ListOffsets(t.Context(), &kafka.ListOffsetsRequest{
		Topics: map[string][]kafka.OffsetRequest{"gongji.310000.110000": {kafka.LastOffsetOf(0)}},
	})
	if err != nil {
		t.Fatal(err)
	}
	if last := offsets.Topics["gongji.310000.110000"][0].LastOffset; last != 1 {
		t.Errorf("the topic ends at %d after the restart, want 1", last)
	}
}

func TestCreateTopicsTellsAnUnreachableBroker(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	if err := broker.CreateTopics(ctx, freeport.Addr(t), []string{"x"}); err == nil {
		t.Error("a broker that is not there made topics")
	}
}

// TestHTTPIsTurnedAway: the broker does not wait for the gigabyte that "GET " announces.
func TestHTTPIsTurnedAway(t *testing.T) {
	addr := freeport.Addr(t)
	b := broker.New(broker.Config{Dir: t.TempDir(), Addr: addr})
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { _ = b.Run(t.Context()) })
	<-b.Ready()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	_, err = io.WriteString(conn, "GET ")
	if err = errors.Join(err, conn.SetReadDeadline(time.Now().Add(time.Minute))); err != nil {
		t.Fatal(err)
	}
	if _, err = conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("the connection is not closed: %v", err)
	}
}
