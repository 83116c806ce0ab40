package admin

// This file reads why a call is made, and brings that into the audit log.

import (
	"context"
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"unicode"
	"unicode/utf8"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/serving/search"
	"gongji/gateway/internal/support/telemetry"
)

const attrReason = search.AttrReason

// maskNumbers masks the identity numbers that an operator has typed where none belongs.
func maskNumbers(text string) string { return search.MaskNumbers(text) }

// maskReason also masks the numbers of permits and other documents.
func maskReason(text string) string { return search.MaskReason(text) }

// readReason returns the reason of a call; it is empty only if none is needed.
func readReason(q *http.Request, needed bool) (string, error) {
	text, err := url.PathUnescape(q.Header.Get(admin.ReasonHeader))
	valid := err == nil && utf8.ValidString(text)
	text = strings.Join(strings.FieldsFunc(text, func(r rune) bool { return r == ' ' || !unicode.IsPrint(r) }), " ")
	if valid && needed && text == "" && q.Header.Get(admin.ReasonHeader) != "" { // the caller knows how to send one
		return "", refuseInvalid("Give a reason, such as a case number.", "请填写理由，如工单号。")
	}
	if !valid || needed && text == "" || utf8.RuneCountInString(text) > admin.ReasonMax {
		return "", refuseInvalid(
			"Give a reason of 1 to 200 characters. Use --reason, or the header Gongji-Reason with percent-encoded UTF-8.",
			"请填写 1 至 200 字的理由：--reason，或请求头 Gongji-Reason（UTF-8 百分号编码）。")
	}
	return maskReason(text), nil
}

// splitReason makes the attributes of a reason: 200 Chinese characters do not fit into one.
func splitReason(name, reason string) []auditlog.Attr {
	var parts []string
	for reason != "" {
		end := min(len(reason), auditlog.TextMax)
		for end < len(reason) && !utf8.RuneStart(reason[end]) {
			end--
		}
		parts, reason = append(parts, reason[:end]), reason[end:]
	}
	return search.NumberAttrs(name, parts)
}

// reasonOfChange is the reason that an act keeps: that of the call's body, or else of its header.
func reasonOfChange(ctx context.Context, c *change) []auditlog.Attr {
	if in, ok := c.request.(admin.Reason); ok {
		return splitReason(attrReason, maskReason(in.Reason))
	}
	return splitReason(attrReason, callerOf(ctx).reason)
}

// listSkipped returns what an act keeps of the skipped parts of its file.
func listSkipped(ctx context.Context, c *change) ([]string, error) {
	text, err := base64.StdEncoding.DecodeString(callerOf(ctx).skipped)
	if err != nil || len(text) > admin.SkippedMax || !utf8.Valid(text) {
		return nil, refuseInvalid(
			"The header Gongji-Skipped must contain at most 5,600 bytes of UTF-8, encoded in base64.",
			"请求头 Gongji-Skipped 应为经 base64 编码的 UTF-8 文本，最多 5,600 字节。")
	}
	lines := strings.FieldsFunc(maskNumbers(string(text)), func(r rune) bool { return !unicode.IsPrint(r) })
	if upload, ok := c.request.(matchRequest); ok { // the node has read this file itself
		lines = upload.skipped
	}
	if len(lines) == 0 {
		return nil, nil
	}
	return lines, nil
}

// reasonOfAct is why the first person wants an act.
func reasonOfAct(a *access.ActRecord) string {
	if a.Change == nil {
		return ""
	}
	return search.JoinReason(a.Change.Line.Attrs)
}

// queueLine has a line written into the audit log as soon as the region can. The process log gets it
// immediately, without the operator's reason.
func (s *Server) queueLine(ctx context.Context, l auditlog.Line) {
	attrs := []slog.Attr{
		slog.String("operator", l.Operator), slog.String("object", l.Object), slog.String("result", l.Result),
	}
	for _, a := range l.Attrs {
		attr := slog.String(a.Name, a.Value)
		if strings.Contains(a.Name, attrReason) && !code.Code(a.Value).Valid() {
			attr = slog.Any(a.Name, telemetry.FreeText(a.Value))
		}
		attrs = append(attrs, attr)
	}
	s.Audit(ctx, l.Event, attrs...)
}

// newLine makes a line of the audit log with the caller's name and reason.
func (s *Server) newLine(ctx context.Context, event, object, result string, attrs ...auditlog.Attr) auditlog.Line {
	who := callerOf(ctx)
	l := auditlog.Line{
		SeenAt: s.Now(), Node: s.Config.NodeID, Event: event, Operator: who.name, Object: object, Result: result,
		Attrs: append(splitReason(attrReason, who.reason), attrs...),
	}
	return l.Truncate()
}

// nameCall is a call as the audit log names it.
func nameCall(q *http.Request) string { return q.Method + " " + maskNumbers(q.URL.Path) }
