package api

// This file answers the national mobile-payment convention, another form of the same calls: POST
// /national/v1/{operation} with an envelope whose data is the ordinary body. What the ordinary call has in its path or
// query (grant_id, payment_id, refund_id, mandate_id, wait, a DELETE's request_id) stands in the data, where it is
// signed; the operation stands in the envelope too, since the address is not signed. The answer comes in an envelope
// signed by the region.

import (
	"bytes"
	"context"
	"crypto/cipher"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"gongji/consensus"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/formats/national"
	"gongji/gateway/internal/serving/notice"
)

const (
	nationalPath    = "/national/v1/"
	nationalPattern = http.MethodPost + " " + nationalPath + "{operation}"
	// nationalBodyMax is an ordinary body in hex, with its envelope.
	nationalBodyMax = 2*BodyMax + 4<<10
	// nonceNational is put before the nonces of the convention, so that none equals a nonce of the header.
	nonceNational = "national\x00"
)

// National is what a key that speaks the national convention needs beside its public key.
type National struct {
	Dialect national.Dialect
	Secret  func() (string, bool) // the app's secret; false while none is deposited
}

// NationalKeys are what the region itself speaks the convention with.
type NationalKeys struct {
	Block func(key []byte) (cipher.Block, error) // SM4
	Sign  func(message []byte) ([]byte, error)   // DER, of the region's key
}

func isNational(r *http.Request) bool { return strings.HasPrefix(r.URL.Path, nationalPath) }

// bodyMaxOf bounds the body of a request by its form, in bytes.
func bodyMaxOf(r *http.Request) int {
	if isNational(r) {
		return nationalBodyMax
	}
	return BodyMax
}

// findOperation finds the operation of a request that has matched a pattern.
func (s *Server) findOperation(r *http.Request, pattern string) (*operation, bool) {
	if pattern != nationalPattern {
		op, ok := s.byPattern[pattern]
		return op, ok
	}
	op, ok := s.byID[strings.TrimPrefix(r.URL.Path, nationalPath)]
	return op, ok && s.nationalKeys != nil && op.ID != dailyBillID // a file fits into no envelope
}

// nationalCall opens an envelope, identifies the caller and answers the call.
func (s *Server) nationalCall(ctx context.Context, op *operation, r *http.Request, body []byte) answer {
	wrong := func(reason, key string) answer {
		refused := &claimRefusal{code.Unauthenticated, reason, key, adviseClaim(reason, op.Operation)}
		s.auditClaim(op, refused)
		return s.refusalAnswerFor(ctx, op, refused.apiError())
	}
	envelope, err := national.ReadEnvelope(body)
	if err != nil {
		return s.refusalAnswerFor(ctx, op, invalidRequest("",
			"The body is not a valid envelope of the national convention.", "报文不符合规范。"))
	}
	key := s.auth.keys(envelope.AppID)
	if key == nil || key.National == nil {
		return wrong("unknown_key", "")
	}
	secret, deposited := key.National.Secret()
	if !deposited {
		return wrong("no_secret", key.KeyID)
	}
	if envelope.Operation != op.ID {
		return wrong("operation", key.KeyID)
	}
	opened, err := envelope.Open(s.nationalKeys.Block, secret, key.National.Dialect)
	if err != nil {
		return wrong("form", key.KeyID) // one answer for wrong padding and wrong signature
	}
	nonce := append([]byte(nonceNational), opened.Raw...)
	caller, refused := s.auth.checkClaim(claim{
		key: key, at: opened.At, nonce: nonce, message: opened.Message, sig: opened.Signature,
	}, peerOf(r), op.Operation)
	if refused != nil {
		s.auditClaim(op, refused)
		return s.refusalAnswerFor(ctx, op, refused.apiError())
	}
	var a answer
	if c, e := ordinaryCall(ctx, op, opened.Data); e != nil {
		a = s.refusalAnswerFor(ctx, op, e)
	} else {
		c.caller = caller
		a = s.answerCall(ctx, op, c)
	}
	return s.sealAnswer(ctx, op, a, envelopeContext{envelope, key, secret, opened.Raw})
}

// pathMembers are the members of data that an ordinary call has in its path or query.
func pathMembers() []string { return []string{"grant_id", "payment_id", "refund_id"} }

// isInQuery reports whether an ordinary call has a member of data in its query.
func isInQuery(op *operation, name string) bool {
	if slices.Contains([]string{"listPayments", "listRefundsOfDay", "listNotices"}, op.ID) {
		return true
	}
	return name == "wait" || op.Method == http.MethodDelete && (name == "mandate_id" || name == "request_id")
}

// ordinaryCall turns the data of an envelope into the ordinary call.
func ordinaryCall(ctx context.Context, op *operation, data national.Object) (*call, *Error) {
	path, query := op.Path, url.Values{}
	left := national.Object{}
	for k, v := range data {
		text, ok := v.(string)
		switch {
		case slices.Contains(pathMembers(), k) && strings.Contains(op.Path, "{"+k+"}"):
			if !ok || !validID(text) {
				return nil, &Error{Code: code.NotFound}
			}
			path = strings.Replace(path, "{"+k+"}", text, 1)
		case isInQuery(op, k):
			if n, number := v.(json.Number); number {
				text, ok = n.String(), true
			}
			if !ok {
				return nil, invalidRequest("/"+k, "The value has the wrong type.", "字段类型错误。")
			}
			query.Set(k, text)
		default:
			left[k] = v
		}
	}
	if strings.Contains(path, "{") {
		return nil, invalidRequest("", "The ID of the requested resource is missing.", "缺少业务编号。")
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	var body []byte
	if len(left) > 0 || op.Method != http.MethodGet && op.Method != http.MethodDelete {
		body = left.JSON()
	}
	r, err := http.NewRequestWithContext(ctx, op.Method, path, http.NoBody)
	if err != nil {
		return nil, &Error{Code: code.NotFound}
	}
	return &call{r: r, body: body}, nil
}

// envelopeContext has what the envelope of an answer is made with.
type envelopeContext struct {
	envelope         national.Envelope
	key              *Platform
	secret           string
	requestSignature []byte // the request's R ‖ S: the answer carries its digest, so that it fits no other request
}

// sealAnswer puts an answer into an envelope. The HTTP status stays the ordinary one.
func (s *Server) sealAnswer(ctx context.Context, op *operation, a answer, w envelopeContext) answer {
	data, err := national.ParseObject(a.body)
	if err != nil {
		return s.refusalAnswerFor(ctx, op, apiError(err, op.Write))
	}
	code, message, success := "0", "成功", "true"
	if a.code != "" {
		code, success = string(a.code), "false"
		message, _ = data["title_zh"].(string)
	}
	sum := s.hash.Sum(w.requestSignature)
	dialect := w.key.National.Dialect
	body, err := national.SealEnvelope(national.Object{
		"appId": w.envelope.AppID, "version": w.envelope.Version, "timestamp": dialect.Timestamp.Format(s.clock()),
		"code":    code,
		"message": message, "success": success, "operation": op.ID, "requestDigest": hex.EncodeToString(sum[:]),
	}, data, w.secret, dialect, s.nationalKeys.Block, s.nationalKeys.Sign)
	if err == nil && len(body) > consensus.AskMax-1<<10 {
		err = errors.Join(errEnvelopeSize, consensus.ErrTooLarge)
	}
	if err != nil {
		return s.refusalAnswerFor(ctx, op, apiError(err, op.Write))
	}
	a.signature = notice.Signature{} // the envelope has its own
	a.body, a.contentType = append(bytes.TrimSpace(body), '\n'), documentType
	return a
}

// errEnvelopeSize: the answer is too long for an envelope; a search asks for fewer with limit.
var errEnvelopeSize = errors.New("api: the response is too large for an envelope")
