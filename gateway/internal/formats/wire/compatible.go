package wire

// This file keeps fields that an earlier release does not know from changing a body that it understands. Otherwise a
// peer could craft one that old and new nodes of a region apply differently.

import (
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"gongji/gateway/internal/formats/wire/wirepb"
)

// The lowest numbers of the kinds and fields that were added to existing messages after a release.
const (
	firstAfter02 protowire.Number = 60
	firstAfter03 protowire.Number = 120
)

// isNew reports whether a field of a message was added after the release that first belongs to.
func isNew(message protoreflect.MessageDescriptor, number, first protowire.Number) bool {
	switch name := message.Name(); {
	case name == "Body" && (number == 28 || number == 29), name == "LookUp" && number == 10,
		name == "Ticket" && (number == 8 || number == 9):
		return first == firstAfter02 // the kinds and fields for premiums
	case first == firstAfter03 && message.Fields().ByNumber(number) == nil:
		return false // This version and release 0.3.0 keep or reject an unknown field alike.
	default:
		return number >= first
	}
}

// unmarshalBody ignores the new fields if they would replace the body's kind or make it invalid.
func unmarshalBody(data []byte) (*wirepb.Body, error) {
	old := new(wirepb.Body)
	body := old.ProtoReflect().Descriptor()
	known := removeNew(body, data, firstAfter02, true)
	if err := proto.Unmarshal(known, old); err != nil || len(known) == len(data) {
		return old, err
	}
	if old.GetKind() != nil {
		data = removeNew(body, data, firstAfter02, false)
	}
	if b := new(wirepb.Body); proto.Unmarshal(data, b) == nil {
		return b, nil
	}
	if b := new(wirepb.Body); proto.Unmarshal(removeNew(body, data, firstAfter03, true), b) == nil {
		return b, nil
	}
	return old, nil
}

// removeNew returns an encoded message without its new fields. If deep is set, it also removes them from the nested
// messages. Malformed bytes are kept for the decoder to reject.
func removeNew(message protoreflect.MessageDescriptor, data []byte, first protowire.Number, deep bool) []byte {
	out := make([]byte, 0, len(data))
	for len(data) > 0 {
		number, form, n := protowire.ConsumeField(data)
		if n < 0 {
			break
		}
		switch field := message.Fields().ByNumber(number); {
		case isNew(message, number, first):
		case deep && form == protowire.BytesType && field != nil && field.Message() != nil:
			_, _, tag := protowire.ConsumeTag(data)
			nested, _ := protowire.ConsumeBytes(data[tag:])
			out = protowire.AppendBytes(append(out, data[:tag]...), removeNew(field.Message(), nested, first, true))
		default:
			out = append(out, data[:n]...)
		}
		data = data[n:]
	}
	return append(out, data...)
}
