package exchange

// This file sends messages to a peer, which is another region. It runs only on the leader, with one sender goroutine
// for each active peer. The peer's side continues in receive.go. Both files use these terms:
//
//   - A term is one period in which this node is the leader. The type term has the memory of that period.
//   - A numbered message changes the peer's state. Hold requests, captures, releases, refunds and their responses are
//     numbered messages. A query, such as a look-up, and its response change nothing and have no number.
//   - A link is the sequence of numbered messages from one region to another. An epoch is one period of its numbering.
//     A new epoch begins when the link is restarted, for example after a restore from a backup.
//   - An acknowledgment (ack) confirms that the receiver's log has all messages up to a number.
//   - The outbox is the part of the replicated state that has the messages that are not yet acknowledged.
//   - A parcel is a signed and encrypted batch of messages. Every parcel also carries an acknowledgment.
//   - The bus is Kafka. A parcel goes to the peer's inbox, a topic that all regions write to.
//
// Any parcel can be lost. A numbered message therefore stays in the outbox until the peer acknowledges it, even if
// Kafka has confirmed its parcel. If the acknowledgments stop advancing, resend.go moves the sender back to the first
// unacknowledged message. A new leader starts there too. A lost acknowledgment causes the same resend, which is
// harmless because the peer applies each number only once. Queries are not stored, and query.go resends them until they
// time out.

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

// The wait between two attempts to publish grows from publishFirst to publishMax. It stays short, so that a broker is
// used again soon after it recovers. After publishAlarm consecutive failures, an error is logged for the operators.
const (
	publishFirst = 50 * time.Millisecond
	publishMax   = time.Second
	publishAlarm = 10
)

// senderState is what a sender remembers between two parcels. It is not replicated, because a new leader needs only the
// outbox to continue.
type senderState struct {
	resendState
	failure failureLog
	salts   saltWindow

	entry uint64        // This is the value of term.entries when the last parcel was prepared. See pauseQueries.
	pause time.Duration // Queries may wait this long to share a parcel with numbered messages. See pauseQueries.

	traced federation.Ack // Tracing has recorded the sending of all messages up to this one.
}

// sendParcels is the sender's loop. It publishes parcels as fast as the bus accepts them, and messages that are added
// in the meantime share the next parcel. It returns when the term ends or the sender has been idle for a while. New
// work starts it again (see worker.go).
func (t *term) sendParcels(ctx context.Context, p *peer) error {
	for {
		more, err := t.sendParcel(ctx, p, &p.sending)
		if ctx.Err() != nil {
			return nil //nolint:nilerr // The term has ended, which is not a fault.
		}
		p.sending.failure.note(ctx, t.s.Logger, p.region, err)
		if errors.Is(err, crypto.ErrAway) {
			// The keys are unavailable. Nothing wakes the sender when they are available again, so it polls.
			leader.Pause(ctx, busRetry)
			continue
		}
		if more {
			continue
		}
		if hasWork := p.sender.await(ctx, t.sendDelay(p)); !hasWork {
			return nil
		}
	}
}

// scheduleAck makes the sender send an acknowledgment after at most Timing.AckDelay. The delay lets it travel in a
// parcel that is sent anyway. Further calls do not postpone it.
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

// sendDelay returns how long the sender may sleep before a resend, a paused query or an acknowledgment is due. Zero
// means that nothing is due. The sender then exits unless it is woken within workerLinger.
func (t *term) sendDelay(p *peer) time.Duration {
	now := t.s.Now()
	var wait time.Duration
	dueIn := func(d time.Duration) {
		d = max(d, time.Millisecond) // Overdue work must not result in zero.
		if wait == 0 || d < wait {
			wait = d
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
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

// sendParcel publishes one parcel if there are messages to send, or if an acknowledgment is due. It reports whether
// more messages may be waiting.
func (t *term) sendParcel(ctx context.Context, p *peer, sending *senderState) (bool, error) {
	now := t.s.Now()
	p.mu.Lock()
	// The deadline is cleared before gatherOutbox reads the number to acknowledge. If a message is applied after that
	// read, it sets a new deadline, and another parcel acknowledges it.
	ackBy := p.ackBy
	p.ackBy = time.Time{}
	sinceParcel := now.Sub(p.lastParcel)
	p.mu.Unlock()
	ackDue := !ackBy.IsZero() && !now.Before(ackBy)
	entry := t.entries.read()
	sending.pause = 0
	batch, err := t.gatherOutbox(p, now, sending)
	if err != nil {
		return false, err
	}
	if len(batch.messages) == 0 && !ackDue {
		// Only queries and their responses can need a parcel now. A busy leader delays them briefly (see pace.go).
		queued := p.queries.size()
		sending.pause = t.pauseQueries(p, queued, sinceParcel)
		if queued == 0 || sending.pause > 0 {
			p.deferAck(ackBy)
			return false, nil
		}
	}
	// Queries and their responses go first, because a caller is waiting for them.
	messages := p.queries.take(parcelQueriesMax, 1)
	more := batch.more || len(messages) == parcelQueriesMax
	messages = append(messages, batch.messages...)
	if n := federation.Fits(messages); n < len(messages) {
		// The rest can be dropped. Numbered messages are still in the outbox, and queries are resent by their callers.
		messages = messages[:n]
		more = true
	}
	if slices.ContainsFunc(messages, func(m federation.Message) bool { return m.Class != federation.Answer }) {
		t.expectResponse(p, now)
	}
	if err = t.publishParcel(ctx, p, batch.link, messages, now); err != nil {
		return false, err
	}
	t.recordSent(p, sending, &batch, messages, now)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lastParcel = now
	sending.entry = entry
	for i := range messages {
		if messages[i].Class == federation.Numbered {
			p.lastSent = max(p.lastSent, messages[i].Number)
		}
	}
	t.s.Metrics.countParcel(p.region, "out", len(messages))
	return more, nil
}

// deferAck restores the deadline of an acknowledgment that sendParcel cleared but did not send, because it was not due.
func (p *peer) deferAck(by time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !by.IsZero() {
		p.ackBy = by
	}
}

// outboxBatch has the numbered messages for the next parcel, and the link's record from the same read of the state.
type outboxBatch struct {
	link     ledger.LinkRecord
	messages []federation.Message
	last     uint64 // No message with a higher number may be sent yet.
	more     bool   // Further messages up to last did not fit into the batch.
}

// gatherOutbox reads the messages for the next parcel. They normally begin after the last message that was sent. If the
// acknowledgments have not advanced for a while, they begin at the first unacknowledged message (go-back-N). The peer
// never requests a resend, because it cannot notice that the last messages were lost.
func (t *term) gatherOutbox(p *peer, now time.Time, sending *senderState) (outboxBatch, error) {
	var batch outboxBatch
	var sealed []*ledger.PersonBundle
	err := t.s.readOwnState(func(v ledger.View) error {
		var readErr error
		if batch.link, readErr = v.Link(p.region); readErr != nil {
			return readErr
		}
		from := t.nextNumber(p, batch.link.Out, now, sending)
		batch.last = batch.link.Out.Last
		// After a resend, a window limits the unacknowledged messages until the peer shows that it keeps up.
		if sending.window > 0 {
			batch.last = min(batch.last, batch.link.Out.Acked+sending.window)
		}
		if from > batch.last {
			return nil
		}
		// No numbered message is sent while the regions may disagree about earlier numbers, because the peer could drop it
		// as a duplicate. This happens in two cases: the peer's acknowledgment does not match what was sent, or this region
		// was restored and has not rebuilt its lost messages yet.
		if batch.link.Differs() || t.s.isPending(p.region) {
			return nil
		}
		size := 0
		return v.Outbox(p.region, from, func(number uint64, m ledger.OutMessage) bool {
			if number > batch.last {
				return false
			}
			// The identities are still encrypted, so each message counts with their largest possible size.
			size += len(m.Body) + federation.PersonsMax
			if len(batch.messages) > 0 && size > federation.ParcelBytesMax {
				return false
			}
			batch.messages = append(batch.messages, federation.Message{
				Class:  federation.Numbered,
				Number: number,
				Chain:  m.Chain,
				Body:   m.Body,
			})
			sealed = append(sealed, m.Persons)
			return len(batch.messages) < federation.ParcelMessagesMax
		})
	})
	if err != nil {
		return batch, err
	}
	if err = t.addPersons(&batch, p.region, &sending.salts, sealed); err != nil {
		return batch, err
	}
	batch.more = len(batch.messages) > 0 && batch.messages[len(batch.messages)-1].Number < batch.last
	return batch, nil
}

// addPersons gives each message its salt (see salts.go) and the identity of the person that it names. The state stores
// identities only encrypted with this region's keys, which the peer does not have. They are decrypted here, and the
// parcel encrypts them for the peer. The argument sealed has one element for each message, which is nil if the message
// names nobody.
func (t *term) addPersons(
	batch *outboxBatch, to federation.Region, salts *saltWindow, sealed []*ledger.PersonBundle,
) error {
	if len(batch.messages) == 0 {
		return nil
	}
	key, err := t.s.Vault.KeyInForce(crypto.UseEvidence)
	if err != nil {
		return err
	}
	var withPerson []int
	for i := range batch.messages {
		if err = salts.setSalt(t.s.Ring, key, string(t.s.Self+to), batch.link.Out.Epoch, &batch.messages[i]); err != nil {
			return err
		}
		if sealed[i] != nil {
			withPerson = append(withPerson, i)
		}
	}
	return t.s.Vault.ForEach(len(withPerson), func(n int) error {
		i := withPerson[n]
		who, openErr := t.s.Vault.OpenBundle(sealed[i])
		if openErr != nil {
			return openErr
		}
		m := &batch.messages[i]
		m.Persons = vault.EncodeClear(who)
		m.PersonsSalt = sealed[i].Salt
		m.PersonsDigest = sealed[i].Digest
		return nil
	})
}

// publishParcel packs messages into a parcel and publishes it. While the bus is unavailable, it retries until ctx ends.
// Success does not mean that the parcel will arrive. Only the peer's acknowledgment proves that.
func (t *term) publishParcel(
	ctx context.Context, p *peer, link ledger.LinkRecord, messages []federation.Message, now time.Time,
) error {
	content := t.makeContent(p, &link, messages, now)
	parcel, err := t.packParcel(p, &content)
	if err != nil {
		return err
	}
	wait := backoff.NewExponentialBackOff(backoff.WithInitialInterval(publishFirst),
		backoff.WithMaxInterval(publishMax), backoff.WithMaxElapsedTime(0))
	attempts := 0
	t.s.Metrics.timeAck(p, &content)
	stopTimer := t.s.Metrics.timePeer(p.region, "publish")
	confirmed := func(failure error) {
		stopTimer()
		// A failure is only logged, because numbered messages and queries are resent after any loss.
		if failure != nil && ctx.Err() == nil {
			t.s.Logger.WarnContext(ctx, "Kafka did not confirm a parcel; its messages will be resent",
				slog.String("peer", string(p.region)), slog.String("error", failure.Error()))
		}
	}
	attempt := func() error {
		stopStage := t.s.Metrics.timeStage("bus")
		defer stopStage()
		if err = t.sendRecord(ctx, p, parcel, confirmed); err == nil {
			return nil
		}
		if !errors.Is(err, federation.ErrBus) {
			return backoff.Permanent(err)
		}
		attempts++
		if attempts == publishAlarm {
			t.s.Logger.ErrorContext(ctx, "failed to publish to Kafka; retrying",
				slog.String("peer", string(p.region)), slog.Int("attempts", attempts), slog.String("error", err.Error()))
		}
		return err
	}
	if err = backoff.Retry(attempt, backoff.WithContext(wait, ctx)); err != nil {
		stopTimer()
	}
	return err
}

// makeContent adds the acknowledgment of everything that this region has applied from the peer. Every parcel carries
// it, so the next parcel replaces an acknowledgment that was lost.
func (t *term) makeContent(
	p *peer, link *ledger.LinkRecord, messages []federation.Message, now time.Time,
) federation.Content {
	c := federation.Content{
		To:       p.region,
		Epoch:    link.Out.Epoch,
		Time:     now,
		Messages: messages,
		Protocol: federation.ProtocolInbox,
		Ack:      link.In.Ack(),
	}
	t.s.Random(c.ParcelID[:])
	return c
}

// packParcel signs the content and encrypts it for the peer. The peer's public key comes from the directory, which is
// the signed list of the federation's members.
func (t *term) packParcel(p *peer, c *federation.Content) ([]byte, error) {
	dir := t.s.Ledger.InForce().Directory
	if dir == nil {
		return nil, errors.New("exchange: no federation directory is in effect")
	}
	stopTimer := t.s.Metrics.timeStage("crypto")
	defer stopTimer()
	return federation.Pack(dir, p.sealer, t.s.Self, *c)
}

// makeRecord puts a tag before a parcel. Every region can write to an inbox, and the tag lets the peer recognize the
// sender before it spends time on verifying the signature.
func (t *term) makeRecord(p *peer, parcel []byte) []byte {
	p.mu.Lock()
	secret := p.contact.secret
	p.mu.Unlock()
	return federation.TagRecord(t.s.MAC, secret, parcel)
}

// publishRecord makes one attempt to publish a parcel, and waits until the bus has confirmed it.
func (t *term) publishRecord(ctx context.Context, p *peer, parcel []byte) error {
	return t.s.Bus.Publish(ctx, federation.Inbox(p.region), t.makeRecord(p, parcel))
}

// sendRecord passes a parcel to the bus, and returns when the bus is ready for the next parcel to this peer. If it
// returns nil, confirmed is called once with the result. With a federation.Pipeline, which has several parcels in
// flight, that call can happen after sendRecord has returned.
func (t *term) sendRecord(ctx context.Context, p *peer, parcel []byte, confirmed func(error)) error {
	if pipeline, ok := t.s.Bus.(federation.Pipeline); ok {
		return pipeline.Send(ctx, federation.Inbox(p.region), t.makeRecord(p, parcel), confirmed)
	}
	if err := t.publishRecord(ctx, p, parcel); err != nil {
		return err
	}
	confirmed(nil)
	return nil
}
