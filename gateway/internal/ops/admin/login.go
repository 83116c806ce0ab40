package admin

// This file logs operators in. The node sends a challenge, and the operator answers with a signature and a passphrase.
// The signature is checked first, and a wrong one does not count against the operator, so nobody can lock somebody else
// out by guessing. Five wrong passphrases with the right key lock the operator.

import (
	"context"
	"encoding/base64"
	"log/slog"
	"maps"
	"net/http"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/support/telemetry"
)

const (
	challengesMax   = 1024 // open at the same time; more are refused
	challengeTTL    = time.Minute
	loginsPerSecond = 10 // challenges and logins at this node; more are refused
	loginBodyMax    = 16 << 10
	passphrasesMax  = 2 // derivations at the same time: each is some tenths of a second of a core
)

// logins has the open challenges of a node and limits the rate of its logins. It is safe for concurrent use.
type logins struct {
	mu         sync.Mutex
	challenges map[[operator.ChallengeSize]byte]time.Time // until when
	second     int64
	used       int
	slots      chan struct{}
}

func newLogins() *logins {
	return &logins{
		challenges: map[[operator.ChallengeSize]byte]time.Time{}, slots: make(chan struct{}, passphrasesMax),
	}
}

// allowCall counts a call and reports whether the rate allows it.
func (l *logins) allowCall(now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if s := now.Unix(); s != l.second {
		l.second, l.used = s, 0
	}
	l.used++
	return l.used <= loginsPerSecond
}

// addChallenge stores a challenge; false if too many are open.
func (l *logins) addChallenge(now time.Time, c [operator.ChallengeSize]byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.challenges) >= challengesMax {
		maps.DeleteFunc(l.challenges, func(_ [operator.ChallengeSize]byte, until time.Time) bool {
			return !now.Before(until)
		})
	}
	if len(l.challenges) >= challengesMax {
		return false
	}
	l.challenges[c] = now.Add(challengeTTL)
	return true
}

// takeChallenge removes a challenge and reports whether it was valid: each is good for one login.
func (l *logins) takeChallenge(now time.Time, c []byte) bool {
	if len(c) != operator.ChallengeSize {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	key := [operator.ChallengeSize]byte(c)
	until, ok := l.challenges[key]
	delete(l.challenges, key)
	return ok && now.Before(until)
}

// sendChallenge returns a challenge that is good for one login at this node within a minute.
func (s *Server) sendChallenge(_ http.ResponseWriter, q *http.Request) (any, error) {
	now := s.Now()
	var c [operator.ChallengeSize]byte
	s.Random(c[:])
	if s.Config.Operators.None || !s.logins.allowCall(now) || !s.logins.addChallenge(now, c) {
		return nil, s.refuseLogin(q, "", "rate", code.RateLimited)
	}
	return admin.Challenge{
		Challenge: c[:], Node: s.Config.NodeID, Region: s.Config.Region, ChecksCertificates: s.Config.Operators.CAFile != "",
	}, nil
}

// logIn begins a session.
func (s *Server) logIn(w http.ResponseWriter, q *http.Request) (any, error) {
	now := s.Now()
	if s.Config.Operators.None || !s.logins.allowCall(now) {
		return nil, s.refuseLogin(q, "", "rate", code.RateLimited)
	}
	var in admin.Login
	if err := readBody(w, q, loginBodyMax, &in); err != nil {
		return nil, err
	}
	if !s.logins.takeChallenge(now, in.Challenge) {
		return nil, s.refuseLogin(q, in.Name, "challenge", code.Unauthenticated)
	}
	if !operator.ValidName(in.Name) {
		return nil, s.refuseLogin(q, in.Name, "operator", code.Unauthenticated)
	}
	o, err := s.readOperator(q.Context(), in.Name)
	switch {
	case err != nil:
		return nil, refuse(code.NoLeader)
	case o == nil || o.State != access.OperatorActive:
		return nil, s.refuseLogin(q, in.Name, "operator", code.Unauthenticated)
	case !s.isSignedBy(o, &in):
		return nil, s.refuseLogin(q, in.Name, "signature", code.Unauthenticated)
	case now.Before(o.LockedUntil):
		return nil, s.refuseLogin(q, in.Name, "locked", code.Forbidden)
	}
	// Only the key's holder learns the reason, and a revoked token cannot be used to guess the passphrase.
	if why := s.tokens.Check(&o.Registration, in.Certificate, now); why != nil {
		s.auditLogin(q, in.Name, why.Reason)
		return nil, refuseWith(code.Forbidden, why.EN, why.ZH)
	}
	if s.ConfirmSignature != nil {
		message := operator.LoginMessage(s.Config.Region, s.Config.NodeID, in.Name, in.Challenge)
		if err = s.ConfirmSignature(crypto.Public(o.Registration.Public), message, in.Signature); err != nil {
			return nil, err
		}
	}
	good, ok := s.checkPassphrase(q, o, in.Passphrase)
	if !ok {
		return nil, s.refuseLogin(q, in.Name, "rate", code.RateLimited)
	}
	return s.beginSession(w, q, o, good)
}

// readOperator falls back to this node's own state while an elected leader waits for its clock to be confirmed. The log
// rejects the login if the record has changed since.
func (s *Server) readOperator(ctx context.Context, name string) (*access.OperatorRecord, error) {
	read := func(v ledger.View) (*access.OperatorRecord, error) { return v.Operator(name) }
	o, err := readView(ctx, s, read)
	if err != nil && leader.IsKnown(s.Log) {
		if own, _ := leader.ReadOwnState(s.Log, s.Ledger, read); own != nil {
			return own, nil
		}
	}
	return o, err
}

// awaitSession waits briefly until this node has a new session, because a leader that waits serves no reads.
func (s *Server) awaitSession(ctx context.Context, digest [32]byte) {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for ; ctx.Err() == nil; leader.Pause(ctx, 10*time.Millisecond) {
		if in, _ := s.readSession(ctx, digest, true); in.session != nil {
			return
		}
	}
}

func (s *Server) isSignedBy(o *access.OperatorRecord, in *admin.Login) bool {
	v, err := s.Suite.Verifier(crypto.Public(o.Registration.Public))
	return err == nil &&
		v.Verify(operator.LoginMessage(s.Config.Region, s.Config.NodeID, in.Name, in.Challenge), in.Signature) == nil
}

// checkPassphrase checks a passphrase, for a few logins at a time. The second result is false if the caller gave up
// waiting.
func (s *Server) checkPassphrase(q *http.Request, o *access.OperatorRecord, passphrase string) (bool, bool) {
	select {
	case s.logins.slots <- struct{}{}:
		defer func() { <-s.logins.slots }()
		return o.Registration.MatchesPassphrase(s.Suite.Hash, []byte(passphrase)), true
	case <-q.Context().Done():
		return false, false
	}
}

// beginSession proposes the login to the log, which decides: it counts the wrong passphrases of all nodes.
func (s *Server) beginSession(
	w http.ResponseWriter, q *http.Request, o *access.OperatorRecord, good bool,
) (any, error) {
	token := make([]byte, operator.TokenSize)
	s.Random(token)
	out, err := s.proposeCommand(q.Context(), &access.Login{
		Name: o.Registration.Name, Good: good, Changed: o.Changed, Session: s.Suite.Sum(token), Node: s.Config.NodeID,
	})
	if err = checkOutcome(out, err); err != nil {
		return nil, err
	}
	s.awaitSession(q.Context(), s.Suite.Sum(token))
	s.sendRoster(w)
	return admin.Session{
		Token: base64.RawURLEncoding.EncodeToString(token), Operator: out.ID, Role: string(o.Role),
		IdleSeconds: int(access.SessionIdle / time.Second), EndsInSeconds: int(access.SessionLifetime / time.Second),
	}, nil
}

func (s *Server) refuseLogin(q *http.Request, name, reason string, code code.Code) error {
	s.auditLogin(q, name, reason)
	return refuse(code)
}

func (s *Server) auditLogin(q *http.Request, name, reason string) {
	who := slog.String("name", name)
	if reason == "challenge" || reason == "operator" { // No operator is known by that text.
		who = slog.Any("name", telemetry.FreeText(name))
	}
	s.Audit(q.Context(), "login_refused", who, slog.String("reason", reason),
		slog.String("result", auditlog.ResultRefused))
}

// logOut ends the caller's session.
func (s *Server) logOut(_ http.ResponseWriter, q *http.Request) (any, error) {
	c := &access.UseSession{Session: callerOf(q.Context()).session, End: true}
	return noContent, checkOutcome(s.proposeCommand(q.Context(), c))
}

// showCaller says who the caller is.
func (s *Server) showCaller(_ http.ResponseWriter, q *http.Request) (any, error) {
	who := callerOf(q.Context())
	return admin.Caller{
		Operator: who.name, Role: string(who.role), Region: s.Config.Region, Node: s.Config.NodeID,
	}, nil
}
