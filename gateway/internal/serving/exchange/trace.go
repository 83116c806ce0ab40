package exchange

// This file puts together what this region recorded of one payment, for its operators and for the other regions that
// take part in it.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"gongji/federation"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/audit/evidence"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// traceMax is how many events an answer between regions has: a payment has a few dozen, and more do not fit in a body.
const traceMax = 200

// What an event says of the evidence for its message.
const (
	TraceUnsigned = 0 // nothing signed stands in that region
	TraceGood     = 1 // the signature was good when the region looked
	TraceBad      = 2 // it was not
)

// traceBuilder gathers what this region recorded of one payment.
type traceBuilder struct {
	s        *Exchange
	v        ledger.View
	leaders  ledger.Leaders
	source   evidence.Source
	id       string
	onlyPeer federation.Region // the region that asks; empty: everything
	events   []*wirepb.TraceEvent
}

// Trace is what this region recorded of a payment, oldest first: transitions, and messages with the proof of who
// signed them. For a region that asks it is what concerns the two of them, and nothing where the payment does not.
//
// The messages are read from source, mostly an archive.Reader, which also names the archives that were missing.
func (s *Exchange) Trace(
	v ledger.View, source evidence.Source, id string, only federation.Region,
) ([]*wirepb.TraceEvent, error) {
	x := &traceBuilder{
		s: s, v: v, leaders: v.Leaders(), source: source, id: id, onlyPeer: only,
	}
	part, err := x.addAllStateChanges()
	if err != nil || !part {
		return nil, err
	}
	if err := x.addMessages(); err != nil {
		return nil, err
	}
	slices.SortStableFunc(x.events, func(a, b *wirepb.TraceEvent) int { return cmp.Compare(a.GetTime(), b.GetTime()) })
	return x.events, nil
}

// OpenEvidence opens what this node has of a payment, grant or mandate, in the state and in its archives. The caller
// closes it.
func (s *Exchange) OpenEvidence(v ledger.View, id string) (*archive.Reader, error) {
	since, err := firstMessageTime(v, id)
	if err != nil {
		return nil, err
	}
	return s.Archives.Open(v, since)
}

// firstMessageTime is when the first message about a thing can have been sent; zero where that is not known.
func firstMessageTime(v ledger.View, id string) (time.Time, error) {
	p, err := v.Payment(id)
	if err != nil {
		return time.Time{}, err
	}
	if p != nil {
		return p.Created, nil
	}
	holds, err := v.HoldsOf(id)
	var first time.Time
	for _, h := range holds {
		// Messages about a premium precede the hold, so the search begins when the payment can have been made.
		at := h.DecideBy.Add(-hold.DecideMax)
		if len(h.StateChanges) > 0 && h.StateChanges[0].At.Before(at) {
			at = h.StateChanges[0].At
		}
		if first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first, err
}

// addAllStateChanges adds the transitions of payment, refunds, holds and returns. It reports whether the payment
// concerns the region that asks.
func (x *traceBuilder) addAllStateChanges() (bool, error) {
	p, err := x.v.Payment(x.id)
	if err != nil {
		return false, err
	}
	part := false
	withPeer := func(l payment.Leg) bool { return l.Region == string(x.onlyPeer) }
	if p != nil && (x.onlyPeer == "" || slices.ContainsFunc(p.Legs, withPeer)) {
		part = true
		x.addStateChanges("payment", p.StateChanges, func(n uint8) string { return payment.State(n).String() })
		refunds, failed := x.v.RefundsOf(p)
		if failed != nil {
			return part, failed
		}
		for _, r := range refunds {
			x.addStateChanges("refund "+r.ID, r.StateChanges, func(n uint8) string { return refund.State(n).String() })
		}
	}
	holds, err := x.v.HoldsOf(x.id)
	if err != nil {
		return part, err
	}
	for _, h := range holds {
		if x.onlyPeer != "" && h.Origin != string(x.onlyPeer) {
			continue
		}
		part = true
		x.addStateChanges("hold "+h.ID, h.StateChanges, func(n uint8) string { return hold.State(n).String() })
		returns, err := x.v.ReturnsOf(h.ID)
		if err != nil {
			return part, err
		}
		for _, r := range returns {
			x.addStateChanges("refund "+r.RefundID+" of "+r.HoldID, r.StateChanges, func(n uint8) string {
				return refund.ReturnState(n).String()
			})
		}
	}
	return part, nil
}

func (x *traceBuilder) addEvent(at time.Time, e *wirepb.TraceEvent) {
	e.Time, e.Node = at.UnixMicro(), x.leaders.LeaderAt(at)
	x.events = append(x.events, e)
}

// addStateChanges adds the changes of state of one payment, refund, hold or return.
func (x *traceBuilder) addStateChanges(what string, list []ledger.StateChange, word func(uint8) string) {
	before := ""
	for _, m := range list {
		now := word(m.State)
		x.addEvent(m.At, &wirepb.TraceEvent{What: what, FromState: before, ToState: now})
		before = now
	}
}

// addMessages adds what this region received and sent, each with its proof.
func (x *traceBuilder) addMessages() error {
	messages, err := x.source.Messages(x.id, x.onlyPeer)
	if err != nil {
		return err
	}
	for i := range messages {
		if s := &messages[i]; s.Sent == nil {
			x.addReceived(s)
		} else if err = x.addSent(s); err != nil {
			return err
		}
	}
	return nil
}

func messageID(from, to federation.Region, p *ledger.MessagePlace) string {
	return fmt.Sprintf("%s/%s/%d/%d", from, to, p.Epoch, p.Number)
}

func messageKind(body []byte) string {
	b, err := wire.Decode(body)
	if err != nil {
		return "message"
	}
	return evidence.MessageKind(b)
}

// findDirectory returns the newest directory that trusted the key of a stored header, or nil. The region stored the
// header while it trusted the key, so a later revocation does not invalidate it.
func (x *traceBuilder) findDirectory(header []byte) *federation.Directory {
	h, err := federation.DecodeHeader(header)
	if err != nil {
		return nil
	}
	key, _ := x.s.Ledger.FindKey(x.v, h.From, h.SignKey) // without a directory the event is shown as not verified
	return key.Directory
}

func (x *traceBuilder) addReceived(s *ledger.MessageEvidence) {
	e := &wirepb.TraceEvent{
		What:      "received " + messageKind(s.Evidence.Parcel.Messages[s.Index].Body) + " from " + string(s.Peer),
		MessageId: messageID(s.Peer, x.s.Self, &s.MessagePlace), SignedBy: string(s.Peer), Verified: TraceBad,
	}
	p, ok := evidence.ProofOf(x.s.Sealer.Hash, s.Evidence, s.Index)
	if dir := x.findDirectory(p.Header); ok && dir != nil {
		if _, err := federation.VerifyProof(dir, x.s.Sealer, p); err == nil {
			e.Verified = TraceGood
		}
	}
	x.addEvent(s.Evidence.At, e)
}

// addSent adds a message of this region: once when it was written, and once when its receiver had signed for it.
func (x *traceBuilder) addSent(s *ledger.MessageEvidence) error {
	id, kind := messageID(x.s.Self, s.Peer, &s.MessagePlace), messageKind(s.Sent.Body)
	x.addEvent(s.Sent.At, &wirepb.TraceEvent{What: "sent " + kind + " to " + string(s.Peer), MessageId: id})
	at, r, err := x.source.Receipt(s.Peer, s.Epoch, s.Number)
	if err != nil || r == nil {
		return err
	}
	header, signature, err := evidence.SignedHeader(x.source, s.Peer, r)
	if err != nil || len(header) == 0 {
		return err
	}
	e := &wirepb.TraceEvent{
		What: "receipt for " + kind + " from " + string(s.Peer), MessageId: id, SignedBy: string(s.Peer),
		Verified: TraceBad,
	}
	acked, err := x.source.SentMessage(s.Peer, s.Epoch, at)
	if err != nil {
		return err
	}
	if dir := x.findDirectory(header); dir != nil && acked != nil {
		h, err := federation.VerifyHeader(dir, x.s.Sealer, header, signature)
		if err == nil && h.Ack == (federation.Ack{Epoch: s.Epoch, Number: at, Chain: acked.Chain}) {
			e.Verified = TraceGood
		}
	}
	x.addEvent(r.At, e)
	return nil
}

// peerTrace answers a peer's query for a trace.
func (t *term) peerTrace(ctx context.Context, from federation.Region, q *wirepb.TraceAsk) (*wirepb.TraceAnswer, error) {
	if q.GetSearch() != nil && proto.Size(q.GetSearch()) == 0 {
		return t.answerProbe(from)
	}
	if q.GetSearch() != nil {
		return t.answerSearch(ctx, string(from), q.GetSearch())
	}
	out := &wirepb.TraceAnswer{}
	err := t.s.readState(ctx, func(v ledger.View) error {
		source, failed := t.s.OpenEvidence(v, q.GetPaymentId())
		if failed != nil {
			return failed
		}
		out.Events, failed = t.s.Trace(v, source, q.GetPaymentId(), from)
		out.More = len(source.MissingArchives()) > 0
		return errors.Join(failed, source.Close())
	})
	if ledger.IsArchiveError(err) {
		return &wirepb.TraceAnswer{More: true}, nil // the peer lists this region as missing
	}
	if len(out.GetEvents()) > traceMax {
		out.Events, out.More = out.Events[:traceMax], true
	}
	return out, err
}
