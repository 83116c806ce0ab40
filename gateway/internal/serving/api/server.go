package api

// This file has the HTTP server of the API: its routes, and the way of a request from any node to the leader.

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"path"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/consensus"
	"gongji/gateway/internal/audit/auditwriter"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/support/telemetry"
)

// Deps is what the server needs.
type Deps struct {
	Region    string // the region that this gateway speaks for
	Service   Service
	Log       consensus.Log
	Addresses func(id string) string // the API address of a node of the region; nil: none is known
	Hasher    Hasher                 // SM3
	// Keys tells what is in force of a key; nil for an unknown one. What it points to is never changed. nil: no key is
	// known.
	Keys            func(id string) *Platform
	Attempt         func() uint64 // random, no secret; nil: the system's
	UnsignedAllowed bool          // only where the API listens on loopback
	// Audit writes refusals of callers to the audit log; nil: none is written. No identity and nothing of a request's
	// body stands in it.
	Audit    func(event string, attrs ...slog.Attr)
	Clock    func() time.Time
	Logger   *slog.Logger
	Metrics  prometheus.Registerer
	Gatherer prometheus.Gatherer // what /metrics shows
	Tracer   *telemetry.Tracer   // nil: no traces
	// AuditRead records a call that revealed something about people. It must not block, and it may be nil.
	AuditRead func(ctx context.Context, r auditwriter.Read)
	// National is what the region speaks the national mobile-payment convention with; nil: it does not.
	National *NationalKeys
	// Forwarded is the header in which fronts send whole certificates. It has no name if they do not.
	Forwarded CertificateHeader
	// ConcurrentMax bounds the requests that are worked on at a time, 0 for ConcurrentStandard. More are rate_limited.
	ConcurrentMax int
	// HoldBack is how long a request waits for a leader; 0: it is refused at once.
	HoldBack time.Duration
	// Serves reports whether Service can work, on a node that leads; nil: it always can.
	Serves func() bool
	// Objection returns why the node serves no platform until operators act, in English and Chinese. It may be nil.
	Objection func() (string, string)
	// FetchReads returns HandOnReads of the node that led a term, or nothing, in a bounded time; nil: nobody is asked.
	FetchReads func(term uint64) []byte
	// PaymentRejected is called on the node that received a request for a new payment, if the response is an error. It
	// must be fast, and it may be nil.
	PaymentRejected func(why code.Code)
	// RejectsPayments reports whether Service would reject a platform's new payment immediately. It may be nil.
	RejectsPayments func(platform string) bool
	// Certificates may be nil. Then no client certificate is remembered or renewed.
	Certificates Certificates
}

// ConcurrentStandard is far above what keeps a group busy (a thousand requests that wait for their entry), and
// keeps the bodies in memory below 300 MB.
const ConcurrentStandard = 4096

// errDeps: something that the server needs is missing.
var errDeps = errors.New("api: incomplete dependencies")

// Server serves the API of one node. Make it with New; it starts no goroutine. Safe for concurrent use.
type Server struct {
	Deps
	auth      *auth
	metrics   *metrics
	slots     atomic.Int64  // requests in progress
	bills     chan struct{} // one for each daily bill that is being written
	mux       *http.ServeMux
	byPattern map[string]*operation
	byID      map[string]*operation
	shapes    func() (map[string]shape, error) // read when the first envelope arrives

	gate         gate
	lastOverload atomic.Pointer[overloadSeen]
}

var _ http.Handler = (*Server)(nil)

// New makes the server. Its Handler is to be given to the Log, which brings it the requests of the other nodes.
func New(d Deps) (*Server, error) {
	if d.Service == nil || d.Log == nil || d.Hasher == nil || d.Clock == nil || d.Logger == nil ||
		d.Metrics == nil || d.Gatherer == nil || !person.ValidRegion(d.Region) {
		return nil, errDeps
	}
	m, err := newMetrics(d.Metrics)
	if err != nil {
		return nil, err
	}
	if d.Keys == nil {
		d.Keys = func(string) *Platform { return nil }
	}
	if d.Attempt == nil {
		d.Attempt = rand.Uint64
	}
	if d.ConcurrentMax <= 0 {
		d.ConcurrentMax = ConcurrentStandard
	}
	f := &Server{
		Deps: d, auth: newAuth(d), metrics: m, bills: make(chan struct{}, billsMax),
		mux: http.NewServeMux(), byPattern: map[string]*operation{}, byID: map[string]*operation{},
	}
	f.shapes = sync.OnceValues(func() (map[string]shape, error) { return readShapes(openAPI, Operations()) })
	f.addRoutes(d.Gatherer)
	l, _ := d.Log.Leadership()
	f.auth.term.updateLeadership(l, d.Clock())
	return f, nil
}

// addRoutes fills the mux: the operations, the service paths, and what is neither.
func (s *Server) addRoutes(gatherer prometheus.Gatherer) {
	for _, op := range operations() {
		s.byPattern[op.pattern()], s.byID[op.ID] = &op, &op
		s.mux.HandleFunc(op.pattern(), func(w http.ResponseWriter, r *http.Request) {
			a := s.serveOperation(r, &op)
			if op.ID != dailyBillID || a.code != "" {
				s.sendAnswer(w, a)
			} else if err := s.sendBill(w, r, a.body); err != nil {
				s.sendAnswer(w, s.refusalAnswer(apiError(err, false)))
			}
		})
	}
	s.mux.HandleFunc(nationalPattern, func(w http.ResponseWriter, r *http.Request) {
		op, ok := s.findOperation(r, nationalPattern)
		if !ok {
			s.sendAnswer(w, s.unknownPath())
			return
		}
		s.sendAnswer(w, s.serveOperation(r, op))
	})
	s.addNodeRoutes(gatherer)
	// A wrong method lands here too: it is as unknown as a path.
	s.mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { s.sendAnswer(w, s.unknownPath()) })
}

func (s *Server) unknownPath() answer { return s.refusalAnswer(&Error{Code: code.NotFound}) }

// ServeHTTP serves one request. It returns the request's Gongji-Call, by which a client recognizes its own response.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Date", s.Clock().UTC().Format(http.TimeFormat)) // clients date their signatures by it
	if id := r.Header.Get(headerCall); validID(id) {
		w.Header().Set(headerCall, id)
	}
	if path.Clean(r.URL.Path) != r.URL.Path {
		s.sendAnswer(w, s.unknownPath()) // the mux would redirect; clients must use the exact path
		return
	}
	s.mux.ServeHTTP(w, r)
}

// leaderAddress is the API address of the leader, "" while there is none.
func (s *Server) leaderAddress() string {
	l, _ := s.Log.Leadership()
	if s.Addresses == nil {
		return ""
	}
	return s.Addresses(l.LeaderID)
}

// serveOperation answers one operation, on this node or at the leader.
func (s *Server) serveOperation(r *http.Request, op *operation) answer {
	started := s.Clock()
	s.gate.lastCall.Store(started.UnixMicro())
	release, ok := s.takeSlot(op)
	if !ok {
		a := s.refusalAnswerFor(r.Context(), op, &Error{Code: code.RateLimited})
		s.observeAnswer(r.Context(), op, a, started)
		return a
	}
	defer release()
	ctx, cancel := context.WithTimeout(r.Context(), op.timeLimitOf(r)+forwardSlack)
	defer cancel()
	a := s.performOrForward(ctx, r, op)
	s.observeAnswer(ctx, op, a, started)
	return a
}

// performOrForward performs an operation if this node leads, and forwards it to the leader otherwise.
func (s *Server) performOrForward(ctx context.Context, r *http.Request, op *operation) answer {
	body, e := readBody(r)
	if e != nil {
		return s.refusalAnswerFor(ctx, op, e)
	}
	var a answer
	s.holdBack(ctx, func() hindrance {
		if l, _ := s.Log.Leadership(); l.Leader {
			a = s.performIfServing(ctx, op, r, body)
		} else {
			a = s.forwardToLeader(ctx, op, r, body)
		}
		return a.hindrance
	})
	s.noteCertificate(r, body, a)
	if op.ID == certificateID && a.status == http.StatusOK {
		return s.answerCertificate(ctx, r)
	}
	return a
}

// readBody reads at most what the form allows and a byte: what is larger is refused, not read.
func readBody(r *http.Request) ([]byte, *Error) {
	most := bodyMaxOf(r)
	if r.ContentLength > int64(most) {
		return nil, errTooLarge()
	}
	body, err := io.ReadAll(io.LimitReader(r.Body, int64(most)+1))
	switch {
	case len(body) > most:
		return nil, errTooLarge()
	case err != nil:
		return nil, invalidRequest("", "The body could not be read.", "无法读取请求体。")
	}
	return body, nil
}

// call is one operation under way at the leader.
type call struct {
	*Server
	r         *http.Request
	caller    Caller
	body      []byte
	operation string // its id
	subject   subject
}

// performOperation answers an operation on the leader. A panic is caught and answered as an internal error, so that no
// request can stop the node.
func (s *Server) performOperation(ctx context.Context, op *operation, r *http.Request, body []byte) answer {
	ctx, cancel := context.WithTimeout(ctx, op.timeLimitOf(r))
	defer cancel()
	var a answer
	func() {
		defer func() {
			if recover() != nil {
				// The value of the panic may hold personal data of the request; the stack holds addresses only.
				s.Logger.ErrorContext(ctx, "panic while handling a request",
					slog.String("operation", op.ID), slog.String("stack", string(debug.Stack())))
				a = s.refusalAnswer(apiError(errPanic, op.Write))
			}
		}()
		a = s.answerRequest(ctx, op, r, body)
	}()
	return a
}

// answerRequest identifies the caller and answers the call.
func (s *Server) answerRequest(ctx context.Context, op *operation, r *http.Request, body []byte) answer {
	l, _ := s.Log.Leadership()
	s.auth.term.updateLeadership(l, s.Clock())
	if isNational(r) {
		return s.nationalCall(ctx, op, r, body)
	}
	if s.isExcess(op, r, body) {
		return s.refusalAnswerFor(ctx, op, NewOverload(s.Region))
	}
	caller, wrong := s.auth.identifyCaller(r, body, op.Operation)
	if wrong != nil {
		s.auditClaim(op, wrong)
		return s.refusalAnswerFor(ctx, op, wrong.apiError())
	}
	c := &call{Server: s, r: r, caller: caller, body: body}
	return c.answerCall(ctx, op)
}

// performCall does what a known caller asks. A signed write puts its nonce into the log with its command. Where no
// command was written (the write was refused, or had been done before) and for a read dated ahead, the nonce is logged
// by itself.
func (c *call) performCall(ctx context.Context, op *operation) answer {
	if c.caller.Ahead && !op.Write {
		if err := c.Service.SpendNonce(ctx, *c.caller.Signed); err != nil {
			return c.refusalAnswerFor(ctx, op, apiError(err, false))
		}
	}
	c.operation = op.ID
	c.auditMissingEvidence(op, c.caller)
	a, err := op.run(ctx, c)
	if c.caller.Signed != nil && op.Write && (err != nil || a.replay) && isDecided(err) {
		if spent := c.Service.SpendNonce(ctx, *c.caller.Signed); spent != nil {
			err = spent
		}
	}
	c.auditRead(ctx, op, a, err)
	if err == nil {
		return c.keepGrantID(ctx, op, a)
	}
	refused := apiError(err, op.Write)
	if refused.Code == code.NotFound && strings.Contains(op.Path, "{payment_id}") {
		if info, failed := c.Service.Info(ctx); failed == nil && info.Recovering && info.Incomplete {
			refused = apiError(&Error{Code: code.RegionRecovering}, op.Write) // it may still be recovered
		}
	}
	if refused.Code == code.RequestClosed && op.ID != "createPayment" { // The ID belongs to another kind of request.
		refused = &Error{Code: code.Conflict}
	}
	if refused.Code == codeInternal {
		c.subject.fault = err
	}
	return c.refusalAnswerFor(ctx, op, refused)
}

// isDecided reports whether an error is the final answer to a write. The others mean that nothing happened (no leader),
// or that the command may still be written and then carries the nonce.
func isDecided(err error) bool {
	for _, open := range []error{
		consensus.ErrNoLeader, consensus.ErrStopped, consensus.ErrBusy, consensus.ErrUnknown, context.DeadlineExceeded,
		context.Canceled,
	} {
		if errors.Is(err, open) {
			return false
		}
	}
	return true
}

// errPanic is answered when a request has caused a panic.
var errPanic = errors.New("api: panic")

// refusalAnswerFor is refusalAnswer, with the hotline where making a grant failed.
func (s *Server) refusalAnswerFor(ctx context.Context, op *operation, e *Error) answer {
	s.countOverload(e)
	p := s.completeProblem(e)
	if op.hotline && p.Status >= http.StatusBadRequest && p.Status < http.StatusInternalServerError {
		if rules, err := s.Service.Rules(ctx); err == nil {
			p.Hotline = rules.Hotline
		}
	}
	return s.problemAnswer(p)
}

// Bounds of the server, against slow or hostile clients.
const (
	headerBytesMax    = 16 << 10
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 15 * time.Second
	writeTimeout      = 75 * time.Second // above the longest operation
	idleTimeout       = 2 * time.Minute
)

// HTTPServer makes the HTTP server for clients that connect directly, with its bounds set.
func (s *Server) HTTPServer() *http.Server { return s.newHTTPServer(http.HandlerFunc(s.serveDirect)) }

// FrontServer makes the HTTP server for trusted fronts. pins are the KeyDigests of their certificates.
func (s *Server) FrontServer(pins []string) *http.Server {
	return s.newHTTPServer(s.frontHandler(pins))
}

func (s *Server) newHTTPServer(handler http.Handler) *http.Server {
	return &http.Server{
		Handler: handler, MaxHeaderBytes: headerBytesMax, ReadHeaderTimeout: readHeaderTimeout, ReadTimeout: readTimeout,
		WriteTimeout: writeTimeout, IdleTimeout: idleTimeout,
		ErrorLog: slog.NewLogLogger(s.Logger.Handler(), slog.LevelDebug),
	}
}
