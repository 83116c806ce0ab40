package exchange

// This file answers a beneficiary's home with the movements of this region's payers.

import (
	"context"

	"google.golang.org/protobuf/proto"

	"gongji/federation"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
)

// Bounds of one question for a statement. An answer has to go into one message.
const (
	StatementGrantsMax = 256      // grants asked about at once
	StatementDaysMax   = 400      // days of one statement: as long as request ids are kept
	statementPage      = 128      // entries of one answer
	statementBytes     = 40 << 10 // of all its entries
)

// answerStatement answers the beneficiary's home with movements under grants from this region's payers. Only the
// home of the person may ask, and only about grants to that person; what else is asked about is as if it did not exist.
func (t *term) answerStatement(
	ctx context.Context, from federation.Region, ask *wirepb.StatementAsk, who person.Person,
) (*wirepb.StatementAnswer, error) {
	first, err := date.Parse(ask.GetFrom())
	last, err2 := date.Parse(ask.GetTo())
	bad := err != nil || err2 != nil || last < first || last-first >= StatementDaysMax ||
		len(ask.GetGrants()) > StatementGrantsMax || ask.GetAfter() != "" && !ledger.ValidMovementKey(ask.GetAfter())
	if bad || who.Region != string(from) {
		return &wirepb.StatementAnswer{}, nil
	}
	limit := statementPage
	if n := ask.GetLimit(); n > 0 && n < statementPage {
		limit = int(n)
	}
	if ask.GetRows() {
		q := ledger.StatementQuery{From: first, To: last, After: ask.GetBefore(), Limit: limit, Rows: true}
		return t.answerRows(ctx, from, who, ask.GetGrants(), q)
	}
	var lines []ledger.StatementLine
	var next string
	err = t.s.Vault.WithTokens(who, func(tokens ledger.Tokens) error {
		return t.s.readState(ctx, func(v ledger.View) error {
			var failed error
			lines, next, failed = v.StatementForBeneficiary(tokens, string(from), ask.GetGrants(),
				ledger.StatementQuery{
					From: first, To: last, After: ask.GetAfter(), Limit: limit,
				})
			return failed
		})
	})
	answer := &wirepb.StatementAnswer{Next: next}
	size := 0
	for i := range lines {
		e := t.statementEntry(&lines[i])
		if size += proto.Size(e); size > statementBytes && i > 0 {
			answer.Next = lines[i-1].Key
			break
		}
		answer.Entries = append(answer.Entries, e)
	}
	return answer, err
}

// statementEntry is a movement as the beneficiary's home sees it: the counterparty is the payer.
func (t *term) statementEntry(l *ledger.StatementLine) *wirepb.StatementEntry {
	return &wirepb.StatementEntry{
		Time: l.At.UnixMicro(), PaymentId: l.Hold.PaymentID, HoldId: l.Hold.ID, Counterparty: l.Hold.Payer,
		CounterpartyName: l.Hold.PayerName, CounterpartyRegion: string(t.s.Self), Institution: l.Hold.Institution,
		Purpose: string(l.Hold.Purpose), Kind: l.Kind.String(), Amount: l.Amount.Fen(), Status: l.Hold.State.API(),
		Key: l.Key,
	}
}
