// Package secondopinion cross-checks some signatures with a second cryptographic engine. One library rejected valid
// signatures for years because of a carry bug. Two independent engines would have revealed that bug immediately.
//
// Only the configured engine decides whether a signature is valid. The second engine also checks the signatures of
// known members that the first one rejects, and a sample of those that it accepts. If the engines disagree, it is
// unknown which one is wrong. The disagreement is counted, logged, stored with its bytes, and reported as
// ErrDisagreement. The caller then leaves the message unacknowledged, and neither applies it nor rejects it
// permanently. The second engine never causes a message to be accepted.
//
// Cross-checks are rate limited, so that forged signatures cannot cause much work (one check costs the second engine
// two milliseconds). There is at most one check for each peer in an interval, and only one runs at a time. A signature
// that is skipped because of these limits gets the result of the configured engine, and is counted. Links retransmit,
// so a message that was wrongly rejected arrives again.
package secondopinion

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"gongji/crypto"
)

// Errors.
var (
	// ErrDisagreement: the engines do not agree on this signature. The message is neither applied
	// nor acknowledged.
	ErrDisagreement = errors.New("crypto: engines disagree on a signature")
	// ErrConfig: an engine, the clock or the logger is missing, or a number is out of bounds.
	ErrConfig = errors.New("secondopinion: bad configuration")
)

// Defaults and bounds.
const (
	// IntervalDefault is the time between two opinions for one peer.
	IntervalDefault = time.Second
	// SampleDefault: one of so many accepted signatures is also put to the other engine.
	SampleDefault = 64
	// PeersMax bounds the keys that are kept ready; the one unused for longest is dropped.
	PeersMax = 2048
	// RememberedMax bounds the disagreements that are remembered; the oldest is dropped.
	RememberedMax = 1024
	// KeptMax bounds the disagreements that one process hands to its sink.
	KeptMax = 256
	// MessageMax bounds the message that is kept with a disagreement, in bytes; of a longer one
	// only the digest is.
	MessageMax = 64 << 10
)

// Disagreement is what the engines do not agree on.
type Disagreement struct {
	Time          time.Time
	Peer          string
	Public        crypto.Public
	Digest        [crypto.HashSize]byte // SM3 of the message
	Message       []byte                // nil when it is longer than MessageMax
	Signature     []byte
	Chosen, Other string // the engines
	ChosenAccepts bool
}

// Sink keeps disagreements for people to look at. It may block for the time of a file write.
type Sink interface {
	Keep(found Disagreement) error
}

// Config is what an Opinion needs.
type Config struct {
	Chosen, Other crypto.Suite
	Now           func() time.Time
	Logger        *slog.Logger
	Registerer    prometheus.Registerer // nil: counted nowhere
	Sink          Sink                  // nil: kept nowhere
	Interval      time.Duration         // 0: IntervalDefault
	Sample        int                   // 0: SampleDefault; below 0: accepted signatures are not asked about
}

// Opinion verifies with two engines. Safe for concurrent use.
type Opinion struct {
	config  Config
	metrics *metrics
	busy    sync.Mutex // held while the other engine works

	mu         sync.Mutex
	peers      map[string]*peer // by public key
	age        uint64           // counts uses of peers
	remembered map[[crypto.HashSize]byte]struct{}
	order      [][crypto.HashSize]byte // of remembered, oldest first
	kept       int
}

// peer is one public key with both engines. The second one is made when it is first needed.
type peer struct {
	name   string
	public crypto.Public
	chosen crypto.Verifier

	// Guarded by Opinion.mu.
	used       uint64
	accepted   int
	asked      time.Time
	hasOpinion bool
}

// New checks config. It starts nothing.
func New(config Config) (*Opinion, error) {
	if config.Chosen == nil || config.Other == nil || config.Now == nil || config.Logger == nil || config.Interval < 0 {
		return nil, ErrConfig
	}
	config.Interval, config.Sample = cmp.Or(config.Interval, IntervalDefault), cmp.Or(config.Sample, SampleDefault)
	counters, err := newMetrics(config.Registerer)
	if err != nil {
		return nil, err
	}
	return &Opinion{
		config:     config,
		metrics:    counters,
		peers:      make(map[string]*peer),
		remembered: make(map[[crypto.HashSize]byte]struct{}),
	}, nil
}

// Verifier is a crypto.Verifier of one peer.
type Verifier struct {
	opinion *Opinion
	peer    *peer
}

var _ crypto.Verifier = (*Verifier)(nil)

// Verifier returns the verifier of a known member's key. peer names it in logs and limits. Errors:
// crypto.ErrKey.
func (o *Opinion) Verifier(name string, public crypto.Public) (*Verifier, error) {
	p, err := o.newPeer(name, public)
	if err != nil {
		return nil, err
	}
	return &Verifier{opinion: o, peer: p}, nil
}

// Verify returns nil, crypto.ErrSignature or ErrDisagreement.
func (v *Verifier) Verify(message, sig []byte) error {
	return v.opinion.verifySignature(v.peer, message, sig)
}

// Verify is for callers that have a public key and no place to keep a Verifier, as a
// federation.Sealer. public is of a known member: another one would push members out of what is
// kept ready. Errors: nil, crypto.ErrKey, crypto.ErrSignature, ErrDisagreement.
func (o *Opinion) Verify(public crypto.Public, message, sig []byte) error {
	p, err := o.findPeer(public)
	if err != nil {
		return err
	}
	return o.verifySignature(p, message, sig)
}

func (o *Opinion) newPeer(name string, public crypto.Public) (*peer, error) {
	chosen, err := o.config.Chosen.Verifier(public)
	if err != nil {
		return nil, crypto.ErrKey
	}
	return &peer{name: name, public: append(crypto.Public(nil), public...), chosen: chosen}, nil
}

// nameBytes is how much of a public key names a peer that has no name.
const nameBytes = 8

func (o *Opinion) findPeer(public crypto.Public) (*peer, error) {
	o.mu.Lock()
	o.age++
	age := o.age
	p, ok := o.peers[string(public)]
	if ok {
		p.used = age
	}
	o.mu.Unlock()
	if ok {
		return p, nil
	}
	if len(public) != crypto.PublicSize {
		return nil, crypto.ErrKey
	}
	made, err := o.newPeer(hex.EncodeToString(public[1:1+nameBytes]), public)
	if err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if p, ok = o.peers[string(public)]; ok {
		return p, nil
	}
	made.used = age
	if len(o.peers) >= PeersMax {
		o.forgetPeer()
	}
	o.peers[string(public)] = made
	return made, nil
}

// forgetPeer drops the peer that was unused for longest. The caller holds mu.
func (o *Opinion) forgetPeer() {
	oldest, least := "", uint64(0)
	for name, p := range o.peers {
		if oldest == "" || p.used < least {
			oldest, least = name, p.used
		}
	}
	delete(o.peers, oldest)
}

func (o *Opinion) verifySignature(p *peer, message, sig []byte) error {
	verdict := p.chosen.Verify(message, sig)
	accepts := verdict == nil
	if o.isKnownDisagreement(p, message, sig) {
		return ErrDisagreement
	}
	if !o.isDue(p, accepts) {
		return verdict
	}
	if !o.busy.TryLock() {
		o.metrics.skipped.Inc()
		return verdict
	}
	defer o.busy.Unlock()
	o.metrics.asked.Inc()
	other, err := o.config.Other.Verifier(p.public)
	if err != nil || (other.Verify(message, sig) == nil) != accepts { // the chosen engine took the key, so the other must
		return o.reportDisagreement(p, message, sig, accepts)
	}
	return verdict
}

// isDue decides whether a second opinion is wanted now, and notes it if so.
func (o *Opinion) isDue(p *peer, accepts bool) bool {
	now := o.config.Now()
	o.mu.Lock()
	defer o.mu.Unlock()
	if accepts {
		if o.config.Sample < 0 {
			return false
		}
		p.accepted++
		if p.accepted < o.config.Sample {
			return false
		}
	}
	if p.hasOpinion && now.Sub(p.asked) < o.config.Interval && !now.Before(p.asked) {
		if !accepts {
			o.metrics.skipped.Inc()
		}
		return false
	}
	p.asked, p.hasOpinion = now, true
	if accepts {
		p.accepted = 0
	}
	return true
}

// isKnownDisagreement reports whether the engines disagreed on this signature before: a repeat within the interval must
// not be accepted either.
func (o *Opinion) isKnownDisagreement(p *peer, message, sig []byte) bool {
	o.mu.Lock()
	none := len(o.remembered) == 0
	o.mu.Unlock()
	if none {
		return false
	}
	id := o.disagreementID(p, message, sig)
	o.mu.Lock()
	defer o.mu.Unlock()
	_, ok := o.remembered[id]
	return ok
}

// disagreementID binds key, signature and message. Both lengths in front are fixed, the signature's by
// its digest.
func (o *Opinion) disagreementID(p *peer, message, sig []byte) [crypto.HashSize]byte {
	of := o.config.Chosen.Sum(sig)
	return o.config.Chosen.Sum(p.public, of[:], message)
}

func (o *Opinion) reportDisagreement(p *peer, message, sig []byte, accepts bool) error {
	found := Disagreement{
		Time:          o.config.Now(),
		Peer:          p.name,
		Public:        p.public,
		Digest:        o.config.Chosen.Sum(message),
		Signature:     append([]byte(nil), sig[:min(len(sig), crypto.SigMax)]...),
		Chosen:        o.config.Chosen.Name(),
		Other:         o.config.Other.Name(),
		ChosenAccepts: accepts,
	}
	if len(message) <= MessageMax {
		found.Message = append([]byte(nil), message...)
	}
	keep := o.rememberDisagreement(o.disagreementID(p, message, sig))
	o.metrics.disagreements.Inc()
	o.config.Logger.LogAttrs(context.Background(), slog.LevelError, "engines_disagree",
		slog.String("peer", found.Peer),
		slog.String("digest", hex.EncodeToString(found.Digest[:])),
		slog.String("chosen", found.Chosen),
		slog.Bool("chosen_accepts", accepts))
	if !keep || o.config.Sink == nil {
		return ErrDisagreement
	}
	err := o.config.Sink.Keep(found)
	if err != nil {
		o.metrics.lost.Inc()
		o.config.Logger.LogAttrs(context.Background(), slog.LevelError, "disagreement_not_kept",
			slog.String("peer", found.Peer), slog.String("error", err.Error()))
	}
	return ErrDisagreement
}

// rememberDisagreement notes a disagreement and reports whether it may be handed to the sink.
func (o *Opinion) rememberDisagreement(id [crypto.HashSize]byte) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.order) >= RememberedMax {
		delete(o.remembered, o.order[0])
		o.order = append(o.order[:0], o.order[1:]...)
	}
	o.remembered[id] = struct{}{}
	o.order = append(o.order, id)
	if o.kept >= KeptMax {
		o.metrics.lost.Inc()
		return false
	}
	o.kept++
	return true
}
