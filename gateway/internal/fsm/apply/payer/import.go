package payer

// This file takes over the bindings of a region's old system, with their wallets and used amounts (R-38, ADR 29).

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/operator"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
	"gongji/gateway/internal/support/lists"
)

// ApproveImport stores an approved import, and deletes those that have expired.
func ApproveImport(x *journal.Tx, now time.Time, c *ledger.ApproveImport) state.Outcome {
	if len(c.Parts) == 0 || len(c.Parts) > ledger.ImportPartsMax || len(c.Changes) > ledger.ImportChangesMax {
		return state.Refuse(code.InvalidRequest)
	}
	if !x.BothHaveRight(c.By, c.Second, operator.Operate) {
		return state.Refuse(code.Forbidden)
	}
	for _, key := range x.ListKeys(state.Key(state.KeyImport, ledger.PartImport), ledger.PageMax) {
		if !state.Load[ledger.ImportRecord](x.State, state.KeyImport, key).IsValid(now) {
			x.Remove(state.KeyImport, key)
			forgetPending(x, key[len(ledger.PartImport):])
		}
	}
	x.Store(state.KeyImport, ledger.PartImport+c.ID, &ledger.ImportRecord{Order: *c, Approved: now})
	sum := c.SumParts()
	if c.List != nil {
		x.WriteAudit(now, access.AuditLine("list_approved", c.By, c.List.Digest, auditlog.ResultDone,
			access.Attr("kind", c.List.Kind), access.Attr("rows", strconv.Itoa(sum.Rows)),
			access.Attr("balance", sum.Balance.String()), access.Attr("second", c.Second)))
		return state.Accept(c.ID)
	}
	if c.Correction != nil {
		beginCorrection(x, c)
	}
	x.WriteAudit(now, access.AuditLine("grant_import_approved", c.By, c.ID, auditlog.ResultDone,
		append(describeTotals(&sum), access.Attr("second", c.Second), access.Attr("platform", c.Platform))...))
	return state.Accept(c.ID)
}

func describeTotals(t *ledger.ImportTotals) []auditlog.Attr {
	return []auditlog.Attr{
		access.Attr("rows", strconv.Itoa(t.Rows)), access.Attr("grants", strconv.Itoa(t.Open)),
		access.Attr("wallet_left", t.WalletLeft.String()), access.Attr("used_year", t.UsedYear.String()),
		access.Attr("quota_used", t.QuotaUsed.String()),
	}
}

// ImportGrants imports the rows of one part, and audits what has changed.
func ImportGrants(x *journal.Tx, now time.Time, c *ledger.ImportGrants) state.Outcome {
	rules, err := x.Rules.At(date.Of(now))
	if err != nil || len(c.Rows)+len(c.Corrections) > ledger.ImportRowsMax {
		return state.Refuse(code.InvalidRequest)
	}
	var order *ledger.ApproveImport // nil in a dry run
	if c.ImportID != "" {
		approved := state.Load[ledger.ImportRecord](x.State, state.KeyImport, ledger.PartImport+c.ImportID)
		if !approved.IsValid(now) {
			return state.Refuse(code.Expired)
		}
		order = &approved.Order
	}
	out := state.Outcome{Parts: make([]state.Part, len(c.Rows)+len(c.Corrections))}
	run := &importRun{
		order: order, id: c.ImportID, by: c.By, approved: c.Approved, rules: rules, planned: map[string]money.Amount{},
		overQuota: map[string]money.Amount{},
	}
	for i := range c.Corrections {
		out.Parts[len(c.Rows)+i] = correctRow(x, &c.Corrections[i], run)
		x.DeliverLocal(now)
	}
	for i := range c.Rows {
		out.Parts[i] = importRow(x, &c.Rows[i], run)
		x.DeliverLocal(now)
	}
	for _, payer := range lists.Keys(run.overQuota) {
		if order != nil && run.overQuota[payer] > 0 {
			raiseQuotaExcess(x, payer, run.overQuota[payer])
		}
	}
	if run.isReviewed() {
		advanceCorrection(x, run, out.Parts)
	}
	if done := run.done; done.Rows > 0 || done.QuotaUsed > 0 || run.hasLowered {
		x.WriteAudit(now, access.AuditLine("grants_imported", c.By, c.ImportID, auditlog.ResultDone,
			append(describeTotals(&done), access.Attr("part", strconv.Itoa(c.Part)))...))
	}
	return out
}

// importRun is what the rows of one part share.
type importRun struct {
	order      *ledger.ApproveImport // nil in a dry run
	id, by     string
	approved   []string // as in ledger.ImportGrants
	rules      *policy.Rules
	done       ledger.ImportTotals
	applied    int                     // rows that were imported or corrected
	hasLowered bool                    // a row has replaced what it had left in a quota
	planned    map[string]money.Amount // what the earlier rows of a dry run would add to each quota
	overQuota  map[string]money.Amount // by payer, after the latest row, because a later row can undo an excess
}

func rejectRow(err error) state.Part {
	o := journal.RefusalOf(err)
	return state.Part{
		Refused: string(o.Code), Why: &state.Explanation{Field: o.Field, Detail: o.Detail, DetailZH: o.DetailZH},
	}
}

// importRow checks a row, and imports it unless this is a dry run.
func importRow(x *journal.Tx, row *ledger.ImportRow, run *importRun) state.Part {
	order, rules, done := run.order, run.rules, &run.done
	key := ledger.PartImportedRow + row.Grant.Request.ID
	earlier := state.Load[ledger.ImportedRow](x.State, state.KeyImport, key)
	if earlier != nil && (earlier.GrantID != "" || earlier.Values == row.Values || earlier.Revision > 0 ||
		!row.IsOver(x.Today())) {
		return state.Part{Replay: true}
	}
	g, err := checkImport(x, row, rules)
	if run.isReviewed() && !slices.Contains(run.approved, row.Grant.Request.ID) {
		return rejectUnapproved(row, err)
	}
	mark, isFinal := cmp.Or(earlier, new(ledger.ImportedRow)), err == nil && !row.IsPartial
	mark.Values = row.Values
	if isFinal && g != nil {
		mark.GrantID = g.ID
	}
	forgotten := forgetRejected(x, row, run.id, rules)
	added := row.QuotaUsed.Less(ledger.SumYears(mark.Spent)) // A dry run can only predict this.
	if order != nil {
		run.hasLowered = run.hasLowered || forgotten > 0
		added = countSpending(x, row, mark, isFinal, order.ID, rules)
		done.QuotaUsed += max(0, added)
		keepPaidYears(x, row, earlier != nil)
		findQuotaExcess(x, row, added-forgotten, run) // The spending of a rejected row can raise the alarm too.
	}
	if err != nil {
		return rejectRow(err)
	}
	if order == nil || !isFinal {
		return findQuotaExcess(x, row, added-forgotten, run).report()
	}
	run.applied++
	done.Add(ledger.ImportTotals{Rows: 1, UsedYear: row.UsedYear})
	if g != nil {
		done.Add(ledger.ImportTotals{Open: 1, WalletLeft: g.Terms.Limit})
		addImportedGrant(x, g, row, order, rules)
	}
	if !x.ReplaysBefore(ledger.FormatCorrections) {
		keepValues(mark, row, rules)
	}
	x.Store(state.KeyImport, key, mark)
	x.Remove(state.KeyImport, ledger.PartCountedRow+row.Grant.Request.ID)
	return findQuotaExcess(x, row, added+row.Unspent(rules)-forgotten, run).report()
}

// keepValues remembers what counts of a row. A row that is over can be imported again, which lowers nothing.
func keepValues(mark *ledger.ImportedRow, row *ledger.ImportRow, rules *policy.Rules) {
	isLowered := func(p ledger.PaidYear) bool { return row.Origin.LastPaid(p.Purpose) < p.Year }
	old := mark.Row
	if row.Spent(rules) >= ledger.SumYears(mark.Spent) {
		mark.Row = row.WithoutPeople()
	}
	if old != nil && slices.ContainsFunc(old.Origin.Paid, isLowered) {
		mark.Row.Origin.Paid = old.Origin.Paid
	}
}

// checkImport makes the checks of any binding. Two people who have ever had a grant here get none from an import,
// because what they did here is newer than the old system's data. A row that is partial or over gives no grant.
func checkImport(x *journal.Tx, row *ledger.ImportRow, rules *policy.Rules) (*grant.Grant, error) {
	c := &row.Grant
	if row.IsPartial || row.IsOver(x.Today()) {
		return nil, checkFormerPeople(x, row)
	}
	if x.History.IsUnsettled(federation.Region(c.Beneficiary.Region)) { // it may yet show that the grant was revoked
		return nil, code.Refuse(code.RegionRecovering, "")
	}
	facts := gatherGrantFacts(x, c, rules)
	facts.Duplicate = x.Pairs.Get(state.JoinKey(string(facts.Payer), string(facts.Beneficiary))) != nil
	if !x.ReplaysBefore(ledger.FormatCorrections) {
		facts.PayerStanding = grant.IgnoreSuspension(facts.PayerStanding)
		facts.BeneficiaryStanding = grant.IgnoreSuspension(facts.BeneficiaryStanding)
	}
	g, err := grant.TakeOver(c.Terms, row.Status, facts)
	if err == nil {
		err = checkBinding(x, &g, c.ImplausibleAges, rules)
	}
	if err != nil {
		return nil, err
	}
	isClosed := func(m ledger.Mandate) bool {
		return !rules.OpensPurpose(policy.ScopeOf(g.PayerRegion, g.BeneficiaryRegion), m.Purpose)
	}
	if slices.ContainsFunc(row.Mandates, isClosed) {
		return nil, code.Refuse(code.PurposeNotOpen, "/premiums")
	}
	return &g, checkRemainder(x, string(g.Payer), c, rules)
}

// checkRemainder checks that the account has a wallet's remainder above its minimum balance. The quota and the rules
// for top-ups were checked when the payer added that money.
func checkRemainder(x *journal.Tx, payer string, c *ledger.MakeGrant, rules *policy.Rules) error {
	if c.Terms.Limit == 0 {
		return nil
	}
	rememberBalance(x, payer, c.PayerFacts)
	facts, err := gatherReserveFacts(x, payer, c.PayerFacts, rules, c.GrantID)
	if err != nil {
		return err
	}
	return checkBalance(facts, c.Terms.Limit.Less(spentBeforeRestore(x, payer, c)))
}

func checkBalance(facts policy.LimitFacts, remainder money.Amount) error {
	facts.Amount, facts.QuotaCounted = remainder, true
	if d := policy.Decide(facts); d.Given < facts.Amount {
		return code.Refuse(d.LimitedBy, "/wallet_left")
	}
	return nil
}

// addImportedGrant stores a checked grant. Its platform gets no notice of that, because the notices of a whole region's
// grants would delay those of payments.
func addImportedGrant(
	x *journal.Tx, g *grant.Grant, row *ledger.ImportRow, order *ledger.ApproveImport, rules *policy.Rules,
) {
	rec, origin := newGrantRecord(x, g, &row.Grant), row.Origin
	origin.ImportID, rec.Origin = order.ID, &origin
	importAmounts(x, rec, row, rules)
	if len(row.Mandates) > 0 {
		list := slices.Clone(row.Mandates)
		for i := range list {
			list[i].Status, list[i].Made = ledger.MandateActive, x.Now
			x.Set(ledger.MandateKey(list[i].ID), []byte(g.ID))
		}
		x.Mandates.Put(ledger.GrantMandatesKey(g.ID), &ledger.MandatesRecord{List: list})
	}
	rec.Platform = order.Platform
	addGrant(x, rec)
	startGrant(x, rec, &row.Grant.Beneficiary)
	if cause, ended := x.Get(ledger.LostEndKey(federation.Region(g.BeneficiaryRegion), g.ID)); ended {
		by := grant.Grant.Renounce
		if grant.Cause(cause) == grant.CausePayer {
			by = grant.Grant.Revoke
		}
		// It was needed only to take over what the lost grant has paid.
		TransitionGrant(x, x.Now, ledger.Request{}, g.ID, func(g grant.Grant) (grant.Grant, error) { return by(g, x.Now) })
	}
}

// importAmounts counts what the binding has used of its own limits, and holds its wallet's remainder. The remainder
// counts in the quota of the year before, except for the part that QuotaUsed already includes.
func importAmounts(x *journal.Tx, g *ledger.GrantRecord, row *ledger.ImportRow, rules *policy.Rules) {
	year, counted := rules.BenefitYear(row.AsOf), row.Unspent(rules)
	replaceImportedUse(x, g, row, rules)
	if !g.HasReserve() {
		return
	}
	g.Reserve.Year = year - 1
	if x.Config.Book == nil {
		cover := &ledger.Cover{GrantID: g.ID}
		if g.Terms.Limit > 0 {
			cover.Floor = rules.RetainedFloor
		}
		x.Covers.Put(g.ID, cover)
	}
	if g.Terms.Limit > 0 {
		growReserve(x, g, []ledger.YearAmount{
			{Year: year - 1, Amount: g.Terms.Limit - counted}, {Year: year, Amount: counted},
		})
		announceTopUp(x, g, g.FirstTopUp(g.Terms.Limit))
	}
}

// replaceImportedUse counts a row in its grant's own limits, instead of what was imported before.
func replaceImportedUse(x *journal.Tx, g *ledger.GrantRecord, row *ledger.ImportRow, rules *policy.Rules) {
	used := &g.Origin.Used
	count := func(sign money.Amount) {
		changeImportedUse(x, ledger.GrantUseKey(g.ID, used.AsOf.Year()), sign*used.Year)
		changeImportedUse(x, ledger.MonthUseKey(g.ID, ledger.MonthOf(used.AsOf)), sign*used.Month)
	}
	count(-1)
	*used = ledger.ImportedUse{
		AsOf: row.AsOf, Year: row.UsedYear, Month: row.UsedMonth, BenefitYear: rules.BenefitYear(row.AsOf),
		Quota: row.Spent(rules),
	}
	count(1)
}

// NoteLostEnd remembers that a grant which a restore has lost had been revoked, so that its import cannot revive it.
func NoteLostEnd(x *journal.Tx, home federation.Region, grantID string, cause grant.Cause) {
	if !x.ReplaysBefore(ledger.FormatTakeover) && x.MayHaveLostGrant(x.Now, x.Self, grantID) {
		x.Set(ledger.LostEndKey(home, grantID), []byte(cause))
	}
}
