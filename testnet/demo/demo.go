// Package demo serves the testnet's demo page: a citizen's phone, a cashier's desk and the three regions. The page is
// made of static files without a build step. The server forwards its calls to the nodes' platform API, because a
// browser cannot call other origins, and it stops and starts nodes. The gateway's program does not contain it.
package demo

import (
	"context"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"path"
	"slices"
	"sync"
	"time"

	"gongji/testnet/check"
	"gongji/testnet/poll"
	"gongji/testnet/topology"
)

const (
	// contentPolicy is the console's policy. Trusted types without a policy make the browser reject text as markup.
	contentPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
		"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; " +
		"trusted-types 'none'"
	readTimeout = 10 * time.Second
	// callTimeout is longer than the 35 s that the page waits for a node.
	callTimeout = 40 * time.Second
	// documentMax limits what the server reads from a node into memory.
	documentMax = 1 << 20
)

//go:embed web
var web embed.FS

// sharedFiles are the console's files that the page uses too. The console is internal to the gateway, so the server
// downloads them from a node once.
var sharedFiles = []string{"dom.js", "icon.svg"}

// mediaTypes do not depend on the machine's table, as those of package mime do.
var mediaTypes = map[string]string{
	".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml",
}

// Nodes stops and starts the nodes. runner.Federation implements it.
type Nodes interface {
	// StopNode stops a node for the given time. A time of 0 starts it.
	StopNode(id string, duration time.Duration)
	// StoppedFor returns how much longer a node stays stopped.
	StoppedFor(id string) time.Duration
}

// Options describes the federation behind the page.
type Options struct {
	Session topology.Session
	// Federation changes when the data folder is created again. The page then discards what it has saved.
	Federation string
	Nodes      Nodes
	// Journal receives the payments and refunds in the responses to the page, for invariant I-8.
	Journal *check.Journal
	// Check runs the invariant check. It is nil for a sandbox.
	Check func(ctx context.Context) (*check.Report, error)
	// Sandbox serves the paths below /sandbox/. It is nil for a regular testnet.
	Sandbox http.Handler
	// Now is the testnet's clock. If it is nil, the machine's clock is used.
	Now func() time.Time
	// Advance moves that clock. If it is nil, the page has no button for that.
	Advance func(ctx context.Context, r AdvanceRequest) AdvanceResult
}

// Server serves the page.
type Server struct {
	o        Options
	client   *http.Client
	shared   map[string][]byte
	checking sync.Mutex
}

// New creates a server. The first node must be running, because New downloads the console's files from it.
func New(ctx context.Context, o Options) (*Server, error) {
	if o.Now == nil {
		o.Now = time.Now
	}
	s := &Server{o: o, client: &http.Client{Transport: &http.Transport{}}, shared: map[string][]byte{}}
	for _, name := range sharedFiles {
		data, err := s.download(ctx, o.Session.Regions[0].Nodes[0].Admin+"/console/"+name)
		if err != nil {
			return nil, fmt.Errorf("demo: download the console's %s: %w", name, err)
		}
		s.shared[name] = data
	}
	return s, nil
}

// Listen opens the preferred loopback address, or a free port if another program uses that address.
func Listen(ctx context.Context, preferred string) (net.Listener, error) {
	var config net.ListenConfig
	if l, err := config.Listen(ctx, "tcp", preferred); err == nil {
		return l, nil
	}
	return config.Listen(ctx, "tcp", "127.0.0.1:0")
}

// Run serves the page until ctx ends, and closes the listener.
func (s *Server) Run(ctx context.Context, l net.Listener) error {
	defer s.client.CloseIdleConnections()
	server := &http.Server{
		Handler: s.Handler(), ReadHeaderTimeout: readTimeout, IdleTimeout: time.Minute, WriteTimeout: callTimeout,
	}
	stop := context.AfterFunc(ctx, func() { _ = server.Close() })
	defer stop()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return fmt.Errorf("demo: %w", err)
	}
	return nil
}

// Handler returns the handler for all paths. It rejects requests for a host other than this machine, which defeats DNS
// rebinding. Only the page's files are available to requests from other sites, so that a link to the page works.
func (s *Server) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", s.serveFile)
	mux.HandleFunc("GET /{file}", s.serveFile)
	mux.Handle("GET /demo/setup", sameOrigin(s.serveSetup))
	mux.Handle("GET /demo/nodes", sameOrigin(s.serveNodes))
	mux.Handle("POST /demo/stop/{target}", sameOrigin(s.stopFor(StopTime)))
	mux.Handle("POST /demo/start/{target}", sameOrigin(s.stopFor(0)))
	mux.Handle("POST /demo/check", sameOrigin(s.serveCheck))
	mux.Handle("GET /demo/time", sameOrigin(s.serveTime))
	mux.Handle("GET /demo/clearing", sameOrigin(s.serveClearing))
	if s.o.Advance != nil {
		mux.Handle("POST /demo/advance", sameOrigin(s.serveAdvance))
	}
	if s.o.Sandbox != nil {
		mux.Handle("GET /sandbox/", sameOrigin(s.o.Sandbox.ServeHTTP))
	}
	s.addProxies(mux)
	return http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		w.Header().Set("Content-Security-Policy", contentPolicy)
		w.Header().Set("Cross-Origin-Opener-Policy", "same-origin")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		w.Header().Set("Referrer-Policy", "no-referrer")
		w.Header().Set("Cache-Control", "no-store")
		if !slices.Contains([]string{"127.0.0.1", "localhost", "::1"}, (&url.URL{Host: q.Host}).Hostname()) {
			refuse(w, http.StatusForbidden, "The demo page is available only on this machine. Use 127.0.0.1 or localhost.",
				"演示页面仅供本机访问，请使用 127.0.0.1 或 localhost。")
			return
		}
		mux.ServeHTTP(w, q)
	})
}

// sameOrigin rejects the requests of other origins, whatever their method.
func sameOrigin(next http.HandlerFunc) http.HandlerFunc {
	protection := http.NewCrossOriginProtection()
	return func(w http.ResponseWriter, q *http.Request) {
		asWrite := *q
		asWrite.Method = http.MethodPost // the standard check allows every GET
		if protection.Check(&asWrite) != nil {
			refuse(w, http.StatusForbidden, "Requests from other sites are rejected. Use the demo page.",
				"不接受其他网站发起的请求，请在演示页面中操作。")
			return
		}
		next(w, q)
	}
}

func (s *Server) serveFile(w http.ResponseWriter, q *http.Request) {
	name := q.PathValue("file")
	if name == "" {
		name = "index.html"
	}
	data, err := web.ReadFile("web/" + name)
	if shared, ok := s.shared[name]; ok {
		data, err = shared, nil
	}
	if err != nil {
		http.NotFound(w, q)
		return
	}
	w.Header().Set("Content-Type", mediaTypes[path.Ext(name)]+"; charset=utf-8")
	_, _ = w.Write(data) //nolint:gosec // a file of the program
}

func (s *Server) download(ctx context.Context, address string) ([]byte, error) {
	body, err := poll.Get(ctx, s.client, address)
	if err != nil {
		return nil, err
	}
	data, err := io.ReadAll(io.LimitReader(body, documentMax))
	return data, errors.Join(err, body.Close())
}

func respond(w http.ResponseWriter, status int, document any) {
	data, err := json.Marshal(document)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_, _ = w.Write(data)
}

// refuse sends an error of the demo server. Unlike a gateway's error, it has no code and no outcome.
func refuse(w http.ResponseWriter, status int, en, zh string) {
	respond(w, status, map[string]string{"detail": en, "detail_zh": zh})
}
