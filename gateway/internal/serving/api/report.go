package api

// This file writes the one line of the log that a request gets, and its span.

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/support/telemetry"
)

// subject is what a call was about, as far as it has come.
type subject struct {
	request, payment, refund, grant string
	status                          string // of what was answered
	lookedUp                        string // with traces: the payment's id, even if no payment came of it
	fault                           error  // behind codeInternal

	person *person.Person // whom a read named
	list   string         // the list of a day that was read
}

func (s *subject) noteResult(result any) {
	switch r := result.(type) {
	case client.Payment:
		s.payment, s.status = r.PaymentID, r.Status
	case client.Refund:
		s.payment, s.refund, s.status = r.PaymentID, r.RefundID, r.Status
	case client.TopUp:
		s.grant, s.status = r.GrantID, r.Status
	case client.Grant:
		s.grant, s.status = r.GrantID, r.Status
	}
}

// answerCall answers a known caller and reports it. Only the leader knows the ids, so the node that was called is told
// to write no second line.
func (c *call) answerCall(ctx context.Context, op *operation) answer {
	began, about := c.Clock(), &c.subject
	a := c.performCall(c.Tracer.ExpectPayment(ctx, &about.lookedUp), op)
	a.logged = true
	if about.payment == "" {
		if id, err := c.pathID(); err == nil && telemetry.IsPaymentID(id) {
			about.payment = id
		}
	}
	traced := cmp.Or(about.lookedUp, about.payment)
	if op.Write {
		c.Tracer.RecordSpan(telemetry.Span{
			Name: op.ID, Kind: telemetry.SpanServer, Payment: traced, Began: began, Platform: c.caller.Platform,
			Root: beginsPayment(op.ID) && about.lookedUp != "", Status: about.status, Code: string(a.code),
			Failed: a.status >= http.StatusInternalServerError,
		})
	}
	c.logCall(ctx, op, a, began)
	return a
}

func (c *call) logCall(ctx context.Context, op *operation, a answer, began time.Time) {
	about, level := &c.subject, judgeAnswer(a)
	switch {
	case about.fault != nil:
		level = slog.LevelError
	case op.Write && a.code != code.RateLimited:
		level = max(level, slog.LevelInfo)
	}
	if !c.Logger.Enabled(ctx, level) {
		return
	}
	// The platform has chosen the id. That of a write which was carried out stands in the state in clear anyway.
	if about.request != "" && (a.code != "" || namesNumber(strings.ToUpper(about.request))) {
		about.request = "(withheld)"
	}
	attrs := describeAnswer(op, a, c.Clock().Sub(began))
	for _, id := range []slog.Attr{
		slog.String("platform", c.caller.Platform), slog.String("request_id", about.request),
		slog.String("payment_id", about.payment), slog.String("refund_id", about.refund),
		slog.String("grant_id", about.grant), slog.String("result", about.status),
		slog.String("trace_id", c.Tracer.TraceID(cmp.Or(about.payment, about.lookedUp))),
	} {
		if id.Value.String() != "" {
			attrs = append(attrs, id)
		}
	}
	if a.replay {
		attrs = append(attrs, slog.Bool("replay", true))
	}
	if about.fault != nil {
		c.Logger.LogAttrs(ctx, level, "request failed", append(attrs, slog.Any("error", about.fault))...)
		return
	}
	c.Logger.LogAttrs(ctx, level, "request", attrs...)
}

func judgeAnswer(a answer) slog.Level {
	if a.status >= http.StatusInternalServerError && a.code != code.NotSupported ||
		a.status == http.StatusUnauthorized || a.status == http.StatusForbidden {
		return slog.LevelWarn
	}
	return slog.LevelDebug
}

func describeAnswer(op *operation, a answer, took time.Duration) []slog.Attr {
	return []slog.Attr{
		slog.String("operation", op.ID), slog.Int("status", a.status), slog.String("code", labelAnswer(a)),
		slog.Float64("took_seconds", took.Seconds()),
	}
}
