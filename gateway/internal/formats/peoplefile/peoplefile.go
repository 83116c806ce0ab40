// Package peoplefile reads a regional agency's list of insured people with package spreadsheet. The list contains
// names, identity numbers, schemes, insurance statuses and balances.
package peoplefile

import (
	"crypto/sha256"
	"fmt"

	"gongji/gateway/config"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// columns are those of the list, with the headings that offices give them.
func (f File) columns() []spreadsheet.Column {
	return []spreadsheet.Column{
		{Name: "name", Headings: []string{"姓名", "人员姓名", "参保人姓名", "参保人员姓名", "psn_name", "full name"}},
		spreadsheet.IDTypeColumn(),
		{Name: "id_number", Kind: spreadsheet.Identifier, Headings: []string{
			"证件号码", "身份证号", "身份证号码", "公民身份号码", "社会保障号码", "证件号", "身份证", "certno", "identity number", "id no",
		}, Also: []string{"人员证件号码", "身份证件号码"}},
		{Name: "scheme", Codes: Schemes(), Default: f.Scheme, Headings: []string{
			"险种", "险种类型", "参保险种", "医保类型", "参保类型", "insutype", "insurance",
		}},
		{Name: "status", Codes: Statuses(), Default: f.Status, Headings: []string{
			"参保状态", "人员参保状态", "参保状况", "psn_insu_stas", "insured status",
		}, Also: []string{"状态"}},
		{Name: "balance", Kind: spreadsheet.Amounts, Headings: []string{
			"账户余额", "个人账户余额", "个账余额", "当前余额", "余额", "balc", "account balance",
		}, Also: []string{"个人账户当前余额", "医保账户余额", "医保个人账户余额"}, Rivals: []string{"余额", "balance"}},
		{Name: "year_opening", Kind: spreadsheet.Amounts, Optional: true, Headings: []string{
			"年初余额", "本年期初余额", "期初余额", "上年结转", "上年结余", "历年结余", "opening balance",
		}, Also: []string{"个人账户年初余额", "年初账户余额", "年初个人账户余额", "上年结转余额"}},
	}
}

// Schemes are the words for a scheme, the usual one first.
func Schemes() []spreadsheet.Code {
	return []spreadsheet.Code{
		{Value: "310", Words: []string{
			"职工基本医疗保险", "职工医保", "职工", "城镇职工基本医疗保险", "城镇职工", "职工基本医保", "职工医疗保险", "employee",
		}},
		{Value: "390", Words: []string{
			"城乡居民基本医疗保险", "居民医保", "居民", "城乡居民", "城乡居民医保", "城乡居民基本医保", "居民基本医疗保险", "resident",
		}},
	}
}

// Statuses are the words for an insured status, the usual one first.
func Statuses() []spreadsheet.Code {
	return []spreadsheet.Code{
		{Value: "1", Words: []string{"正常参保", "正常", "参保", "在保", "参保缴费", "正常缴费", "normal", "active"}},
		{Value: "2", Reverses: true, Words: []string{"暂停参保", "暂停", "中断", "停保", "暂停缴费", "suspended", "paused"}},
		{Value: "4", Reverses: true, Words: []string{"终止参保", "终止", "退保", "已终止", "terminated", "ended"}},
	}
}

// File is one list.
type File struct {
	spreadsheet.Choice

	Path   string
	Scheme string // of all persons, where the file has no such column
	Status string // likewise
}

// Summary is what a list holds.
type Summary struct {
	About   spreadsheet.About
	People  int
	Schemes map[string]int
	Status  map[string]int
	Balance money.Amount     // of all together
	NoYear  spreadsheet.Rows // with money, but without a balance at the start of the year
}

// Each reads the list and visits each person whose row is good; what is wrong goes into refusals. Errors: those of
// spreadsheet.Each.
func (f File) Each(refusals *spreadsheet.Refusals, visit func(row int, p config.Person) error) (Summary, error) {
	s := Summary{Schemes: map[string]int{}, Status: map[string]int{}}
	seen := map[[16]byte]int32{} // digest of an identity number → its row
	var err error
	options := spreadsheet.Options{Columns: f.columns(), Choice: f.Choice, PeopleMax: config.PeopleMax}
	s.About, err = spreadsheet.Each(f.Path, options, refusals,
		func(row spreadsheet.Row) error {
			r := reader{spreadsheet.RowReader{Row: row, Refusals: refusals}}
			p := r.readPerson()
			if p.IDNumber != "" {
				digest := sha256.Sum256([]byte(person.DocumentKey(p.IDType, p.IDNumber)))
				key := [16]byte(digest[:16])
				if first := seen[key]; first > 0 {
					r.RefuseCell("id_number", bilingual.Format("row %d already has this number", "与第%d行的证件号码重复", first))
				} else {
					seen[key] = int32(row.Number) //nolint:gosec // at most spreadsheet.RowsMax
				}
			}
			if r.Refused {
				return nil
			}
			if s.People++; s.People > config.PeopleMax {
				return bilingual.Errorf("%w: it lists more than %d people: split it", "超过%[2]d人：请拆分", spreadsheet.ErrFile,
					config.PeopleMax)
			}
			if wrong := s.addPerson(row.Number, &p); wrong != nil {
				return wrong
			}
			return visit(row.Number, p)
		})
	return s, err
}

func (s *Summary) addPerson(row int, p *config.Person) error {
	s.Schemes[p.Scheme]++
	s.Status[p.Status]++
	balance, err := money.Parse(p.Balance)
	if err != nil {
		return fmt.Errorf("peoplefile: %w", err)
	}
	if balance > 0 && p.YearOpening == "" {
		s.NoYear.Add(row)
	}
	s.Balance, err = s.Balance.Add(balance)
	if err != nil {
		return bilingual.Errorf("%w: the sum of the balances is too large", "余额合计过大", spreadsheet.ErrFile)
	}
	return nil
}

// reader reads one row.
type reader struct{ spreadsheet.RowReader }

func (r *reader) readPerson() config.Person {
	idType, number, err := r.Document()
	r.Keep(err)
	name, err := r.Cell("name").PersonName()
	r.Keep(err)
	p := config.Person{IDType: idType, IDNumber: number.Clear(), Name: name.Clear()}
	p.Scheme, err = r.Code("scheme")
	r.Keep(err)
	p.Status, err = r.Code("status")
	r.Keep(err)
	r.readBalances(&p)
	return p
}

// readBalances reads both amounts. Who is insured as a resident has no account.
func (r *reader) readBalances(p *config.Person) {
	balance, opening := r.Cell("balance"), r.Cell("year_opening")
	if p.Scheme == "390" {
		for _, c := range []spreadsheet.Cell{balance, opening} {
			if a, err := c.Amount(); !c.Omitted() && (err != nil || a != 0) {
				r.Keep(c.Refuse(bilingual.Format(
					"the row has a balance, but the resident scheme has no personal account", "居民医保没有个人账户，此处却有余额"),
					bilingual.Format("check the scheme, or leave the balance empty", "请核对险种，或留空")))
			}
		}
		p.Balance, p.YearOpening = "0.00", "0.00"
		return
	}
	a, err := balance.Amount()
	r.Keep(err)
	p.Balance = a.String()
	if opening.Omitted() {
		return
	}
	a, err = opening.Amount()
	r.Keep(err)
	p.YearOpening = a.String()
}
