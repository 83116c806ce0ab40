package wire

// This file keeps fields that release 0.2.0 does not know from changing a body that it understands. Otherwise a peer
// could craft one that old and new nodes of a region apply differently.

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"gongji/gateway/internal/formats/wire/wirepb"
)

// fieldSet names fields by number. An entry with a set of its own names fields inside that message.
type fieldSet map[protowire.Number]fieldSet

// newFields were added after release 0.2.0: the two premium kinds, and the premium fields of LookUp and Ticket.
var newFields = fieldSet{28: nil, 29: nil, 40: {10: nil}, 41: {8: nil, 9: nil}} //nolint:exhaustive,gochecknoglobals // a table of field numbers

// unmarshalBody ignores the new fields if they would replace the body's kind or make it invalid.
func unmarshalBody(data []byte) (*wirepb.Body, error) {
	old, known := new(wirepb.Body), newFields.removeFrom(data)
	if err := proto.Unmarshal(known, old); err != nil || len(known) == len(data) {
		return old, err
	}
	b := new(wirepb.Body)
	if proto.Unmarshal(data, b) == nil && (old.GetKind() == nil ||
		old.GetLookUp() != nil && b.GetLookUp() != nil || old.GetTicket() != nil && b.GetTicket() != nil) {
		return b, nil
	}
	return old, nil
}

// removeFrom returns an encoded message without the set's fields. Malformed bytes are kept for the decoder to reject.
func (s fieldSet) removeFrom(data []byte) []byte {
	out := make([]byte, 0, len(data))
	for len(data) > 0 {
		number, form, n := protowire.ConsumeField(data)
		if n < 0 {
			break
		}
		switch inner, listed := s[number]; {
		case listed && inner == nil:
		case listed && form == protowire.BytesType:
			_, _, tag := protowire.ConsumeTag(data)
			message, _ := protowire.ConsumeBytes(data[tag:])
			out = protowire.AppendBytes(append(out, data[:tag]...), inner.removeFrom(message))
		default:
			out = append(out, data[:n]...)
		}
		data = data[n:]
	}
	return append(out, data...)
}
