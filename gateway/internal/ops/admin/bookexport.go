package admin

// This file exports balances and movements of the embedded book as files for the office's spreadsheets. They contain
// clear identities, so only auditors may ask for them, and every export is audited.

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"

	"gongji/adapters"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/bookentry"
)

// exportSummary is the HTTP trailer that ends a complete file.
const exportSummary = "Gongji-Summary"

// bookExport is one export in progress.
type bookExport struct {
	s     *Server
	v     ledger.View
	sheet *spreadsheet.CSVWriter

	from, to date.Date
	sum      money.Amount // of balances, or of their changes
}

// exportBook writes a file by calling each for every account, in one consistent state of the book. A file without the
// trailer is incomplete.
func (s *Server) exportBook(
	w http.ResponseWriter, q *http.Request, header []string, each func(*bookExport, string, adapters.Account) error,
) (any, error) {
	if err := s.requireBook(); err != nil {
		return nil, err
	}
	from, errFrom := parseOptionalDay(q.URL.Query().Get("from"))
	to, errTo := parseOptionalDay(q.URL.Query().Get("to"))
	if errFrom != nil || errTo != nil {
		return nil, refuseInvalid("The parameters from and to must be dates in the format YYYY-MM-DD.",
			"from 和 to 须为日期 YYYY-MM-DD。")
	}
	e := &bookExport{s: s, from: from, to: to}
	err := s.exportWithArchives(w, q, func(ctx context.Context, v ledger.View, out io.Writer) error {
		e.v = v
		w.Header().Set("Content-Type", "text/csv; charset=utf-8")
		w.Header().Set("Trailer", exportSummary)
		var failed error
		if e.sheet, failed = spreadsheet.NewCSVWriter(out, header...); failed != nil {
			return failed
		}
		failed = e.v.Accounts(func(no string, a adapters.Account, _ money.Amount) error {
			if ctx.Err() != nil {
				return ctx.Err()
			}
			return each(e, no, a)
		})
		if failed != nil {
			return failed
		}
		return e.sheet.Flush()
	})
	if err == nil {
		w.Header().Set(exportSummary, fmt.Sprintf("rows %d, sum %s", e.sheet.Rows, e.sum))
	}
	return s.endExport(q, err)
}

// parseOptionalDay reads the first or last day of an export; 0 stands for no limit.
func parseOptionalDay(text string) (date.Date, error) {
	if text == "" {
		return 0, nil
	}
	return date.Parse(text)
}

// identityOf returns the identity of an account's owner.
func (e *bookExport) identityOf(no string) (person.Person, error) {
	p, err := e.v.Person(no)
	if err != nil || p == nil {
		return person.Person{}, err
	}
	return e.s.Vault.Open(p.Sealed)
}

// exportBalances writes a row for each account.
func (s *Server) exportBalances(w http.ResponseWriter, q *http.Request) (any, error) {
	return s.exportBook(w, q, []string{
		"账户编号 (account)", "证件类型 (id_type)", "证件号码 (id_number)", "姓名 (name)", "险种 (scheme)", "参保状态 (status)",
		"余额 (balance)", "预扣 (held)", "可用 (free)", "年度 (year)", "年初余额 (year_opening)", "年初余额已公布 (published)",
		"本年划入 (credited)",
	}, (*bookExport).writeBalance)
}

func (e *bookExport) writeBalance(no string, a adapters.Account) error {
	who, err := e.identityOf(no)
	if err != nil {
		return err
	}
	e.sum += money.Amount(a.Balance)
	yuan := func(fen int64) string { return money.Amount(fen).String() }
	return e.sheet.Write(no, spreadsheet.EscapeText(who.IDType), spreadsheet.EscapeText(who.Number.Clear()),
		spreadsheet.EscapeText(who.Name.Clear()),
		strconv.Itoa(a.Scheme), strconv.Itoa(a.Status), yuan(a.Balance), yuan(a.Held), yuan(a.Balance-a.Held),
		strconv.Itoa(a.Year), yuan(a.Opening), strconv.FormatBool(!a.Provisional), yuan(a.Credited))
}

// exportMovements writes a row for each movement of the requested days, with the entry or payment that caused it.
func (s *Server) exportMovements(w http.ResponseWriter, q *http.Request) (any, error) {
	return s.exportBook(w, q, []string{
		"账户编号 (account)", "序号 (seq)", "时间 (time)", "证件号码 (id_number)", "姓名 (name)", "类型 (kind)", "说明 (meaning)",
		"余额变动 (change)", "预扣变动 (held_change)", "余额 (balance)", "预扣 (held)", "业务流水号或预扣编号 (reference)",
		"支付编号 (payment)", "被更正流水号 (corrects)", "事由 (reason)", "录入 (by)", "复核 (second)",
	}, (*bookExport).writeMovements)
}

func (e *bookExport) writeMovements(no string, _ adapters.Account) error {
	var who *person.Person
	var failed error
	err := e.v.Movements(no, func(m adapters.Movement) bool {
		day := date.Of(m.At)
		if day < e.from || e.to > 0 && day > e.to {
			return true
		}
		if who == nil {
			found, err := e.identityOf(no)
			if err != nil {
				failed = err
				return false
			}
			who = &found
		}
		failed = e.writeMovement(no, who, &m)
		return failed == nil
	})
	return cmp.Or(failed, err)
}

// findSource finds the office's entry, or the payment, that caused a movement.
func (e *bookExport) findSource(m *adapters.Movement) (ledger.EntryRecord, string, error) {
	if m.Kind.Posting() {
		made, err := e.v.Entry(m.Ref)
		if made == nil {
			made = &ledger.EntryRecord{} // the opening balance
		}
		return *made, "", err
	}
	holdID, _, _ := strings.Cut(m.Ref, "/") // a refund's begins with the hold's
	h, err := e.v.Hold(holdID)
	if h == nil {
		return ledger.EntryRecord{}, "", err // what is held for the virtual limit of a grant
	}
	return ledger.EntryRecord{}, h.PaymentID, err
}

func (e *bookExport) writeMovement(no string, who *person.Person, m *adapters.Movement) error {
	entry, payment, err := e.findSource(m)
	if err != nil {
		return err
	}
	balance, held := m.Change()
	e.sum += money.Amount(balance)
	return e.sheet.Write(no, strconv.FormatUint(m.Seq, 10), m.At.In(date.Beijing()).Format("2006-01-02 15:04:05"),
		spreadsheet.EscapeText(who.Number.Clear()), spreadsheet.EscapeText(who.Name.Clear()), string(m.Kind),
		bookentry.MovementWords(m.Kind, m.Ref),
		money.Amount(balance).String(), money.Amount(held).String(), money.Amount(m.Balance).String(),
		money.Amount(m.Held).String(), spreadsheet.EscapeText(m.Ref), payment, spreadsheet.EscapeText(entry.Corrects),
		spreadsheet.EscapeText(entry.Reason), spreadsheet.EscapeText(entry.By), spreadsheet.EscapeText(entry.Second))
}
