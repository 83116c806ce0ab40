package wire_test

import (
	"encoding/hex"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
)

// TestFixedBytes: ascending fields, no defaults, a negative number in ten bytes, an unknown field last.
func TestFixedBytes(t *testing.T) {
	t.Parallel()
	answer := &wirepb.HoldAnswer{Unsecured: true, Amount: -1, HoldId: "h"}
	answer.ProtoReflect().SetUnknown([]byte{0x78, 0x05})
	got := hex.EncodeToString(wire.Encode(&wirepb.Body{Kind: &wirepb.Body_HoldAnswer{HoldAnswer: answer}}))
	if want := "0801" + "5a12" + "0a0168" + "10ffffffffffffffffff01" + "3801" + "7805"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// TestAllFieldsEncode fails for a field in wire.proto whose type has no encoding.
func TestAllFieldsEncode(t *testing.T) {
	t.Parallel()
	kinds := (&wirepb.Body{}).ProtoReflect().Descriptor().Fields()
	for i := range kinds.Len() {
		var body, read wirepb.Body
		fillField(body.ProtoReflect(), kinds.Get(i))
		if err := proto.Unmarshal(wire.Encode(&body), &read); err != nil || !proto.Equal(&body, &read) {
			t.Errorf("%v reads as %v: %v", &body, &read, err)
		}
	}
}

func fillField(m protoreflect.Message, f protoreflect.FieldDescriptor) {
	if !f.IsList() {
		m.Set(f, fillValue(f, m.NewField(f)))
		return
	}
	list := m.Mutable(f).List()
	list.Append(fillValue(f, list.NewElement()))
	list.Append(list.NewElement())
}

func fillValue(f protoreflect.FieldDescriptor, v protoreflect.Value) protoreflect.Value {
	if f.Message() == nil {
		return protoreflect.ValueOf(map[string]any{
			"string": "张", "bytes": []byte{0}, "bool": true, "int32": int32(-3), "int64": int64(-1 << 40),
			"uint32": uint32(1 << 31), "uint64": uint64(1 << 63),
		}[f.Kind().String()])
	}
	for i := range f.Message().Fields().Len() {
		fillField(v.Message(), f.Message().Fields().Get(i))
	}
	return v
}
