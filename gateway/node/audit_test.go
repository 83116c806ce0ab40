package node_test

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"gongji/crypto/sm/emm"
	"gongji/gateway/internal/audit/archive"
	"gongji/gateway/internal/fsm/auditlog"
)

// TestAuditOfOperators: the exported audit log can be verified, and has what operators did and were refused, each
// intention before its act.
func TestAuditOfOperators(t *testing.T) {
	t.Parallel()
	p, people := newStaffedNode(t, "li", "audrey")
	p.want(people["li"], http.MethodPost, "/admin/v1/clock/acknowledge", "", http.StatusNoContent)
	p.want(people["li"], http.MethodGet, "/admin/v1/books", "", http.StatusForbidden)
	var file []byte
	var seen []string
	until(t, "the log has a checkpoint behind the act", func() bool {
		file = p.want(people["audrey"], http.MethodGet, "/admin/v1/audit/log", "", http.StatusOK)
		seen = nil
		v := &archive.AuditVerifier{
			Hash: emm.New().Sum, Check: func(*auditlog.Checkpoint) error { return nil },
			Line: func(e *auditlog.Entry) {
				seen = append(seen, e.Line.Event+" "+e.Line.Operator+" "+e.Line.Object+" "+e.Line.Result)
			},
		}
		if err := v.VerifyFile("export", bytes.NewReader(file)); err != nil {
			t.Fatal(err)
		}
		all := strings.Join(seen, "\n")
		return strings.Contains(all, "operator_refused li GET /admin/v1/books refused") &&
			strings.Contains(all, "operator_act li POST /admin/v1/clock/acknowledge done")
	})
	all := strings.Join(seen, "\n")
	for _, line := range []string{
		"operator_put configuration officer.one done", "operator_put officer.one li done", "login li operator done",
		"act_proposed officer.one POST /admin/v1/operators intended",
		"operator_act li POST /admin/v1/clock/acknowledge intended",
	} {
		if !strings.Contains(all, line) {
			t.Errorf("%q is not in\n%s", line, all)
		}
	}
	if strings.Index(all, "acknowledge intended") > strings.Index(all, "acknowledge done") {
		t.Error("the intention stands behind the act")
	}
}
