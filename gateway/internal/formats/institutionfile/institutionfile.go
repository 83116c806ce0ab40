// Package institutionfile reads a regional agency's list of designated institutions with package spreadsheet.
// A row adds an institution, replaces the entry with the same code, or removes it.
package institutionfile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/width"

	"gongji/gateway/internal/domain/date"
	"gongji/gateway/internal/domain/policy"
	"gongji/gateway/internal/formats/spreadsheet"
	"gongji/internal/bilingual"
)

// File is one list, with the values for the rows that have none.
type File struct {
	spreadsheet.Choice

	Path     string
	Kind     string           // may be empty
	Purposes []policy.Purpose // may be empty
	Action   string           // ActionPut if empty
}

// List is the content of a file, in the order of its rows. No code appears twice.
type List struct {
	About  spreadsheet.About
	Put    []policy.Designation
	Remove []string
}

// Read reads the whole file and adds the invalid rows to refusals. It returns the errors of spreadsheet.Each, and
// spreadsheet.ErrFile if the list is too long.
func (f File) Read(refusals *spreadsheet.Refusals) (List, error) {
	f.Action = cmp.Or(f.Action, ActionPut)
	r := reader{File: f, rows: map[string]int{}}
	var err error
	r.list.About, err = spreadsheet.Each(f.Path, spreadsheet.Options{Columns: f.columns(), Choice: f.Choice}, refusals,
		func(row spreadsheet.Row) error {
			r.RowReader = spreadsheet.RowReader{Row: row, Refusals: refusals}
			return r.readRow()
		})
	r.checkLeadingZeros(refusals)
	return r.list, err
}

// reader reads the rows of one file.
type reader struct {
	File
	spreadsheet.RowReader

	list    List
	rows    map[string]int     // by code
	numbers []spreadsheet.Cell // codes that a spreadsheet may have taken for numbers
	longest int                // digits of the longest code that has only digits
}

func (r *reader) readRow() error {
	id := r.readCode()
	action, err := r.Code("action")
	r.Keep(err)
	switch action {
	case ActionRemove:
		r.list.Remove = append(r.list.Remove, id)
	case ActionPut:
		if d := r.readEntry(id); !r.Refused {
			r.list.Put = append(r.list.Put, d)
		}
	}
	if max(len(r.list.Put), len(r.list.Remove)) > policy.DesignationsMax {
		return bilingual.Errorf("%w: it lists more than %d institutions, which is the limit of a region",
			"超过每个统筹区%[2]d家机构的上限", spreadsheet.ErrFile, policy.DesignationsMax)
	}
	return nil
}

func (r *reader) readCode() string {
	c := r.Cell("code")
	id := width.Fold.String(c.Text)
	switch first := r.rows[id]; {
	case !policy.ValidInstitutionCode(id):
		r.Keep(c.Refuse(bilingual.Format("a code must have 1 to 32 letters and digits", "代码须为1至32位字母或数字"),
			bilingual.Format("write it as the platforms send it, such as H31011500001", "请按平台上送的代码填写，如H31011500001")))
	case first > 0:
		r.Keep(c.Refuse(bilingual.Text{
			EN: fmt.Sprintf("row %d already has this code", first), ZH: fmt.Sprintf("与第%d行的代码重复", first),
		}, bilingual.Format("keep one row for each institution", "每家机构只保留一行")))
	default:
		r.rows[id] = r.Number
		r.noteNumber(c, id)
	}
	return id
}

func (r *reader) noteNumber(c spreadsheet.Cell, id string) {
	if r.Refused || strings.Trim(id, "0123456789") != "" {
		return
	}
	if r.longest = max(r.longest, len(id)); id[0] != '0' && !c.IsText() {
		c.Text = id
		r.numbers = append(r.numbers, c)
	}
}

// checkLeadingZeros rejects a numeric code that is shorter than the others, because a spreadsheet drops leading zeros.
func (r *reader) checkLeadingZeros(refusals *spreadsheet.Refusals) {
	for _, c := range r.numbers {
		if len(c.Text) < r.longest {
			refusals.Add(c.Refuse(bilingual.Format(
				"the code is shorter than other numeric codes, so a spreadsheet may have dropped its leading zeros",
				"该代码短于其他纯数字代码，开头的0可能已被表格软件去掉"),
				bilingual.Format(
					"format the column as text and copy the codes again; if the code is right, put an apostrophe (') before it",
					"请把该列设为“文本”格式并重新复制代码；如代码无误，请在其前面加半角单引号（'）")))
		}
	}
}

func (r *reader) readEntry(id string) policy.Designation {
	name := r.Cell("name")
	d := policy.Designation{Institution: policy.Institution{Code: id, Name: joinLines(name.Text)}}
	if name.Omitted() || !policy.ValidInstitutionName(d.Name) {
		r.Keep(name.Refuse(bilingual.Format("a name must have 1 to 100 visible characters", "名称须为1至100个可见字符"),
			bilingual.Format("write the institution's name", "请填写机构名称")))
	} else if strings.Contains(d.Name, "?") {
		r.Keep(name.Refuse(bilingual.Format(
			"the name has a question mark, so a character was probably lost when the file was saved",
			"名称中有问号，保存文件时可能有字符丢失"),
			bilingual.Format("save the original as .xlsx, or as CSV in UTF-8", "请把原文件另存为.xlsx或“CSV UTF-8”")))
	}
	kind, err := r.Code("kind")
	r.Keep(err)
	d.Kind, d.Purposes = policy.InstitutionKind(kind), r.readPurposes()
	d.From, d.Until = r.readDate("valid_from"), r.readDate("valid_until")
	if d.Until != 0 && d.Until < d.From {
		r.Keep(r.Cell("valid_until").Refuse(bilingual.Format("the last day is before the first", "截止日期早于生效日期"),
			bilingual.Format("check both dates", "请核对两个日期")))
	}
	return d
}

// joinLines replaces each run of white space, such as a line break in a cell, by one blank.
func joinLines(text string) string { return strings.Join(strings.Fields(text), " ") }

func (r *reader) readPurposes() []policy.Purpose {
	c := r.Cell("purposes")
	if c.Empty() && len(r.Purposes) > 0 {
		return policy.SortPurposes(r.Purposes)
	}
	var list []policy.Purpose
	isSeparator := func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(",;、/|+", r) }
	words := strings.FieldsFunc(width.Fold.String(c.Text), isSeparator)
	if len(words) == 0 {
		words = []string{""}
	}
	for _, word := range words {
		purpose, err := r.CodeOf("purposes", word)
		if e, ok := errors.AsType[*spreadsheet.RowError](err); ok {
			e.Reason = bilingual.Format("a purpose is missing, unknown or never allowed", "缺少用途，或用途无法识别、不得开通")
		}
		r.Keep(err)
		list = append(list, policy.Purpose(purpose))
	}
	return policy.SortPurposes(list)
}

// readDate returns 0 for no limit.
func (r *reader) readDate(column string) date.Date {
	c := r.Cell(column)
	if c.Omitted() || column == "valid_until" && slices.Contains([]string{"长期", "长期有效", "永久"}, c.Text) {
		return 0
	}
	day, err := c.Date()
	r.Keep(err)
	return day
}
