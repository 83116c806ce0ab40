package api

// This file answers the national mobile-payment convention, another form of the same calls: POST
// /national/v1/{operation} with an envelope whose data is the ordinary body. What the ordinary call has in its path or
// query is part of the data, where it is signed. The path is not signed: see nationalbinding.go. The response is an
// envelope that the region has signed.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/cipher"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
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
	// A file fits into no envelope. A certificate is not issued by the leader, which encrypts the response.
	return op, ok && s.National != nil && op.ID != dailyBillID && op.ID != certificateID
}

// nationalCall opens an envelope, identifies the caller and answers the call.
func (s *Server) nationalCall(ctx context.Context, op *operation, r *http.Request, body []byte) answer {
	shapes, err := s.shapes()
	if err != nil {
		return s.refusalAnswerFor(ctx, op, apiError(err, false))
	}
	w := envelopeContext{shape: shapes[op.ID]}
	if w.envelope, err = national.ReadEnvelope(body); err == nil {
		w.key = s.Keys(w.envelope.AppID)
	}
	if err != nil || w.envelope.Operation == "" && !w.switches().Has(national.OptionalOperation) {
		return s.refusalAnswerFor(ctx, op, invalidRequest("",
			"The body is not a valid envelope of the national convention.", "报文不符合规范。"))
	}
	caller, refused := s.openEnvelope(op, r, &w)
	if refused != nil {
		s.auditClaim(op, refused)
		return s.refusalAnswerFor(ctx, op, refused.apiError())
	}
	c, e := ordinaryCall(ctx, op, &w)
	if e != nil {
		return s.sealAnswer(ctx, op, s.refusalAnswerFor(ctx, op, e), &w)
	}
	c.Server, c.caller = s, caller
	return s.sealAnswer(ctx, op, c.answerCall(ctx, op), &w)
}

// openEnvelope decrypts and verifies an envelope, completes w and returns the caller.
func (s *Server) openEnvelope(op *operation, r *http.Request, w *envelopeContext) (Caller, *claimRefusal) {
	wrong := func(reason, key string) (Caller, *claimRefusal) {
		return Caller{}, &claimRefusal{code.Unauthenticated, reason, key, adviseClaim(reason, op.Operation)}
	}
	key := w.key
	if key == nil || key.National == nil {
		return wrong("unknown_key", "")
	}
	var ok bool
	if w.secret, ok = key.National.Secret(); !ok {
		return wrong("no_secret", key.KeyID)
	}
	opened, err := w.envelope.Open(s.National.Block, w.secret, key.National.Dialect)
	if err != nil {
		return wrong("form", key.KeyID) // one answer for wrong padding and wrong signature
	}
	if w.operation, ok = takeOperation(op, w.envelope, opened.Data, w.switches()); !ok {
		return wrong("operation", key.KeyID)
	}
	w.data, w.requestSignature = opened.Data, opened.Raw
	nonce := append([]byte(nonceNational), opened.Raw...)
	return s.auth.checkClaim(claim{
		key: key, at: opened.At, nonce: nonce, message: opened.Message, sig: opened.Signature,
	}, peerOf(r), op.Operation)
}

// isInQuery reports whether an ordinary call has a member of data in its query.
func isInQuery(op *operation, s shape, name string) bool {
	if s.query[name] != nil || op.Method == http.MethodGet && len(s.query) > 0 {
		return true
	}
	return name == "wait" || op.Method == http.MethodDelete && name == "mandate_id"
}

// queryText returns a value as it is written in a query. It reports false for a list or an object.
func queryText(v any) (string, bool) {
	switch x := v.(type) {
	case json.Number:
		return x.String(), true
	case bool:
		return strconv.FormatBool(x), true
	}
	text, ok := v.(string)
	return text, ok
}

// ordinaryCall turns the data of an envelope into the ordinary call.
func ordinaryCall(ctx context.Context, op *operation, w *envelopeContext) (*call, *Error) {
	if w.operation == "" {
		if e := checkUnnamedOperation(op, w.key, w.data); e != nil {
			return nil, e
		}
	}
	if on := w.switches(); on != 0 {
		w.shape.convertRequest(w.data, on)
	}
	path, left, e := splitData(op, w.shape, w.data)
	if e != nil {
		return nil, e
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

// splitData returns the path and query of the ordinary call, and the members that are left for its body.
func splitData(op *operation, s shape, data national.Object) (string, national.Object, *Error) {
	path, query := op.Path, url.Values{}
	left := national.Object{}
	for k, v := range data {
		switch {
		case slices.Contains(strings.Split(op.Path, "/"), "{"+k+"}"):
			id, _ := v.(string)
			if !validID(id) {
				return "", nil, &Error{Code: code.NotFound}
			}
			path = strings.Replace(path, "{"+k+"}", id, 1)
		case isInQuery(op, s, k):
			text, ok := queryText(v)
			if !ok {
				return "", nil, invalidRequest("/"+k, "The value has the wrong type.", "字段类型错误。")
			}
			query.Set(k, text)
		default:
			left[k] = v
		}
	}
	if strings.Contains(path, "{") {
		return "", nil, invalidRequest("", "The ID of the requested resource is missing.", "缺少业务编号。")
	}
	if len(query) > 0 {
		path += "?" + query.Encode()
	}
	return path, left, nil
}

// envelopeContext describes a request in an envelope, and has what the envelope of its response is made with.
type envelopeContext struct {
	envelope         national.Envelope
	key              *Platform
	secret           string
	shape            shape
	operation        string // as it was signed; empty if the request names none
	data             national.Object
	requestSignature []byte // the request's R ‖ S: the answer carries its digest, so that it fits no other request
}

// switches returns the switches of the key. An unknown key has none.
func (w *envelopeContext) switches() national.Switches {
	if w.key == nil || w.key.National == nil {
		return 0
	}
	return w.key.National.Dialect.Switches
}

// isBusinessResult reports whether a status is a decision. The other statuses ask for a retry, and they are never
// hidden behind 200: vendors' code treats 200 with an error code as final, and would collect cash for a paid bill.
func isBusinessResult(status int) bool {
	return status < http.StatusInternalServerError && status != http.StatusTooManyRequests ||
		status == http.StatusNotImplemented
}

// resultCode returns the member code of a response.
func resultCode(a answer, on national.Switches) any {
	switch numeric := on.Has(national.NumericCode); {
	case numeric && a.code == "":
		return json.Number("0")
	case numeric:
		return json.Number(strconv.Itoa(a.status))
	default:
		return cmp.Or(string(a.code), "0")
	}
}

// sealAnswer puts an answer into an envelope.
func (s *Server) sealAnswer(ctx context.Context, op *operation, a answer, w *envelopeContext) answer {
	data, err := national.ParseObject(a.body)
	if err != nil {
		return s.refusalAnswerFor(ctx, op, apiError(err, op.Write))
	}
	message, on := "成功", w.switches()
	if a.code != "" {
		message, _ = data["title_zh"].(string)
	} else if on.Has(national.LocalTimes) {
		w.shape.localizeTimes(data)
	}
	sum := s.Hasher.Sum(w.requestSignature)
	dialect := w.key.National.Dialect
	body, err := national.SealEnvelope(national.Object{
		"appId": w.envelope.AppID, "version": w.envelope.Version, "timestamp": dialect.Timestamp.Format(s.Clock()),
		"code": resultCode(a, on), "message": message, "success": strconv.FormatBool(a.code == ""),
		"operation": op.ID, "requestDigest": hex.EncodeToString(sum[:]),
	}, data, w.secret, dialect, s.National.Block, s.National.Sign)
	if err == nil && len(body) > consensus.AskMax-1<<10 {
		err = errors.Join(errEnvelopeSize, consensus.ErrTooLarge)
	}
	if err != nil {
		return s.refusalAnswerFor(ctx, op, apiError(err, op.Write))
	}
	if on.Has(national.NumericCode) && isBusinessResult(a.status) {
		a.status = http.StatusOK
	}
	a.signature = notice.Signature{} // the envelope has its own
	a.body, a.contentType = append(bytes.TrimSpace(body), '\n'), documentType
	return a
}

// errEnvelopeSize: the answer is too long for an envelope; a search asks for fewer with limit.
var errEnvelopeSize = errors.New("api: the response is too large for an envelope")
