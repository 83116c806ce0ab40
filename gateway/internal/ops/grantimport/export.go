package grantimport

// This file writes a region's grants in the format that the import reads.

import (
	"cmp"
	"context"
	"io"
	"math"
	"slices"
	"strconv"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/fsm/vault"
	"gongji/gateway/internal/serving/service"
)

// Exporter writes the grants of one consistent state.
type Exporter struct {
	View        ledger.View
	Vault       *vault.Vault
	Today       date.Date
	BenefitYear int
}

// Export writes every grant that is not over, and those that are over but have paid this year. It returns the totals.
// In the job lines of gateway status, an export counts the records that it has read until it sends rows, and then
// those rows.
func (e *Exporter) Export(ctx context.Context, w io.Writer) (ledger.ImportTotals, error) {
	var sum ledger.ImportTotals
	columns := listColumns("")
	cells := make([]string, len(columns))
	for i := range columns {
		cells[i] = columns[i].Name
	}
	out, err := spreadsheet.NewCSVWriter(w, cells...)
	last := ""
	e.View.State.Scan([]byte{state.KeyByPayer}, []byte{state.KeyByPayer + 1}, func(key, _ []byte) bool {
		payer := state.SplitKey(key[1:])[0]
		if payer == last || err != nil {
			return err == nil
		}
		rows, failed := e.describePayer(payer)
		for i := 0; i < len(rows) && failed == nil; i++ {
			values := listCells(&rows[i])
			for j := range columns {
				cells[j] = values[columns[j].Name]
			}
			failed = out.Write(cells...)
		}
		sum.Add(SumRows(rows))
		last, err = payer, cmp.Or(failed, ctx.Err())
		return true
	})
	if err != nil {
		return sum, err
	}
	return sum, out.Flush()
}

// describePayer returns the rows of one payer. The state has only the account's use of its quota, so that sum is
// divided among the rows: each gets what it can have used, and the last one gets the rest.
func (e *Exporter) describePayer(payer string) ([]admin.GrantRow, error) {
	grants, err := e.View.GrantsOfPayer(payer, math.MaxInt)
	if err != nil {
		return nil, err
	}
	quota, err := e.View.UsedYear(payer, e.BenefitYear)
	if err != nil {
		return nil, err
	}
	for _, g := range grants {
		if !g.Blocks(e.Today) { // An expired wallet may still wait for its return.
			quota, g.Reserve.Left, g.Reserve.Later = quota.Less(g.Reserve.CountedIn(e.BenefitYear)), 0, nil
		}
	}
	var rows []admin.GrantRow
	for i, g := range grants {
		row, err := describeGrant(e.View, g, e.Today)
		if err != nil {
			return nil, err
		}
		used, _ := money.Parse(row.UsedYear) // describeGrant has written it
		share := min(quota, used+g.Reserve.CountedIn(e.BenefitYear))
		if i == len(grants)-1 {
			share = quota
		}
		if grant.Status(row.Status).Final() && used+share == 0 {
			continue
		}
		quota, row.QuotaUsed = quota-share, share.String()
		if err = e.addPeople(&row, g); err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// describeGrant returns a grant's row on a day, without its people, its order and its use of the quota.
func describeGrant(v ledger.View, g *ledger.GrantRecord, day date.Date) (admin.GrantRow, error) {
	t := &g.Terms
	row := admin.GrantRow{
		GrantID: g.ID, Relation: string(t.Relation), Channel: string(t.Channel), ConsentReference: g.ID,
		Status: string(g.EffectiveStatus(day)), ValidFrom: t.ValidFrom.String(), ValidUntil: t.ValidUntil.String(),
		PerPaymentLimit: service.LimitText(t.PerPaymentLimit), MonthlyLimit: service.LimitText(t.MonthlyLimit),
		AnnualLimit: service.LimitText(t.AnnualLimit), Funding: string(t.Funding), AsOf: day.String(),
	}
	if g.Origin != nil {
		row.ConsentReference = g.Origin.ConsentReference
	}
	if g.HasReserve() {
		row.WalletLeft = g.Reserve.Left.String()
	}
	for key, into := range map[string]*string{
		ledger.GrantUseKey(g.ID, day.Year()): &row.UsedYear, ledger.MonthUseKey(g.ID, ledger.MonthOf(day)): &row.UsedMonth,
	} {
		use, err := state.Value[ledger.UseRecord](v.State, state.KeyLimitUse, key)
		if err != nil {
			return row, err
		}
		*into = use.Used.String()
	}
	var err error
	row.Premiums, err = describePremiums(v, g)
	return row, err
}

// describePremiums returns a grant's mandates, and the last years that any payer of this region has paid for its
// beneficiary.
func describePremiums(v ledger.View, g *ledger.GrantRecord) ([]admin.GrantPremium, error) {
	var all []ledger.Mandate
	own := new(ledger.MandatesRecord)
	ofBeneficiary := state.KeyOf(state.KeyByBeneficiary, string(g.Beneficiary))
	for _, key := range state.Keys(v.State, ofBeneficiary, "", math.MaxInt) {
		mandates, err := v.Mandates(ledger.LastPart(key))
		if err != nil {
			return nil, err
		}
		if mandates == nil {
			continue
		}
		if all = append(all, mandates.List...); ledger.LastPart(key) == g.ID {
			own = mandates
		}
	}
	var list []admin.GrantPremium
	for _, p := range policy.PremiumPurposes() {
		imported, err := state.Value[ledger.PaidYear](v.State, state.KeyImport, ledger.PaidYearKey(string(g.Beneficiary), p))
		if err != nil {
			return nil, err
		}
		out := admin.GrantPremium{Purpose: string(p)}
		if m := own.ActiveMandate(p); m != nil {
			out.Mandate, out.MaxAmount = true, service.LimitText(m.MaxAmount)
		}
		if out.PaidYear = max(g.Origin.LastPaid(p), imported.Year, findLastPaid(all, p)); out.Mandate || out.PaidYear > 0 {
			list = append(list, out)
		}
	}
	return list, nil
}

func findLastPaid(mandates []ledger.Mandate, p policy.Purpose) int {
	year := 0
	for i := range mandates {
		for _, r := range mandates[i].Results {
			if mandates[i].Purpose == p && r.Status == ledger.PremiumPaid {
				year = max(year, r.Year)
			}
		}
	}
	return year
}

func formatNumber(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}

func (e *Exporter) addPeople(row *admin.GrantRow, g *ledger.GrantRecord) error {
	for no, into := range map[grant.PersonRef]*client.Person{g.Payer: &row.Payer, g.Beneficiary: &row.Beneficiary} {
		p, err := state.Value[ledger.PersonRecord](e.View.State, state.KeyPerson, string(no))
		if err != nil {
			return err
		}
		who, err := e.Vault.Open(p.Sealed)
		if err != nil {
			return err
		}
		*into = client.Person{IDType: who.IDType, IDNumber: who.Number.Clear(), Name: who.Name.Clear()}
	}
	row.Beneficiary.Region = g.BeneficiaryRegion
	var err error
	row.Order, err = e.findOrder(g)
	return err
}

// findOrder returns a grant's position in the order of use. Only the beneficiary's home knows that order, so a grant to
// another region has the position with which it was imported, or none.
func (e *Exporter) findOrder(g *ledger.GrantRecord) (int, error) {
	if g.BeneficiaryRegion != g.PayerRegion && g.Origin != nil {
		return g.Origin.Rank, nil
	}
	ordered, err := e.View.UsableGrants(string(g.Beneficiary), e.Today)
	at := slices.IndexFunc(ordered, func(x ledger.IndexRecord) bool { return x.Entry.ID == g.ID })
	if at == 0 && len(ordered) == 1 {
		return ordered[0].Entry.Rank(), err
	}
	position := 0
	for i := range ordered[:at+1] {
		position = min(max(position+1, ordered[i].Entry.Rank()), grant.RankMax)
	}
	return position, err
}

// listCells returns a row's cells by the names of their columns.
func listCells(r *admin.GrantRow) map[string]string {
	text := spreadsheet.EscapeText
	cells := map[string]string{
		"payer_name": text(r.Payer.Name), "payer_id_type": text(r.Payer.IDType), "payer_id_number": text(r.Payer.IDNumber),
		"beneficiary_name": text(r.Beneficiary.Name), "beneficiary_id_type": text(r.Beneficiary.IDType),
		"beneficiary_id_number": text(r.Beneficiary.IDNumber), "beneficiary_region": r.Beneficiary.Region,
		"relation": r.Relation, "consent_reference": text(r.ConsentReference), "channel": r.Channel, "status": r.Status,
		"order": formatNumber(r.Order), "valid_from": r.ValidFrom, "valid_until": r.ValidUntil,
		"per_payment_limit": r.PerPaymentLimit, "monthly_limit": r.MonthlyLimit, "annual_limit": r.AnnualLimit,
		"funding": r.Funding, "wallet_left": r.WalletLeft, "as_of": r.AsOf, "used_year": r.UsedYear,
		"used_month": r.UsedMonth, "quota_used": r.QuotaUsed, "grant_id": r.GrantID,
	}
	for _, p := range r.Premiums {
		prefix := columnPrefix(policy.Purpose(p.Purpose))
		if cells[prefix+"paid_year"] = formatNumber(p.PaidYear); p.Mandate {
			cells[prefix+"mandate"], cells[prefix+"max_amount"] = yes, p.MaxAmount
		}
	}
	return cells
}
