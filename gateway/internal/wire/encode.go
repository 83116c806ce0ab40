package wire

// This file writes bodies. Apply stores and hashes them, so every version of the program must write the same bytes, and
// protobuf's library promises that only within one build. The form is protobuf's, with all choices made here: fields by
// ascending number, none that has its default, shortest integers, and behind them unknown fields as they came.

import (
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/reflect/protoreflect"

	"gongji/gateway/internal/wire/wirepb"
)

// The lowest bits of a field's tag say what follows it.
const (
	tagBits    = 3
	tagInteger = 0
	tagLength  = 2
)

// bodySize is enough for most bodies.
const bodySize = 256

// Encode writes a body. It never fails on a body of this package.
func Encode(b *wirepb.Body) []byte {
	b.Version = Version
	return appendMessage(make([]byte, 0, bodySize), b.ProtoReflect())
}

type field struct {
	kind  protoreflect.FieldDescriptor
	value protoreflect.Value
}

func appendMessage(out []byte, m protoreflect.Message) []byte {
	fields := make([]field, 0, 8)
	for kind, value := range m.Range {
		fields = append(fields, field{kind, value})
	}
	slices.SortFunc(fields, func(a, b field) int { return int(a.kind.Number() - b.kind.Number()) })
	for _, f := range fields {
		if !f.kind.IsList() {
			out = appendValue(out, f.kind, f.value)
			continue
		}
		for i := range f.value.List().Len() {
			out = appendValue(out, f.kind, f.value.List().Get(i))
		}
	}
	return append(out, m.GetUnknown()...)
}

func appendValue(out []byte, f protoreflect.FieldDescriptor, v protoreflect.Value) []byte {
	tag := uint64(f.Number()) << tagBits
	var integer uint64
	switch f.Kind() { //nolint:exhaustive // TestAllFieldsEncode tells when wire.proto needs another
	case protoreflect.StringKind:
		return appendText(out, tag, v.String())
	case protoreflect.BytesKind:
		return appendText(out, tag, v.Bytes())
	case protoreflect.MessageKind:
		return appendText(out, tag, appendMessage(make([]byte, 0, bodySize), v.Message()))
	case protoreflect.Int32Kind, protoreflect.Int64Kind:
		integer = uint64(v.Int())
	case protoreflect.Uint32Kind, protoreflect.Uint64Kind:
		integer = v.Uint()
	case protoreflect.BoolKind:
		if v.Bool() {
			integer = 1
		}
	default:
		panic("wire: internal error: no encoding for " + string(f.FullName()))
	}
	return binary.AppendUvarint(binary.AppendUvarint(out, tag|tagInteger), integer)
}

func appendText[T string | []byte](out []byte, tag uint64, text T) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(out, tag|tagLength), uint64(len(text))), text...)
}
