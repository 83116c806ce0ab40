package hsm

// This file is the process that has the keys and answers requests about them. The gateway's own process then has none
// that could be stolen.

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"gongji/crypto"
)

const socketMode os.FileMode = 0o600

// Module is what a Server is made of. All but Logger and UIDs must be there.
type Module struct {
	Keys   crypto.KeyKeeper
	Access *Access
	Now    func() time.Time
	Logger *slog.Logger
	// UIDs are the users whose processes may connect; none: only those of the module's own user.
	UIDs []int
	// Started is optional. Run calls it with Logger when the socket accepts connections.
	Started func(context.Context, *slog.Logger)
}

// Server is the process that has the keys.
type Server struct {
	m        Module
	instance string // see Client.Instance

	mu          sync.Mutex
	sessions    map[net.Conn]struct{}
	generatedAt []time.Time // keys that sessions had made within generateWithin
	group       sync.WaitGroup
}

// NewServer makes a server. It serves nothing yet.
func NewServer(m Module) (*Server, error) {
	if m.Keys == nil || m.Access == nil || m.Now == nil {
		return nil, errors.New("hsm: a module needs keys, an access file and a clock")
	}
	if m.Logger == nil {
		m.Logger = slog.New(slog.DiscardHandler)
	}
	if len(m.UIDs) == 0 {
		m.UIDs = []int{os.Getuid()}
	}
	return &Server{m: m, instance: rand.Text(), sessions: make(map[net.Conn]struct{})}, nil
}

// Run serves the module on a socket until ctx ends.
func (m Module) Run(ctx context.Context, socket string) error {
	s, err := NewServer(m)
	if err != nil {
		return err
	}
	l, err := Listen(ctx, socket)
	if err != nil {
		return err
	}
	if len(m.UIDs) > 0 {
		if err = Share(socket); err != nil {
			return errors.Join(err, l.Close())
		}
	}
	s.m.Logger.LogAttrs(ctx, slog.LevelInfo, "key module started", slog.String("socket", socket))
	if m.Started != nil {
		m.Started(ctx, s.m.Logger)
	}
	return s.Serve(ctx, l)
}

// Listen opens the socket; a file that a module left there when it was killed is replaced. Errors: those of os, and
// that another module serves there.
func Listen(ctx context.Context, path string) (net.Listener, error) {
	info, err := os.Lstat(path)
	if err == nil {
		if info.Mode().Type() != os.ModeSocket {
			return nil, fmt.Errorf("hsm: %s exists and is not a socket", path)
		}
		c, dialed := (&net.Dialer{Timeout: dialWithin}).DialContext(ctx, "unix", path)
		if dialed == nil {
			return nil, errors.Join(fmt.Errorf("hsm: another key module is listening on %s", path), c.Close())
		}
		if err = os.Remove(path); err != nil {
			return nil, fmt.Errorf("hsm: %w", err)
		}
	}
	l, err := (&net.ListenConfig{}).Listen(ctx, "unix", path)
	if err != nil {
		return nil, fmt.Errorf("hsm: %w", err)
	}
	if err = os.Chmod(path, socketMode); err != nil {
		return nil, errors.Join(fmt.Errorf("hsm: %w", err), l.Close())
	}
	return l, nil
}

// Serve takes sessions until ctx ends or the listener fails; then it closes all and waits for them.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	stop := context.AfterFunc(ctx, func() {
		_ = l.Close()
		s.closeAll()
	})
	defer func() {
		cancel()
		stop()
		_ = l.Close()
		s.closeAll()
		s.group.Wait()
	}()
	for {
		c, err := l.Accept()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return fmt.Errorf("hsm: %w", err)
		}
		s.startSession(ctx, c)
	}
}

func (s *Server) closeAll() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.sessions {
		_ = c.Close()
	}
}

// startSession gives a connection a goroutine, if its user may connect and there is a session left.
func (s *Server) startSession(ctx context.Context, c net.Conn) {
	if err := s.peer(c); err != nil {
		s.writeAudit(ctx, "hsm_connection_refused", slog.String("reason", err.Error()))
		_ = c.Close()
		return
	}
	s.mu.Lock()
	full := len(s.sessions) >= SessionsMax || ctx.Err() != nil
	if !full {
		s.sessions[c] = struct{}{}
	}
	s.mu.Unlock()
	if full {
		s.writeAudit(ctx, "hsm_sessions_full")
		_ = c.SetDeadline(time.Now().Add(dialWithin)) // the socket's own time, not the module's
		_ = writeFrame(c, []byte{byte(statusBusy)})
		_ = c.Close()
		return
	}
	s.group.Go(func() {
		(&session{s: s, c: c}).serveRequests(ctx)
		s.mu.Lock()
		delete(s.sessions, c)
		s.mu.Unlock()
		_ = c.Close()
	})
}

func (s *Server) writeAudit(ctx context.Context, event string, attrs ...slog.Attr) {
	s.m.Logger.LogAttrs(ctx, slog.LevelWarn, "audit", append(attrs, slog.String("event", event))...)
}

// mayGenerate counts one more key, and reports whether generateMax allows it.
func (s *Server) mayGenerate() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.m.Now()
	for len(s.generatedAt) > 0 && now.Sub(s.generatedAt[0]) >= generateWithin {
		s.generatedAt = s.generatedAt[1:]
	}
	if len(s.generatedAt) >= generateMax {
		return false
	}
	s.generatedAt = append(s.generatedAt, now)
	return true
}

// uncountKey undoes mayGenerate.
func (s *Server) uncountKey() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.generatedAt = s.generatedAt[:max(len(s.generatedAt)-1, 0)]
}

// session is one connection: first its PIN, then its requests, one after another.
type session struct {
	s    *Server
	c    net.Conn
	role Role
}

func (n *session) serveRequests(ctx context.Context) {
	err := n.login(ctx)
	for err == nil {
		err = n.answerRequest(ctx)
	}
}

func (n *session) setDeadline(d time.Duration) error { return n.c.SetDeadline(time.Now().Add(d)) }

// login opens the session: hello, role and nonces, proofs.
func (n *session) login(ctx context.Context) error {
	if err := n.setDeadline(loginWithin); err != nil {
		return err
	}
	nonce := make([]byte, nonceSize)
	_, _ = rand.Read(nonce) // which never fails
	hello := append([]byte{byte(statusOK)}, magic...)
	if err := writeFrame(n.c, append(hello, nonce...)); err != nil {
		return err
	}
	login, err := n.receiveFrame(1 + nonceSize)
	if err != nil {
		return err
	}
	role := Role(login[0])
	salt, err := n.s.m.Access.saltOf(role)
	if err != nil {
		return n.refuseLogin(ctx, role, err)
	}
	if err = writeFrame(n.c, append([]byte{byte(statusOK)}, salt...)); err != nil {
		return err
	}
	proof, err := n.receiveFrame(proofSize)
	if err != nil {
		return err
	}
	own, err := n.s.m.Access.checkProof(role, loginMessage(role, nonce, login[1:], salt), proof)
	if err != nil {
		return n.refuseLogin(ctx, role, err)
	}
	n.role = role
	return writeFrame(n.c, append([]byte{byte(statusOK)}, own...))
}

// receiveFrame takes a frame of exactly that size.
func (n *session) receiveFrame(size int) ([]byte, error) {
	frame, err := readFrame(n.c, loginMax, func() error { return nil })
	if err != nil {
		return nil, err
	}
	if len(frame) != size {
		return nil, errFrame
	}
	return frame, nil
}

// refuseLogin sends the refusal and ends the session.
func (n *session) refuseLogin(ctx context.Context, role Role, why error) error {
	n.s.writeAudit(ctx, "hsm_login_refused", slog.String("role", role.String()), slog.String("reason", why.Error()))
	return errors.Join(why, writeFrame(n.c, []byte{byte(statusOf(why))}))
}

// answerRequest does one request. A malformed request gets an answer too, and ends the session.
func (n *session) answerRequest(ctx context.Context) error {
	if err := n.setDeadline(sessionIdle); err != nil {
		return err
	}
	request, err := readFrame(n.c, FrameMax, func() error { return n.setDeadline(frameWithin) })
	if err != nil {
		return err
	}
	result, err := n.s.doRequest(ctx, n.role, request)
	clear(request)
	malformed := errors.Is(err, errFrame)
	out := []byte{byte(statusOf(err))}
	switch {
	case malformed:
		out[0] = byte(statusMalformed)
	case err == nil:
		out = append(out, result...)
	default:
		out = append(out, n.s.describeCause(err)...)
	}
	clear(result)
	if errors.Is(writeFrame(n.c, out), errFrame) { // longer than a frame, so it was not sealed through this module
		return writeFrame(n.c, []byte{byte(statusFailed)})
	}
	clear(out)
	if malformed {
		n.s.writeAudit(ctx, "hsm_request_malformed", slog.String("role", n.role.String()))
		return errFrame
	}
	return nil
}
