package api

// This file forwards requests to the leader and brings the answers back, in binary frames.
//
// A request: frame version, method, target, the four signing headers, in version 2 the digest and the subject of the
// client's certificate, body. An answer: frame version, status, flags, problem code, content type, body. All texts
// stand behind their length. A request without a certificate goes as version 1.

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"net/http"
	"net/url"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/serving/notice"
)

const (
	frameVersion = 1
	framePeer    = 2
)

// Flags of an answer.
const (
	flagReplay     = 1
	flagRetryAfter = 2
	flagSigned     = 4 // key, time and signature stand behind the body
	flagDeclined   = 8
	flagLogged     = 64
	flagChange     = 128 // hindranceChange
)

// Bounds of the texts in a frame.
const (
	methodMax = 16
	targetMax = 8 << 10
	headerMax = 1 << 10
)

// errFrame: the bytes are no frame of this version. Both sides are nodes of one region, so it is a fault.
var errFrame = errors.New("api: malformed frame in a call that was forwarded between nodes")

// signingHeaders are the headers that the leader needs.
func signingHeaders() [4]string {
	return [4]string{headerKey, headerTime, headerNonce, headerSignature}
}

// forwardToLeader sends a request to the leader unchanged. One that cannot be encoded has had no effect.
func (s *Server) forwardToLeader(ctx context.Context, op *operation, r *http.Request, body []byte) answer {
	frame, err := encodeRequest(r, body)
	if err != nil {
		return s.refusalAnswerFor(ctx, op, apiError(err, false))
	}
	data, err := s.Log.Ask(ctx, frame)
	if err != nil {
		refused := s.refusalAnswerFor(ctx, op, apiError(err, op.Write))
		refused.hindrance = findHindrance(err)
		return refused
	}
	a, err := decodeAnswer(data)
	if err != nil {
		return s.refusalAnswerFor(ctx, op, apiError(err, op.Write))
	}
	return a
}

// LogHandler answers the requests that other nodes forward through the Log.
func (s *Server) LogHandler() consensus.Handler { return s.answerForwarded }

// answerForwarded answers a forwarded request on the leader. It never forwards it again: a node that has lost the
// leadership answers no_leader, and the node that forwards holds the request back.
func (s *Server) answerForwarded(ctx context.Context, request []byte) []byte {
	r, body, err := decodeRequest(ctx, request)
	if err != nil {
		return encodeAnswer(s.refusalAnswer(apiError(err, false)))
	}
	_, pattern := s.mux.Handler(r)
	op, ok := s.findOperation(r, pattern)
	if !ok {
		return encodeAnswer(s.unknownPath())
	}
	release, ok := s.takeSlot(op)
	if !ok {
		return encodeAnswer(s.refusalAnswerFor(ctx, op, &Error{Code: code.RateLimited}))
	}
	defer release()
	return encodeAnswer(s.performIfServing(ctx, op, r, body))
}

func appendText[T string | []byte](dst []byte, s T) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

// frameReader takes the texts of a frame one after another. After a malformed text it returns only empty ones.
type frameReader struct {
	rest        []byte
	isMalformed bool
}

// take returns the next text, which may have most bytes.
func (f *frameReader) take(most int) []byte {
	n, size := binary.Uvarint(f.rest)
	if size <= 0 || n > uint64(most) || n > uint64(len(f.rest)-size) {
		f.rest, f.isMalformed = nil, true
		return nil
	}
	text := f.rest[size : size+int(n)]
	f.rest = f.rest[size+int(n):]
	return text
}

// takeHeader returns the next text, which is as short as a header.
func (f *frameReader) takeHeader() string { return string(f.take(headerMax)) }

// isComplete reports whether all texts were well-formed, and nothing follows them.
func (f *frameReader) isComplete() bool { return !f.isMalformed && len(f.rest) == 0 }

// encodeRequest makes a frame, or refuses what the decoder would.
func encodeRequest(r *http.Request, body []byte) ([]byte, error) {
	t := requestTarget(r)
	if len(t) > targetMax {
		return nil, invalidRequest("", "The URL is too long.", "请求地址过长。")
	}
	dst := make([]byte, 0, len(body)+len(t)+512)
	at := peerOf(r)
	version := byte(frameVersion)
	if at != (peer{}) {
		version = framePeer
	}
	dst = append(dst, version)
	dst = appendText(dst, r.Method)
	dst = appendText(dst, t)
	for _, name := range signingHeaders() {
		value := r.Header.Get(name)
		if len(value) > headerMax {
			return nil, &Error{Code: code.Unauthenticated}
		}
		dst = appendText(dst, value)
	}
	if version == framePeer {
		dst = appendText(appendText(dst, at.digest), at.subject)
	}
	return appendText(dst, body), nil
}

func decodeRequest(ctx context.Context, data []byte) (*http.Request, []byte, error) {
	if len(data) == 0 || (data[0] != frameVersion && data[0] != framePeer) {
		return nil, nil, errFrame
	}
	f := frameReader{rest: data[1:]}
	method, uri := f.take(methodMax), f.take(targetMax)
	if len(uri) == 0 || uri[0] != '/' {
		return nil, nil, errFrame
	}
	r, err := http.NewRequestWithContext(ctx, string(method), "/", http.NoBody)
	if err != nil {
		return nil, nil, errors.Join(errFrame, err)
	}
	r.RequestURI = string(uri)
	if r.URL, err = url.ParseRequestURI(r.RequestURI); err != nil { // as net/http reads it
		return nil, nil, errors.Join(errFrame, err)
	}
	for _, name := range signingHeaders() {
		if value := f.takeHeader(); value != "" {
			r.Header.Set(name, value)
		}
	}
	if data[0] == framePeer {
		r = withPeer(r, peer{f.takeHeader(), f.takeHeader()})
	}
	body := f.take(bodyMaxOf(r))
	if !f.isComplete() {
		return nil, nil, errFrame
	}
	return r, bytes.Clone(body), nil
}

func encodeAnswer(a answer) []byte {
	dst := make([]byte, 0, len(a.body)+len(a.contentType)+32)
	dst = append(dst, frameVersion)
	dst = binary.AppendUvarint(dst, uint64(a.status))
	flags := byte(0)
	if a.replay {
		flags |= flagReplay
	}
	if a.declined {
		flags |= flagDeclined
	}
	if a.retryAfter {
		flags |= flagRetryAfter
	}
	if a.signature.Value != "" {
		flags |= flagSigned
	}
	if a.hindrance == hindranceChange {
		flags |= flagChange
	}
	if a.logged {
		flags |= flagLogged
	}
	dst = append(dst, flags)
	dst = appendText(dst, string(a.code))
	dst = appendText(dst, a.contentType)
	if dst = appendText(dst, a.body); flags&flagSigned != 0 {
		dst = appendText(appendText(appendText(dst, a.signature.Key), a.signature.Time), a.signature.Value)
	}
	return dst
}

func decodeAnswer(data []byte) (answer, error) {
	if len(data) == 0 || data[0] != frameVersion {
		return answer{}, errFrame
	}
	status, size := binary.Uvarint(data[1:])
	if size <= 0 || status < http.StatusOK || status > 599 || len(data) < 2+size {
		return answer{}, errFrame
	}
	flags := data[1+size]
	f := frameReader{rest: data[2+size:]}
	a := answer{
		status: int(status), code: code.Code(f.takeHeader()), contentType: f.takeHeader(), body: f.take(consensus.AskMax),
		replay: flags&flagReplay != 0, retryAfter: flags&flagRetryAfter != 0,
		declined: flags&flagDeclined != 0, logged: flags&flagLogged != 0,
	}
	if flags&flagSigned != 0 {
		a.signature = notice.Signature{Key: f.takeHeader(), Time: f.takeHeader(), Value: f.takeHeader()}
	}
	if !f.isComplete() {
		return answer{}, errFrame
	}
	if flags&flagChange != 0 {
		a.hindrance = hindranceChange
	}
	return a, nil
}
