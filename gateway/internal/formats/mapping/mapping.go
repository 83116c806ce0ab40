// Package mapping keeps an operator's decisions about the layout of an office file, and the questions that lead to
// them. Package spreadsheet raises the questions and applies the decisions. docs/csv-excel.md describes the file.
package mapping

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"gongji/gateway/internal/support/lists"
	"gongji/internal/bilingual"
	"gongji/internal/yamltext"
)

// FileMax is the size limit of a mapping file in bytes.
const FileMax = 256 << 10

// The decisions that are not the name of a field, a code or a unit.
const (
	Ignore   = "ignore"   // the column or note has no effect
	ByValue  = "by_value" // each value of the column needs a decision
	Read     = "read"     // the sheet is read, or the rows with the value or with the column's seen values are
	Skip     = "skip"     // the sheet is left out, or the rows with the value are
	Empty    = "empty"    // the value counts as an empty cell
	Negative = "negative" // money that leaves an account is written with a minus sign
	Accept   = "accept"   // the assumption is right
	Open     = "?"        // the operator has yet to decide
)

// The sections of a mapping.
const (
	Sheets      = "sheets"
	Columns     = "columns"
	Unit        = "unit"
	StatedUnits = "stated_units"
	Outflow     = "outflow"
	Values      = "values"
	Notes       = "notes"
	Assume      = "assume"
	Seen        = "seen"
)

// ErrInvalid is returned for a mapping that cannot be used.
var ErrInvalid = bilingual.Errorf("the mapping cannot be used", "映射文件无法使用")

// Mapping is the content of a mapping file. The zero value has no decisions.
type Mapping struct {
	Command  string `yaml:"command"`
	Reviewed bool   `yaml:"reviewed"` // false in a proposal

	Sheets      map[string]string            `yaml:"sheets,omitempty"`
	Header      []string                     `yaml:"header,omitempty,flow"` // if set, a file must have these headings
	Columns     map[string]string            `yaml:"columns,omitempty"`
	Unit        string                       `yaml:"unit,omitempty"` // of the amounts whose heading has none
	StatedUnits []string                     `yaml:"stated_units,omitempty,flow"`
	Outflow     string                       `yaml:"outflow,omitempty"`
	Values      map[string]map[string]string `yaml:"values,omitempty"` // by heading
	Notes       map[string]string            `yaml:"notes,omitempty"`
	Assume      map[string]string            `yaml:"assume,omitempty"` // facts that the file does not state

	// Seen has the values of unused columns, by heading. Unlike Values, it exempts no value from a check.
	Seen map[string][]string `yaml:"seen,omitempty"`
}

// Decision is one entry of a mapping.
type Decision struct {
	Section string
	Column  string // only in the sections Values and Seen
	Key     string // empty in the sections that have a single value or a list
	Value   string
}

func (d Decision) path() []string {
	return slices.DeleteFunc([]string{d.Section, d.Column, d.Key}, func(s string) bool { return s == "" })
}

// Apply adds decisions, which replace earlier ones about the same things.
func (m *Mapping) Apply(decisions ...Decision) {
	for _, d := range decisions {
		switch d.Section {
		case Sheets:
			m.Sheets = with(m.Sheets, d.Key, d.Value)
		case Columns:
			m.Columns = with(m.Columns, d.Key, d.Value)
		case Notes:
			m.Notes = with(m.Notes, d.Key, d.Value)
		case Assume:
			m.Assume = with(m.Assume, d.Key, d.Value)
		case Values:
			m.Values = with(m.Values, d.Column, with(m.Values[d.Column], d.Key, d.Value))
		case Seen:
			if !slices.Contains(m.Seen[d.Column], d.Key) {
				m.Seen = with(m.Seen, d.Column, append(m.Seen[d.Column], d.Key))
			}
		case Unit:
			m.Unit = d.Value
		case Outflow:
			m.Outflow = d.Value
		case StatedUnits:
			if !slices.Contains(m.StatedUnits, d.Value) {
				m.StatedUnits = append(m.StatedUnits, d.Value)
			}
		}
	}
}

func with[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = value
	return m
}

// Decisions lists the entries in a fixed order.
func (m *Mapping) Decisions() []Decision {
	all := []Decision{{Section: Unit, Value: m.Unit}, {Section: Outflow, Value: m.Outflow}}
	all = slices.DeleteFunc(all, func(d Decision) bool { return d.Value == "" })
	for _, unit := range m.StatedUnits {
		all = append(all, Decision{Section: StatedUnits, Value: unit})
	}
	add := func(section, column string, entries map[string]string) {
		for _, key := range lists.Keys(entries) {
			all = append(all, Decision{section, column, key, entries[key]})
		}
	}
	add(Sheets, "", m.Sheets)
	add(Columns, "", m.Columns)
	add(Notes, "", m.Notes)
	add(Assume, "", m.Assume)
	for _, column := range lists.Keys(m.Values) {
		add(Values, column, m.Values[column])
	}
	for _, column := range lists.Keys(m.Seen) {
		for _, key := range m.Seen[column] {
			all = append(all, Decision{Section: Seen, Column: column, Key: key})
		}
	}
	return all
}

// Settle rewrites the mapping of a file that has passed its checks, so that a node of any release reads that file
// without a question.
func (m *Mapping) Settle() {
	for column, decision := range m.Columns {
		switch {
		case decision == Read && len(m.Values[column]) == 0:
			m.Columns[column] = Ignore
		case decision == Read, decision == ByValue:
			delete(m.Columns, column)
		}
	}
	for column := range m.Seen {
		if len(m.Values[column]) == 0 && m.Columns[column] == "" {
			m.Columns = with(m.Columns, column, Ignore)
		}
	}
	m.Seen = nil
}

// Clone returns a copy that shares nothing with m.
func (m *Mapping) Clone() Mapping {
	c := Mapping{Command: m.Command, Reviewed: m.Reviewed, Header: slices.Clone(m.Header)}
	c.Apply(m.Decisions()...)
	return c
}

// Reject returns an ErrInvalid that names the entry.
func (d Decision) Reject(en, zh string) error {
	reason := bilingual.Text{EN: en, ZH: zh}
	return bilingual.Errorf("%w: %s: %s", "%[3]s", ErrInvalid, strings.Join(d.path(), ": "), reason)
}

// Expect returns an ErrInvalid unless the entry has one of the values.
func (d Decision) Expect(values ...string) error {
	if slices.Contains(values, d.Value) {
		return nil
	}
	all := strings.Join(values, ", ")
	return d.Reject("write one of: "+all, "可填："+all)
}

// Parse reads the mapping of a command. It returns ErrInvalid for anything else, and for a proposal that was not
// reviewed. Fields, codes and units are checked when a file is read.
func Parse(text []byte, command string) (Mapping, error) {
	m := Mapping{Reviewed: true}
	if err := yamltext.Check(text); err != nil {
		return m, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	decoder.KnownFields(true)
	var err error
	switch wrong := decoder.Decode(&m); {
	case wrong != nil && !errors.Is(wrong, io.EOF):
		err = bilingual.Errorf("%w\ncorrect the line as docs/csv-excel.md describes", "请按 docs/csv-excel.zh-CN.md 更正该行",
			wrong)
	case !errors.Is(decoder.Decode(&yaml.Node{}), io.EOF):
		err = bilingual.Errorf("it has several documents: remove the line ---", "含有多个文档：请删除 --- 所在行")
	case m.Command != command:
		err = bilingual.Errorf("it is for the command %q, not %q: save a mapping with this command",
			"它属于命令 %q 而不是 %q：请用本命令保存映射", m.Command, command)
	case !m.Reviewed:
		err = bilingual.Errorf("it is a proposal: check the lines marked CHECK, and then write reviewed: true",
			"这是尚未核对的建议：请核对标有 CHECK 的各行，然后改为 reviewed: true")
	default:
		return m, m.check()
	}
	return m, fmt.Errorf("%w: %w", ErrInvalid, err)
}

func (m *Mapping) check() error {
	accepted := map[string][]string{Sheets: {Read, Skip}, Notes: {Ignore}, Outflow: {Negative}, Assume: {Accept}}
	var err error
	for _, d := range m.Decisions() {
		if d.Value == Open || d.Section != Seen && strings.HasPrefix(d.Key, Open+" ") {
			err = errors.Join(err, d.Reject("replace ? with your decision", "请把 ? 改为您的决定"))
		} else if values := accepted[d.Section]; values != nil {
			err = errors.Join(err, d.Expect(values...))
		}
	}
	return err
}

// Encode returns the text of the file. The entries that the questions are about get a comment with the choices.
func (m *Mapping) Encode(questions []*Question) ([]byte, error) {
	var root yaml.Node
	if err := root.Encode(m); err != nil {
		return nil, fmt.Errorf("mapping: %w", err)
	}
	yamltext.Quote(&root)
	for _, q := range questions {
		for i, d := range q.Proposal() {
			if i == 0 || d.Value == Open {
				annotate(&root, d.path(), "CHECK: "+q.listAnswers())
			}
		}
	}
	if !m.Reviewed {
		annotate(&root, []string{"reviewed"}, "write true when you have checked this file / 核对后改为 true")
	}
	var text bytes.Buffer
	encoder := yaml.NewEncoder(&text)
	encoder.SetIndent(2)
	err := errors.Join(encoder.Encode(&root), encoder.Close())
	return text.Bytes(), err
}

func annotate(n *yaml.Node, path []string, comment string) {
	if len(path) == 0 {
		n.LineComment = comment
		return
	}
	key, rest := path[0], path[1:]
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			annotate(n.Content[i+1], rest, comment)
		}
	}
}
