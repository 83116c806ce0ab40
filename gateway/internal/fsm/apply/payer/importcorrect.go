package payer

// This file replaces what a row has imported, and keeps what has happened since (R-38, ADR 29). It applies only the
// difference from the values in the row's mark. A restore loses the mark together with the effects.

import (
	"cmp"
	"slices"
	"strings"

	"gongji/federation"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/access"
	"gongji/gateway/internal/fsm/apply/journal"
	"gongji/gateway/internal/fsm/auditlog"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/fsm/state"
)

// correction is a row's correction with what it applies to.
type correction struct {
	*ledger.RowCorrection

	rules              *policy.Rules
	mark               *ledger.ImportedRow
	grant              *ledger.GrantRecord // nil if the row was imported as ended
	payer, beneficiary string
	continues          bool          // the grant is in force before and after the correction
	replay             *walletReplay // nil unless the file has a wallet in force, and its movements can be read
}

// addedToWallet is negative if the remainder falls.
func (c *correction) addedToWallet() money.Amount {
	return c.New.Grant.Terms.Limit - c.Old.Grant.Terms.Limit
}

func (c *correction) changesWallet() bool {
	return c.addedToWallet() != 0 || c.New.Unspent(c.rules) != c.Old.Unspent(c.rules)
}

func (c *correction) isReplayed() bool { return c.replay != nil && c.changesWallet() }

// correctRow checks a correction, and applies it unless this is a dry run.
func correctRow(x *journal.Tx, in *ledger.RowCorrection, run *importRun) state.Part {
	key := in.New.Grant.Request.ID
	mark := state.Load[ledger.ImportedRow](x.State, state.KeyImport, ledger.PartImportedRow+key)
	if x.ReplaysBefore(ledger.FormatCorrections) || mark == nil || mark.ChangeKey(key) != in.Change.Key ||
		mark.Values != in.Old.Values {
		return state.Part{Refused: string(code.Timeout)} // Another entry came first, so the row is compared again.
	}
	c := &correction{RowCorrection: in, rules: run.rules, mark: mark, grant: x.Grants.Get(mark.GrantID)}
	if err := checkCorrection(x, c); err != nil {
		return rejectRow(err)
	}
	if run.order != nil && !slices.Contains(run.order.Changes, c.Change) && !slices.Contains(run.approved, key) {
		return rejectRow(refuseUnapproved())
	}
	over, overpaid := findGrantExcess(x, c)
	added := c.addedToQuota()
	if run.order == nil {
		return append(over, findQuotaExcess(x, &c.New, added, run)...).report()
	}
	replaceSpending(x, c)
	if c.grant != nil {
		correctGrant(x, c)
	}
	if !slices.Equal(c.Old.Origin.Paid, c.New.Origin.Paid) {
		replacePaidYears(x, c)
	}
	mark.Row, mark.Values, mark.IsUnproven = c.New.WithoutPeople(), c.New.Values, c.IsUnproven
	mark.Revision++
	x.Store(state.KeyImport, ledger.PartImportedRow+key, mark)
	over = append(over, findQuotaExcess(x, &c.New, added, run)...)
	raiseExcess(x, mark.GrantID, overpaid)
	run.applied++
	attrs := []auditlog.Attr{
		access.Attr("import", run.id), access.Attr("second", run.order.Second), access.Attr("excess", over.String()),
	}
	for change := range strings.SplitSeq(c.Change.Values, ", ") { // One attribute could be too short for all.
		column, values, _ := strings.Cut(change, " ")
		attrs = append(attrs, access.Attr(column, values))
	}
	x.WriteAudit(x.Now,
		access.AuditLine("grant_import_corrected", run.by, cmp.Or(mark.GrantID, key), auditlog.ResultDone, attrs...))
	return over.report()
}

// checkCorrection finds the people of a correction, and checks that all of it can be applied.
func checkCorrection(x *journal.Tx, c *correction) error {
	g, row, today := c.grant, &c.New.Grant, x.Today()
	c.payer = x.CurrentPerson(x.PersonNumber(&row.Payer))
	isKnown := x.PersonStanding(&row.Payer, row.PayerFacts).Known
	switch {
	case g == nil && !isKnown, g != nil && isKnown && c.payer != string(g.Payer):
		return code.Refuse(code.IdentityMismatch, "/payer")
	case g == nil:
		return checkFormerPremiums(x, c)
	case x.History.IsUnsettled(federation.Region(g.BeneficiaryRegion)) || IsGrantPending(x, g.ID):
		return code.Refuse(code.RegionRecovering, "")
	}
	c.payer, c.beneficiary = string(g.Payer), string(g.Beneficiary)
	c.continues = g.Blocks(today) && !c.New.Status.Final()
	if c.New.Status.Final() || !g.HasReserve() {
		return nil
	}
	c.replay = replayWallet(x, c)
	if c.replay == nil && !c.continues && c.changesWallet() {
		return code.RefuseWith(code.NotSupported, "",
			"The wallet has ended, and its movements are archived. Set the row's status to ended to correct its used amounts.",
			"该钱包已终止，其明细已归档。如需更正已用金额，请把本行状态改为已终止。")
	}
	return checkCorrectedWallet(x, c)
}

// checkFormerPremiums checks the paid years of a row without a grant.
func checkFormerPremiums(x *journal.Tx, c *correction) error {
	if slices.Equal(c.Old.Origin.Paid, c.New.Origin.Paid) {
		return nil
	}
	if !c.New.Grant.Standing.Known {
		return code.Refuse(code.IdentityMismatch, "/beneficiary")
	}
	c.beneficiary = x.CurrentPerson(x.PersonNumber(&c.New.Grant.Beneficiary))
	isLower := func(p ledger.PaidYear) bool { return p.Year < LastPaidBeforeImport(x, c.beneficiary, p.Purpose) }
	if c.IsUnproven && slices.ContainsFunc(c.New.Origin.Paid, isLower) {
		return grant.RefuseUnproven("paid_year")
	}
	return nil
}

func checkCorrectedWallet(x *journal.Tx, c *correction) error {
	g, isCounted := c.grant, c.Old.Unspent(c.rules)+c.New.Unspent(c.rules) > 0
	switch {
	case isCounted && g.Origin.Used.BenefitYear != c.rules.BenefitYear(c.New.AsOf),
		c.continues && (x.Config.Book == nil) != (x.Covers.Get(g.ID) != nil):
		return code.RefuseWith(code.NotSupported, "",
			"The wallet belongs to another year's quota, or to an earlier core system. Set the row's status to ended, and "+
				"let the payer bind again.", "该钱包属于其他年度的额度或更换前的核心系统。请把本行状态改为已终止，再由共济人重新绑定。")
	case !c.continues || c.addedToWallet() <= 0:
		return nil
	case mayHaveSpentTopUp(x, g) || x.View().AwaitsPeer(&x.History, g):
		return code.Refuse(code.RegionRecovering, "")
	}
	rememberBalance(x, c.payer, c.New.Grant.PayerFacts)
	facts, err := gatherReserveFacts(x, c.payer, c.New.Grant.PayerFacts, c.rules, "")
	if err != nil {
		return err
	}
	return checkBalance(facts, c.addedToWallet().Less(g.Reserve.Overdrawn))
}

// replaceSpending replaces the row's part of its payer's quota, apart from the wallet.
func replaceSpending(x *journal.Tx, c *correction) {
	if c.grant == nil {
		c.payer = x.CurrentPerson(x.FindOrAddPerson(&c.New.Grant.Payer))
	}
	spent := ledger.YearAmount{Year: c.rules.BenefitYear(c.New.AsOf), Amount: c.New.Spent(c.rules)}
	add := func(year int, final, open money.Amount) {
		sum := loadSpending(x, c.payer, year, &c.New)
		final, open = max(final, -sum.Final), max(open, sum.Final-sum.Counted)
		sum.Final, sum.Open, sum.Counted = sum.Final+final, max(0, sum.Open+open), sum.Counted+final+open
		x.Store(state.KeyImport, ledger.SpendingKey(c.payer, year, c.New.Consent), sum)
		changeImportedUse(x, ledger.YearUseKey(c.payer, year), final+open)
	}
	for _, old := range c.mark.Spent { // A row that was rejected and then set to ended counts among the open rows.
		add(old.Year, -old.Amount, -c.Old.Spent(c.rules).Less(ledger.SumYears(c.mark.Spent)))
	}
	add(spent.Year, spent.Amount, 0)
	c.mark.Spent = []ledger.YearAmount{spent}
	x.TouchPerson(c.payer)
}

func replacePaidYears(x *journal.Tx, c *correction) {
	if c.grant == nil {
		x.TouchPerson(x.FindOrAddPerson(&c.New.Grant.Beneficiary))
	}
	lowerPaidYears(x, c.beneficiary, &c.New, &c.Old.Origin)
	raisePaidYears(x, c.beneficiary, &c.New)
	visitGrantsTo(x, c.beneficiary, func(g *ledger.GrantRecord) { sendMandateNotices(x, g) })
}

// correctGrant ends a grant as revoked, because a recovery remembers that even if it has lost the grant.
func correctGrant(x *journal.Tx, c *correction) {
	g := c.grant
	g.Origin.Corrected = cmp.Or(g.Origin.Corrected, new(ledger.CorrectedOrigin))
	g.Origin.Corrected.At, g.Origin.Paid = x.Now, c.New.Origin.Paid
	replaceImportedUse(x, g, &c.New, c.rules)
	if c.continues && c.addedToWallet() != 0 {
		correctWallet(x, c)
	}
	if c.isReplayed() {
		applyReplay(x, g, c.replay)
	}
	x.Grants.Put(g.ID, g)
	if g.Status.Final() {
		return
	}
	TransitionGrant(x, x.Now, ledger.Request{}, g.ID, func(next grant.Grant) (grant.Grant, error) {
		if !c.continues && next.Blocks(x.Today()) {
			return next.Revoke(x.Now)
		}
		next.Terms = c.mergeLimits()
		return next.NextVersion(x.Now), nil
	})
}

// The names in GrantOrigin.OwnLimits.
const (
	perPaymentLimit = "per_payment_limit"
	monthlyLimit    = "monthly_limit"
	annualLimit     = "annual_limit"
)

// noteOwnLimits remembers which limits of an imported grant its payer sets.
func noteOwnLimits(x *journal.Tx, c *ledger.ChangeGrant) {
	origin := x.Grants.Get(c.GrantID).Origin
	note := func(name string, limit *money.Amount) {
		if !x.ReplaysBefore(ledger.FormatCorrections) && origin != nil && limit != nil {
			origin.OwnLimits = ledger.AppendOnce(origin.OwnLimits, name)
		}
	}
	note(perPaymentLimit, c.Patch.PerPaymentLimit)
	note(monthlyLimit, c.Patch.MonthlyLimit)
	note(annualLimit, c.Patch.AnnualLimit)
}

// mergeLimits returns the grant's terms with the new limits, except those of the payer. OwnLimits lacks changes from
// older formats and those that a recovery has rebuilt, so a limit must also still have its imported value.
func (c *correction) mergeLimits() grant.Terms {
	t, old, next := c.grant.Terms, &c.Old.Grant.Terms, &c.New.Grant.Terms
	merge := func(name string, limit *money.Amount, from, to money.Amount) {
		if *limit == from && !slices.Contains(c.grant.Origin.OwnLimits, name) {
			*limit = to
		}
	}
	merge(perPaymentLimit, &t.PerPaymentLimit, old.PerPaymentLimit, next.PerPaymentLimit)
	merge(monthlyLimit, &t.MonthlyLimit, old.MonthlyLimit, next.MonthlyLimit)
	merge(annualLimit, &t.AnnualLimit, old.AnnualLimit, next.AnnualLimit)
	return t
}

// correctWallet changes a wallet by the difference of its remainders. What payments have already taken of a decrease
// becomes an overdraft, so that a release or a refund does not offer it again.
func correctWallet(x *journal.Tx, c *correction) {
	g, by := c.grant, c.addedToWallet()
	r, done := &g.Reserve, g.Origin.Corrected
	g.Terms.Limit += by
	if by <= 0 {
		returned := min(-by, r.Left)
		over := -by - returned
		r.Overdrawn, done.Excess, done.Returned = r.Overdrawn+over, done.Excess+over, done.Returned+returned
		resizeReserve(x, x.Now, g, r.Left-returned)
		x.PublishWalletReturn(g, g.ID, returned)
		return
	}
	settled := min(by, r.Overdrawn)
	undone := min(settled, done.Excess) // The statement has never shown this money as returned.
	r.Overdrawn, done.Excess = r.Overdrawn-settled, done.Excess-undone
	if cover := x.Covers.Get(g.ID); cover != nil && cover.Call == 0 && by > settled {
		protectFloor(x, cover)
	}
	resizeReserve(x, x.Now, g, r.Left+by-settled)
	if d := FindWalletDoubt(x, g.ID); d != nil { // This may repeat a lost correction, whose money was spent.
		d.Gap += by
		Withhold(x, g, d)
	} else if r.Left == by-settled { // The wallet was empty.
		doubtImportedMoney(x, g)
	}
	if by > undone {
		announceTopUp(x, g, g.FirstTopUp(by-undone))
	}
}
