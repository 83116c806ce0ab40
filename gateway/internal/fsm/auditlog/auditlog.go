// Package auditlog defines the data of a region's audit log: its lines, the hash chain that links them, and the
// signed checkpoints of that chain. Package archive stores the files.
//
// The region's state machine numbers, timestamps and chains each line: digest = SM3(0x04 ‖ previous digest ‖ number ‖
// line). Changing, removing or moving a line breaks the chain from that line onward. An attacker who recomputes the
// whole chain cannot sign the checkpoints without the region's signing key. A line never identifies a person in
// plaintext. It contains at most a masked number.
package auditlog

import (
	"encoding/binary"
	"slices"
	"strings"
	"unicode/utf8"

	"gongji/gateway/internal/support/record"
)

// HashSize is the size of an SM3 digest in bytes.
const HashSize = 32

// Digest is an SM3 digest.
type Digest = [HashSize]byte

// Hash is SM3 of the concatenation of parts.
type Hash = func(parts ...[]byte) Digest

// Bounds of a line. What is longer is cut, at the end of a character; what is more is left out.
const (
	WordMax  = 64  // bytes of node, event, operator, result and the name of an attribute
	TextMax  = 256 // bytes of the object and the value of an attribute
	AttrsMax = 16
)

// chainTag stands in front of what a link of the chain is the digest of; 0x00 to 0x03 are the federation's.
const chainTag = 4

// Results of what a line tells.
const (
	ResultDone     = "done"
	ResultRefused  = "refused"
	ResultIntended = "intended" // written before an act outside of the log; the outcome has a line of its own
)

// Truncate is the line within the bounds: what an outsider sends may stand in it.
func (l *Line) Truncate() Line {
	out := *l
	for _, s := range []*string{&out.Node, &out.Event, &out.Operator, &out.Result} {
		*s = truncateText(*s, WordMax)
	}
	out.Object = truncateText(out.Object, TextMax)
	out.Attrs = slices.Clone(l.Attrs[:min(len(l.Attrs), AttrsMax)])
	for i := range out.Attrs {
		a := &out.Attrs[i]
		a.Name, a.Value = truncateText(a.Name, WordMax), truncateText(a.Value, TextMax)
	}
	return out
}

// truncateText keeps at most limit bytes of valid UTF-8, without half a character at the end.
func truncateText(s string, limit int) string {
	s = strings.ToValidUTF8(s, "\uFFFD")
	if len(s) <= limit {
		return s
	}
	end := limit
	for end > 0 && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end]
}

// ChainDigest is the digest of the line with that number, behind the digest of the line before; the first line stands
// behind zeros.
func ChainDigest(hash Hash, before Digest, number uint64, l *Line) Digest {
	return hash([]byte{chainTag}, before[:], binary.BigEndian.AppendUint64(nil, number), record.Encode(l))
}

// checkpointTag begins what is signed, so that no signature over anything else is one over a checkpoint.
const checkpointTag = "gongji audit checkpoint 1\n"

// Message is what is signed: the tag, then region, number, digest and time.
func (p *Checkpoint) Message() []byte {
	b := append([]byte(checkpointTag), p.Region...)
	b = append(b, '\n')
	b = binary.BigEndian.AppendUint64(b, p.Number)
	b = append(b, p.Digest[:]...)
	return binary.BigEndian.AppendUint64(b, uint64(p.At.UnixMicro())) //nolint:gosec // times are after 1970
}
