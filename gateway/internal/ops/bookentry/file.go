package bookentry

// This file reads the daily file of entries.

import (
	"crypto/sha256"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// anyRegion stands for the region when only the form of a person is checked: a file is checked without a node.
const anyRegion = "100000"

// fileColumns are those of the daily file, with the headings that offices give them.
func fileColumns(kind string) []spreadsheet.Column {
	return []spreadsheet.Column{
		{Name: "number", Kind: spreadsheet.Identifier, Headings: []string{
			"业务流水号", "流水号", "业务编号", "业务单号", "凭证号", "entry number",
		}, Also: []string{"交易流水号"}},
		{Name: "kind", Headings: []string{"业务类型", "类型", "交易类型", "entry kind"}, Codes: kindCodes(), Default: kind},
		spreadsheet.IDTypeColumn(),
		{Name: "id_number", Kind: spreadsheet.Identifier, Headings: []string{
			"证件号码", "身份证号", "身份证号码", "公民身份号码", "社会保障号码", "identity number",
		}, Also: []string{"人员证件号码", "身份证件号码", "证件号", "身份证"}},
		{Name: "name", Headings: []string{"姓名", "参保人姓名", "人员姓名"}},
		{
			Name: "amount", Kind: spreadsheet.Amounts, Optional: true, Headings: []string{"金额", "发生金额", "划入金额", "交易金额"},
			Rivals: []string{"金额", "发生额", "划入额", "总额", "净额", "合计", "实划", "实发", "实付", "实际划入", "扣回", "amount"},
		},
		{Name: "corrects", Kind: spreadsheet.Identifier, Optional: true, Headings: []string{
			"被更正流水号", "原流水号", "原业务流水号", "corrected entry",
		}},
		{
			Name: "reason", Kind: spreadsheet.Remarks, Optional: true, Headings: []string{"事由", "原因"},
			Also: []string{"备注", "说明", "remark"},
		},
		{
			Name: "period", Kind: spreadsheet.Remarks, Optional: true, Headings: []string{"所属期", "费款所属期", "所属月份", "会计期间"},
			Also: []string{"期间", "月份", "年月", "记账日期", "凭证日期"},
		},
		{Name: "new_name", Headings: []string{"新姓名", "变更后姓名"}, Optional: true},
	}
}

// File is one daily file.
type File struct {
	spreadsheet.Choice

	Path string
	Kind string // of all rows, where the file has no such column
}

// Summary is what a file holds.
type Summary struct {
	About spreadsheet.About
	Rows  int
	Kinds map[ledger.EntryKind]Sum
}

// Sum is how many entries there are, and what they move together.
type Sum struct {
	Entries int
	Amount  money.Amount
}

// Each reads the file and visits each row that is good; what is wrong goes into refusals, so that all is told at once.
// Errors: those of spreadsheet.Each.
func (f File) Each(refusals *spreadsheet.Refusals, visit func(row int, e Entry) error) (Summary, error) {
	s := Summary{Kinds: make(map[ledger.EntryKind]Sum)}
	seen := map[[16]byte]int{} // digest of a number → its row
	var err error
	s.About, err = spreadsheet.Each(f.Path, spreadsheet.Options{Columns: fileColumns(f.Kind), Choice: f.Choice}, refusals,
		func(row spreadsheet.Row) error {
			r := &spreadsheet.RowReader{Row: row, Refusals: refusals}
			e, amount := readEntry(r)
			digest := sha256.Sum256([]byte(norm.NFKC.String(e.Number)))
			if first := seen[[16]byte(digest[:16])]; first > 0 && e.Number != "" {
				r.RefuseCell("number", bilingual.Format("row %d already has this entry number", "与第%d行的流水号重复", first))
			}
			seen[[16]byte(digest[:16])] = row.Number
			if r.Refused {
				return nil
			}
			sum := s.Kinds[ledger.EntryKind(e.Kind)]
			s.Rows++
			s.Kinds[ledger.EntryKind(e.Kind)] = Sum{sum.Entries + 1, sum.Amount + amount}
			return visit(row.Number, e)
		})
	return s, err
}

// fullWidth characters are rejected and not converted, because the book may have an entry under the number as it is.
var fullWidth = regexp.MustCompile(`[０-９Ａ-Ｚａ-ｚ－＿／．]`)

// readEntry makes the entry of a row as the operators' API takes it. What the cells themselves refuse is told once.
func readEntry(r *spreadsheet.RowReader) (Entry, money.Amount) {
	text := func(column string) string { return r.Cell(column).Text }
	e := Entry{Number: text("number"), Corrects: text("corrects"), Reason: text("reason"), NewName: text("new_name")}
	if fullWidth.MatchString(e.Number) {
		r.Keep(r.Cell("number").Refuse(bilingual.Format(
			"the number contains full-width characters, so it differs from the same number in half-width characters",
			"流水号含有全角字符，与半角的同一号码会被当作两笔"),
			bilingual.Format(
				"delete the row if it was already posted with this number, or otherwise retype the number",
				"如本行已按此号码入账，请删除本行；否则请改用半角字符")))
	}
	kind, err := r.Code("kind")
	r.Keep(err)
	idType, number, err := r.Document()
	r.Keep(err)
	readName := r.Cell("name").PersonName
	if kind == string(ledger.EntryRename) {
		readName = r.Cell("name").StoredName
	}
	name, err := readName()
	r.Keep(err)
	if e.NewName != "" {
		_, err = r.Cell("new_name").PersonName()
		r.Keep(err)
	}
	e.Kind, e.IDType, e.IDNumber, e.Name = kind, idType, number.Clear(), name.Clear()
	var amount money.Amount
	if c := r.Cell("amount"); !c.Omitted() {
		amount, err = c.Amount()
		r.Keep(err)
		e.Amount = amount.String()
	}
	if r.Refused {
		return e, 0
	}
	_, problems := e.Check(anyRegion)
	for _, p := range problems {
		r.RefuseCell(p.Field, p.Reason)
	}
	// The period is stored with the reason. It is left out only if a reason of nearly the maximum length leaves no room.
	if both := ledger.JoinReason(e.Reason, readPeriod(text("period"))); utf8.RuneCountInString(both) <= ReasonMax {
		e.Reason = both
	}
	return e, amount
}

var yearAndMonth = regexp.MustCompile(`^(?:(20[0-9]{2})[-/.年]?)?(1[0-2]|0?[1-9])(?:$|[-/.月至~]|[0-3][0-9]$)`)

// readPeriod returns the month with which a text begins as 202612, or as 12 if it has no year. It returns other short
// texts as they are, and "" for the rest.
func readPeriod(text string) string {
	const runesMax = 12
	text = norm.NFKC.String(text)
	if m := yearAndMonth.FindStringSubmatch(text); m != nil {
		return m[1] + strings.Repeat("0", 2-len(m[2])) + m[2]
	}
	if utf8.RuneCountInString(text) > runesMax || !isPrintable(text, true) {
		return ""
	}
	return text
}

func kindCodes() []spreadsheet.Code {
	signs := map[ledger.EntryKind]int{
		ledger.EntryCredit: 1, ledger.EntrySpend: -1, ledger.EntryCorrectUp: 1, ledger.EntryCorrectDown: -1,
		ledger.EntryClose: 0, ledger.EntryRename: 0,
	}
	var codes []spreadsheet.Code
	for _, k := range Kinds() {
		codes = append(codes, spreadsheet.Code{
			Value: string(k.Kind), Words: k.Words, Sign: signs[k.Kind],
			Reverses: k.Kind != ledger.EntryCredit && k.Kind != ledger.EntrySpend,
		})
	}
	return codes
}
