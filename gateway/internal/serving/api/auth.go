package api

// This file identifies the caller of a request: by signature, time, nonce, rate and client certificate.

import (
	"encoding/hex"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"gongji/crypto"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/access"
	"gongji/internal/bilingual"
)

// The headers of a signed request, and of every answer.
const (
	headerKey       = "Gongji-Key"
	headerTime      = "Gongji-Time"
	headerNonce     = "Gongji-Nonce"
	headerSignature = "Gongji-Signature"
	headerLeader    = "Gongji-Leader"
	headerReplay    = "Idempotent-Replay"
	headerCall      = "Gongji-Call"
)

// UnsignedPlatform is the platform of unsigned requests. No registered platform may have its name.
const UnsignedPlatform = "unsigned"

// Platform is one key of one platform, as it is in force. A platform may have several keys.
type Platform struct {
	KeyID         string
	Platform      string
	Region        string // the region it speaks for; a key of another region is known, and refused
	Roles         []Role
	RatePerSecond int // of this key, 0 for no bound
	From, Until   time.Time
	Revoked       bool
	CertDigest    string // a KeyDigest that the connection must have; empty: any
	CertSubject   string // a subject that the connection must have; empty: any
	Verifier      crypto.Verifier
	National      *National // nil: the key does not speak the national convention
	For           *Reach    // platforms that it works for besides its own; nil: its roles decide
	Institutions  []string  // the codes under which it may pay; empty: all
}

// KeyIDMax bounds the id of a key, in bytes.
const KeyIDMax = 64

// Check says what is wrong with a platform's key, whoever brings it; nil if nothing is.
func (p *Platform) Check() error {
	switch {
	case p.KeyID == "" || len(p.KeyID) > KeyIDMax || p.Verifier == nil || p.RatePerSecond < 0:
		return fmt.Errorf("api: platform key %q is incomplete or invalid", p.KeyID)
	case p.Platform == "" || p.Platform == UnsignedPlatform:
		return fmt.Errorf("api: key %q has an empty or reserved platform name", p.KeyID)
	case !ValidRoles(p.Roles):
		return fmt.Errorf("api: key %q needs at least one role, and only known roles, but has %q", p.KeyID, p.Roles)
	case !person.ValidRegion(p.Region):
		return fmt.Errorf("api: key %q has no region", p.KeyID)
	case p.CertDigest != "" && !ValidDigest(p.CertDigest):
		return fmt.Errorf("api: the certificate digest of key %q is not 64 lower-case hex digits", p.KeyID)
	}
	return nil
}

// isUsable reports whether the key is valid now.
func (p *Platform) isUsable(now time.Time) bool {
	return !p.Revoked && !now.Before(p.From) && (p.Until.IsZero() || now.Before(p.Until))
}

// Bounds of the signing headers.
const (
	nonceMin = 16
	nonceMax = 64
)

// keyState is what this node keeps in memory about one key: its rate and its nonces.
type keyState struct {
	rate          *bucket
	ratePerSecond int
	nonces        *nonces
}

// auth identifies callers. It asks for the key in force at every request.
type auth struct {
	Deps
	term term

	mu        sync.Mutex
	keyStates map[string]*keyState // of keys that have signed: at most as many as are registered
}

func newAuth(d Deps) *auth {
	return &auth{Deps: d, keyStates: map[string]*keyState{}, term: term{fetch: d.FetchReads}}
}

// claim is the key, time, nonce and signature that a request carries, not yet checked.
type claim struct {
	key     *Platform
	at      time.Time
	nonce   []byte // what makes it one of its kind
	message []byte
	sig     []byte
	request *access.SignedRequest // what of it is evidence
}

// claimRefusal is a refusal with a reason for the audit log. The caller is told the advice only.
type claimRefusal struct {
	code   code.Code
	reason string
	key    string
	advice bilingual.Text
}

func (r *claimRefusal) apiError() *Error {
	return &Error{Code: r.code, Detail: r.advice.EN, DetailZH: r.advice.ZH}
}

// identifyCaller returns the caller, or why there is none.
func (a *auth) identifyCaller(r *http.Request, body []byte, op Operation) (Caller, *claimRefusal) {
	h := r.Header
	if h.Get(headerKey) == "" && h.Get(headerSignature) == "" && h.Get(headerTime) == "" && h.Get(headerNonce) == "" {
		if !a.UnsignedAllowed {
			return Caller{}, &claimRefusal{code.Unauthenticated, "unsigned", "", adviseMissing(headerKey)}
		}
		return Caller{Platform: UnsignedPlatform, Unsigned: true}, nil
	}
	// Form and time are answered alike for every key, so that they do not tell which keys exist.
	c, wrong := readClaim(h, a.Clock())
	c.key = a.Keys(h.Get(headerKey))
	switch {
	case wrong != nil && c.key != nil:
		wrong.key = c.key.KeyID
		return Caller{}, wrong
	case wrong != nil:
		return Caller{}, wrong
	case c.key == nil:
		return Caller{}, &claimRefusal{code.Unauthenticated, "unknown_key", "", adviseClaim("unknown_key", op)}
	}
	c.message = messageToSign(r, body, a.Hasher)
	if op.Write {
		c.request = evidenceOf(r, a.Hasher.Sum(body), c.sig)
	}
	return a.checkClaim(c, peerOf(r), op)
}

// checkClaim checks a claim against the key in force. The signature is verified before rate and nonces are touched, so
// that nobody without the key can use up a platform's rate or block its nonces.
func (a *auth) checkClaim(c claim, at peer, op Operation) (Caller, *claimRefusal) {
	now := a.Clock()
	wrong := func(code code.Code, reason string) (Caller, *claimRefusal) {
		return Caller{}, &claimRefusal{code, reason, c.key.KeyID, adviseClaim(reason, op)}
	}
	if !c.key.isUsable(now) {
		return wrong(code.Unauthenticated, "key_not_in_force")
	}
	if now.Sub(c.at).Abs() > nonceWindow {
		return Caller{}, &claimRefusal{code.StaleRequest, "time", c.key.KeyID, adviseClock(c.at, now)}
	}
	if err := c.key.Verifier.Verify(c.message, c.sig); errors.Is(err, crypto.ErrAway) {
		return Caller{}, &claimRefusal{code: code.NoLeader, advice: adviseKeyOutage()}
	} else if err != nil {
		return wrong(code.Unauthenticated, "signature")
	}
	if !c.key.allowsPeer(at) {
		return wrong(code.Unauthenticated, "certificate")
	}
	if !op.Write && !a.term.knowsReadsOf(c.at) {
		return wrong(code.StaleRequest, "before_term") // the leader before had its nonce in memory only
	}
	signed := access.RequestAuth{Key: c.key.KeyID, At: c.at, Attempt: a.Attempt(), Request: c.request}
	sum := a.Hasher.Sum(append(append([]byte(c.key.KeyID), 0), c.nonce...))
	copy(signed.Nonce[:], sum[:])
	if code, reason := a.checkRateAndNonce(c.key, &signed, op, now); code != "" {
		return wrong(code, reason)
	}
	switch {
	case !op.Write && !a.term.recordRead(signed.Nonce, c.at):
		return wrong(code.StaleRequest, "replay")
	case c.key.Region != a.Region:
		return wrong(code.RegionMismatch, "region")
	case !mayAsk(c.key.Roles, op):
		return wrong(code.Forbidden, "role")
	}
	// A request dated ahead could be repeated after this leader's term, when its memory is gone: the nonce goes to the
	// log.
	return Caller{Platform: c.key.Platform, Signed: &signed, Ahead: c.at.After(now), key: c.key}, nil
}

// checkRateAndNonce checks a request with a good signature against the rate and the nonces of its key.
func (a *auth) checkRateAndNonce(
	key *Platform, s *access.RequestAuth, op Operation, now time.Time,
) (code.Code, string) {
	a.mu.Lock()
	h := a.keyStates[key.KeyID]
	if h == nil || h.ratePerSecond != key.RatePerSecond {
		next := &keyState{rate: newBucket(key.RatePerSecond), ratePerSecond: key.RatePerSecond}
		if next.nonces = newNonces(noncesOf(key.RatePerSecond)); h != nil {
			next.nonces = h.nonces.withLimit(noncesOf(key.RatePerSecond))
		}
		h = next
		a.keyStates[key.KeyID] = h
	}
	a.mu.Unlock()
	if !h.rate.takeToken(now, op.finishesPayment()) {
		return code.RateLimited, "rate"
	}
	switch h.nonces.add(s.Nonce, s.At, now) {
	case nonceSeen:
		return code.StaleRequest, "replay"
	case nonceFull:
		return code.RateLimited, "nonces"
	case nonceNew:
	}
	return "", ""
}

// messageToSign is what is signed.
func messageToSign(r *http.Request, body []byte, hash Hasher) []byte {
	sum := hash.Sum(body)
	return []byte(r.Method + "\n" + requestTarget(r) + "\n" + r.Header.Get(headerTime) + "\n" + r.Header.Get(headerNonce) +
		"\n" + hex.EncodeToString(sum[:]) + "\n")
}

// requestTarget is path?query as it was sent, which is what was signed.
func requestTarget(r *http.Request) string {
	if strings.HasPrefix(r.RequestURI, "/") {
		return r.RequestURI
	}
	return r.URL.RequestURI()
}

func validNonce(s string) bool {
	return len(s) >= nonceMin && len(s) <= nonceMax && isAlphanumericOr(s, "_-")
}

// auditRefusal counts a refusal and writes it to the audit log, with a reason that holds nothing of the request.
func (s *Server) auditRefusal(event, reason string, attrs ...slog.Attr) {
	s.metrics.refused.WithLabelValues(reason).Inc()
	if s.Audit != nil {
		s.Audit(event, append(attrs, slog.String("reason", reason))...)
	}
}

func (s *Server) auditClaim(op *operation, r *claimRefusal) {
	if r.code == code.NoLeader { // The platform has done nothing wrong.
		return
	}
	s.auditRefusal("platform_refused", r.reason, slog.String("operation", op.ID), slog.String("key", r.key),
		slog.String("code", string(r.code)))
}
