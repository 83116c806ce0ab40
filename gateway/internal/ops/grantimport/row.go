// Package grantimport takes over the bindings of a region's old system, and exports grants in the same format.
//
// The command reads a file into parts (file.go), and two operators approve their digests and totals. The command then
// sends the parts one by one. The leader checks each row's people as for any binding, and proposes one log entry for
// each part (importer.go). A row that was imported is recognized by its key, so any part can be sent again. ADR 29
// gives the reasons.
package grantimport

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/gateway/internal/ops/bookentry"
	"gongji/internal/bilingual"
)

// The limits of a row.
const (
	amountMax    = money.Amount(10_000_000_00) // keeps the sums of a million rows far from an overflow
	referenceMax = 64                          // characters
	paidYearMin  = 2000
)

// problem is one wrong value of a row. The field is the name of its column.
type problem struct {
	field  string
	reason bilingual.Text
}

// binding is a row whose form has been checked. The people have no region yet.
type binding struct {
	ledger.ImportRow

	payer, beneficiary person.Person
	hasQuota           bool // the row states QuotaUsed
}

// rowParser collects all problems of one row.
type rowParser struct{ problems []problem }

func (p *rowParser) reject(field, en, zh string) {
	p.problems = append(p.problems, problem{field, bilingual.Text{EN: en, ZH: zh}})
}

// parseRow checks everything that needs neither a region nor a clock.
func parseRow(in *admin.GrantRow) (binding, []problem) {
	var p rowParser
	b := binding{payer: p.parsePerson("payer", &in.Payer), beneficiary: p.parsePerson("beneficiary", &in.Beneficiary)}
	if len(p.problems) == 0 && b.payer.SameDocument(b.beneficiary) {
		p.reject("beneficiary_id_number", "the payer and the beneficiary are the same person", "共济人与使用人是同一人")
	}
	b.Status, b.Grant.Terms = grant.Status(in.Status), p.parseTerms(in)
	if !b.Status.Valid() {
		p.reject("status", "the status is unknown", "状态无效")
	}
	b.Origin = ledger.GrantOrigin{ConsentReference: in.ConsentReference, Rank: in.Order}
	p.checkReference(in.ConsentReference, b.payer, b.beneficiary)
	if in.Order < 0 || in.Order > grant.RankMax {
		p.reject("order", "the order must be a whole number from 1 to 9999", "使用顺序须为1至9999的整数")
	}
	p.parseUse(in, &b)
	for i := range in.Premiums {
		p.parsePremium(in.Premiums[:i], &in.Premiums[i], &b)
	}
	return b, p.problems
}

// anyRegion stands for the region while only the form of a person is checked.
const anyRegion = "100000"

func (p *rowParser) parsePerson(role string, in *client.Person) person.Person {
	who, err := person.Parse(cmp.Or(in.IDType, person.IDTypeResident), in.IDNumber, in.Name, anyRegion)
	if err != nil {
		p.reject(role+"_id_number", "the document type, the identity number or the name is not valid", "证件类型、证件号码或姓名不正确")
	}
	return who
}

func (p *rowParser) parseTerms(in *admin.GrantRow) grant.Terms {
	t := grant.Terms{
		Relation: policy.Relation(in.Relation), Channel: policy.Channel(in.Channel), Funding: grant.Funding(in.Funding),
		Consent:   grant.Consent{Version: grant.ImportedConsent},
		ValidFrom: p.parseDay("valid_from", in.ValidFrom), ValidUntil: p.parseDay("valid_until", in.ValidUntil),
		PerPaymentLimit: p.parseLimit("per_payment_limit", in.PerPaymentLimit),
		MonthlyLimit:    p.parseLimit("monthly_limit", in.MonthlyLimit),
		AnnualLimit:     p.parseLimit("annual_limit", in.AnnualLimit),
		Limit:           p.parseAmount("wallet_left", in.WalletLeft),
	}
	if !t.Relation.Valid() {
		p.reject("relation", "the relation is unknown", "亲属关系无效")
	}
	if !t.Channel.Valid() {
		p.reject("channel", "the channel is unknown", "办理渠道无效")
	}
	switch {
	case in.ValidFrom == "":
		p.reject("valid_from", "the first day of the binding is missing", "缺少生效日期")
	case t.ValidUntil != 0 && t.ValidUntil < t.ValidFrom:
		p.reject("valid_until", "the last day is before the first day", "终止日期早于生效日期")
	}
	switch {
	case t.Funding != grant.FundingBalance && t.Funding != grant.FundingVirtualLimit:
		p.reject("funding", "the funding is unknown", "共济方式无效")
	case t.Funding == grant.FundingBalance && t.Limit > 0:
		p.reject("wallet_left", "the binding pays directly from the account, so it cannot have a wallet remainder",
			"该绑定直接从个人账户扣款，不能有钱包余额")
	}
	return t
}

func (p *rowParser) parseDay(field, text string) date.Date {
	day, err := date.Parse(text)
	if text != "" && err != nil {
		p.reject(field, "the date must have the form 2027-01-31", "日期须写成2027-01-31")
	}
	return day
}

func (p *rowParser) parseAmount(field, text string) money.Amount {
	a, err := money.Parse(cmp.Or(text, "0.00"))
	if err != nil || a > amountMax {
		p.reject(field, "the amount must be from 0.00 to 10000000.00 yuan", "金额须在0.00至10000000.00元之间")
		return 0
	}
	return a
}

func (p *rowParser) parseLimit(field, text string) money.Amount {
	a, err := money.Parse(text)
	switch {
	case text == "":
	case err != nil:
		p.reject(field, "the limit is not a valid amount", "限额不是有效金额")
	case a == 0:
		p.reject(field, "a limit of 0 may mean no limit, or that nothing may be paid: add --zero-is-unlimited for the "+
			"first, or set the status to suspended and clear the limit for the second",
			"限额为0可能表示不限，也可能表示不得使用：如为不限，请加 --zero-is-unlimited；否则请把状态改为暂停并清空限额")
	}
	return a
}

func (p *rowParser) checkReference(s string, people ...person.Person) {
	isInside := func(who person.Person) bool {
		number := who.WithoutRenewals().Number.Clear()
		return number != "" && strings.Contains(strings.ToUpper(s), number)
	}
	switch hidden := func(r rune) bool { return !unicode.IsPrint(r) }; {
	case s == "":
		p.reject("consent_reference", "the reference to the original consent is missing", "缺少原承诺书编号")
	case utf8.RuneCountInString(s) > referenceMax || strings.ContainsFunc(s, hidden):
		p.reject("consent_reference", "the reference has more than 64 characters, or unprintable ones",
			"编号超过64个字符，或含有无法显示的字符")
	case bookentry.HoldsIdentity(s), slices.ContainsFunc(people, isInside):
		p.reject("consent_reference", "the reference contains an identity number, and is stored unencrypted: use another "+
			"number of the binding", "编号中含有身份证号，而该字段不加密保存：请改用绑定的其他编号")
	}
}

func (p *rowParser) parseUse(in *admin.GrantRow, b *binding) {
	b.UsedYear, b.UsedMonth = p.parseAmount("used_year", in.UsedYear), p.parseAmount("used_month", in.UsedMonth)
	if b.QuotaUsed, b.hasQuota = b.UsedYear, in.QuotaUsed != ""; b.hasQuota {
		b.QuotaUsed = p.parseAmount("quota_used", in.QuotaUsed)
	}
	if b.UsedMonth > b.UsedYear {
		p.reject("used_month", "the amount used in the month exceeds the amount used in the year", "本月已用金额大于本年已用金额")
	}
	if b.AsOf = p.parseDay("as_of", in.AsOf); in.AsOf == "" && b.UsedYear+b.QuotaUsed > 0 {
		p.reject("used_year", "the file does not say which year and month the used amounts belong to: add --as-of with "+
			"the last day that they include", "无法确定已用金额属于哪一年、哪一月：请加 --as-of，填写统计截止日期")
	}
}

func (p *rowParser) parsePremium(earlier []admin.GrantPremium, in *admin.GrantPremium, b *binding) {
	purpose := policy.Purpose(in.Purpose)
	isSame := func(e admin.GrantPremium) bool { return e.Purpose == in.Purpose }
	if !purpose.Premium() || slices.ContainsFunc(earlier, isSame) {
		p.reject("premiums", "the purpose is no premium, or appears twice", "保费类别无效或重复")
		return
	}
	prefix := columnPrefix(purpose)
	if in.PaidYear != 0 {
		if in.PaidYear < paidYearMin {
			p.reject(prefix+"paid_year", "the year must have four digits, such as 2026", "年度须为四位数字，如2026")
		}
		b.Origin.Paid = append(b.Origin.Paid, ledger.PaidYear{Purpose: purpose, Year: in.PaidYear})
	}
	switch {
	case !in.Mandate || b.Status.Final():
	case b.Status == grant.StatusPending:
		p.reject(prefix+"mandate", "a binding that awaits the beneficiary's consent cannot have a mandate",
			"待使用人确认的绑定不能有代缴委托")
	default:
		b.Mandates = append(b.Mandates,
			ledger.Mandate{Purpose: purpose, MaxAmount: p.parseLimit(prefix+"max_amount", in.MaxAmount)})
	}
}

// columnPrefix begins the names of a premium's columns: resident_ or ltc_.
func columnPrefix(p policy.Purpose) string { return strings.TrimSuffix(string(p), "premium") }

// keyParts returns what identifies a row in every file. The state stores a digest of it without a key, so the numbers
// are masked.
func (b *binding) keyParts() []string {
	return []string{
		foldReference(b.Origin.ConsentReference), b.payer.WithoutRenewals().Number.Mask(),
		b.beneficiary.WithoutRenewals().Number.Mask(),
	}
}

// foldReference removes what a spreadsheet program or another export may change in a reference.
func foldReference(s string) string {
	return strings.TrimLeft(strings.ToUpper(norm.NFKC.String(s)), "0")
}

// valueParts returns everything that the row imports, apart from its people.
func (b *binding) valueParts() []string {
	t := &b.Grant.Terms
	parts := []string{
		string(b.Status), strconv.Itoa(b.Origin.Rank), string(t.Relation), string(t.Channel), string(t.Funding),
		t.ValidFrom.String(), t.ValidUntil.String(),
	}
	for _, a := range []money.Amount{
		t.PerPaymentLimit, t.MonthlyLimit, t.AnnualLimit, t.Limit, b.UsedYear, b.UsedMonth, b.QuotaUsed,
	} {
		parts = append(parts, a.String())
	}
	if b.UsedYear+b.QuotaUsed > 0 {
		parts = append(parts, strconv.Itoa(b.AsOf.Year()))
	}
	if b.UsedMonth > 0 {
		parts = append(parts, strconv.Itoa(ledger.MonthOf(b.AsOf)))
	}
	for _, m := range b.Mandates {
		parts = append(parts, string(m.Purpose), m.MaxAmount.String())
	}
	for _, paid := range b.Origin.Paid {
		parts = append(parts, string(paid.Purpose), strconv.Itoa(paid.Year))
	}
	return parts
}

// totals returns the row's part of the control totals.
func (b *binding) totals() ledger.ImportTotals {
	t := ledger.ImportTotals{Rows: 1, UsedYear: b.UsedYear, UsedMonth: b.UsedMonth, QuotaUsed: b.QuotaUsed}
	if b.UsedYear+b.QuotaUsed > 0 {
		t.AsOf = b.AsOf
	}
	if !b.Status.Final() {
		t.Open, t.Mandates, t.WalletLeft = 1, len(b.Mandates), b.Grant.Terms.Limit
	}
	return t
}

// SumRows returns the control totals of rows.
func SumRows(rows []admin.GrantRow) ledger.ImportTotals {
	var sum ledger.ImportTotals
	for i := range rows {
		b, _ := parseRow(&rows[i]) // an invalid row is rejected later, and counts as far as it could be read
		sum.Add(b.totals())
	}
	return sum
}
