package service

// This file builds statements with one row for each payment, top-up and wallet return, newest first. The parts
// of a payment that several payers have shared become one row.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/refund"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
)

func checkStatementQuery(q ledger.StatementQuery) error {
	valid := ledger.ValidMovementKey(q.After)
	if q.Rows {
		_, valid = ledger.ParseRowKey(q.After)
	}
	if q.After != "" && !valid {
		return code.Refuse(code.InvalidRequest, "/cursor")
	}
	return nil
}

func errTooManyRows() error {
	return code.RefuseWith(code.InvalidRequest, "/from",
		"These days have too many movements for one statement. Ask for fewer days.", "该区间的变动过多，请缩短查询区间。")
}

func (s *Service) payerRows(ctx context.Context, q ledger.StatementQuery) (client.Statement, error) {
	page, err := read(ctx, s, func(v ledger.View) (*wirepb.StatementRows, error) {
		return exchange.RowReader{View: v, ForPayer: true}.Read(map[string]map[string]bool{q.Account: nil}, q)
	})
	if err != nil {
		return client.Statement{}, err
	}
	if page.GetTooMany() {
		return client.Statement{}, errTooManyRows()
	}
	out := s.mergeRows(page.GetRows(), q.Limit)
	if page.GetMore() {
		out.NextCursor = page.GetRows()[q.Limit-1].GetKey()
	}
	return out, nil
}

// gatherRows reads one home's pages until it has one row more than the statement shows, or all.
func (s *Service) gatherRows(
	ctx context.Context, source *statementSource, who person.Person, q ledger.StatementQuery,
) error {
	before := q.After
	for range statementPages {
		ask := &wirepb.StatementAsk{
			Grants: source.grants, From: q.From.String(), To: q.To.String(), Rows: true, Before: before,
			Limit: uint32(q.Limit + 1 - len(source.rows)), //nolint:gosec // at most 1001
		}
		got, err := s.Exchange.Ask(ctx, source.region, &wirepb.Body{Kind: &wirepb.Body_StatementAsk{StatementAsk: ask}}, who)
		if err != nil {
			return err
		}
		page, err := findRows(got.Body.GetStatementAnswer())
		if err != nil {
			return err
		}
		for _, row := range page.GetRows() {
			if before != "" && row.GetKey() >= before || !source.isPlausibleRow(row) {
				return fmt.Errorf("%w: the statement's rows are out of order or invalid", errAnswer)
			}
			before, source.rows = row.GetKey(), append(source.rows, row)
		}
		if !page.GetMore() || len(source.rows) > q.Limit {
			return nil
		}
	}
	return fmt.Errorf("%w: the statement has too many pages", exchange.ErrUnreachable)
}

func findRows(answer *wirepb.StatementAnswer) (*wirepb.StatementRows, error) {
	switch page := answer.GetRows(); {
	case page == nil, page.GetMore() && len(page.GetRows()) == 0:
		return nil, errAnswer
	case page.GetTooMany():
		return nil, errTooManyRows()
	default:
		return page, nil
	}
}

// isPlausibleRow reports whether a row is well formed and has only the requested grants of this home's payers.
func (source *statementSource) isPlausibleRow(row *wirepb.StatementRow) bool {
	statuses := []string{ledger.StatusDone}
	switch row.GetKind() {
	case exchange.RowPayment:
		statuses = paymentRowStatuses()
		if !federation.Region(row.GetVisitRegion()).Valid() {
			return false
		}
	case ledger.MovedTopUp, ledger.MovedWalletReturn:
	default:
		return false
	}
	isAmount := func(fen int64) bool { return fen >= 0 && fen <= money.Max.Fen() }
	isBad := func(share *wirepb.StatementShare) bool {
		return share.GetCounterpartyRegion() != string(source.region) || !isAmount(share.GetAmount()) ||
			!slices.Contains(source.grants, share.GetGrantId()) || !slices.Contains(statuses, share.GetStatus()) ||
			len(share.GetRefunds()) > refund.Max || slices.ContainsFunc(share.GetRefunds(),
			func(r *wirepb.StatementRefund) bool {
				return !isAmount(r.GetAmount()) || !slices.Contains(refundRowStatuses(), r.GetStatus())
			})
	}
	_, ok := ledger.ParseRowKey(row.GetKey())
	return ok && strings.HasSuffix(row.GetKey(), row.GetId()) && len(row.GetShares()) > 0 &&
		!slices.ContainsFunc(row.GetShares(), isBad)
}

// paymentRowStatuses and refundRowStatuses are in the order in which the status of one part decides that of the whole.
func paymentRowStatuses() []string {
	return []string{exchange.RowHeld, exchange.RowCaptured, exchange.RowReleased}
}

func refundRowStatuses() []string {
	return []string{refund.Requested.String(), refund.Failed.String(), ledger.StatusSuspense, ledger.StatusDone}
}

// decidingStatus returns the status that comes first in order. The status a may be empty.
func decidingStatus(order []string, a, b string) string {
	if a == "" || slices.Index(order, b) < slices.Index(order, a) {
		return b
	}
	return a
}

// mergeRows joins the rows that have the same key, and returns the newest ones.
func (s *Service) mergeRows(all []*wirepb.StatementRow, limit int) client.Statement {
	slices.SortStableFunc(all, func(a, b *wirepb.StatementRow) int { return cmp.Compare(b.GetKey(), a.GetKey()) })
	out := client.Statement{Entries: []client.StatementEntry{}, Rows: []client.StatementRow{}}
	for i := 0; i < len(all); {
		if len(out.Rows) == limit {
			out.NextCursor = all[i-1].GetKey()
			break
		}
		first := i
		for i < len(all) && all[i].GetKey() == all[first].GetKey() {
			i++
		}
		out.Rows = append(out.Rows, s.clientRow(all[first:i]))
	}
	return out
}

func (s *Service) clientRow(parts []*wirepb.StatementRow) client.StatementRow {
	first := parts[0]
	at, _ := ledger.ParseRowKey(first.GetKey())
	row := client.StatementRow{Kind: first.GetKind(), Time: client.FormatTime(at)}
	var amount money.Amount
	var refunds []*wirepb.StatementRefund
	name := ""
	for _, part := range parts {
		name = cmp.Or(name, part.GetInstitutionName())
		for _, share := range part.GetShares() {
			amount += money.Amount(share.GetAmount())
			refunds = append(refunds, share.GetRefunds()...)
			row.Status = decidingStatus(paymentRowStatuses(), row.Status, share.GetStatus())
			row.Shares = append(row.Shares, client.StatementShare{
				GrantID: share.GetGrantId(), Amount: money.Amount(share.GetAmount()).String(),
				Counterparty: client.MaskedPerson{
					IDNumber: share.GetCounterparty(), Name: share.GetCounterpartyName(),
					Region: share.GetCounterpartyRegion(),
				},
			})
		}
	}
	if row.Amount = amount.String(); row.Kind != exchange.RowPayment {
		row.TopUpID = first.GetId()
		return row
	}
	row.PaymentID, row.Purpose = first.GetId(), first.GetPurpose()
	row.Refunds, row.Refunded = mergeRefunds(refunds)
	row.Institution = &client.RowInstitution{Code: first.GetInstitution(), Name: name, Region: first.GetVisitRegion()}
	if directory := s.Ledger.InForce().Directory; directory != nil {
		if m, ok := directory.Member(federation.Region(first.GetVisitRegion())); ok {
			row.Institution.Place = m.Name
		}
	}
	return row
}

// mergeRefunds joins the parts of each refund, and adds up what has been refunded.
func mergeRefunds(parts []*wirepb.StatementRefund) ([]client.RowRefund, string) {
	slices.SortStableFunc(parts, func(a, b *wirepb.StatementRefund) int {
		_, m, _ := refund.OfID(a.GetRefundId())
		_, n, _ := refund.OfID(b.GetRefundId())
		return cmp.Compare(m, n)
	})
	var out []client.RowRefund
	var sum, refunded money.Amount
	for _, part := range parts {
		if len(out) == 0 || out[len(out)-1].RefundID != part.GetRefundId() {
			asked := client.FormatTime(time.UnixMicro(part.GetTime()))
			out, sum = append(out, client.RowRefund{RefundID: part.GetRefundId(), Time: asked}), 0
		}
		last := &out[len(out)-1]
		sum += money.Amount(part.GetAmount())
		last.Amount, last.Status = sum.String(), decidingStatus(refundRowStatuses(), last.Status, part.GetStatus())
		if part.GetStatus() == ledger.StatusDone || part.GetStatus() == ledger.StatusSuspense {
			refunded += money.Amount(part.GetAmount())
		}
	}
	return out, refunded.String()
}
