package auditlog_test

import (
	"strings"
	"testing"

	"gongji/gateway/internal/fsm/auditlog"
)

// TestBounded: an outsider's words do not make lines long.
func TestBounded(t *testing.T) {
	t.Parallel()
	l := auditlog.Line{Event: strings.Repeat("e", 999), Object: strings.Repeat("字", 999), Node: "\xff\xfe"}
	for range 99 {
		l.Attrs = append(l.Attrs, auditlog.Attr{Name: strings.Repeat("n", 999), Value: strings.Repeat("v", 999)})
	}
	b := l.Truncate()
	if len(b.Event) != auditlog.WordMax || len(b.Object) > auditlog.TextMax || strings.ContainsRune(b.Object, '\uFFFD') ||
		len(b.Attrs) != auditlog.AttrsMax || len(b.Attrs[0].Value) != auditlog.TextMax || b.Node != "\uFFFD" {
		t.Errorf("%+v", b)
	}
	if len(l.Attrs[0].Name) != 999 {
		t.Error("the caller's line was changed")
	}
}
