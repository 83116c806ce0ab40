package exchange

// This file asks other regions queries and waits for their answers, and makes the answers to theirs.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/vault"
)

// Answer is the answer of a region to a query. Proof says that the region gave it; it may be missing for an answer of
// this region itself, which nobody else is shown.
type Answer struct {
	Body  *wirepb.Body
	Proof []byte
}

// joinRetry is how soon a query looks again for a peer that a new leader has not joined yet.
const joinRetry = 10 * time.Millisecond

// Ask puts a query to a region and waits for its answer, at most Timing.Query. A query changes nothing, so it is
// asked again when no answer comes. A query to this region itself is answered here. Errors: ErrUnreachable,
// ErrNotLeading, the context's.
func (s *Exchange) Ask(
	ctx context.Context, to federation.Region, body *wirepb.Body, who person.Person,
) (Answer, error) {
	t := s.term.Load()
	if t == nil {
		return Answer{}, ErrNotLeading
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timing.Query)
	defer cancel()
	if to == s.Self {
		return t.askSelf(leader.ShareReads(ctx), body, who)
	}
	if s.lacksKeys() {
		return Answer{}, errKeysAway
	}
	p := t.peer(to)
	for p == nil && s.term.Load() == t && s.IsReachable(to) && ctx.Err() == nil {
		leader.Pause(ctx, joinRetry) // this leader has only begun and has not joined its peers yet
		p = t.peer(to)
	}
	if s.term.Load() != t {
		return Answer{}, ErrNotLeading
	}
	if p == nil || !s.IsReachable(to) {
		return Answer{}, ErrUnreachable
	}
	m := federation.Message{Class: federation.Query, Body: wire.Encode(body)}
	s.Random(m.ID[:])
	s.Random(m.Salt[:])
	if !who.Number.IsZero() {
		s.addPerson(&m, who)
	}
	c := make(chan Answer, 1)
	if !t.registerQuery(m.ID, pendingQuery{c, to}) {
		return Answer{}, ErrUnreachable
	}
	defer t.registerQuery(m.ID, pendingQuery{})
	stopTimer := s.Metrics.timePeer(to, "query")
	defer stopTimer()
	return t.awaitAnswer(ctx, p, &m, c)
}

// awaitAnswer sends a query again and again until its answer comes.
func (t *term) awaitAnswer(ctx context.Context, p *peer, m *federation.Message, c <-chan Answer) (Answer, error) {
	since := t.listeningSince(t.s.Now())
	var failed *Answer // says that the peer's core system has failed, which the next attempt may not
	send := func() <-chan time.Time {
		p.queries.push(*m, 0) // if the queue is full, it is tried again
		p.repeats.earn(costMessage)
		p.sender.wake()
		return time.After(t.s.Timing.QueryAgain)
	}
	for again := send(); ; {
		select {
		case a := <-c:
			if CauseOfTicket(a.Body.GetTicket()) != code.CauseCore {
				return a, nil
			}
			failed = &a
		case <-again:
			again = send()
		case <-t.ended: // nobody here reads the answer any more, which is not the peer's fault
			return Answer{}, ErrNotLeading
		case <-ctx.Done():
			if failed == nil && t.s.MayHaveMissed() {
				return Answer{}, errKeysAway
			}
			if t.listeningSince(t.s.Now()).After(since) { // it stood still, and is most likely replaced
				return Answer{}, ErrNotLeading
			}
			if failed != nil {
				return *failed, nil
			}
			return Answer{}, fmt.Errorf("%w: %s: %w", ErrUnreachable, p.region, ctx.Err())
		}
	}
}

// addPerson names a person in a message, with the salted digest that the signature covers.
func (s *Exchange) addPerson(m *federation.Message, who person.Person) {
	m.Persons = vault.EncodeClear(who)
	s.Random(m.PersonsSalt[:])
	m.PersonsDigest = federation.PersonsDigest(s.Sealer.Hash, m.PersonsSalt, m.Persons)
}

// pendingQuery is a query that waits for its answer: the channel of its caller, and the region that was asked.
type pendingQuery struct {
	c      chan Answer
	region federation.Region
}

// registerQuery registers a query that waits for its answer, or removes it if a has no channel. It reports false when
// too many wait.
func (t *term) registerQuery(id [federation.IDSize]byte, a pendingQuery) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a.c == nil {
		delete(t.pending, id)
		return true
	}
	if len(t.pending) >= pendingMax {
		return false
	}
	t.pending[id] = a
	return true
}

// receiveAnswer hands an answer to the query that waits for it. It drops answers that come late, or from another region
// than the one that was asked.
func (t *term) receiveAnswer(ctx context.Context, p *peer, m *federation.Message, proof federation.Proof) {
	body, err := wire.Decode(m.Body)
	if err != nil || !isAnswer(body) {
		t.refuseMessage(p, refusedClass, "")
		return
	}
	t.mu.Lock()
	a := t.pending[m.ID]
	t.mu.Unlock()
	switch {
	case a.c == nil:
		t.checkAnnouncement(ctx, p, body)
		// A query that was asked twice is answered twice, so this is counted and not audited.
		t.s.Metrics.countRefusedMessage(p.region, refusedUnasked)
		p.chargeRepeat(t.s.Now(), costMessage)
	case a.region != p.region:
		t.refuseMessage(p, refusedOtherRegion, "")
	default:
		trySend(a.c, Answer{body, federation.EncodeProof(proof)})
	}
}

// isAnswer reports whether a body may travel as an answer.
func isAnswer(b *wirepb.Body) bool {
	switch b.GetKind().(type) {
	case *wirepb.Body_Ticket, *wirepb.Body_QuoteAnswer, *wirepb.Body_CheckPersonAnswer, *wirepb.Body_StatementAnswer,
		*wirepb.Body_LinkTell, *wirepb.Body_TraceAnswer, *wirepb.Body_SummaryAnswer:
		return true
	}
	return false
}

var errNotQuery = errors.New("exchange: not a query")

// auditReason is why an answered query is audited: it asked for what is not the peer's business, and the answer was
// empty. It is empty for any other query, since much may be asked in vain. The second result is a code or the id of a
// grant or payment, for the audit line.
func (t *term) auditReason(from federation.Region, ask, answer *wirepb.Body, m *federation.Message) (string, string) {
	switch k := ask.GetKind().(type) {
	case *wirepb.Body_LookUp:
		errCode := code.Code(answer.GetTicket().GetCode())
		if errCode == code.IdentityMismatch || errCode == code.RemoteUseRequired {
			return refusedLookUp, string(errCode)
		}
		for _, d := range answer.GetTicket().GetDeclines() {
			if d.GetCode() == string(code.NotFound) { // a named grant that is not this person's
				return ledger.ViolationGrant, d.GetGrantId()
			}
		}
	case *wirepb.Body_Quote:
		if answer.GetQuoteAnswer().GetCode() == string(code.NotFound) {
			return ledger.ViolationGrant, k.Quote.GetGrantId()
		}
	case *wirepb.Body_StatementAsk, *wirepb.Body_SummaryAsk:
		if who, err := vault.DecodeClear(m.Persons); err == nil && who.Region != string(from) {
			return refusedStatement, ""
		}
	case *wirepb.Body_TraceAsk:
		a, id := answer.GetTraceAnswer(), k.TraceAsk.GetPaymentId()
		if len(a.GetEvents()) == 0 && !a.GetMore() && strings.HasPrefix(id, "p-"+string(t.s.Self)+"-") {
			return refusedTrace, id
		}
	}
	return "", ""
}

// answerPeer answers a peer's query. With a ticket it also returns the beneficiary, whom the answer has to name.
func (t *term) answerPeer(
	ctx context.Context, from federation.Region, body *wirepb.Body, m *federation.Message,
) (*wirepb.Body, *person.Person, error) {
	if ask := body.GetLinkAsk(); ask != nil { // it names no person
		tell, failed := t.answerLink(ctx, from, ask)
		return &wirepb.Body{Kind: &wirepb.Body_LinkTell{LinkTell: tell}}, nil, failed
	}
	var who person.Person
	if body.GetTraceAsk() == nil && body.GetCheckPerson().GetMoved() == nil { // these name none either
		var err error
		if who, err = vault.DecodeClear(m.Persons); err != nil {
			return nil, nil, err
		}
	}
	return t.answerQuery(ctx, from, body, who)
}

// answerQuery answers a query about persons or payments, of a peer or of this region itself.
func (t *term) answerQuery(
	ctx context.Context, from federation.Region, body *wirepb.Body, who person.Person,
) (*wirepb.Body, *person.Person, error) {
	switch k := body.GetKind().(type) {
	case *wirepb.Body_LookUp:
		ticket, err := t.lookUp(ctx, from, k.LookUp, who)
		return &wirepb.Body{Kind: &wirepb.Body_Ticket{Ticket: ticket}}, &who, err
	case *wirepb.Body_Quote:
		q, err := t.quoteHold(ctx, from, k.Quote, who)
		return &wirepb.Body{Kind: &wirepb.Body_QuoteAnswer{QuoteAnswer: q}}, nil, err
	case *wirepb.Body_CheckPerson:
		a, err := t.checkPerson(ctx, from, k.CheckPerson, who)
		return &wirepb.Body{Kind: &wirepb.Body_CheckPersonAnswer{CheckPersonAnswer: a}}, nil, err
	case *wirepb.Body_StatementAsk:
		a, err := t.answerStatement(ctx, from, k.StatementAsk, who)
		return &wirepb.Body{Kind: &wirepb.Body_StatementAnswer{StatementAnswer: a}}, nil, err
	case *wirepb.Body_SummaryAsk:
		a, err := t.answerSummary(ctx, from, k.SummaryAsk, who)
		return &wirepb.Body{Kind: &wirepb.Body_SummaryAnswer{SummaryAnswer: a}}, nil, err
	case *wirepb.Body_TraceAsk:
		a, err := t.peerTrace(ctx, from, k.TraceAsk)
		return &wirepb.Body{Kind: &wirepb.Body_TraceAnswer{TraceAnswer: a}}, nil, err
	}
	return nil, nil, errNotQuery
}

// askSelf answers this region's own query. A ticket is signed here too if a payer's home in another region has to
// check it.
func (t *term) askSelf(ctx context.Context, body *wirepb.Body, who person.Person) (Answer, error) {
	reply, persons, err := t.answerQuery(ctx, t.s.Self, body, who)
	if err != nil {
		return Answer{}, err
	}
	in := t.s.Ledger.InForce()
	elsewhere := func(o *wirepb.Offer) bool { // a payer who will not be asked needs no signed ticket
		return o.GetRegion() != string(t.s.Self) && !in.KeyStops(t.s.Now(), federation.Region(o.GetRegion()))
	}
	dir := in.Directory
	if dir == nil || !slices.ContainsFunc(reply.GetTicket().GetOffers(), elsewhere) {
		return Answer{Body: reply}, nil
	}
	a := federation.Message{Class: federation.Answer, Body: wire.Encode(reply)}
	t.s.Random(a.ID[:])
	t.s.Random(a.Salt[:])
	t.s.addPerson(&a, *persons)
	c := federation.Content{
		To: t.s.Self, Time: t.s.Now(), Messages: []federation.Message{a}, Protocol: federation.ProtocolInbox,
	}
	t.s.Random(c.ParcelID[:])
	proof, err := federation.SignSingle(dir, t.s.Sealer, t.s.Self, c)
	if err != nil {
		return Answer{}, fmt.Errorf("exchange: sign a ticket: %w", err)
	}
	return Answer{Body: reply, Proof: federation.EncodeProof(proof)}, nil
}
