//go:build integration

package kafkabus_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/segmentio/kafka-go"
	"github.com/segmentio/kafka-go/protocol"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/federation"
	"gongji/federation/federationtest"
	"gongji/federation/federationtest/realkafka"
	"gongji/federation/kafkabus"
)

// runScript runs calls of Kafka's own tools.
func (s *aclBroker) runScript(ctx context.Context, t *testing.T, script string) {
	t.Helper()
	if err := s.WriteTools(s.dir); err != nil {
		t.Fatal(err)
	}
	shell := exec.CommandContext(ctx, "sh", "-ec", script)
	shell.Env = append(os.Environ(), "PATH="+s.dir+":"+os.Getenv("PATH"),
		"ADMIN="+filepath.Join(s.dir, "admin.properties"))
	if out, err := shell.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
}

// checkInboxes creates the inboxes of both regions, one with Make and one with the printed script. Each can write to
// the other's inbox, and can read only its own.
func (s *aclBroker) checkInboxes(ctx context.Context, t *testing.T, admin, one, two *kafkabus.Bus) {
	t.Helper()
	first, second := federation.Inbox(lane.From), federation.Inbox(lane.To)
	inboxes := []federation.Lane{first, second}
	for range 2 { // once more is no error
		if err := admin.Make(ctx, kafkabus.NeedsOf(second.To, "User:"+string(second.To), 1)); err != nil {
			t.Fatal(err)
		}
	}
	printed := kafkabus.NeedsOf(first.To, "User:"+string(first.To), 1)
	printed.Topics = printed.Topics[1:] // the directory topic exists, and each call of a tool takes seconds
	s.runScript(ctx, t, printed.Script([]string{s.Addr()}))
	for bus, theirs := range map[*kafkabus.Bus]federation.Lane{one: second, two: first} {
		if err := federationtest.Ready(t, bus, inboxes...); err != nil { //nolint:contextcheck // it uses t.Context
			t.Fatal(err)
		}
		if err := federationtest.Publish(ctx, bus, theirs, []byte("x")); err != nil {
			t.Fatal(err)
		}
		reader := map[federation.Lane]*kafkabus.Bus{first: one, second: two}[theirs]
		if _, err := federationtest.Collect(ctx, reader, theirs, 0, 1); err != nil {
			t.Fatal(err)
		}
		if _, _, err := bus.Fetch(ctx, theirs, 0); kindOfTrouble(err) != kafkabus.TroubleRight {
			t.Errorf("another member read %s: %v", theirs.Topic(), err)
		}
		if err := bus.Post(ctx, "key", []byte("x")); kindOfTrouble(err) != kafkabus.TroubleRight {
			t.Errorf("a member wrote to the directory topic: %v", err)
		}
	}
	quotas, err := s.newClient(t, realkafka.Admin).DescribeClientQuotas(ctx, &kafka.DescribeClientQuotasRequest{})
	if err != nil {
		t.Fatal(err)
	}
	limited := 0
	for _, entry := range quotas.Entries {
		for _, v := range entry.Values {
			if v.Key == "producer_byte_rate" && v.Value == kafkabus.DefaultQuota {
				limited++
			}
		}
	}
	if limited != 2 {
		t.Errorf("quotas: %+v", quotas)
	}
}

// checkPoison writes malformed batches as a member. The reader passes those that the broker accepts.
func (s *aclBroker) checkPoison(ctx context.Context, t *testing.T, from, to *kafkabus.Bus) {
	t.Helper()
	client := s.newClient(t, string(lane.From))
	write := func(l federation.Lane, batch []byte) (int64, error) {
		set := append(binary.BigEndian.AppendUint32(nil, uint32(len(batch))), batch...)
		res, err := client.RawProduce(ctx, &kafka.RawProduceRequest{
			Topic: l.Topic(), RequiredAcks: kafka.RequireAll, RawRecords: protocol.RawRecordSet{Reader: bytes.NewReader(set)},
		})
		if err != nil {
			return 0, err
		}
		return res.BaseOffset, res.Error
	}
	// With compression.type=uncompressed, the broker would store a thousand times the bytes that its quota has counted.
	at, err := write(inbox, encodeBatch(0, kmsg.Record{Value: make([]byte, 800<<10)}, compressBatch))
	if err != nil {
		t.Fatal(err)
	}
	if got, err := federationtest.Collect(ctx, to, inbox, at, 1); err != nil || len(got[0].Value) != 0 {
		t.Fatalf("a compressed batch: %d records, %v", len(got), err)
	}
	for name, batch := range poisonedBatches() {
		if len(batch) > 1<<20 { // the quota would delay the rest of the test
			continue
		}
		offset, err := write(inbox, batch)
		t.Logf("%s: the broker's error is %v", name, err)
		if err != nil {
			continue
		}
		if err = federationtest.Publish(ctx, from, inbox, []byte("honest")); err != nil {
			t.Fatal(err)
		}
		got, err := federationtest.Collect(ctx, to, inbox, offset, 2)
		if err != nil || len(got[0].Value) > 1 || string(got[1].Value) != "honest" {
			t.Errorf("%s: %d records, %v", name, len(got), err)
		}
	}
}
