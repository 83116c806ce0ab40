package wire

// This file marks a refund that goes to the successor of a payer's home. Like the tag, the marks are not fields of the
// generated message, so that nodes of release 0.3.0 store the same bytes.

import (
	"google.golang.org/protobuf/encoding/protowire"

	"gongji/gateway/internal/formats/wire/wirepb"
)

const (
	refundHomeNumber  protowire.Number = 121
	refundDoubtNumber protowire.Number = 122
)

// SetRefundHome names the region that has left. inDoubt says that another region may already have executed the refund.
// It must be called after SetRefundTag.
func SetRefundHome(m *wirepb.Refund, home string, inDoubt bool) {
	data := protowire.AppendTag(m.ProtoReflect().GetUnknown(), refundHomeNumber, protowire.BytesType)
	if data = protowire.AppendString(data, home); inDoubt {
		data = protowire.AppendVarint(protowire.AppendTag(data, refundDoubtNumber, protowire.VarintType), 1)
	}
	m.ProtoReflect().SetUnknown(data)
}

// ReadRefundHome returns what SetRefundHome has added. The region is empty for an ordinary refund.
func ReadRefundHome(m *wirepb.Refund) (string, bool) {
	home, inDoubt := "", false
	for data := m.ProtoReflect().GetUnknown(); len(data) > 0; {
		number, form, n := protowire.ConsumeField(data)
		if n < 0 {
			break
		}
		if number == refundHomeNumber && form == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(data)
			home, _ = protowire.ConsumeString(data[tag:])
		}
		data, inDoubt = data[n:], inDoubt || number == refundDoubtNumber
	}
	return home, inDoubt
}
