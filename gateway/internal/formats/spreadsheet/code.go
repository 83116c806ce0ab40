package spreadsheet

// This file reads the values of a dictionary, such as the insured status or the kind of an entry.

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"gongji/internal/bilingual"
)

// Code is one value of a dictionary and the words that stand for it.
type Code struct {
	Value    string
	Words    []string // the usual one first
	Sign     int      // 1 if such a row adds money to the account, -1 if it takes money out
	Reverses bool     // such a row undoes or ends something, so its remarks may speak of that
}

// dictionary finds a code by any of its normalized spellings.
type dictionary map[string]*Code

// newDictionary accepts the code (also 1 for 01), a word for it, or both together (310 职工基本医疗保险).
func newDictionary(codes []Code) dictionary {
	d := dictionary{}
	for i := range codes {
		c := &codes[i]
		value := normalize(c.Value)
		short := strings.TrimLeft(value, "0")
		d[value], d[short] = c, c
		for _, w := range c.Words {
			w = normalize(w)
			d[w], d[value+w], d[w+value], d[short+w] = c, c, c, c
		}
	}
	return d
}

var (
	signedOrFraction = regexp.MustCompile(`^[-−]|[0-9][.,][0-9]`)
	// harmlessDetail is text in brackets that only says more about a value.
	harmlessDetail = regexp.MustCompile(`^(在职|退休|灵活就业|成年人?|未成年人?|学生|儿童|二代|第二代|单位|个人|本人|缴费|` +
		`月度|按月|利息|门诊|住院|药店|购药|共济|家庭共济|正常|成功|[0-9]+年|[0-9]+月)+$`)
)

// find returns the code of a text, or nil. Text in brackets must repeat the code or be known to be harmless.
func (d dictionary) find(text string) *Code {
	if c := d[text]; c != nil {
		return c
	}
	text = strings.TrimSuffix(strings.TrimSuffix(fold(text), ".00"), ".0")
	if signedOrFraction.MatchString(text) {
		return nil
	}
	if c := d[normalize(text)]; c != nil {
		return c
	}
	base, brackets := splitBrackets(text)
	c := d[base]
	for _, b := range brackets {
		if b = normalize(b); d[b] != c && (d[b] != nil || !harmlessDetail.MatchString(b)) {
			return nil
		}
	}
	return c
}

var legendSeparator = regexp.MustCompile(`[,;、/|或\s]+`)

// isLegend reports whether a text only lists values of the dictionary, as in "1正常, 2暂停".
func (d dictionary) isLegend(text string) bool {
	unknown := func(part string) bool { return part != "" && d[normalize(part)] == nil }
	return len(d) > 0 && !slices.ContainsFunc(legendSeparator.Split(text, -1), unknown)
}

// code returns the row's value in a column of codes, or nil. It also reports whether that is the default.
func (r Row) code(u *usedColumn) (*Code, bool) {
	if c := r.Cell(u.Name); !c.Empty() {
		return c.column.findCode(c.Text), false
	}
	return u.defaultCode(), true
}

// findCode returns the code that the mapping or the dictionary has for a word, or nil. 解绑 counts as 已解绑. The
// dictionary itself lacks such short forms, because it is also used to search remarks, where 绑定 may be part of 解除绑定.
func (c *column) findCode(word string) *Code {
	if len(c.values) > 0 {
		if decided := c.values[fold(word)]; decided != "" {
			return c.use.codes[normalize(decided)]
		}
	}
	return cmp.Or(c.use.codes.find(word), c.use.codes["已"+word])
}

// sign returns the direction in which the row moves money, or 0.
func (r Row) sign() int {
	for _, u := range r.layout.coded {
		if c, _ := r.code(u); c != nil && c.Sign != 0 {
			return c.Sign
		}
	}
	return 0
}

// Code reads a column that has Codes. An empty cell has the column's default. Errors: a *RowError that lists the
// accepted values.
func (r Row) Code(name string) (string, error) { return r.CodeOf(name, r.Cell(name).Text) }

// CodeOf is Code for one word of a cell that lists several.
func (r Row) CodeOf(name, word string) (string, error) {
	var u usedColumn
	if i := slices.IndexFunc(r.layout.used, func(u *usedColumn) bool { return u.Name == name }); i >= 0 {
		u = *r.layout.used[i]
	}
	cell, code := r.Cell(name), (*Code)(nil)
	if word != "" && cell.column != nil {
		code = cell.column.findCode(word)
	} else if u.Default != "" {
		code = u.defaultCode()
	}
	if code != nil {
		return code.Value, nil
	}
	var listed []string
	for _, c := range u.Codes {
		listed = append(listed, c.Value+" "+c.Words[0])
	}
	reason := bilingual.Format("this is not one of the accepted values", "不是可用的取值")
	if _, brackets := splitBrackets(fold(word)); len(brackets) > 0 {
		reason = bilingual.Format("the text in brackets may change the meaning of the value", "括号中的文字可能改变该值的含义")
	}
	accepted := strings.Join(listed, ", ")
	e := cell.Refuse(reason, bilingual.Format("write one of: %s", "请改填：%s", accepted))
	if word != "" && cell.column != nil && r.mayShow(word) {
		if e.Question = cell.column.askCode(fold(word)); e.Question != nil {
			e.Fix = bilingual.Format("map the value, or write one of: %s", "请映射该值，或改填：%s", accepted)
			e.Found = bilingual.Text{EN: quoteName(word), ZH: quoteName(word)}
		}
	}
	return "", e
}
