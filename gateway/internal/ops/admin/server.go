// Package admin implements a node's admin API. It also imports the initial data that the configuration specifies into
// the region's state.
//
// routes.go lists the endpoints. guard.go authenticates and authorizes callers, and acts.go implements approval
// requests (dual control). The JSON types are in gateway/client/admin.
package admin

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gongji/adapters"
	"gongji/consensus"
	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/backup"
	"gongji/gateway/internal/cluster/members"
	"gongji/gateway/internal/cluster/rotate"
	"gongji/gateway/internal/cluster/setup"
	"gongji/gateway/internal/cluster/upkeep"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/ops/overview"
	"gongji/gateway/internal/serving/api"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/serving/service"
	"gongji/gateway/internal/support/textfile"
	"gongji/gateway/trust"
	"gongji/gateway/version"
)

const (
	headerTimeout = 5 * time.Second
	headerMax     = 16 << 10
	exportStall   = 2 * time.Minute // for one write, because a client that stops reading holds the view
	exportPage    = 1024            // records that are scanned, and lines that are written, between two yields
)

// Log is the region's log, with what operators do to the node itself.
type Log interface {
	consensus.Log
	Digests() map[uint64]string
}

// Deps are what a Server works with; all are needed.
type Deps struct {
	Config   config.Config
	Log      Log
	Ledger   *ledger.Ledger
	Exchange *exchange.Exchange
	Service  *service.Service
	Vault    *vault.Vault
	Rotator  *rotate.Rotator
	Upkeep   *upkeep.Keeper
	Members  *members.Keeper
	Relief   Relief
	Shipper  *backup.Shipper // may be nil
	Overview *overview.Watch
	Expiries *trust.Watch
	Files    *textfile.Watch
	Suite    crypto.Suite
	Keys     crypto.KeyKeeper
	Sealer   federation.Sealer
	Roots    federation.Roots
	// NodeKeys asks all members for their keys. MissingKeys returns the listed keys that this node lacks.
	NodeKeys    func(ctx context.Context) admin.RegionKeys
	MissingKeys func() admin.MissingKeys
	// AcknowledgeClock records that an operator has checked the clock.
	AcknowledgeClock func(ctx context.Context)
	// IssueCertificate has the online CA certify the TLS key to which a platform key is bound.
	IssueCertificate func(keyID string, public []byte) (client.PlatformCertificate, error)
	// Findings returns the problems that only the node knows, for the status.
	Findings func() []admin.Finding
	// CheckHealth renews those findings, and probes the core system.
	CheckHealth func(ctx context.Context) admin.Core
	// AskNode sends a question to another node, whose AnswerNode responds. BundlePart returns a part of this node's
	// support bundle, other than its status and its metrics.
	AskNode    func(ctx context.Context, addr string, request []byte) ([]byte, error)
	BundlePart func(name string) ([]byte, error)
	// ObserverToken opens the routes that are marked as local. If it is empty, there is none.
	ObserverToken string
	// HighestGeneration returns the highest generation that the state, the core system or the backup target knows.
	HighestGeneration func(ctx context.Context) (uint64, error)
	// JudgeDirectory returns what is wrong with a directory's certificates; present is the one in force, or nil.
	JudgeDirectory func(next, present *federation.Directory) []trust.Problem
	// Platform converts a platform's key for the API; an error means that it cannot be used.
	Platform func(*access.PlatformKey) (*api.Platform, error)
	API      http.Handler // serves servicePaths
	Archives string       // the folder of this node's archives of evidence
	Audit    func(ctx context.Context, event string, attrs ...slog.Attr)
	Now      func() time.Time
	Random   func([]byte)
	Logger   *slog.Logger

	// ConfirmSignature has the key module verify a valid signature too. It is optional. Error: crypto.ErrAway.
	ConfirmSignature func(public crypto.Public, message, sig []byte) error
}

// Server serves the operators' API of one node. Safe for concurrent use.
type Server struct {
	Deps

	logins   *logins
	tokens   *trust.Operators
	browsers *browsers
	searches chan struct{}      // has an item for each that runs
	uploads  chan struct{}      // has an item while a bank statement is read
	bundles  chan struct{}      // has an item while a support bundle is collected
	officers []admin.Enrollment // of the operators' file

	obstacle atomic.Pointer[admin.Finding] // why the recovery of a restored region does not begin automatically
}

// New makes a server, and fails if the operators' file or a platform's key in the configuration is wrong: without
// operators nobody could administer the region.
func New(d Deps) (*Server, error) {
	s := &Server{Deps: d, logins: newLogins(), browsers: newBrowsers(), searches: make(chan struct{}, searchesMax)}
	s.uploads, s.bundles = make(chan struct{}, 1), make(chan struct{}, 1)
	for _, p := range d.Config.Platforms {
		if _, err := s.platformOf(p); err != nil {
			return nil, err
		}
	}
	var err error
	if s.tokens, err = trust.OpenOperators(d.Config.Operators, d.Suite, d.Files); err != nil || d.Config.Operators.None {
		return s, err
	}
	if s.officers, err = s.readOfficers(); errors.Is(err, ErrTextAfterOfficers) {
		s.Logger.WarnContext(context.Background(), "ignoring the text after the closing brace of operators.file")
		return s, nil
	}
	return s, err
}

// HTTPServer returns the server of the operators' listener.
func (s *Server) HTTPServer() *http.Server {
	h := &http.Server{Handler: s.requireCert(s.Handler()), ReadHeaderTimeout: headerTimeout, MaxHeaderBytes: headerMax}
	h.RegisterOnShutdown(s.browsers.endStreams)
	return h
}

// readState reads the region's newest state.
func (s *Server) readState(ctx context.Context, read func(ledger.View) error) error {
	return s.Log.Read(ctx, func(r consensus.Reader) error { return s.Ledger.ReadWithArchives(r, read) })
}

// pacedExport is the state that an export reads, and the response that it writes.
type pacedExport struct {
	consensus.Reader

	w     http.ResponseWriter
	stall time.Duration
	yield func() error

	reads, lines, yielded int64
	hasBegun              bool
	err                   error
}

func (e *pacedExport) count(reads, lines int64) {
	if e.reads, e.lines = e.reads+reads, e.lines+lines; e.reads+e.lines >= e.yielded+exportPage {
		e.yielded, e.err = e.reads+e.lines, e.yield()
	}
}

func (e *pacedExport) Scan(lo, hi []byte, visit func(key, value []byte) bool) {
	e.Reader.Scan(lo, hi, func(key, value []byte) bool {
		e.count(1, 0)
		return visit(key, value)
	})
}

func (e *pacedExport) Write(p []byte) (int, error) {
	if e.count(0, int64(bytes.Count(p, []byte{'\n'}))); e.err != nil {
		return 0, e.err
	}
	e.setDeadline(time.Now().Add(e.stall))
	defer e.setDeadline(time.Time{}) // HTTP/2 also enforces a deadline between writes.
	e.hasBegun = true
	return e.w.Write(p)
}

func (e *pacedExport) setDeadline(at time.Time) {
	_ = http.NewResponseController(e.w).SetWriteDeadline(at) // It fails only without a connection.
}

// errBrokenOff marks the error of an export whose response had begun.
var errBrokenOff = errors.New("the export was interrupted")

// exportView calls write with the region's newest state. The export ends early if a write takes longer than stall, or
// if its view keeps the node from installing a snapshot. A response that has begun is then broken off, so that no
// client takes a part for the whole.
func (s *Server) exportView(
	w http.ResponseWriter, q *http.Request, stall time.Duration,
	write func(context.Context, consensus.Reader, io.Writer) error,
) error {
	ctx, cancel := context.WithCancel(q.Context())
	defer cancel()
	waiting := time.AfterFunc(stall, cancel)
	defer waiting.Stop()
	e := &pacedExport{w: w, stall: stall}
	err := s.Log.Read(ctx, func(r consensus.Reader) error {
		waiting.Stop()
		job := leader.BeginJob(s.Log, "export "+q.URL.Path, "导出 "+q.URL.Path)
		defer job.End()
		e.Reader = r
		e.yield = func() error {
			if view, ok := r.(interface{ IsReplaced() bool }); ok && view.IsReplaced() {
				cancel()
			}
			job.SetProgress(cmp.Or(e.lines, e.reads), 0)
			return job.Yield(ctx, 0)
		}
		defer func() { e.setDeadline(time.Now().Add(stall)) }() // for the rest of the response
		return write(ctx, e, e)
	})
	if err == nil || !e.hasBegun {
		return err
	}
	_ = http.NewResponseController(w).Flush() // The client then knows that it has reached the node.
	e.setDeadline(time.Unix(1, 0))
	return fmt.Errorf("%w: %w", errBrokenOff, err)
}

// endExport returns the handler's result after exportView has written a file.
func (s *Server) endExport(q *http.Request, err error) (any, error) {
	if errors.Is(err, errBrokenOff) {
		s.Logger.WarnContext(q.Context(), "failed to send a complete export", slog.String("path", q.URL.Path),
			slog.String("error", err.Error()))
	} else if err != nil {
		return nil, err
	}
	return ownAnswer{}, nil
}

// exportWithArchives is exportView for exports that also read payment archives.
func (s *Server) exportWithArchives(
	w http.ResponseWriter, q *http.Request, write func(context.Context, ledger.View, io.Writer) error,
) error {
	return s.exportView(w, q, exportStall, func(ctx context.Context, r consensus.Reader, out io.Writer) error {
		return s.Ledger.ReadWithArchives(r, func(v ledger.View) error { return write(ctx, v, out) })
	})
}

// servicePaths are the paths that load balancers and monitoring ask for. The operators' listener serves them too,
// without a client certificate and without a session, because they contain no personal data.
func servicePaths() []string { return []string{"/healthz", "/readyz", "/metrics"} }

// requireCert requires a client certificate if the configuration names an authority that issues them. The TLS handshake
// only checks a certificate that is sent, since monitoring has none for servicePaths.
func (s *Server) requireCert(next http.Handler) http.Handler {
	if s.Config.AdminTLS.ClientCAFile == "" {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		isOpen := slices.Contains(servicePaths(), q.URL.Path) || q.URL.Path == setup.JoinPath
		if isOpen || q.TLS != nil && len(q.TLS.VerifiedChains) > 0 || s.isLocalObserver(q) {
			next.ServeHTTP(w, q)
			return
		}
		s.setHeaders(w)
		s.sendAnswer(w, q, problemOf(code.Forbidden,
			"A client certificate is required. Specify it with --tls-cert and --tls-key.",
			"请出示客户端证书：--tls-cert 和 --tls-key。"))
	})
}

// changer checks a call of two persons, and makes its change.
type changer func(w http.ResponseWriter, q *http.Request) (*change, error)

// duty is a right that a call requires of an operator; each role has some of them.
type duty = operator.Duty

// The duties.
const (
	dutyObserve = operator.Observe // sees the state of the region, no personal data
	dutyOperate = operator.Operate // changes how the region runs
	dutySecure  = operator.Secure  // keys, directory, platforms, operators
	dutyAudit   = operator.Audit   // reads records of persons, decisions and the audit log
	dutyInquire = operator.Inquire // finds payments and opens their persons
)

// plainHandler is the handler for one of package http.
func plainHandler(h http.HandlerFunc) handler {
	return func(w http.ResponseWriter, q *http.Request) (any, error) {
		h(w, q)
		return ownAnswer{}, nil
	}
}

// Handler is the operators' API.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	for _, r := range s.routes() {
		mux.HandleFunc(r.pattern, s.guardRoute(&r))
	}
	for _, path := range servicePaths() {
		mux.Handle("GET "+path, s.API)
	}
	return mux
}

func (s *Server) acknowledgeClock(_ http.ResponseWriter, q *http.Request) (any, error) {
	s.AcknowledgeClock(q.Context())
	return noContent, nil
}

// expiriesMax bounds the list in the status, which begins with what expires first.
const expiriesMax = 32

func (s *Server) showStatus(_ http.ResponseWriter, q *http.Request) (any, error) {
	var health *admin.Health
	var asking sync.WaitGroup
	ctx := q.Context()
	if q.URL.Query().Get("nodes") == "all" {
		asking.Go(func() { health = s.collectHealth(ctx) })
	}
	out, err := s.describeStatus(ctx, isThorough(q))
	s.addReachability(q, &out)
	asking.Wait()
	out.Health = health
	return out, err
}

func (s *Server) describeStatus(ctx context.Context, thorough bool) (admin.Status, error) {
	if thorough {
		s.Exchange.ProbePeers(ctx)
	}
	links, err := s.describeLinks()
	if err != nil && !errors.Is(err, consensus.ErrNoLeader) { // A node has no state while its cluster is forming.
		return admin.Status{}, err
	}
	out := admin.Status{Version: version.String(), Log: s.Log.Status(), Peers: links.Links, Expiries: []admin.Expiry{}}
	out.Paused = s.Ledger.InForce().IsPaused(federation.Region(s.Config.Region))
	out.Recovery = search.DescribeHistory(s.Ledger.InForce().History, federation.Region(s.Config.Region))
	lead, _ := s.Log.Leadership()
	out.Leader, out.Core, out.MissingKeys = lead.LeaderID, s.describeCore(ctx, thorough), s.MissingKeys()
	out.Backup, out.Members = backup.JudgeLast(s.Config.DataDir, s.Ledger.InForce()), s.Members.ListMembers()
	roots := s.findRoots(s.Ledger.InForce())
	out.Directory = admin.Directory{Threshold: roots.Threshold, Roots: len(roots.Keys)}
	out.ContinuousBackup = s.Shipper.Status()
	if d := s.Ledger.InForce().Directory; d != nil {
		out.Directory.Version, out.Directory.Expires = d.Version(), d.Expires()
	}
	if out.Now = s.Now(); thorough {
		s.addFindings(ctx, &out)
	}
	for _, e := range s.Expiries.Expiries() {
		if len(out.Expiries) == expiriesMax {
			break
		}
		out.Expiries = append(out.Expiries, admin.Expiry{
			Kind: string(e.Kind), Member: string(e.Region), Name: e.Name, Use: string(e.Use), NotAfter: e.At,
			DaysLeft: int(e.DaysLeft(out.Now)),
		})
	}
	return out, nil
}

func (s *Server) showDigest(http.ResponseWriter, *http.Request) (any, error) {
	digests := make(map[string]string)
	var applied uint64
	for index, d := range s.Log.Digests() {
		digests[strconv.FormatUint(index, 10)] = d
		applied = max(applied, index)
	}
	return admin.Digests{Applied: applied, Digests: digests}, nil
}

// listAccounts lists the accounts of the embedded book with clear identity numbers, for auditors and for the testnet.
func (s *Server) listAccounts(_ http.ResponseWriter, r *http.Request) (any, error) {
	if err := s.requireBook(); err != nil {
		return nil, err
	}
	out := admin.Accounts{Accounts: []admin.Account{}}
	err := s.readState(r.Context(), func(v ledger.View) error {
		return v.Accounts(func(no string, a adapters.Account, opening money.Amount) error {
			if a.Scheme != adapters.SchemeEmployee {
				return nil
			}
			p, err := v.Person(no)
			if err != nil || p == nil {
				return err
			}
			who, err := s.Vault.Open(p.Sealed)
			if err != nil {
				return err
			}
			out.Accounts = append(out.Accounts, admin.Account{
				Region: s.Config.Region, IDNumber: who.Number.Clear(), Opening: opening.String(),
				Balance: money.Amount(a.Balance).String(), Held: money.Amount(a.Held).String(),
			})
			return nil
		})
	})
	return out, err
}

// readView is readState for a function that returns a value.
func readView[T any](ctx context.Context, s *Server, read func(ledger.View) (T, error)) (T, error) {
	return leader.ReadState(ctx, s.Log, s.Ledger, read)
}
