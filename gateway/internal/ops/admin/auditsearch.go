package admin

// This file selects lines of the audit log by time, operator, kind and subject.

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/audit/auditevent"
	"gongji/gateway/internal/audit/auditwriter"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/search"
)

// Bounds of one page.
const (
	auditPageMax     = 1000    // lines in it
	auditNewestMax   = 100     // lines in it, if the newest come first
	auditChunk       = 256     // lines that are read at a time to go backwards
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
	events      []string
	payments    []string
	operators   []string
	text        string             // in lower case
	insured     map[string]bool    // the masked number, and the person's payments
	partial     bool               // the person may have other payments
	reads       *search.ReadFilter // set with insured
}

func (f *lineFilter) matchesLine(v ledger.View, l *auditlog.Line) (bool, error) {
	if f.events != nil && !slices.Contains(f.events, l.Event) {
		return false, nil
	}
	if read, ok := auditwriter.ParseRead(l); ok && f.reads != nil {
		matches, err := f.reads.Matches(v, &read)
		return matches && f.matchesWords(l, true), err
	}
	return f.matchesWords(l, f.insured == nil), nil
}

// matchesWords looks at the texts of a line. insured is true if they need not name the insured person.
func (f *lineFilter) matchesWords(l *auditlog.Line, insured bool) bool {
	texts := []string{l.Operator, l.Object}
	for _, a := range l.Attrs {
		texts = append(texts, a.Value)
	}
	text := strings.Join(texts, " ")
	named := map[string]bool{}
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ' ' || r == '/' }) {
		id := search.PaymentOf(word)
		named[word], named[id] = true, true
		insured = insured || f.insured[word] || id != "" && f.insured[id]
	}
	lacks := func(word string) bool { return !named[word] }
	return insured && !slices.ContainsFunc(f.payments, lacks) && !slices.ContainsFunc(f.operators, lacks) &&
		strings.Contains(strings.ToLower(text), f.text)
}

func (s *Server) searchAuditLog(w http.ResponseWriter, q *http.Request) (any, error) {
	var in admin.AuditSearch
	if err := readBody(w, q, searchBodyMax, &in); err != nil {
		return nil, err
	}
	f, err := parseLineFilter(&in)
	if err == nil && in.Person != "" {
		err = s.selectPerson(q.Context(), q, in.Person, f)
	}
	if err == nil {
		err = s.selectSubject(q, &in, f)
	}
	if err != nil {
		return nil, err
	}
	page, err := readView(q.Context(), s, func(v ledger.View) (admin.AuditLines, error) {
		return f.readPage(v, in.From, in.Newest)
	})
	for i := 0; in.Describe && i < len(page.Lines); i++ {
		page.Lines[i].Words = describeLine(&page.Lines[i])
	}
	return page, err
}

func parseLineFilter(in *admin.AuditSearch) (*lineFilter, error) {
	f := &lineFilter{from: in.Since, until: in.Until, events: auditevent.Select(in.Kind)}
	day, err := parseDay(in.Day)
	switch {
	case err != nil:
		return nil, err
	case in.Day != "" && (!in.Since.IsZero() || !in.Until.IsZero()):
		return nil, refuseInvalid("Specify either a day or a range of time.", "日期和时间范围只能指定其一。")
	case !in.Until.IsZero() && !in.Until.After(in.Since):
		return nil, refuseInvalid("The end time must be after the start time.", "结束时间须晚于开始时间。")
	case in.Kind != "" && f.events == nil:
		groups := strings.Join(auditevent.GroupNames(), ", ")
		return nil, refuseInvalid("The kind must be the name of an event, or one of: "+groups+".",
			"类别须为事件名称，或以下之一："+groups+"。")
	case in.Day != "":
		f.from, f.until = day.Start(), day.AddDays(1).Start()
	}
	if in.Payment != "" {
		var id string
		id, err = parsePaymentID(in.Payment)
		f.payments = []string{id}
	}
	return f, err
}

// selectSubject adds the operator and the subject, which is a payment, an insured person, or else any text.
func (s *Server) selectSubject(q *http.Request, in *admin.AuditSearch, f *lineFilter) error {
	subject := strings.TrimSpace(in.Subject)
	var who search.Subject
	err := s.readState(q.Context(), func(v ledger.View) error {
		o, failed := v.Operator(truncateID(in.Operator))
		if failed == nil && o == nil && in.Operator != "" {
			return refuseInvalid("There is no operator with this name. See gateway operators list.",
				"没有这名操作员，请用 gateway operators list 核对。")
		}
		if failed == nil {
			who, failed = search.FindSubject(v, s.Vault, search.NormalizeNumber(subject))
		}
		return failed
	})
	if in.Operator != "" {
		f.operators = append(f.operators, in.Operator)
	}
	switch id := search.PaymentOf(subject); {
	case err != nil:
	case id != "":
		f.payments = append(f.payments, id)
	case who.Certain && f.insured != nil:
		err = refuseInvalid("Specify only one identity number.", "只能指定一个证件号码。")
	case who.Certain:
		err = s.selectPerson(q.Context(), q, subject, f)
	default:
		f.text = strings.ToLower(subject)
		if why := search.ExplainInvalid(subject); why != nil && !strings.ContainsAny(subject, "*-") {
			err = refuseInvalid(why.EN, why.ZH) // the log has masked numbers and IDs with hyphens
		}
	}
	return err
}

// selectPerson takes a word for an operator's name or else for an identity number, which is a search like any other.
func (s *Server) selectPerson(ctx context.Context, q *http.Request, word string, f *lineFilter) error {
	var numbers []string
	err := s.readState(ctx, func(v ledger.View) error {
		if o, failed := v.Operator(truncateID(word)); o != nil || failed != nil {
			f.operators = append(f.operators, word)
			return failed
		}
		who, failed := search.FindSubject(v, s.Vault, search.NormalizeNumber(word))
		if why := search.ExplainInvalid(word); failed == nil && !who.Certain && why != nil {
			return refuseInvalid(why.EN, why.ZH)
		}
		if failed == nil && !who.Certain && (who.Mask == "" || !strings.ContainsAny(word, "0123456789")) {
			return refuseInvalid(
				"Specify an operator's name (see gateway operators list) or an identity number.",
				"请提供操作员名称（gateway operators list）或有效的证件号码。")
		}
		f.insured = map[string]bool{who.Mask: strings.Trim(who.Mask, "*") != ""}
		numbers = who.Numbers
		for _, no := range numbers {
			failed = errors.Join(failed, v.VisitPaymentIDsOfPerson(no, func(id string) bool {
				f.insured[id] = true
				return len(f.insured) < auditPaymentsMax
			}))
		}
		return failed
	})
	if err != nil || f.insured == nil {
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
	if err != nil {
		return err
	}
	return s.selectReads(ctx, search.NormalizeNumber(word), numbers, f)
}

// selectReads adds the reads of platforms and peers about a person whose payments the filter already has.
func (s *Server) selectReads(ctx context.Context, word string, numbers []string, f *lineFilter) error {
	var err error
	if f.reads, err = search.NewReadFilter(s.Vault, word); err != nil {
		return err
	}
	err = s.readState(ctx, func(v ledger.View) error {
		var failed error
		for _, no := range numbers {
			failed = errors.Join(failed, f.reads.AddPerson(v, no))
		}
		for id := range f.insured {
			if search.PaymentOf(id) != "" {
				failed = errors.Join(failed, f.reads.AddPayment(v, id))
			}
		}
		return failed
	})
	if ledger.IsArchiveError(err) {
		f.partial, err = true, nil
	}
	return err
}

func (f *lineFilter) readPage(v ledger.View, from uint64, newest bool) (admin.AuditLines, error) {
	out := admin.AuditLines{Lines: []admin.AuditLine{}, Partial: f.partial}
	head, err := v.AuditHead()
	first, failed := search.FindAuditLine(v, f.from)
	err = errors.Join(err, failed)
	end := head.Number + 1
	if !f.until.IsZero() {
		end, failed = search.FindAuditLine(v, f.until)
		err = errors.Join(err, failed)
	}
	most, scanned := auditPageMax, 0
	visit := func(e *auditlog.Entry) bool {
		if scanned++; len(out.Lines) == most || scanned > auditScanMax {
			out.Next = e.Number
			return false
		}
		matches, unread := f.matchesLine(v, &e.Line)
		if matches {
			out.Lines = append(out.Lines, convertLine(e))
		}
		err = errors.Join(err, unread)
		return unread == nil
	}
	if newest {
		if most = auditNewestMax; from != 0 && from < end {
			end = from + 1
		}
		failed = visitBackwards(v, first, end, visit)
	} else {
		failed = v.AuditLines(max(from, first), func(e *auditlog.Entry) bool { return e.Number < end && visit(e) })
	}
	if first == head.Forgotten+1 && (newest && out.Next == 0 || !newest && from < first) {
		out.Archived = head.Forgotten
	}
	return out, errors.Join(err, failed)
}

// visitBackwards visits the lines before end, down to first. The state can only be read forwards.
func visitBackwards(v ledger.View, first, end uint64, visit func(*auditlog.Entry) bool) error {
	for end > first {
		begin := end - min(end-first, auditChunk)
		var chunk []*auditlog.Entry
		err := v.AuditLines(begin, func(e *auditlog.Entry) bool {
			chunk = append(chunk, e)
			return e.Number+1 < end
		})
		for _, e := range slices.Backward(chunk) {
			if err != nil || !visit(e) {
				return err
			}
		}
		if end = begin; err != nil {
			return err
		}
	}
	return nil
}

func convertLine(e *auditlog.Entry) admin.AuditLine {
	l := &e.Line
	out := admin.AuditLine{
		Number: e.Number, At: l.At, Node: l.Node, Event: l.Event, Operator: l.Operator, Object: l.Object, Result: l.Result,
		Reason: search.JoinReason(l.Attrs), Count: l.Count, Attrs: map[string]string{},
	}
	for _, a := range slices.DeleteFunc(l.Attrs, search.IsReason) {
		out.Attrs[a.Name] = a.Value
	}
	return out
}
