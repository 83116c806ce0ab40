// Package wire encodes and decodes the messages between gateways, which are versioned protobuf messages (wire.proto).
// Decoding is strict. A body must have at most federation.BodyMax bytes, a known version, and exactly one kind.
package wire

import (
	"errors"
	"fmt"

	"gongji/federation"
	"gongji/gateway/internal/formats/wire/wirepb"
)

//go:generate protoc --go_out=../../../.. --go_opt=module=gongji wire.proto

// Version is the version of the bodies that this program writes.
const Version = 1

// ErrNotUnderstood: the bytes are no body, of a newer version, or of a kind that this program does not know.
var ErrNotUnderstood = errors.New("wire: cannot decode the message")

// Decode reads a body, or returns ErrNotUnderstood.
func Decode(data []byte) (*wirepb.Body, error) {
	if len(data) > federation.BodyMax {
		return nil, fmt.Errorf("%w: %d bytes", ErrNotUnderstood, len(data))
	}
	if b := decodeFrequent(data); b != nil {
		return b, nil
	}
	b, err := unmarshalBody(data)
	if err != nil {
		return nil, fmt.Errorf("%w: invalid protobuf", ErrNotUnderstood)
	}
	if b.GetVersion() != Version {
		return nil, fmt.Errorf("%w: unsupported version %d", ErrNotUnderstood, b.GetVersion())
	}
	if b.GetKind() == nil {
		return nil, fmt.Errorf("%w: unknown kind", ErrNotUnderstood)
	}
	return b, nil
}
