//go:build !race

package command_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"

	"gongji/gateway/client/admin"
	"gongji/gateway/command"
)

// TestAssignSendsOnlyCompleteDecisions: a form that lacks a part never falls back to a default.
func TestAssignSendsOnlyCompleteDecisions(t *testing.T) {
	t.Parallel()
	echo := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		body, _ := io.ReadAll(q.Body)
		_, _ = w.Write(body)
	}))
	defer echo.Close()
	for decisions, want := range map[string]string{
		"b=payment:R:4.00,S-1": `{"id":"b","as":"payment","of":[{"id":"R","amount":"4.00"},{"id":"S-1"}]}`,
		"b=return:R-1:0":       `{"id":"b","as":"return","of":[{"id":"R-1"}],"fee":"0"}`,
		"R-1=arrived:2.00":     `{"id":"R-1","as":"arrived","amount":"2.00"}`,
		"b=other R-0=cancel":   `{"id":"b","as":"other"},{"id":"R-0","as":"cancel"}`,

		"b": "", "b=payment": "", "b=payment:R:": "", "b=payment:R,": "", "b=return:R,S": "", "b=other b=cancel:5": "",
		"R-1=arrived": "", "R-1=arrived:": "",
	} {
		var out strings.Builder
		p := command.Program{Stdout: &out, Stderr: io.Discard}
		err := p.Run(t.Context(), append(strings.Fields("clearing assign -o json --reason test "+decisions),
			"--session", writeFile(t, "session", ""), "--admin", echo.URL))
		if want != "" {
			want = fmt.Sprintf(`{"decisions":[%s]}`, want)
		}
		if out.String() != want || (command.Status(err) == command.StatusUsage) != (want == "") {
			t.Errorf("%s: %s, %v", decisions, &out, err)
		}
	}
}

// TestInstructDescribesTheList: the output identifies the list, and has all its notes.
func TestInstructDescribesTheList(t *testing.T) {
	t.Parallel()
	out, _ := runAgainst(t, admin.PaymentList{
		Number: "L7", Total: "5.00", Payments: []admin.ListedPayment{{Day: "2026-12-03"}},
		Warnings: []admin.Words{{EN: "overdue debt"}}, LeftOut: []admin.Words{{EN: "older order"}},
	}, "clearing instruct --out "+filepath.Join(t.TempDir(), "list.csv"))
	for _, want := range []string{"¥5.00", "number L7", "date 2026-12-03", "! overdue debt", "older order"} {
		if !strings.Contains(out, want) {
			t.Errorf("want %q in %s", want, out)
		}
	}
}

// TestRepairIsOfferedBeforeSettling: an item that operators have settled is never repaired.
func TestRepairIsOfferedBeforeSettling(t *testing.T) {
	t.Parallel()
	next := &admin.Step{Code: "core_lacks", Command: "gateway core repair", Settle: "gateway clearing settle"}
	out, _ := runAgainst(t, admin.Alarm{What: next.Code, ID: "h-1", Next: next}, "alarms show core_lacks h-1")
	if _, later, _ := strings.Cut(out, next.Command); !strings.Contains(later, next.Settle) {
		t.Error(out)
	}
}
