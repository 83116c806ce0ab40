package admin

// This file sends what a handler returns: its answer, or the refusal that its error stands for.

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"

	"gongji/consensus"
	"gongji/crypto"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/internal/bilingual"
)

// handler makes one call. Its answer is a JSON document, a bareStatus or ownAnswer, and counts only without an error.
type handler func(w http.ResponseWriter, q *http.Request) (any, error)

// bareStatus is an answer without a body.
type bareStatus int

const noContent bareStatus = http.StatusNoContent

// ownAnswer says that the handler has written the answer itself, as exports do.
type ownAnswer struct{}

// refusalError refuses a call with a document: a *client.Problem, or admin.Problems.
type refusalError struct{ document any }

func (refusalError) Error() string { return "admin: the request was rejected" }

// problemOf is the problem document (RFC 9457) of a code of the API, in both languages.
func problemOf(code code.Code, detail, detailZH string) *client.Problem {
	return &client.Problem{
		Title: code.Message(), TitleZH: code.MessageZH(), Status: code.Status(), Code: string(code), Detail: detail,
		DetailZH: detailZH, Retryable: code.Retryable(),
	}
}

// refuse refuses a call with a code and its usual sentence.
func refuse(code code.Code) error { return refuseWith(code, "", "") }

// refuseWith refuses a call with a code and a sentence of its own.
func refuseWith(code code.Code, detail, detailZH string) error {
	return refusalError{problemOf(code, detail, detailZH)}
}

func refuseInvalid(detail, detailZH string) error {
	return refuseWith(code.InvalidRequest, detail, detailZH)
}

// refuseInvalidf is refuseInvalid with a format for each language.
func refuseInvalidf(en, zh string, args ...any) error {
	detail := bilingual.Format(en, zh, args...)
	return refuseInvalid(detail.EN, detail.ZH)
}

// explainRefusal turns a refusal of a lower layer into the response, and returns any other error unchanged.
func explainRefusal(err error) error {
	if r, refused := code.AsRefusal(err); refused {
		return refuseWith(r.Code, r.Detail, r.DetailZH)
	}
	return err
}

// sendFile responds with a document that is already encoded.
func sendFile(w http.ResponseWriter, contentType string, content []byte) (any, error) {
	w.Header().Set("Content-Type", contentType)
	_, _ = w.Write(content) //nolint:gosec // the type of the content is set
	return ownAnswer{}, nil
}

// refuseInput refuses the content of a request with another status than 400.
func refuseInput(status int, detail, detailZH string) error {
	p := problemOf(code.InvalidRequest, detail, detailZH)
	p.Status = status
	return refusalError{p}
}

// refuseFields refuses a document or a list with everything that is wrong in it.
func refuseFields(wrong ...admin.FieldProblem) error {
	return refusalError{admin.Problems{Problems: wrong}}
}

// checkOutcome returns nil if a proposed command was done.
func checkOutcome(o state.Outcome, err error) error {
	if err == nil && o.Code != "" {
		return refuseWith(o.Code, o.Detail, o.DetailZH)
	}
	return err
}

// documentOf is the answer to an error. One that is no refusal means that the region cannot do the call now.
func documentOf(err error) any {
	if r, ok := errors.AsType[refusalError](err); ok {
		return r.document
	}
	if r, _ := code.AsRefusal(err); ledger.IsArchiveError(err) {
		return problemOf(r.Code, r.Detail, r.DetailZH)
	}
	if errors.Is(err, consensus.ErrUnknown) {
		return problemOf(code.Timeout, "", "")
	}
	if errors.Is(err, crypto.ErrAway) {
		return problemOf(code.NoLeader,
			"This node's keys are unavailable. To see the cause, run gateway status on its machine, or request /readyz.",
			"本节点的密钥暂不可用。请在该节点的机器上执行 gateway status，或请求 /readyz 查看原因。")
	}
	return problemOf(code.NoLeader, "", "")
}

// markUnapplied returns err, and lets the client retry if the region had no leader. err must come from a step up to the
// call's first proposal, because a later step can fail in the same way after the change was applied.
func markUnapplied(w http.ResponseWriter, err error) error {
	if errors.Is(err, consensus.ErrNoLeader) && !errors.Is(err, consensus.ErrUnknown) {
		w.Header().Set(admin.UnappliedHeader, "true")
	}
	return err
}

// statusOf is the HTTP status of an answer.
func statusOf(answer any) int {
	switch a := answer.(type) {
	case bareStatus:
		return int(a)
	case *client.Problem:
		return a.Status
	case admin.Problems:
		return http.StatusUnprocessableEntity
	case *admin.PendingAct:
		return http.StatusAccepted
	}
	return http.StatusOK
}

// completeProblem fills in the fields that are the same in all problem documents.
func (s *Server) completeProblem(p *client.Problem) *client.Problem {
	p.Type, p.Origin, p.Outcome = "urn:gongji:problem:"+p.Code, s.Config.Region, client.OutcomeNone
	if p.Detail == "" {
		p.Detail, p.DetailZH = p.Title, p.TitleZH
	}
	return p
}

// serveCall runs a handler and sends what it returns.
func (s *Server) serveCall(w http.ResponseWriter, q *http.Request, h handler) {
	answer, err := h(w, q)
	if err != nil {
		answer = documentOf(err)
	}
	s.sendAnswer(w, q, answer)
}

func (s *Server) sendAnswer(w http.ResponseWriter, q *http.Request, answer any) {
	switch a := answer.(type) {
	case ownAnswer:
		return
	case bareStatus:
		w.WriteHeader(int(a))
		return
	case *client.Problem:
		s.completeProblem(a)
		w.Header().Set("Content-Type", "application/problem+json")
	default:
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(statusOf(answer))
	if err := json.NewEncoder(w).Encode(answer); err != nil {
		s.Logger.DebugContext(q.Context(), "failed to send the response to an operator",
			slog.String("error", err.Error()))
	}
}
