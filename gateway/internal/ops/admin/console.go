package admin

// This file serves the console: its files, the way from a session into a browser, the overview and its events.
//
// Key and passphrase never reach a browser. Whoever has a session gets a code for it, and the page trades the code for
// the session's token. There is no cookie, so no other site can make a call in the operator's name.

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
)

const (
	codeTTL     = time.Minute
	streamsMax  = 64 // at one node
	eventEvery  = time.Second
	eventWithin = 10 * time.Second // a client that takes no event for so long has gone
	// viewerWithin is how long a stream waits for a leader's word on its session, before this node's own state counts.
	viewerWithin = time.Second
)

// browsers has a node's open codes and streams. Safe for concurrent use.
type browsers struct {
	streams    chan struct{} // has an element for each
	closing    chan struct{}
	endStreams func() // a server that shuts down would wait for them

	mu    sync.Mutex
	codes map[[32]byte]handOff // by the code's digest; at most one for each operator
}

type handOff struct {
	name, token string
	until       time.Time
}

func newBrowsers() *browsers {
	b := &browsers{streams: make(chan struct{}, streamsMax), closing: make(chan struct{}), codes: map[[32]byte]handOff{}}
	b.endStreams = sync.OnceFunc(func() { close(b.closing) })
	return b
}

func (s *Server) issueCode(_ http.ResponseWriter, q *http.Request) (any, error) {
	who, random := callerOf(q.Context()), make([]byte, operator.TokenSize)
	if who.anonymous {
		return admin.ConsoleCode{}, nil
	}
	s.Random(random)
	code, b := base64.RawURLEncoding.EncodeToString(random), s.browsers
	b.mu.Lock()
	defer b.mu.Unlock()
	maps.DeleteFunc(b.codes, func(_ [32]byte, h handOff) bool {
		return h.name == who.name || !s.Now().Before(h.until)
	})
	b.codes[s.Suite.Sum([]byte(code))] = handOff{
		name: who.name, until: s.Now().Add(codeTTL), token: strings.TrimPrefix(q.Header.Get("Authorization"), "Bearer "),
	}
	return admin.ConsoleCode{Code: code}, nil
}

func (s *Server) redeemCode(w http.ResponseWriter, q *http.Request) (any, error) {
	if !s.logins.allowCall(s.Now()) {
		return nil, s.refuseLogin(q, "", "rate", code.RateLimited)
	}
	var in admin.ConsoleCode
	if err := readBody(w, q, loginBodyMax, &in); err != nil {
		return nil, err
	}
	key, b := s.Suite.Sum([]byte(in.Code)), s.browsers
	b.mu.Lock()
	h, ok := b.codes[key]
	delete(b.codes, key)
	b.mu.Unlock()
	if !ok || !s.Now().Before(h.until) {
		return nil, s.refuseLogin(q, "", "console_code", code.Unauthenticated)
	}
	s.Audit(q.Context(), "console_opened", slog.String("operator", h.name))
	return map[string]string{"token": h.token}, nil
}

func (s *Server) showOverview(_ http.ResponseWriter, q *http.Request) (any, error) {
	return s.Overview.DescribeRegion(q.Context()), nil
}

// checkViewer is authorizeCaller for a stream. A page that is left open is no use of a session, and must not keep one
// alive that can act or see persons; an observer's, which can do neither, is kept for a screen on the wall.
func (s *Server) checkViewer(ctx context.Context, header http.Header) (caller, code.Code) {
	if s.Config.Operators.None {
		return caller{anonymous: true}, ""
	}
	ctx, cancel := context.WithTimeout(ctx, viewerWithin)
	defer cancel()
	token, ok := readToken(header)
	if !ok {
		return caller{}, code.Unauthenticated
	}
	digest := s.Suite.Sum(token)
	in, err := s.readSession(ctx, digest, false)
	ended := code.Unauthenticated
	if err != nil {
		// After a restart the own state may lack the session still, which must not make a page throw its token away.
		ended = code.NoLeader
		in, err = s.readSession(ctx, digest, true)
	}
	switch {
	case err != nil:
		return caller{}, code.NoLeader
	case in.session == nil || in.operator == nil || !in.session.IsValid(in.now) ||
		in.operator.State != access.OperatorActive:
		return caller{}, ended
	case in.operator.Role == operator.RoleObserver && in.session.NeedsUpdate(in.now):
		s.touchSession(ctx, digest, true)
	}
	return caller{name: in.session.Name, role: in.operator.Role}, ""
}

// streamOverview sends the event caller, and then the event overview again and again while the session lives.
func (s *Server) streamOverview(w http.ResponseWriter, q *http.Request) (any, error) {
	ctx := q.Context()
	who, errCode := s.checkViewer(ctx, q.Header)
	if errCode != "" {
		s.refuseOperator(w, q, who, errCode, dutyObserve)
		return ownAnswer{}, nil
	}
	select {
	case s.browsers.streams <- struct{}{}:
		defer func() { <-s.browsers.streams }()
	default:
		return nil, refuseWith(code.RateLimited, "Too many consoles are open on this node. Close one, or use another node.",
			"本节点打开的控制台过多：请关闭一些，或改用其他节点。")
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would hold the events back
	sent := sendEvent(w, "caller", admin.Caller{
		Operator: who.name, Role: string(who.role), Region: s.Config.Region, Node: s.Config.NodeID,
	})
	for sent && errCode == "" {
		sent = sendEvent(w, "overview", s.Overview.DescribeRegion(ctx))
		select {
		case <-time.After(eventEvery):
			_, errCode = s.checkViewer(ctx, q.Header)
		case <-s.browsers.closing:
			sent = false
		case <-ctx.Done():
			sent = false
		}
	}
	return ownAnswer{}, nil
}

func sendEvent(w http.ResponseWriter, name string, document any) bool {
	control := http.NewResponseController(w)
	_ = control.SetWriteDeadline(time.Now().Add(eventWithin)) // without a connection nobody can stop reading
	data, err := json.Marshal(document)
	if err == nil {
		_, err = fmt.Fprintf(w, "event: %s\ndata: %s\n\n", name, data)
	}
	return err == nil && control.Flush() == nil
}
