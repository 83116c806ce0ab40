package hostile

// This file reads and writes lanes, and changes single parts of a parcel.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/segmentio/kafka-go"

	"gongji/federation"
)

// fetchWait is how long a read waits for a new record.
const fetchWait = 200 * time.Millisecond

// fetchBytes bounds one read; at least one record is returned.
const fetchBytes = 16 << 20

// Lanes is a Kafka client without any key: it reads and writes bytes. Safe for concurrent use.
type Lanes struct {
	client    *kafka.Client
	transport *kafka.Transport
}

// NewLanes makes a client of those brokers. It opens no connection yet.
func NewLanes(brokers ...string) *Lanes {
	transport := &kafka.Transport{}
	return &Lanes{&kafka.Client{Addr: kafka.TCP(brokers...), Transport: transport}, transport}
}

// Close closes idle connections.
func (p *Lanes) Close() { p.transport.CloseIdleConnections() }

// Put appends records to a lane, all in one request, and returns the offset of the first.
func (p *Lanes) Put(ctx context.Context, lane federation.Lane, values ...[]byte) (int64, error) {
	records := make([]kafka.Record, len(values))
	for i, v := range values {
		records[i].Value = kafka.NewBytes(v)
	}
	answer, err := p.client.Produce(ctx, &kafka.ProduceRequest{
		Topic: lane.Topic(), Partition: 0, RequiredAcks: kafka.RequireAll, Records: kafka.NewRecordReader(records...),
	})
	if err == nil {
		err = answer.Error
	}
	if err != nil {
		return 0, fmt.Errorf("hostile: writing to %s: %w", lane.Topic(), err)
	}
	return answer.BaseOffset, nil
}

// Fetch returns the records from offset on, and the next offset; none if nothing comes within fetchWait.
func (p *Lanes) Fetch(ctx context.Context, lane federation.Lane, offset int64) ([]federation.Record, int64, error) {
	answer, err := p.client.Fetch(ctx, &kafka.FetchRequest{
		Topic: lane.Topic(), Partition: 0, Offset: offset, MinBytes: 1, MaxBytes: fetchBytes, MaxWait: fetchWait,
	})
	if err == nil {
		err = answer.Error
	}
	if err != nil {
		return nil, offset, fmt.Errorf("hostile: reading %s: %w", lane.Topic(), err)
	}
	var out []federation.Record
	for {
		r, err := answer.Records.ReadRecord()
		if errors.Is(err, io.EOF) {
			return out, offset, nil
		}
		if err != nil {
			return nil, offset, fmt.Errorf("hostile: reading %s: %w", lane.Topic(), err)
		}
		value, err := kafka.ReadAll(r.Value)
		if err != nil {
			return nil, offset, fmt.Errorf("hostile: reading %s: %w", lane.Topic(), err)
		}
		if r.Offset >= offset {
			out = append(out, federation.Record{Offset: r.Offset, Value: value})
			offset = r.Offset + 1
		}
	}
}

// ReadAll returns all records on a lane.
func (p *Lanes) ReadAll(ctx context.Context, lane federation.Lane) ([]federation.Record, error) {
	var out []federation.Record
	for offset := int64(0); ; {
		some, next, err := p.Fetch(ctx, lane, offset)
		if err != nil || len(some) == 0 {
			return out, err
		}
		out, offset = append(out, some...), next
	}
}

// ParcelParts are the positions of a parcel's parts in its record: u32 ‖ header, u16 ‖ signature, u16 ‖ wrapped key,
// u32 ‖ sealed content. Each length comes before its part.
type ParcelParts struct {
	Header, Signature, Wrapped, Sealed int // where each begins
	End                                int
}

// FindParts finds the parts of a valid record.
func FindParts(record []byte) ParcelParts {
	var p ParcelParts
	p.Header = 4
	p.Signature = p.Header + int(binary.BigEndian.Uint32(record)) + 2
	p.Wrapped = p.Signature + int(binary.BigEndian.Uint16(record[p.Signature-2:])) + 2
	p.Sealed = p.Wrapped + int(binary.BigEndian.Uint16(record[p.Wrapped-2:])) + 4
	p.End = len(record)
	return p
}

// Positions in a header: u16 version, 6 bytes from, 6 bytes to, u64 epoch, 16 bytes parcel id, u64 time, u8 ‖ signing
// key's id.
const (
	HeaderVersion = 0
	HeaderFrom    = 3
	HeaderTo      = 9
	HeaderParcel  = 23
	HeaderKey     = 48
)

// FlipBit returns a record with one bit changed.
func FlipBit(record []byte, at int) []byte {
	out := bytes.Clone(record)
	out[at] ^= 1
	return out
}

// ReplaceBytes returns a record with some bytes replaced.
func ReplaceBytes(record []byte, at int, by string) []byte {
	out := bytes.Clone(record)
	copy(out[at:], by)
	return out
}
