package admin

// This file checks every call of the operators' API: who makes it, whether the role has the duty, and whether a second
// person must agree. Before and after every change it writes a line of the audit log (R-28; GB/T 22239-2019).

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"time"

	"gongji/consensus"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/ops/approval"
	"gongji/gateway/internal/ops/lifeevent"
)

const (
	operatorTimeout = 10 * time.Second
	// bodyMax bounds every body; each handler has its own, smaller bound. An import of people is the largest.
	bodyMax = peopleMax
)

// caller is the operator who makes a call.
type caller struct {
	name      string
	role      operator.Role
	session   [32]byte
	reason    string // why the call is made; may be empty
	skipped   string // the value of admin.SkippedHeader
	anonymous bool   // the node runs without operators, as in a testnet
}

type callerKey struct{}

// callerOf returns who makes a call; it is zero for what the node does by itself.
func callerOf(ctx context.Context) caller {
	c, _ := ctx.Value(callerKey{}).(caller)
	return c
}

// guardRoute puts the checks of this file around a handler.
func (s *Server) guardRoute(r *route) http.HandlerFunc {
	if r.change != nil {
		r.handler = func(w http.ResponseWriter, q *http.Request) (any, error) { return s.makeChange(w, q, r) }
	}
	return func(w http.ResponseWriter, q *http.Request) {
		s.setHeaders(w)
		q.Body = http.MaxBytesReader(w, q.Body, max(bodyMax, r.bodyMax))
		if r.noSession {
			s.serveCall(w, q, r.handler)
			return
		}
		who, code := s.authorizeCaller(q, r)
		who.skipped = q.Header.Get(admin.SkippedHeader)
		var noReason error
		who.reason, noReason = readReason(q, r.reason)
		if code != "" {
			s.refuseOperator(w, q, who, code, r.needs)
			return
		}
		q = q.WithContext(context.WithValue(q.Context(), callerKey{}, who))
		s.resolvePath(q)
		if !who.anonymous {
			s.sendRoster(w)
		}
		if noReason != nil {
			s.auditCall(q, "operator_refused", auditlog.ResultRefused, http.StatusBadRequest)
			s.sendAnswer(w, q, documentOf(noReason))
			return
		}
		if r.change != nil && !who.anonymous && who.reason == "" {
			s.serveCall(w, q, r.handler) // only proposes an act, which has its own lines in the audit log
			return
		}
		s.performCall(w, q, r)
	}
}

// setHeaders sets the headers that forbid browsers to store an answer, to run anything in it or to show it inside
// another page.
func (s *Server) setHeaders(w http.ResponseWriter) {
	h := w.Header()
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("X-Frame-Options", "DENY")
	h.Set("Cache-Control", "no-store")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set("Content-Security-Policy", "default-src 'none'; frame-ancestors 'none'")
	if s.Config.AdminTLS.CertFile != "" {
		h.Set("Strict-Transport-Security", "max-age=31536000")
	}
}

// readToken returns the session token of a request, and reports whether it is well formed.
func readToken(header http.Header) ([]byte, bool) {
	text, ok := strings.CutPrefix(header.Get("Authorization"), "Bearer ")
	token, err := base64.RawURLEncoding.DecodeString(text)
	return token, ok && err == nil && len(token) == operator.TokenSize
}

// authorizeCaller finds the session of a call and checks that its operator's role has the duty. Sessions and operators
// are in the replicated state, so a revocation counts on every node as soon as it is applied.
func (s *Server) authorizeCaller(q *http.Request, r *route) (caller, code.Code) {
	if s.Config.Operators.None || s.isLocalObserver(q) {
		return caller{anonymous: true}, ""
	}
	token, ok := readToken(q.Header)
	if !ok {
		return caller{}, code.Unauthenticated
	}
	who := caller{session: s.Suite.Sum(token)}
	in, err := s.readSession(q.Context(), who.session, r.leaderless)
	session, o := in.session, in.operator
	switch {
	case err != nil:
		return caller{}, code.NoLeader
	case session == nil || o == nil || !session.IsValid(in.now) || o.State != access.OperatorActive:
		return caller{}, code.Unauthenticated
	}
	if r.needs == dutyInquire && !s.Now().Before(session.Ends) { // without a leader the log's time stands still
		return caller{}, code.Unauthenticated
	}
	who.name, who.role = session.Name, o.Role
	if !o.Role.Has(r.needs) {
		return who, code.Forbidden
	}
	if session.NeedsUpdate(in.now) {
		return who, s.touchSession(q.Context(), who.session, r.leaderless)
	}
	return who, ""
}

// operatorSession is a session and its operator, nil where there is none, and the time at which the session's age is
// checked.
type operatorSession struct {
	session  *access.SessionRecord
	operator *access.OperatorRecord
	now      time.Time
}

// readSession reads a session and its operator from the newest state. Without a leader, and only if stale is set, it
// reads this node's own state and takes the log's newest stamp as the time: this node's clock may be wrong, and the
// operator who acknowledges its jump must not be shut out by it.
func (s *Server) readSession(ctx context.Context, digest [32]byte, stale bool) (operatorSession, error) {
	var in operatorSession
	view := func(r consensus.Reader) error {
		v := s.Ledger.View(r)
		var err error
		if in.session, err = v.Session(digest); err != nil || in.session == nil {
			return err
		}
		in.operator, err = v.Operator(in.session.Name)
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
	defer cancel()
	in.now = s.Now()
	err := s.Log.Read(ctx, view)
	if err != nil && stale {
		in.now = s.Log.Status().LastStamp
		err = s.Log.ReadStale(view)
	}
	return in, err
}

// touchSession records that a session is in use. Without a leader that is impossible, and only calls that must work
// alone go on.
func (s *Server) touchSession(ctx context.Context, digest [32]byte, alone bool) code.Code {
	o, err := s.proposeCommand(ctx, &access.UseSession{Session: digest})
	if err != nil && !alone {
		return code.NoLeader
	}
	return o.Code
}

// proposeCommand proposes a command and returns its outcome.
func (s *Server) proposeCommand(ctx context.Context, c state.Command) (state.Outcome, error) {
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
	defer cancel()
	return leader.Propose(ctx, s.Log, c)
}

// proposeAudited proposes an operator's command together with its line of the audit log, in one entry. Persons that
// were sealed with keys no longer in force are sealed again.
func (s *Server) proposeAudited(
	ctx context.Context, event, object string, c state.Command, attrs ...auditlog.Attr,
) (state.Outcome, error) {
	who := callerOf(ctx)
	ctx, cancel := context.WithTimeout(ctx, operatorTimeout)
	defer cancel()
	o, err := s.Vault.Propose(ctx, operatorLog{s.Log, s.newLine(ctx, event, object, "", attrs...)}, c)
	s.Logger.WarnContext(ctx, "audit", slog.String("event", event), slog.String("operator", who.name),
		slog.String("object", object), slog.String("code", string(o.Code)), slog.Bool("done", err == nil && o.Code == ""))
	return o, err
}

// operatorLog is the region's log for commands of operators: it adds the line of the audit log to each.
type operatorLog struct {
	consensus.Log

	line auditlog.Line
}

// Propose proposes a command with its line.
func (l operatorLog) Propose(ctx context.Context, command []byte) ([]byte, error) {
	return l.Log.Propose(ctx, ledger.EncodeCommand(&access.OperatorCommand{Line: l.line, Command: command}))
}

// performCall makes a call and audits it. Before a change it writes the intention into the audit log, and refuses the
// call if that fails, unless the call must work without a leader. The decision on an act writes its own line.
// Afterwards it writes the result, also of calls that only read records of persons.
func (s *Server) performCall(w http.ResponseWriter, q *http.Request, r *route) {
	who := callerOf(q.Context())
	changes := q.Method != http.MethodGet && q.Method != http.MethodHead && !r.reads
	if changes && !r.decides && !who.anonymous && s.auditIntent(q) != nil && !r.leaderless {
		s.sendAnswer(w, q, documentOf(markUnapplied(w, consensus.ErrNoLeader)))
		return
	}
	seen := &statusWriter{ResponseWriter: w, status: http.StatusOK}
	s.serveCall(seen, q, r.handler)
	if !changes && r.needs != dutyAudit {
		return
	}
	event, result := "operator_act", auditlog.ResultDone
	if !changes {
		event = "operator_read"
	}
	if r.change != nil && !who.anonymous {
		return // the line before has the reason, and the act has its own
	}
	if seen.status >= http.StatusBadRequest {
		result = auditlog.ResultRefused
	}
	s.auditCall(q, event, result, seen.status)
}

// auditCall audits how a call has ended.
func (s *Server) auditCall(q *http.Request, event, result string, status int) {
	s.queueLine(q.Context(),
		s.newLine(q.Context(), event, nameCall(q), result, access.Attr("status", strconv.Itoa(status))))
}

// auditIntent writes into the audit log that an operator is about to change something.
func (s *Server) auditIntent(q *http.Request) error {
	return s.writeLine(q.Context(), s.newLine(q.Context(), "operator_act", nameCall(q), auditlog.ResultIntended))
}

// writeLine returns when a line stands in the audit log.
func (s *Server) writeLine(ctx context.Context, l auditlog.Line) error {
	// The log recognises a repeated batch by comparing it with the node's last one. A node name of its own keeps this
	// batch from taking the place of the auditor's.
	c := &access.WriteAudit{Node: s.Config.NodeID + access.DirectSuffix, Lines: []auditlog.Line{l}}
	s.Random(c.Batch[:])
	_, err := s.proposeCommand(ctx, c)
	return err
}

// refuseOperator refuses a call that has no valid session, or whose operator lacks the duty, and audits it.
func (s *Server) refuseOperator(
	w http.ResponseWriter, q *http.Request, who caller, errCode code.Code, needs operator.Duty,
) {
	l := auditlog.Line{
		Event: "operator_refused", Operator: who.name, Object: nameCall(q), Result: auditlog.ResultRefused,
		Attrs: []auditlog.Attr{access.Attr(attrReason, string(errCode))},
	}
	if who.name != "" { // strangers write no texts into the audit log
		l.Attrs = append(l.Attrs, splitReason("given_reason", who.reason)...)
	}
	s.queueLine(q.Context(), l)
	if errCode == code.Unauthenticated {
		w.Header().Set("WWW-Authenticate", `Bearer realm="gongji"`)
	}
	if errCode == code.NoLeader {
		w.Header().Set(admin.UnappliedHeader, "true")
	}
	detail, zh := "", ""
	if errCode == code.Forbidden {
		roles := listRoles(needs)
		detail = fmt.Sprintf("Your role (%s) is not allowed to do this. Ask someone who has the role %s. "+
			"See docs/operations/operators.md.", who.role, strings.Join(roles, " or "))
		zh = fmt.Sprintf("您的角色（%s）无权执行此操作。请交由角色为 %s 的人员办理，各角色的权限见 docs/operations/operators.zh-CN.md。",
			who.role, strings.Join(roles, " 或 "))
	}
	s.sendAnswer(w, q, problemOf(errCode, detail, zh))
}

// listRoles returns the roles that have a duty.
func listRoles(d operator.Duty) []string {
	var roles []string
	for _, r := range []operator.Role{
		operator.RoleObserver, operator.RoleOperator, operator.RoleSecurity, operator.RoleAuditor,
	} {
		if r.Has(d) {
			roles = append(roles, string(r))
		}
	}
	return roles
}

// applyChange makes a change at once, and answers with what became of its command.
func (s *Server) applyChange(ctx context.Context, c *change) (any, error) {
	var out state.Outcome
	var err error
	switch {
	case c.isEmpty():
		s.queueLine(ctx, s.newLine(ctx, c.event, c.object, auditlog.ResultDone))
	case c.event == "":
		out, err = s.proposeCommand(ctx, c.command)
	default:
		out, err = s.proposeAudited(ctx, c.event, c.object, c.command)
	}
	if err != nil {
		return nil, err
	}
	return readView(ctx, s, func(v ledger.View) (any, error) {
		return s.answerTo(v, c.command, out)
	})
}

// answerTo returns the answer to a command that was applied: a problem, what was changed, or noContent.
func (s *Server) answerTo(v ledger.View, c state.Command, out state.Outcome) (any, error) {
	var done any = noContent
	switch c := c.(type) {
	case *access.RegisterPlatform, *access.RevokePlatform:
		explainPlatformRefusal(&out)
		done = client.PlatformChange{KeyID: out.ID, Unchanged: out.Replay}
	case *ledger.EnterLifeEvents:
		explainStaleKeys(&out)
		done = lifeevent.AnswerOf(c, out.Parts)
	case *ledger.SetRules, *ledger.WithdrawRules:
		done = admin.RulesChange{EffectiveFrom: out.ID, Unchanged: out.Replay}
	case *ledger.PostEntries:
		done = entriesAnswer(c, out.Parts)
	case *ledger.BookBank:
		if c.Kind != ledger.BookConfirm && out.Code == "" {
			return approval.Reader{View: v, InForce: s.Ledger.InForce(), Hash: s.Suite.Sum}.Summarize(c)
		}
	case *ledger.DestroyKey:
		if out.Code == ledger.CodeKeyNeeded {
			return s.completeProblem(keyNeededProblem(out.Field)), nil
		}
		all, err := v.Destructions()
		if err != nil {
			return nil, err
		}
		if d := all[c.ID]; d != nil {
			done = s.destructionOf(d)
		}
	}
	if out.Code != "" {
		return s.completeProblem(problemOf(out.Code, out.Detail, out.DetailZH)), nil
	}
	return done, nil
}

// readBody decodes a JSON body and refuses unknown fields.
func readBody(w http.ResponseWriter, q *http.Request, limit int64, into any) error {
	if decodeBody(w, q, limit, into) != nil {
		return refuse(code.InvalidRequest)
	}
	return nil
}

// decodeBody decodes a JSON body, which must be one object without unknown fields.
func decodeBody(w http.ResponseWriter, q *http.Request, limit int64, into any) error {
	d := json.NewDecoder(http.MaxBytesReader(w, q.Body, limit))
	d.DisallowUnknownFields()
	if err := d.Decode(into); err != nil {
		return err
	}
	if !errors.Is(d.Decode(new(any)), io.EOF) {
		return errors.New("the body contains more than one JSON object")
	}
	return nil
}

// statusWriter records the status of an answer.
type statusWriter struct {
	http.ResponseWriter

	status int
}

// WriteHeader records the status.
func (s *statusWriter) WriteHeader(status int) {
	s.status = status
	s.ResponseWriter.WriteHeader(status)
}

// Unwrap gives http.ResponseController the writer below.
func (s *statusWriter) Unwrap() http.ResponseWriter { return s.ResponseWriter }
