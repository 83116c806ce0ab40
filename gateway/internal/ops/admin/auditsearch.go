package admin

// This file selects lines of the audit log by day, person and payment.

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sort"
	"strings"
	"time"
	"unicode/utf8"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/leader"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// Bounds of one page.
const (
	auditPageMax     = 1000    // lines in it
	auditScanMax     = 100_000 // lines looked at
	auditPaymentsMax = 10_000  // of one person
)

// maskWord masks what may be an identity number, or a name.
func maskWord(word string) string {
	if utf8.RuneCountInString(word) != len(word) {
		return "***"
	}
	return person.MaskNumber(strings.ToUpper(word))
}

// lineFilter selects lines; what is empty in it selects all.
type lineFilter struct {
	from, until time.Time
	payment     string
	operator    string
	insured     map[string]bool // the masked number, and the person's payments
	partial     bool            // the person may have other payments
}

func (f *lineFilter) matchesLine(l *auditlog.Line) bool {
	payment, who := f.payment == "", f.operator == "" && f.insured == nil
	texts := []string{l.Operator, l.Object}
	for _, a := range l.Attrs {
		texts = append(texts, a.Value)
	}
	for word := range strings.FieldsFuncSeq(strings.Join(texts, " "), func(r rune) bool { return r == ' ' || r == '/' }) {
		id := search.PaymentOf(word)
		payment = payment || id == f.payment
		who = who || word == f.operator || f.insured[word] || id != "" && f.insured[id]
	}
	return payment && who
}

func (s *Server) searchAuditLog(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.AuditSearch
	if err := readBody(w, q, searchBodyMax, &in); err != nil {
		return nil, err
	}
	var f lineFilter
	day, err := parseDay(in.Day)
	if in.Day != "" {
		f.from, f.until = day.Start(), day.AddDays(1).Start()
	}
	if err == nil && in.Payment != "" {
		f.payment, err = parsePaymentID(in.Payment)
	}
	if err == nil && in.Person != "" {
		err = s.selectPerson(q.Context(), q, in.Person, &f)
	}
	if err != nil {
		return nil, err
	}
	return leader.ReadState(q.Context(), s.Log, s.Ledger, func(v ledger.View) (admin.AuditLines, error) {
		return f.readPage(v, in.From)
	})
}

// selectPerson takes a word for an operator's name or else for an identity number, which is a search like any other.
func (s *Server) selectPerson(ctx context.Context, q *http.Request, word string, f *lineFilter) error {
	err := s.readState(ctx, func(v ledger.View) error {
		if o, failed := v.Operator(truncateID(word)); o != nil || failed != nil {
			f.operator = word
			return failed
		}
		who, failed := search.FindSubject(v, s.Vault, word)
		if failed == nil && !who.Certain && (who.Mask == "" || !strings.ContainsAny(word, "0123456789")) {
			return refuseWith(code.InvalidRequest,
				"Specify an operator's name (see gateway operators list) or an identity number.",
				"请提供操作员名称（gateway operators list）或有效的证件号码。")
		}
		f.insured = map[string]bool{who.Mask: strings.Trim(who.Mask, "*") != ""}
		for _, no := range who.Numbers {
			failed = errors.Join(failed, v.VisitPaymentIDsOfPerson(no, func(id string) bool {
				f.insured[id] = true
				return len(f.insured) < auditPaymentsMax
			}))
		}
		return failed
	})
	if err != nil || f.operator != "" {
		return err
	}
	if _, err = readReason(q, true); err != nil {
		return err
	}
	found, err := s.readPayments(ctx, admin.Search{Word: word})
	f.partial = found.More || len(found.Missing) > 0 || len(f.insured) >= auditPaymentsMax
	for i := range found.Payments {
		f.insured[found.Payments[i].PaymentID] = true
	}
	return err
}

func (f *lineFilter) readPage(v ledger.View, from uint64) (admin.AuditLines, error) {
	out := admin.AuditLines{Lines: []admin.AuditLine{}, Partial: f.partial}
	head, err := v.AuditHead()
	earlier := sort.Search(int(head.Number-head.Forgotten), func(i int) bool { // the log's stamps never go back
		reached := true
		err = errors.Join(err, v.AuditLines(head.Forgotten+1+uint64(i), func(e *auditlog.Entry) bool {
			reached = !e.Line.At.Before(f.from)
			return false
		}))
		return reached
	})
	if earlier == 0 && from <= head.Forgotten {
		out.Archived = head.Forgotten
	}
	from = max(from, head.Forgotten+1+uint64(earlier))
	failed := v.AuditLines(from, func(e *auditlog.Entry) bool {
		switch {
		case !f.until.IsZero() && !e.Line.At.Before(f.until):
			return false
		case len(out.Lines) == auditPageMax || e.Number-from == auditScanMax:
			out.Next = e.Number
		case f.matchesLine(&e.Line):
			out.Lines = append(out.Lines, convertLine(e))
		}
		return out.Next == 0
	})
	return out, errors.Join(err, failed)
}

func convertLine(e *auditlog.Entry) admin.AuditLine {
	l := &e.Line
	out := admin.AuditLine{
		Number: e.Number, At: l.At, Node: l.Node, Event: l.Event, Operator: l.Operator, Object: l.Object, Result: l.Result,
		Reason: joinReason(l.Attrs), Count: l.Count, Attrs: map[string]string{},
	}
	for _, a := range slices.DeleteFunc(l.Attrs, isReason) {
		out.Attrs[a.Name] = a.Value
	}
	return out
}
