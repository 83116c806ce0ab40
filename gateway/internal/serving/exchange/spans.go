package exchange

// This file records the spans of a payment's messages and calls. Without a Tracer it decodes nothing.

import (
	"context"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/formats/wire"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/telemetry"
)

// paymentOfHold undoes payment.HoldID.
func paymentOfHold(id string) string {
	return "p" + strings.TrimPrefix(id[:max(strings.LastIndexByte(id, '-'), 0)], "h")
}

// describeMessage names no payment unless the message is about a hold.
func describeMessage(verb string, data []byte) telemetry.Span {
	body, err := wire.Decode(data)
	if err != nil {
		return telemetry.Span{}
	}
	m := body.ProtoReflect()
	kind := m.WhichOneof(m.Descriptor().Oneofs().ByName("kind"))
	span := telemetry.Span{Name: verb + " " + string(kind.Name())}
	if about, ok := m.Get(kind).Message().Interface().(interface{ GetHoldId() string }); ok {
		span.Payment = paymentOfHold(about.GetHoldId())
	}
	if errCode := body.GetHoldAnswer().GetCode(); code.Code(errCode).MayDecline() { // no other text of a peer is shown
		span.Code = errCode
	}
	return span
}

// recordSent records the numbered messages that this leader has published for the first time.
func (t *term) recordSent(p *peer, l *senderState, g *outboxBatch, sent []federation.Message, began time.Time) {
	if t.s.Tracer == nil {
		return
	}
	if l.traced.Epoch != g.link.Out.Epoch {
		l.traced = federation.Ack{Epoch: g.link.Out.Epoch}
	}
	for i := range sent {
		if m := &sent[i]; m.Number > l.traced.Number {
			l.traced.Number = m.Number
			span := describeMessage("send", m.Body)
			span.Kind, span.Began, span.Message, span.Peer = telemetry.SpanProducer, began, m.Chain[:], string(p.region)
			t.s.Tracer.RecordSpan(span)
		}
	}
}

// recordReceived records the messages behind the number applied, which have gone through the log.
func (t *term) recordReceived(c *ledger.Deliver, applied uint64, began time.Time) {
	if t.s.Tracer == nil {
		return
	}
	for i := range c.Parcels {
		for j := range c.Parcels[i].Messages {
			if m := &c.Parcels[i].Messages[j]; m.Number > applied {
				applied = m.Number
				span := describeMessage("receive", m.Body)
				span.Kind, span.Began, span.Message, span.Peer = telemetry.SpanConsumer, began, m.Chain[:], string(c.Peer)
				t.s.Tracer.RecordSpan(span)
			}
		}
	}
}

// RecordLookUp records that the beneficiary's home was asked, which is the first step of every payment.
func (s *Exchange) RecordLookUp(ctx context.Context, to federation.Region, q *wirepb.LookUp, at time.Time, err error) {
	if s.Tracer == nil {
		return
	}
	id := q.GetPaymentId()
	if !telemetry.NamePayment(ctx, id) { // no platform has asked, so no request will be the root
		s.Tracer.RecordSpan(telemetry.Span{Name: "premium", Kind: telemetry.SpanInternal, Payment: id, Began: at, Root: true})
	}
	s.Tracer.RecordSpan(telemetry.Span{
		Name: "ask look_up", Kind: telemetry.SpanClient, Payment: id, Began: at, Peer: string(to), Failed: err != nil,
		Message: wire.Encode(&wirepb.Body{Kind: &wirepb.Body_LookUp{LookUp: q}}),
	})
}

func (t *term) recordAnswer(p *peer, q peerQuery, answer *wirepb.Body, began time.Time, err error) {
	t.s.Tracer.RecordSpan(telemetry.Span{
		Name: "answer look_up", Kind: telemetry.SpanServer, Payment: q.ask.GetLookUp().GetPaymentId(), Began: began,
		Message: q.message.Body, Peer: string(p.region), Code: answer.GetTicket().GetCode(), Failed: err != nil,
	})
}

// coreSpans name the calls of a hold.
var coreSpans = [...]string{
	hold.CallPerson: "core person", hold.CallHold: "core hold", hold.CallCapture: "core capture",
	hold.CallRelease: "core release",
}

// traceCall returns a call to the core system that records its span.
func (t *term) traceCall(name, holdID string, call commandCall) commandCall {
	if t.s.Tracer == nil {
		return call
	}
	return func(ctx context.Context) (state.Command, error) {
		began := t.s.Now()
		result, err := call(ctx)
		t.s.Tracer.RecordSpan(telemetry.Span{
			Name: name, Kind: telemetry.SpanClient, Payment: paymentOfHold(holdID), Began: began, Failed: err != nil,
		})
		return result, err
	}
}

// commandCall calls the core system, and returns the command that brings its answer into the log.
type commandCall = func(ctx context.Context) (state.Command, error)
