package api

// This file turns errors into problem documents (RFC 9457) and writes answers.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/serving/notice"
	"gongji/internal/bilingual"
)

// codeInternal is a fault of the gateway itself. It is not among the published codes, which are refusals; the outcome
// says what the client has to do.
const codeInternal code.Code = "internal"

const (
	problemType  = "application/problem+json"
	documentType = "application/json"
	// typePrefix makes the problem's type a name that does not have to lead anywhere (RFC 9457 section 3.1.1).
	typePrefix = "urn:gongji:problem:"
	// retryAfterSeconds stands in Retry-After of what may be tried again soon.
	retryAfterSeconds = "1"
	// recoverySeconds replaces it during a recovery, which waits for people.
	recoverySeconds = "5"
)

// apiError turns an error of the service, the log or a context into an *Error. effect says whether the request could
// have had an effect: only then is its outcome unknown.
func apiError(err error, effect bool) *Error {
	unknown := client.OutcomeNone
	if effect {
		unknown = client.OutcomeUnknown
	}
	e := classifyError(err, unknown)
	if e.Code == code.RegionRecovering { // the region may have carried out the same request before it was lost
		e.Outcome = unknown
	}
	return e
}

func adviseKeyOutage() bilingual.Text {
	return bilingual.Format(
		"The region's keys are unavailable. Retry the same request later. The node's /readyz shows the cause.",
		"统筹区的密钥暂不可用，请稍后用同一请求重试。原因见该节点的 /readyz。")
}

// NewKeyOutage returns the error for a request that had no effect because this node's keys are unavailable.
func NewKeyOutage() *Error {
	return &Error{Code: code.NoLeader, Detail: adviseKeyOutage().EN, DetailZH: adviseKeyOutage().ZH}
}

func classifyError(err error, unknown string) *Error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if r, ok := code.AsRefusal(err); ok {
		return &Error{Code: r.Code, Field: r.Field, Detail: r.Detail, DetailZH: r.DetailZH}
	}
	switch {
	case errors.Is(err, crypto.ErrAway):
		e := NewKeyOutage()
		if unknown == client.OutcomeUnknown { // The keys may have failed after the commit.
			e.Code, e.Outcome = code.Timeout, unknown
		}
		return e
	case errors.Is(err, consensus.ErrNoLeader), errors.Is(err, consensus.ErrStopped):
		return &Error{Code: code.NoLeader}
	case errors.Is(err, consensus.ErrBusy):
		return &Error{Code: code.RateLimited}
	case errors.Is(err, consensus.ErrTooLarge):
		return errTooLarge()
	case errors.Is(err, consensus.ErrUnknown),
		errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return &Error{Code: code.Timeout, Outcome: unknown}
	default:
		return &Error{Code: codeInternal, Outcome: unknown}
	}
}

// completeProblem makes the document of an Error, with the texts of its code where the Error has none.
func (s *Server) completeProblem(e *Error) client.Problem {
	p := client.Problem{
		Type: typePrefix + string(e.Code), Title: e.Code.Message(), TitleZH: e.Code.MessageZH(),
		Status: e.Code.Status(), Code: string(e.Code), Detail: e.Detail, DetailZH: e.DetailZH,
		Origin: e.Origin, Retryable: e.Code.Retryable(), Outcome: e.Outcome, Field: e.Field, Region: e.Region,
		BillPaid: e.BillPaid, PaymentID: e.PaymentID,
	}
	if e.Code == codeInternal {
		p.Title, p.TitleZH = "The gateway had an internal error. Retry the same request.", "系统内部错误，请用同一请求重试。"
		p.Retryable = true // the same request, with its id, has one effect at most
	}
	if e.status != 0 {
		p.Status = e.status
	}
	if e.Code.Status() == http.StatusBadRequest {
		explainField(&p)
	}
	if a, ok := recoveryAdvice[e.Code]; ok && p.Detail == "" {
		p.Detail, p.DetailZH = a.EN, a.ZH
	}
	p.Detail = cmp.Or(p.Detail, p.Title)
	p.DetailZH = cmp.Or(p.DetailZH, p.TitleZH)
	p.Origin = cmp.Or(p.Origin, s.Region)
	p.Outcome = cmp.Or(p.Outcome, client.OutcomeNone)
	return p
}

// answer is one answer on its way out, here or through another node.
type answer struct {
	status      int
	code        code.Code // of a problem, for metrics and logs
	declined    bool      // a payment was asked for and is declined, for metrics and logs
	replay      bool
	retryAfter  bool
	contentType string
	body        []byte
	signature   notice.Signature // of a list of notices
	logged      bool             // by the leader
	hindrance   hindrance
}

// document makes an answer with a value in JSON.
func document(status int, value any) (answer, error) {
	body, err := json.Marshal(value)
	if err != nil {
		return answer{}, err
	}
	return answer{status: status, contentType: documentType, body: append(body, '\n')}, nil
}

func (s *Server) problemAnswer(p client.Problem) answer {
	a, err := document(p.Status, p)
	if err != nil { // a struct of strings: cannot be
		a = answer{status: http.StatusInternalServerError}
	}
	a.contentType = problemType
	a.code = code.Code(p.Code)
	a.retryAfter = p.Status == http.StatusTooManyRequests || p.Status == http.StatusServiceUnavailable
	return a
}

// refusalAnswer is problemAnswer of an Error.
func (s *Server) refusalAnswer(e *Error) answer { return s.problemAnswer(s.completeProblem(e)) }

// sendAnswer writes an answer. That a client has gone away is not logged.
func (s *Server) sendAnswer(w http.ResponseWriter, a answer) {
	h := w.Header()
	if leader := s.leaderAddress(); leader != "" {
		h.Set(headerLeader, leader)
	}
	h.Set("Content-Type", a.contentType)
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")
	if a.signature.Value != "" {
		a.signature.SetHeaders(h)
	}
	if a.replay {
		h.Set(headerReplay, "true")
	}
	if a.retryAfter {
		h.Set("Retry-After", retryAfterSeconds)
	}
	if a.code == code.RegionRecovering {
		h.Set("Retry-After", recoverySeconds)
	}
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body) // It fails only if the caller has gone.
}
