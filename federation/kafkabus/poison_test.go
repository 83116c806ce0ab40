package kafkabus_test

// This file has batches that a hostile member could write to an inbox.

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"hash/crc32"
	"math"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gongji/federation"
	"gongji/federation/kafkabus"
)

func encodeRecord(r kmsg.Record) []byte {
	r.Length = int32(len(r.AppendTo(nil)) - 1)
	return r.AppendTo(nil)
}

// encodeBatch encodes a batch of one record, after change has modified it.
func encodeBatch(offset int64, r kmsg.Record, change func(*kmsg.RecordBatch)) []byte {
	b := kmsg.RecordBatch{
		FirstOffset: offset, PartitionLeaderEpoch: -1, Magic: 2, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
		NumRecords: 1, Records: encodeRecord(r),
	}
	if change != nil {
		change(&b)
	}
	out := b.AppendTo(nil)
	binary.BigEndian.PutUint32(out[8:], uint32(len(out)-12))
	binary.BigEndian.PutUint32(out[17:], crc32.Checksum(out[21:], crc32.MakeTable(crc32.Castagnoli)))
	return out
}

func compressBatch(b *kmsg.RecordBatch) {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.BestSpeed)
	_, _ = w.Write(b.Records)
	_ = w.Close()
	b.Records, b.Attributes = out.Bytes(), 1
}

// poisonedBatches returns batches at offset 0. Only those whose value is "x" may be delivered with a value.
func poisonedBatches() map[string][]byte {
	x, y := kmsg.Record{Value: []byte("x")}, kmsg.Record{Value: []byte("y")}
	large := func(n int) kmsg.Record { return kmsg.Record{Value: make([]byte, n)} }
	return map[string][]byte{
		"compressed":       encodeBatch(0, y, compressBatch),
		"compression bomb": encodeBatch(0, large(8<<20), compressBatch),
		"unknown codec":    encodeBatch(0, y, func(b *kmsg.RecordBatch) { b.Attributes = 7 }),
		"control":          encodeBatch(0, y, func(b *kmsg.RecordBatch) { b.Attributes = 0x30 }),
		"transactional":    encodeBatch(0, x, func(b *kmsg.RecordBatch) { b.Attributes = 0x10 }),
		"no records":       encodeBatch(0, y, func(b *kmsg.RecordBatch) { b.NumRecords, b.Records = 0, nil }),
		"wrong count":      encodeBatch(0, y, func(b *kmsg.RecordBatch) { b.NumRecords = math.MaxInt32 }),
		"truncated record": encodeBatch(0, y, func(b *kmsg.RecordBatch) { b.Records = b.Records[:4] }),
		"old format":       encodeBatch(0, y, func(b *kmsg.RecordBatch) { b.Magic = 1 }),
		"offset ahead":     encodeBatch(0, kmsg.Record{Value: y.Value, OffsetDelta: 1 << 30}, nil),
		"offset behind":    encodeBatch(0, kmsg.Record{Value: y.Value, OffsetDelta: -5}, nil),
		"null value":       encodeBatch(0, kmsg.Record{}, nil),
		"large record":     encodeBatch(0, large(federation.RecordMax+1), nil),
		"large batch":      encodeBatch(0, large(7<<20), nil),
		"timestamp": encodeBatch(0, x, func(b *kmsg.RecordBatch) {
			b.FirstTimestamp, b.MaxTimestamp = math.MaxInt64, math.MaxInt64
		}),
	}
}

// serveBatches makes the broker respond to each fetch with the batch of that offset.
func serveBatches(c *kfake.Cluster, batches *[][]byte) {
	c.ControlKey(int16(kmsg.Fetch), func(r kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		request := r.(*kmsg.FetchRequest)
		partition := kmsg.NewFetchResponseTopicPartition()
		partition.HighWatermark = int64(len(*batches))
		partition.RecordBatches = slices.Concat((*batches)[request.Topics[0].Partitions[0].FetchOffset:]...)
		response := request.ResponseKind().(*kmsg.FetchResponse)
		response.Topics = []kmsg.FetchResponseTopic{{
			Topic: request.Topics[0].Topic, Partitions: []kmsg.FetchResponseTopicPartition{partition},
		}}
		return response, nil, true
	})
}

// TestPoisonedInbox: the reader passes each poisoned batch in one fetch, and delivers the record behind it. A
// pair's lane still delivers compressed records, because a broker may be configured to compress them.
func TestPoisonedInbox(t *testing.T) {
	t.Parallel()
	runVirtual(t, 1, func(t *testing.T, c *kfake.Cluster, bus *kafkabus.Bus) {
		if err := bus.Ready(t.Context(), []federation.Lane{inbox, {}}); err != nil {
			t.Fatal(err)
		}
		var batches [][]byte
		serveBatches(c, &batches)
		for name, poison := range poisonedBatches() {
			batches = [][]byte{poison, encodeBatch(1, kmsg.Record{Value: []byte("honest")}, nil)}
			for _, l := range []federation.Lane{inbox, {}} {
				if l != inbox && name != "compressed" { // Only the authority writes to the directory topic.
					continue
				}
				records, next, err := bus.Fetch(t.Context(), l, 0)
				if err == nil && next == 1 {
					var more []federation.Record
					more, next, err = bus.Fetch(t.Context(), l, next)
					records = append(records, more...)
				}
				if err != nil || next != 2 || len(records) != 2 || string(records[1].Value) != "honest" {
					t.Fatalf("%s in %s: %d records, next %d, %v", name, l.Topic(), len(records), next, err)
				}
				want := map[string]string{"transactional": "x", "timestamp": "x"}[name]
				if name == "compressed" && l != inbox {
					want = "y"
				}
				if got := records[0].Value; string(got) != want {
					t.Errorf("%s in %s: got %d bytes, want %q", name, l.Topic(), len(got), want)
				}
			}
		}
	})
}
