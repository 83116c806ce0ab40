package grantimport

// This file reads a file of grants.

import (
	"cmp"
	"hash/maphash"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"gongji/gateway/client"
	"gongji/gateway/client/admin"
	"gongji/gateway/internal/domain/grant"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// RowsMax is how many rows a file may have.
const RowsMax = ledger.ImportPartsMax * ledger.ImportRowsMax

// File is an old system's list of bindings, with what the operator says about all its rows.
type File struct {
	spreadsheet.Choice

	Path            string
	AsOf            string // of the rows that have no such day
	Funding         string // likewise
	ZeroIsUnlimited bool
	Correct         bool // the rows name the columns that the file does not have
}

// digest identifies people or rows within one run of the program.
type digest [2]uint64

// fileReader has what is remembered from row to row.
type fileReader struct {
	File

	seeds [2]maphash.Seed
	rowOf map[digest]int // by a row's key, and by the two people of a binding that has not ended
	list  *List

	doubts doubts
}

// Read reads the whole file, and adds the problems of its rows to refusals. It returns the errors of spreadsheet.Each.
func (f File) Read(refusals *spreadsheet.Refusals) (*List, spreadsheet.About, error) {
	fr := &fileReader{File: f, seeds: [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}, rowOf: map[digest]int{}}
	fr.list = &List{paid: map[paidKey]int{}}
	options := spreadsheet.Options{Columns: listColumns(f.Funding), Choice: f.Choice, PeopleMax: RowsMax, AsOf: f.AsOf}
	about, err := spreadsheet.Each(f.Path, options, refusals,
		func(row spreadsheet.Row) error {
			if fr.list.Totals.Rows == RowsMax {
				return bilingual.Errorf("%w: it has more than 1,000,000 rows: split it", "超过100万行：请拆分", spreadsheet.ErrFile)
			}
			return fr.addRow(&rowReader{spreadsheet.RowReader{Row: row, Refusals: refusals}, &fr.File})
		})
	fr.doubts.ask(&f, refusals)
	if err == nil && refusals.All == 0 {
		err = fr.list.finish()
	}
	return fr.list, about, err
}

func (f *fileReader) hash(parts ...string) digest {
	text := strings.Join(parts, "\x00")
	return digest{maphash.String(f.seeds[0], text), maphash.String(f.seeds[1], text)}
}

func (f *fileReader) addRow(r *rowReader) error {
	row := r.readRow()
	if r.Refused {
		return nil
	}
	if f.Correct {
		row.Absent = listAbsent(&r.Row)
	}
	b, problems := parseRow(&row)
	for _, p := range problems {
		r.RefuseCell(p.field, p.reason)
	}
	if r.Refused {
		return nil
	}
	payer := person.DocumentKey(row.Payer.IDType, row.Payer.IDNumber)
	beneficiary := person.DocumentKey(row.Beneficiary.IDType, row.Beneficiary.IDNumber)
	if !b.IsOver(f.Today) {
		f.checkUnique(r, f.hash(payer, beneficiary), "beneficiary_id_number",
			"row %d already binds these two people: keep one row, or set the status of the older one to ended",
			"第%d行已绑定这两人：请只保留一行，或把较早一行的状态改为已终止")
	}
	f.checkUnique(r, f.hash(b.keyParts()...), "consent_reference",
		"row %d has the same reference, and people with the same masked numbers: give each binding its own reference",
		"第%d行的编号相同，且双方脱敏后的证件号码也相同：请为每个绑定填写各自的编号")
	if r.Refused {
		return nil
	}
	f.doubts.note(&r.Row, &b, &f.File)
	return f.list.add(r.Number, &row, &b, f.hash(beneficiary))
}

func (f *fileReader) checkUnique(r *rowReader, key digest, column, en, zh string) {
	switch first := f.rowOf[key]; {
	case first == 0:
		f.rowOf[key] = r.Number
	case !r.Refused:
		r.RefuseCell(column, bilingual.Format(en, zh, first))
	}
}

// rowReader converts the cells of one row.
type rowReader struct {
	spreadsheet.RowReader

	file *File
}

func (r *rowReader) readRow() admin.GrantRow {
	row := admin.GrantRow{
		GrantID: r.Cell("grant_id").Text, Payer: r.readPerson("payer"), Beneficiary: r.readPerson("beneficiary"),
		Relation: r.readCode("relation"), Channel: r.readCode("channel"), Status: r.readCode("status"),
		Order: r.readNumber("order"), ValidFrom: r.readDay("valid_from"), ValidUntil: r.readLastDay(),
		PerPaymentLimit: r.readLimit("per_payment_limit"), MonthlyLimit: r.readLimit("monthly_limit"),
		AnnualLimit: r.readLimit("annual_limit"), WalletLeft: r.readAmount("wallet_left"),
		AsOf: cmp.Or(r.readDay("as_of"), r.file.AsOf), UsedYear: r.readAmount("used_year"),
		UsedMonth: r.readAmount("used_month"), QuotaUsed: r.readAmount("quota_used"),
	}
	if c := r.Cell("consent_reference"); !c.Omitted() {
		row.ConsentReference = c.Text
	}
	if r.file.AsOf != "" && row.AsOf != r.file.AsOf {
		r.RefuseCell("as_of",
			bilingual.Format("the day differs from --as-of: omit that flag", "该日期与 --as-of 不同：请去掉该选项"))
	}
	row.Beneficiary.Region, row.Funding = r.readRegion(), r.readFunding(&row)
	for _, purpose := range policy.PremiumPurposes() {
		prefix := columnPrefix(purpose)
		p := admin.GrantPremium{
			Purpose: string(purpose), Mandate: r.readCode(prefix+"mandate") == yes,
			PaidYear: r.readNumber(prefix + "paid_year"),
		}
		if p.Mandate {
			p.MaxAmount = r.readLimit(prefix + "max_amount")
		}
		if p.Mandate || p.PaidYear != 0 {
			row.Premiums = append(row.Premiums, p)
		}
	}
	return row
}

func (r *rowReader) readPerson(role string) client.Person {
	idType, number, err := r.DocumentIn(role+"_id_type", role+"_id_number")
	r.Keep(err)
	name, err := r.Cell(role + "_name").PersonName()
	r.Keep(err)
	return client.Person{IDType: idType, IDNumber: number.Clear(), Name: name.Clear()}
}

var regionCode = regexp.MustCompile(`\b[1-9][0-9]{5}\b`)

// readRegion returns the code that a cell contains, or else its text, which the region looks up in the directory.
func (r *rowReader) readRegion() string {
	const textMax = 96 // bytes
	c := r.Cell("beneficiary_region")
	if c.Omitted() {
		return ""
	}
	if len(c.Text) > textMax {
		r.RefuseCell("beneficiary_region", bilingual.Format("this is not the code or name of a region", "不是统筹区的代码或名称"))
	}
	return cmp.Or(regionCode.FindString(c.Text), c.Text)
}

func (r *rowReader) readCode(column string) string {
	value, err := r.Code(column)
	r.Keep(err)
	return value
}

// readFunding takes a row without a funding for a wallet if it has a remainder. The flag decides for the others.
func (r *rowReader) readFunding(row *admin.GrantRow) string {
	isOver := grant.Status(row.Status).Final() || row.ValidUntil != "" && row.ValidUntil < r.file.Today.String()
	switch {
	case !r.Cell("funding").Empty():
		return r.readCode("funding")
	case row.WalletLeft != "" && row.WalletLeft != "0.00":
		return string(grant.FundingVirtualLimit)
	case row.WalletLeft != "" && r.file.Funding == "" && !isOver:
		r.RefuseCell("wallet_left", bilingual.Format(
			"a dash or 0 may mean an empty wallet, or a binding that pays directly from the account: add the column "+
				"funding, or --funding virtual_limit for the first and --funding balance for the second",
			"横线或0可能表示钱包已用完，也可能表示直接从个人账户扣款：请增加“共济方式”列，或分别用 --funding virtual_limit、--funding balance 指明"))
	}
	return cmp.Or(r.file.Funding, string(grant.FundingBalance))
}

// readAmount reads a dash as 0, which is how the accounting format shows it. The checks of an ambiguous 0 then apply.
func (r *rowReader) readAmount(column string) string {
	c := r.Cell(column)
	switch isDash := strings.Trim(c.Text, "-—–－") == ""; {
	case c.Empty():
		return ""
	case isDash && column == "quota_used" && !r.Cell("used_year").Omitted():
		r.RefuseCell(column, bilingual.Format(
			"a dash may mean 0, or the same amount as used_year: write 0.00, or leave the cell empty",
			"横线可能表示0，也可能表示与本年已用金额相同：请填0.00或留空"))
		return ""
	case isDash, c.Omitted() && column == "wallet_left":
		return "0.00"
	case c.Omitted():
		return ""
	}
	a, err := c.Amount()
	r.Keep(err)
	return a.String()
}

func (r *rowReader) readLimit(column string) string {
	if r.Cell(column).Text == "不限" {
		return ""
	}
	if limit := r.readAmount(column); limit != "0.00" || !r.file.ZeroIsUnlimited {
		return limit
	}
	return ""
}

func (r *rowReader) readDay(column string) string {
	c := r.Cell(column)
	if c.Omitted() {
		return ""
	}
	day, err := c.Date()
	r.Keep(err)
	return day.String()
}

// readLastDay returns "" for a binding without an end, which databases write as a day in the year 9999.
func (r *rowReader) readLastDay() string {
	if slices.Contains([]string{"长期", "长期有效", "永久"}, r.Cell("valid_until").Text) {
		return ""
	}
	if day := r.readDay("valid_until"); !strings.HasPrefix(day, "9999") {
		return day
	}
	return ""
}

var wholeNumber = regexp.MustCompile(`^([0-9]{1,4})(?:\.0+|年|年度)?$`)

// readNumber reads a position or a year. It returns 0 for an empty cell.
func (r *rowReader) readNumber(column string) int {
	c := r.Cell(column)
	if c.Omitted() {
		return 0
	}
	var n int
	if m := wholeNumber.FindStringSubmatch(c.Text); m != nil {
		n, _ = strconv.Atoi(m[1]) // the pattern admits only digits
	}
	if n == 0 {
		r.RefuseCell(column, bilingual.Format(
			"this is not a whole number from 1 to 9999: correct it, or leave the cell empty", "不是1至9999的整数：请更正或留空"))
	}
	return n
}
