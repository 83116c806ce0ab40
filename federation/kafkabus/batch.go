package kafkabus

// This file decodes the response to a Fetch request. Any member can write to an inbox, and a broker does not validate
// every field of a batch. kafka-go's decoder trusts those fields, and decompresses without a limit.

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"time"

	"github.com/segmentio/kafka-go/protocol"
	"github.com/segmentio/kafka-go/protocol/fetch"

	"gongji/federation"
)

// batchMax limits one batch, before and after decompression. It is twice the topics' max.message.bytes.
const batchMax = 2 << 20

// The positions of the fields in a batch of format 2.
const (
	atLength     = 8
	atLengthEnd  = 12
	atMagic      = 16
	atChecksum   = 17
	atAttributes = 21
	atLastDelta  = 23
	atCount      = 57
	atRecords    = 61
)

var errMalformed = errors.New("kafkabus: the broker's response is malformed")

// fetchCall is a Fetch request for one partition, and its response with the batches still encoded.
type fetchCall struct {
	request  fetch.Request
	clientID string
	version  int16

	throttle  time.Duration
	code      int16
	answered  bool // the response contains the partition
	watermark int64
	batches   []byte // the last one may be incomplete
}

var _ protocol.RawExchanger = (*fetchCall)(nil)

// ApiKey is that of Fetch.
func (f *fetchCall) ApiKey() protocol.ApiKey { return protocol.Fetch } //nolint:revive // kafka-go's spelling

// Required takes the version that the connection has negotiated.
func (f *fetchCall) Required(versions map[protocol.ApiKey]int16) bool {
	f.version = min(versions[protocol.Fetch], 11) // later versions have another encoding
	return true
}

// RawExchange sends the request and reads the response.
func (f *fetchCall) RawExchange(rw io.ReadWriter) (protocol.Message, error) {
	if err := protocol.WriteRequest(rw, f.version, 1, f.clientID, &f.request); err != nil {
		return nil, fmt.Errorf("send the request: %w", err)
	}
	return f, f.readResponse(rw)
}

// readResponse discards what exceeds the requested size by more than one batch.
func (f *fetchCall) readResponse(r io.Reader) error {
	body, err := readFrame(r, int64(f.request.MaxBytes)+2*batchMax)
	if err != nil {
		return fmt.Errorf("read the response: %w", err)
	}
	return f.decode(&cursor{rest: body})
}

// readFrame reads one response, and returns at most limit bytes of it.
func readFrame(r io.Reader, limit int64) ([]byte, error) {
	var prefix [4]byte
	_, err := io.ReadFull(r, prefix[:])
	if err != nil {
		return nil, err //nolint:wrapcheck // the caller wraps it
	}
	size := int64(binary.BigEndian.Uint32(prefix[:]))
	body := make([]byte, min(size, limit))
	if _, err = io.ReadFull(r, body); err == nil {
		_, err = io.CopyN(io.Discard, r, size-int64(len(body)))
	}
	return body, err //nolint:wrapcheck // the caller wraps it
}

// decode reads a response of versions 4 to 11.
func (f *fetchCall) decode(c *cursor) error {
	if c.fixed(4) != 1 || f.version < 4 { // the correlation ID
		return errMalformed
	}
	f.throttle = time.Duration(c.fixed(4)) * time.Millisecond
	if f.version >= 7 {
		f.code = int16(c.fixed(2))
		c.take(4) // session
	}
	if c.fixed(4) == 1 { // topics
		c.take(c.fixed(2)) // name
		f.answered = c.fixed(4) == 1
	}
	if f.answered {
		c.take(4) // partition
		f.code, f.watermark = int16(c.fixed(2)), c.fixed(8)
		c.take(8) // last stable offset
		if f.version >= 5 {
			c.take(8) // log start offset
		}
		c.take(16 * max(0, c.fixed(4))) // aborted transactions
		if f.version >= 11 {
			c.take(4) // preferred replica
		}
		size := max(0, c.fixed(4))
		f.batches = c.take(min(size, int64(len(c.rest))))
	}
	if c.failed {
		return errMalformed
	}
	return nil
}

// readBatches returns the records from offset from on. A batch that cannot be used becomes one record without a value
// at the batch's last offset, so the reader always advances. The second result reports a compressed batch that was
// skipped because decompress is false.
func readBatches(data []byte, from int64, decompress bool) ([]federation.Record, bool) {
	var out []federation.Record
	skipped := false
	for budget := 2 * batchMax; len(data) > atMagic && budget > 0; {
		size := atLengthEnd + int64(binary.BigEndian.Uint32(data[atLength:]))
		if size <= atMagic || size > int64(len(data)) && (size <= batchMax || len(data) < atRecords) {
			break // the broker cut the response here
		}
		batch := data[:min(size, int64(len(data)))]
		data = data[len(batch):]
		last := int64(binary.BigEndian.Uint64(batch))
		var records []federation.Record
		if batch[atMagic] == 2 && len(batch) >= atRecords {
			last += max(0, int64(int32(binary.BigEndian.Uint32(batch[atLastDelta:]))))
			skipped = skipped || !decompress && attributesOf(batch).Compression() != 0
			payload, cost := payloadOf(batch, decompress)
			records, budget = readRecords(batch, payload, from, last), budget-cost
		}
		if len(records) == 0 && last >= from {
			records = []federation.Record{{Offset: last}}
		}
		out, from = append(out, records...), max(from, last+1)
	}
	return out, skipped
}

func attributesOf(batch []byte) protocol.Attributes {
	return protocol.Attributes(binary.BigEndian.Uint16(batch[atAttributes:]))
}

// payloadOf returns a batch's encoded records, or nil if it has none that can be used. It also returns the number of
// bytes that it has decompressed.
func payloadOf(batch []byte, decompress bool) ([]byte, int) {
	attributes := attributesOf(batch)
	if len(batch) > batchMax || attributes.Control() ||
		crc32.Checksum(batch[atAttributes:], crc32.MakeTable(crc32.Castagnoli)) !=
			binary.BigEndian.Uint32(batch[atChecksum:]) {
		return nil, 0
	}
	if attributes.Compression() == 0 {
		return batch[atRecords:], 0
	}
	codec := attributes.Compression().Codec()
	if codec == nil || !decompress {
		return nil, 0
	}
	reader := codec.NewReader(bytes.NewReader(batch[atRecords:]))
	defer func() { _ = reader.Close() }()
	payload, err := io.ReadAll(io.LimitReader(reader, batchMax+1))
	if err != nil || len(payload) > batchMax {
		return nil, len(payload)
	}
	return payload, len(payload)
}

// readRecords copies the records from offset from on. It returns none if a record is malformed, or if its offset is
// out of order or outside the batch. A value larger than RecordMax is returned as nil.
func readRecords(batch, payload []byte, from, last int64) []federation.Record {
	var out []federation.Record
	base := int64(binary.BigEndian.Uint64(batch))
	all, previous := cursor{rest: payload}, int64(-1)
	for range binary.BigEndian.Uint32(batch[atCount:]) {
		c := cursor{rest: all.take(all.varint())}
		c.take(1)  // attributes
		c.varint() // timestamp
		delta := c.varint()
		c.take(max(0, c.varint())) // key
		value := c.take(max(0, c.varint()))
		if c.failed || delta <= previous || delta > last-base {
			return nil
		}
		if previous = delta; len(value) == 0 || len(value) > federation.RecordMax {
			value = nil
		}
		if base+delta >= from {
			out = append(out, federation.Record{Offset: base + delta, Value: bytes.Clone(value)})
		}
	}
	return out
}

// cursor reads fields. After the end of its input it returns zero values and sets failed.
type cursor struct {
	rest   []byte
	failed bool
}

func (c *cursor) take(n int64) []byte {
	if n < 0 || n > int64(len(c.rest)) {
		c.rest, c.failed = nil, true
		return nil
	}
	field := c.rest[:n]
	c.rest = c.rest[n:]
	return field
}

// fixed reads a signed big-endian integer of size bytes.
func (c *cursor) fixed(size int64) int64 {
	var n int64
	for _, b := range c.take(size) {
		n = n<<8 | int64(b)
	}
	return n << (64 - 8*size) >> (64 - 8*size)
}

func (c *cursor) varint() int64 {
	n, size := binary.Varint(c.rest)
	if size <= 0 {
		c.rest, c.failed = nil, true
		return 0
	}
	c.rest = c.rest[size:]
	return n
}
