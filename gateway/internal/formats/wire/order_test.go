package wire_test

import (
	"testing"

	"gongji/gateway/internal/formats/wire/wirepb"
)

// TestFieldsAscend: Encode writes fields as wire.proto lists them, and of a body its version and its kind.
func TestFieldsAscend(t *testing.T) {
	body := new(wirepb.Body).ProtoReflect().Descriptor()
	if body.Fields().Get(0).Number() != 1 || body.Fields().Len() != 1+body.Oneofs().Get(0).Fields().Len() {
		t.Error("a body has other fields than its version and its kind")
	}
	messages := body.ParentFile().Messages()
	for i := range messages.Len() {
		fields := messages.Get(i).Fields()
		for k := 1; k < fields.Len() && messages.Get(i) != body; k++ {
			if fields.Get(k).Number() < fields.Get(k-1).Number() {
				t.Errorf("%s stands behind a higher number", fields.Get(k).FullName())
			}
		}
	}
}
