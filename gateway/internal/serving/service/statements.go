package service

// This file lists a person's movements. Those of a beneficiary are merged from the homes of all payers.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"gongji/federation"
	"gongji/gateway/client"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/wire/wirepb"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/exchange"
	"gongji/gateway/internal/support/lists"
)

// Bounds of a beneficiary's statement: regions asked at the same time, and pages read from one region for one page.
const (
	statementAsks  = 8
	statementPages = 64
)

// Statement lists the movements of a person. The home must know the person under this name.
func (s *Service) Statement(
	ctx context.Context, who person.Person, role string, q ledger.StatementQuery, allowMissing bool,
) (client.Statement, error) {
	if err := s.checkHome(who.Region, "/person/region"); err != nil {
		return client.Statement{}, err
	}
	err := checkStatementQuery(q)
	if err != nil {
		return client.Statement{}, err
	}
	if q.Account, err = s.findPerson(ctx, who); err != nil {
		return client.Statement{}, err
	}
	if role == client.RoleBeneficiary {
		return s.beneficiaryStatement(ctx, who, q, allowMissing)
	}
	if q.Rows {
		return s.payerRows(ctx, q)
	}
	return s.payerStatement(ctx, q)
}

// findPerson returns the number of a person of this region, empty if the state has none. The core system is asked only
// about persons whom the state does not know under this name, so statements work while it is away.
func (s *Service) findPerson(ctx context.Context, who person.Person) (string, error) {
	f, err := s.findStored(ctx, who)
	if err != nil || f.nameMatches && !f.replaced {
		return f.no, err
	}
	no, facts, err := s.Exchange.PersonFacts(ctx, who)
	if err != nil {
		return "", s.queryError(err, s.Self)
	}
	if !facts.Known {
		e := s.newRefusal(code.IdentityMismatch)
		e.Field = "/person"
		return "", e
	}
	return no, nil
}

// storedPerson is what the state has of a person.
type storedPerson struct {
	no          string        // empty: the state does not know the person
	nameMatches bool          // the name is that of the person
	stored      person.Person // with the name as the state has it
	replaced    bool          // the person has a new identity number
}

func (s *Service) findStored(ctx context.Context, who person.Person) (storedPerson, error) {
	out := storedPerson{stored: who}
	err := s.Vault.WithTokens(who, func(tokens ledger.Tokens) error {
		return s.readState(ctx, func(v ledger.View) error {
			f, failed := v.FindPerson(tokens)
			if failed != nil {
				return failed
			}
			left, failed := v.Departure(f.No)
			if out.no, out.replaced = f.No, left.IsReplaced(); failed == nil {
				out.nameMatches, out.stored, failed = s.Vault.IsStored(f, who)
			}
			return failed
		})
	})
	return out, err
}

// payerStatement is a payer's statement, from the holds of this region.
func (s *Service) payerStatement(ctx context.Context, q ledger.StatementQuery) (client.Statement, error) {
	out := client.Statement{Entries: []client.StatementEntry{}}
	if q.Account == "" {
		return out, nil
	}
	err := s.readState(ctx, func(v ledger.View) error {
		lines, next, err := v.Statement(q)
		if err != nil {
			return err
		}
		out.NextCursor = next
		for _, l := range lines {
			to, err := readPerson(v, l.Hold.Beneficiary)
			if err != nil {
				return err
			}
			out.Entries = append(out.Entries, client.StatementEntry{
				Time: client.FormatTime(l.At), PaymentID: l.Hold.PaymentID, HoldID: l.Hold.ID, Counterparty: to,
				Institution: l.Hold.Institution, Purpose: string(l.Hold.Purpose), Kind: l.Kind.String(),
				Amount: l.Amount.String(), Status: l.Hold.State.API(),
			})
		}
		return nil
	})
	return out, err
}

// statementSource is a request to one payers' home about some of a beneficiary's grants.
type statementSource struct {
	region federation.Region
	grants []string
	got    []*wirepb.StatementEntry
	rows   []*wirepb.StatementRow
	err    error
}

// beneficiaryStatement is a beneficiary's statement, merged from the homes of all payers.
func (s *Service) beneficiaryStatement(
	ctx context.Context, who person.Person, q ledger.StatementQuery, allowMissing bool,
) (client.Statement, error) {
	out := client.Statement{Entries: []client.StatementEntry{}}
	sources, err := s.statementSources(ctx, q.Account)
	if err != nil {
		return out, err
	}
	gather := s.gatherEntries
	if q.Rows {
		gather = s.gatherRows
	}
	var g errgroup.Group
	g.SetLimit(statementAsks)
	for _, source := range sources {
		g.Go(func() error {
			source.err = gather(ctx, source, who, q)
			return nil
		})
	}
	if err := g.Wait(); err != nil {
		return out, err
	}
	var all []*wirepb.StatementEntry
	var rows []*wirepb.StatementRow
	for _, source := range sources {
		switch {
		case source.err == nil:
			all, rows = append(all, source.got...), append(rows, source.rows...)
		case !allowMissing:
			return out, s.queryError(source.err, source.region)
		case !slices.Contains(out.Missing, string(source.region)):
			out.Missing = append(out.Missing, string(source.region))
		}
	}
	if q.Rows {
		merged := s.mergeRows(rows, q.Limit)
		merged.Missing = out.Missing
		return merged, nil
	}
	slices.SortFunc(all, func(a, b *wirepb.StatementEntry) int { return cmp.Compare(a.GetKey(), b.GetKey()) })
	if len(all) > q.Limit {
		all = all[:q.Limit]
		out.NextCursor = all[q.Limit-1].GetKey()
	}
	out.Entries = lists.Map(all, clientEntry)
	return out, nil
}

func clientEntry(e *wirepb.StatementEntry) client.StatementEntry {
	return client.StatementEntry{
		Time: client.FormatTime(time.UnixMicro(e.GetTime())), PaymentID: e.GetPaymentId(), HoldID: e.GetHoldId(),
		Counterparty: client.MaskedPerson{
			IDNumber: e.GetCounterparty(), Name: e.GetCounterpartyName(), Region: e.GetCounterpartyRegion(),
		},
		Institution: e.GetInstitution(), Purpose: e.GetPurpose(), Kind: e.GetKind(),
		Amount: money.Amount(e.GetAmount()).String(), Status: e.GetStatus(),
	}
}

// statementSources are the requests to the payers' homes, by the beneficiary's index of grants, in the order of their
// codes.
func (s *Service) statementSources(ctx context.Context, no string) ([]*statementSource, error) {
	byRegion := map[string][]string{}
	if no != "" {
		err := s.readState(ctx, func(v ledger.View) error {
			index, err := v.Index(no)
			for _, indexed := range index {
				home := indexed.PayerRegion
				byRegion[home] = append(byRegion[home], indexed.Entry.ID)
			}
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	var out []*statementSource
	for _, region := range lists.Keys(byRegion) {
		for grants := range slices.Chunk(byRegion[region], exchange.StatementGrantsMax) {
			out = append(out, &statementSource{region: federation.Region(region), grants: grants})
		}
	}
	return out, nil
}

// gatherEntries reads one home's pages until it has one entry more than the statement shows, or all.
func (s *Service) gatherEntries(ctx context.Context, source *statementSource, who person.Person,
	q ledger.StatementQuery,
) error {
	after := q.After
	for range statementPages {
		ask := &wirepb.StatementAsk{
			Grants: source.grants, From: q.From.String(), To: q.To.String(), After: after,
			Limit: uint32(q.Limit + 1 - len(source.got)), //nolint:gosec // at most 1001
		}
		got, err := s.Exchange.Ask(ctx, source.region, &wirepb.Body{Kind: &wirepb.Body_StatementAsk{StatementAsk: ask}}, who)
		if err != nil {
			return err
		}
		answer := got.Body.GetStatementAnswer()
		if answer == nil {
			return errAnswer
		}
		for _, e := range answer.GetEntries() {
			if !isPlausible(e, source.region, after, q) {
				return fmt.Errorf("%w: the statement's entries are out of order or invalid", errAnswer)
			}
			after = e.GetKey()
			source.got = append(source.got, e)
		}
		if answer.GetNext() == "" || len(source.got) > q.Limit {
			return nil
		}
		if answer.GetNext() < after || !ledger.ValidMovementKey(answer.GetNext()) {
			return fmt.Errorf("%w: the statement has an invalid cursor", errAnswer)
		}
		after = answer.GetNext()
	}
	return fmt.Errorf("%w: the statement has too many pages", exchange.ErrUnreachable)
}

// isPlausible reports whether an entry is what was asked for: of that home, inside the days, behind the one before it.
// A home may have entries of its own payers only.
func isPlausible(e *wirepb.StatementEntry, from federation.Region, after string, q ledger.StatementQuery) bool {
	day := date.Of(time.UnixMicro(e.GetTime()))
	return e.GetKey() > after && ledger.ValidMovementKey(e.GetKey()) && day >= q.From && day <= q.To &&
		e.GetCounterpartyRegion() == string(from) && e.GetAmount() > 0 && e.GetAmount() <= money.Max.Fen()
}
