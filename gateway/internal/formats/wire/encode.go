package wire

// This file writes bodies. Apply stores and hashes them, so every version of the program must write the same bytes, and
// protobuf's library promises that only within one build. The form is protobuf's, with all choices made here: fields by
// ascending number, none that has its default, shortest integers, and behind them unknown fields as they came.

import (
	"encoding/binary"
	"slices"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"

	"gongji/gateway/internal/formats/wire/wirepb"
)

// The lowest bits of a field's tag say what follows it.
const (
	tagBits    = 3
	tagInteger = 0
	tagLength  = 2
)

//nolint:gochecknoglobals // it keeps nothing from one use to the next
var scratches = sync.Pool{New: func() any { return new([]byte) }}

// Encode writes a body. It never fails on a body of this package.
func Encode(b *wirepb.Body) []byte {
	scratch, _ := scratches.Get().(*[]byte)
	defer scratches.Put(scratch)
	b.Version = Version
	if short := findFrequent(b); short.number != 0 {
		*scratch = short.appendBody((*scratch)[:0])
	} else {
		*scratch = appendAnyBody((*scratch)[:0], b)
	}
	return slices.Concat(*scratch, b.ProtoReflect().GetUnknown())
}

// appendAnyBody writes a body without its own unknown fields.
func appendAnyBody(out []byte, b *wirepb.Body) []byte {
	m := b.ProtoReflect()
	out = appendField(out, m, m.Descriptor().Fields().Get(0))
	if kind := m.WhichOneof(m.Descriptor().Oneofs().Get(0)); kind != nil {
		out = appendValue(out, kind, m.Get(kind))
	}
	return out
}

// appendMessage writes a message behind its length. TestFieldsAscend keeps wire.proto in the order of the numbers.
func appendMessage(out []byte, m protoreflect.Message) []byte {
	at, fields := len(out), m.Descriptor().Fields()
	for i := range fields.Len() {
		out = appendField(out, m, fields.Get(i))
	}
	return insertLength(append(out, m.GetUnknown()...), at)
}

// insertLength puts the length of what stands from an offset on in front of it.
func insertLength(out []byte, at int) []byte {
	var length [binary.MaxVarintLen64]byte
	return slices.Insert(out, at, binary.AppendUvarint(length[:0], uint64(len(out)-at))...)
}

func appendField(out []byte, m protoreflect.Message, f protoreflect.FieldDescriptor) []byte {
	if !m.Has(f) {
		return out
	}
	if !f.IsList() {
		return appendValue(out, f, m.Get(f))
	}
	list := m.Get(f).List()
	for i := range list.Len() {
		out = appendValue(out, f, list.Get(i))
	}
	return out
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
		return appendMessage(binary.AppendUvarint(out, tag|tagLength), v.Message())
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
	return appendInteger(out, tag, integer)
}

func appendInteger(out []byte, tag, integer uint64) []byte {
	return binary.AppendUvarint(binary.AppendUvarint(out, tag|tagInteger), integer)
}

func appendText[T string | []byte](out []byte, tag uint64, text T) []byte {
	return append(binary.AppendUvarint(binary.AppendUvarint(out, tag|tagLength), uint64(len(text))), text...)
}
