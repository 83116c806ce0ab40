package grantimport

// This file compares the row of a correction with what was imported.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/code"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/serving/service"
)

// value is one column of a row, as operators see it.
type value struct{ column, text string }

// listCorrectable returns the values that a correction can replace.
func listCorrectable(r *ledger.ImportRow) []value {
	t := &r.Grant.Terms
	list := []value{
		{"per_payment_limit", service.LimitText(t.PerPaymentLimit)},
		{"monthly_limit", service.LimitText(t.MonthlyLimit)},
		{"annual_limit", service.LimitText(t.AnnualLimit)},
		{"wallet_left", t.Limit.String()},
		{"used_year", r.UsedYear.String()},
		{"used_month", r.UsedMonth.String()},
		{"quota_used", r.QuotaUsed.String()},
		{"as_of", r.AsOf.String()},
		{"status", string(r.Status)},
	}
	for _, p := range policy.PremiumPurposes() {
		list = append(list, value{columnPrefix(p) + "paid_year", formatNumber(r.Origin.LastPaid(p))})
	}
	return list
}

// listFixed returns the values that must stay, unless the binding is over.
func listFixed(r *ledger.ImportRow) []value {
	t := &r.Grant.Terms
	list := []value{
		{"relation", string(t.Relation)},
		{"channel", string(t.Channel)},
		{"funding", string(t.Funding)},
		{"order", strconv.Itoa(r.Origin.Rank)},
		{"valid_from", t.ValidFrom.String()},
		{"valid_until", t.ValidUntil.String()},
		{"status", string(r.Status)},
	}
	for _, p := range policy.PremiumPurposes() {
		has, most := no, ""
		if at := slices.IndexFunc(r.Mandates, func(m ledger.Mandate) bool { return m.Purpose == p }); at >= 0 {
			has, most = yes, service.LimitText(r.Mandates[at].MaxAmount)
		}
		list = append(list, value{columnPrefix(p) + "mandate", has}, value{columnPrefix(p) + "max_amount", most})
	}
	return list
}

// listAbsent returns the columns that a file does not have. A remainder also states the funding.
func listAbsent(r *spreadsheet.Row) []string {
	var absent []string
	var none ledger.ImportRow
	for _, v := range append(listCorrectable(&none), listFixed(&none)...) {
		if !r.Has(v.column) && (v.column != "funding" || !r.Has("wallet_left")) {
			absent = ledger.AppendOnce(absent, v.column)
		}
	}
	return absent
}

// describeChanges shows the old and the new values of the columns that differ.
func describeChanges(old, next []value, except []string) string {
	var changes []string
	for i, v := range next {
		if v != old[i] && !slices.Contains(except, v.column) {
			changes = append(changes, fmt.Sprintf("%s %s → %s", v.column, cmp.Or(old[i].text, "-"), cmp.Or(v.text, "-")))
		}
	}
	return strings.Join(changes, ", ")
}

func refuseExport() error {
	return code.RefuseWith(code.InvalidRequest, "",
		"This row is from an export of the gateway, whose amounts include later payments. Correct the old system's file "+
			"instead.", "本行来自网关导出的文件，其金额包含导入之后的支付。请改用原系统的文件进行更正。")
}

// checkExportForm rejects a row that may be from an export without its IDs. Later payments hide whether it has ever
// matched the grant, so its columns and its day suffice. A restore can make the grant newer than the export.
func (im *importer) checkExportForm(
	v ledger.View, in *admin.GrantRow, it *item, old *ledger.ImportRow, g *ledger.GrantRecord,
) error {
	if g == nil || len(in.Absent) > 0 || !it.hasQuota || in.UsedMonth == "" ||
		it.UsedYear == old.UsedYear && it.QuotaUsed == old.QuotaUsed && it.Grant.Terms.Limit == old.Grant.Terms.Limit {
		return nil
	}
	matches, err := matchesGrant(v, &it.binding, g, im.today)
	if err != nil || it.AsOf < date.Of(g.CreatedAt) && (!matches || it.UsedYear == old.UsedYear) {
		return err
	}
	return code.RefuseWith(code.InvalidRequest, "",
		"This row looks like an export of the gateway, whose amounts include later payments. Correct the old system's file "+
			"instead. If this is that file, remove its column channel.",
		"本行疑似来自网关导出的文件，其金额包含导入之后的支付。请改用原系统的文件进行更正；如本文件确属原系统，请去掉“办理渠道”列。")
}

// checkNewRow rejects a row that is not imported yet if its file may have only the corrected columns. It could
// otherwise lose its spending, or become a grant without a wallet or limits.
func checkNewRow(in *admin.GrantRow) error {
	has := func(column string) bool { return !slices.Contains(in.Absent, column) }
	hasLimit := has("annual_limit") || has("monthly_limit") || has("per_payment_limit")
	if hasLimit && has("wallet_left") && has("used_year") {
		return nil
	}
	return code.RefuseWith(code.InvalidRequest, "",
		"This row is not imported yet, and the file lacks wallet_left, used_year or the limits. Import the complete file "+
			"without --correct.", "本行尚未导入，而文件缺少钱包余额、本年已用或限额列。请不加 --correct 导入完整的文件。")
}

// checkReferenceIsFree rejects a new row that may correct one of the two people of a grant, and so would double it.
func (im *importer) checkReferenceIsFree(v ledger.View, in *admin.GrantRow, it *item) error {
	payer, noPayer := im.placePerson("payer", it.payer, in.Payer.Region)
	beneficiary, noBeneficiary := im.placePerson("beneficiary", it.beneficiary, in.Beneficiary.Region)
	if err := cmp.Or(noPayer, noBeneficiary); err != nil {
		return err
	}
	from, noPayer := im.Vault.Find(v, payer)
	to, noBeneficiary := im.Vault.Find(v, beneficiary)
	given, err := v.GrantsOfPayer(from.No, ledger.PageMax)
	received, failed := v.GrantsOfBeneficiary(to.No, ledger.PageMax)
	hasReference := func(g *ledger.GrantRecord) bool {
		return g.Origin != nil && g.Origin.ConsentReference == in.ConsentReference && g.Blocks(im.today)
	}
	if err = cmp.Or(noPayer, noBeneficiary, err, failed); err != nil ||
		!slices.ContainsFunc(append(given, received...), hasReference) {
		return err
	}
	return code.RefuseWith(code.Conflict, "",
		"A grant with this reference has another payer or beneficiary. If that row is wrong, first correct it to ended, "+
			"with used amounts of 0. If both rows are right, import this one without --correct.",
		"同一承诺书编号的授权有另一位共济人或使用人。如原行有误，请先把它更正为已终止且已用金额为 0；如两行都正确，请不加 --correct 导入本行。")
}

// planNewRow describes a new row as a change from nothing. Its limits restrict nothing that was allowed before, and the
// day of its amounts can be today, so both are left out.
func (im *importer) planNewRow(v ledger.View, in *admin.GrantRow, it *item) error {
	if err := cmp.Or(checkNewRow(in), im.checkReferenceIsFree(v, in, it)); err != nil {
		return err
	}
	omitted := []string{"per_payment_limit", "monthly_limit", "annual_limit", "as_of", "status"}
	if it.Status.Final() {
		omitted = append(omitted, "wallet_left")
	}
	values := describeChanges(listCorrectable(new(ledger.ImportRow)), listCorrectable(&it.ImportRow), omitted)
	it.planned = &admin.GrantChange{
		Key: it.Grant.Request.ID, Reference: in.ConsentReference,
		Values: strings.TrimSuffix(fmt.Sprintf("%s - → %s, %s", newRow, it.Status, values), ", "),
	}
	return nil
}

// planCorrection gives an imported row its correction or its result, or returns a refusal. Other rows stay in progress.
func (im *importer) planCorrection(v ledger.View, in *admin.GrantRow, it *item) error {
	// The export of a grant that was made in the gateway has its ID as the reference.
	if own, err := v.Grant(in.ConsentReference); err != nil || own != nil || in.GrantID != "" {
		return cmp.Or(err, refuseExport())
	}
	key := it.Grant.Request.ID
	mark, err := v.ImportedRow(key)
	if err != nil || mark == nil {
		return cmp.Or(err, im.planNewRow(v, in, it))
	}
	g, err := v.Grant(mark.GrantID)
	if err != nil || g == nil && (mark.GrantID != "" || !it.IsOver(im.today) && !slices.Contains(in.Absent, "status")) {
		return cmp.Or(err, describeImported(v, it, "", im.today))
	}
	c, err := im.findImported(v, mark, g, &it.ImportRow)
	if err != nil {
		return err
	}
	if err = cmp.Or(im.checkExportForm(v, in, it, &c.Old, g), im.mergeRow(c, in, it, g)); err != nil {
		return err
	}
	c.Old.Values, c.Change = mark.Values, ledger.ImportChange{
		Key: mark.ChangeKey(key), Reference: in.ConsentReference,
		Values: describeChanges(listCorrectable(&c.Old), listCorrectable(&c.New), nil),
	}
	if c.Change.Values == "" {
		it.Values = mark.Values
		return describeImported(v, it, "", im.today)
	}
	c.New.Grant.Request, c.New.Grant.GrantID = it.Grant.Request, mark.GrantID
	c.New.Consent, c.New.Values = it.Consent, it.Values
	if g != nil {
		c.New.Values, it.beneficiary.Region = im.hashValues(&c.New), g.BeneficiaryRegion
	}
	it.ImportRow, it.correction, it.planned = c.New, c, new(admin.GrantChange(c.Change))
	return nil
}

// mergeRow sets the new values: those of the file, and the imported ones of the columns that it does not have.
func (im *importer) mergeRow(c *ledger.RowCorrection, in *admin.GrantRow, it *item, g *ledger.GrantRecord) error {
	c.New = c.Old
	next, file := &c.New, &it.ImportRow
	take := func(column string, to *money.Amount, from money.Amount) {
		if !slices.Contains(in.Absent, column) {
			*to = from
		}
	}
	take("per_payment_limit", &next.Grant.Terms.PerPaymentLimit, file.Grant.Terms.PerPaymentLimit)
	take("monthly_limit", &next.Grant.Terms.MonthlyLimit, file.Grant.Terms.MonthlyLimit)
	take("annual_limit", &next.Grant.Terms.AnnualLimit, file.Grant.Terms.AnnualLimit)
	take("wallet_left", &next.Grant.Terms.Limit, file.Grant.Terms.Limit)
	take("used_year", &next.UsedYear, file.UsedYear)
	take("used_month", &next.UsedMonth, file.UsedMonth)
	if it.hasQuota {
		next.QuotaUsed = file.QuotaUsed
	} else if c.Old.QuotaUsed == c.Old.UsedYear || !slices.Contains(in.Absent, "quota_used") {
		next.QuotaUsed = next.UsedYear
	}
	next.Origin.Paid = mergePaidYears(&c.Old.Origin, &file.Origin, in.Absent)
	if file.IsOver(im.today) && !c.Old.Status.Final() && (file.Status.Final() || !c.Old.IsOver(im.today)) {
		next.Status = grant.StatusRevoked
	}
	if err := im.mergeDay(c, it); err != nil || g == nil {
		return err
	}
	if c.IsUnproven {
		if err := keepUnproven(c); err != nil {
			return err
		}
	}
	fixed := describeChanges(listFixed(&c.Old), listFixed(file), in.Absent)
	if fixed == "" || next.Status.Final() || !g.Blocks(im.today) {
		return nil
	}
	return code.RefuseWith(code.Conflict, "",
		"A correction cannot make this change: "+fixed+". Set the status to ended, and let the payer bind again. "+
			"Or keep the first value: a platform can change the validity, order, mandates and suspension.",
		"更正不能作此变更："+fixed+"。请把状态改为已终止，再由共济人重新绑定；或保留原值，有效期、使用顺序、代缴委托和暂停状态可通过平台变更。")
}

func mergePaidYears(old, file *ledger.GrantOrigin, absent []string) []ledger.PaidYear {
	var list []ledger.PaidYear
	for _, p := range policy.PremiumPurposes() {
		year := file.LastPaid(p)
		if slices.Contains(absent, columnPrefix(p)+"paid_year") {
			year = old.LastPaid(p)
		}
		if year != 0 {
			list = append(list, ledger.PaidYear{Purpose: p, Year: year})
		}
	}
	return list
}

// mergeDay takes the file's day if that moves a stated amount to another period. An amount that the file does not state
// must stay in its period.
func (im *importer) mergeDay(c *ledger.RowCorrection, it *item) error {
	next, moved := &c.New, c.New
	moved.AsOf = it.AsOf
	if it.UsedYear+it.QuotaUsed > 0 && im.hashValues(&moved) != im.hashValues(next) {
		next.AsOf = it.AsOf
	}
	if next.UsedMonth > next.UsedYear ||
		next.UsedMonth != it.UsedMonth && ledger.MonthOf(next.AsOf) != ledger.MonthOf(c.Old.AsOf) ||
		(next.UsedYear != it.UsedYear || next.QuotaUsed != it.QuotaUsed) && next.AsOf.Year() != c.Old.AsOf.Year() {
		return code.RefuseWith(code.InvalidRequest, "",
			"The new amounts or their day do not fit the imported amounts that the file omits. Give used_year, used_month "+
				"and quota_used.", "新的金额或统计截止日期与文件未列出的已导入金额不符。请同时填写本年已用、本月已用和已占用年度额度。")
	}
	if next.QuotaUsed == c.Old.QuotaUsed && next.UsedYear == c.Old.UsedYear && next.AsOf == c.Old.AsOf {
		return nil
	}
	return im.checkPeriods(&it.binding)
}

// prepareCorrection adds the payer's account. A grant knows its beneficiary, so it needs no other region.
func (im *importer) prepareCorrection(ctx context.Context, in *admin.GrantRow, it *item) error {
	err := im.PrepareFormerPayer(ctx, &it.Grant, it.payer)
	if err != nil || it.Grant.GrantID != "" || slices.Equal(it.correction.Old.Origin.Paid, it.Origin.Paid) {
		return err
	}
	return im.prepareFormerBeneficiary(ctx, in, it, true)
}
