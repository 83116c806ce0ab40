package cli

// This file chooses the node for each call, and retries a call where that cannot apply a change twice.

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptrace"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/leader"
	"gongji/internal/bilingual"
)

const (
	leaderWait     = 30 * time.Second // several elections
	leaderPause    = time.Second      // between two rounds of attempts
	connectTimeout = 5 * time.Second  // if another node could respond instead
	problemMax     = 64 << 10         // bytes
	noticesMax     = 64               // different reasons for waiting that one command prints
)

// route is what all copies of a command's Remote share. It is safe for concurrent use.
type route struct {
	p       *Program
	first   string // Remote.Admin; a copy with another address calls only that one, and only once
	follows bool   // the profile's CA judges other nodes
	pinned  bool   // the user means this node, and not any node of the region
	hasty   bool   // the command reports a missing leader, and does not wait

	mu      sync.Mutex
	known   roster
	header  string // the last roster that was received
	checked string // the last address that has passed checkNode
	current string // the last address that has responded
	notices []string
}

func (p *Program) newRoute(r Remote, profile Connection) *route {
	t := &route{p: p, first: r.Admin, current: r.Admin, hasty: p.Command == "status"}
	if t.follows = profile.CA != "" && r.CA == profile.CA; t.follows {
		t.known = p.readRoster(r.Profile, profile.Admin)
	}
	return t
}

func (r Remote) isRouted() bool { return r.route != nil && r.route.first == r.Admin }

// MeansRegion reports whether any node of the profile's region may respond.
func (r Remote) MeansRegion() bool { return r.isRouted() && r.route.follows && !r.route.pinned }

// Address returns the admin URL of the node that has last responded, or else of the one that is called first.
func (r Remote) Address() string { return r.listNodes()[0] }

// PreferNode makes later calls try a member first, if MeansRegion is true.
func (r Remote) PreferNode(address string) {
	if r.MeansRegion() && isHTTPS(address) {
		r.route.mu.Lock()
		defer r.route.mu.Unlock()
		r.route.current = address
	}
}

func (r Remote) listNodes() []string {
	if !r.MeansRegion() {
		return []string{r.Admin}
	}
	t := r.route
	t.mu.Lock()
	defer t.mu.Unlock()
	others := slices.DeleteFunc(t.known.listNodes(), func(n string) bool { return n == t.current })
	return append([]string{t.current}, others...)
}

// ReportRetry prints the first line of the reason why a command tries again. It prints each reason once.
func (r Remote) ReportRetry(why error) {
	t := r.route
	if t == nil {
		return
	}
	line, _, _ := strings.Cut(t.p.Err.Translate(why).Error(), "\n")
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.notices) < noticesMax && !slices.Contains(t.notices, line) {
		t.notices = append(t.notices, line)
		t.p.Warn("retrying / 正在重试: %s\n", DropControls(line))
	}
}

// IsUncertified reports whether a call has failed because of the server's certificate.
func IsUncertified(err error) bool {
	_, is := errors.AsType[*tls.CertificateVerificationError](err)
	return is
}

// attempt is the result of a call to one node.
type attempt struct {
	response *http.Response // with obstacle, its body is in memory
	err      error
	obstacle error // why the call failed, if it is safe to retry
}

// tryNodes returns the first attempt that has no obstacle. It tries each node once, and continues for leaderWait if one
// of them has responded.
func (r Remote) tryNodes(ctx context.Context, try func(at Remote) attempt) (*http.Response, error) {
	if !r.isRouted() {
		a := try(r)
		return a.response, a.err
	}
	for end := time.Now().Add(leaderWait); ; {
		a := r.tryEachNode(ctx, try)
		if a.obstacle == nil || a.response == nil || time.Now().After(end) {
			return a.response, a.err
		}
		r.ReportRetry(a.obstacle)
		if leader.Pause(ctx, leaderPause); ctx.Err() != nil {
			return a.response, a.err
		}
	}
}

// tryEachNode prefers a response to an error if all nodes fail.
func (r Remote) tryEachNode(ctx context.Context, try func(at Remote) attempt) attempt {
	var best attempt
	nodes := r.listNodes()
	for i, address := range nodes {
		at := r
		at.Admin, at.route, at.hasOthers = address, nil, len(nodes) > 1
		err := r.route.checkNode(ctx, at)
		a := attempt{err: err, obstacle: err}
		if err == nil {
			a = try(at)
		}
		if a.response != nil {
			r.route.learnRoster(ctx, at, a.response.Header.Get(admin.RosterHeader))
		}
		if a.obstacle == nil || a.response != nil && r.route.hasty || ctx.Err() != nil {
			r.PreferNode(address)
			return attempt{response: a.response, err: a.err}
		}
		if best.response == nil {
			best = a
		}
		if i < len(nodes)-1 {
			r.ReportRetry(a.obstacle)
		}
	}
	if best.err != nil && len(nodes) == 1 && r.MeansRegion() {
		best.err = Errorf("%w\nThe profile knows no other node yet. Pass another node's address with --admin once.", best.err)
	}
	return best
}

// isRepeatable reports whether a call changes nothing in the region. A search is a POST only to keep identities out of
// its URL.
func (c Call) isRepeatable() bool {
	return c.Method == http.MethodGet || slices.Contains([]string{
		challengesPath, "/admin/v1/payments/search", "/admin/v1/citizens/search", "/admin/v1/audit/search",
	}, c.Path)
}

// tryCall calls one node. A change is safe to retry only if it was never sent, or if the node says so.
func (r Remote) tryCall(ctx context.Context, c Call) attempt {
	var connected atomic.Bool
	trace := &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { connected.Store(true) }}
	response, err := r.sendRequest(httptrace.WithClientTrace(ctx, trace), c, r.ReadToken())
	a := attempt{response: response, err: err}
	switch {
	case errors.Is(err, ErrUsage):
	case err != nil && (!connected.Load() || c.isRepeatable()):
		a.obstacle = err
	case err != nil:
		a.err = Errorf("%w\nThe request may have been carried out. Check that before you repeat it.", err)
	case response.StatusCode == http.StatusServiceUnavailable:
		data, failed := io.ReadAll(io.LimitReader(response.Body, problemMax))
		var x client.Problem
		failed = errors.Join(failed, response.Body.Close(), json.Unmarshal(data, &x))
		response.Body = io.NopCloser(bytes.NewReader(data))
		isLogin := c.Method == http.MethodPost && c.Path == sessionsPath // It does nothing after its proposal.
		isSafe := c.isRepeatable() || isLogin || response.Header.Get(admin.UnappliedHeader) == "true"
		if failed == nil && isSafe && code.Code(x.Code) == code.NoLeader {
			a.obstacle = RefuseWith("%s", "%s", bilingual.Text{EN: x.Detail, ZH: x.DetailZH})
		}
	}
	return a
}
