package exchange

// This file sends and receives greetings. A greeting hands over the secret of the sender's inbox, and shows that the
// sender is running. Peers exchange greetings only when needed, so idle pairs cost almost nothing.

import (
	"bytes"
	"context"
	"crypto/hmac"
	"encoding/binary"
	"log/slog"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
)

const (
	idleProbe       = 10 * time.Minute // a peer is probed at the latest after this time without a record from it
	idleProbeJitter = 30 * time.Second // keeps the two sides of a pair from probing at the same time
	probeBackoff    = 5                // the longest wait between two probes, in units of Timing.QueryAgain
	// greetedFirst is how many peers a new leader probes immediately. It spreads the others over idleProbe.
	greetedFirst = 32
	// offerApart limits the offers that unverified or rejected records cause, because any member can write those.
	offerApart = time.Minute
)

// contact is the state of the greetings with one peer.
type contact struct {
	secret    []byte    // for the peer's inbox; nil until the peer has handed it over
	secretAt  time.Time // the date of the greeting that brought it
	since     time.Time // when the peer first handed over a secret
	storedKey string    // the data key under which the state has this secret; empty if it is not stored

	asked     time.Time     // since when the peer owes a response; zero if it owes none
	probeAt   time.Time     // when the next probe is due
	probeWait time.Duration // between the last two probes
	offerDue  bool
	greeted   time.Time // when the last greeting was started
	greeting  bool      // a greeting is being published
	failure   failureLog
}

// loadContact reads the peer's secret and plans the first probe. The peer is not shared yet.
func (t *term) loadContact(p *peer, peers int) error {
	stored, err := leader.ReadOwnState(t.s.Log, t.s.Ledger, func(v ledger.View) (ledger.PeerSecret, error) {
		return v.PeerSecret(p.region)
	})
	c := &p.contact
	c.secret, c.since, c.storedKey = t.s.Vault.OpenSecret(&stored), stored.Since, stored.Secret.Key
	if c.secret != nil && t.randomBelow(int64(peers)) >= greetedFirst {
		c.probeAt = t.s.Now().Add(time.Duration(t.randomBelow(int64(idleProbe))))
	}
	return err
}

func (t *term) randomBelow(n int64) int64 {
	var b [8]byte
	t.s.Random(b[:])
	return int64(binary.BigEndian.Uint64(b[:])>>1) % n
}

// expectResponse notes that a query or a numbered message is being sent. If the peer stays silent, it is probed before
// it counts as unreachable, so that a slow or dropped query does not stop other payments.
func (t *term) expectResponse(p *peer, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := &p.contact
	if !c.asked.IsZero() {
		return
	}
	c.asked = now
	if soon := now.Add(t.s.Timing.QueryAgain); soon.Before(c.probeAt) {
		c.probeAt = soon
	}
}

// noteResponse ends the probes of a peer that has just been heard, unless its secret is still missing.
func (t *term) noteResponse(p *peer, now time.Time) {
	next := now.Add(idleProbe - time.Duration(t.randomBelow(int64(idleProbeJitter))))
	p.mu.Lock()
	c := &p.contact
	wasSilent := t.isSilent(p, now)
	if c.asked = (time.Time{}); c.secret != nil {
		c.probeAt, c.probeWait = next, 0
	}
	p.mu.Unlock()
	if wasSilent {
		p.sender.wake() // its resends were slowed down
	}
}

// isSilent reports whether a peer has owed a response for Timing.Query. p.mu must be held.
func (t *term) isSilent(p *peer, now time.Time) bool {
	return !p.contact.asked.IsZero() && now.Sub(p.contact.asked) >= t.s.Timing.Query
}

// IsReachable reports whether a region is expected to respond. A peer is reachable until it has owed a response for
// Timing.Query. A new leader has not listened for that long yet, so at first it counts every region as reachable. So
// does a node that does not lead.
func (s *Exchange) IsReachable(region federation.Region) bool {
	t := s.term.Load()
	if region == s.Self || t == nil {
		return true
	}
	now := s.Now()
	if now.Sub(t.listeningSince(now)) < s.Timing.Query {
		return true
	}
	p := t.peer(region)
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return !t.isSilent(p, now)
}

// offerSecret sends the peer its secret, unless it was greeted within the given time.
func (t *term) offerSecret(p *peer, unlessWithin time.Duration) {
	now := t.s.Now()
	p.mu.Lock()
	c := &p.contact
	due := !c.offerDue && now.Sub(c.greeted).Abs() >= unlessWithin
	c.offerDue = c.offerDue || due
	p.mu.Unlock()
	if due {
		t.greetIfDue(p, now)
	}
}

// greetPeers sends the greetings that become due.
func (t *term) greetPeers(ctx context.Context) error {
	for ; ctx.Err() == nil; leader.Pause(ctx, t.s.Timing.QueryAgain/2) {
		if t.inbox.secrets.refresh(t.s) {
			for _, p := range t.allPeers() {
				t.offerSecret(p, 0)
			}
		}
		now := t.s.Now()
		for _, p := range t.allPeers() {
			t.greetIfDue(p, now)
		}
	}
	return nil
}

// greetIfDue starts a probe or an offer. Greetings have their own goroutines, so that a missing inbox delays no
// other peer's greeting.
func (t *term) greetIfDue(p *peer, now time.Time) {
	if t.s.lacksKeys() {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	c, again := &p.contact, t.s.Timing.QueryAgain
	probe := !now.Before(c.probeAt) || c.probeAt.Sub(now) > idleProbe // the clock may have been set back
	offer := c.offerDue && now.Sub(c.greeted).Abs() >= again/10
	if c.greeting || !probe && !offer || !t.s.Ledger.InForce().IsPeer(p.region) {
		return
	}
	class := federation.Answer
	if probe {
		class, c.probeWait = federation.Query, min(max(2*c.probeWait, again), probeBackoff*again)
		if c.probeAt = now.Add(c.probeWait); c.asked.IsZero() {
			c.asked = now
		}
	}
	c.greeting, c.greeted, c.offerDue = true, now, false
	t.spawn(func(ctx context.Context) error {
		err := t.sendGreeting(ctx, p, class)
		p.mu.Lock()
		defer p.mu.Unlock()
		if c.greeting = false; ctx.Err() == nil {
			c.failure.note(ctx, t.s.Logger, p.region, err)
		}
		return nil
	})
}

// sendGreeting publishes one greeting. A failure to publish is not returned, because the bus logs it.
func (t *term) sendGreeting(ctx context.Context, p *peer, class federation.Class) error {
	secret, _ := t.inbox.secrets.derive(t.s.MAC, p.region)
	link, err := t.s.readLink(p.region)
	if err != nil || secret == nil {
		return err
	}
	m := federation.Message{Class: class, Body: federation.Greeting(secret)}
	t.s.Random(m.ID[:])
	t.s.Random(m.Salt[:])
	c := t.makeContent(p, &link, []federation.Message{m}, t.s.Now())
	parcel, err := t.packParcel(p, &c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, t.s.Timing.Query)
	defer cancel()
	if t.publishRecord(ctx, p, parcel) == nil {
		t.s.Metrics.countParcel(p.region, "out", 0)
	}
	return nil
}

// takeGreetings handles the greetings of an authentic parcel, and returns how many there are.
func (t *term) takeGreetings(p *peer, o *federation.Opened, age federation.Age, now time.Time) int {
	count := 0
	for i := range o.Messages {
		m := &o.Messages[i]
		secret, ok := federation.ReadGreeting(m.Body)
		if !ok || m.Class == federation.Numbered {
			continue
		}
		count++
		p.budget.spend(now, costRepeat)
		if age == federation.Old || now.Sub(o.Header.Time).Abs() >= queryWindow {
			continue
		}
		t.keepSecret(p, secret, o.Header.Time, now)
		if m.Class == federation.Query {
			t.offerSecret(p, 0)
		}
	}
	return count
}

func (t *term) keepSecret(p *peer, secret []byte, dated, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	c := &p.contact
	if dated.Before(c.secretAt) {
		return
	}
	if c.secretAt = dated; hmac.Equal(c.secret, secret) {
		return
	}
	c.secret, c.storedKey = bytes.Clone(secret), ""
	if c.since.IsZero() {
		c.since = now
	}
}

// failureLog logs why no parcel can be made, once for each reason. A region whose key was revoked fails at every
// attempt.
type failureLog string

func (l *failureLog) note(ctx context.Context, logger *slog.Logger, to federation.Region, err error) {
	switch {
	case err == nil && *l != "":
		*l = ""
		logger.InfoContext(ctx, "creating parcels works again", slog.String("peer", string(to)))
	case err != nil && string(*l) != err.Error():
		*l = failureLog(err.Error())
		logger.ErrorContext(ctx, "failed to create a parcel; retrying", slog.String("peer", string(to)),
			slog.String("error", err.Error()))
	}
}
