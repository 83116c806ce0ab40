package exchange

// This file describes the rows of statements, for this region's payers and for a beneficiary's home.

import (
	"context"
	"errors"

	"google.golang.org/protobuf/proto"

	"gongji/federation"
	"gongji/gateway/internal/domain/hold"
	"gongji/gateway/internal/domain/payment"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// The kind and the statuses of a payment's row.
const (
	RowPayment  = "payment"
	RowHeld     = "held"
	RowCaptured = "captured"
	RowReleased = "released"
)

// RowReader reads pages of rows from the state.
type RowReader struct {
	View     ledger.View
	ForPayer bool // the counterparty is the beneficiary instead of the payer
}

// Read returns one page of the rows under the given grants of each account.
func (r RowReader) Read(grants map[string]map[string]bool, q ledger.StatementQuery) (*wirepb.StatementRows, error) {
	rows, more, err := r.View.StatementRows(grants, q)
	if errors.Is(err, ledger.ErrTooManyRows) {
		return &wirepb.StatementRows{TooMany: true}, nil
	}
	page := &wirepb.StatementRows{More: more}
	for _, row := range rows {
		out := &wirepb.StatementRow{Key: row.Key, Kind: RowPayment}
		if row.Wallet != nil {
			err = errors.Join(err, r.addWallet(out, row.Wallet))
		}
		for _, id := range row.Holds {
			err = errors.Join(err, r.addHold(out, id))
		}
		page.Rows = append(page.Rows, out)
	}
	return page, err
}

var errRowRecord = errors.New("exchange: a statement row refers to a record that is missing from the state")

func (r RowReader) addShare(row *wirepb.StatementRow, share *wirepb.StatementShare, payer, beneficiary string) error {
	no := payer
	if r.ForPayer {
		no = beneficiary
	}
	p, err := r.View.Person(no)
	if p != nil {
		share.Counterparty, share.CounterpartyName, share.CounterpartyRegion = p.MaskedNumber, p.MaskedName, p.Region
	}
	row.Shares = append(row.Shares, share)
	return err
}

func (r RowReader) addWallet(row *wirepb.StatementRow, e *ledger.FeedEntry) error {
	g, err := r.View.Grant(e.ID)
	if g == nil {
		return errors.Join(errRowRecord, err)
	}
	if row.Kind = e.Kind; e.Kind == ledger.MovedTopUp {
		row.Id = e.Part
	}
	share := &wirepb.StatementShare{GrantId: g.ID, Status: ledger.StatusDone, Amount: e.Amount.Fen()}
	return r.addShare(row, share, string(g.Payer), string(g.Beneficiary))
}

func (r RowReader) addHold(row *wirepb.StatementRow, id string) error {
	h, err := r.View.Hold(id)
	if h == nil {
		return errors.Join(errRowRecord, err)
	}
	row.Id, _ = payment.OfHold(h.ID) // as in the row's key; a dishonest visit region can send another PaymentID
	row.VisitRegion, row.Purpose = h.Origin, string(h.Purpose)
	row.Institution, row.InstitutionName = h.Institution, h.InstitutionName
	share := &wirepb.StatementShare{GrantId: h.GrantID, Status: RowHeld, Amount: h.Amount.Fen()}
	switch {
	case h.State == hold.Captured:
		share.Status, share.Amount = RowCaptured, h.Captured.Fen()
	case h.State.Final():
		share.Status, share.Amount = RowReleased, 0
	}
	returns, err := r.View.ReturnsOf(id)
	for _, back := range returns {
		status := back.State.ReportedState().String()
		if r.ForPayer { // only the payer learns that the account is closed
			status = back.Progress()
		}
		if back.Amount > 0 && back.Amount <= h.Captured { // the others were invalid requests of the visit region
			share.Refunds = append(share.Refunds, &wirepb.StatementRefund{
				RefundId: back.RefundID, Time: back.Asked.UnixMicro(), Amount: back.Amount.Fen(), Status: status,
			})
		}
	}
	return errors.Join(err, r.addShare(row, share, h.Account, h.Beneficiary))
}

// answerRows is answerStatement for rows. The page is cut so that it fits into one message.
func (t *term) answerRows(
	ctx context.Context, from federation.Region, who person.Person, grants []string, q ledger.StatementQuery,
) (*wirepb.StatementAnswer, error) {
	answer := new(wirepb.StatementAnswer)
	err := t.s.Vault.WithTokens(who, func(tokens ledger.Tokens) error {
		return t.s.readState(ctx, func(v ledger.View) error {
			accounts, failed := v.AccountsForBeneficiary(tokens, string(from), grants)
			if failed == nil {
				answer.Rows, failed = RowReader{View: v}.Read(accounts, q)
			}
			return failed
		})
	})
	size := 0
	for i, row := range answer.GetRows().GetRows() {
		if size += proto.Size(row); size > statementBytes && i > 0 {
			answer.Rows = &wirepb.StatementRows{Rows: answer.GetRows().GetRows()[:i], More: true}
			break
		}
	}
	return answer, err
}
