package admin

// This file describes the lines of the audit log in sentences.

import (
	"cmp"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/auditevent"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/internal/bilingual"
)

func describeLine(l *admin.AuditLine) *admin.Words {
	s := auditevent.Find(l.Event).Sentence
	isRefusal := strings.HasSuffix(l.Event, "_refused") || l.Event == "act_expired" || l.Event == "audit_overflow"
	switch {
	case l.Result == auditlog.ResultRefused && !isRefusal:
		s = bilingual.Format("Without effect: %s", "未生效：%s", s)
	case l.Result == auditlog.ResultIntended && l.Event == "operator_act":
		s = bilingual.Format("{operator} began to call {object}.", "{operator} 开始调用 {object}。")
	case l.Attrs["second"] != "" && !strings.HasPrefix(l.Event, "act_"):
		s = bilingual.Format("%s {second} approved it.", "%s复核人为 {second}。", s)
	}
	fill := func(text, nobody string) string {
		fields := map[string]string{
			"operator": cmp.Or(l.Operator, nobody), "object": l.Object, "node": l.Node, "event": l.Event,
		}
		return auditevent.Fill(text, func(name string) string { return cmp.Or(fields[name], l.Attrs[name], "?") })
	}
	return &admin.Words{ZH: fill(s.ZH, "匿名调用方"), EN: fill(s.EN, "An unnamed caller")}
}
