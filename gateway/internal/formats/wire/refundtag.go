package wire

// This file writes and reads the tag of a refund's request: a keyed digest that only its sender reads, after a restore.
//
// The tag is not a field of the generated message. A receiver encodes a refund again when it has to wait for an
// archive, and must then store the same bytes as a node of release 0.3.0, to which the tag is unknown.

import (
	"google.golang.org/protobuf/encoding/protowire"

	"gongji/gateway/internal/formats/wire/wirepb"
)

const refundTagNumber protowire.Number = 120

// SetRefundTag adds a tag to a new refund. An empty tag adds nothing.
func SetRefundTag(m *wirepb.Refund, tag string) {
	if tag != "" {
		m.ProtoReflect().SetUnknown(protowire.AppendString(protowire.AppendTag(nil, refundTagNumber, protowire.BytesType),
			tag))
	}
}

// ReadRefundTag returns the tag that SetRefundTag has added, or "".
func ReadRefundTag(m *wirepb.Refund) string {
	data := m.ProtoReflect().GetUnknown()
	if number, form, n := protowire.ConsumeTag(data); number == refundTagNumber && form == protowire.BytesType {
		tag, _ := protowire.ConsumeString(data[n:])
		return tag
	}
	return ""
}
