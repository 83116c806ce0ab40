package telemetry

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"regexp"
	"time"

	commonpb "go.opentelemetry.io/proto/otlp/common/v1"
	tracepb "go.opentelemetry.io/proto/otlp/trace/v1"
)

// Kinds of spans.
const (
	SpanInternal = tracepb.Span_SPAN_KIND_INTERNAL
	SpanServer   = tracepb.Span_SPAN_KIND_SERVER
	SpanClient   = tracepb.Span_SPAN_KIND_CLIENT
	SpanProducer = tracepb.Span_SPAN_KIND_PRODUCER
	SpanConsumer = tracepb.Span_SPAN_KIND_CONSUMER
)

const (
	traceIDSize = 16
	spanIDSize  = 8
)

// Span is a step that has just ended. Its fields are all the attributes that there are, and none is for a person or
// for the text of an error.
type Span struct {
	Name    string
	Kind    tracepb.Span_SpanKind
	Payment string
	Began   time.Time
	Root    bool
	// Message is what both ends know of a message. A SpanServer's or SpanConsumer's span is the child of the sender's span
	// with the same Message; all others are children of the Root.
	Message []byte
	Failed  bool

	Peer, Platform, Status, Code string
}

var (
	paymentForm = regexp.MustCompile(`^p-[0-9]{6}-[0-9a-z]{1,32}$`)
	numberForm  = regexp.MustCompile(`[0-9]{17}`)
)

// IsPaymentID reports whether a text that a peer or platform has chosen may be shown as the id of a payment.
func IsPaymentID(s string) bool { return paymentForm.MatchString(s) && !numberForm.MatchString(s) }

// findTrace returns nil for a payment that is not traced. Regions with the same share choose the same payments.
func (t *Tracer) findTrace(payment string) []byte {
	if t == nil {
		return nil
	}
	sum := sha256.Sum256([]byte(payment)) // protects nothing; every shell can repeat it
	if int(binary.BigEndian.Uint32(sum[:])%100) >= t.Percent || !IsPaymentID(payment) {
		return nil
	}
	return sum[:traceIDSize]
}

// TraceID returns the id of a payment's trace in hex; empty if it is not traced.
func (t *Tracer) TraceID(payment string) string { return hex.EncodeToString(t.findTrace(payment)) }

// RecordSpan queues a span, or drops it if the queue is full. It never waits.
func (t *Tracer) RecordSpan(s Span) {
	trace := t.findTrace(s.Payment)
	if trace == nil {
		return
	}
	out := &tracepb.Span{
		TraceId: trace, SpanId: make([]byte, spanIDSize), ParentSpanId: deriveSpanID(s.Payment, nil), Name: s.Name,
		Kind: s.Kind, StartTimeUnixNano: uint64(s.Began.UnixNano()), EndTimeUnixNano: uint64(t.Now().UnixNano()),
		Attributes: makeAttributes([][2]string{
			{"gongji.payment_id", s.Payment},
			{"gongji.peer", s.Peer},
			{"gongji.platform", s.Platform},
			{"gongji.status", s.Status},
			{"gongji.code", s.Code},
		}),
	}
	_, _ = rand.Read(out.GetSpanId()) // never fails
	switch {
	case s.Root:
		out.SpanId, out.ParentSpanId = out.GetParentSpanId(), nil
	case s.Kind == SpanServer || s.Kind == SpanConsumer:
		out.ParentSpanId = deriveSpanID(s.Payment, s.Message)
	case len(s.Message) > 0:
		out.SpanId = deriveSpanID(s.Payment, s.Message)
	}
	if s.Failed {
		out.Status = &tracepb.Status{Code: tracepb.Status_STATUS_CODE_ERROR}
	}
	select {
	case t.queue <- out:
	default:
		t.lost.Add(1)
	}
}

// deriveSpanID is protocol: regions of all versions must come to the same id.
func deriveSpanID(payment string, message []byte) []byte {
	sum := sha256.Sum256(append([]byte(payment+"\x00"), message...))
	return sum[:spanIDSize]
}

func makeAttributes(pairs [][2]string) []*commonpb.KeyValue {
	var out []*commonpb.KeyValue
	for _, p := range pairs {
		if p[1] != "" {
			value := &commonpb.AnyValue{Value: &commonpb.AnyValue_StringValue{StringValue: p[1]}}
			out = append(out, &commonpb.KeyValue{Key: p[0], Value: value})
		}
	}
	return out
}

type paymentKey struct{}

// ExpectPayment returns the context of a request, under which NamePayment sets id. So a request learns of its trace
// even if it is refused and no payment is made.
func (t *Tracer) ExpectPayment(ctx context.Context, id *string) context.Context {
	if t == nil {
		return ctx
	}
	return context.WithValue(ctx, paymentKey{}, id)
}

// NamePayment is called in the request's goroutine. It returns false if there is no request.
func NamePayment(ctx context.Context, id string) bool {
	to, ok := ctx.Value(paymentKey{}).(*string)
	if ok {
		*to = id
	}
	return ok
}
