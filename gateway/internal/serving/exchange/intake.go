package exchange

// This file checks what arrives from a peer: it drops what is not authentic, passes queries and answers on, and
// prepares numbered messages for the log.

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

// queryWindow: a query older or newer than that is refused, since nobody waits for its answer.
const queryWindow = 30 * time.Second

// Why a message of an authentic parcel is refused; stable, they name counters and audit lines. Numbered messages are
// refused in the log, where each has its own answer: see ledger.Violation.
const (
	refusedClass       = "class"           // a body that does not travel in that class
	refusedPair        = "pair_closed"     // a query of a region that this one is not open with
	refusedStale       = "query_stale"     // a query of another time
	refusedReplay      = "query_replayed"  // a query in a parcel so old that it may have been here before
	refusedRate        = "query_rate"      // more queries than one peer may ask
	refusedUnasked     = "answer_unasked"  // an answer that nobody waits for, any more or at all
	refusedOtherRegion = "answer_stranger" // an answer of another region than the one asked
	refusedUnreadable  = "persons_unreadable"
	refusedLookUp      = "look_up"           // a look-up that names a wrong person, or shows no credential
	refusedStatement   = "statement_not_own" // asks for the statement of another region's person
	refusedTrace       = "trace_not_own"     // asks for the trace of a payment of this region that it has no part in
	refusedDisagree    = "ticket_unsure"     // the engines disagree on a ticket's signature: the message waits
)

// refuseMessage counts and audits one message of a peer.
func (t *term) refuseMessage(p *peer, reason, id string) {
	t.s.Metrics.countRefusedMessage(p.region, reason)
	attrs := []slog.Attr{slog.String("peer", string(p.region)), slog.String("reason", reason)}
	if id != "" {
		attrs = append(attrs, slog.String("id", id))
	}
	t.s.Audit("message_refused", attrs...)
	p.budget.spend(t.s.Now(), costMessage)
}

// arrival is a parcel that is known to come from one peer, by its tag or its signature.
type arrival struct {
	federation.Record

	opened *federation.Opened // set if the signature has been verified
	age    federation.Age     // set by the inbox's reader
}

// unpackParcel verifies and decrypts a parcel of a peer, or returns why it is rejected.
func (t *term) unpackParcel(p *peer, parcel []byte, now time.Time) (*federation.Opened, federation.Refusal) {
	in := t.s.Ledger.InForce()
	r := federation.Receiver{
		Directory: in.Directory, Sealer: p.sealer, Lane: federation.Lane{From: p.region, To: t.s.Self}, Now: now,
		Epoch: p.inEpoch.Load(),
	}
	if in.History.IsPending(p.region) {
		r.Epoch = 0 // parcels of old epochs are read as evidence, and never applied
	}
	stopTimer := t.s.Metrics.timeStage("crypto")
	defer stopTimer()
	if in.Directory == nil {
		return nil, "fault"
	}
	opened, err := r.Unpack(parcel)
	if refusal, ok := errors.AsType[*federation.RefusedError](err); ok {
		return nil, refusal.Why
	}
	if errors.Is(err, federation.ErrKeysUnavailable) {
		return nil, notJudged
	}
	return opened, "fault"
}

// openRecord opens one parcel. One that is not authentic is dropped, counted and audited; its messages come again, as
// after a loss.
func (t *term) openRecord(ctx context.Context, p *peer, a *arrival) {
	now := t.s.Now()
	if a.opened == nil {
		var why federation.Refusal
		if a.opened, why = t.unpackWithKeys(ctx, p, a.Value, now); a.opened == nil {
			t.refuseParcel(ctx, p, a, why)
			return
		}
	}
	h := &a.opened.Header
	if t.s.isPending(p.region) {
		p.leftovers.takeMessages(a.opened, t.s.Self, now)
	} else if h.Count == 0 {
		p.budget.spend(now, costRecord+costSignature)
	}
	greetings := t.takeGreetings(p, a.opened, a.age, now)
	if p.noteLife(a.age, h, now) {
		t.noteResponse(p, now)
	}
	p.ackTimer.noteAck(h.Ack.Epoch, h.Ack.Number)
	t.s.Metrics.countParcel(p.region, "in", len(a.opened.Messages)-greetings)
	t.dispatch(ctx, p, a)
}

// refuseParcel counts and audits a parcel that is not accepted. A peer that uses an old epoch gets an offer, whose
// ack tells it that it has lost its state.
func (t *term) refuseParcel(ctx context.Context, p *peer, a *arrival, why federation.Refusal) {
	if why == notJudged {
		t.inbox.position.release(a.Offset)
		return
	}
	p.leftovers.noteRefusal(why)
	p.budget.spend(t.s.Now(), costOf(why, len(a.Value)))
	t.s.Metrics.countRefused(p.region, why)
	t.s.Audit("parcel_refused", slog.String("peer", string(p.region)), slog.String("reason", string(why)),
		slog.Int64("offset", a.Offset))
	if why == federation.RefusedEpoch {
		t.offerSecret(p, t.s.Timing.QueryAgain)
	}
	t.queueForLog(ctx, p, ledger.Parcel{}, a) // so that the next leader does not read it again
}

// noteLife takes a parcel as a sign that the peer is alive, unless it is older than the last: that may be a replay. A
// date in the future counts as now, or a leader whose clock was ahead would silence its successor until then.
// It reports whether the parcel counts.
func (p *peer) noteLife(age federation.Age, h *federation.Header, now time.Time) bool {
	dated := h.Time
	p.mu.Lock()
	defer p.mu.Unlock()
	if age == federation.Old || !dated.After(p.lastDated) || now.Sub(dated).Abs() > federation.LiveWindow {
		return false
	}
	p.lastHeard, p.lastDated = now, dated
	if dated.After(now) {
		p.lastDated = now
	}
	return true
}

// dispatch hands queries and answers to those who wait, and numbered messages to the log.
func (t *term) dispatch(ctx context.Context, p *peer, a *arrival) {
	o := a.opened
	parcel := ledger.Parcel{
		Epoch: o.Header.Epoch, AckEpoch: o.Header.Ack.Epoch, AckNumber: o.Header.Ack.Number,
		AckChain: o.Header.Ack.Chain[:], Protocol: o.Header.Protocol, Header: o.Raw, Signature: o.Signature,
		SignKey: o.Header.SignKey,
	}
	prove := o.Prover(t.s.Sealer.Hash)
	var queries []peerQuery
	var numbered []*federation.Message
	for i := range o.Messages {
		m := &o.Messages[i]
		if _, greets := federation.ReadGreeting(m.Body); greets && m.Class != federation.Numbered {
			continue
		}
		switch m.Class {
		case federation.Query:
			if ask := t.vetQuery(p, o, m, a.age); ask != nil {
				queries = append(queries, peerQuery{m, ask})
			}
		case federation.Answer:
			t.receiveAnswer(ctx, p, m, prove(i))
		case federation.Numbered:
			numbered = append(numbered, m)
		}
	}
	t.serveQueries(ctx, p, queries)
	if !t.s.isPending(p.region) {
		parcel.Messages = t.prepareInbound(ctx, p, o.Header.Epoch, numbered)
	}
	if len(parcel.Messages) > 0 {
		for _, leaf := range o.Leaves {
			parcel.Leaves = append(parcel.Leaves, leaf[:]...)
		}
	}
	t.queueForLog(ctx, p, parcel, a)
}

// queueForLog queues a parcel for the goroutine that writes it into the log.
func (t *term) queueForLog(ctx context.Context, p *peer, parcel ledger.Parcel, a *arrival) {
	if p.inbound.pushWaiting(ctx, inboundParcel{parcel, a.Offset}, len(a.Value)) {
		p.deliverer.wake()
	}
}

// vetQuery returns what a query asks, or nil if the peer may not ask it now.
func (t *term) vetQuery(p *peer, o *federation.Opened, m *federation.Message, age federation.Age) *wirepb.Body {
	now := t.s.Now()
	off := now.Sub(o.Header.Time)
	body, err := wire.Decode(m.Body)
	switch {
	case err != nil || !isQuery(body):
		t.refuseMessage(p, refusedClass, "")
	case off >= queryWindow || off <= -queryWindow:
		t.refuseMessage(p, refusedStale, "")
	case age == federation.Old:
		t.refuseMessage(p, refusedReplay, "")
	case !t.mayAsk(now, p.region, body):
		t.refuseMessage(p, refusedPair, "")
	default:
		if _, may := p.queryLimit.spendUpTo(now, queryTime, queryBurst); may {
			return body
		}
		t.s.Metrics.countDroppedQuery(p.region)
		t.refuseMessage(p, refusedRate, "")
	}
	return nil
}

// isQuery reports whether a body may travel as a query.
func isQuery(b *wirepb.Body) bool {
	switch b.GetKind().(type) {
	case *wirepb.Body_LookUp, *wirepb.Body_Quote, *wirepb.Body_CheckPerson, *wirepb.Body_StatementAsk,
		*wirepb.Body_LinkAsk, *wirepb.Body_TraceAsk, *wirepb.Body_SummaryAsk:
		return true
	}
	return false
}

// mayAsk reports whether a peer may ask a query of this kind. One that leads to a new hold needs a pair that is open
// now, one about persons a pair that is listed, even if the directory has expired. A link and a trace may always be
// asked about: what has begun must be able to end, and to be shown.
func (t *term) mayAsk(now time.Time, peer federation.Region, b *wirepb.Body) bool {
	switch b.GetKind().(type) {
	case *wirepb.Body_LinkAsk, *wirepb.Body_TraceAsk:
		return true
	case *wirepb.Body_CheckPerson, *wirepb.Body_StatementAsk, *wirepb.Body_SummaryAsk:
		return t.s.Ledger.InForce().PairListed(now, peer)
	}
	in := t.s.Ledger.InForce()
	in.Pauses = nil // the peer cannot know of a pause, so it gets an answer that says so
	return in.PairOpen(now, peer)
}

// prepareInbound prepares numbered messages for the log: it replaces clear persons by tokens and sealed identities,
// and checks the tickets of hold requests. It stops at a message whose ticket cannot be judged, and returns nothing if
// the keys at rest are unavailable. The peer resends the rest.
func (t *term) prepareInbound(
	ctx context.Context, p *peer, epoch uint64, messages []*federation.Message,
) []ledger.InMessage {
	prepared, people := make([]ledger.InMessage, len(messages)), make([]person.Person, len(messages))
	var named []int
	for i, m := range messages {
		prepared[i] = ledger.InMessage{
			Number: m.Number, Chain: m.Chain, Salt: m.Salt, Body: m.Body,
			PersonsSalt: m.PersonsSalt, PersonsDigest: m.PersonsDigest,
		}
		if len(m.Persons) == 0 {
			continue
		}
		if who, err := vault.DecodeClear(m.Persons); err != nil {
			t.refuseMessage(p, refusedUnreadable, "")
		} else {
			people[i], named = who, append(named, i)
		}
	}
	if err := t.s.Vault.ForEach(len(named), func(n int) error {
		sealed, failed := t.s.Vault.Person(people[named[n]], t.s.Vault.NewPersonNumber())
		prepared[named[n]].Person = &sealed
		return failed
	}); err != nil {
		t.s.Logger.ErrorContext(ctx,
			"failed to encrypt an identity; waiting for the peer to resend the message",
			slog.String("peer", string(p.region)), slog.String("error", err.Error()))
		return nil
	}
	for i, m := range messages {
		body, err := wire.Decode(m.Body)
		if h := body.GetHoldRequest(); err == nil && h != nil {
			who := evidence.Beneficiary{Who: people[i], Salt: m.PersonsSalt}
			verdict, sure := t.checkTicket(p, h, who, func() bool { return t.hasApplied(p, epoch, m.Number) })
			if !sure {
				return prepared[:i]
			}
			prepared[i].Ticket = verdict
		}
	}
	return prepared
}

// hasApplied reports whether the log is known to have a message already.
func (t *term) hasApplied(p *peer, epoch, number uint64) bool {
	link, err := t.s.readLink(p.region)
	return err == nil && epoch == link.In.Epoch && number <= link.In.Applied
}

// checkTicket returns why the ticket of a hold request is refused, empty for a good one. It reports false if that is
// not known, because the engines disagree or the key module is unavailable.
func (t *term) checkTicket(
	p *peer, h *wirepb.HoldRequest, who evidence.Beneficiary, isRepeat func() bool,
) (code.Code, bool) {
	err := t.s.Tickets.Check(t.s.Ledger.InForce().Directory, p.region, h, who, t.s.Now())
	switch {
	case err == nil:
		return "", true
	case errors.Is(err, federation.ErrKeysUnavailable):
		return "", false
	case errors.Is(err, evidence.ErrTicketExpired) && t.s.HadKeyOutage(resentWithin):
		return code.NotFound, true // This node has caused the delay, and the visit region has stopped waiting.
	case errors.Is(err, evidence.ErrTicketExpired) && isRepeat():
		p.budget.spend(t.s.Now(), costSignature)
		return code.NotFound, true // A new leader reads the inbox's last records again, and the log ignores them.
	}
	if r, ok := errors.AsType[*federation.RefusedError](err); ok && r.Why == federation.RefusedDisagreement {
		t.refuseMessage(p, refusedDisagree, h.GetHoldId())
		return "", false
	}
	t.s.Metrics.tickets.WithLabelValues(string(p.region)).Inc()
	t.s.Audit("ticket_refused", slog.String("peer", string(p.region)), slog.String("hold", h.GetHoldId()),
		slog.String("reason", err.Error()))
	p.budget.spend(t.s.Now(), costSignature)
	return code.NotFound, true
}
