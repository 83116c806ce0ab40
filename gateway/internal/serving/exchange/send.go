package exchange

// This file sends parcels to a peer: what is in its outbox, queries and answers, acks and heartbeats.

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"gongji/crypto"
	"gongji/federation"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

// Waits between two attempts to publish: short, so that a broker that comes back is used at once.
const (
	publishFirst = 50 * time.Millisecond
	publishMax   = time.Second
	publishAlarm = 10 // attempts in a row before an operator is told
)

// senderState is what a sender remembers between two parcels.
type senderState struct {
	resendState
	failure failureLog
	salts   saltWindow

	entry uint64        // term.entries at the last parcel
	pause time.Duration // see pauseQueries

	traced federation.Ack // the last message that has its span
}

// sendParcels publishes what waits for a peer, as fast as the bus takes parcels. What comes meanwhile goes into the
// next one.
func (t *term) sendParcels(ctx context.Context, p *peer) error {
	for {
		more, err := t.sendParcel(ctx, p, &p.sending)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // the term has ended, which is not a fault
		}
		p.sending.failure.note(ctx, t.s.Logger, p.region, err)
		if errors.Is(err, crypto.ErrAway) { // Nothing wakes the sender when the keys are back.
			leader.Pause(ctx, busRetry)
			continue
		}
		if !more && !p.sender.await(ctx, t.sendDelay(p)) {
			return nil
		}
	}
}

// scheduleAck has the sender send an ack soon.
func (t *term) scheduleAck(p *peer) {
	p.mu.Lock()
	first := p.ackBy.IsZero()
	if first {
		p.ackBy = t.s.Now().Add(t.s.Timing.AckDelay)
	}
	p.mu.Unlock()
	if first {
		p.sender.wake()
	}
}

// sendDelay is how long the sender waits if nothing wakes it: until a resend, a heartbeat, an ack or a query is due. It
// is 0 if none is.
func (t *term) sendDelay(p *peer) time.Duration {
	now, wait := t.s.Now(), time.Duration(0)
	dueIn := func(d time.Duration) {
		if d = max(d, time.Millisecond); wait == 0 || d < wait {
			wait = d
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if t.sendsOnLane(p, now) {
		dueIn(t.s.Timing.Heartbeat)
	}
	if p.lastAcked < p.lastSent {
		dueIn(t.resendDelay(p, now))
	}
	if p.sending.pause > 0 {
		dueIn(p.sending.pause)
	}
	if !p.ackBy.IsZero() {
		dueIn(min(p.ackBy.Sub(now), t.s.Timing.AckDelay))
	}
	return wait
}

// sendParcel publishes one parcel if there is anything to send, and reports whether more waits.
func (t *term) sendParcel(ctx context.Context, p *peer, l *senderState) (bool, error) {
	now := t.s.Now()
	p.mu.Lock()
	ackBy := p.ackBy // an ack that is scheduled after the link has been read needs another parcel
	p.ackBy = time.Time{}
	sinceParcel := now.Sub(p.lastParcel)
	due := t.sendsOnLane(p, now) && sinceParcel >= t.s.Timing.Heartbeat || !ackBy.IsZero() && !now.Before(ackBy)
	p.mu.Unlock()
	entry := t.entries.read()
	l.pause = 0
	g, err := t.gatherOutbox(p, now, l)
	if err != nil {
		return false, err
	}
	if len(g.messages) == 0 && !due {
		queued := p.queries.size()
		if l.pause = t.pauseQueries(p, queued, sinceParcel); queued == 0 || l.pause > 0 {
			p.deferAck(ackBy)
			return false, nil
		}
	}
	// Queries and answers go first, since somebody is waiting for them.
	messages := p.queries.take(parcelQueriesMax, 1)
	more := g.more || len(messages) == parcelQueriesMax
	messages = append(messages, g.messages...)
	if n := federation.Fits(messages); n < len(messages) {
		// Numbered messages are found again in the outbox; queries that do not fit are asked again.
		messages, more = messages[:n], true
	}
	if slices.ContainsFunc(messages, func(m federation.Message) bool { return m.Class != federation.Answer }) {
		t.expectResponse(p, now)
	}
	if err := t.publishParcel(ctx, p, g.link, messages, now); err != nil {
		return false, err
	}
	t.recordSent(p, l, &g, messages, now)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastParcel, l.entry = now, entry
	for i := range messages {
		if messages[i].Class == federation.Numbered {
			p.lastSent = max(p.lastSent, messages[i].Number)
		}
	}
	t.s.Metrics.countParcel(p.region, "out", len(messages))
	return more, nil
}

// deferAck restores the time of an ack that was not due yet.
func (p *peer) deferAck(by time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !by.IsZero() {
		p.ackBy = by
	}
}

// outboxBatch is what the outbox has for the next parcel.
type outboxBatch struct {
	link     ledger.LinkRecord
	messages []federation.Message
	last     uint64 // number that may be sent
	more     bool   // there are numbers behind them
}

// gatherOutbox reads the outbox behind what was sent, or from the first unacked number when the acks have not moved for
// a while (go-back-N). The peer asks for nothing by itself: it cannot see that the last messages were lost.
func (t *term) gatherOutbox(p *peer, now time.Time, l *senderState) (outboxBatch, error) {
	var g outboxBatch
	var sealed []*ledger.PersonBundle
	err := t.s.readOwnState(func(v ledger.View) error {
		var failed error
		if g.link, failed = v.Link(p.region); failed != nil {
			return failed
		}
		from := t.nextNumber(p, g.link.Out, now, l)
		g.last = g.link.Out.Last
		if l.window > 0 {
			g.last = min(g.last, g.link.Out.Acked+l.window)
		}
		if from > g.last || g.link.Differs() || t.s.isPending(p.region) {
			return nil // to a peer with another history everything new looks like a repeat
		}
		size := 0
		return v.Outbox(p.region, from, func(number uint64, m ledger.OutMessage) bool {
			if number > g.last {
				return false
			}
			size += len(m.Body) + federation.PersonsMax
			if len(g.messages) > 0 && size > federation.ParcelBytesMax {
				return false
			}
			g.messages = append(g.messages, federation.Message{
				Class: federation.Numbered, Number: number, Chain: m.Chain, Body: m.Body,
			})
			sealed = append(sealed, m.Persons)
			return len(g.messages) < federation.ParcelMessagesMax
		})
	})
	if err != nil {
		return g, err
	}
	if err = t.addPersons(&g, p.region, &l.salts, sealed); err != nil {
		return g, err
	}
	g.more = len(g.messages) > 0 && g.messages[len(g.messages)-1].Number < g.last
	return g, nil
}

// addPersons completes the messages of the outbox for their parcel. The log has their persons only encrypted.
func (t *term) addPersons(g *outboxBatch, to federation.Region, w *saltWindow, sealed []*ledger.PersonBundle) error {
	if len(g.messages) == 0 {
		return nil
	}
	key, err := t.s.Vault.KeyInForce(crypto.UseEvidence)
	if err != nil {
		return err
	}
	var named []int
	for i := range g.messages {
		if err = w.setSalt(t.s.Ring, key, string(t.s.Self+to), g.link.Out.Epoch, &g.messages[i]); err != nil {
			return err
		}
		if sealed[i] != nil {
			named = append(named, i)
		}
	}
	return t.s.Vault.ForEach(len(named), func(n int) error {
		m, b := &g.messages[named[n]], sealed[named[n]]
		who, failed := t.s.Vault.OpenBundle(b)
		if failed == nil {
			m.Persons, m.PersonsSalt, m.PersonsDigest = vault.EncodeClear(who), b.Salt, b.Digest
		}
		return failed
	})
}

// publishParcel packs messages into a parcel and puts it on the bus, again and again while the bus takes none.
func (t *term) publishParcel(
	ctx context.Context, p *peer, link ledger.LinkRecord, messages []federation.Message, now time.Time,
) error {
	c := t.makeContent(p, &link, messages, now)
	data, err := t.packParcel(p, &c)
	if err != nil {
		return err
	}
	wait := backoff.NewExponentialBackOff(backoff.WithInitialInterval(publishFirst),
		backoff.WithMaxInterval(publishMax), backoff.WithMaxElapsedTime(0))
	attempts := 0
	t.s.Metrics.timeAck(p, &c)
	stopTimer := t.s.Metrics.timePeer(p.region, "publish")
	confirmed := func(failure error) {
		if stopTimer(); failure != nil && ctx.Err() == nil { // the link resends its messages, and queries are repeated
			t.s.Logger.LogAttrs(ctx, slog.LevelWarn, "Kafka did not confirm a parcel; its messages will be resent",
				slog.String("peer", string(p.region)), slog.String("error", failure.Error()))
		}
	}
	attempt := func() error {
		stopStage := t.s.Metrics.timeStage("bus")
		defer stopStage()
		p.mu.Lock()
		onLane := t.sendsOnLane(p, t.s.Now())
		p.mu.Unlock()
		if err = t.sendRecord(ctx, p, data, onLane, confirmed); err == nil {
			return nil
		}
		if !errors.Is(err, federation.ErrBus) {
			return backoff.Permanent(err)
		}
		if attempts++; attempts == publishAlarm {
			t.s.Logger.LogAttrs(ctx, slog.LevelError, "failed to publish to Kafka; retrying",
				slog.String("peer", string(p.region)), slog.Int("attempts", attempts), slog.String("error", err.Error()))
		}
		return err
	}
	if err = backoff.Retry(attempt, backoff.WithContext(wait, ctx)); err != nil {
		stopTimer()
	}
	return err
}

func (t *term) makeContent(p *peer, link *ledger.LinkRecord, messages []federation.Message, now time.Time,
) federation.Content {
	c := federation.Content{
		To: p.region, Epoch: link.Out.Epoch, Time: now, Messages: messages, Protocol: t.s.announceProtocol(),
		Ack: link.In.Ack(),
	}
	t.s.Random(c.ParcelID[:])
	return c
}

func (t *term) packParcel(p *peer, c *federation.Content) ([]byte, error) {
	dir := t.s.Ledger.InForce().Directory
	if dir == nil {
		return nil, errors.New("exchange: no federation directory is in effect")
	}
	stopTimer := t.s.Metrics.timeStage("crypto")
	defer stopTimer()
	return federation.Pack(dir, t.s.chooseSealer(p), t.s.Self, *c)
}

// makeRecord returns a parcel's record for the pair topic, or with its tag for the peer's inbox.
func (t *term) makeRecord(p *peer, parcel []byte, onLane bool) (federation.Lane, []byte) {
	if onLane {
		return federation.Lane{From: t.s.Self, To: p.region}, parcel
	}
	p.mu.Lock()
	secret := p.contact.secret
	p.mu.Unlock()
	return federation.Inbox(p.region), federation.TagRecord(t.s.MAC, secret, parcel)
}

// publishRecord returns when the bus has confirmed a parcel.
func (t *term) publishRecord(ctx context.Context, p *peer, parcel []byte, onLane bool) error {
	lane, record := t.makeRecord(p, parcel, onLane)
	return t.s.Bus.Publish(ctx, lane, record)
}

// sendRecord returns when the bus is ready for the peer's next parcel. If it returns nil, confirmed gets the result,
// which comes later if the bus is a federation.Pipeline.
func (t *term) sendRecord(ctx context.Context, p *peer, parcel []byte, onLane bool, confirmed func(error)) error {
	sent := time.Now()
	done := func(err error) {
		if err == nil {
			t.noteConfirmed(sent)
		}
		confirmed(err)
	}
	if pipeline, ok := t.s.Bus.(federation.Pipeline); ok {
		lane, record := t.makeRecord(p, parcel, onLane)
		return pipeline.Send(ctx, lane, record, done)
	}
	err := t.publishRecord(ctx, p, parcel, onLane)
	if err == nil {
		done(nil)
	}
	return err
}
