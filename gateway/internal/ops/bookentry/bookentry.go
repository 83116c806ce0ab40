// Package bookentry parses and validates the entries that a regional agency posts to the embedded account store,
// through the admin API or a daily file. Entries are validated before anything is written to the Raft log. The package
// also defines their results, and explains rejections in English and Chinese.
package bookentry

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"gongji/adapters"
	"gongji/gateway/internal/domain/money"
	"gongji/gateway/internal/domain/person"
	"gongji/gateway/internal/fsm/ledger"
	"gongji/internal/bilingual"
)

// Bounds of one entry and of one call.
const (
	ReasonMax = 200 // characters of a reason
	CallMax   = ledger.EntriesMax
)

// Entry is one entry. The person is named by identity number and name, or by the region's own account number.
type Entry struct {
	Number   string `json:"number"` // the office's own
	Kind     string `json:"kind"`   // see Kinds
	IDType   string `json:"id_type,omitempty"`
	IDNumber string `json:"id_number,omitempty"`
	Name     string `json:"name,omitempty"`
	Account  string `json:"account,omitempty"`
	Amount   string `json:"amount,omitempty"` // as 412.30
	Corrects string `json:"corrects,omitempty"`
	Reason   string `json:"reason,omitempty"`
	NewName  string `json:"new_name,omitempty"`
}

// Calls is the body of a call of the operators' API.
type Calls struct {
	Entries []Entry `json:"entries"`
}

// KindWords is a kind of entry with the words that offices use.
type KindWords struct {
	Kind  ledger.EntryKind
	Words []string // Chinese first
}

// Kinds are all kinds of entries.
func Kinds() []KindWords {
	return []KindWords{
		{ledger.EntryCredit, []string{"划入", "个账划入", "个人账户划入", "账户划入", "缴费划入", "入账", "contribution"}},
		{ledger.EntrySpend, []string{"本人支出", "个账支出", "个人账户支出", "账户支出", "支出", "消费", "spending"}},
		{ledger.EntryCorrectUp, []string{"更正增加", "调增", "补记", "correction up"}},
		{ledger.EntryCorrectDown, []string{"更正减少", "调减", "冲减", "冲正", "correction down"}},
		{ledger.EntryClose, []string{"销户", "清退", "账户注销", "closing"}},
		{ledger.EntryRename, []string{"更名", "姓名变更", "改名", "new name"}},
	}
}

// Problem is what is wrong with one field of an entry. It never quotes the field.
type Problem struct {
	Field  string         `json:"field"`
	Reason bilingual.Text `json:"reason"`
}

// ValidEntry is an entry whose form is good.
type ValidEntry struct {
	Entry ledger.Entry   // without its persons
	Who   *person.Person // nil: named by Account
	Named *person.Person // with the new name
}

// Check reads an entry of a region. All problems are told at once.
func (e *Entry) Check(region string) (ValidEntry, []Problem) {
	out := ValidEntry{Entry: ledger.Entry{
		Number: e.Number, Kind: ledger.EntryKind(e.Kind), Corrects: e.Corrects, Reason: e.Reason,
	}}
	c := checker{e: e, kind: out.Entry.Kind}
	c.checkWords()
	out.Entry.Amount = c.checkAmount()
	c.checkCorrects()
	out.Who, out.Named = c.checkPersons(region)
	return out, c.problems
}

type checker struct {
	e        *Entry
	kind     ledger.EntryKind
	problems []Problem
}

func (c *checker) addProblem(field, en, zh string) {
	c.problems = append(c.problems, Problem{field, bilingual.Text{EN: en, ZH: zh}})
}

func (c *checker) checkWords() {
	switch {
	case c.e.Number == "" || len(c.e.Number) > adapters.RefMax || !isPrintable(c.e.Number, false):
		c.addProblem("number", "the entry number must be 1 to 64 bytes long, without spaces", "业务流水号须为1至64字节，且不含空白")
	case c.e.Number == adapters.RefOpening:
		c.addProblem("number", "this word is reserved for the opening balance and cannot be an entry number",
			"该词专指期初余额，不能作流水号")
	case HoldsIdentity(c.e.Number):
		c.addProblem("number", "the entry number contains an identity number: use a sequence number instead",
			"流水号中含有身份证号：请改用顺序号")
	}
	if !slices.ContainsFunc(Kinds(), func(k KindWords) bool { return k.Kind == c.kind }) {
		c.addProblem("kind", "the kind must be credit, spend, correct_up, correct_down, close or rename",
			"可填：credit 划入、spend 本人支出、correct_up 更正增加、correct_down 更正减少、close 销户、rename 更名")
	}
	switch {
	case utf8.RuneCountInString(c.e.Reason) > ReasonMax || !isPrintable(c.e.Reason, true):
		c.addProblem("reason", "the reason must be a single line of at most 200 characters", "事由最多200字，且不能换行")
	case HoldsIdentity(c.e.Reason):
		c.addProblem("reason", "the reason contains an identity number: remove it", "事由中含有身份证号：请删去")
	case c.e.Reason == "" && adapters.Kind(c.kind).Correction():
		c.addProblem("reason", "a correction requires a reason", "更正须写明事由")
	}
}

func (c *checker) checkAmount() money.Amount {
	moves := c.kind != ledger.EntryClose && c.kind != ledger.EntryRename
	if !moves {
		if c.e.Amount != "" && c.e.Amount != "0.00" {
			c.addProblem("amount", "leave the amount empty: close pays out the remaining balance, and rename moves no money",
				"请留空：销户时退还全部余额，更名不涉及金额")
		}
		return 0
	}
	a, err := money.Parse(c.e.Amount)
	if err != nil || a == 0 {
		c.addProblem("amount", "the amount must be above zero, in yuan with two decimal places, for example 412.30",
			"金额须大于零，两位小数，例如412.30")
	}
	return a
}

func (c *checker) checkCorrects() {
	corrects := adapters.Kind(c.kind).Correction()
	switch {
	case !corrects && c.e.Corrects != "":
		c.addProblem("corrects", "only a correction can refer to another entry", "只有更正才填写被更正的流水号")
	case corrects && c.e.Corrects == "":
		c.addProblem("corrects", "specify the number of the entry to correct, or opening for the opening balance",
			"请填写被更正的业务流水号；更正期初余额填opening")
	case len(c.e.Corrects) > adapters.RefMax || !isPrintable(c.e.Corrects, false):
		c.addProblem("corrects", "this is not a valid entry number", "这不是业务流水号")
	}
}

func (c *checker) checkPersons(region string) (*person.Person, *person.Person) {
	if c.kind != ledger.EntryRename && c.e.NewName != "" {
		c.addProblem("new_name", "only a rename entry can have a new name", "只有更名才填写新姓名")
	}
	if c.e.Account != "" {
		if c.e.IDNumber != "" || c.e.Name != "" || c.kind == ledger.EntryRename || len(c.e.Account) > adapters.RefMax {
			c.addProblem("account", "identify the person either by account or by identity number and name, but not both",
				"账户编号与证件信息只能填其一")
		}
		return nil, nil
	}
	idType := cmp.Or(c.e.IDType, person.IDTypeResident)
	who, err := person.Parse(idType, c.e.IDNumber, c.e.Name, region)
	if err != nil {
		c.addPersonProblem(err, "")
		return nil, nil
	}
	if c.kind != ledger.EntryRename {
		return &who, nil
	}
	named, err := person.Parse(idType, c.e.IDNumber, c.e.NewName, region)
	switch {
	case err != nil:
		c.addPersonProblem(err, "new_")
	case named.Name.Equal(who.Name):
		c.addProblem("new_name", "the new name is the same as the old name", "新旧姓名相同")
	}
	return &who, &named
}

func (c *checker) addPersonProblem(err error, prefix string) {
	fields := map[string]bilingual.Text{
		"id_type":   {EN: "this type of identity document is not supported", ZH: "暂不支持该证件类型"},
		"id_number": {EN: "the identity number is not valid", ZH: "证件号码不正确"},
		"name":      {EN: "the name is not valid", ZH: "姓名不正确"},
	}
	for field, words := range fields {
		if strings.HasPrefix(err.Error(), field+":") {
			c.problems = append(c.problems, Problem{prefix + field, words})
			return
		}
	}
	c.addProblem("id_number", "the person's details are not valid", "人员信息无法识别")
}

// isPrintable reports whether a text can be shown in one line; blanks only where they are allowed.
func isPrintable(s string, blanks bool) bool {
	hidden := func(r rune) bool { return !unicode.IsPrint(r) || !blanks && unicode.IsSpace(r) }
	return utf8.ValidString(s) && !strings.ContainsFunc(s, hidden)
}

var longNumber = regexp.MustCompile(`[0-9]{17}[0-9Xx]`)

// HoldsIdentity reports whether a free text holds an identity number, which may stand in no log.
func HoldsIdentity(s string) bool {
	for _, found := range longNumber.FindAllString(s, -1) {
		if _, err := person.ParseNumber(strings.ToUpper(found)); err == nil {
			return true
		}
	}
	return false
}
