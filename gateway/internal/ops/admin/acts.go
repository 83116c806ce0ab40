package admin

// This file has the acts of two persons: calls that take effect only when a second operator approves them. The first
// operator's call is checked, stored with the command that it makes, and answered with 202. When another operator
// approves exactly its digest, the log applies the command in the same entry.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/approval"
)

const (
	decisionMax   = 1 << 10 // bytes of an approval
	actResultMax  = 4 << 10 // bytes of an answer that are shown
	actPreviewMax = 2 << 10 // bytes of a body in the list
)

// change is what a call of two persons does: a command, and the event and object of its line in the audit log. Without
// an event the command writes its own line.
type change struct {
	event, object string
	command       state.Command
	// request is what was read from the call's body: a []byte as it came, anything else decoded from JSON; nil if the
	// call reads none. The second person sees this and not the bytes that were sent: in those, a field may stand twice,
	// or have no effect.
	request any
}

// isEmpty reports whether a change is a statement with nothing new, which needs no log entry and no approval.
func (c *change) isEmpty() bool {
	b, ok := c.command.(*ledger.BookBank)
	return ok && b.Kind == ledger.BookMatch && len(b.Entries) == 0
}

// encodeRequest writes what a change has read from its call's body.
func encodeRequest(request any) ([]byte, error) {
	if request == nil {
		return nil, nil
	}
	if sent, ok := request.([]byte); ok {
		return sent, nil
	}
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false) // persons read it
	err := e.Encode(request)
	return bytes.TrimSpace(out.Bytes()), err
}

// makeChange stores the first operator's call as an act that waits for a second one. What would be refused anyway is
// refused now, so that nobody has to approve it. A node without operators makes the change at once.
func (s *Server) makeChange(w http.ResponseWriter, q *http.Request, r *route) (any, error) {
	anonymous := callerOf(q.Context()).anonymous
	c, err := r.change(w, q)
	if err == nil && !anonymous && r.needs == dutySecure {
		err = s.checkApprovable(q.Context(), c.command)
	}
	if err != nil {
		if !anonymous { // else performCall audits it
			s.auditCall(q, "operator_act", auditlog.ResultRefused, statusOf(documentOf(err)))
		}
		return nil, markUnapplied(w, err)
	}
	if anonymous || c.isEmpty() {
		return s.applyChange(q.Context(), c)
	}
	act, err := s.storeChange(q, r.needs, c)
	return act, markUnapplied(w, err)
}

// storeChange stores a call as an act.
func (s *Server) storeChange(q *http.Request, needs duty, c *change) (*admin.PendingAct, error) {
	body, err := encodeRequest(c.request)
	if err != nil || len(body) > access.ActBodyMax {
		return nil, refuseInvalid("The request body is too large for an approval request.",
			"请求内容超过双人操作的上限。")
	}
	path := url.URL{Path: q.URL.Path} // rebuilt too, without the query, on which no command depends
	return s.storeAct(q.Context(), needs, c, operator.Act{
		Method: q.Method, Target: path.EscapedPath(), ContentType: q.Header.Get("Content-Type"), Body: body,
	})
}

// storeAct stores a call with its change.
func (s *Server) storeAct(ctx context.Context, needs duty, c *change, call operator.Act) (*admin.PendingAct, error) {
	who := callerOf(ctx).name
	var random [16]byte
	s.Random(random[:])
	p := &access.ProposeChange{
		Act: access.ProposeAct{
			ID: "a-" + hex.EncodeToString(random[:]), Act: call, Digest: call.Digest(s.Suite), Needs: needs, By: who,
		},
		Change: *changeRecord(c, who),
	}
	p.Change.Line.Attrs = reasonOfChange(ctx, c)
	var err error
	if p.Change.Skipped, err = listSkipped(ctx, c); err != nil {
		return nil, err
	}
	if err = checkOutcome(s.proposeCommand(ctx, p)); err != nil {
		return nil, err
	}
	return &admin.PendingAct{
		ID: p.Act.ID, Digest: hex.EncodeToString(p.Act.Digest[:]), ExpiresInSeconds: int(access.ActTimeout / time.Second),
	}, nil
}

// changeRecord converts a change for the state. who is the first operator.
func changeRecord(c *change, who string) *access.ActChange {
	out := &access.ActChange{Command: ledger.EncodeCommand(c.command)}
	if c.event != "" {
		out.Line = auditlog.Line{Event: c.event, Operator: who, Object: c.object}
	}
	return out
}

// changeOf makes the change of an act that an older version stored as a request alone. It is nil without an error
// if there is no such call any more: the router has answered that.
func (s *Server) changeOf(w http.ResponseWriter, q *http.Request, a *access.ActRecord) (*access.ActChange, error) {
	ctx := context.WithValue(q.Context(), callerKey{}, caller{name: a.By})
	call, err := http.NewRequestWithContext(ctx, a.Act.Method, a.Act.Target, bytes.NewReader(a.Act.Body))
	if err != nil {
		return nil, refuse(code.InvalidRequest)
	}
	call.Header.Set("Content-Type", a.Act.ContentType)
	var out *access.ActChange
	mux := http.NewServeMux()
	for _, r := range s.routes() {
		if r.change == nil {
			continue
		}
		mux.HandleFunc(r.pattern, func(w http.ResponseWriter, call *http.Request) {
			var c *change
			if c, err = r.change(w, call); err == nil {
				out = changeRecord(c, a.By)
			}
		})
	}
	mux.ServeHTTP(w, call)
	return out, err
}

// resultOf returns status and answer of an act's call; only the beginning of a long answer.
func (s *Server) resultOf(v ledger.View, a *access.ActRecord) (int, string, error) {
	if a.Change == nil || a.State != access.ActDone {
		return a.Status, a.Result, nil
	}
	c, err := ledger.DecodeCommand(a.Change.Command)
	if err != nil {
		return 0, "", err
	}
	body, err := s.answerTo(v, c, a.Change.Outcome)
	if err != nil || body == noContent {
		return statusOf(body), "", err
	}
	text, err := json.Marshal(body)
	return statusOf(body), string(bytes.ToValidUTF8(text[:min(len(text), actResultMax)], []byte("?"))), err
}

// summarizeAct says what an act's command does. Persons are masked, and named only if withPersons is set.
func (s *Server) summarizeAct(v ledger.View, a *access.ActRecord, withPersons bool) *admin.ActSummary {
	r := approval.Reader{View: v, InForce: s.Ledger.InForce(), Hash: s.Suite.Sum, WithPersons: withPersons}
	return r.SummarizeAct(a)
}

// describeAct says in one sentence who wants what, and why.
func describeAct(a *access.ActRecord, summary *admin.ActSummary) admin.Words {
	reason := reasonOfAct(a)
	if a.Change == nil { // release 0.1.0 has stored only the request
		reason = "→ gateway acts show, gateway audit export"
	}
	return admin.Words{
		ZH: fmt.Sprintf("%s 申请%s。理由：%s", a.By, summary.Title.ZH, cmp.Or(reason, "未填写")),
		EN: fmt.Sprintf("%s wants to %s. Reason: %s", a.By, summary.Title.EN, cmp.Or(reason, "none")),
	}
}

func (s *Server) actOf(v ledger.View, who caller, a *access.ActRecord, most int) (admin.Act, error) {
	summary := s.summarizeAct(v, a, !hidesPersons(who, a))
	if hidesPersons(who, a) {
		most = 0
	}
	status, result, err := s.resultOf(v, a)
	out := admin.Act{
		ID: a.ID, State: string(a.State), Method: a.Act.Method, Target: a.Act.Target, ContentType: a.Act.ContentType,
		Body: string(bytes.ToValidUTF8(a.Act.Body[:min(len(a.Act.Body), most)], []byte("?"))), BodyBytes: len(a.Act.Body),
		Digest: hex.EncodeToString(a.Digest[:]), Needs: string(a.Needs), By: a.By, Second: a.Second, Proposed: a.Proposed,
		Status: status, Result: result, Reason: reasonOfAct(a), Words: describeAct(a, summary), Summary: summary,
	}
	if a.State == access.ActPending {
		out.Expires = &a.Due
	}
	if !a.Decided.IsZero() {
		out.Decided = &a.Decided
	}
	return out, err
}

// listActs lists acts: those that wait first, then those that are over.
func (s *Server) listActs(_ http.ResponseWriter, q *http.Request) (any, error) {
	waiting, over, who := []admin.Act{}, []admin.Act{}, callerOf(q.Context())
	err := s.readState(q.Context(), func(v ledger.View) error {
		var failed error
		err := v.Acts(func(a *access.ActRecord) bool {
			list, most := &over, 0
			if a.State == access.ActPending {
				list, most = &waiting, actPreviewMax
			}
			var shown admin.Act
			shown, failed = s.actOf(v, who, a, most)
			if shown.Summary = approval.Shorten(shown.Summary); a.State != access.ActPending {
				shown.Summary = nil
			}
			*list = append(*list, shown)
			return failed == nil
		})
		return errors.Join(err, failed)
	})
	return admin.Acts{Acts: append(waiting, over...)}, err
}

// showAct returns one act with its whole body and summary. For an act that release 0.1.0 has stored without a
// command, it builds the command that an approval would build.
func (s *Server) showAct(w http.ResponseWriter, q *http.Request) (any, error) {
	out, err := s.readAct(q, access.ActBodyMax)
	if err != nil || out.State != string(access.ActPending) {
		return out, err
	}
	a, err := s.findAct(q)
	if err != nil || a == nil || a.Change != nil {
		return out, err
	}
	var refused error
	if a.Change, refused = s.changeOf(w, q, a); refused != nil {
		return out, nil //nolint:nilerr // the act can still be read and rejected; an approval reports the error
	}
	if a.Change == nil {
		return ownAnswer{}, nil
	}
	err = s.readState(q.Context(), func(v ledger.View) error {
		out.Summary = s.summarizeAct(v, a, false)
		return nil
	})
	return out, err
}

// findAct returns the record of the act that the path names, or nil.
func (s *Server) findAct(q *http.Request) (*access.ActRecord, error) {
	return readView(q.Context(), s, func(v ledger.View) (*access.ActRecord, error) {
		return v.Act(q.PathValue("id"))
	})
}

// readAct returns the act that the path names, with at most so many bytes of its body.
func (s *Server) readAct(q *http.Request, most int) (admin.Act, error) {
	who := callerOf(q.Context())
	return readView(q.Context(), s, func(v ledger.View) (admin.Act, error) {
		a, err := v.Act(q.PathValue("id"))
		if err != nil || a == nil {
			return admin.Act{}, cmp.Or(err, refuse(code.NotFound))
		}
		return s.actOf(v, who, a, most)
	})
}

// readDigest reads which content the caller decides on.
func readDigest(w http.ResponseWriter, q *http.Request) ([32]byte, error) {
	var in admin.Decision
	if err := readBody(w, q, decisionMax, &in); err != nil {
		return [32]byte{}, err
	}
	digest, err := hex.DecodeString(in.Digest)
	if err != nil || len(digest) != 32 {
		return [32]byte{}, refuse(code.InvalidRequest)
	}
	return [32]byte(digest), nil
}

// decideAct proposes the caller's decision, and answers with the act.
func (s *Server) decideAct(q *http.Request, c state.Command) (any, error) {
	if err := checkOutcome(s.proposeCommand(q.Context(), c)); err != nil {
		return nil, err
	}
	return s.readAct(q, 0)
}

func (s *Server) rejectAct(w http.ResponseWriter, q *http.Request) (any, error) {
	digest, err := readDigest(w, q)
	if err != nil {
		return nil, err
	}
	return s.decideAct(q, &access.DecideAct{ID: q.PathValue("id"), Digest: digest, By: callerOf(q.Context()).name})
}

// approveAct approves an act, which carries it out. The log accepts one approval only.
func (s *Server) approveAct(w http.ResponseWriter, q *http.Request) (any, error) {
	digest, err := readDigest(w, q)
	if err != nil {
		return nil, err
	}
	c := &access.ApproveAct{ID: q.PathValue("id"), Digest: digest, By: callerOf(q.Context()).name}
	a, err := s.findAct(q)
	if err != nil {
		return nil, markUnapplied(w, err)
	}
	pending := a != nil && a.State == access.ActPending
	if pending {
		if err = checkApprover(a, c.By); err != nil {
			return nil, err
		}
	}
	if pending && a.Change != nil {
		if err = s.recheckChange(q.Context(), a.Change); err != nil {
			return nil, err
		}
	}
	if pending && a.Change == nil {
		if c.Change, err = s.changeOf(w, q, a); c.Change == nil {
			return ownAnswer{}, err
		}
	}
	return s.decideAct(q, c)
}

// recheckChange repeats the checks of a request, because other keys or rules may have come while it waited.
func (s *Server) recheckChange(ctx context.Context, pending *access.ActChange) error {
	command, _ := ledger.DecodeCommand(pending.Command) // Apply rejects a command, or rules, that cannot be read.
	switch c := command.(type) {
	case *access.RegisterPlatform:
		if err := s.checkKeyReach(c); err != nil {
			return refuseKey(err)
		}
	case *ledger.SetRules:
		if rules, err := policy.DecodeRules(c.Rules); err == nil {
			return s.requireOpenings(ctx, &rules)
		}
	}
	return nil
}
