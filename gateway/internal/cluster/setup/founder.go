package setup

// This file serves the setup on the first node.

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/gateway/config"
	"gongji/gateway/internal/cluster/kit"
	"gongji/gateway/internal/formats/tlsca"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/support/lists"
	"gongji/gateway/internal/support/textfile"
	"gongji/internal/bilingual"
)

const (
	// LookEvery is how often a waiting node checks whether it can continue.
	LookEvery = 500 * time.Millisecond
	callTime  = time.Minute
)

// Prepared is an approved region, ready for its nodes.
type Prepared struct {
	Kit      kit.Kit
	CA       tlsca.CA // of the nodes
	Restore  *Restore
	Restored *Restored

	plan []byte // digest
}

// ReleaseFor returns the release of the node with that index in the plan.
func (r *Prepared) ReleaseFor(p *Plan, at int, now time.Time) (*Release, error) {
	n := p.Nodes[at]
	out := &Release{Kit: r.Kit, Node: n, Peers: p.Peers(), Restore: r.Restore, Restored: r.Restored}
	var err error
	out.Certificate, err = r.CA.Issue(tlsca.Leaf{
		Name: n.ID, Hosts: append([]string{n.Host}, p.Names...), Public: p.Keys[at].TLS,
	}, now)
	return out, err
}

// Peers returns the nodes as a configuration lists them.
func (p *Plan) Peers() []config.Peer {
	return lists.Map(p.Nodes, Node.Peer)
}

// Founder is the first node while it waits. All exported fields are needed.
type Founder struct {
	Folder Folder
	Suite  crypto.Suite
	Now    func() time.Time
	Logger *slog.Logger
	// Listen opens one of the node's ports.
	Listen func(ctx context.Context, addr string) (net.Listener, error)
	// Waiting is called repeatedly with what the setup waits for.
	Waiting func(ctx context.Context, reason string)
	// Prepare stages the founder's own folder once nothing is missing. It is called again if the plan changes.
	// A *RefusalError voids the approvals.
	Prepare func(ctx context.Context, g *Founding) (*Prepared, error)

	mu       sync.Mutex // held while the files are read and changed
	prepared *Prepared
}

// Run serves until every other node has stored its release, and then commits the founder's own configuration. It
// returns nil without a commit if the founder's address changes, and must then be called again.
func (f *Founder) Run(ctx context.Context) error {
	g, err := f.read()
	if err != nil {
		return err
	}
	addr := g.Draft.Plan.Nodes[0].Listen().Admin
	l, err := f.Listen(ctx, addr)
	if err != nil {
		return fmt.Errorf("setup: %w", err)
	}
	server := &http.Server{
		Handler: f.newHandler(), ReadTimeout: callTime, WriteTimeout: callTime, MaxHeaderBytes: CallMax,
		ErrorLog: slog.NewLogLogger(f.Logger.Handler(), slog.LevelDebug),
	}
	secured := &tls.Config{MinVersion: tls.VersionTLS13, GetCertificate: f.readCertificate}
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(tls.NewListener(l, secured)) }) // it ends with Shutdown
	err = f.await(ctx, addr)
	ending, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second)
	defer cancel()
	if server.Shutdown(ending) != nil {
		_ = server.Close() // callers retry
	}
	serving.Wait()
	return err
}

func (f *Founder) read() (*Founding, error) {
	g, err := f.Folder.ReadFounding(f.Suite)
	if err == nil && g.Draft == nil {
		err = bilingual.Errorf("the setup in this folder has changed: start the node again",
			"该目录中的设置已变更：请重新启动节点")
	}
	return g, err
}

func (f *Founder) readCertificate(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	g, err := f.read()
	key, unread := textfile.Read(f.Folder.Path(kit.KeyFile), textfile.SmallMax)
	if err = errors.Join(err, unread); err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair(g.Draft.Chain, key)
	return &pair, err
}

func (f *Founder) await(ctx context.Context, addr string) error {
	test := AddressTest{Folder: f.Folder, Listen: f.Listen}
	defer test.Close()
	for ; ctx.Err() == nil; leader.Pause(ctx, LookEvery) {
		g, err := f.testAddresses(ctx, &test)
		if err != nil {
			return err
		}
		plan := g.Plan()
		if plan.Nodes[0].Listen().Admin != addr {
			return nil
		}
		if waiting := g.Waiting().Join(); waiting != "" {
			f.Waiting(ctx, waiting)
			continue
		}
		if digest := plan.Digest(f.Suite); f.prepared == nil || !bytes.Equal(f.prepared.plan, digest) {
			if err = f.prepare(ctx, g, digest); err != nil {
				return err
			}
			continue
		}
		missing := strings.Join(g.ListUninstalled(), ", ")
		if missing == "" {
			return f.Folder.Commit()
		}
		f.Waiting(ctx, bilingual.Format("These nodes have not stored their files yet: %s.", "以下节点尚未保存其文件：%s。",
			missing).Join())
	}
	return ctx.Err()
}

// testAddresses stores the founder's own report, and returns the current state.
func (f *Founder) testAddresses(ctx context.Context, test *AddressTest) (*Founding, error) {
	g, err := f.read()
	if err != nil || g.IsReleased() {
		test.Close()
		return g, err
	}
	test.run(ctx, g.Keys, g.listAddresses())
	f.mu.Lock()
	defer f.mu.Unlock()
	if g, err = f.read(); err != nil || ctx.Err() != nil {
		return nil, cmp.Or(err, ctx.Err())
	}
	return g, f.storeReport(g, g.Keys.ID, test.report)
}

// storeReport keeps the earlier report if the new one is empty, as that of a command is. The caller holds mu.
func (f *Founder) storeReport(g *Founding, id string, report addressReport) error {
	old, known := g.got.Reports[id]
	if report = cmp.Or(report, old); known && report == old {
		return nil
	}
	g.got.Reports[id] = report
	return f.Folder.writeJSON(progressFile, g.got)
}

func tellPreparing() bilingual.Text {
	return tell("The first node is preparing the region.", "第一个节点正在准备统筹区。")
}

func (f *Founder) prepare(ctx context.Context, g *Founding, digest []byte) error {
	f.Logger.InfoContext(ctx, "the plan is approved; preparing the nodes")
	f.Waiting(ctx, tellPreparing().Join())
	prepared, err := f.Prepare(ctx, g)
	f.mu.Lock()
	defer f.mu.Unlock()
	if refusal, refused := errors.AsType[*RefusalError](err); refused {
		return f.voidApprovals(ctx, refusal)
	}
	if err == nil {
		prepared.plan, f.prepared = digest, prepared
	}
	return err
}

// voidApprovals keeps a service that restarts from trying again until the old nodes are briefly unreachable. It returns
// the rejection. The caller holds mu.
func (f *Founder) voidApprovals(ctx context.Context, rejection *RefusalError) error {
	g, err := f.read()
	if err != nil {
		return errors.Join(rejection, err)
	}
	g.got.Approvals, g.got.Rejected = nil, rejection.Text
	err = f.Folder.writeJSON(progressFile, g.got)
	return errors.Join(f.record(ctx, g, Event{Object: g.Draft.Plan.Region}, rejection), err)
}

func (f *Founder) newHandler() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /healthz", func(http.ResponseWriter, *http.Request) {})
	mux.HandleFunc("GET "+PlanPath, func(w http.ResponseWriter, q *http.Request) {
		f.serve(w, q, nil, func(g *Founding) (any, error) { return g.progress(), nil })
	})
	mux.HandleFunc("POST "+PlanPath, func(w http.ResponseWriter, q *http.Request) {
		var a Approval
		ctx := q.Context()
		f.serve(w, q, &a, func(g *Founding) (any, error) { return f.answerApproval(ctx, g, &a) })
	})
	mux.HandleFunc("POST "+JoinPath, func(w http.ResponseWriter, q *http.Request) {
		var c founderCall
		ctx := q.Context()
		f.serve(w, q, &c, func(g *Founding) (any, error) {
			a, err := f.answerJoin(ctx, g, &c)
			if g.IsReleased() {
				return a, err
			}
			return founderAnswer{a, g.listAddresses()}, err
		})
	})
	mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
		writeProblem(w, http.StatusServiceUnavailable, tell(
			"The region is still being set up. Run gateway status in the folder of its first node.",
			"统筹区尚在设置中。请在其第一个节点的目录中执行 gateway status。"))
	})
	return mux
}

// problem has the fields of the admin API's problem document that callers read.
type problem struct {
	Code     string `json:"code"`
	Detail   string `json:"detail"`
	DetailZH string `json:"detail_zh"`
}

func writeProblem(w http.ResponseWriter, status int, text bilingual.Text) {
	p := problem{"no_leader", text.EN, text.ZH}
	if status == http.StatusForbidden {
		p.Code = "forbidden"
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(p) //nolint:errchkjson // the caller retries
}

func (f *Founder) serve(w http.ResponseWriter, q *http.Request, body any, handle func(*Founding) (any, error)) {
	if body != nil && json.NewDecoder(http.MaxBytesReader(w, q.Body, CallMax)).Decode(body) != nil {
		writeProblem(w, http.StatusForbidden, tell("The request is malformed. Use the same release on all machines.",
			"请求格式有误。请在所有机器上使用同一版本。"))
		return
	}
	var out any
	f.mu.Lock()
	g, err := f.read()
	if err == nil {
		out, err = handle(g)
	}
	f.mu.Unlock()
	if refusal, ok := errors.AsType[*RefusalError](err); ok {
		writeProblem(w, http.StatusForbidden, refusal.Text)
	} else if err != nil {
		f.Logger.ErrorContext(q.Context(), "a step of the setup failed", slog.String("error", err.Error()))
		writeProblem(w, http.StatusServiceUnavailable, tell("The first node failed. See its log.", "第一个节点出错。请查看其日志。"))
	} else {
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(out) //nolint:errchkjson // the caller retries
	}
}

// record audits a step and stores its result. If rejection is not nil, it audits that instead and returns it.
func (f *Founder) record(ctx context.Context, g *Founding, e Event, rejection error) error {
	if refusal, ok := errors.AsType[*RefusalError](rejection); ok {
		e.What, e.Refused = refusal.Reason, true
	}
	e.At, e.Object = f.Now(), fmt.Sprintf("%.128s", strings.ToValidUTF8(e.Object, "?"))
	f.Logger.WarnContext(ctx, "audit", slog.String("step", e.What), slog.String("object", e.Object),
		slog.Bool("refused", e.Refused))
	if err := cmp.Or(f.Folder.Note(e), rejection); err != nil {
		return err
	}
	return f.Folder.writeJSON(progressFile, g.got)
}

func (f *Founder) answerApproval(ctx context.Context, g *Founding, a *Approval) (Progress, error) {
	err := f.record(ctx, g, Event{What: planApproved, Object: cmp.Or(a.Name, "offline key")}, g.approve(a))
	return g.progress(), err
}

func (f *Founder) answerJoin(ctx context.Context, g *Founding, c *founderCall) (JoinAnswer, error) {
	fingerprint, isNew := c.Keys.Fingerprint(f.Suite), false
	e := Event{What: "node_joined", Object: c.Keys.ID + " " + fingerprint}
	err := c.Keys.Check(f.Suite)
	if err == nil {
		isNew, err = g.claim(f.Now(), &c.JoinCall)
	}
	if isNew || err != nil {
		err = f.record(ctx, g, e, err)
	}
	if err == nil {
		err = f.storeReport(g, c.Keys.ID, c.Report)
	}
	plan := g.Plan()
	switch waiting := g.Waiting(); {
	case err != nil:
		return JoinAnswer{}, err
	case c.Done && g.got.Released && !slices.Contains(g.got.Done, fingerprint):
		g.got.Done, e.What = append(g.got.Done, fingerprint), "node_installed"
		return JoinAnswer{}, f.record(ctx, g, e, nil)
	case c.Done:
		return JoinAnswer{}, nil
	case waiting.EN != "":
		return JoinAnswer{Waiting: waiting}, nil
	case f.prepared == nil || !bytes.Equal(f.prepared.plan, plan.Digest(f.Suite)):
		return JoinAnswer{Waiting: tellPreparing()}, nil
	}
	at := slices.IndexFunc(plan.Nodes, func(n Node) bool { return n.ID == c.Keys.ID })
	release, err := f.prepared.ReleaseFor(&plan, at, f.Now())
	// A node whose restore fails fetches its release at every restart, which must not fill the audit file.
	if sent := fmt.Sprintf("%s %x", fingerprint, f.prepared.plan); err == nil && !slices.Contains(g.got.Sent, sent) {
		g.got.Released, g.got.Restored, e.What = true, f.prepared.Restore, "keys_released"
		g.got.Sent = append(g.got.Sent, sent)
		err = f.record(ctx, g, e, nil)
	}
	if err != nil {
		return JoinAnswer{}, err
	}
	return release.Answer(f.Suite, plan.Keys[at])
}
